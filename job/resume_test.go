package job_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/recipe"
	"halorun/job"
	"halorun/job/member"
	"halorun/launcher"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
	"halorun/ranks/sink"
)

// A failed attempt to resume a job, before any rank has started, does not change the job.
func TestFailedResumeKeepsJob(t *testing.T) {
	t.Parallel()
	folder := filepath.Join(t.TempDir(), "out")
	if err := os.Mkdir(folder, 0o777); err != nil {
		t.Fatal(err)
	}
	o := job.Request{
		Input: image(t, 300, 500), Output: filepath.Join(folder, "out.ppm"), Recipe: recipe.Recipe{Ops: []string{"blur"}}, Launch: launcher.Setup{Size: 1}, Options: ranks.Options{TileRows: 16},
		Checkpoint: job.Checkpoint{Mode: checkpoint.All, Root: filepath.Join(t.TempDir(), "jobs")},
		Inject:     []member.Injection{{What: "kill", Rank: member.AnyRank, At: "gather", Stage: member.AnyStage, Tile: 20}},
	}
	if report, err := job.Run(t.Context(), o); !report.Resumable {
		t.Fatalf("the first attempt cannot be resumed: %v", err)
	}
	o.Inject, o.Checkpoint.Resume = nil, true
	if err := os.Rename(folder, folder+"-away"); err != nil {
		t.Fatal(err)
	}
	if report, err := job.Run(t.Context(), o); !report.Resumable || !errors.As(err, new(*sink.Error)) {
		t.Errorf("without a folder for OUTPUT: resumable is %v, %v", report.Resumable, err)
	}
	if err := os.Rename(folder+"-away", folder); err != nil {
		t.Fatal(err)
	}
	report, err := job.Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if report.Ranks[0].TilesRestored == 0 {
		t.Errorf("nothing was restored: %+v", report.Ranks[0])
	}
}
