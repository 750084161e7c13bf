package samples

import (
	"math"
	"slices"
	"testing"

	"halorun/internal/colour"
	"halorun/internal/metadata"
	"halorun/kernels/dtype"
)

const u8, u16, i16, f32, f64 = dtype.Uint8, dtype.Uint16, dtype.Int16, dtype.Float32, dtype.Float64
const i64, u64 = dtype.Int64, dtype.Uint64

type row = []float64

var (
	keepDepth = Policy{Depth: KeepDepth}
	heedAll   = Policy{Depth: KeepDepth, Alpha: KeepAlpha, Missing: HeedAll}
)

func withAlpha(l *Layout)  { l.Alpha, l.Colours, l.NoColours = l.Bands, l.Bands-1, nil }
func withMask(l *Layout)   { l.Masked = true }
func inverted(l *Layout)   { l.Inverted = true }
func associated(l *Layout) { l.Associated = true }
func cmyk(l *Layout)       { l.Colours, l.NoColours = 4, nil }

func withPalette(l *Layout) {
	l.Palette = metadata.Palette{metadata.Opaque([3]byte{1, 2, 3}), metadata.Opaque([3]byte{4, 5, 6})}
}

func withNodata(n dtype.Nodata) func(*Layout) { return func(l *Layout) { l.Nodata = n } }
func withBits(n int) func(*Layout)            { return func(l *Layout) { l.Bits, l.Padded = n, true } }

func TestRefusedSamples(t *testing.T) {
	picture, scale := Policy{Depth: GreyOrRGB}, &Scale{0, 9}
	for name, c := range map[string]rule{
		"band 0":            {l: layoutOf(u8, 3), o: Options{Bands: []int{0}, Policy: Policy{Order: []int{3, 2, 1}}}, facts: "bands 0 3"},
		"two bands":         {l: layoutOf(u8, 3), o: Options{Bands: []int{1, 2}, Policy: picture}, facts: "bands 2"},
		"scaled palette":    {l: layoutOf(u8, 1, withPalette), o: Options{Scale: scale}, facts: "scale bands=1"},
		"scaled picture":    {l: layoutOf(u8, 1, withPalette), o: Options{Scale: scale, Policy: picture}, facts: "bands scale palette"},
		"scaled inks":       {l: layoutOf(u8, 4, cmyk), o: Options{Scale: scale}, facts: "scale bands"},
		"scale of 0":        {l: layoutOf(u8, 2), o: Options{Unscale: []metadata.Meaning{{Scale: 2}, {}}}, facts: "unscale 2"},
		"red behind bands":  {l: layoutOf(u8, 3, withAlpha), o: Options{Depth: Keep, Background: &colour.RGB{255}}, facts: "background 2"},
		"nodata beyond":     {l: layoutOf(u16, 1, withBits(12)), o: Options{Nodata: "5000", Depth: Eight}, facts: "5000 uint12"},
		"nodata of no inks": {l: layoutOf(u16, 4, cmyk), o: Options{Nodata: "256"}, facts: "256 uint8"},
		"nodata of 16 bits": {l: layoutOf(u8, 1), o: Options{Nodata: "256", Depth: Sixteen}, facts: "256 uint8"},
		"nodata too large":  {l: layoutOf(f32, 1), o: Options{Nodata: "1e39"}, facts: "1e39 float32"},
	} {
		c.check(t, name)
	}
}

func TestMostBandsAreDelivered(t *testing.T) {
	if s, err := New(layoutOf(u8, MaxBands), Options{}); err != nil || s.Bands != MaxBands {
		t.Errorf("got %+v and the error %v", s, err)
	}
}

