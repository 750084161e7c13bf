package scaling

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/mattn/go-runewidth"

	"halorun/bench"
	"halorun/job"
)

func modelled(weak bool) *Study {
	w := &world{launch: 0.1, begin: 0.01, readSerial: 0.05, readDivided: 0.2, compute: 1, writeDivided: 0.3, threads: 1, cores: 2, weak: weak,
		network: Network{Kind: "loopback", Latency: 1e-5, BytesPerSecond: 1e9, Error: new(float64), Links: []Link{}, Pairs: []Pair{}}}
	s, empty := w.study(1, 2, 4)
	s.Input, s.Ops = "a<b>.png", []string{"blur:size=5,sigma=0"}
	s.Model = fitModel(s, empty, w.network)
	return s
}

// Measurements have all columns, and forecasts only those that a forecast knows.
func TestCSV(t *testing.T) {
	for _, weak := range []bool{false, true} {
		study := modelled(weak)
		var b bytes.Buffer
		if err := WriteCSV(&b, study.Records()); err != nil {
			t.Fatal(err)
		}
		lines, err := csv.NewReader(&b).ReadAll() // fails if lines have different lengths
		if err != nil || len(lines) != 1+3+11 {
			t.Fatalf("%d lines, %v", len(lines), err)
		}
		for i, line := range lines[1:] {
			got := make(map[string]string)
			for c, name := range lines[0] {
				if line[c] != "" {
					got[name] = line[c]
				}
			}
			var want map[string]float64
			if i < len(study.Points) {
				p := study.Points[i]
				want = map[string]float64{"ranks": float64(p.Ranks), "width": 1000, "wall_seconds": p.Wall.Median, "wall_max_seconds": p.Wall.Max, "speedup": p.Speedup,
					"efficiency": p.Efficiency, "mpixel_per_s": p.MPixelPerS, "compute_seconds": p.Steps.Compute, "write_seconds": p.Steps.Write, "bytes_moved": float64(p.Bytes)}
				if i > 0 {
					want["serial_fraction"] = *p.Serial
				}
				if got["kind"] != "measured" || got["checksum"] != p.Checksums[0] || got["more_than_cores"] != fmt.Sprint(p.Oversubscribed) || len(got) != len(lines[0])-map[bool]int{i == 0: 1}[true] {
					t.Errorf("%v", got)
				}
			} else {
				f := study.Model.Points[i-len(study.Points)]
				want = map[string]float64{"ranks": float64(f.Ranks), "threads": 1, "wall_seconds": f.Wall, "speedup": f.Speedup, "efficiency": f.Efficiency}
				if got["kind"] != "forecast" || len(got) != 1+len(want) {
					t.Errorf("%v", got)
				}
			}
			for name, v := range want {
				if g, err := strconv.ParseFloat(got[name], 64); err != nil || g != v {
					t.Errorf("%s is %q, want %v", name, got[name], v)
				}
			}
		}
	}
}

func TestJSON(t *testing.T) {
	for _, weak := range []bool{false, true} {
		p := stage(t, new(standIn), 1, 2)
		p.Command, p.Weak, p.Model, p.Repeat = []string{"halorun"}, weak, true, 1
		study, err := p.Measure(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var first, second bytes.Buffer
		if err := study.WriteJSON(&first); err != nil {
			t.Fatal(err)
		}
		text := first.String()
		back := new(Study)
		if err := json.Unmarshal(first.Bytes(), back); err != nil {
			t.Fatal(err)
		}
		if err := back.WriteJSON(&second); err != nil {
			t.Fatal(err)
		}
		if second.String() != text {
			t.Error("what was read is not what was written")
		}
		// Lists must be empty, not null, since scripts iterate over them.
		var all any
		if err := json.Unmarshal([]byte(text), &all); err != nil {
			t.Fatal(err)
		}
		var nulls []string
		var walk func(path string, v any)
		walk = func(path string, v any) {
			switch v := v.(type) {
			case nil:
				nulls = append(nulls, path)
			case map[string]any:
				for name, one := range v {
					walk(path+"."+name, one)
				}
			case []any:
				for i, one := range v {
					walk(fmt.Sprintf("%s[%d]", path, i), one)
				}
			}
		}
		walk("", all)
		if want := []string{".points[0].serial_fraction"}; !slices.Equal(nulls, want) {
			t.Errorf("null: %q, want %q", nulls, want)
		}
	}
}

// ReadFigures reads scaling.json, including the machine.
func TestScalingIsFigures(t *testing.T) {
	s := modelled(false)
	s.Machine = Here(2)
	s.Points[0].WarmUp = &Run{Wall: 99}
	name := filepath.Join(t.TempDir(), "scaling.json")
	f, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.WriteJSON(f), f.Close()); err != nil {
		t.Fatal(err)
	}
	figures, err := bench.ReadFigures(name)
	if err != nil {
		t.Fatal(err)
	}
	if *figures.Machine != s.Machine.Machine || figures.Machine.Kernel == "" || figures.Machine.KernelPath == "" {
		t.Errorf("%+v", figures.Machine)
	}
	if len(figures.Series) != 3 || figures.Series[0].Name != "scaling/strong/blur:size=5,sigma=0 of a<b>.png/1/1" || !slices.Equal(figures.Series[0].Values, s.Points[0].walls()) {
		t.Errorf("%+v", figures.Series)
	}
}

