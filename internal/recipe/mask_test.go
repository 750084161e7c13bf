package recipe_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// recorder stands in for user code that returns its block.
type recorder struct {
	mu     sync.Mutex
	blocks map[[2]int]string // by row and column
	trial  worker.Block
}

func (r *recorder) Start(context.Context, []kernels.UserCode) error { return nil }

func (r *recorder) Try(_ context.Context, _ kernels.UserCode, b worker.Block) (worker.Result, error) {
	r.trial = b
	return worker.Result{Type: b.Type, Bands: b.Bands}, nil
}

func (r *recorder) Call(_ context.Context, _ kernels.UserCode, blocks []worker.Block, results [][]byte) ([]worker.Result, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, b := range blocks {
		r.blocks[[2]int{b.Y, b.X}] = string(b.Samples)
		copy(results[i], b.Samples)
	}
	return make([]worker.Result, len(blocks)), nil
}

// maskedRun is what a job with user code has done.
type maskedRun struct {
	*recorder
	result  [][]byte
	decoded int64
	notices string
}

// runMasked runs a job on an image. mask may be "".
func runMasked(t *testing.T, path, mask string, ops ...string) (run maskedRun) {
	t.Helper()
	r := recipe.Recipe{Ops: ops, Format: "npy", Read: raster.Options{Request: raster.Request{MaxPixels: 1 << 24}}}
	if mask != "" {
		r.Read.With = []raster.With{{Name: raster.MaskName, File: mask, Shown: "m"}}
	}
	r.Read.OpenPartner = func(ctx context.Context, file string) (storage.File, error) { return local.Open(ctx, file) }
	f, err := local.Open(t.Context(), path)
	must(t, err)
	in, err := raster.Open(f, path, r.Reading())
	must(t, err)
	defer in.Close()
	run.recorder = &recorder{blocks: map[[2]int]string{}}
	q, caller := recipe.Request{Recipe: r}, compute.Caller{Workers: run.recorder}
	p, found, err := compute.Prepare(t.Context(), q, in)
	must(t, err)
	q.Findings = found
	notices := found.OfMask
	results, err := caller.Try(t.Context(), q, in)
	must(t, err)
	p, err = q.DescribeAgain(p, results)
	must(t, err)
	ofTrial := in.Decoded()
	must(t, compute.Thread{Input: in, Caller: caller}.All(t.Context(), p.InOrder(), func(_ int, rows [][]byte) error {
		for _, row := range rows {
			run.result = append(run.result, bytes.Clone(row))
		}
		return nil
	}, nil))
	run.decoded, run.notices = in.Decoded()-ofTrial, strings.Join(notices.Lines(), "\n")
	return run
}

// painted writes a TIFF with chunks of 32 pixels.
func painted(t *testing.T, o raster.Output, sample func(x, y, band int) float64) string {
	o.Format, o.Tiling, o.Channels = "tiff", raster.Tiling{Block: 32}, max(1, o.Channels)
	rows := rowbuf.New(o.Height, o.Width*o.PixelBytes())
	for y, row := range rows {
		for i := range o.Width * o.Channels {
			o.Type.Set(row, i, sample(i/o.Channels, y, i%o.Channels))
		}
	}
	return write(t, o, func(put func(int, [][]byte) error) error { return put(0, rows) })
}

// dots returns a mask that is 1 at some pixels.
func dots(t *testing.T, width, height int, at ...[2]int) string {
	return painted(t, raster.Output{Image: metadata.Image{Width: width, Height: height}}, func(x, y, _ int) float64 {
		return float64(slices.Index(at, [2]int{x, y}) + 1)
	})
}

func (r *recorder) places() string {
	return fmt.Sprint(slices.SortedFunc(maps.Keys(r.blocks), func(a, b [2]int) int { return slices.Compare(a[:], b[:]) }))
}