func TestAlphaAndMasks(t *testing.T) {
	black, grey := new(colour.RGB), &colour.RGB{100, 100, 100}
	extra := func(l *Layout) { l.Alpha, l.Colours, l.NoColours, l.Extra = 2, 1, nil, 1 }
	for name, c := range map[string]rule{
		"mask joins alpha": {
			layoutOf(u8, 2, withAlpha, withMask), Options{Policy: heedAll}, row{7, 200, 8, 100}, row{7, 0, 8, 100}, u8, "", "",
		},
		"mask without the alpha": {
			layoutOf(u8, 2, withAlpha, withMask), Options{Bands: []int{1}, Policy: heedAll}, row{7, 9, 8, 9}, row{7, 0, 8, 255}, u8, "", "",
		},
		"alpha before the mask": {
			layoutOf(u8, 2, withAlpha, withMask), Options{Alpha: Keep},
			row{7, 200, 8, 100}, row{7, 200, 8, 100}, u8, "", "mask nodata=file",
		},
		"dropped mask":        {layoutOf(u8, 1, withMask), Options{Alpha: Drop, Policy: heedAll}, row{7, 8}, row{7, 8}, u8, "", "mask"},
		"mask beside a value": {layoutOf(u8, 1, withMask), Options{Nodata: "8"}, row{7, 8}, row{7, 8}, u8, "8", "mask nodata=file"},
		"mask and nodata":     {layoutOf(u8, 1, withMask, withNodata("3")), Options{Policy: heedAll}, row{7, 8}, row{3, 8}, u8, "3", "3"},
		"mask of a picture": {
			layoutOf(u8, 1, withMask), Options{Alpha: Keep, Policy: Policy{Depth: GreyOrRGB}}, row{7, 8}, row{7, 8}, u8, "", "mask",
		},
		"hidden by the mask": {
			layoutOf(i16, 1, withMask), Options{Nodata: Transparent}, row{7, 8}, row{-32768, 8}, i16, "-32768", "-32768",
		},
		"hidden by nodata": {layoutOf(u8, 1, withNodata("7")), Options{Nodata: Transparent}, row{7}, row{7}, u8, "7", ""},
		"alpha of 12 bits": {
			layoutOf(u16, 2, withAlpha, withBits(12)), Options{Alpha: Keep}, row{16, 31}, row{1, 1}, u8, "", "12 scale",
		},
		"scaled alpha of a PNG": {
			layoutOf(u16, 2, withAlpha), Options{Alpha: Keep, Scale: &Scale{0, 255}},
			row{9, 513}, row{9, 2}, u8, "", "",
		},
		"channel beside associated alpha": {
			layoutOf(u8, 3, extra, associated), Options{Policy: heedAll}, row{10, 51, 10}, row{50, 10, 51}, u8, "", "",
		},
		"flattened associated alpha": {
			layoutOf(u8, 3, extra, associated), Options{Background: black, Policy: heedAll}, row{10, 51, 10}, row{10, 2}, u8, "", "",
		},
		"grey behind bands": {layoutOf(u8, 3, withAlpha), Options{Depth: Keep, Background: grey}, row{1, 2, 0}, row{100, 100}, u8, "", ""},
		"flattened floats": {
			layoutOf(f32, 4, withAlpha), Options{Background: black}, row{1, 2, 4, 0.5}, row{0.5, 1, 2}, f32, "", "",
		},
	} {
		c.check(t, name)
	}
}

func TestColoursOfInksAndInvertedSamples(t *testing.T) {
	nan, scale := math.NaN(), &Scale{0, 255}
	stored := Policy{Depth: StoredValue}
	for name, c := range map[string]rule{
		"inks of 16 bits":   {layoutOf(u16, 4, cmyk), Options{}, row{65535, 257, 0, 0}, row{0, 254, 255}, u8, "", "16 depth=keep bands"},
		"spot colours":      {layoutOf(u8, 5, cmyk), Options{}, row{255, 1, 0, 0, 9}, row{0, 254, 255}, u8, "", "cyan"},
		"inverted":          {layoutOf(u8, 1, inverted), Options{}, row{1}, row{254}, u8, "", ""},
		"inverted, stored":  {layoutOf(u8, 1, inverted), Options{Policy: stored}, row{1}, row{1}, u8, "", ""},
		"inverted, scaled":  {layoutOf(u8, 1, inverted), Options{Scale: scale}, row{1}, row{254}, u8, "", ""},
		"inverted floats":   {layoutOf(f32, 1, inverted), Options{Scale: scale}, row{1, nan}, row{254, 255}, u8, "", ""},
		"inverted to float": {layoutOf(f32, 1, inverted), Options{Scale: &Scale{0, 4}, Depth: Float}, row{1}, row{0.75}, f32, "", ""},
		"inverted, signed":  {layoutOf(i16, 1, inverted), Options{}, row{-1}, row{-1}, i16, "", "0"},
		"4 bits":            {layoutOf(u8, 1, withBits(4)), Options{}, row{1, 15}, row{17, 255}, u8, "", ""},
		"4 bits, scaled":    {layoutOf(u8, 1, withBits(4)), Options{Scale: scale}, row{1, 15}, row{1, 15}, u8, "", ""},
		"4 bits, unscaled":  {layoutOf(u8, 1, withBits(4)), Options{Unscale: []metadata.Meaning{{Scale: 2}}}, row{3}, row{6}, f32, "", ""},
		"12 bits of libtiff": {
			layoutOf(u16, 3, withBits(12)), Options{}, row{4095, 16, 0}, row{255, 1, 0}, u8, "", "12",
		},
		"fourth band of a TIFF": {
			layoutOf(u8, 4, func(l *Layout) { l.Colours, l.NoColours = 3, nil }), Options{Policy: Policy{Holds: Capacity{AnyBands: true}}},
			row{1, 2, 3, 4}, row{1, 2, 3}, u8, "", "bands=4",
		},
	} {
		c.check(t, name)
	}
}

