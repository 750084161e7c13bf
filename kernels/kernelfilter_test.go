package kernels

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/internal/vectest"
	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

// noiseOf returns noise over the range of a type, or from −1 to 1.
func noiseOf(kind dtype.Type, width, height, bands int) typedImage {
	p := typedImage{Pixel: Pixel{Type: kind}, Shape: Shape{width, height, bands * kind.Bytes()}}
	p.rows = makeRows(p.Shape)
	rng := rand.New(rand.NewPCG(uint64(width), uint64(bands)))
	for _, row := range p.rows {
		simdtest.Fill(rng, row)
		for i := 0; kind.IsFloat() && i < width*bands; i++ {
			kind.Set(row, i, 2*rng.Float64()-1)
		}
	}
	return p
}

func (p typedImage) filtered(t *testing.T, threads int, op string) typedImage {
	t.Helper()
	stages, err := p.stages(t, op)
	if err != nil {
		t.Fatal(err)
	}
	return p.through(t, threads, stages...)
}

// kernelText returns a square kernel.
func kernelText(size int, entry func(i, j int) float64) string {
	var b strings.Builder
	for i := range size * size {
		fmt.Fprint(&b, [...]string{" ", ";"}[vec.OneIf(i%size == 0)], entry(i/size, i%size))
	}
	return "conv:kernel=" + b.String()[1:]
}

// Rows of several strips, and hundreds of bands, give the reference's result on every path. With -short it checks
// each operation with one type and one shape.
func TestFiltersOfLongRows(t *testing.T) {
	ops := []string{
		"blur:size=3", "blur:size=9", "blur:size=13", "box:size=5", "box:size=9", "box:size=35", "emboss", "unsharp:threshold=3",
		"unsharp:amount=90", "bilateral:d=3", "conv:kernel=0.1 0 0.3;0.2 -0.7 0;0 1 0.05,delta=3", "conv:kernel=1 -2 3 0 500",
		kernelText(13, func(i, j int) float64 { return float64(i*j%2 - vec.OneIf(i == 6 && j == 6)*30) }),
	}
	defer func(before simd.Path) { vec.Path = before }(vec.Path)
	turn := int(testsample.Seed(t) % 24)
	for i, op := range ops {
		for kind := range dtype.Float32 + 1 {
			shapes := [][2]int{{4200, 1}, {2100, 2}, {1100, 4}, {700, 7}, {150, 33}, {19, 300}}
			for j, s := range shapes {
				drawn := (i+j+int(kind))%3 == 0 || kind == dtype.Uint8 && j > 0
				if testing.Short() {
					drawn = int(kind) == (i+turn)%4 && j == (i+turn/4)%len(shapes)
				}
				if !drawn {
					continue
				}
				in := noiseOf(kind, s[0], 3-vec.OneIf(len(op) > 100), s[1])
				stages, err := in.stages(t, op)
				if err == nil {
					err = in.checkSteps(t, stages)
				}
				if err != nil {
					t.Fatalf("%.40s on %v of %v: %v", op, s, kind, err)
				}
				if kind.IsFloat() {
					kind.Set(in.rows[1], 70, math.Inf(-1))
					typed[uint32](in.rows[0])[900] = 0xffc12345
				}
				want := in.through(t, 1, stages...)
				for _, vec.Path = range simd.Available() {
					if diff := vectest.Difference(in.through(t, 2, stages...).rows, want.rows); diff != "" {
						t.Fatalf("%.40s on %v of %v with %v: %s", op, s, kind, vec.Path, diff)
					}
				}
			}
		}
	}
}

// A NaN reaches as many results as in OpenCV, but in box only the squares that hold it.
func TestSpreadOfNaN(t *testing.T) {
	in := noiseOf(dtype.Float32, 70, 90, 1)
	typed[float32](in.rows[30])[30] = float32(math.NaN())
	for op, want := range map[string]int{
		"blur:size=9,sigma=0.1": 81, "box:size=3": 9, "box:size=33": 33 * 33, "emboss": 7, "sobel": 6, "sobel:size=7": 49,
		"sobel:size=7,axis=y": 42, "sketch": 5, "laplacian:size=3": 5, "laplacian:size=5": 25, "unsharp": 25, "bilateral": 0,
	} {
		got := 0
		for _, row := range in.filtered(t, 3, op).rows {
			for _, bits := range typed[uint32](row) {
				got += vec.OneIf(bits == dtype.NaNBits)
			}
		}
		if got != want {
			t.Errorf("%s: %d NaNs, want %d", op, got, want)
		}
	}
}

// Smoothing does not change a flat image, even of the largest samples with the largest kernels.
func TestFlatStaysFlat(t *testing.T) {
	for kind := range dtype.Float32 {
		in := noiseOf(kind, 20, 3, 2)
		for _, row := range in.rows {
			for i := range 40 {
				kind.Set(row, i, kind.White()-float64(i%2*2))
			}
		}
		for _, op := range []string{"box:size=181", "box:size=255", "box:size=1023", "blur:size=1023", "bilateral:d=63", "unsharp:amount=100"} {
			if diff := vectest.Difference(in.filtered(t, 1, op).rows, in.rows); diff != "" {
				t.Errorf("%s on %v: %s", op, kind, diff)
			}
		}
	}
}

// Missing samples stay missing, and have no weight.
func TestBilateralWithNodata(t *testing.T) {
	in := noiseOf(dtype.Int16, 9, 9, 2)
	in.Nodata = "0"
	for y, row := range in.rows {
		for i := range 18 {
			typed[int16](row)[i] = int16(100 * vec.OneIf((i+y)%5 != 0))
		}
	}
	if diff := vectest.Difference(in.filtered(t, 1, "bilateral").rows, in.rows); diff != "" {
		t.Error(diff)
	}
}

// Stage.Memory covers the scratch memory of filters for many bands.
func TestMemoryOfManyBands(t *testing.T) {
	testsample.AnyProcessor(t)
	dense := kernelText(31, func(i, j int) float64 { return float64((i*i*7 + j*j*j + i*j*j) % 11) })
	for _, op := range []string{"blur:size=255", "blur:size=5", "box:size=101", "bilateral:d=31", "emboss", "unsharp:size=101", dense, dense + ",scale=0.01"} {
		for _, kind := range []dtype.Type{dtype.Uint8, dtype.Uint16} {
			in := typedImage{Shape: Shape{200, 1, 1024 * kind.Bytes()}, Pixel: Pixel{Type: kind}}
			stages, err := in.stages(t, op)
			if err != nil {
				t.Fatal(err)
			}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			stages[0].Steps[0].Op.Bind(in.Shape)
			runtime.ReadMemStats(&after)
			if used := int64(after.TotalAlloc - before.TotalAlloc); used > stages[0].Memory() {
				t.Errorf("%.30s on %v: %d bytes, but %d are counted", op, kind, used, stages[0].Memory())
			}
		}
	}
}
