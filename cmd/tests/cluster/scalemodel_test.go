package cluster

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"halorun/bench"
	"halorun/bench/scaling"
	"halorun/cmd/tests/harness"
)

// scaledRows multiplies the height of a benchmark's image by HALORUN_BENCH_SCALE, if that is set.
func scaledRows(rows int) int {
	if scale, err := strconv.ParseFloat(os.Getenv("HALORUN_BENCH_SCALE"), 64); err == nil {
		return max(64, int(scale*float64(rows)))
	}
	return rows
}

// BenchmarkForecast prints the wall times of a job on hosts of 0.075 cores each, and their forecast
// from jobs on 1 and 4 hosts. Only the head has the files. It needs root and two idle cores.
func BenchmarkForecast(b *testing.B) {
	m := newScaleModel(b, 16, 32768)
	independent := func(n int) float64 { // the seconds of a share on each of n hosts
		some := *m
		some.hosts = m.hosts[:n]
		return some.work("control")
	}
	measure := func(n int, flags string) *scaling.Study {
		cmd := m.Throttled("h1", m.Exe, strings.Fields("bench scaling --json --quiet --repeat 3 --launch-timeout 1m --out /tmp/scaling --host "+
			strings.Join(m.hosts[:n], ",")+" "+flags+" --compression deflate /tmp/slide.tif blur edges")...)
		cmd.Stderr = os.Stderr
		out, err := cmd.Output()
		if err != nil {
			b.Fatal(err)
		}
		s, err := parseStudy(string(out))
		if err != nil {
			b.Fatal(err)
		}
		return s
	}
	few := measure(4, "--model --ranks 1,4")
	if few.Model == nil {
		b.Fatal(few.Warnings)
	}
	one := few.Points[0]
	fmt.Println("\n| hosts | time (least, most) | speed-up | control | ceiling | work | forecast | its error |\n| --- | --- | --- | --- | --- | --- | --- | --- |")
	for _, p := range append(few.Points, measure(16, "--ranks 8,16").Points...) {
		speedup, most := one.Wall.Median/p.Wall.Median, one.CPU/p.MostCPU
		control := 1.0
		if p.Ranks > 1 {
			inTurn := func() float64 { return independent(1) / independent(p.Ranks) } // the machine's speed drifts
			control = float64(p.Ranks) * bench.Median([]float64{inTurn(), inTurn(), inTurn()})
		}
		for _, f := range few.Model.Points {
			if f.Ranks == p.Ranks {
				fmt.Printf("| %d | %.1f s (%.1f, %.1f) | %.2f | %.2f | %.2f | %.2f | %.1f s | %+.0f %% |\n", p.Ranks, p.Wall.Median, p.Wall.Min, p.Wall.Max,
					speedup, control, most, p.CPU/one.CPU, f.Wall, 100*(f.Wall/p.Wall.Median-1))
				b.Logf("%d: %+.2v", f.Ranks, f.Parts)
			}
		}
	}
}

// BenchmarkSlowHost reports how many times as long a job takes if one of four hosts has half the speed. The
// ideal is 8/7.
func BenchmarkSlowHost(b *testing.B) {
	l := harness.NewInstalledLab(b, 5)
	if err := (bench.Size{Width: 8192, Height: 16384}).PaintTiled(b.Context(), l.Shared("in.tif")); err != nil {
		b.Fatal(err)
	}
	for i, cores := range []float64{0.2, 0.2, 0.2, 0.2, 0.1} {
		l.Throttle(fmt.Sprint("h", i+1), cores)
	}
	wall := func(hosts, chain string) float64 {
		began := time.Now()
		args := append([]string{"run", "--quiet", "--host", hosts, "--compression", "deflate", l.Shared("in.tif"), l.Shared("out.tif")}, strings.Fields(chain)...)
		if out, err := l.Throttled("h1", l.Exe, args...).CombinedOutput(); err != nil {
			b.Fatalf("%v: %s", err, out)
		}
		return time.Since(began).Seconds()
	}
	wall("h1,h2,h3,h4,h5", "crop:x=0,y=0,width=8,height=8") // sends the program
	for name, chain := range map[string]string{"edges": "blur edges", "sharpen": "sharpen"} {
		b.ReportMetric(wall("h1,h2,h5,h4", chain)/wall("h1,h2,h3,h4", chain), name)
	}
}

// parseStudy parses scaling.json.
func parseStudy(text string) (*scaling.Study, error) {
	s := new(scaling.Study)
	return s, json.Unmarshal([]byte(text), s)
}