func TestMissingSamplesStayApartFromValidOnes(t *testing.T) {
	const last, rounded = math.MaxFloat32, "3.40282e+38"
	nan := math.NaN()
	with := func(change func(*Policy)) Options {
		o := Options{Policy: heedAll}
		change(&o.Policy)
		return o
	}
	outside, one := with(func(p *Policy) { p.AddsMissing = true }), with(func(p *Policy) { p.OneNodata = true })
	bits := with(func(p *Policy) { p.OneNodata, p.Use, p.Bits = true, ToFloats, true })
	noneOutside := outside
	noneOutside.Nodata = None
	differing := func(l *Layout) { l.Nodatas = []dtype.Nodata{"1", "2", "3"} }
	for name, c := range map[string]rule{
		"outside":            {layoutOf(u16, 1), outside, row{65535, 255}, row{65534, 255}, u16, "65535", "65535 65534"},
		"outside of floats":  {layoutOf(f32, 1), outside, row{1}, row{1}, f32, "nan", "nan"},
		"outside with alpha": {layoutOf(u8, 2, withAlpha), outside, row{255, 9}, row{255, 9}, u8, "", ""},
		"outside is valid":   {layoutOf(u8, 1), noneOutside, row{255}, row{255}, u8, "", ""},
		"rounded limit": {
			layoutOf(f32, 1, withNodata(rounded)), Options{},
			row{3.40282e38, 3e38, -last}, row{last, 3e38, -last}, f32, dtype.NodataOf(last), "",
		},
		"infinity is valid": {
			layoutOf(f32, 1, withNodata(rounded)), Options{}, row{math.Inf(1)}, row{math.Inf(1)}, f32, dtype.NodataOf(last), "",
		},
		"so is its negative": {
			layoutOf(f32, 1, withNodata("-"+rounded)), Options{}, row{math.Inf(-1)}, row{math.Inf(-1)}, f32, dtype.NodataOf(-last), "",
		},
		"the other limit": {
			layoutOf(f32, 1, withNodata(rounded)), Options{Nodata: "-" + rounded}, row{1}, row{1}, f32, dtype.NodataOf(-last), rounded,
		},
		"copied limit": {
			layoutOf(f32, 1, withNodata(rounded)), with(func(p *Policy) { p.Use = Picks }),
			row{3.40282e38}, row{3.40282e38}, f32, dtype.NodataOf(f32.Nearest(3.40282e38)), "",
		},
		"unified limit": {
			layoutOf(f32, 1, withNodata(rounded)), one, row{3.40282e38, last, 3e38}, row{nan, nan, 3e38}, f32, "nan", "nan",
		},
		"unified fraction": {layoutOf(u8, 1, withNodata("1.25")), one, row{1}, row{1}, u8, "255", "255"},
		"unified 1e+03": {
			layoutOf(i64, 1, withNodata("1e+03")), one, row{1000, 0}, row{math.MinInt64, 0}, i64, i64.Spare(), "valid",
		},
		"unified 1e+04": {
			layoutOf(u64, 1, withNodata("1e+04")), one, row{10000, 0}, row{math.MaxUint64, 0}, u64, u64.Spare(), "valid",
		},
		"bits of 16":    {layoutOf(u16, 1, withNodata("1")), bits, row{1, 65535}, row{nan, 65535}, f32, "nan", "nan"},
		"bits of 32":    {layoutOf(dtype.Int32, 1, withNodata("1")), bits, row{1, 1<<30 + 1}, row{nan, 1<<30 + 1}, f64, "nan", "nan"},
		"bits of float": {layoutOf(f32, 1, withNodata("1")), bits, row{1, 2}, row{nan, 2}, f32, "nan", "nan"},
		"replaced":      {layoutOf(u8, 3, differing), Options{Nodata: "9"}, row{1, 2, 3}, row{1, 2, 3}, u8, "9", ""},
		"scaled to 16": {
			layoutOf(f32, 1, withNodata("-9")), Options{Nodata: File, Scale: &Scale{0, 65535}, Depth: Sixteen},
			row{-9, 0, 256}, row{0, 1, 256}, u16, "0", "0 1",
		},
	} {
		c.check(t, name)
	}
}

