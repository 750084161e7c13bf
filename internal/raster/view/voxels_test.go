package view

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels/dtype"
)

func reslice(from source.Planes, grid VoxelGrid, filter string, outside Outside) *Resliced {
	return (&Resliced{VoxelGrid: grid, From: from, Filter: filter, Outside: outside, Bricks: new(Bricks)}).Arrange()
}

// alongRow returns a grid of one row of voxels, which lies on the first row of a volume.
func alongRow(voxels int, first, step float64) VoxelGrid {
	return VoxelGrid{Size: [3]int{voxels, 1, 1}, On: metadata.Matrix{{0: step, 3: first}, {1: 1}, {2: 1}}}
}

// The mark of the voxels outside a volume is never that of a valid voxel.
func TestVoxelsOutsideAVolume(t *testing.T) {
	withOffset := func(h *source.Header) { h.FileBands = []metadata.Meaning{{Scale: 1, Offset: -100, Measured: true}} }
	two := row(1, 2)
	for name, c := range map[string]struct {
		from    *book
		outside Outside
		want    string
		notices int
	}{
		"zero":                  {along("z", two), OutsideZero, "[0 1 2]", 0},
		"zero after an offset":  {along("z", two.with(withOffset)), OutsideZero, "[100 1 2]", 0},
		"its own nodata":        {along("z", two.missing("7").with(withOffset)), OutsideMasked, "[7 1 2] nodata 7", 0},
		"its own alpha":         {along("z", row(1, 9, 2, 8).withAlpha().with(withOffset)), OutsideNodata, "[0 0 1 9 2 8] alpha", 0},
		"a mask":                {along("z", two), OutsideMasked, "[0 0 1 255 2 255] alpha", 0},
		"NaN for a mask":        {along("z", two.of(dtype.Float32)), OutsideMasked, "[NaN 1 2] nodata NaN", 0},
		"float64":               {along("z", two.of(dtype.Float64)), OutsideNodata, "[NaN 1 2] nodata NaN", 0},
		"the greatest value":    {along("z", two), OutsideNodata, "[255 1 2] nodata 255", 0},
		"used in a later plane": {along("z", two, row(3, 255)), OutsideNodata, "[0 1 2] nodata 0", 0},
		"used at a later time":  {along("t", two, row(3, 255)), OutsideNodata, "[0 1 2] nodata 0", 0},
		"both ends used":        {along("z", two, row(0, 255)), OutsideNodata, "[0 1 2]", 1},
		"uint16":                {along("z", row(255, 2).of(dtype.Uint16)), OutsideNodata, "[65535 255 2] nodata 65535", 0},
		"int16":                 {along("z", row(-32768, 2).of(dtype.Int16)), OutsideNodata, "[32767 -32768 2] nodata 32767", 0},
	} {
		s, err := reslice(c.from, alongRow(3, -1, 1), FilterLinear, c.outside).Open(0, asStored)
		if got := summary(s, err); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		} else if notices := s.Describe().Notices; len(notices) != c.notices {
			t.Errorf("%s has the notices %q", name, notices)
		}
	}

	v, toFloats := reslice(along("z", two), alongRow(3, -1, 1), FilterLinear, OutsideNodata), asStored
	toFloats.Policy.Use = samples.ToFloats
	if got := summary(v.Open(0, toFloats)); got != "[NaN 1 2] nodata NaN" {
		t.Errorf("for a caller that wants floats: %s", got)
	}
	v.Known = &source.Info{Image: metadata.Image{Nodata: "0"}}
	if got := summary(v.Open(0, asStored)); got != "[0 1 2] nodata 0" {
		t.Errorf("with the value of another process: %s", got)
	}
	s, err := reslice(along("z", two), alongRow(2, 5, 1), FilterLinear, OutsideZero).Open(0, asStored)
	if got := summary(s, err); got != "[0 0]" || !testfacts.StateEach(s.Describe().Notices.Lines(), "reslice") {
		t.Errorf("beside the volume: %s, %q", got, s.Describe().Notices)
	}
}

