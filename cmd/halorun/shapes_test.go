package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
	"halorun/kernels"
)

// TestShapesMemory applies every operation that changes an image's shape to 140 megapixels, of
// which no process may hold more than 64 MiB. A sample has one operation for each way of reading INPUT.
func TestShapesMemory(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	exe := harness.Built(t)
	const width, height = 14_000, 10_000
	in := filepath.Join(dir, "in.pgm")
	f, err := os.Create(in)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	header := fmt.Sprintf("P5\n%d %d\n255\n", width, height)
	if _, err := f.WriteString(header); err != nil {
		t.Fatal(err)
	}
	if err := f.Truncate(int64(len(header)) + width*height); err != nil { // all pixels are black, and take no space
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte{200}, int64(len(header))+1000*width+2000); err != nil {
		t.Fatal(err)
	}
	type change struct {
		reads, op string
		want      [2]int
	}
	changes := []change{
		{"shrunk rows", "resize:width=10%", [2]int{1400, 1000}},
		{"shrunk rows", "thumbnail:fit=400x400", [2]int{400, 286}},
		{"shrunk rows", "pyrdown pyrup", [2]int{width, height}},
		{"rows in order", "crop:x=100,y=-500", [2]int{13_900, 500}},
		{"rows in order", "border:all=10,type=reflect", [2]int{14_020, 10_020}},
		{"rows in order", "border:all=10,value=9", [2]int{14_020, 10_020}},
		{"rows in order", "flip:axis=x", [2]int{width, height}},
		{"rows in order", "overlay:picture=@../../testdata/rocket.jpg,at=centre", [2]int{width, height}},
		{"all rows twice", "trim", [2]int{1, 1}},
		{"areas", "flip:axis=y", [2]int{width, height}},
		{"areas", "transpose", [2]int{height, width}},
		{"areas", "rotate:angle=90", [2]int{height, width}},
		{"areas", "rotate:angle=3", [2]int{width, height}},
		{"areas", "affine:matrix=0.1 0 0;0 0.1 0,width=1400,height=1000", [2]int{1400, 1000}},
	}
	for _, c := range testsample.Cover(t, changes, func(c change) []string { return []string{c.reads} }) {
		op, want := c.op, c.want
		report := filepath.Join(dir, "report.json")
		args := []string{"run", "-n", "2", "--memory", "64MiB", "--checkpoint", "off", "--scratch-dir", dir, "--report", report, "--format", "pgm", in, "-"}
		cmd := exec.Command(exe, append(args, kernels.SplitChain(op)...)...)
		var said strings.Builder
		cmd.Stderr = &said
		if err := cmd.Run(); err != nil { // the result is dropped
			t.Errorf("%s: %v: %s", op, err, said.String())
			continue
		}
		var r struct {
			Output struct{ Width, Height int }
			Ranks  []struct {
				MaxRSSBytes int64 `json:"max_rss_bytes"`
			}
		}
		b, err := os.ReadFile(report)
		if err == nil {
			err = json.Unmarshal(b, &r)
		}
		if err != nil || r.Output.Width != want[0] || r.Output.Height != want[1] || len(r.Ranks) != 2 {
			t.Errorf("%s: %+v, %v, want %v", op, r, err, want)
		}
		for _, rank := range r.Ranks {
			if rank.MaxRSSBytes > 64<<20 {
				t.Errorf("%s: a rank took %d KiB", op, rank.MaxRSSBytes>>10)
			}
		}
	}
}
