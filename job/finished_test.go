package job

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/raster/links"
	"halorun/internal/table"
	"halorun/internal/worker"
	"halorun/job/member"
	"halorun/launcher/jobs"
)

// lastFile returns the name of the last file in or below a folder that is not metadata.
func (s *imageSite) lastFile(folder string) (last string) {
	s.must(fs.WalkDir(os.DirFS(s.dir), folder, func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && filepath.Ext(name) != ".json" {
			last = name
		}
		return err
	}))
	return last
}

// receipts returns the receipts that the job would find.
func (s *imageSite) receipts() (*receipt, []*jobs.Receipt) {
	c := newRun(s.withDefaults(), nil).newReceipt(&jobs.Job{Input: s.Input, Output: s.Output})
	return c, c.earlier(s.Context())
}

// A job that has finished has nothing to do only while INPUT, options and OUTPUT stay as they were.
// Otherwise its OUTPUT is in the way like any other file.
func TestFinishedJobNoticesEachChange(t *testing.T) {
	errExists := errors.New("OUTPUT exists")
	last := func(folder string, change func(name string) siteChange) siteChange {
		return func(s *imageSite) { s.apply(change(s.lastFile(folder))) }
	}
	renaming := func(name string) siteChange {
		return func(s *imageSite) { s.must(os.Rename(s.path(name), s.path(name+"1"))) }
	}
	noted := func(change func(*jobs.Receipt)) siteChange {
		return func(s *imageSite) {
			c, all := s.receipts()
			change(all[0])
			s.must(c.places()[0].SaveReceipt(s.Context(), c.name, *all[0]))
		}
	}
	zarr, dzi := withOutput("out.zarr"), withOutput("out.dzi")
	patches := withAll(withOutput("out"), withPatches)
	inStore := func(s *imageSite) { s.Output = s.address("out.pgm") }
	keepTimes := func(s *imageSite) { s.KeepTimes = true }
	fullZarr := withAll(withZarrInput, withFullChecksums)

	for name, c := range map[string]struct {
		before, change siteChange
		want           error // errHalfDone if the job computes again
	}{
		"nothing":                 {nil, nil, nil},
		"nothing, with the date":  {keepTimes, nil, nil},
		"the date of OUTPUT":      {nil, touching("out.pgm"), errExists},
		"the size of OUTPUT":      {nil, growing("out.pgm"), errExists},
		"a missing OUTPUT":        {nil, removing("out.pgm"), errExists},
		"the same object again":   {inStore, func(s *imageSite) { s.write(s.Output, s.read(s.Output)) }, nil},
		"an object of equal size": {inStore, writingObject("out.pgm", rampPGM(4)), errExists},
		"no table":                {withTable, nil, nil},
		"the table":               {withTable, touching("t.csv"), errExists},
		"a missing table":         {withTable, removing("t.csv"), errExists},

		"added labels":            {zarr, writing("out.zarr/labels/cells/zarr.json", "{}"), nil},
		"the name of a chunk":     {zarr, last("out.zarr", renaming), errExists},
		"no tile":                 {dzi, nil, nil},
		"the size of a tile":      {dzi, last("out_files", growing), errExists},
		"the front of the tiles":  {dzi, touching("out.dzi"), errExists},
		"a file beside patches":   {patches, writing("out/other.txt", ""), nil},
		"the date of a patch":     {patches, last("out", touching), errExists},
		"files that are unknown":  {nil, noted(func(r *jobs.Receipt) { r.Result = "" }), errHalfDone},
		"a reboot before the end": {nil, noted(func(r *jobs.Receipt) { r.Boot = "another" }), errHalfDone},

		"the date of INPUT":            {nil, touching("in.pgm"), errExists},
		"a byte outside the sample":    {withUnsampledInput, flippingUnsampled("in.pgm"), errExists},
		"a byte of an object":          {withInputInStore, writingObject("in.pgm", "P5\n4 4\n255\nabcdefghijklmnop"), errExists},
		"a chunk of INPUT":             {withZarrInput, touching("in.zarr/1.0"), errExists},
		"a byte of a chunk":            {fullZarr, flipping("in.zarr/1.0", 7), errExists},
		"the date of a partner":        {withPartner, touching("p.pgm"), errExists},
		"a partner outside the sample": {withUnsampledPartner, flippingUnsampled("p.pgm"), errExists},
		"a sent file":                  {withSentFile, writing("model.txt", "two"), errExists},

		"the operations":    {nil, func(s *imageSite) { s.Ops = []string{"blur"} }, errExists},
		"option overwrite":  {nil, func(s *imageSite) { s.Overwrite = true }, errExists},
		"option keep-times": {nil, keepTimes, errExists},
		"option detections": {withTable, func(s *imageSite) { s.Detections = table.Always }, errExists},
		"the name of the table": {withTable, func(s *imageSite) {
			s.Table = s.path("t.geojson")
			s.must(os.Rename(s.path("t.csv"), s.Table))
		}, errExists},
	} {
		t.Run(name, func(t *testing.T) {
			s := newImageSite(t)
			s.Checkpoint.Resume = true
			s.apply(c.before)
			first := s.finish()

			s.apply(c.change)
			s.Existing = errExists
			report, err := s.attempt(failHalfDone)
			if err != c.want {
				t.Fatalf("%v; want %v", err, c.want)
			}
			if err == nil && first.Objects != nil && *report.Objects != *first.Objects {
				t.Errorf("%d objects; want %d", *report.Objects, *first.Objects)
			}
		})
	}
}

