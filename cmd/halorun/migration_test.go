package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"halorun/launcher/jobs"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
)

// A stack that version 1327e39 has left keeps its finished pages, also through another failure, and leaves nothing
// behind. The state is from this job, stopped by SIGINT:
//
//	halorun run -n 1 --checkpoint all --block 16 in.tif out.ome.tif blur
func TestReleasedStack(t *testing.T) {
	t.Parallel()
	e := leftBy(t, "stacks/1327e39")
	root := filepath.Join(e.state, "halorun", "jobs")
	list, err := jobs.List(root)
	if err != nil || len(list) != 1 {
		t.Fatalf("%v, %v", list, err)
	}
	old, finished := list[0], 0
	rewrite(t, filepath.Join(root, old.ID, "pictures.seg"), journal.ID(old.Ledger), func(r *folder.Record) {
		if r.State == folder.Done {
			r.In = old.Input
			finished++
		}
	})
	work, line := old.Remove[1], []string{"--block", "16", "in.tif", "out.ome.tif", "blur"}
	if err := os.Truncate(filepath.Join(work, "2.ome.tif"), 300); err != nil {
		t.Fatal(err)
	}
	if status, _, _, stderr := e.run(append([]string{"run", "--resume", "-n", "1", "--max-restarts", "0", "--inject", "kill:rank=0,at=compute,tile=3"}, line...)...); status == 0 {
		t.Fatalf("the job has survived its only rank; %s", stderr)
	}
	status, r, _, stderr := e.run("resume", "-n", "2", old.ID)
	if status != 0 || r.Job != old.ID || r.Images.Resumed != finished-1 {
		t.Fatalf("status %d, job %s, %+v, want %d resumed; %s", status, r.Job, r.Images, finished-1, stderr)
	}
	for _, path := range []string{work, filepath.Join(root, old.ID)} {
		if _, err := os.Stat(path); err == nil {
			t.Errorf("%s is left", path)
		}
	}
	got, err := os.ReadFile(old.Output)
	status, _, _, stderr = e.run(append([]string{"run"}, line...)...)
	want, missing := os.ReadFile(old.Output)
	if err := errors.Join(err, missing); status != 0 || err != nil || !bytes.Equal(got, want) {
		t.Errorf("the result differs from that of a new job: status %d, %v; %s", status, err, stderr)
	}
}
