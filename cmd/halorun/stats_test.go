package main

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/kernels/dtype"
)

// writeHyperstack writes an ImageJ stack of 2 channels and 3 slices of uint16. Sample i of a plane is
// i + 1000·channel + 100·slice².
func writeHyperstack(t *testing.T, name string, width, height int) {
	le, text := binary.LittleEndian, "ImageJ=1.11a\nimages=6\nchannels=2\nslices=3\nhyperstack=true\n\x00\x00"
	b := append([]byte("II*\x00\x00\x00\x00\x00"), text[:len(text)&^1]...)
	link := 4
	for page := range 6 {
		start := len(b)
		for i := range width * height {
			b = le.AppendUint16(b, uint16(i+1000*(page%2)+100*(page/2)*(page/2)))
		}
		le.PutUint32(b[link:], uint32(len(b)))
		tags := [][4]int{{256, 4, 1, width}, {257, 4, 1, height}, {258, 3, 1, 16}, {262, 3, 1, 1}, {270, 2, len(text) &^ 1, 8}, {273, 4, 1, start}, {279, 4, 1, 2 * width * height}}
		b = le.AppendUint16(b, uint16(len(tags)))
		for _, tag := range tags {
			b = le.AppendUint32(le.AppendUint32(le.AppendUint32(b, uint32(tag[0]|tag[1]<<16)), uint32(tag[2])), uint32(tag[3]))
		}
		link, b = len(b), append(b, 0, 0, 0, 0)
	}
	if err := os.WriteFile(name, b, 0o666); err != nil {
		t.Fatal(err)
	}
}

func outputOf(t *testing.T, line string) []byte {
	t.Helper()
	out, err := harness.Command(t, strings.Fields(line)...).Output()
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return out
}

// Statistics are the same for any ranks and after faults, whether ranks keep their rows or not.
func TestStats(t *testing.T) {
	t.Chdir(t.TempDir())
	writeHyperstack(t, "words.tif", 3, 67)
	outputOf(t, "run --page 1 words.tif floats.npy cast:type=float32")
	for _, name := range []string{"words.tif", "floats.npy"} {
		want := outputOf(t, "info --stats --json --nodata 0 "+name)
		var files []describedFile
		if err := json.Unmarshal(want, &files); err != nil {
			t.Fatal(err)
		}
		if b := files[0].Stats[0]; b.Minimum != 1 || b.Maximum != 200 || b.Mean != 100.5 || b.Percentiles["25"] != 50.75 || b.Valid != 200 || b.Nodata != 1 {
			t.Errorf("%s: %+v", name, b)
		}
		if got := outputOf(t, "info --stats --json --nodata 0 -n 3 --threads 2 --tile-rows 2 --inject kill:rank=1,at=compute,tile=3 "+name); string(got) != string(want) {
			t.Errorf("%s after a fault: %s, want %s", name, got, want)
		}
	}
}

// The planes of each channel are measured together, whatever their chunks and the ranks.
func TestStatsOfStacks(t *testing.T) {
	t.Chdir(t.TempDir())
	writeHyperstack(t, "in.tif", 3, 67)
	outputOf(t, "run --block 16 in.tif tiles.ome.tif")
	type line struct {
		band             int
		minimum, maximum figure
		valid            int64
	}
	for args, want := range map[string][]line{
		"--page all in.tif":                           {{1, 0, 600, 603}, {2, 1000, 1600, 603}},
		"--page all -n 2 --tile-rows 5 tiles.ome.tif": {{1, 0, 600, 603}, {2, 1000, 1600, 603}},
		"--page 4-4 in.tif":                           {{2, 1100, 1300, 201}},
		"--page 4-5 tiles.ome.tif":                    {{1, 400, 600, 201}, {2, 1100, 1300, 201}},
	} {
		var files []describedFile
		if err := json.Unmarshal(outputOf(t, "info --stats --json "+args), &files); err != nil {
			t.Fatal(err)
		}
		var got []line
		for _, b := range files[0].Stats {
			got = append(got, line{b.Band, b.Minimum, b.Maximum, b.Valid})
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", args, got, want)
		}
	}
	for args, notes := range map[string]bool{"": true, "--bands 2": true, "--page 1": false} {
		cmd := harness.Command(t, strings.Fields("info --stats in.tif "+args)...)
		cmd.Stderr = nil
		out, err := cmd.CombinedOutput()
		if err != nil || strings.Contains(string(out), "--page all") != notes {
			t.Errorf("%q: %v: %s", args, err, out)
		}
	}
}

func TestProject(t *testing.T) {
	t.Chdir(t.TempDir())
	writeHyperstack(t, "in.tif", 3, 67)
	for method, first := range map[string]uint16{"max": 1400, "mean": 1167, "median": 1100} {
		got := dtype.View[uint16](outputOf(t, "run -n 2 --bands 2 --format raw --project "+method+" in.tif -"))
		if len(got) != 201 || got[0] != first || got[200] != first+200 {
			t.Errorf("%s: %v, want %d and so on", method, got, first)
		}
	}
	outputOf(t, "run --project max in.tif channels.tif")
	if got := dtype.View[uint16](outputOf(t, "run --bands 2 --format raw channels.tif -")); got[0] != 1400 {
		t.Errorf("the second channel begins with %d", got[0])
	}
	c := harness.Command(t, "run", "--project", "max", "in.tif", "out.png")
	if err := c.Run(); err == nil || !strings.Contains(fmt.Sprint(c.Stderr), "--bands") {
		t.Errorf("two channels into a PNG: %v", err)
	}
}

// The operation gives the bytes of the flag, on any ranks. After another operation, the steps along z compute it.
func TestProjectAsOperation(t *testing.T) {
	t.Chdir(t.TempDir())
	writeHyperstack(t, "in.tif", 3, 67)
	for i, method := range []string{"median", "sum", "count", "first", "p90", "t:count"} {
		want := outputOf(t, "convert -n 1 --nodata 1100 --format npy --project "+method+" in.tif -")
		for _, before := range []string{"", "crop:x=0"} {
			got := outputOf(t, fmt.Sprintf("convert -n %d --nodata 1100 --format npy in.tif - %s project:%s", 1+i%3, before, method))
			if !slices.Equal(got, want) {
				t.Errorf("%s project:%s differs from the flag", before, method)
			}
		}
	}

	paged := harness.Command(t, "convert", "--page", "all", "--format", "png", "in.tif", "pages/", "blur", "project:max")
	if paged.Run() == nil {
		t.Error("each page was projected by itself")
	}
}

func TestScaleAuto(t *testing.T) {
	t.Chdir(t.TempDir())
	writeHyperstack(t, "in.tif", 3, 67)
	want := outputOf(t, "run --page 1 --bands 2 --scale 1001,1199 --format raw in.tif -")
	if got := outputOf(t, "run -n 2 --page 1 --bands 2 --scale auto --format raw in.tif -"); !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	outputOf(t, "run --page all --bands 2 --scale auto --format raw --output-name {page}.raw in.tif pages/")
	if got, err := os.ReadFile("pages/1.raw"); !slices.Equal(got, want) {
		t.Errorf("in a folder: %v, %v; want %v", got, err, want)
	}
}
