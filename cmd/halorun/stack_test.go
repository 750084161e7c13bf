package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/codec/tiff"
	"halorun/launcher/job"
	"halorun/launcher/jobs"
)

// A stack has the same bytes for any ranks and after a kill, which costs no finished page.
func TestStackInOneFile(t *testing.T) {
	t.Parallel()
	e := &earlier{T: t, dir: t.TempDir()}
	e.state = filepath.Join(e.dir, "state")
	in := stackOf(`<OME><Image><Pixels SizeZ="2" PhysicalSizeX="0.5" PhysicalSizeY="0.5"/></Image></OME>`)
	if err := os.WriteFile(filepath.Join(e.dir, "in.tif"), in, 0o666); err != nil {
		t.Fatal(err)
	}
	run := func(ranks, output string, flags ...string) (int, string) {
		status, _, _, stderr := e.run(append(append([]string{"run", "-n", ranks, "--page", "all"}, flags...), "in.tif", output, "resize:width=50%")...)
		return status, stderr
	}
	if status, stderr := run("1", "one.tif"); status != 0 {
		t.Fatal(stderr)
	}
	want, _ := os.ReadFile(filepath.Join(e.dir, "one.tif"))
	if d, err := tiff.Describe(bytes.NewReader(want), int64(len(want))); err != nil || d.Pages != 2 || d.Meta.PixelSize().X != 1 || !bytes.Contains(want, []byte(`SizeZ="2"`)) {
		t.Errorf("%+v, %v", d, err)
	}
	if status, stderr := run("1", "two.tif", "--update"); status != exitUsage {
		t.Errorf("--update: status %d; %s", status, stderr)
	}

	_, stderr := run("2", "two.tif", "--inject", "kill:at=rename")
	list, _ := jobs.List(filepath.Join(e.state, "halorun", "jobs"))
	if _, err := os.Stat(filepath.Join(e.dir, "two.tif")); err == nil || len(list) != 1 {
		t.Fatalf("after the kill: %v, %v; %s", err, list, stderr)
	}
	status, r, _, stderr := e.run("resume", list[0].ID)
	got, _ := os.ReadFile(filepath.Join(e.dir, "two.tif"))
	if status != 0 || *r.Pictures != (job.PicturesReport{Resumed: 2}) || !bytes.Equal(got, want) {
		t.Errorf("status %d, %+v, or other bytes; %s", status, r.Pictures, stderr)
	}
	if left, _ := filepath.Glob(filepath.Join(e.dir, ".*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}
