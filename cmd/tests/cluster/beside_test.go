package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"halorun/bench"
	"halorun/cmd/tests/harness"
)

// comparison measures two programs in turn, so that the machine's moods meet both alike.
type comparison struct {
	programs [2]string // the other commit's, and today's
	figures  [2]bench.Figures
}

// measure adds a row. 'bench diff' needs seven runs to tell one worse row from chance.
func (c *comparison) measure(name string, seconds func(program string) float64) {
	const rounds = 7
	fmt.Println("measuring", name)
	var values [2][]float64
	for run := range 2 * rounds {
		side := (run + run/2) % 2 // each goes first in turn
		values[side] = append(values[side], seconds(c.programs[side]))
	}
	for side := range c.figures {
		c.figures[side].Series = append(c.figures[side].Series, bench.Series{Name: name, Unit: "s", LowerIsBetter: true, Values: values[side]})
	}
}

// BenchmarkBeside runs the main jobs with today's program, and with that of the checkout
// HALORUN_BENCH_BESIDE. It writes old.json and new.json there, for 'halorun bench diff'.
func BenchmarkBeside(b *testing.B) {
	checkout := os.Getenv("HALORUN_BENCH_BESIDE")
	if checkout == "" {
		b.Skip("only 'make benchmarks BESIDE=COMMIT' sets HALORUN_BENCH_BESIDE")
	}
	c := &comparison{programs: [2]string{checkout + "/bin/halorun", os.Getenv("HALORUN_TEST_PROGRAM")}}
	b.Chdir(b.TempDir())
	writeMainInputs(b)
	for side, program := range c.programs {
		version := strings.Fields(runHere(b, program, "--version"))
		c.figures[side] = bench.Figures{Schema: bench.FiguresSchema, Date: time.Now().Format(time.RFC3339), Version: strings.Join(version, " ")}
	}

	c.onThisMachine(b)
	b.Run("hosts", c.onHosts)

	for side, name := range []string{"old.json", "new.json"} {
		var text bytes.Buffer
		if err := errors.Join(c.figures[side].Write(&text), os.WriteFile(checkout+"/"+name, text.Bytes(), 0o666)); err != nil {
			b.Fatal(err)
		}
	}
}

func runHere(b *testing.B, program, line string) string {
	out, err := exec.Command(program, strings.Fields(line)...).CombinedOutput()
	if err != nil {
		b.Fatalf("%s %s: %v: %s", program, line, err, out)
	}
	return string(out)
}

func writeMainInputs(b *testing.B) {
	if err := (bench.Size{Width: 16384, Height: 8192}).PaintTiled(b.Context(), "slide.tif"); err != nil {
		b.Fatal(err)
	}
	for _, line := range []string{
		"slide.tif photo.jpg crop:4000x3000+0+0",
		"slide.tif photos/ --patches 2048 --format jpg",
		"photo.jpg tiny/ --patches 64 --format jpg",
		"photos/ volume.ome.zarr --stack z --block 256 --block-z 16 gray cast:type=uint16 resize:50%",
	} {
		runHere(b, harness.Built(b), "convert "+line)
	}
}

func (c *comparison) onThisMachine(b *testing.B) {
	for _, job := range [][2]string{
		{"one photograph", "photo.jpg out/a.jpg thumbnail:fit=1200x1200"},
		{"photograph to PNG", "photo.jpg out/a.png unsharp"},
		{"folder of photographs", "photos/ out/ thumbnail:fit=1200x1200"},
		{"tiny files", "tiny/ out/ thumbnail:fit=48x48"},
		{"slide, blur edges", "slide.tif out/a.tif --compression deflate blur edges"},
		{"slide to COG", "slide.tif out/a.tif --format cog --compression jpeg"},
		{"table of objects", "slide.tif out/a.tif --compression zstd --table out/a.csv gray otsu components"},
		{"3-D Gaussian", "volume.ome.zarr out/a.ome.zarr blur:size=5,size-z=5"},
	} {
		c.measure(job[0], func(program string) float64 {
			if err := errors.Join(os.RemoveAll("out"), os.Mkdir("out", 0o777)); err != nil {
				b.Fatal(err)
			}
			began := time.Now()
			runHere(b, program, "run "+job[1])
			return time.Since(began).Seconds()
		})
	}
}

// onHosts includes the start of each job in its time.
func (c *comparison) onHosts(b *testing.B) {
	m := newScaleModel(b, 8, 24576)
	for side, program := range c.programs {
		dir := m.Shared(fmt.Sprint("program", side))
		m.Run("h1", "mkdir", dir)
		c.programs[side] = dir + "/halorun"
		harness.ShareProgram(b, program, dir+"/halorun")
		harness.ShareProgram(b, program+"-rank", dir+"/halorun-rank")
	}
	for _, layout := range layouts {
		c.measure("8 hosts, slide, "+layout, func(program string) float64 { return m.job(program, layout, false) })
	}

	for i, dir := range []string{m.Dir, "/tmp"} {
		if err := os.CopyFS(m.Path("h1", dir+"/tiny"), os.DirFS("tiny")); err != nil {
			b.Fatal(err)
		}
		c.measure("7 hosts, tiny files, "+layouts[i+1], func(program string) float64 {
			m.Run("h1", "rm", "-rf", dir+"/out")
			where := "--remote-path " + program + " --host " + strings.Join(m.hosts[1:], ",")
			return m.seconds(m.hosts[:1], program, fmt.Sprintln("run --launch-timeout 1m", where, dir+"/tiny", dir+"/out thumbnail:fit=48x48"))
		})
	}
}
