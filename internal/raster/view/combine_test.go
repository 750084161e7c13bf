package view

import (
	"image"
	"image/color"
	"math"
	"slices"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/storage"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels/dtype"
)

// projectionOf opens the first plane of a projection.
func projectionOf(from source.Planes, how string, o source.Request) (source.Source, error) {
	p, err := Project(from, how, "z")
	if err != nil {
		return nil, err
	}
	o.Project = how
	return p.Open(0, o)
}

func changed(o source.Request, change func(*source.Request)) source.Request {
	change(&o)
	return o
}

func withPalette(red uint16) func(*source.Header) {
	return func(h *source.Header) {
		h.Stored.Palette = metadata.Palette{{A: 0xffff}, color.NRGBA64{R: red, A: 0xffff}}
	}
}

func TestSamplesOfProjections(t *testing.T) {
	transparent := along("z", row(90, 0, 10, 255).withAlpha(), row(20, 255, 30, 255).withAlpha())
	scenes := func(like page) *book {
		first, second := like, like
		first.values, second.values = []float64{1, 0, 3, 3}, []float64{4, 5, 6, 6}
		b := along("z", first, second)
		b.Areas = []image.Rectangle{image.Rect(0, 0, 2, 1), image.Rect(1, 0, 3, 1)}
		return b
	}
	unused := scenes(page{nodata: "3"})
	unused.Areas = make([]image.Rectangle, 2)
	hidden := along("z", row(90, 0, 7, 0).withAlpha(), row(20, 255, 8, 0).withAlpha())
	hidden.Areas = slices.Repeat([]image.Rectangle{image.Rect(0, 0, 2, 1)}, 2)
	floats := along("z", row(math.NaN(), 1).of(dtype.Float32), row(2, 3).of(dtype.Float32))
	floats.Areas = hidden.Areas
	scaled := source.Request{Scale: &source.Scale{Max: 51}}
	hiding, wholeRange, toShow := asStored, asStored, scaled
	hiding.Nodata, wholeRange.Scale, toShow.GreyOrRGB = samples.Transparent, &source.Scale{Max: 255}, true
	red := row(0, 1).with(withPalette(0xffff))
	for name, c := range map[string]struct {
		from *book
		how  string
		o    source.Request
		want string
	}{
		"alpha is a band":         {transparent, "max", asStored, "[90 255 30 255] alpha"},
		"alpha hides":             {transparent, "max", hiding, "[20 255 30 255] alpha"},
		"the first visible pixel": {transparent, "first", asStored, "[20 255 10 255] alpha"},
		"scenes":                  {scenes(page{}), "first", asStored, "[1 0 6 0]"},
		"scenes with nodata":      {scenes(page{nodata: "0"}), "first", asStored, "[1 5 3 3] nodata 0"},
		"scenes with alpha":       {hidden, "first", asStored, "[20 255 0 0] alpha"},
		"scenes with NaN":         {floats, "first", asStored, "[2 1]"},
		"no scene":                {unused, "max", asStored, "[3 3 3 3] nodata 3"},
		"one palette":             {along("z", red, row(1, 0).with(withPalette(0xffff))), "max", asStored, "[1 1]"},
		"two palettes": {
			along("z", red, row(1, 0).with(withPalette(0x0707))), "max", asStored, "[7 0 0 255 0 0]",
		},
		"a mean is scaled last":   {along("z", row(0), row(80)), "mean", scaled, "[200]"},
		"a median is scaled last": {along("z", row(0), row(80)), "median", scaled, "[200]"},
		"a scaled mean has alpha": {transparent, "mean", wholeRange, "[55 128 20 255] alpha"},
		"a scaled sum":            {along("z", row(10), row(20)), "sum", toShow, "[150]"},
		"one plane":               {along("z", row(7)), "mean", asStored, "[7]"},
		"the count of one plane":  {along("z", row(7)), "count", asStored, "[1]"},
		"a later page is valid":   {along("z", row(5).missing("5"), row(4)), "max", asStored, "[4] nodata 5"},
	} {
		if got := summary(projectionOf(c.from, c.how, c.o)); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestRefusedProjections(t *testing.T) {
	noAxes, guessed := along("z", row(1), row(2)), along("z", row(1), row(2))
	noAxes.Series, guessed.Series[0].Guessed = nil, true
	for name, c := range map[string]struct {
		from   *book
		how    string
		o      source.Request
		blamed string
	}{
		"no axes":                 {noAxes, "max", asStored, "project"},
		"no axis t":               {guessed, "t:max", asStored, "project"},
		"the deviation of one":    {along("z", row(1)), "std", asStored, "project"},
		"a wider last page":       {along("z", row(1), row(2), row(3, 4)), "max", asStored, "project"},
		"a last page of a type":   {along("z", row(1), row(2), row(3).of(dtype.Int8)), "max", asStored, "project"},
		"another nodata value":    {along("z", row(1).missing("5"), row(2), row(3).missing("6")), "max", asStored, "project"},
		"nodata in the last page": {along("z", row(1), row(3).missing("6")), "max", asStored, "project"},
		"the window of a sum": {
			along("z", row(1).with(func(h *source.Header) { h.Windowed = true }), row(2)), "sum",
			source.Request{Scale: &source.Scale{Max: 9, Window: true}}, "scale",
		},
	} {
		w := watch(c.from)
		if _, err := projectionOf(w, c.how, c.o); option.Blamed(err) != c.blamed || w.open.Load() != 0 {
			t.Errorf("%s: %v; %d sources stay open", name, err, w.open.Load())
		}
	}
	deep := along("z", row(1).of(dtype.Uint16), row(2).of(dtype.Uint16))
	for _, o := range []source.Request{{GreyOrRGB: true}, {Depth: samples.Eight}} {
		if _, err := projectionOf(deep, "sum", o); !testfacts.States(err, "scale") {
			t.Errorf("a sum of 32 bits becomes 8 without a scale: %v", err)
		}
	}
}

func TestDescriptionsOfProjections(t *testing.T) {
	twice := func(p page) *book { return along("z", p, p) }
	labels, alpha := twice(row(1).with(asLabels)), twice(row(1, 255).withAlpha())
	offset := row(1).with(func(h *source.Header) { h.FileBands = []metadata.Meaning{{Scale: 2, Offset: 5, Measured: true}} })
	for name, c := range map[string]struct {
		from        *book
		how, nodata string
		labels      bool
		notices     []string // facts
	}{
		"the greatest label":     {labels, "max", "", true, []string{"max 2"}},
		"the mean of labels":     {labels, "mean", "", false, []string{"mean 2"}},
		"the sum of labels":      {labels, "sum", "", false, []string{"sum 2"}},
		"alpha":                  {alpha, "max", "", false, []string{"nodata=alpha", "max 2"}},
		"alpha that hides":       {alpha, "first", "", false, []string{"first 2"}},
		"alpha that is ignored":  {alpha, "max", samples.None, false, []string{"max 2"}},
		"the sum of offsets":     {twice(offset), "sum", "", false, []string{"unscale", "sum 2"}},
		"the sum of one offset":  {along("z", offset), "sum", "", false, []string{"project=t:sum", "unscale"}},
		"the mean of one offset": {along("z", offset), "mean", "", false, []string{"project=t:mean"}},
		"a sum of long integers": {twice(row(1).of(dtype.Int64)), "sum", "", false, []string{"float64", "sum 2"}},
		"two palettes": {
			along("z", row(1).with(withPalette(1)), row(1).with(withPalette(2))), "max", "", false,
			[]string{"bands=1", PalettesDiffer.String(), "max 2"},
		},
	} {
		h := must(projectionOf(c.from, c.how, changed(asStored, func(o *source.Request) { o.Nodata = c.nodata }))).Describe()
		if h.HasLabels() != c.labels || !testfacts.StateEach(h.Notices.Lines(), c.notices...) {
			t.Errorf("%s: labels %v, %q", name, h.HasLabels(), h.Notices.Lines())
		}
	}
}

// Projected planes share a layer only if all their planes do.
func TestLayersOfProjections(t *testing.T) {
	c := newCube(source.Info{Image: metadata.Image{Width: 1, Height: 1, Channels: 1}}, 2, 2, 2, 1)
	if got := must(Project(c, "max", "z")).Arranged().Layer; !slices.Equal(got, []int{0, 0}) {
		t.Errorf("layers along t: %v", got)
	}
	c.Layer = []int{0, 1, 0, 2}
	if got := must(Project(c, "max", "z")).Arranged().Layer; got != nil {
		t.Errorf("stacks that part: %v", got)
	}

	flat := newCube(c.in, 2, 1, 2, 1)
	flat.planes[1][0] = 7
	for method, want := range map[string]string{"sum": "[7]", "count": "[1]"} {
		layer := must(must(Project(flat, method, "z")).(source.Layers).OpenLayer([]int{1}, asStored))
		if got := summary(layer, nil); got != want || layer.Describe().Type != dtype.Uint8 && method == "sum" {
			t.Errorf("%s of a layer of single planes: %s of %v", method, got, layer.Describe().Type)
		}
	}
}

// A projection of scenes requests only those that an area touches, and keeps few files open.
func TestProjectionOfManyFiles(t *testing.T) {
	const files = 2 * mostOpenFiles
	listed := func(h *source.Header) { h.File.Listed = "a.tif" }
	from := along("z", slices.Repeat([]page{row(1, 2).missing("0").with(listed)}, files)...)
	w := watch(from)
	got := summary(projectionOf(w, "sum", asStored))
	if got != "[256 512] nodata 65535" || len(w.prefetched) != files || w.open.Load() != 0 {
		t.Errorf("%s; %d files were prefetched, and %d stay open", got, len(w.prefetched), w.open.Load())
	}

	from.Areas = slices.Repeat([]image.Rectangle{image.Rect(1, 0, 2, 1)}, files)
	from.Areas[7] = image.Rect(0, 0, 2, 1)
	w = watch(from)
	s := must(projectionOf(w, "max", asStored))
	defer s.Close()
	var ahead storage.Prefetch
	s.Prefetch(image.Rect(0, 0, 1, 1), &ahead)
	ahead.Start()
	ahead.Settle()
	ahead.End()
	if len(w.prefetched) != 1 || w.prefetched[7] != image.Rect(0, 0, 1, 1) {
		t.Errorf("%v were prefetched", w.prefetched)
	}
}

func TestChannelsAsBands(t *testing.T) {
	unscale := changed(asStored, func(o *source.Request) { o.Unscale = true })
	deep := along("c", row(512).of(dtype.Uint16), row(2).of(dtype.Uint16))
	first, forBytes := source.Request{Bands: []int{1}}, source.Request{Bands: []int{1}}
	forBytes.Policy.Holds.Types = []dtype.Type{dtype.Uint8}
	named := along("c", row(1), row(2))
	named.Series[0].Names = []string{"a", "alpha"}
	reversed := along("c", row(1), row(2))
	slices.Reverse(reversed.Series[0].Places)
	for name, c := range map[string]struct {
		from *book
		o    source.Request
		want string
	}{
		"two":                 {along("c", row(1, 2), row(3, 4)), asStored, "[1 3 2 4]"},
		"in the order of c":   {reversed, asStored, "[2 1]"},
		"one with its alpha":  {along("c", row(1, 2).withAlpha()), asStored, "[1 2] alpha"},
		"nodata":              {along("c", row(1).missing("5"), row(2).missing("5")), asStored, "[1 2] nodata 5"},
		"nodata in the first": {along("c", row(1).missing("5"), row(2)), asStored, "[1 2] nodata 5"},
		"each with its scale": {along("c", row(1).with(scaledBy(2)), row(1).with(scaledBy(3))), unscale, "[2 3]"},
		"only the second":     {along("c", row(1), row(1).with(scaledBy(3))), unscale, "[1 3]"},
		"16 bits stay":        {deep, first, "[512]"},
		"16 bits that cannot": {deep, forBytes, "[2]"},
		"the last is alpha":   {named, asStored, "[1 2] alpha"},
	} {
		if got := summary(ChannelsAsBands(c.from, nil, nil).Open(0, c.o)); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}

	for name, c := range map[string]struct {
		last    page
		differs bool
	}{
		"size":   {row(1, 2), true},
		"type":   {row(1).of(dtype.Int8), true},
		"nodata": {row(1).missing("6"), false},
	} {
		w := watch(along("c", row(1).missing("5"), row(2).missing("5"), c.last))
		bands := ChannelsAsBands(w, nil, nil)
		if _, err := bands.Open(0, asStored); !testfacts.States(err, "1 and 3", "bands=N") || w.open.Load() != 0 {
			t.Errorf("another %s: %v; %d sources stay open", name, err, w.open.Load())
		}
		if got := bands.Differs(asStored); got != c.differs {
			t.Errorf("another %s: Differs is %v", name, got)
		}
	}

	for name, p := range map[string]page{
		"floats":  row(1).of(dtype.Float32),
		"12 bits": row(1).of(dtype.Uint16).with(func(h *source.Header) { h.Depth = 12 }),
	} {
		_, err := ChannelsAsBands(along("c", p, p, p), nil, nil).Open(0, source.Request{GreyOrRGB: true})
		if !testfacts.States(err, "scale") {
			t.Errorf("%s become 8 bits without a scale: %v", name, err)
		}
	}
}

// masked gives its planes a mask, which has become a nodata value.
type masked struct{ source.Planes }

func (m masked) Open(plane int, o source.Request) (source.Source, error) {
	s := must(m.Planes.Open(plane, o))
	s.Describe().Mask, s.Describe().Nodata = metadata.MaskIsNodata, "255"
	return s, nil
}

func TestMaskOfChannels(t *testing.T) {
	s, err := ChannelsAsBands(masked{along("c", row(255, 1), row(255, 2))}, nil, nil).Open(0, asStored)
	if got := summary(s, err); got != "[255 255 1 2] nodata 255" || s.Describe().Mask != metadata.MaskIsNodata {
		t.Errorf("%s, with the mask %v", got, s.Describe().Mask)
	}
}

// Files that are channels may each have their own mark for missing samples.
func TestFilesAsBands(t *testing.T) {
	from := along("c", row(5, 6).missing("5"), row(5, 6).missing("6"))
	from.Series[0].Names = []string{"a", "b"}
	list := &ChannelFiles{Items: make([]string, 2), Nodata: []dtype.Nodata{"5", "6"}}
	if got := summary(ChannelsAsBands(from, list, nil).Open(0, asStored)); got != "[255 5 6 255] nodata 255" {
		t.Errorf("two values: %s", got)
	}

	from.pages = []page{row(255, 1), row(2, 3)}
	list.Nodata, list.Floats = []dtype.Nodata{OnlyMask, OnlyMask}, true
	for name, c := range map[string]struct {
		change func(*source.Request)
		want   dtype.Type
	}{
		"by default":          {func(*source.Request) {}, dtype.Uint8},
		"for stored values":   {func(o *source.Request) { o.Policy.Depth = samples.StoredValue }, dtype.Float32},
		"for floats":          {func(o *source.Request) { o.Policy.Use = samples.ToFloats }, dtype.Float32},
		"for floats of bytes": {func(o *source.Request) { o.Policy.Use, o.Depth = samples.ToFloats, samples.Eight }, dtype.Uint8},
	} {
		h := must(ChannelsAsBands(from, list, nil).Open(0, changed(asStored, c.change))).Describe()
		if h.Stored.Type != c.want || h.Stored.Nodata != c.want.Spare() {
			t.Errorf("%s, masked files are read as %v with nodata %q", name, h.Stored.Type, h.Stored.Nodata)
		}
	}
}

func TestRefusedJoins(t *testing.T) {
	first := must(row(1).open(asStored))
	for name, c := range map[string]struct {
		change   func(*source.Info)
		channels int
		fact     string
	}{
		"type":     {func(in *source.Info) { in.Type = dtype.Int8 }, 1, "int8"},
		"bands":    {func(in *source.Info) { in.Channels = 3 }, 1, "page=N"},
		"nodata":   {func(in *source.Info) { in.Nodata = "5" }, 1, "nodata=V"},
		"channels": {func(*source.Info) {}, mostJoinedBands + 1, "16384"},
	} {
		s := stackOver(watch(along("z", row(1), row(2))), first.Describe().Info, nil)
		s.Forms = append(s.Forms, source.Form{Plane: 1, Info: s.Forms[0].Info})
		c.change(&s.Forms[1].Info)
		if _, err := s.Join(first, []int{0, c.channels - 1}); !testfacts.States(err, c.fact) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The unused rows of a tall plane read nothing.
func TestUnusedRowsOfATallPlane(t *testing.T) {
	in := source.Info{Image: metadata.Image{Width: 4, Height: 3, Channels: 1}}
	for name, c := range map[string]struct {
		strip *source.Strip
		row   int
	}{
		"below a plane":        {nil, 3},
		"below the last layer": {&source.Strip{Grid: tileGrid, Depth: 2, Down: 2}, 10},
	} {
		w := watch(newCube(in, 1, 3, 1, 2))
		w.before = func() error { return errInjected }
		stack := stackOver(w, in, c.strip)
		stack.Forms[0].Reading.Chunks = tileGrid
		s := must(stack.Join(must(ramp(4, 3, 0).open(asStored)), make([]int, 3)))
		if err := s.Read(source.BoxAt(0, c.row, 1, [][]byte{make([]byte, 4)})); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
