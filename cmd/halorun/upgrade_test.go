package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/launcher/job"
	"halorun/launcher/jobs"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
)

// earlier is a folder, with its state, as an earlier version of Halorun left it.
type earlier struct {
	*testing.T
	dir, state string
}

// madeIn is the folder in which the data in testdata/released was created.
const madeIn = "/tmp/halorun-made"

// leftBy unpacks what a released version left in a folder: the history of two jobs, one in the
// database and one in the spool, and an unfinished job:
//
//	halorun run -n 2 --tile-rows 8 --checkpoint all --inject diskfull:rank=0,at=write,tile=4 in.ppm out.ppm blur:size=5 edges heatmap
func leftBy(t *testing.T, release string) *earlier {
	t.Helper()
	e := &earlier{T: t, dir: t.TempDir()}
	e.state = filepath.Join(e.dir, "state")
	f, err := os.Open(filepath.Join("testdata/released", release+".tar.gz"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	for files := tar.NewReader(z); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			return e
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(e.dir, filepath.FromSlash(h.Name))
		if h.FileInfo().IsDir() {
			continue
		}
		b, err := io.ReadAll(files)
		if strings.HasSuffix(path, ".json") {
			b = bytes.ReplaceAll(b, []byte(madeIn), []byte(e.dir))
		}
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, b, 0o600), os.Chtimes(path, h.ModTime, h.ModTime))
		if err != nil {
			t.Fatal(err)
		}
	}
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

// edit changes the stored description of a job.
func (e *earlier) edit(id string, change func(*jobs.Job)) {
	e.Helper()
	root := filepath.Join(e.state, "halorun", "jobs")
	j, err := jobs.Load(root, id)
	if err == nil {
		change(j)
		err = j.Save(root)
	}
	if err != nil {
		e.Fatal(err)
	}
}

// wants checks that the job succeeded, with the same file as a new job.
func (e *earlier) wants(status int, stderr string) {
	e.Helper()
	if s, _, _, said := e.run("run", "-n", "1", "--checkpoint", "off", "in.ppm", "want.ppm", "blur:size=5", "edges", "heatmap"); s != 0 {
		e.Fatalf("status %d: %s", s, said)
	}
	want, err := os.ReadFile(filepath.Join(e.dir, "want.ppm"))
	if err != nil {
		e.Fatal(err)
	}
	got, err := os.ReadFile(filepath.Join(e.dir, "out.ppm"))
	if status != 0 || err != nil || !bytes.Equal(got, want) {
		e.Errorf("status %d, %v, the right bytes: %t; %s", status, err, bytes.Equal(got, want), stderr)
	}
}

// The current version resumes the unfinished job of each released version, and lists its history.
func TestReleasedState(t *testing.T) {
	t.Parallel()
	releases, err := filepath.Glob("testdata/released/*.tar.gz")
	if err != nil || len(releases) == 0 {
		t.Fatalf("%v, %v", releases, err)
	}
	for _, path := range releases {
		e := leftBy(t, strings.TrimSuffix(filepath.Base(path), ".tar.gz"))
		_, _, list, stderr := e.run("jobs", "--json")
		var all []struct {
			Job       string
			Resumable bool
		}
		if err := json.Unmarshal([]byte(list), &all); err != nil || len(all) != 3 {
			t.Errorf("%v, %+v; %s", err, all, stderr)
		}
		for _, j := range all {
			if !j.Resumable {
				continue
			}
			status, r, _, stderr := e.run("resume", j.Job)
			if harness.Restored(r) == 0 {
				t.Errorf("%s: nothing was restored; %s", j.Job, stderr)
			}
			e.wants(status, stderr)
		}
	}
}

const unfinished = "90c699c0" // ID of the unfinished job of version 4260c46

// Tiles of another revision are not used: the job starts again, with a message.
func TestOtherRevisionStartsAgain(t *testing.T) {
	t.Parallel()
	for _, command := range [][]string{{"resume", unfinished}, {"run", "--resume", "in.ppm", "out.ppm", "blur:size=5", "edges", "heatmap"}} {
		e := leftBy(t, "4260c46")
		e.edit(unfinished, func(j *jobs.Job) { j.Revisions = map[string]int{"edges": -1} })
		status, r, _, stderr := e.run(command...)
		if harness.Restored(r) != 0 || r.Job != unfinished || strings.Count(stderr, "\n") != 1 || !strings.Contains(stderr, "edges") {
			t.Errorf("%v: job %s, %d tiles restored; %s", command, r.Job, harness.Restored(r), stderr)
		}
		e.wants(status, stderr)
	}
}

// A job is resumed only with the same settings that affect its bytes, whichever version started it.
// Spelling and explicit defaults do not matter.
func TestOtherFlagsAreNoticed(t *testing.T) {
	t.Parallel()
	again := func(flags ...string) []string {
		return append(append([]string{"run", "--resume"}, flags...), "in.ppm", "out.ppm", "blur:size=5", "edges", "heatmap")
	}
	e := leftBy(t, "4260c46")
	for _, flags := range [][]string{{"--format", "pam"}, {"--quality", "80"}, {"--page", "1"}, {"--strip"}, {"--format", "ppm"}} {
		status, _, _, stderr := e.run(again(flags...)...)
		if status != exitUsage || !strings.Contains(stderr, flags[0]) {
			t.Errorf("%v: status %d; %s", flags, status, stderr)
		}
	}
	// The same holds for operations: their tiles must not be mixed.
	if status, _, _, stderr := e.run("run", "--resume", "--resume-job="+unfinished, "in.ppm", "out.ppm", "blur:size=3", "edges", "heatmap"); status != exitUsage {
		t.Errorf("other operations: status %d; %s", status, stderr)
	}
	e.edit(unfinished, func(j *jobs.Job) { j.Flags["quality"], j.Flags["format"] = []string{"0x50"}, []string{"PNM"} })
	status, r, _, stderr := e.run(again("--quality", "80", "--format", "pnm")...)
	if harness.Restored(r) == 0 {
		t.Errorf("nothing was restored; %s", stderr)
	}
	e.wants(status, stderr)
}

// A parameter that was added to an operation later has its default in older jobs.
func TestLaterParameters(t *testing.T) {
	t.Parallel()
	e := leftBy(t, "4260c46")
	e.edit(unfinished, func(j *jobs.Job) { j.Ops[1] = "edges:low=100,high=200" })
	status, r, _, stderr := e.run("run", "--resume", "in.ppm", "out.ppm", "blur:size=5", "edges", "heatmap")
	if harness.Restored(r) == 0 {
		t.Errorf("nothing was restored; %s", stderr)
	}
	e.wants(status, stderr)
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
