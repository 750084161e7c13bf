package source_test

import (
	"bytes"
	"encoding/binary"
	"image/color"
	"math"
	"slices"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels/dtype"
	"halorun/kernels/formula"
)

// keeping is a policy that keeps the depth, alpha, missing samples and the indexes of a palette.
var keeping = samples.Policy{
	Depth: samples.KeepDepth, Alpha: samples.KeepAlpha, Missing: samples.HeedAll, Palette: samples.KeepIndexes,
}

var redAndBlue = metadata.Palette{{R: 0xffff, A: 0xffff}, {B: 0xffff, A: 0xffff}}

// rowHeader returns the header of one row at the beginning of a file.
func rowHeader(width int, stored samples.Layout) *source.Header {
	h := source.NewHeader(width, 1, stored)
	h.SetPlace((width*stored.Bands*stored.Bits+7)/8, func(int) int64 { return 0 })
	return h
}

// deliver opens a file, which completes its header, and returns the samples.
func deliver(t *testing.T, h *source.Header, o source.Request, content ...byte) []byte {
	t.Helper()
	o.MaxPixels = anySize.MaxPixels
	s := open(t, localFile(t, content), h, o)

	got, err := read(s, h.Bounds())
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// gdalItems returns the tag in which GDAL keeps its metadata.
func gdalItems(items string) []metadata.Tag {
	const number, ascii = 42112, 2
	text := "<GDALMetadata>" + items + "</GDALMetadata>\x00"
	return []metadata.Tag{{Number: number, Type: ascii, Count: uint64(len(text)), Data: []byte(text)}}
}

func nameBands(h *source.Header, names ...string) {
	h.Meta.Axes = new(metadata.Axes)
	for _, name := range names {
		h.Meta.Axes.Channels = append(h.Meta.Axes.Channels, metadata.Channel{Name: name})
	}
}

// suggests reports whether a notice has an option as its remedy.
func suggests(notices notice.List, option string) bool {
	return slices.ContainsFunc(notices, func(n notice.Notice) bool { return n.Remedy.Option == option })
}

func TestBandNamesGiveTheNumbersOfTheFirstFile(t *testing.T) {
	h := rowHeader(1, samples.Plain(2, 8))
	nameBands(h, "nir", "swir")
	o := source.Request{Bands: []int{0}, BandNames: []string{"swir"}}
	o.Policy.Order = []int{2, 1}

	if got := deliver(t, h, o, 10, 20); !bytes.Equal(got, []byte{20}) {
		t.Errorf("got %v, want the sample of the band with that name", got)
	}
}

func TestColoursInAnotherOrderGetANoticeWhoseRemedyWorks(t *testing.T) {
	const remedy = "red,green,blue"
	var sorted source.Request
	if err := sorted.SetBands(remedy); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		names   []string
		request source.Request
		want    []byte
		notice  bool
	}{
		{[]string{"Blue", "Green", "Red"}, source.Request{}, []byte{1, 2, 3}, true},
		{[]string{"Blue", "Green", "Red"}, sorted, []byte{3, 2, 1}, false},
		{[]string{"Red", "Green", "Blue"}, source.Request{}, []byte{1, 2, 3}, false},
	} {
		h := rowHeader(1, samples.Plain(3, 8))
		nameBands(h, c.names...)

		got := deliver(t, h, c.request, 1, 2, 3)

		if !bytes.Equal(got, c.want) || suggests(h.Notices, "bands="+remedy) != c.notice {
			t.Errorf("%v, bands %q: got %v with the notices %q", c.names, c.request.BandsText(), got, h.Notices.Lines())
		}
	}
}