// The page needs no external resources, escapes names, and marks points with more ranks than cores.
func TestPage(t *testing.T) {
	dir := t.TempDir()
	s := modelled(false)
	names, err := s.Save(dir)
	if err != nil {
		t.Fatal(err)
	}
	all := Names()
	for _, name := range names {
		if !strings.Contains(strings.Join(all, " "), name) {
			t.Errorf("Names lacks %s", name)
		}
	}
	if len(names) != len(all) {
		t.Errorf("%q, want %q", names, all)
	}
	b, err := os.ReadFile(filepath.Join(dir, "report.html"))
	if err != nil {
		t.Fatal(err)
	}
	page := string(b)
	if regexp.MustCompile(`(src|href)=|@import|url\(|<script`).MatchString(page) {
		t.Error("the page asks for something from elsewhere")
	}
	if strings.Contains(page, "<b>") || !strings.Contains(page, "a&lt;b&gt;.png") {
		t.Error("a name is taken for HTML")
	}
	if n := strings.Count(page, "<svg"); n != 5 {
		t.Errorf("%d plots", n)
	}
	if len(s.Warnings) == 0 || s.Model == nil {
		t.Fatalf("the study has nothing to warn of, or no forecast: %+v", s)
	}
	for _, text := range slices.Concat(s.Warnings, []string{s.speedupCaption()}) {
		if !strings.Contains(page, html.EscapeString(text)) {
			t.Errorf("the page lacks %q", text)
		}
	}
	for _, want := range []string{style, `class="crowded"`, "4*"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	var table bytes.Buffer
	if err := s.Print(&table); err != nil || !strings.Contains(table.String(), "4*") {
		t.Error(err, table.String())
	}
	lines, _ := os.ReadFile(filepath.Join(dir, "scaling.csv"))
	if n := strings.Count(string(lines), ",true,"); n != 1 {
		t.Errorf("%d lines of the table are marked", n)
	}
}

// The tables fit a terminal with usual content.
func TestTablesFit(t *testing.T) {
	for _, weak := range []bool{false, true} {
		s := modelled(weak)
		s.Machine.CPU = "Intel(R) Xeon(R) Platinum 8488C"
		for i := range s.Points {
			p := &s.Points[i]
			p.Ranks *= 256
			p.Wall, p.Speedup, p.Imbalance, p.Bytes, p.MPixelPerS = Spread{0.0123, 0.0123, 0.0123}, 12.34, 1.23, 87<<20, 1234.5
			for _, seconds := range p.Steps.Steps() {
				*seconds = 12.345
			}
		}
		var table bytes.Buffer
		if err := s.Print(&table); err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(table.String()) {
			if n := runewidth.StringWidth(strings.TrimSuffix(line, "\n")); n > bench.Columns {
				t.Errorf("%d columns: %s", n, line)
			}
		}
	}
}

func TestTablesGiveTheRemedyForOneDecoder(t *testing.T) {
	for limit, want := range map[string]bool{job.LimitDecoding: true, job.LimitEncoding: false} {
		s := modelled(false)
		s.Input, s.Points[len(s.Points)-1].typical.Limit = "my scan.png", limit
		var table bytes.Buffer
		if err := s.Print(&table); err != nil {
			t.Fatal(err)
		}
		text := strings.Join(strings.Fields(table.String()), " ")
		if strings.Contains(text, "halorun convert --block 512 'my scan.png' tiled.tif") != want {
			t.Errorf("with the limit %q:\n%s", limit, &table)
		}
	}
}
