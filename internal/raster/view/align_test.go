package view

import (
	"fmt"
	"image"
	"slices"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/storage"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels/dtype"
)

// onMap opens a page as a map whose coordinates are its pixels.
func onMap(from source.Planes) func(level int) (source.Source, error) {
	return func(level int) (source.Source, error) {
		s, err := from.Open(level, asStored)
		if err == nil {
			s.Describe().Place = mapAt(0, 0, 0, 0, 1, 1).Image.Place
		}
		return s, err
	}
}

// pyramidOf returns three levels of a map of 8×8 pixels. The samples of level n count from 100·n.
func pyramidOf(kind dtype.Type, edit func(*source.Header)) *book {
	var levels []page
	for level := range 3 {
		levels = append(levels, ramp(8>>level, 8>>level, 100*level).of(kind).with(func(h *source.Header) {
			by := float64(int(1) << level)
			h.Levels, h.Downsample = [][2]int{{8, 8}, {4, 4}, {2, 2}}, [2]float64{by, by}
			h.Place = mapAt(0, 0, 0, 0, 1, 1).Image.Place
			if edit != nil {
				edit(h)
			}
		}))
	}
	return along("z", levels...)
}

func TestSamplesOnAnotherGrid(t *testing.T) {
	two, around, linear := row(10, 30), mapAt(4, 1, -1, 0, 1, 1), Alignment{Filter: FilterLinear}
	own := mapAt(2, 1, 0, 0, 1, 1)
	between, beyond := mapAt(1, 1, 0.25, 0, 1, 1), Alignment{Beyond: notice.Plain("beyond")}
	for name, c := range map[string]struct {
		from    page
		how     Alignment
		on      Grid
		want    string
		notices int
	}{
		"the same grid":         {two, beyond, own, "[10 30]", 0},
		"a part":                {two, beyond, mapAt(1, 1, 1, 0, 1, 1), "[30]", 1},
		"the first part":        {two, beyond, mapAt(1, 1, 0, 0, 1, 1), "[10]", 1},
		"moved right":           {two.missing("7"), Alignment{}, mapAt(2, 1, 1, 0, 1, 1), "[30 7] nodata 7", 0},
		"other planes outside":  {two, Alignment{Ends: true}, own, "[10 255 30 255] alpha", 0},
		"outside is hidden":     {two, Alignment{}, around, "[0 0 10 255 30 255 0 0] alpha", 0},
		"outside is nodata":     {two.missing("7"), Alignment{}, around, "[7 10 30 7] nodata 7", 0},
		"outside is NaN":        {two.of(dtype.Float32), Alignment{}, around, "[NaN 10 30 NaN] nodata NaN", 0},
		"its own alpha":         {row(10, 9, 30, 8).withAlpha(), Alignment{}, around, "[0 0 10 9 30 8 0 0] alpha", 0},
		"no overlap":            {two.missing("7"), beyond, mapAt(2, 1, 0, 5, 1, 1), "[7 7] nodata 7", 1},
		"mirrored":              {two.missing("7"), Alignment{}, mapAt(2, 1, 1, 0, -1, 1), "[10 7] nodata 7", 0},
		"stretched down":        {two.inRows(2), Alignment{}, mapAt(1, 2, 0, 0, 1, 0.5), "[10 10]", 0},
		"stretched across":      {two, Alignment{}, mapAt(2, 1, 0, 0, 0.5, 1), "[10 10]", 0},
		"moved down":            {two.inRows(2).missing("7"), Alignment{}, mapAt(1, 2, 0, 1, 1, 1), "[30 7] nodata 7", 0},
		"between two columns":   {two, linear, between, "[15]", 0},
		"between two rows":      {two.inRows(2), linear, mapAt(1, 1, 0, 0.25, 1, 1), "[15]", 0},
		"beside nodata":         {two.missing("30"), linear, between, "[10] nodata 30", 0},
		"beside a hidden pixel": {row(10, 255, 30, 0).withAlpha(), linear, between, "[10 255] alpha", 0},
		"labels":                {two.with(asLabels), linear, between, "[10]", 1},
		"labels on their grid":  {two.with(asLabels), linear, mapAt(1, 1, 1, 0, 1, 1), "[30]", 0},
		"flags":                 {two, Alignment{Filter: FilterLinear, Flags: true}, between, "[10]", 0},
	} {
		for _, cost := range []source.Chunks{{}, {FromTop: true}, {Grid: chunkrows.Grid{Width: 1, Height: 1}}} {
			c.from.cost, c.how.Open, c.how.Budget = cost, onMap(along("z", c.from)), asStored.Budget()
			s, err := c.how.Onto(c.on)
			if got := summary(s, err); got != c.want {
				t.Errorf("%s: %s, want %s", name, got, c.want)
			} else if notices := s.Describe().Notices; len(notices) != c.notices {
				t.Errorf("%s has the notices %q", name, notices)
			} else if got := s.Describe().Regridded; got != (c.on.Image.Place != own.Image.Place || c.on.Width != own.Width) {
				t.Errorf("%s: Regridded is %v", name, got)
			}
		}
	}
}