func TestMaskChoosesBlocks(t *testing.T) {
	in := painted(t, raster.Output{Image: metadata.Image{Width: 96, Height: 64, Meta: onMap("EPSG:32633", 10)}}, func(x, y, _ int) float64 { return 1 })
	fine := dots(t, 288, 192, [2]int{95, 96})
	for _, c := range []struct{ name, mask, op, want string }{
		{"one fine pixel", fine, "invert", "[[32 0]]"},
		{"coarse", dots(t, 3, 2, [2]int{1, 0}), "invert", "[[0 32]]"},
		{"rounded sides", dots(t, 10, 7, [2]int{3, 0}), "invert", "[[0 0] [0 32]]"},
		{"crop", fine, "crop:x=31,y=10", "[[0 0]]"},
		{"cropped away", fine, "crop:x=32", "[]"},
		{"resize", fine, "resize:width=200%", "[[64 32]]"},
		{"half a turn", fine, "rotate:angle=180", "[[0 64]]"},
		{"shear", dots(t, 96, 64, [2]int{30, 20}), "affine:matrix=1 1 0;0 1 0", "[[0 32]]"},
		{"on the map", painted(t, raster.Output{Image: metadata.Image{Width: 2, Height: 1, Meta: onMap("EPSG:32633", 320)}}, func(x, _, _ int) float64 { return 1 }), "invert", "[[0 0] [0 32]]"},
		{"nodata", painted(t, raster.Output{Image: metadata.Image{Width: 3, Height: 2, Type: dtype.Float32, Nodata: "-1"}}, func(x, y, _ int) float64 {
			return [2][3]float64{{-1, 0, 0.25}, {-2, -1, -1}}[y][x]
		}), "invert", "[[0 64] [32 0]]"},
		{"alpha", painted(t, raster.Output{Image: metadata.Image{Width: 3, Height: 2, Channels: 4, Alpha: true}}, func(x, y, band int) float64 {
			return [3][4]float64{{0, 0, 0, 255}, {9, 9, 9, 0}, {0, 0, float64(y), 1}}[x][band]
		}), "invert", "[[32 64]]"},
	} {
		run := runMasked(t, in, c.mask, c.op, "exec:command=a,block=32,halo=5")
		if got := run.places(); got != c.want || (got == "[]") != strings.Contains(run.notices, "none is computed") {
			t.Errorf("%s: the blocks at %s instead of %s; %s", c.name, got, c.want, run.notices)
		}
	}
}

func TestMaskBesideInput(t *testing.T) {
	one := func(int, int, int) float64 { return 1 }
	in, far := painted(t, raster.Output{Image: metadata.Image{Width: 96, Height: 64, Meta: onMap("EPSG:32633", 10)}}, one), onMap("EPSG:32633", -10)
	run := runMasked(t, in, painted(t, raster.Output{Image: metadata.Image{Width: 8, Height: 8, Meta: far}}, one), "exec:command=a,block=32")
	if len(run.blocks) > 0 || !strings.Contains(run.notices, "overlap") {
		t.Errorf("the blocks at %s; %s", run.places(), run.notices)
	}
}

// Blocks get the same samples as without a mask, also in the trial call. The rest is neither decoded nor computed.
func TestMaskChangesNoBlock(t *testing.T) {
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	in := painted(t, raster.Output{Image: metadata.Image{Width: 640, Height: 160, Channels: 3}}, func(int, int, int) float64 { return float64(rng.IntN(256)) })
	for _, before := range []string{"", "blur:size=9", "resize:width=47%,filter=area", "crop:x=5,y=3 flip", "otsu"} {
		ops := append(strings.Fields(before), fmt.Sprintf("exec:command=a,block=16,halo=%d", rng.IntN(6)))
		whole, masked := runMasked(t, in, "", ops...), runMasked(t, in, dots(t, 80, 20, [2]int{1 + rng.IntN(79), 1 + rng.IntN(19)}), ops...)
		want := rowbuf.New(len(whole.result), len(whole.result[0]))
		for at, samples := range masked.blocks {
			if samples != whole.blocks[at] {
				t.Errorf("%v: the block at %v differs", ops, at)
			}
			for y := at[0]; y < min(at[0]+16, len(want)); y++ {
				bands := masked.trial.Bands
				copy(want[y][at[1]*bands:], whole.result[y][at[1]*bands:min((at[1]+16)*bands, len(want[y]))])
			}
		}
		if len(masked.blocks) == 0 || !slices.EqualFunc(masked.result, want, bytes.Equal) {
			t.Errorf("%v: wrong result for the blocks at %s", ops, masked.places())
		}
		trial := masked.trial
		if before != "otsu" && (masked.decoded > 16*32*32 || string(trial.Samples) != masked.blocks[[2]int{trial.Y, trial.X}]) {
			t.Errorf("%v: %d pixels were decoded, or the trial call got a wrong block", ops, masked.decoded)
		}
	}
}