// A float64 cannot tell such a value from its neighbours, so it is only passed on where nothing
// computes with it.
func TestLongNodataIsOnlyPassedOnByCopies(t *testing.T) {
	const long = "-9223372036854775806"
	picks := Policy{Depth: KeepDepth, Missing: HeedAll, Use: Picks}
	oldPicks := Policy{Depth: KeepDepth, Use: Picks}
	for name, c := range map[string]struct {
		nodata  dtype.Nodata
		masked  bool
		options Options
		passes  bool
	}{
		"picked":         {long, false, Options{Policy: picks}, true},
		"by older rules": {long, false, Options{Policy: oldPicks}, true},
		"masked":         {long, true, Options{Policy: oldPicks}, false},
		"on a colour":    {long, false, Options{Policy: oldPicks, Background: new(colour.RGB)}, false},
		"computed":       {long, false, Options{Policy: heedAll}, false},
		"converted":      {long, false, Options{Policy: picks, Depth: Float}, false},
		"given":          {"", false, Options{Policy: picks, Nodata: long}, false},
		"exact":          {"-9223372036854775808", false, Options{Policy: picks}, false},
		"greatest":       {"9223372036854775807", false, Options{Policy: picks}, false},
		"exponent":       {"1e+18", false, Options{Policy: picks}, false},
	} {
		l := layoutOf(dtype.Int64, 1, withNodata(c.nodata))
		l.Masked = c.masked

		s, err := New(l, c.options)

		if err != nil || (s.Nodata == "") != c.passes {
			t.Errorf("%s: got %+v and the error %v", name, s, err)
		}
	}
}

func TestPaletteWithClearNodataStaysOnlyIfNothingNeedsAlpha(t *testing.T) {
	for name, change := range map[string]func(*Layout, *Options){
		"without nodata": func(l *Layout, _ *Options) { l.Nodata = "" },
		"another nodata": func(_ *Layout, o *Options) { o.Nodata = "1" },
		"alpha":          func(_ *Layout, o *Options) { o.Alpha = Keep },
		"background":     func(_ *Layout, o *Options) { o.Background = new(colour.RGB) },
	} {
		l, o := layoutOf(u8, 1, withPalette, withNodata("0")), Options{Policy: heedAll}
		l.Palette[0].A, l.ClearPalette = 0, true
		o.Policy.Palette = KeepIndexes
		change(&l, &o)

		if s, err := New(l, o); err != nil || s.Indexes {
			t.Errorf("%s: got %+v and the error %v", name, s, err)
		}
	}
}

func TestOnlyBandsThatAreNotColoursAreNarrowed(t *testing.T) {
	noColours := func(l *Layout) { l.Colours = 0 }
	for name, c := range map[string]struct {
		l    Layout
		o    Options
		want []int
	}{
		"bands":       {layoutOf(u8, 5), Options{}, []int{2}},
		"RGB":         {layoutOf(u8, 3), Options{}, []int{1, 2, 3}},
		"inks":        {layoutOf(u8, 4, cmyk), Options{}, []int{1, 2, 3, 4}},
		"flattened":   {layoutOf(u8, 5, withAlpha, noColours), Options{Background: new(colour.RGB)}, []int{1, 2, 3, 4}},
		"transparent": {layoutOf(u8, 5, withAlpha, noColours), Options{Nodata: Transparent}, []int{1, 2, 3, 4}},
	} {
		c.o.Policy, c.o.Needs = keepDepth, func([]int) []int { return []int{2} }

		if s, err := New(c.l, c.o); err != nil || !slices.Equal(s.Picked, c.want) {
			t.Errorf("%s: got %+v and the error %v", name, s, err)
		}
	}
}
