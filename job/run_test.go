package job_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/job"
	"halorun/launcher"
	"halorun/launcher/observe"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
	"halorun/ranks/sink"
)

// image writes a PPM and returns its path.
func image(t testing.TB, width, height int) string {
	t.Helper()
	b := fmt.Appendf(nil, "P6\n%d %d\n255\n", width, height)
	for i := range width * height * 3 {
		b = append(b, byte(i*i/97))
	}
	path := filepath.Join(t.TempDir(), "in.ppm")
	if err := os.WriteFile(path, b, 0o666); err != nil {
		t.Fatal(err)
	}
	return path
}

func Example() {
	dir, err := os.MkdirTemp("", "example-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	in, out := filepath.Join(dir, "in.pgm"), filepath.Join(dir, "out.pgm")
	if err := os.WriteFile(in, []byte("P5 2 2 255\n\x00\x01\x02\x03"), 0o666); err != nil {
		panic(err)
	}
	report, err := job.Run(context.Background(), job.Request{Input: in, Output: out, Recipe: recipe.Recipe{Ops: []string{"invert"}}, Launch: launcher.Setup{Size: 2}})
	fmt.Println(report.State, report.Output.Width, "×", report.Output.Height, err)
	b, err := os.ReadFile(out)
	fmt.Printf("%q %v\n", b, err)
	// Output:
	// done 2 × 2 <nil>
	// "P5\n2 2\n255\n\xff\xfe\xfd\xfc" <nil>
}

// Two jobs in one process do not affect each other: each gives the same bytes as if it ran alone.
func TestTwoJobsAtOnce(t *testing.T) {
	t.Parallel()
	in := image(t, 300, 500)
	ops := [][]string{{"blur:size=9", "edges"}, {"sharpen", "otsu"}}
	run := func(name string, ops []string, size int) []byte {
		out := filepath.Join(t.TempDir(), name)
		o := job.Request{
			Input: in, Output: out, Recipe: recipe.Recipe{Ops: ops}, Launch: launcher.Setup{Size: size}, Options: ranks.Options{TileRows: 16}, InProcess: size == 1,
			Checkpoint: job.Checkpoint{Mode: checkpoint.All, Root: filepath.Join(filepath.Dir(out), "jobs")},
		}
		if report, err := job.Run(t.Context(), o); err != nil || len(report.Ranks) != size || report.ExitStatus != job.StatusDone {
			t.Errorf("%+v, %v", report, err)
		}
		b, err := os.ReadFile(out)
		if err != nil {
			t.Error(err)
		}
		return b
	}
	var both [2][]byte
	var g sync.WaitGroup
	for i := range both {
		g.Go(func() { both[i] = run("out.png", ops[i], 2+i) })
	}
	g.Wait()
	for i, b := range both {
		if !bytes.Equal(b, run("out.png", ops[i], 1)) {
			t.Errorf("%v: the bytes differ from a job that runs alone", ops[i])
		}
	}
}

// The type of an error, the exit status and the report all say what went wrong.
func TestErrors(t *testing.T) {
	t.Parallel()
	in := image(t, 40, 30)
	trash := filepath.Join(t.TempDir(), "trash.png")
	if err := os.WriteFile(trash, []byte("no picture"), 0o666); err != nil {
		t.Fatal(err)
	}
	ended, end := context.WithCancelCause(t.Context())
	why := errors.New("enough")
	end(why)
	for name, c := range map[string]struct {
		ctx    context.Context
		change func(*job.Request)
		is     func(error) bool
		status int
	}{
		"no such file": {t.Context(), func(o *job.Request) { o.Input += "x" }, func(err error) bool {
			return errors.Is(err, fs.ErrNotExist) && errors.As(err, new(*raster.InputError))
		}, job.StatusInput},
		"no picture":   {t.Context(), func(o *job.Request) { o.Input = trash }, func(err error) bool { return errors.As(err, new(*raster.InputError)) }, job.StatusInput},
		"no operation": {t.Context(), func(o *job.Request) { o.Ops = []string{"nonsense"} }, func(err error) bool { return errors.As(err, new(*job.OptionError)) }, job.StatusOptions},
		"no format":    {t.Context(), func(o *job.Request) { o.Format = "doc" }, func(err error) bool { return errors.As(err, new(*job.OptionError)) }, job.StatusOptions},
		"no folder":    {t.Context(), func(o *job.Request) { o.Output = "/none/out.png" }, func(err error) bool { return errors.As(err, new(*sink.Error)) }, job.StatusFailed},
		"ended":        {ended, func(*job.Request) {}, func(err error) bool { return err == why }, job.StatusFailed},
	} {
		o := job.Request{Input: in, Output: filepath.Join(t.TempDir(), "out.png"), Recipe: recipe.Recipe{Ops: []string{"invert"}}, Launch: launcher.Setup{Size: 1}}
		c.change(&o)
		report, err := job.Run(c.ctx, o)
		if !c.is(err) || report.ExitStatus != c.status || job.Status(err) != c.status || report.State != observe.Failed || report.Error != job.Message(err).String() {
			t.Errorf("%s: %v, status %d, report %+v", name, err, job.Status(err), report)
		}
		if entries, _ := os.ReadDir(filepath.Dir(o.Output)); len(entries) > 0 {
			t.Errorf("%s: left are %v", name, entries)
		}
	}
}

// A job that the caller's process does itself can be cancelled while it computes a tile.
func TestCancelInProcess(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancelCause(t.Context())
	why := errors.New("enough")
	time.AfterFunc(20*time.Millisecond, func() { cancel(why) })
	out := filepath.Join(t.TempDir(), "out.png")
	report, err := job.Run(ctx, job.Request{
		Input: image(t, 500, 400), Output: out, Recipe: recipe.Recipe{Ops: []string{"bilateral:d=61"}}, Launch: launcher.Setup{Size: 1}, InProcess: true,
	})
	if err != why || report.State != observe.Failed {
		t.Errorf("%v, report %+v", err, report)
	}
	if entries, _ := os.ReadDir(filepath.Dir(out)); len(entries) > 0 {
		t.Errorf("left are %v", entries)
	}
}
