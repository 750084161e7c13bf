//go:build services

package engines

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// The rules of the manual run in parallel, are killed, and are repeated. They must leave only their results.
func TestPipelinesLeaveOnlyResults(t *testing.T) {
	snakemake := cmp.Or(os.Getenv("HALORUN_TEST_SNAKEMAKE"), "snakemake")
	for _, c := range []struct {
		file, program, first, again, folder string
		want                                []string
	}{
		{"Makefile", "make", "-j2", "-j2", "results", []string{"a.png", "b.png"}},
		{"Snakefile", snakemake, "--cores 8", "--cores 8 --nolock --rerun-incomplete", "arrays", []string{"a.ome.zarr", "b.ome.zarr"}},
	} {
		t.Run(c.file, func(t *testing.T) {
			t.Parallel()
			testsample.Need(t, c.program)
			l := harness.NewFolder(t, 0)
			manual, err := os.ReadFile("../../../docs/production/scripts.md")
			l.Check(err)
			l.Write(c.file, regexp.MustCompile("(?s)```\\w+ " + c.file + "\n(.*?)```").FindSubmatch(manual)[1])
			photo := harness.ResultOf(t, harness.NoisyImage(64, 4000, 1), "jpeg")
			l.Write("photos/a.jpg", photo)
			l.Write("photos/b.jpg", photo)
			l.Check(os.Mkdir(l.Path("bin"), 0o777))
			l.Check(os.Symlink(harness.Built(t), l.Path("bin/halorun")))

			engine := func(ctx context.Context, flags string, env ...string) *exec.Cmd {
				cmd := exec.CommandContext(ctx, c.program, strings.Fields(flags)...)
				cmd.Dir, cmd.SysProcAttr, cmd.WaitDelay = l.Dir, &syscall.SysProcAttr{Setpgid: true}, harness.Patience
				cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
				cmd.Env = slices.Concat(os.Environ(), harness.Lenient, env, []string{
					"PATH=" + l.Path("bin") + ":" + os.Getenv("PATH"), "MAKEFLAGS=", "HALORUN_NO_HISTORY=true", "HALORUN_CHECKPOINT=all",
					"XDG_STATE_HOME=" + l.Path("state"), "XDG_CACHE_HOME=" + l.Path("cache"),
				})
				return cmd
			}
			attempts := func() []string {
				found, _ := filepath.Glob(l.Path("state/halorun/jobs/*/*.json"))
				return found
			}

			ctx, kill := context.WithCancel(t.Context())
			defer kill()
			first := engine(ctx, c.first, "HALORUN_INJECT=slow:at=compute", "HALORUN_TILE_ROWS=1")
			l.Check(first.Start())
			harness.Eventually(t, "both jobs have checkpoints", func() bool { return len(attempts()) == 2 })
			kill()
			_ = first.Wait() // it was killed
			harness.Eventually(t, "their ranks have ended", func() bool {
				listed, err := exec.Command("env", "XDG_STATE_HOME="+l.Path("state"), l.Path("bin/halorun"), "jobs", "--json").Output()
				return err == nil && !strings.Contains(string(listed), `"running"`)
			})
			if len(harness.Temporaries(t, l.Path(c.folder))) == 0 {
				t.Fatal("the killed jobs have left no drafts")
			}

			ctx, cancel := context.WithTimeout(t.Context(), harness.HangTime)
			defer cancel()
			if out, err := engine(ctx, c.again).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			var got []string
			entries, _ := os.ReadDir(l.Path(c.folder))
			for _, e := range entries {
				got = append(got, e.Name())
			}
			if !slices.Equal(got, c.want) || attempts() != nil {
				t.Errorf("%s has %v, and the jobs %v stay", c.folder, got, attempts())
			}
		})
	}
}
