package job_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/storage/remote/remotetest"
	"halorun/job"
	"halorun/job/member"
	"halorun/launcher"
	"halorun/launcher/roster"
)

// A table in a store has the bytes of a local one, also if the head is lost. A failure leaves no upload.
func TestTableInStore(t *testing.T) {
	a := newAlbum(t, remotetest.S3)
	a.speckle("a.pgm", 60, 1, 1)
	run := func(table, inject string) error {
		_, err := a.run(filepath.Join(a.dir, "in", "a.pgm"), filepath.Join(a.dir, "a.npy"), func(o *job.Request) {
			o.Many, o.Table, o.Ops, o.InProcess = nil, table, []string{"threshold", "components"}, inject == ""
			if inject != "" {
				o.Launch = launcher.Setup{Size: 2, Policy: roster.Policy{MaxRestarts: 1}}
				o.Inject = []member.Injection{{What: inject, At: "table", Epoch: 1, Stage: member.AnyStage}}
			}
		})
		return err
	}
	local := filepath.Join(a.dir, "a.csv")
	if err := run(local, ""); err != nil {
		t.Fatal(err)
	}
	want, _ := os.ReadFile(local)
	for _, inject := range []string{"", "kill", "eio"} {
		address := a.Address("table-" + inject + ".csv")
		err := run(address, inject)
		got, _, exists := a.Object(address)
		if fails := inject == "eio"; (err != nil) != fails || exists == fails || exists && !bytes.Equal(got, want) || a.Uploads() > 0 {
			t.Errorf("%q: %v; %d bytes instead of %d; %d uploads", inject, err, len(got), len(want), a.Uploads())
		}
	}
}
