package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"halorun/cmd/tests/harness"
)

func TestResumeOfChangedSources(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	vrt, sources := harness.Mosaic(f.copyInput(), 310, 400, "")
	sources["in.vrt"], f.in = vrt, filepath.Join(f.dir, "in.vrt")
	then := time.Now().Add(-time.Hour)
	write := func(name string, at time.Time) {
		path := filepath.Join(f.dir, name)
		if err := errors.Join(os.WriteFile(path, sources[name], 0o666), os.Chtimes(path, at, at)); err != nil {
			t.Fatal(err)
		}
	}
	for name := range sources {
		write(name, then)
	}
	id := f.halfDone()
	resume := strings.Fields("resume --checkpoint-dir ledger -n 2 " + id)
	write("1.ppm", time.Now())
	if status, _ := f.command(resume...); status != exitInput {
		t.Errorf("status %d, %s", status, f.stderr)
	}
	f.mustSay("in.vrt", "1.ppm", id)
	write("1.ppm", then)
	status, _ := f.command(resume...)
	f.mustBeDone(status)
}
