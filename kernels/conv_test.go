package kernels

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gonum.org/v1/gonum/mat"
	"pgregory.net/rapid"

	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/vec"
	"halorun/kernels/internal/vectest"
)

// drawKernel draws a kernel of any rank, usually a small one. Its entries are integers, fractions
// with a common denominator, or any numbers.
func drawKernel(t *rapid.T) string {
	side := rapid.OneOf(rapid.IntRange(0, 1), rapid.IntRange(0, 4), rapid.IntRange(0, 4), rapid.IntRange(0, 12))
	r, c := 2*side.Draw(t, "rows")+1, 2*side.Draw(t, "columns")+1
	rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "entries"), 0))
	entry := rapid.SampledFrom([]func() float64{
		func() float64 { return float64(rng.IntN(19) - 9) },
		func() float64 { return float64(rng.IntN(81) - 40) },
		func() float64 { return float64(rng.IntN(255)-127) / 256 },
		func() float64 { return rng.NormFloat64() / float64(r) },
		func() float64 { return rng.ExpFloat64() / float64(r*c) },
		func() float64 { return float64(rng.IntN(2)*rng.IntN(2)) / float64(c) },
	}).Draw(t, "kind")
	fill := func(_, _ int, _ float64) float64 { return entry() }
	kernel := mat.NewDense(r, c, nil)
	if rank := rapid.IntRange(0, 3).Draw(t, "rank"); rank > 0 {
		a, b := mat.NewDense(r, rank, nil), mat.NewDense(rank, c, nil)
		a.Apply(fill, a)
		b.Apply(fill, b)
		kernel.Mul(a, b)
	} else {
		kernel.Apply(fill, kernel)
	}
	return formatKernel(kernel)
}

