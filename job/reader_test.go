package job_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
	"halorun/internal/worker"
	"halorun/job"
	"halorun/launcher"
	"halorun/ranks"
)

// A file has the path of another, whose bytes are the samples.
const pointingReader = `import numpy
class Array(numpy.ndarray): pass
def load(name):
    files = [open(name).read()]
    a = numpy.fromfile(files[0], "u1")[None].view(Array)
    a.files = files
    return a
`

// No output replaces a file that only the reader knows, and an update notices when that file changes.
func TestFilesBehindAReader(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Cleanup(worker.StopReaders)
	in, out := t.TempDir(), t.TempDir()
	pointer, source := filepath.Join(in, "a.link"), filepath.Join(out, "a.npy")
	write := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	write(pointer, source)
	write(source, "abc")
	reader := &worker.Reader{Name: "@/pointing.py", Source: []byte(pointingReader), Python: "/usr/bin/python3"}
	run := func(input, output string, change func(*job.Request)) error {
		o := job.Request{Input: input, Output: output, Launch: launcher.Setup{Size: 1}, InProcess: true}
		o.Read.Reader = reader
		change(&o)
		_, err := job.Run(t.Context(), o)
		return err
	}
	plain := image(t, 3, 1)
	for name, err := range map[string]error{
		"INPUT": run(pointer, source, func(*job.Request) {}),
		"stack": run(in, source, func(o *job.Request) { o.Read.Along = "z" }),
		"partner": run(pointer, source, func(o *job.Request) {
			o.Input = filepath.Join(t.TempDir(), "b.link")
			write(o.Input, plain)
			o.Ops, o.Read.With = []string{"calc:expr=p"}, []raster.With{{Name: "p", File: pointer, Shown: pointer}}
		}),
	} {
		if !errors.As(err, new(*job.OptionError)) || !testfacts.States(err, "replace", source) {
			t.Errorf("%s: %v", name, err)
		}
	}
	update := func(o *job.Request) { o.Many, o.Format, o.InProcess = &job.Many{Update: true}, "npy", false }
	err := run(in, out, func(o *job.Request) { o.Many, o.Format, o.InProcess = new(job.Many), "npy", false })
	kept, _ := os.ReadFile(source)
	if err == nil || string(kept) != "abc" {
		t.Fatalf("in a folder, the source became %q: %v", kept, err)
	}
	results := t.TempDir()
	for _, samples := range []string{"abc", "defg"} {
		write(source, samples)
		err := run(in, results, update)
		got, _ := os.ReadFile(filepath.Join(results, "a.npy"))
		if err != nil || string(got[max(0, len(got)-len(samples)):]) != samples {
			t.Errorf("the result of %q is %q: %v", samples, got, err)
		}
	}
}

// Reading the last page runs a statement on path, the file that holds the samples.
const changingReader = `import numpy, os
class Array:
    shape, dtype, axes = (3, 1, 4), numpy.dtype("u1"), "zyx"
    def __init__(self, name):
        self.files = [open(name).read()]
    def __getitem__(self, at):
        path, part = self.files[0], numpy.arange(12, dtype="u1").reshape(self.shape)[at]
        if 11 in part and os.path.exists(path):
            STATEMENT
        return part
load = Array
`

func TestFilesBehindAReaderChangeAfterTheFirstPage(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Cleanup(worker.StopReaders)
	run := func(name, statement string) (source string, _ error) {
		in, source := t.TempDir(), filepath.Join(t.TempDir(), "samples")
		err := errors.Join(os.WriteFile(filepath.Join(in, "a.link"), []byte(source), 0o666), os.WriteFile(source, nil, 0o666))
		if err != nil {
			t.Fatal(err)
		}

		o := job.Request{Input: in, Output: t.TempDir(), Launch: launcher.Setup{Size: 1}, Many: &job.Many{Pages: true}}
		o.Format, o.Threads = "npy", 1
		code := strings.Replace(changingReader, "STATEMENT", statement, 1)
		o.Read.Reader = &worker.Reader{Name: name, Source: []byte(code), Python: "/usr/bin/python3"}
		_, err = job.Run(t.Context(), o)
		return source, err
	}

	source, err := run("@/changing.py", `open(path, "w").write("changed")`)
	if !errors.Is(err, ranks.ErrTwoVersions) || !testfacts.States(err, "a.link", source) {
		t.Errorf("with a changed file, the job ends with %v", err)
	}
	if _, err := run("@/removing.py", "os.remove(path)"); err != nil {
		t.Errorf("with a file that is removed after its use, the job ends with %v", err)
	}
}
