package raster

import (
	"fmt"
	"image"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/rowbuf"
	"halorun/internal/samples"
	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
)

// scene is a map of three named bands of uint16, on a lattice of 10 m.
type scene struct {
	area image.Rectangle
	seed int
}

var sceneBands = []string{"B2", "B3", "B8"}

// at returns a sample from 10 to 3009, or NaN.
func (s scene) at(p image.Point, band int) float64 {
	x, y := p.X-s.area.Min.X, p.Y-s.area.Min.Y
	if !p.In(s.area) || (x/5+y/3+s.seed)%4 == 0 {
		return math.NaN()
	}
	return float64(10 + 1000*band + (x*7+y*13+s.seed*101)%1000)
}

// store writes the scene with any order of bands, in any container. marks is its nodata value, or "mask".
func (s scene) store(t *testing.T, to *linkedFiles, name string, marks dtype.Nodata, random *rand.Rand) {
	o := Output{Format: "tiff", Compression: []string{"", "lzw"}[random.IntN(2)], Tiling: Tiling{Block: 16 * random.IntN(3)}}
	o.Image = metadata.Image{Width: s.area.Dx(), Height: s.area.Dy(), Channels: 3, Type: dtype.Uint16, Nodata: marks, NotRGB: true}
	if marks == "mask" {
		o.Nodata, o.Mask, o.NotRGB = "7", metadata.MaskIsNodata, false
	}
	order, g := random.Perm(3), metadata.GDAL{Transform: []float64{float64(10 * s.area.Min.X), 10, 0, float64(-10 * s.area.Min.Y), 0, -10}}
	for _, band := range order {
		g.Bands = append(g.Bands, metadata.GDALBand{Description: sceneBands[band], Scale: 1})
	}
	o.Meta.Geo, _ = g.Tags()
	all := make([]byte, o.Width*o.Height*o.PixelBytes())
	for i := range len(all) / 2 {
		v := s.at(s.area.Min.Add(image.Pt(i/3%o.Width, i/3/o.Width)), order[i%3])
		if v != v {
			v, _ = o.Nodata.Value()
		}
		o.Type.Set(all, i, v)
	}
	to.files[name] = written(t, o, all)
	if marks == "mask" || random.IntN(2) == 0 {
		return
	}
	in, all, err := to.read(name, Options{Request: Request{Policy: keepingAll}})
	if err != nil {
		t.Fatal(err)
	}
	delete(to.files, name)
	for file, content := range convertedToZarr(t, Output{Format: "ome-zarr", Tiling: Tiling{Block: 16}}, in, all).files {
		to.files[name+file[1:]] = content
	}
}

var keepingAll = samples.Policy{Alpha: samples.KeepAlpha, Missing: samples.HeedAll, JoinsChannels: true}

// Scenes with shuffled bands, shifted places, other containers and other marks for holes combine like the plain ones.
func TestStorageDoesNotMatterInProjections(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	random := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	for trial := range 36 {
		files, all := &linkedFiles{files: map[string][]byte{}}, make([]scene, 2+random.IntN(4))
		o := Options{StackOptions: StackOptions{Along: "t"}, PartnerOptions: PartnerOptions{Grid: []string{"", GridUnion, GridIntersection}[trial%3]}}
		o.Project, o.Policy = []string{"first", "max", "mean", "median"}[trial/3%4], keepingAll
		var names []string
		var grid image.Rectangle
		for i := range all {
			all[i] = scene{image.Rect(-random.IntN(30), -random.IntN(30), 5+random.IntN(30), 5+random.IntN(30)), random.IntN(99)}
			if i == 0 || o.Grid == GridUnion {
				grid = grid.Union(all[i].area)
			} else if o.Grid == GridIntersection {
				grid = grid.Intersect(all[i].area)
			}
			names = append(names, fmt.Sprint("/", i))
			marks := []dtype.Nodata{"0", "9999", "mask"}
			if trial%5 < 2 { // all files agree
				marks = marks[2*(trial%5):][:1]
			}
			all[i].store(t, files, names[i], marks[random.IntN(len(marks))], random)
		}
		if trial%7 == 0 {
			_ = o.SetBands("B8,B2")
		}
		open := func(t *testing.T) *Reader { return opened(t)(files.stackOf(names, o)) }
		r := open(t)
		in, got := r.Info(), readAll(t, r).data
		if in.Bounds().Size() != grid.Size() || in.Georeferencing().Transform[0] != float64(10*grid.Min.X) || in.Georeferencing().Transform[3] != float64(-10*grid.Min.Y) {
			t.Fatalf("trial %d: %v at %v instead of %v", trial, in.Bounds(), in.Georeferencing().Transform, grid)
		}
		for i := range in.Width * in.Height * in.Colours() {
			pixel, band := i/in.Colours(), i%in.Colours()
			want := projectScenes(all, o.Project, grid.Min.Add(image.Pt(pixel%in.Width, pixel/in.Width)), slices.Index(sceneBands, in.Bands[band].Name))
			v := in.Type.At(got, pixel*in.Channels+band)
			nodata, marks := in.Nodata.Value()
			if missing := marks && v == nodata || in.Alpha && in.Type.At(got, (pixel+1)*in.Channels-1) == 0; missing != (want != want) || !missing && v != want {
				t.Fatalf("trial %d, %s on grid %q: sample %d is %v (missing: %t) instead of %v", trial, o.Project, o.Grid, i, v, missing, want)
			}
		}
		if trial < 12 {
			checkLaws(t, fmt.Sprint(trial), open)
		}
	}
}

// projectScenes reduces the valid samples at a place, or returns NaN.
func projectScenes(all []scene, method string, p image.Point, band int) float64 {
	var valid []float64
	sum := 0.0
	for _, s := range all {
		if v := s.at(p, band); v == v {
			valid, sum = append(valid, v), sum+v
		}
	}
	n, sorted := len(valid), slices.Sorted(slices.Values(valid))
	if n == 0 {
		return math.NaN()
	}
	results := map[string]float64{"first": valid[0], "max": sorted[n-1], "mean": sum / float64(n), "median": (sorted[n/2] + sorted[(n-1)/2]) / 2}
	return math.RoundToEven(results[method])
}

func TestMosaicOpensOnlyTheScenesOfABox(t *testing.T) {
	t.Parallel()
	const across, side = 15, 20
	files, random := &linkedFiles{files: map[string][]byte{}}, rand.New(rand.NewPCG(1, 2))
	var names []string
	for i := range across * across {
		names = append(names, fmt.Sprint("/", i))
		scene{image.Rect(0, 0, side, side).Add(image.Pt(i%across, i/across).Mul(side)), i}.store(t, files, names[i], "mask", random)
	}
	r := opened(t)(files.stackOf(names, Options{StackOptions: StackOptions{Along: "t"}, PartnerOptions: PartnerOptions{Grid: GridUnion}, Request: Request{Project: "first", Policy: keepingAll}}))
	atStart := files.opened.Load()
	err := r.ReadPart(5*side-1, 7*side-1, rowbuf.New(2, 2*r.Info().PixelBytes()))
	if forBox := files.opened.Load() - atStart; err != nil || atStart > 1 || forBox != 4 {
		t.Errorf("%d files were opened at the start, and %d for the corner of four: %v", atStart, forBox, err)
	}
}
