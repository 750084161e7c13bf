package job_test

import (
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/testutil/testsample"
	"halorun/job"
)

// An upload that begins before the trial call takes a result that is much larger than assumed.
func TestUploadBeforeTrial(t *testing.T) {
	testsample.Need(t, "python:numpy")
	a := newAlbum(t, remotetest.S3, "large.ppm")
	code, out := filepath.Join(a.dir, "f.py"), a.Address("out.npy")
	if err := os.WriteFile(code, []byte("def f(block): return block.astype('float64').repeat(3, 2)"), 0o666); err != nil {
		t.Fatal(err)
	}
	r, err := a.run(a.Address("in/large.ppm"), out, func(o *job.Request) {
		o.Many, o.Python, o.Ops = nil, "/usr/bin/python3", []string{"python:file=@" + code + ",function=f,block=64"}
	})
	const header, samples = 128, 150 * 150 * 9 * 8
	if got, _, _ := a.Object(out); err != nil || len(got) != header+samples || r.Output.Channels != 9 {
		t.Errorf("%v: %d bytes, %+v", err, len(got), r.Output)
	}
}
