package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/job"
	"halorun/launcher/jobs"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
)

// earlier is a folder, with its state, as an earlier version of Halorun left it.
type earlier struct {
	*testing.T
	dir, state string
}

// run runs a command in the folder and returns its exit status, report and stderr.
func (e *earlier) run(args ...string) (status int, r report, stdout, stderr string) {
	e.Helper()
	if args[0] != "jobs" {
		args = slices.Insert(slices.Clone(args), 1, "--report", "r.json")
	}
	cmd := harness.Command(e.T, args...)
	var out, errs bytes.Buffer
	cmd.Dir, cmd.Env = e.dir, append(os.Environ(), "XDG_STATE_HOME="+e.state)
	cmd.Stdout, cmd.Stderr = &out, &errs
	_ = cmd.Run() // the exit status has the result
	if b, err := os.ReadFile(filepath.Join(e.dir, "r.json")); err == nil {
		if err := json.Unmarshal(b, &r); err != nil {
			e.Error(err)
		}
	}
	return cmd.ProcessState.ExitCode(), r, out.String(), errs.String()
}

// In a folder, images of another revision are converted again, and so are those that failed with
// another version.
func TestOtherRevisionOfSomeImages(t *testing.T) {
	t.Parallel()
	e := &earlier{T: t, dir: t.TempDir()}
	e.state = filepath.Join(e.dir, "state")
	for _, name := range []string{"a.ppm", "b.ppm", "c.ppm"} {
		content := harness.Image(20, 30, 3)
		if name == "c.ppm" {
			content = content[:99]
		}
		if err := errors.Join(os.MkdirAll(filepath.Join(e.dir, "many"), 0o777), os.WriteFile(filepath.Join(e.dir, "many", name), content, 0o666)); err != nil {
			t.Fatal(err)
		}
	}
	if status, _, _, stderr := e.run("run", "-n", "1", "many", "out", "gray"); status != exitFailed {
		t.Fatalf("status %d; %s", status, stderr)
	}
	list, err := jobs.List(filepath.Join(e.state, "halorun", "jobs"))
	if err != nil || len(list) != 1 {
		t.Fatalf("%v, %v", list, err)
	}
	rewrite(t, filepath.Join(e.state, "halorun", "jobs", list[0].ID, "pictures.seg"), journal.ID(list[0].Ledger), func(r *folder.Record) {
		if r.Out == "a.ppm" {
			r.Revisions = map[string]int{"gray": -1}
		}
	})
	for _, want := range []job.ImagesReport{{Done: 1, Failed: 1, Resumed: 1}, {Done: 0, Failed: 1, Resumed: 2}} {
		status, r, _, stderr := e.run("resume", list[0].ID)
		if status != exitFailed || *r.Images != want || strings.Contains(stderr, "gray") != (want.Done > 0) {
			t.Errorf("status %d, %+v, want %+v; %s", status, r.Images, want, stderr)
		}
	}
}

// rewrite changes the records of a journal.
func rewrite(t *testing.T, path string, id journal.ID, change func(*folder.Record)) {
	t.Helper()
	old, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	changed, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer changed.Close()
	log, err := journal.Open(changed, id)
	if err != nil {
		t.Fatal(err)
	}
	for records := journal.NewReader(old, id); ; {
		r, err := folder.Next(records)
		if err != nil {
			t.Fatal(err)
		}
		if r == nil {
			return
		}
		change(r)
		b, err := json.Marshal(r)
		if err == nil {
			err = log.Append(b)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