func TestLeavingOutAlphaGetsANoticeUnlessAskedFor(t *testing.T) {
	for _, c := range []struct {
		bands []int
		alpha string
		want  bool
	}{{[]int{1}, "", true}, {[]int{1, 4}, "", false}, {[]int{1}, samples.Drop, false}, {nil, "", false}} {
		h := rowHeader(1, samples.Bytes(4, true))

		deliver(t, h, source.Request{Policy: keeping, Bands: c.bands, Alpha: c.alpha}, 1, 2, 3, 4)

		if suggests(h.Notices, "keep-alpha") != c.want {
			t.Errorf("%+v: got the notices %q", c, h.Notices.Lines())
		}
	}
}

func TestAlphaBetweenBandsMovesToTheEndWithANotice(t *testing.T) {
	stored := samples.Plain(5, 8)
	stored.Alpha = 2
	h := rowHeader(1, stored)

	got := deliver(t, h, source.Request{Policy: keeping}, 10, 20, 30, 40, 50)

	if !bytes.Equal(got, []byte{10, 30, 40, 50, 20}) {
		t.Errorf("got the samples %v", got)
	}
	if !testfacts.StateEach(h.Notices.Lines(), "alpha 2") {
		t.Errorf("got the notices %q", h.Notices.Lines())
	}
}

func TestAlphaIsAChannelOnlyAmongMeasurements(t *testing.T) {
	measuring := keeping
	measuring.AreMeasurements = true

	for _, c := range []struct {
		request source.Request
		alpha   bool
	}{
		{source.Request{Policy: keeping}, true},
		{source.Request{Policy: measuring}, false},
		{source.Request{Policy: keeping, Bands: []int{1, 2, 3, 4}}, false},
	} {
		h := rowHeader(1, samples.Bytes(4, true))
		h.TakeAsChannels(c.request)

		got := deliver(t, h, c.request, 1, 2, 3, 4)

		if !bytes.Equal(got, []byte{1, 2, 3, 4}) || h.Alpha != c.alpha {
			t.Errorf("bands %v, %t: got %v, and alpha is %v", c.request.Bands, c.request.Policy.AreMeasurements, got, h.Alpha)
		}
	}
}

func TestCMYKWithoutAUsableProfileGetsThePlainFormula(t *testing.T) {
	h := rowHeader(1, samples.Plain(4, 8))

	inks := h.Inks([]byte("not a profile"), source.Request{SRGB: true})

	if inks != nil || h.SRGB || h.Altered {
		t.Error("the colours count as converted")
	}
	if !testfacts.StateEach(h.Notices.Lines(), "CMYK ICC") {
		t.Errorf("got the notices %q", h.Notices.Lines())
	}
}

func TestWhiteHoldsOnlyForUnchangedSamples(t *testing.T) {
	twelveBits := samples.Plain(1, 12)
	twelveBits.Padded = true

	for depth, want := range map[string]float64{samples.Keep: 4095, samples.Eight: 0} {
		h := source.NewHeader(1, 1, twelveBits)
		h.Deliver = func(*samples.Step) (source.Source, error) { return h.Decoder(source.Chunks{}, nil), nil }
		request := anySize
		request.Depth = depth

		open(t, localFile(t, nil), h, request)

		if h.White != want {
			t.Errorf("depth %s: white is %v, want %v", depth, h.White, want)
		}
	}
}

func TestWindowLeavesNoWayBackToStoredValues(t *testing.T) {
	h := rowHeader(1, samples.Plain(1, 8))
	h.Windowed = true

	got := deliver(t, h, source.Request{Scale: &source.Scale{Max: 255, Window: true}}, 77)

	if !bytes.Equal(got, []byte{77}) || h.Step.Gain != 0 {
		t.Errorf("got %v with the gain %v", got, h.Step.Gain)
	}
}