// TestKernelText checks that all ways to write a kernel give the same normalised form.
func TestKernelText(t *testing.T) {
	testsample.AnyProcessor(t)
	dir := t.TempDir()
	file := func(content string) string {
		f, err := os.CreateTemp(dir, "")
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if _, err := f.WriteString(content); err != nil {
			t.Fatal(err)
		}
		return "@" + f.Name()
	}
	const want = "-2,-1,0;-1,1,1;0,1,2"
	for _, text := range []string{
		want, "emboss", "Emboss", "-2 -1 0;-1 1 1;0 1 2", "-2, -1, -0; -1, 1, 1.0; 0,1,+2", " -2e0 -1 0 ; -1 1 1;\t0 1 0x1p1",
		file("-2,-1,0\n-1,1,1\n0,1,2\n"), file("-2, -1, 0\r\n-1, 1, 1\r\n0, 1, 2\r\n"), file("\ufeff-2;-1;0\n-1;1;1\n0;1;2"),
		file("# emboss\n\n-2\t-1\t0\n -1  1 1 # middle\n0 1 2\n\n"), file("-2 -1 0\r-1 1 1\r0 1 2\r"),
	} {
		chain, err := Parse([]string{"conv:delta=3,kernel=" + text + ",scale=2"})
		if err != nil {
			t.Errorf("%q: %v", text, err)
			continue
		}
		const normal = "conv:kernel=" + want + ",scale=2,normalize=false,delta=3"
		if got := chain[0].String(); got != normal {
			t.Errorf("%q: %s, want %s", text, got, normal)
		}
		if again, err := Parse([]string{chain[0].String()}); err != nil || again[0].String() != normal {
			t.Errorf("%q: again: %v, %v", text, again, err)
		}
	}
	rapid.Check(t, func(r *rapid.T) {
		text := drawKernel(r)
		if got, err := normaliseKernel(text); err != nil || got != text {
			r.Errorf("%q: %q, %v", text, got, err)
		}
	})
	for name := range namedKernels {
		if k, err := parseKernel(name); err != nil || formatKernel(k) == "" {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestKernelTextErrors checks that errors for invalid kernels have one line and say where the
// mistake is.
func TestKernelTextErrors(t *testing.T) {
	testsample.AnyProcessor(t)
	dir := t.TempDir()
	write := func(name, content string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return "@" + filepath.Join(dir, name)
	}
	fifo := filepath.Join(dir, "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil && runtime.GOOS == "linux" {
		t.Fatal(err)
	}
	row := func(n int) string { return strings.TrimSuffix(strings.Repeat("1,", n), ",") }
	for _, c := range []struct {
		text  string
		facts []string
	}{
		{"", []string{"@FILE", "emboss"}},
		{"embos", []string{"embos", "@FILE", "emboss"}},
		{"1 2;3 4", []string{"2×2"}},
		{"1 2 3;4 5 6", []string{"2×3"}},
		{"1 2 1;2 4;1 2 1", []string{"row 2", "row 1", "3"}},
		{"1 2 1;2;1 2 1", []string{"row 2", "row 1", "3"}},
		{"1 2 1;;1 2 1", []string{"row 2"}},
		{"1 nan 1", []string{"row 1", "entry 2", "NaN"}},
		{"1 -inf 1", []string{"row 1", "entry 2", "-Inf"}},
		{"1 2 1e999", []string{"row 1", "entry 3", "1e999"}},
		{"1,,1", []string{"row 1", "entry 2"}},
		{"1 2 x", []string{"row 1", "entry 3", `"x"`}},
		{"1 2 3\n4 5 6\n7 8 9", nil},
		{row(257), []string{"row 1", "257", "255"}},
		{strings.TrimSuffix(strings.Repeat("1;", 257), ";"), []string{"255"}},
		{"@", []string{"@"}},
		{"@" + filepath.Join(dir, "missing.csv"), []string{"missing.csv"}},
		{"@" + dir, []string{dir}},
		{"@" + fifo, []string{fifo}},
		{"@\x00", nil},
		{write("empty", ""), []string{"empty"}},
		{write("comments", "# nothing\n\n"), []string{"comments"}},
		{write("ragged", "# a\n1 2 3\n\n4 5\n"), []string{"line 4", "line 2", "3"}},
		{write("even", "1,2\n3,4\n"), []string{"2×2"}},
		{write("inline", "1 2 1;2 4 2;1 2 1\n"), []string{"line 1", "entry 1", `"1 2 1"`}},
		{write("binary", "\x89PNG\r\n\x1a\n\x00\x00"), []string{"binary", "line 1"}},
		{write("huge", strings.Repeat(" ", maxKernelFile+1)), []string{"huge", "4 MiB"}},
		{write("long", strings.Repeat("x", maxKernelFile)), []string{"long", "line 1"}},
	} {
		_, err := Parse([]string{"conv:kernel=" + c.text})
		if !testfacts.States(err, c.facts...) || len(err.Error()) > 1000 {
			t.Errorf("%.40q: %.1000v, want %q", c.text, err, c.facts)
		}
	}
	for _, c := range []struct{ op, sum string }{
		{"conv:kernel=1e30", "1e+30"},
		{"conv:kernel=1e308 1e308 1e308", "+Inf"},
		{"conv:kernel=1e8,scale=1000", "1e+11"},
		{"conv:kernel=" + row(255) + ";" + row(255) + ";1e30" + row(255)[1:], "1e+30"},
	} {
		chain, err := Parse([]string{c.op})
		if err != nil {
			t.Fatal(err)
		}
		_, err = chain.Stages(Shape{5, 5, 3})
		if !testfacts.States(err, c.sum) || len(err.Error()) > 1000 {
			t.Errorf("%.40q: %v, want %q", c.op, err, c.sum)
		}
	}
}

// schemeOf returns the scheme for a kernel.
func schemeOf(t *testing.T, kernel *mat.Dense, scale, delta float64) convolve.Scheme {
	t.Helper()
	op, err := newCorrelation(kernel, scale, delta)
	if err != nil {
		t.Fatal(err)
	}
	return op.scheme
}

// TestSchemes checks that kernels of low rank get terms, and that schemes are exact where possible.
func TestSchemes(t *testing.T) {
	whole := func(r, c, rank int, entry func() float64) *mat.Dense {
		a, b := mat.NewDense(r, rank, nil), mat.NewDense(rank, c, nil)
		fill := func(_, _ int, _ float64) float64 { return entry() }
		a.Apply(fill, a)
		b.Apply(fill, b)
		k := mat.NewDense(r, c, nil)
		k.Mul(a, b)
		return k
	}
	rng := rand.New(rand.NewPCG(4, 4))
	digit := func() float64 { return float64(rng.IntN(9) - 4) }
	normal := func() float64 { return rng.NormFloat64() / 31 }
	taps := convolve.GaussianTaps(31, 0)
	for _, c := range []struct {
		name         string
		kernel       *mat.Dense
		scale, delta float64
		terms        int
		exact, wide  bool
		bytes        bool
	}{
		{"fixed point", mat.DenseCopyOf(convolve.Outer{Column: taps, Row: taps}), 1.0 / 65536, 0, 1, true, false, false},
		{"sharpen", namedKernels["sharpen"], 1, 0, 0, true, false, true},
		{"tripled", namedKernels["sharpen"], 3, -1.5, 0, true, false, false},
		{"ninth", namedKernels["sharpen"], 1.0 / 9, 0, 0, false, false, false},
		{"rank 1", whole(15, 9, 1, digit), 1, 0, 1, true, false, false},
		{"rank 2", whole(15, 15, 2, digit), 1, 7, 2, true, false, false},
		{"any rank", whole(9, 9, 9, digit), 1, 7, 0, true, false, false},
		{"large", mat.NewDense(1, 3, []float64{70000, -70000, 1}), 1, 0, 0, true, true, false},
		{"real rank 1", whole(31, 31, 1, normal), 1, 0, 1, false, false, false},
		{"real rank 3", whole(31, 31, 3, normal), 1, 0, 3, false, false, false},
		{"real", whole(9, 9, 9, normal), 1, 0, 0, false, false, false},
		{"real and large", whole(9, 9, 9, normal), 1000, 0, 0, false, true, false},
		{"zero", mat.NewDense(3, 3, nil), 1, 0, 0, true, false, true},
		{"scaled to zero", whole(9, 9, 9, normal), 0, 0, 0, true, false, true},
	} {
		s := schemeOf(t, c.kernel, c.scale, c.delta)
		if len(s.Terms) != c.terms || (s.Tolerance == 0) != c.exact || s.Wide != c.wide || s.Bytes != c.bytes || s.Tolerance > convolve.MaxTolerance {
			t.Errorf("%s: %d terms, tolerance %v, wide is %t, bytes is %t", c.name, len(s.Terms), s.Tolerance, s.Wide, s.Bytes)
		}
	}
}

// TestCorrelationInPieces checks that batches, strips and the number of requested rows do not
// change the result. With -short it checks each kernel and each scale once.
func TestCorrelationInPieces(t *testing.T) {
	testsample.AnyProcessor(t)
	rng := rand.New(rand.NewPCG(6, 6))
	gauss := mat.DenseCopyOf(convolve.Outer{Column: convolve.GaussianTaps(9, 0), Row: convolve.GaussianTaps(15, 0)})
	noise := mat.NewDense(11, 7, nil)
	noise.Apply(func(_, _ int, _ float64) float64 { return rng.NormFloat64() / 10 }, noise)
	diagonal := mat.NewDense(9, 9, nil)
	for i := range 9 {
		diagonal.Set(i, i, 1.0/9)
	}
	kernels := map[string]*mat.Dense{"gauss": gauss, "noise": noise, "diagonal": diagonal, "sharpen": namedKernels["sharpen"]}
	type scaled struct {
		name  string
		scale float64
	}
	var all []scaled
	for _, name := range slices.Sorted(maps.Keys(kernels)) {
		for _, scale := range []float64{1.0 / 65536, 1, 1000} {
			all = append(all, scaled{name, scale})
		}
	}
	height := 70
	if testing.Short() {
		height = convolve.BatchRows + 2
		all = testsample.Cover(t, all, func(s scaled) []string { return []string{s.name, fmt.Sprint(s.scale)} })
	}
	for _, s := range all {
		t.Run(fmt.Sprintf("%s by %v", s.name, s.scale), func(t *testing.T) {
			op, err := newCorrelation(kernels[s.name], s.scale, 1)
			if err != nil {
				t.Fatal(err)
			}
			s := Shape{convolve.StripNumbers/3 + 10, height, 3}
			rows := vectest.Noisy(rng, vec.Shape(s))
			src := make([][]byte, 0, 100)
			need := op.InRows(Rows{0, s.Height})
			for y := need.Lo; y < need.Hi; y++ {
				src = append(src, rows[BorderReflect101.At(y, s.Height)])
			}
			whole, single := makeRows(s), makeRows(s)
			apply := op.Bind(s)
			apply.Apply(whole, src, Rows{0, s.Height})
			for y := range single {
				apply.Apply(single[y:y+1], src[y:y+need.Len()-s.Height+1], Rows{y, y + 1})
			}
			if diff := vectest.Difference(single, whole); diff != "" {
				t.Error(diff)
			}
			// The last strip is narrower than the others.
			wide := Shape{convolve.StripNumbers/3 + 10, 3, 3}
			approximate(t, op, planesOf(rows[:wide.Height], wide), wide)
			// Several runs, because a single one might include an allocation by the runtime.
			if n := testing.AllocsPerRun(3, func() { apply.Apply(single[:3], src, Rows{0, 3}) }); n > 0 {
				t.Errorf("%v allocations", n)
			}
		})
	}
}

// Spreadsheets and people write the same kernel in many ways.
func TestKernelFiles(t *testing.T) {
	const want = "0.5,-1,0;0,2.25,0;0,-1,0"
	for name, file := range map[string]string{
		"plain":           "0.5,-1,0\n0,2.25,0\n0,-1,0\n",
		"UTF-16":          "\xff\xfe0\x00.\x005\x00,\x00-\x001\x00,\x000\x00\n\x000\x00,\x002\x00.\x002\x005\x00,\x000\x00\n\x000\x00,\x00-\x001\x00,\x000\x00",
		"quotes":          "\"0.5\",\"-1\",\"0\"\n\"0\",\"2.25\",\"0\"\n\"0\",\"-1\",\"0\"",
		"quoted commas":   "\"0,5\",-1,0\n0,\"2,25\",0\n0,-1,0",
		"after the end":   "0.5,-1,0,\n0,2.25,0,\n0,-1,0,\n,,,\n",
		"decimal commas":  "0,5;-1;0\r\n0;2,25;0\r\n0;-1;0\r\n",
		"tabs and commas": "0,5\t-1\t0\n0\t2,25\t0\n0\t-1\t0\n",
		"minus signs":     "0.5,\u22121,0\n0,2.25,0\n0,\u20131,0\n",
		"full width":      "\uff10\uff0e\uff15 -1 0\n0 2.25 0\n0 -1 0",
		"a title":         "My kernel of 2024\n\nleft,centre,right\n0.5,-1,0\n0,2.25,0\n0,-1,0\n",
		"a separator":     "sep=;\n0.5;-1;0\n0;2.25;0\n0;-1;0\n",
		"Markdown":        "```csv\n0.5,-1,0\n0,2.25,0\n0,-1,0\n```\n",
		"moved":           ",,,\n,0.5,-1,0\n,0,2.25,0\n,0,-1,0\n",
		"title, blanks":   "My fine kernel 2\n0.5 -1 0\n0 2.25 0\n0 -1 0\n",
		"title, comma":    "Mine, the 2nd of 3\n0.5 -1 0\n0 2.25 0\n0 -1 0\n",
		"title, numbers":  "Kernel;1;2\n0,5;-1;0\n0;2,25;0\n0;-1;0\n",
		"brackets":        "0.5,(1),0\n0,2.25,0\n0,(1.0),0\n",
		"minus after":     "0.5 1- 0\n0 2.25 0\n0 1- 0\n",
		"minus, blank":    "0.5;- 1;0\n0;2.25;0\n0;\u2212 1;0\n",
		"web page":        "0.5 \u200b-1 0\n0 2.25\u200b 0\n0 \"\u200b-1\" 0\n",
		"comments":        "# mine\n0.5, -1, 0 # first\n0, 2.25, 0\n0, -1, 0\n",
	} {
		if got, err := normaliseKernelFile([]byte(file)); err != nil || got != want {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	for file, fact := range map[string]string{
		"1,2,3\n4,,6\n7,8,9": "line 2, entry 2", "1,2,3\n4,about 5,6\n7,8,9": "about 5", "#REF!,2,3\n4,5,6\n7,8,9": "#REF!", "1,2,3\n4,5\n7,8,9": "line 2", "a\nb": "line 1", ",,\n": "no numbers",
		"1,5\n2,5\n1,5\n": "write 1.5", "1\n-2,5\n1": "write -2.5", "1,2\n3,4": "2×2", "- 0.5 1 0\n0 1 0\n0 1 0": "minus sign", "1 2 1\n- 2 4 2\n1 2 1": "line 2, entry 1 is only a minus sign",
		"O,O,O\nO,1,O\n0,0,0": `"O"`, "one,2,3\n4,5,6\n7,8,9": `"one"`, "1,two,3\n4,5,6\n7,8,9\n1,2,3": `"two"`,
	} {
		if got, err := normaliseKernelFile([]byte(file)); err == nil || !strings.Contains(err.Error(), fact) {
			t.Errorf("%q: %q, %v", file, got, err)
		}
	}
}

// What is read from a file can be given on the command line, too, with the same result.
func FuzzKernelFile(f *testing.F) {
	for _, text := range []string{
		"My fine kernel 2\n1 2 1\n", "Kernel;1;2\n0,5;-1;0\n", "(0.5),- 1,2-\n", "1,5\n2,5\n1,5\n", "\ufeff\u200b1\t2\t3\x1a", "#REF!,2,3\n4,5,6\n",
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		kernel, err := normaliseKernelFile(b)
		if err != nil {
			return
		}
		if again, err := normaliseKernel(kernel); err != nil || again != kernel {
			t.Errorf("%q: %q became %q, %v", b, kernel, again, err)
		}
	})
}
