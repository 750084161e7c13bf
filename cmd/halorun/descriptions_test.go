package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/codec/tiff"
	"halorun/launcher/job"
	"halorun/launcher/jobs"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
)

// stackOf returns a TIFF with two grey pages of 2×2 pixels, and 2 pixels a unit. Only the first page has
// the description.
func stackOf(description string) []byte {
	le := binary.LittleEndian
	b := append([]byte("II*\x00....\x02\x00\x00\x00\x01\x00\x00\x00"), description+"\x00"...)
	link := 4
	for _, tag := range []uint32{270, 271} {
		le.PutUint32(b[link:], uint32(len(b)))
		entries := [][4]uint32{
			{256, 3, 1, 2}, {257, 3, 1, 2}, {258, 3, 1, 8}, {262, 3, 1, 1}, {tag, 2, uint32(len(description) + 1), 16},
			{273, 4, 1, 8}, {279, 4, 1, 4}, {282, 5, 1, 8}, {283, 5, 1, 8}, {296, 3, 1, 1},
		}
		b = le.AppendUint16(b, uint16(len(entries)))
		for _, e := range entries {
			b = le.AppendUint32(le.AppendUint32(le.AppendUint32(b, e[0]|e[1]<<16), e[2]), e[3])
		}
		link, b = len(b), le.AppendUint32(b, 0)
	}
	return b
}

// All pages have the scale of their stack. If another build has finished them without corrections, only
// those with other bytes are converted again. The others are inspected once.
func TestPagesOfStacksAreDescribedAndCorrected(t *testing.T) {
	t.Parallel()
	e := &earlier{T: t, dir: t.TempDir()}
	e.state = filepath.Join(e.dir, "state")
	for name, content := range map[string][]byte{
		"imagej.tif": stackOf("ImageJ=1\nimages=2\nunit=um\n"),
		"ome.tif":    stackOf(`<OME><Image><Pixels SizeZ="2" PhysicalSizeX="0.5" PhysicalSizeY="0.5"/></Image></OME>`),
		"cut.ppm":    testImage(20, 30, 3)[:99], // keeps the job unfinished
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
		if s := d.Meta.PixelSize(); s == nil || s.X != 1 || s.Unit != "µm" {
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