func TestLabelsThatMayMergeBecomeClasses(t *testing.T) {
	for name, c := range map[string]struct {
		request source.Request
		labels  bool
	}{
		"by default": {source.Request{Policy: keeping}, true},
		"kept":       {source.Request{Depth: samples.Keep}, true},
		"8 bits":     {source.Request{Depth: samples.Eight}, false},
		"scaled":     {source.Request{Depth: samples.Keep, Scale: &source.Scale{Max: 1000}}, false},
	} {
		h := rowHeader(1, samples.Plain(1, 16))
		h.Meta, _ = h.Meta.WithLabelMark(metadata.Capacity{Texts: metadata.AllTexts})

		got := deliver(t, h, c.request, 1, 2)

		if (h.Kind == metadata.Labels) != c.labels || h.Classes == c.labels {
			t.Errorf("%s: kind %v, classes %v", name, h.Kind, h.Classes)
		}
		if c.labels && !bytes.Equal(got, []byte{1, 2}) {
			t.Errorf("%s: the label became %v", name, got)
		}
	}
}

func TestIndexesAreNotAveragedUnlessTheyAreIntensities(t *testing.T) {
	for intensities, blamed := range map[bool]string{false: "pyramid-filter", true: ""} {
		stored := samples.Plain(1, 8)
		stored.Palette, stored.Intensities = redAndBlue, intensities
		request := anySize
		request.Policy = keeping
		request.Policy.Palette = samples.RefuseIndexes

		_, err := localFile(t, nil).Open(rowHeader(1, stored), request)

		if (err == nil) != intensities || option.Blamed(err) != blamed {
			t.Errorf("intensities %v: got the error %v", intensities, err)
		}
	}
}

func TestBilevelHasTheBytesThatAreDelivered(t *testing.T) {
	for name, c := range map[string]struct {
		inverted bool
		palette  metadata.Palette
		request  source.Request
		want     [2]byte
	}{
		"grey":                 {want: [2]byte{0, 255}},
		"inverted":             {inverted: true, want: [2]byte{255, 0}},
		"as stored":            {inverted: true, request: source.Request{Depth: samples.Keep, Stored: true}, want: [2]byte{0, 1}},
		"indexes":              {palette: redAndBlue, request: source.Request{Policy: keeping}, want: [2]byte{0, 1}},
		"colours of a palette": {palette: redAndBlue},
	} {
		stored := samples.Plain(1, 1)
		stored.Inverted, stored.Palette = c.inverted, c.palette
		h := rowHeader(2, stored)

		got := deliver(t, h, c.request, 0b01<<6)

		if h.Bilevel != c.want {
			t.Errorf("%s: Bilevel is %v, want %v", name, h.Bilevel, c.want)
		}
		if h.Channels == 1 && !bytes.Equal(got, c.want[:]) {
			t.Errorf("%s: got the samples %v, want %v", name, got, c.want)
		}
	}
}

func TestInvertedMapKeepsItsClassesAndItsLook(t *testing.T) {
	stored := samples.Plain(1, 2)
	stored.Inverted = true
	h := rowHeader(4, stored)
	h.Meta.Geo = gdalItems("")

	got := deliver(t, h, source.Request{Policy: keeping}, 0b00_01_10_11)

	if !bytes.Equal(got, []byte{0, 1, 2, 3}) {
		t.Errorf("got the classes %v", got)
	}
	for class, grey := range []uint16{0xffff, 0xaaaa, 0x5555, 0} {
		if want := (color.NRGBA64{R: grey, G: grey, B: grey, A: 0xffff}); h.Palette[class] != want {
			t.Errorf("class %d has the colour %v, want %v", class, h.Palette[class], want)
		}
	}
}

func TestMissingColourOfGDALIsNamedAsIgnored(t *testing.T) {
	for nodata, want := range map[string]bool{"": true, "0": false} {
		h := rowHeader(1, samples.Plain(3, 8))
		h.Meta.Geo = gdalItems(`<Item name="NODATA_VALUES">1 2 3</Item>`)

		deliver(t, h, source.Request{Policy: keeping, Nodata: nodata}, 1, 2, 3)

		if suggests(h.Meta.Ignored, "reader=gdal") != want {
			t.Errorf("nodata %q: got the notices %q", nodata, h.Meta.Ignored.Lines())
		}
	}
}

