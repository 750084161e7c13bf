package releases

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/job"
	"halorun/launcher/jobs"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
)

const resumeEdges = "run --resume in/a.ppm halted/edges.ppm blur:size=5 edges heatmap"

// changedEdges returns the folder of the first release, after a change to the record of its
// unfinished job, and the job's ID.
func changedEdges(t *testing.T, change func(*jobs.Job)) (workspace, string) {
	t.Parallel()
	w := leftBy(t, "01-4260c46")
	root := w.Path("state/halorun/jobs")
	j, err := jobs.Load(root, w.unfinished("edges.ppm"))
	w.Check(err)
	change(j)
	w.Check(j.Save(root))
	return w, j.ID
}

// Tiles of another revision are not used: the job starts again, with a message.
func TestOtherRevisionStartsAgain(t *testing.T) {
	for name, line := range map[string]string{"resume": "resume JOB", "run": resumeEdges} {
		t.Run(name, func(t *testing.T) {
			w, id := changedEdges(t, func(j *jobs.Job) { j.Revisions = map[string]int{"edges": -1} })
			_, report, stderr := w.try(strings.Replace(line, "JOB", id, 1) + " --report -")
			if r := decode[job.Report](w, []byte(report)); harness.Restored(r) != 0 || r.Job != id {
				t.Errorf("job %s, %d tiles restored", r.Job, harness.Restored(r))
			}
			if strings.Count(stderr, "\n") != 1 || !strings.Contains(stderr, "edges") {
				t.Errorf("it says %q", stderr)
			}
			w.mustHaveResult("halted", "edges.ppm")
		})
	}
}

// A job is resumed only with the same settings that affect its bytes, whichever version started it.
func TestOtherFlagsAreNoticed(t *testing.T) {
	w, id := changedEdges(t, func(*jobs.Job) {})
	for _, flag := range []string{"--format pam", "--quality 80", "--page 1", "--strip", "--format ppm"} {
		if status, _, stderr := w.try(resumeEdges + " " + flag); status != 2 || !strings.Contains(stderr, strings.Fields(flag)[0]) {
			t.Errorf("%s: status %d; %s", flag, status, stderr)
		}
	}
	if status, _, stderr := w.try(strings.Replace(resumeEdges, "size=5", "size=3", 1) + " --resume-job=" + id); status != 2 {
		t.Errorf("other operations: status %d; %s", status, stderr)
	}
}

func TestSpellingDoesNotMatter(t *testing.T) {
	w, _ := changedEdges(t, func(j *jobs.Job) { j.Flags["quality"], j.Flags["format"] = []string{"0x50"}, []string{"PNM"} })
	w.mustResume(resumeEdges + " --quality 80 --format pnm")
	w.mustHaveResult("halted", "edges.ppm")
}

// A parameter that was added to an operation later has its default in older jobs.
func TestLaterParameters(t *testing.T) {
	w, _ := changedEdges(t, func(j *jobs.Job) { j.Ops[1] = "edges:low=100,high=200" })
	w.mustResume(resumeEdges)
	w.mustHaveResult("halted", "edges.ppm")
}

// Release 1327e39 kept each page of a stack in a file. The sound ones survive the migration and
// another failure, and nothing is left behind.
func TestMigratedStack(t *testing.T) {
	t.Parallel()
	w := leftBy(t, "03-1327e39")
	root := w.Path("state/halorun/jobs")
	old, err := jobs.Load(root, w.unfinished("stack.ome.tif"))
	w.Check(err)
	work, sound := old.Remove[1], w.finishedPages(old)-1
	w.Check(os.Truncate(work+"/1.ome.tif", 300))

	const again = "run --resume --block 16 in/volume.zarr halted/stack.ome.tif blur -n 1 --max-restarts 0"
	if status, _, stderr := w.try(again + " --inject kill:rank=0,at=compute"); status == 0 {
		t.Fatalf("the job has survived its only rank; %s", stderr)
	}
	if r := w.report("resume -n 2 " + old.ID); r.Job != old.ID || r.Images.Resumed != sound {
		t.Errorf("job %s, %+v, want %d resumed", r.Job, r.Images, sound)
	}
	w.mustHaveResult("halted", "stack.ome.tif")
	for _, path := range []string{work, filepath.Join(root, old.ID)} {
		if _, err := os.Stat(path); err == nil {
			t.Errorf("%s is left", path)
		}
	}
}

// finishedPages counts those in the journal of a job.
func (w workspace) finishedPages(j *jobs.Job) (pages int) {
	records := journal.NewReader(bytes.NewReader(w.Read("state/halorun/jobs/"+j.ID+"/pictures.seg")), journal.ID(j.Ledger))
	for {
		r, err := folder.Next(records)
		w.Check(err)
		if r == nil {
			return pages
		}
		if r.State == folder.Done {
			pages++
		}
	}
}
