package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/codec/tiff"
	"halorun/job"
	"halorun/launcher/jobs"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
)

// All pages have the scale of their stack. If another build has finished them without corrections, only
// those with other bytes are converted again. The others are inspected once.
func TestPagesOfStacksAreDescribedAndCorrected(t *testing.T) {
	t.Parallel()
	e := &earlier{T: t, dir: t.TempDir()}
	e.state = filepath.Join(e.dir, "state")
	for name, content := range map[string][]byte{
		"imagej.tif": harness.StackOf("ImageJ=1\nimages=2\nunit=um\n"),
		"ome.tif":    harness.StackOf(`<OME><Image><Pixels SizeZ="2" PhysicalSizeX="0.5" PhysicalSizeY="0.5"/></Image></OME>`),
		"cut.ppm":    harness.Image(20, 30, 3)[:99], // keeps the job unfinished
	} {
		if err := errors.Join(os.MkdirAll(filepath.Join(e.dir, "many"), 0o777), os.WriteFile(filepath.Join(e.dir, "many", name), content, 0o666)); err != nil {
			t.Fatal(err)
		}
	}
	_, _, _, stderr := e.run("run", "-n", "1", "--page", "all", "many", "out", "resize:width=50%")
	results, _ := filepath.Glob(filepath.Join(e.dir, "out", "*.tif"))
	root := filepath.Join(e.state, "halorun", "jobs")
	list, err := jobs.List(root)
	if err != nil || len(list) != 1 || len(results) != 4 {
		t.Fatalf("%v, %v, %v; %s", list, err, results, stderr)
	}
	for _, path := range results {
		b, _ := os.ReadFile(path)
		d, err := tiff.Describe(bytes.NewReader(b), int64(len(b)))
		if err != nil {
			t.Fatal(err)
		}
		if s := d.Meta.Written(1).PixelSize(); s == nil || s.X != 1 || s.Unit != "µm" {
			t.Errorf("%s: a pixel is %+v, want 1 µm", path, s)
		}
	}
	path, id := filepath.Join(root, list[0].ID, "pictures.seg"), journal.ID(list[0].Ledger)
	rewrite(t, path, id, func(r *folder.Record) {
		r.Build = ""
		delete(r.Revisions, "corrected descriptions")
	})
	for _, want := range []job.ImagesReport{{Done: 3, Failed: 1, Resumed: 1}, {Failed: 1, Resumed: 4}} {
		if _, r, _, stderr := e.run("resume", list[0].ID); *r.Images != want {
			t.Errorf("%+v, want %+v; %s", r.Images, want, stderr)
		}
	}
	inspections := 0
	rewrite(t, path, id, func(r *folder.Record) {
		if r.State == "" && r.Build != "" {
			inspections++
		}
	})
	if inspections != 1 {
		t.Errorf("the kept page was confirmed %d times, want once", inspections)
	}
}