func TestFiltersOfVoxels(t *testing.T) {
	for name, c := range map[string]struct {
		from   page
		grid   VoxelGrid
		filter string
		want   string
	}{
		"the same voxels":     {row(10, 20), alongRow(2, 0, 1), FilterLinear, "[10 20]"},
		"mirrored":            {row(10, 20), alongRow(2, 1, -1), FilterLinear, "[20 10]"},
		"a part":              {row(10, 20), alongRow(1, 1, 1), FilterLinear, "[20]"},
		"three times as wide": {row(10, 20, 90), alongRow(1, 1, 3), FilterArea, "[40]"},
		"between two":         {row(10, 30), alongRow(1, 0.25, 1), FilterLinear, "[15]"},
		"labels":              {row(10, 20).with(asLabels), alongRow(1, 0.25, 1), FilterLinear, "[10]"},
		"any label":           {row(0, 7, 0, 0).with(asLabels), alongRow(4, -0.75, 1.5), FilterAny, "[0 1 0 0]"},
		"any valid voxel":     {row(5, 0, 5, 7).missing("5"), alongRow(3, 0.5, 2), FilterAny, "[0 1 0]"},
		"any beyond the edge": {row(7), alongRow(2, -0.75, 5), FilterAny, "[1 0]"},
	} {
		if got := summary(reslice(along("z", c.from), c.grid, c.filter, OutsideZero).Open(0, asStored)); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
	huge := reslice(along("z", row(1)), alongRow(1, 0, 1e8), FilterArea, OutsideZero)
	if _, err := huge.Open(0, asStored); option.Blamed(err) != "reslice" {
		t.Errorf("a huge voxel: %v", err)
	}
	uneven := reslice(along("z", row(1, 2), row(3, 4, 5)), alongRow(2, 1, -1), FilterNearest, OutsideZero)
	if got, err := valuesOf(uneven.Open(0, asStored)); !testfacts.States(err, "page 2") {
		t.Errorf("planes of two sizes: %v, %v", got, err)
	}
}

// boxMean returns the mean of a band in a box around a point, by the definition of the filters. It
// is NaN if the point lies outside the volume or on a missing voxel.
func boxMean(planes []page, centre, reach metadata.Vector, band int) float64 {
	first := planes[0]
	width, bands := len(first.values)/first.height/first.bands, first.bands
	nodata, marks := first.nodata.Value()
	var sum, weights float64
	inside := false
	for at := range (voxelBox{hi: [3]int{width, first.height, len(planes)}}).voxels {
		voxel, weight, isNearest := planes[at[2]].values[(at[1]*width+at[0])*bands:], 1.0, true
		for k, i := range at {
			weight *= max(0, min(centre[k]+reach[k], float64(i)+0.5)-max(centre[k]-reach[k], float64(i)-0.5))
			isNearest = isNearest && math.Floor(centre[k]+0.5) == float64(i)
		}
		if first.alpha && band == 0 {
			weight *= voxel[1]
		}
		v := voxel[band]
		isMissing := marks && (v == nodata || v != v)
		inside = inside || isNearest && !isMissing
		if weight > 0 && !isMissing {
			sum, weights = sum+weight*v, weights+weight
		}
	}
	switch {
	case !inside:
		return math.NaN()
	case weights == 0:
		return 0
	}
	return sum / weights
}

// Filters leave out missing voxels, weigh colours by alpha, and never make a valid voxel missing.
func TestFilteredVoxelsAreBoxMeans(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	grids := []metadata.Matrix{
		{{0: 0.7, 3: -1.13}, {1: 1.3, 3: -0.91}, {2: 0.9, 3: 0.27}},
		{{0.7, 0.2, 0, -1.13}, {0.1, 0.9, 0.2, -0.91}, {0, 0.3, 1.2, 0.27}},
		{{0.7, 0, 0, -1.13}, {0, 0.9, 0, -0.91}, {0.2, 0, 1.2, 0.27}},
	}
	for name, c := range map[string]struct {
		like   page
		values []float64
	}{
		"one band":   {page{bands: 1}, []float64{0, 50, 250}},
		"two bands":  {page{bands: 2}, []float64{0, 50, 250}},
		"nodata":     {page{bands: 1, nodata: "50"}, []float64{48, 49, 50, 51, 52, 200}},
		"far nodata": {page{bands: 2, nodata: "255"}, []float64{0, 20, 40, 255}},
		"NaN":        {page{bands: 1, kind: dtype.Float32, nodata: "-1"}, []float64{0, 20, 40, -1, math.NaN()}},
		"infinity":   {page{bands: 1, kind: dtype.Float32}, []float64{0, 1, 2, 3, 4, 5, 6, 7, math.Inf(1)}},
		"alpha":      {page{}.withAlpha(), []float64{0, 50, 250}},
	} {
		planes := slices.Repeat([]page{c.like.inRows(3)}, 3)
		for z := range planes {
			for range 4 * 3 * c.like.bands {
				planes[z].values = append(planes[z].values, c.values[r.IntN(len(c.values))])
			}
		}
		nodata, marks := c.like.nodata.Value()
		for i := range 4 * len(grids) {
			on, z, filter := grids[i/4], i%2, []string{FilterLinear, FilterArea}[i/2%2]
			reach := metadata.Vector{0.5, 0.5, 0.5}
			for k := 0; k < 3 && filter == FilterArea; k++ {
				reach[k] = metadata.Vector(on[k][:3]).Length() / 2
			}
			v := reslice(along("z", planes...), VoxelGrid{Size: [3]int{8, 5, 2}, On: on}, filter, OutsideZero)
			for n, got := range must(valuesOf(v.Open(z, asStored))) {
				at := metadata.Vector{float64(n / c.like.bands % 8), float64(n / c.like.bands / 8), float64(z)}
				want, limit := boxMean(planes, on.At(at), reach, n%c.like.bands), 0.5001
				isValid := want == want
				if !isValid {
					want, limit = nodata, 0
				} else if marks && math.Abs(want-nodata) < limit {
					limit++
				}
				if got != want && !(math.Abs(got-want) <= limit) || marks && isValid && got == nodata {
					t.Fatalf("%s, %s on grid %d: voxel %v is %v, want %v", name, filter, i/4, at, got, want)
				}
			}
		}
	}
}

// Each time and each choice of samples has its own bricks.
func TestBricksAreNotMixed(t *testing.T) {
	times := along("t", page{values: []float64{1, 2, 3, 4}, bands: 2}, page{values: []float64{5, 6, 7, 8}, bands: 2})
	v := reslice(times, alongRow(2, 1, -1), FilterNearest, OutsideZero)
	for _, c := range []struct {
		time int
		o    source.Request
		want string
	}{
		{0, source.Request{Bands: []int{1}}, "[3 1]"},
		{1, source.Request{Bands: []int{1}}, "[7 5]"},
		{0, source.Request{Bands: []int{2}}, "[4 2]"},
		{0, source.Request{Bands: []int{1}, Scale: &source.Scale{Max: 51}}, "[15 5]"},
		{0, source.Request{Bands: []int{1}, Scale: &source.Scale{Min: 1, Max: 52}}, "[10 0]"},
	} {
		if got := summary(v.Open(c.time, c.o)); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// An oblique plane decodes only the cells that it cuts. Its window is too large for one part.
func TestObliquePlaneSkipsCells(t *testing.T) {
	const side, cell = 96, 8
	from := newCube(source.Info{Image: metadata.Image{Width: side, Height: side, Channels: 1}}, 1, side, 1, cell)
	for z, plane := range from.planes {
		for i := range plane {
			plane[i] = byte(z + i/side)
		}
	}
	diagonal := VoxelGrid{Size: [3]int{side, side, 1}, On: metadata.Matrix{{0: 1}, {1: 1}, {0: 1, 2: 1}}}
	w := watch(from)
	open := func() (source.Source, error) {
		s := must(reslice(w, diagonal, FilterNearest, OutsideZero).Open(0, source.Request{}))
		s.(*reslicedPlane).cell = [3]int{cell, side, cell}
		return s, nil
	}
	for i, got := range must(valuesOf(open())) {
		if int(got) != i%side+i/side {
			t.Fatalf("voxel %d is %v", i, got)
		}
	}
	if reads := from.reads.Load(); reads > 3*side/cell {
		t.Errorf("%d cells were decoded", reads)
	}

	s := must(open())
	w.before = func() error { return errInjected }
	if _, err := valuesOf(s, nil); err != errInjected {
		t.Errorf("after a failure: %v", err)
	}
}
