package folder_test

import (
	"encoding/base64"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/platform"
	"halorun/internal/raster/links"
	"halorun/internal/storage/local"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
)

// Images that a released version recorded as done still count, even after a reboot. Failures do
// not, since this version may read the image.
func TestReleasedJournal(t *testing.T) {
	// From a job on three images, the third of them damaged.
	f, err := os.Open("testdata/4260c46.journal")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	id, err := base64.StdEncoding.DecodeString("b/pw4Y1Wb6CTWK5RWXVuIX/3qa4mUH+Nl7t+hW6W/W0=")
	if err != nil {
		t.Fatal(err)
	}
	all, err := folder.ReadEarlier(f, journal.ID(id), platform.Boot(), "0.2.0")
	if err != nil || all.Len() != 2 {
		t.Fatalf("%d records, %v", all.Len(), err)
	}
	for r := range all.All {
		if r.State != folder.Done || r.Size != 17764 || r.Bytes != 17764 || r.Width != 61 || r.Height != 97 || filepath.Base(r.In) != r.Out || len(r.Revisions) != 0 {
			t.Errorf("%+v", r)
		}
	}
}

// After a reboot, an output counts only if the disk has all its bytes.
func TestOutputsAfterABoot(t *testing.T) {
	checkOutputAfterABoot(t, "x.pgm", "", "")
	checkOutputAfterABoot(t, "x.ome.zarr", "ome-zarr", "zarr.json")
}

// checkOutputAfterABoot tests an output of one file, or one of the given format that has many.
func checkOutputAfterABoot(t *testing.T, name, format, file string) {
	dir := t.TempDir()
	in, out := filepath.Join(dir, "in.pgm"), filepath.Join(dir, "out")
	log, err := os.Create(filepath.Join(dir, "journal"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.Mkdir(out, 0o777))
	must(os.WriteFile(in, []byte("P5 1 1 255 x"), 0o666))
	opened, err := os.Open(in)
	must(err)
	defer opened.Close()
	sample, err := folder.Sample(local.Read(t.Context(), opened))
	must(err)
	const size = 1 << 20
	e := &folder.Entry{In: in, Out: name, Size: 12, ModTime: 5}
	l, err := journal.Open(log, journal.ID{1})
	must(err)
	must(folder.Begin(l, "a", "one boot", "1"))
	must(l.Append(marshal(t, folder.Record{In: in, Out: e.Out, Size: e.Size, ModTime: e.ModTime, Sample: sample, State: folder.Done, Bytes: size, Folder: format})))
	path := filepath.Join(out, e.Out, file)
	must(os.MkdirAll(filepath.Dir(path), 0o777))
	for _, c := range []struct {
		boot string
		// Whether the output counts if it is complete, and if it has the right size but its end is
		// missing.
		whole, missing bool
	}{{"one boot", true, true}, {"another", true, false}} {
		all, err := folder.ReadEarlier(log, journal.ID{1}, c.boot, "1")
		must(err)
		must(os.WriteFile(path, make([]byte, size), 0o666))
		if got := all.Of(e).Counts(t.Context(), e, folder.NewOutputs(t.Context(), e.Store, out)); got != c.whole {
			t.Errorf("%s: the whole output counts: %t", c.boot, got)
		}
		must(os.Truncate(path, size/2))
		must(os.Truncate(path, size))
		if got := all.Of(e).Counts(t.Context(), e, folder.NewOutputs(t.Context(), e.Store, out)); got != c.missing {
			t.Errorf("%s: half of an output counts: %t", c.boot, got)
		}
	}
}

// Another build may write other bytes for the root of a group. Only other files make its result outdated.
func TestGroupOfAnotherBuildCounts(t *testing.T) {
	r := folder.Record{In: "/in/a_{z}.pgm", Sample: []byte("another root, files"), State: folder.Failed, Kind: folder.BadData}
	for sum, want := range map[string]bool{"files": true, "other files": false} {
		e := &folder.Entry{In: r.In, Links: &links.Set{List: []byte("root"), Sum: sum}}
		if got := r.Counts(t.Context(), e, folder.NoOutputs()); got != want {
			t.Errorf("with %s, the record counts: %t", sum, got)
		}
	}
}

func marshal(t *testing.T, v any) []byte {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return b
}
