package ranks_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/kernels"
	"halorun/ranks"
)

// reshaping are operations that change an image's shape, with parameters that suit any image.
var reshaping = []string{
	"resize:width=70%", "resize:width=50,height=90,filter=area", "resize:height=200%,filter=cubic", "resize:width=33,filter=lanczos3", "resize:fit=60x60,filter=lanczos4,light=linear",
	"resize:width=40,height=20,filter=nearest", "crop:width=0,height=0", "crop:x=-1", "border:all=5,top=20,value=90", "border:all=9,type=reflect", "border:all=9,bottom=80,type=wrap", "border:all=3,type=replicate",
	"rotate:angle=90", "rotate:angle=180", "rotate:angle=270", "rotate:angle=20,expand=true", "rotate:angle=-100", "affine:matrix=1 0.2 3;0.1 0.5 0", "flip:axis=y", "transpose", "thumbnail:fit=40x50", "thumbnail:fill=30x30,filter=area",
	"thumbnail:canvas=50x40,value=red,gravity=south", "resize:canvas=70x90,value=transparent",
}

// drawOp draws an operation with parameters that suit images of a few dozen rows.
func drawOp(t *rapid.T) string {
	d := rapid.SampledFrom(kernels.Definitions()).Draw(t, "op")
	if d.Example != "" || d.Name == "rotate" || d.Content {
		return rapid.SampledFrom(reshaping).Draw(t, "call")
	}
	var ps []string
	for _, p := range d.Params {
		lo, hi := max(p.Min, -80), min(p.Max, 150)
		var v any
		switch {
		case strings.HasSuffix(p.Name, "-z") || p.Name == "over": // they need a volume
			continue
		case p.Kind == kernels.KindBool:
			v = rapid.Bool().Draw(t, p.Name)
		case p.Kind == kernels.KindChoice:
			inPlane := func(choice string) bool { return choice != "z" }
			v = rapid.SampledFrom(p.Choices).Filter(inPlane).Draw(t, p.Name)
		case p.Kind == kernels.KindText:
			v = rapid.SampledFrom([]string{"emboss", "0.3 0.4 0.3", "1;0;0;0;-1", "0.1 0.2 0.3;0.7 -1 0.6;0.5 0.1 0.2"}).Draw(t, p.Name)
		case p.Odd:
			v = 2*rapid.IntRange(int(p.Usual.Min)/2, min(25, int(hi)/2)).Draw(t, p.Name) + 1
		case p.Kind == kernels.KindInt:
			v = rapid.IntRange(int(lo), int(hi)).Draw(t, p.Name)
		default:
			v = rapid.Float64Range(lo, hi).Draw(t, p.Name)
		}
		ps = append(ps, fmt.Sprintf("%s=%v", p.Name, v))
	}
	return strings.TrimSuffix(d.Name+":"+strings.Join(ps, ","), ":")
}

// TestAnyChain checks the law of the same bytes for all operations: the result depends only on the
// chain and the image.
func TestAnyChain(t *testing.T) {
	testsample.SlowIfRacing(t)
	t.Parallel()
	dir := t.TempDir()
	rapid.Check(t, func(r *rapid.T) {
		var ops []string
		for range rapid.IntRange(1, 4).Draw(r, "ops") {
			ops = append(ops, drawOp(r))
		}
		width := rapid.SampledFrom([]int{1, 2, 5, 8, 31, 64, 65, 130, 200}).Draw(r, "width")
		height, channels := rapid.IntRange(1, 70).Draw(r, "height"), rapid.SampledFrom([]int{1, 3}).Draw(r, "channels")
		in := filepath.Join(dir, "in.ppm")
		testImage(t, in, width, height, channels, rapid.Uint64().Draw(r, "seed"))
		job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: ops, Format: rapid.SampledFrom([]string{"ppm", "png"}).Draw(r, "format")}}
		want := run(t, job, setup{size: 1})
		n := rapid.IntRange(1, 8).Draw(r, "n")
		s := setup{
			size: n, threads: rapid.IntRange(1, 3).Draw(r, "threads"), head: rapid.IntRange(0, n).Draw(r, "head"),
			tileRows: rapid.SampledFrom([]int{0, 1, 2, 3, 7, 64}).Draw(r, "tileRows"), private: rapid.Bool().Draw(r, "private"), hosts: 1,
			tight: rapid.Bool().Draw(r, "tight"),
		}
		if got := run(t, job, s); !bytes.Equal(got, want) {
			r.Fatalf("%s on %d×%d×%d, %+v: the file differs from that of one rank", ops, width, height, channels, s)
		}
	})
}