// A coarser grid reads the smallest level that is about as fine. That may spoil classes.
func TestLevelUnderAGrid(t *testing.T) {
	whole := pyramidOf(dtype.Uint8, nil)
	for name, c := range map[string]struct {
		from  *book
		how   Alignment
		step  float64
		want  float64 // the first sample
		warns bool
	}{
		"too fine": {whole, Alignment{}, 1.8, 0, false},
		"nearly":   {whole, Alignment{}, 1.95, 100, true},
		"level 2":  {whole, Alignment{}, 4, 200, true},
		"flags":    {whole, Alignment{Flags: true}, 2, 9, false},
		"averaged": {whole, Alignment{Filter: FilterArea}, 2, 100, false},
		"floats":   {pyramidOf(dtype.Float32, nil), Alignment{}, 2, 100, false},
		"labels":   {pyramidOf(dtype.Uint8, asLabels), Alignment{}, 2, 100, false},
		"wavelets": {pyramidOf(dtype.Uint8, func(h *source.Header) { h.Wavelets = true }), Alignment{}, 2, 9, false},
	} {
		c.how.Open, c.how.Budget = onMap(c.from), asStored.Budget()
		s, err := c.how.Onto(mapAt(2, 2, 0, 0, c.step, c.step))
		if got := must(valuesOf(s, err)); got[0] != c.want || (s.Describe().Notices != nil) != c.warns {
			t.Errorf("%s: %v, %q; want %v first", name, got, s.Describe().Notices, c.want)
		}
	}
}

// The last pixel of a level may reach beyond a map, but not beyond an image that lies edge to edge.
func TestLevelOfAnOddSize(t *testing.T) {
	levels := func(h *source.Header) { h.Levels, h.Downsample = [][2]int{{5, 5}, {3, 3}}, [2]float64{2, 2} }
	from := along("z", ramp(5, 5, 100).with(levels), ramp(3, 3, 0).with(levels))
	a := Alignment{Budget: asStored.Budget(), Open: onMap(from)}
	if got := summary(a.Onto(mapAt(2, 2, 0, 0, 2.5, 2.5))); got != "[0 1 3 4]" {
		t.Errorf("on a map: %s", got)
	}
	if got := summary(a.Onto(Grid{Width: 2, Height: 2})); got != "[0 2 6 8]" {
		t.Errorf("edge to edge: %s", got)
	}
}

