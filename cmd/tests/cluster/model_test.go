package cluster

import (
	"fmt"
	"os/exec"
	"path"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"halorun/bench"
	"halorun/cmd/tests/harness"
)

// scaleModel is hosts with a part of a core each, on which the plainest job runs: 'blur edges' of a
// slide.
type scaleModel struct {
	*harness.Lab
	hosts      []string
	ext, chain string // of the job
	bound      bool   // each host has one CPU
}

// layouts says where the files of the job lie. In the control, each host does its share as a job of
// its own, which shows what the machine allows.
var layouts = []string{"control", "shared files", "files on the head"}

func newScaleModel(b *testing.B, hosts, rows int) *scaleModel {
	m := &scaleModel{Lab: harness.NewInstalledLab(b, hosts), ext: ".tif", chain: "--compression deflate blur edges"}
	rows = scaledRows(rows)
	for name, size := range map[string]bench.Size{
		"slide.tif": {Width: 16384, Height: rows}, "share.tif": {Width: 16384, Height: rows / hosts}, "tiny.tif": {Width: 64, Height: 64},
	} {
		if err := size.PaintTiled(b.Context(), m.Shared(name)); err != nil {
			b.Fatal(err)
		}
	}
	m.Run("h1", "cp", m.Shared("slide.tif"), m.Shared("tiny.tif"), "/tmp")

	for i := range hosts {
		m.hosts = append(m.hosts, fmt.Sprint("h", i+1))
		m.Throttle(m.hosts[i], 1.2/float64(hosts))
	}
	return m
}

// bind gives all processes of each host one CPU, as in a VM with one core.
func (m *scaleModel) bind() {
	m.bound = true
	for _, host := range m.hosts {
		for _, pid := range m.Pids(host) {
			_ = exec.Command("taskset", "-apc", m.cpuOf(host), fmt.Sprint(pid)).Run() // it may have ended
		}
	}
}

func (m *scaleModel) cpuOf(host string) string {
	return fmt.Sprint(slices.Index(m.hosts, host) % runtime.NumCPU())
}

// seconds runs a line of a program on some hosts at once.
func (m *scaleModel) seconds(heads []string, program, line string) float64 {
	var running sync.WaitGroup
	began := time.Now()
	for _, head := range heads {
		words := append([]string{program}, strings.Fields(line)...)
		if m.bound {
			words = append([]string{"taskset", "-c", m.cpuOf(head)}, words...)
		}
		running.Go(func() {
			if out, err := m.Throttled(head, words[0], words[1:]...).CombinedOutput(); err != nil {
				m.T.Errorf("%s: %v: %s", line, err, out)
			}
		})
	}
	running.Wait()
	return time.Since(began).Seconds()
}

// job returns the seconds of the job in one of the layouts. With tiny, the image has nearly no pixels.
func (m *scaleModel) job(program, layout string, tiny bool) float64 {
	heads, where := m.hosts[:1], "--remote-path "+program+" --host "+strings.Join(m.hosts, ",")
	in, out := "/tmp/slide", "/tmp/out"
	switch layout {
	case "control":
		heads, where, in = m.hosts, "-n 1", m.Shared("share")
	case "shared files":
		in, out = m.Shared("slide"), m.Shared("out")
	}
	if tiny {
		in = path.Dir(in) + "/tiny"
	}
	return m.seconds(heads, program, fmt.Sprintln("run --quiet --launch-timeout 1m", where, in+m.ext, out+m.ext, m.chain))
}

// work returns the seconds of the job without its start.
func (m *scaleModel) work(layout string) float64 {
	return m.job(m.Exe, layout, false) - m.job(m.Exe, layout, true)
}

// spread formats the median of some seconds, then the least and the most.
func spread(values []float64) string {
	return fmt.Sprintf("%.1f s (%.1f, %.1f)", bench.Median(values), slices.Min(values), slices.Max(values))
}

// BenchmarkScaleModel prints the times of the job on 8 hosts, in five rounds. It needs root and two
// idle cores.
func BenchmarkScaleModel(b *testing.B) {
	m := newScaleModel(b, 8, 49152)
	fmt.Println(modelHeading)
	m.printRows("", 5)
	m.bind()
	m.printRows(", one CPU each", 5)
}

// BenchmarkOrdinaryFiles is BenchmarkScaleModel for 'blur' of a JPEG and a PNG as libvips writes them.
func BenchmarkOrdinaryFiles(b *testing.B) {
	m := newScaleModel(b, 8, 6144)
	fmt.Println(modelHeading)
	for _, file := range []struct{ name, ext, options, chain string }{
		{"JPEG", ".jpg", "[Q=89]", "--quality 95 blur"}, {"PNG", ".png", "[compression=3,filter=all]", "blur"},
	} {
		m.ext, m.chain = file.ext, file.chain
		for _, name := range []string{"slide", "share", "tiny"} {
			runHere(b, "vips", fmt.Sprintln("copy", m.Shared(name+".tif"), m.Shared(name+m.ext)+file.options))
			m.Run("h1", "cp", m.Shared(name+m.ext), "/tmp")
		}
		m.printRows(", "+file.name, 3)
	}
}

const modelHeading = "\n| 8 hosts | time (least, most) | of the control | in the worst round |\n| --- | --- | --- | --- |"

// printRows measures all layouts in turn, and compares each with the control. A run on one host is
// not a fair baseline: its speed-ups can exceed the number of hosts, even for the control.
func (m *scaleModel) printRows(suffix string, rounds int) {
	seconds, ofControl := make(map[string][]float64), make(map[string][]float64)
	for round := range rounds {
		for _, layout := range layouts {
			seconds[layout] = append(seconds[layout], m.work(layout))
			ofControl[layout] = append(ofControl[layout], seconds["control"][round]/seconds[layout][round])
		}
	}
	for _, layout := range layouts {
		median := bench.Median(seconds[layout])
		fmt.Printf("| %s | %s | %.2f | %.2f |\n", layout+suffix, spread(seconds[layout]),
			bench.Median(seconds["control"])/median, slices.Min(ofControl[layout]))
	}
}