func TestFilesOfAViewGetOneNodata(t *testing.T) {
	request := source.Request{Policy: keeping}
	request.Policy.OneNodata = true

	for _, own := range []dtype.Nodata{"3", "7"} {
		h := rowHeader(2, samples.Plain(1, 8))
		h.SetNodata([]dtype.Nodata{own})
		h.Meta = h.Meta.WithNoData(own)

		deliver(t, h, request, 3, 7)

		if h.Nodata == "" || h.Nodata == own || !h.Tagged {
			t.Errorf("own value %s: got the value %q and a tag: %t", own, h.Nodata, h.Tagged)
		}
		if h.Meta.Sum() != (metadata.Metadata{}).WithNoData(h.Nodata).Sum() {
			t.Errorf("own value %s: the metadata does not have the common value", own)
		}
	}
}

func TestHiddenPixelsBecomeNaNOnRequest(t *testing.T) {
	h := rowHeader(2, samples.Bytes(2, true))
	request := source.Request{Policy: keeping, Alpha: samples.Drop, Nodata: samples.Transparent, HiddenAsNaN: true}

	got := deliver(t, h, request, 9, 0, 9, 255)

	if h.Type != dtype.Float32 {
		t.Fatalf("the type is %v, which has no NaN", h.Type)
	}
	grey := func(x int) float64 {
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(got[x*h.PixelBytes():])))
	}
	if !math.IsNaN(grey(0)) || grey(1) != 9 {
		t.Errorf("got %v and %v, want NaN and 9", grey(0), grey(1))
	}
}

func TestMaskBecomesNodataInsteadOfAlphaOnRequest(t *testing.T) {
	stored := samples.Plain(1, 8)
	stored.Masked = true

	for _, asNodata := range []bool{false, true} {
		h := rowHeader(1, stored)
		request := anySize
		request.Policy, request.MaskAsNodata = keeping, asNodata

		open(t, localFile(t, nil), h, request)

		if h.Alpha == asNodata || (h.Nodata != "") != asNodata {
			t.Errorf("as nodata %v: got alpha %v and the value %q", asNodata, h.Alpha, h.Nodata)
		}
	}
}

func TestFormulaGetsTheNamesThatLookLikeNumbers(t *testing.T) {
	for _, c := range []struct {
		names          []string
		given, mayVary bool
	}{
		{[]string{"red", "nir"}, false, false},
		{[]string{"B4", "B8"}, true, false},      // a formula could take them for positions
		{[]string{"SR_B4", "SR_B8"}, true, true}, // they only serve a notice
	} {
		h := rowHeader(1, samples.Plain(2, 8))
		nameBands(h, c.names...)

		deliver(t, h, source.Request{Policy: keeping, Needs: &formula.Uses{Bands: []int{1}}}, 1, 2)

		if slices.Equal(h.AllNames, c.names) != c.given || h.NamesMayVary != c.mayVary {
			t.Errorf("%+v: got the names %q, which may vary: %v", c, h.AllNames, h.NamesMayVary)
		}
	}
}

func TestLossyResultRecordsThatAMapLosesItsClasses(t *testing.T) {
	stored := samples.Plain(1, 8)
	stored.Palette = redAndBlue

	for _, lossy := range []bool{false, true} {
		h := rowHeader(1, stored)
		h.Meta.Geo = gdalItems("")

		got := deliver(t, h, source.Request{Policy: samples.Policy{Holds: samples.Capacity{Lossy: lossy}}}, 1)

		if !bytes.Equal(got, []byte{0, 0, 255}) || (len(h.Meta.Rest) > 0) != lossy {
			t.Errorf("lossy %v: got the colour %v and the parts %v", lossy, got, h.Meta.Rest)
		}
	}
}