// The pixels of a reduced INPUT are averages, so a finer partner is averaged, too.
func TestFilterOnAReducedGrid(t *testing.T) {
	for name, c := range map[string]struct {
		in     metadata.Image
		step   float64
		shrunk bool
		want   string
	}{
		"uint16":       {metadata.Image{Type: dtype.Uint16}, 2, true, FilterArea},
		"float32":      {metadata.Image{Type: dtype.Float32}, 2, true, FilterArea},
		"int32":        {metadata.Image{Type: dtype.Int32}, 2, true, ""},
		"labels":       {metadata.Image{Kind: metadata.Labels}, 2, true, ""},
		"equally fine": {metadata.Image{}, 1, true, ""},
		"a full grid":  {metadata.Image{}, 2, false, ""},
	} {
		p := Placing{Grid: metadata.Placement{c.step, 0, 0, 0, c.step, 0}, Image: metadata.Identity}
		if got := (Alignment{}).filterFor(source.Info{Image: c.in}, p, Grid{shrunk: c.shrunk}); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// Files on a common grid share a spill buffer, but never each other's cells.
func TestFilesOnACommonGrid(t *testing.T) {
	on := mapAt(3, 2, 0, 0, 4, 4)
	grid := on.Common(chunkrows.Grid{}, "")
	defer grid.Close()
	first := must(pyramidOf(dtype.Uint8, nil).Open(0, asStored)).Describe()
	p, _, _ := GridOf(first, "a").PlaceOn(on, "")
	fit, notices := p.Fit(first.Info, first.Levels[:2], "", on.Name)
	if fit.Level != 1 || !fit.Partial || !image.Rect(-1, -1, 3, 3).In(fit.Area) || !testfacts.StateEach(notices.Lines(), "4×4") {
		t.Fatalf("%+v, %q", fit, notices)
	}

	var views []source.Source
	for plane := range 2 {
		level := ramp(4, 4, 100*plane).with(func(h *source.Header) { h.Downsample = [2]float64{2, 2} })
		level.cost.Grid = chunkrows.Grid{Width: 4, Height: 4}
		views = append(views, grid.View(must(level.open(asStored)), fit, plane, 2))
	}
	for y, want := range []string{"[5 7 0][105 107 0]", "[13 15 0][113 115 0]"} {
		var got string
		for _, v := range views {
			pixels := make([]byte, 3)
			must(0, v.Read(source.BoxAt(0, y, 1, [][]byte{pixels})))
			got += fmt.Sprint(pixels)
		}
		if got != want {
			t.Errorf("row %d: %s, want %s", y, got, want)
		}
	}
}

// A view requests and decodes only what lies under its grid.
func TestAlignmentLeavesOutTheRest(t *testing.T) {
	const side = 256 // of a cell
	tiled := ramp(2*side, 2*side, 0)
	tiled.cost.Grid = chunkrows.Grid{Width: side, Height: side}
	stream := tiled
	stream.cost = source.Chunks{FromTop: true}
	for name, c := range map[string]struct {
		from       page
		prefetched image.Rectangle
		decoded    int64
	}{
		"tiles":  {tiled, image.Rect(side, side, 2*side, 2*side), side * side},
		"stream": {stream, image.Rectangle{}, 2 * side * side},
	} {
		w := watch(along("z", c.from))
		s := must(Alignment{Budget: asStored.Budget(), Open: onMap(w)}.Onto(mapAt(8, 4, 2*side-4, side, 1, 1)))
		s.Prefetch(image.Rect(0, 0, 8, 4), new(storage.Prefetch))
		if got := w.prefetched[0]; got != c.prefetched {
			t.Errorf("%s: %v was prefetched", name, got)
		}
		got := must(valuesOf(s, nil))
		if want := c.from.values[(side+1)*2*side-4]; !slices.Equal(got[:2], []float64{want, 255}) || s.Tally().Decoded != c.decoded {
			t.Errorf("%s: the first pixel is %v, and %d were decoded", name, got[:2], s.Tally().Decoded)
		}
	}
}

func TestOutsideOption(t *testing.T) {
	for want, all := range map[string][]metadata.Image{
		"": {{Nodata: "0"}, {Alpha: true}}, " -dstnodata nan": {{Type: dtype.Float32}}, " -dstalpha": {{}, {Nodata: "-1"}},
	} {
		for _, m := range all {
			if got := OutsideOption(source.Info{Image: m}); got != want {
				t.Errorf("%v with nodata %q: %q, want %q", m.Type, m.Nodata, got, want)
			}
		}
	}
}

// A stream that is too large to be kept must be read from its top, unless it lies upside down.
func TestAlignmentOfALargeStream(t *testing.T) {
	const width, height = 64, smallImage/64 + 1
	for name, c := range map[string]struct {
		on      Grid
		fromTop bool
	}{
		"its own grid": {mapAt(width, height, 0, 0, 1, 1), true},
		"a part":       {mapAt(8, 8, 0, 0, 1, 1), true},
		"upside down":  {mapAt(8, 8, 0, 8, 1, -1), false},
	} {
		a := Alignment{Budget: asStored.Budget(), Open: func(int) (source.Source, error) {
			h := source.NewHeader(width, height, samples.Plain(1, 8))
			h.Place = mapAt(0, 0, 0, 0, 1, 1).Image.Place
			h.Deliver = func(*samples.Step) (source.Source, error) {
				return h.Decoder(source.Chunks{FromTop: true}, func(source.Box) error { return nil }), nil
			}
			return h.Open(asStored)
		}}
		s := must(a.Onto(c.on))
		must(0, s.Read(source.BoxAt(0, 0, 1, [][]byte{make([]byte, 8)})))
		if got := s.Chunks(); got.FromTop != c.fromTop || got.Any() == c.fromTop {
			t.Errorf("%s: FromTop is %v, with the chunks %v", name, got.FromTop, got.Grid)
		}
	}
}

// The chunks of a view are those of its image, as far as they are regular on the grid.
func TestChunksOnAnotherGrid(t *testing.T) {
	tiled := row(1)
	tiled.cost.Grid = chunkrows.Grid{Width: 300, Height: 300}
	for step, want := range map[float64]chunkrows.Grid{
		1: {Width: 300, Height: 300, Left: 6}, 2: {Width: 150, Height: 150, Left: 3}, 0.25: {Width: 1200, Height: usualChunk, Left: 24},
		7: {Width: usualChunk, Height: usualChunk}, 1e6: {Width: usualChunk, Height: usualChunk},
	} {
		s := must(Alignment{Budget: asStored.Budget(), Open: onMap(along("z", tiled))}.Onto(mapAt(9, 9, 6, 0, step, step)))
		if got := s.Chunks().Grid; got != want {
			t.Errorf("at a step of %v: %+v, want %+v", step, got, want)
		}
	}
}