// TestAnyChainOfAnyType is TestAnyChain for deep samples and any number of bands, also with missing data.
func TestAnyChainOfAnyType(t *testing.T) {
	testsample.SlowIfRacing(t)
	t.Parallel()
	dir := t.TempDir()
	rapid.Check(t, func(r *rapid.T) {
		byteImage, in := filepath.Join(dir, "in.ppm"), filepath.Join(dir, "in.tif")
		width, height := rapid.SampledFrom([]int{1, 5, 31, 65, 130}).Draw(r, "width"), rapid.IntRange(1, 70).Draw(r, "height")
		testImage(t, byteImage, width, height, 3, rapid.Uint64().Draw(r, "seed"))
		bands := []string{"b1*b2/3.1", "b2*101.7-999", "where(b3>60,b3*33.3,0)", "b1", "b3-b2"}[:rapid.IntRange(1, 5).Draw(r, "bands")]
		deepen := []string{"calc:expr=" + strings.Join(bands, ";"), "cast:type=" + rapid.SampledFrom([]string{"uint8", "uint16", "int16", "float32"}).Draw(r, "type")}
		file := run(t, ranks.Job{Input: ranks.File{Name: byteImage, Path: byteImage}, Recipe: recipe.Recipe{Ops: deepen, Format: "tiff"}}, setup{size: 1})
		if err := os.WriteFile(in, file, 0o666); err != nil {
			t.Fatal(err)
		}
		job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{
			Ops: rapid.SliceOfN(rapid.Custom(drawOp), 1, 3).Draw(r, "ops"), Format: "tiff", Compression: rapid.SampledFrom([]string{"", "lzw"}).Draw(r, "compression"),
			Read: raster.Options{Request: raster.Request{MaxPixels: 1 << 30, Depth: raster.DepthKeep, Nodata: rapid.SampledFrom([]string{"", "0"}).Draw(r, "nodata")}},
		}}
		f, err := local.Open(t.Context(), in)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if _, _, err := job.Inspect(t.Context(), f); err != nil {
			r.Skip(err) // such as colours for five bands
		}
		want := run(t, job, setup{size: 1})
		n := rapid.IntRange(1, 5).Draw(r, "n")
		s := setup{
			size: n, threads: rapid.IntRange(1, 3).Draw(r, "threads"), tileRows: rapid.SampledFrom([]int{0, 1, 3, 7}).Draw(r, "tileRows"),
			private: rapid.Bool().Draw(r, "private"), hosts: 1, tight: rapid.Bool().Draw(r, "tight"),
		}
		if got := run(t, job, s); !bytes.Equal(got, want) {
			r.Fatalf("%s on %d×%d of %s, %+v: the file differs from that of one rank", job.Ops, width, height, deepen, s)
		}
	})
}

// TestThumbnail checks that every rank lets the decoder shrink a JPEG, and that the result has the
// size of a thumbnail of the whole image.
func TestThumbnail(t *testing.T) {
	dir := t.TempDir()
	ppm, in := filepath.Join(dir, "in.ppm"), filepath.Join(dir, "in.jpg")
	testImage(t, ppm, 803, 601, 3, 9)
	if err := os.WriteFile(in, run(t, ranks.Job{Input: ranks.File{Name: ppm, Path: ppm}, Recipe: recipe.Recipe{Ops: []string{"invert"}, Format: "jpeg"}}, setup{size: 1}), 0o666); err != nil {
		t.Fatal(err)
	}
	for op, size := range map[string]string{"thumbnail:fit=100x100": "100 75", "thumbnail:fill=64x32": "64 32", "thumbnail:fit=900x900": "803 601"} {
		job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: []string{op, "rotate:angle=180"}, Format: "ppm"}}
		want := run(t, job, setup{size: 1})
		if !bytes.HasPrefix(want, []byte("P6\n"+size+"\n")) {
			t.Errorf("%s: %q, want %s", op, want[:12], size)
		}
		for _, s := range []setup{{size: 3, tileRows: 7}, {size: 2, threads: 2, private: true}} {
			if !bytes.Equal(run(t, job, s), want) {
				t.Errorf("%s, %+v: the file differs", op, s)
			}
		}
	}
}
