package job_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/recipe"
	"halorun/job"
	"halorun/launcher"
)

// Without operations OUTPUT has INPUT's samples, for one image and for many.
func TestConvert(t *testing.T) {
	t.Parallel()
	in := image(t, 301, 203)
	want, err := os.ReadFile(in)
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range []int{1, 3} {
		dir := t.TempDir()
		run := func(o job.Request) {
			t.Helper()
			o.Launch = launcher.Setup{Size: size}
			if report, err := job.Run(t.Context(), o); err != nil || report.Ops == nil {
				t.Fatalf("%+v, %v", report, err)
			}
		}
		png, ppm, folder := filepath.Join(dir, "a.png"), filepath.Join(dir, "a.ppm"), filepath.Join(dir, "folder")
		run(job.Request{Input: in, Output: png})
		run(job.Request{Input: png, Output: ppm})
		run(job.Request{Input: filepath.Dir(in), Output: folder, Recipe: recipe.Recipe{Format: "png"}, Many: &job.Many{End: '\n', Dir: dir}})
		run(job.Request{Input: filepath.Join(folder, "in.png"), Output: filepath.Join(dir, "b.ppm")})
		for _, name := range []string{"a.ppm", "b.ppm"} {
			if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%d ranks: %s has other samples, %v", size, name, err)
			}
		}
	}
}
