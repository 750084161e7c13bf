package job_test

import (
	"bytes"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/machine"
	"halorun/internal/recipe"
	"halorun/internal/testutil/testsample"
	"halorun/job"
	"halorun/launcher"
	"halorun/launcher/observe/messages"
	"halorun/ranks"
)

// manyModel notes its calls in the file of args. Names and pages choose its result.
const manyModel = `
def f(block, info):
    with open(info.args, "a") as calls:
        print(info.name, file=calls)
    if info.name.startswith("bad"):
        raise ValueError("no good")
    if info.name.startswith("odd") and info.page != 1:
        return block > 9
    return (block[::-1] * 0.5 + info.x + len(info.name) + (info.page or 0)).astype("float32")
`

// manyCode runs jobs with manyModel in a folder of its own.
type manyCode struct {
	*testing.T
	dir string
}

func newManyCode(t *testing.T) manyCode {
	testsample.Need(t, "python:numpy")
	t.Parallel()
	c := manyCode{t, t.TempDir()}
	c.write("model.py", []byte(manyModel))
	return c
}

func (c manyCode) write(name string, content []byte) {
	path := filepath.Join(c.dir, name)
	_ = os.MkdirAll(filepath.Dir(path), 0o777) // WriteFile reports the error
	if err := os.WriteFile(path, content, 0o666); err != nil {
		c.Fatal(err)
	}
}

func (c manyCode) read(name string) string {
	b, _ := os.ReadFile(filepath.Join(c.dir, name)) // a missing file is like an empty one
	return string(b)
}

// run returns the job's log and its error.
func (c manyCode) run(in, out, format string, size int, many *job.Many) (string, error) {
	var log bytes.Buffer
	op := "python:file=@" + c.dir + "/model.py,function=f,block=64,halo=3,args=" + c.dir + "/calls"
	_, err := job.Run(c.Context(), job.Request{
		Input: filepath.Join(c.dir, in), Output: filepath.Join(c.dir, out), Recipe: recipe.Recipe{Ops: []string{op}, Format: format}, Many: many, Options: ranks.Options{Split: 9000},
		Python: "/usr/bin/python3", Resources: machine.Resources{Threads: 2}, Launch: launcher.Setup{Size: size}, Log: slog.New(messages.Text(&log, slog.LevelInfo)),
	})
	return log.String(), err
}

// Small and large images have the bytes of a job of their own, even if their results are of another type. Bad
// ones stop no other.
func TestFolderWithCode(t *testing.T) {
	c := newManyCode(t)
	add := func(sides map[string]int) {
		for name, side := range sides {
			b, _ := os.ReadFile(image(t, side, side+1))
			c.write("in/"+name+".ppm", b)
		}
	}
	// Calls are counted without the odd images: if the first trial is theirs, others are tried again.
	add(map[string]int{"a": 40, "b": 41, "c": 42, "large": 100})
	const blocks, trials = 3 + 4, 2
	if _, err := c.run("in", "alike", "npy", 2, new(job.Many)); err != nil || strings.Count(c.read("calls"), "\n") > blocks+trials {
		t.Fatalf("%v, with the calls\n%s", err, c.read("calls"))
	}
	add(map[string]int{"odd": 10, "odd2": 99, "bad1": 30, "bad2": 101})
	log, err := c.run("in", "out", "npy", 2, &job.Many{Allowed: job.Allowance{Number: 2}})
	if err != nil || strings.Count(log, "Traceback") != 1 || strings.Count(c.read("out/failed.tsv"), "\n") != 2 {
		t.Fatalf("%v\n%s%s", err, log, c.read("out/failed.tsv"))
	}
	for _, name := range []string{"large", "odd"} {
		if _, err := c.run("in/"+name+".ppm", "alone.npy", "", 1, nil); err != nil || c.read("alone.npy") != c.read("out/"+name+".npy") {
			t.Errorf("%s differs from a job of its own: %v", name, err)
		}
		os.Remove(filepath.Join(c.dir, "alone.npy"))
	}
	c.write("model.py", []byte("import missing_module"))
	if log, err := c.run("in", "none", "npy", 1, new(job.Many)); job.Status(err) != job.StatusStart || strings.Contains(log, "missing_module") {
		t.Errorf("a missing module: %v\n%s", err, log)
	}
}

func TestStackWithCode(t *testing.T) {
	testsample.Need(t, "python:tifffile")
	c := newManyCode(t)
	const write = "import sys, numpy, tifffile; tifffile.imwrite(sys.argv[1], numpy.ones((2, 20, 30), 'uint8'))"
	if out, err := exec.Command("/usr/bin/python3", "-c", write, c.dir+"/in.tif").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if log, err := c.run("in.tif", "out.ome.zarr", "", 1, nil); err != nil || !strings.Contains(c.read("out.ome.zarr/0/zarr.json"), "float32") {
		t.Errorf("the stack lacks the type of the function: %v\n%s", err, log)
	}
	c.write("odd.tif", []byte(c.read("in.tif")))
	if _, err := c.run("odd.tif", "out.tif", "", 1, nil); job.Status(err) != job.StatusInput || c.read("out.tif") != "" {
		t.Errorf("pages of different types: %v", err)
	}
}
