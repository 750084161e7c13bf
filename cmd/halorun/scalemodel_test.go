package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"halorun/bench"
	"halorun/bench/scaling"
)

// BenchmarkScaleModel prints the wall times of a job on hosts of 0.1 core each, and their forecast from
// jobs on 1 and 4 hosts. Only the head has the files. It needs root and two idle cores.
func BenchmarkScaleModel(b *testing.B) {
	l := newInstalledLab(b, 16)
	if err := (bench.Size{Width: 4096, Height: 32768}).PaintTiled(b.Context(), l.Path("h1", "/tmp/in.tif")); err != nil {
		b.Fatal(err)
	}
	var hosts []string
	for i := range 16 {
		hosts = append(hosts, fmt.Sprint("h", i+1))
		l.Throttle(hosts[i], 0.1)
	}
	measure := func(n int, flags string) *scaling.Study {
		cmd := l.Throttled("h1", l.exe, strings.Fields("bench scaling --json --quiet --repeat 1 --launch-timeout 1m --out /tmp/scaling --host "+
			strings.Join(hosts[:n], ",")+" "+flags+" --compression deflate /tmp/in.tif blur edges")...)
		cmd.Stderr = os.Stderr
		out, err := cmd.Output()
		if err != nil {
			b.Fatal(err)
		}
		s, err := scaling.ReadJSON(strings.NewReader(string(out)))
		if err != nil {
			b.Fatal(err)
		}
		return s
	}
	few := measure(4, "--model --ranks 1,4")
	if few.Model == nil {
		b.Fatal(few.Warnings)
	}
	fmt.Println("| hosts | measured | forecast | error | ceiling | work |\n| --- | --- | --- | --- | --- | --- |")
	for _, p := range append(few.Points, measure(16, "--ranks 8,16").Points...) {
		for _, f := range few.Model.Points {
			if one := few.Points[0].CPU; f.Ranks == p.Ranks {
				fmt.Printf("| %d | %.1f s | %.1f s | %+.0f %% | %.2f | %.2f |\n", p.Ranks, p.Wall.Median, f.Wall, 100*(f.Wall/p.Wall.Median-1), one/p.MostCPU, p.CPU/one)
				b.Logf("%d: %+.2v", f.Ranks, f.Parts)
			}
		}
	}
}

// BenchmarkSlowHost reports how many times as long a job takes if one of four hosts has half the speed. The
// ideal is 8/7.
func BenchmarkSlowHost(b *testing.B) {
	l := newInstalledLab(b, 5)
	if err := (bench.Size{Width: 8192, Height: 16384}).PaintTiled(b.Context(), l.shared("in.tif")); err != nil {
		b.Fatal(err)
	}
	for i, cores := range []float64{0.2, 0.2, 0.2, 0.2, 0.1} {
		l.Throttle(fmt.Sprint("h", i+1), cores)
	}
	wall := func(hosts, chain string) float64 {
		began := time.Now()
		args := append([]string{"run", "--quiet", "--host", hosts, "--compression", "deflate", l.shared("in.tif"), l.shared("out.tif")}, strings.Fields(chain)...)
		if out, err := l.Throttled("h1", l.exe, args...).CombinedOutput(); err != nil {
			b.Fatalf("%v: %s", err, out)
		}
		return time.Since(began).Seconds()
	}
	wall("h1,h2,h3,h4,h5", "crop:x=0,y=0,width=8,height=8") // sends the program
	for name, chain := range map[string]string{"edges": "blur edges", "sharpen": "sharpen"} {
		b.ReportMetric(wall("h1,h2,h5,h4", chain)/wall("h1,h2,h3,h4", chain), name)
	}
}