// A receipt does not count for another job, or if it knows only some files of INPUT.
func TestReceiptProvesOnlyItsOwnJob(t *testing.T) {
	s := newImageSite(t)
	s.Output = s.path("out.zarr")
	id := s.finish().Job

	for _, c := range []struct {
		resume bool
		id     string
		found  int
	}{{true, "", 1}, {true, id, 1}, {true, "00000000", 0}, {false, "", 0}} {
		s.Checkpoint.Resume, s.Checkpoint.ID = c.resume, c.id
		if _, all := s.receipts(); len(all) != c.found {
			t.Errorf("%+v: %d receipts", c, len(all))
		}
	}

	s.Checkpoint.Resume = true
	if _, err := s.attempt(failHalfDone); err != nil {
		t.Errorf("without a reboot, the job is not finished: %v", err)
	}
	r := newRun(s.withDefaults(), nil)
	c, _ := s.receipts()
	c.addInput(&links.Set{Partial: true})
	c.addInput(new(links.Set))
	err := r.checkReceipts(t.Context(), c, []*jobs.Receipt{{Key: sumOf(c.key), Result: c.result(t.Context(), "")}})
	if err != nil || !r.again {
		t.Errorf("with unlisted files: %v, again: %t", err, r.again)
	}
}

// Only a job whose files may not be on the disk yet notes the boot.
func TestReceiptNotesTheBoot(t *testing.T) {
	inStore := func(s *imageSite) { s.Output = s.address("out.zarr") }
	for name, c := range map[string]struct {
		change siteChange
		notes  bool
	}{
		"a folder":                {nil, true},
		"with fsync":              {func(s *imageSite) { s.Fsync = true }, false},
		"in a store":              {inStore, false},
		"in a store, and a table": {withAll(withTable, inStore), true},
	} {
		s := newImageSite(t)
		s.apply(withOutput("out.zarr"), c.change)
		newRun(s.withDefaults(), nil).newReceipt(&jobs.Job{Input: s.Input, Output: s.Output}).save(t.Context(), "result")

		s.Checkpoint.Resume = true
		if _, all := s.receipts(); len(all) != 1 || (all[0].Boot != "") != c.notes {
			t.Errorf("%s: %+v", name, all)
		}
	}
}

// Code and readers may read any file, so nothing shows that their result is still right.
func TestNoReceiptForCode(t *testing.T) {
	s := newImageSite(t)
	s.Checkpoint.Resume = true
	withCode := newRun(s.withDefaults(), nil)
	withCode.code = new(member.Code)
	s.Read.Reader = &worker.Reader{Name: "gdal"}
	for i, r := range []*run{withCode, newRun(s.withDefaults(), nil)} {
		if r.newReceipt(&jobs.Job{Input: s.Input, Output: s.Output}) != nil {
			t.Errorf("job %d has a receipt", i)
		}
	}
}

// A head may die between its commit and the removal of its record.
func TestFinishedJobRemovesItsOwnRecord(t *testing.T) {
	for _, output := range []string{"out.pgm", "other.pgm"} {
		s := newImageSite(t)
		s.Checkpoint.Resume = true
		var left jobs.Job
		_, err := s.attempt(func(ctx context.Context, j *imageJob) error {
			left = *s.jobs()[0]
			return computeHere(ctx, j)
		})
		left.Output = s.path(output)
		s.must(err, os.MkdirAll(s.place().Folder(left.ID), 0o700), left.Save(s.Checkpoint.Root))

		_, err = s.attempt(failHalfDone)
		if err != nil || s.hasJob(left.ID) != (output == "other.pgm") {
			t.Errorf("a record for %s: %v, kept: %t", output, err, s.hasJob(left.ID))
		}
	}
}

// Whenever a head dies around its commit, the next job knows whether OUTPUT is the finished one.
func TestHeadDiesAroundItsCommit(t *testing.T) {
	for renamed, want := range map[bool]error{false: errHalfDone, true: nil} {
		s := newImageSite(t)
		s.Checkpoint.Resume, s.Overwrite = true, true
		s.write("out.pgm", rampPGM(4))
		_, _ = s.attempt(func(ctx context.Context, j *imageJob) error {
			s.must(computeHere(ctx, j))
			j.receipt.beforeCommit(ctx, j.out.Path)
			if renamed {
				s.must(j.out.commit(ctx, false))
			}
			return errHalfDone
		})
		if _, err := s.attempt(failHalfDone); err != want {
			t.Errorf("renamed: %t; %v", renamed, err)
		}
	}
}

// Files that cannot be described must not agree with a receipt that had the same error.
func TestMissingFilesHaveNoResult(t *testing.T) {
	for name, change := range map[string]siteChange{
		"OUTPUT":           withAll(withTable, writing("t.csv", "")),
		"the table":        withAll(withTable, writing("out.tif", "")),
		"a folder's front": withAll(withOutput("out.dzi"), writing("out_files/0/0_0.png", "")),
		"a bucket":         func(s *imageSite) { s.Output = strings.Replace(s.address("out.zarr"), "pictures", "missing", 1) },
	} {
		s := newImageSite(t)
		s.Checkpoint.Resume = true
		s.apply(change)
		if c, _ := s.receipts(); c.result(t.Context(), "") != "" {
			t.Errorf("there is a result without %s", name)
		}
	}
}

// Only a command that another machine may repeat leaves its receipt in a shared folder.
func TestPlaceOfAReceipt(t *testing.T) {
	s := newImageSite(t)
	s.Checkpoint.Resume = true
	for _, c := range []struct {
		shared bool
		id     string
		inRoot bool
	}{{true, "", true}, {false, "", false}, {true, "01234567", false}} {
		s.Checkpoint.Shared, s.Checkpoint.ID = c.shared, c.id
		if receipt, _ := s.receipts(); (receipt.places()[0].Root == s.Checkpoint.Root) != c.inRoot {
			t.Errorf("%+v: it is in %s", c, receipt.places()[0].Root)
		}
	}
}
