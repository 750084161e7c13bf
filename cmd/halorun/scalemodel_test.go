package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"halorun/bench"
	"halorun/bench/scaling"
)

// BenchmarkScaleModel prints the wall times of a job on hosts of 0.1 core each, and their forecast from
// jobs on 1 and 4 hosts. Only the head has the files. It needs root and two idle cores.
func BenchmarkScaleModel(b *testing.B) {
	l := newInstalledLab(b, 16)
	if err := (bench.Size{Width: 2048, Height: 32768}).PaintTiled(b.Context(), l.Path("h1", "/tmp/in.tif")); err != nil {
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
