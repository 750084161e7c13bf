package kinds

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/color/palette"
	"image/gif"
	"image/png"
	"math/rand/v2"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

func TestMain(m *testing.M) { harness.Run(m) }

// plainJob states no flag, so that the defaults decide its result.
type plainJob struct {
	Input, Format string
	Ops           []string
}

// drawPlainJobs returns jobs that have each input with each format, and each chain. No operation
// states a parameter that it can do without.
func drawPlainJobs(t *testing.T) []plainJob {
	const still = "tif png jpg webp"
	chains := []string{"", "resize:40%", "blur:sigma=2 flip", "unsharp:sigma=2", "brightness-contrast", "brightness-contrast:beta=-90", "gray otsu"}
	var all []plainJob
	for _, in := range []struct{ name, formats string }{
		{"deep.png", still}, {"alpha.png", still}, {"nodata.tif", still}, {"palette.png", still}, {"animation.gif", "gif webp"},
	} {
		for format := range strings.FieldsSeq(in.formats) {
			for _, chain := range chains {
				all = append(all, plainJob{in.name, format, strings.Fields(chain)})
			}
		}
	}
	return testsample.Cover(t, all, func(j plainJob) []string { return []string{j.Input + " to " + j.Format, fmt.Sprint(j.Ops)} })
}

// writePlainInputs writes the inputs of drawPlainJobs.
func writePlainInputs(f harness.Folder) {
	random, size := rand.NewChaCha8([32]byte{}), image.Rect(0, 0, 48, 40)
	indexed := func() *image.Paletted {
		m := image.NewPaletted(size, palette.Plan9)
		random.Read(m.Pix)
		return m
	}
	deep, alpha := image.NewGray16(size), image.NewNRGBA(size)
	random.Read(deep.Pix)
	random.Read(alpha.Pix)
	deep.SetGray16(20, 20, color.Gray16{Y: 0})

	var asDeep, asAlpha, asPalette, asAnimation bytes.Buffer
	f.Check(errors.Join(
		png.Encode(&asDeep, deep), png.Encode(&asAlpha, alpha), png.Encode(&asPalette, indexed()),
		gif.EncodeAll(&asAnimation, &gif.GIF{Image: []*image.Paletted{indexed(), indexed()}, Delay: []int{10, 20}}),
	))
	f.Write("deep.png", asDeep.Bytes())
	f.Write("alpha.png", asAlpha.Bytes())
	f.Write("palette.png", asPalette.Bytes())
	f.Write("animation.gif", asAnimation.Bytes())
	f.Run(0, "convert --nodata 0 deep.png nodata.tif")
}

const jobsInPython = `
import json, sys, halorun
for i, job in enumerate(json.load(sys.stdin)):
    function = [halorun.run, halorun.convert][i % 2]
    function(job["Input"], f"python{i}.{job['Format']}", *job["Ops"])
`

// A job gives the same bytes from convert, run, a job file, the server and Python.
func TestSameBytesFromEveryInterface(t *testing.T) {
	f := harness.NewFolder(t, 0)
	writePlainInputs(f)
	jobs := drawPlainJobs(t)
	output := func(way string, i int) string { return fmt.Sprintf("%s%d.%s", way, i, jobs[i].Format) }
	command := func(f harness.Folder, name string, i int) []byte {
		f.Run(0, fmt.Sprintln(name, jobs[i].Input, output(name, i), strings.Join(jobs[i].Ops, " ")))
		return f.Read(output(name, i))
	}

	var want [][]byte
	for i := range jobs {
		want = append(want, command(f, "convert", i))
	}
	compare := func(t *testing.T, result func(f harness.Folder, i int) []byte) {
		for i, j := range jobs {
			if got := result(harness.Folder{T: t, Dir: f.Dir}, i); !bytes.Equal(got, want[i]) {
				t.Errorf("%v: %d bytes differ from the %d of convert", j, len(got), len(want[i]))
			}
		}
	}

	t.Run("run", func(t *testing.T) {
		compare(t, func(f harness.Folder, i int) []byte { return command(f, "run", i) })
	})
	t.Run("job file", func(t *testing.T) {
		compare(t, func(f harness.Folder, i int) []byte {
			text, err := json.Marshal(map[string]any{"input": jobs[i].Input, "output": output("file", i), "ops": jobs[i].Ops})
			f.Check(err)
			f.Write("job.json", text)
			f.Run(0, "run --job job.json")
			return f.Read(output("file", i))
		})
	})
	t.Run("server", func(t *testing.T) {
		s := harness.Serve(t, t.TempDir(), "-n", "1")
		compare(t, func(f harness.Folder, i int) []byte {
			query := url.Values{"op": jobs[i].Ops, "format": {jobs[i].Format}}
			return s.Must("POST", "/v1/convert?"+query.Encode(), f.Read(jobs[i].Input))
		})
	})
	t.Run("Python", func(t *testing.T) {
		testsample.Need(t, "python:numpy")
		text, err := json.Marshal(jobs)
		if err != nil {
			t.Fatal(err)
		}
		c := exec.CommandContext(t.Context(), "/usr/bin/python3", "-B", "-c", jobsInPython)
		c.Dir, c.Stdin = f.Dir, bytes.NewReader(text)
		c.Env = append(c.Environ(), "PYTHONPATH="+harness.Root+"/packaging/python", "PATH="+filepath.Dir(harness.Built(t))+":"+os.Getenv("PATH"))
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		compare(t, func(f harness.Folder, i int) []byte { return f.Read(output("python", i)) })
	})
}
