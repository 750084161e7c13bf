package display

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/kernels/dtype"
)

func TestTextHasAllDigits(t *testing.T) {
	bits := func(t dtype.Type, v uint64) Samples {
		s := rowOf(t, 0)
		binary.LittleEndian.PutUint64(s.Rows[0], v)
		return s
	}
	for want, s := range map[string]Samples{
		"-7": rowOf(dtype.Int16, -7), "0.1": rowOf(dtype.Float32, 0.1), "1e+20": rowOf(dtype.Float64, 1e20),
		"":           rowOf(dtype.Float32, math.NaN()),
		"1000000000": rowOf(dtype.Float64, 1e9), "18446744073709551615": bits(dtype.Uint64, math.MaxUint64),
		"9007199254740993": bits(dtype.Int64, 1<<53+1),
	} {
		if got := s.Text(0, 0); got != want {
			t.Errorf("%v: %q, want %q", s.Type, got, want)
		}
	}
}

func TestMissingSamplesDoNotCount(t *testing.T) {
	// Each pixel has a sample and alpha.
	s := rowOf(dtype.Float32, 5, 1, 99, 1, 98, 0, math.NaN(), 1, math.Inf(-1), 1, 7, 1, 0, 1)
	s.Count, s.Alpha, s.Nodata = 2, true, "99"
	if got := Sorted(Samples{}, s); !slices.Equal(got, []float64{0, 5, 7}) {
		t.Errorf("the valid samples are %v", got)
	}
	if x, _ := s.Brightest(); x != 5 {
		t.Errorf("pixel %d is the brightest", x)
	}
	for x, want := range []uint64{5, 0, 0, 0} {
		if got := s.ID(x, 0); got != want {
			t.Errorf("pixel %d has the label %d, want %d", x, got, want)
		}
	}

	bytes := rowOf(dtype.Uint8, 0, 1)
	bytes.Nodata = "-9999" // no byte has this value
	if got := Sorted(bytes); len(got) != 2 {
		t.Errorf("the valid bytes are %v", got)
	}
}

func TestDescribe(t *testing.T) {
	type bands = []metadata.Channel
	for _, c := range []struct {
		bands       bands
		kind        dtype.Type
		rgb, labels bool
		want        string // the usual channels
	}{
		{bands: make(bands, 1), want: "ffffff&[0 255]"},
		{bands: make(bands, 2), labels: true, kind: dtype.Uint32, want: "labels<nil>"},
		{bands: bands{{Window: Range{9, 255}}}, want: "ffffff&[9 255]"},
		{bands: bands{{Window: Range{9, 4095}}}, kind: dtype.Uint16, want: "ffffff&[9 4095]"},
		{bands: bands{{Window: Range{9, 9}}}, kind: dtype.Uint16, want: "ffffff<nil>"},
		{bands: bands{{Window: Range{math.Inf(-1), 9}}}, kind: dtype.Float32, want: "ffffff<nil>"},
		{bands: bands{{Name: "Green"}, {Name: "red"}}, kind: dtype.Uint16, want: "00ff00<nil> ff0000<nil>"},
		{bands: bands{{Name: "DAPI"}, {}}, kind: dtype.Uint16, want: "0000ff<nil> 00ff00<nil>"},
		{bands: bands{{Colour: "FFFFFF"}, {Colour: "FFFFFF"}}, kind: dtype.Uint16, want: "ff0000<nil> 00ff00<nil>"},
		{bands: make(bands, 5), kind: dtype.Uint16, want: "ff0000<nil> 00ff00<nil> 0000ff<nil>"},
		{bands: bands{{Colour: "ABCDEF"}, {}, {}, {}, {}}, kind: dtype.Uint16, want: "abcdef<nil> 00ff00<nil> 0000ff<nil> ff00ff<nil>"},
		{
			bands: bands{{Window: Range{5, 9}}, {Window: Range{1, 7}}, {Window: Range{2, 3}}}, rgb: true,
			want: "ff0000&[1 9] 00ff00&[1 9] 0000ff&[1 9]",
		},
		{bands: bands{{Window: Range{5, 9}}, {}, {}}, rgb: true, kind: dtype.Uint16, want: "ff0000<nil> 00ff00<nil> 0000ff<nil>"},
	} {
		var got []string
		for _, channel := range Describe(c.bands, c.kind, c.rgb, c.labels).Usual {
			got = append(got, fmt.Sprintf("%s%v", channel.Colour, channel.Range))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
	if got := fmt.Sprint(Image{RGB: true}.Sharing(3), Image{RGB: true}.Sharing(4), Image{}.Sharing(3)); got != "[1 2 3] [4] [3]" {
		t.Errorf("the ranges come from the bands %s", got)
	}
}

// More channels would overflow the sums of Mix.
func TestMostChannels(t *testing.T) {
	var items []string
	for band := range mostChannels + 1 {
		items = append(items, fmt.Sprint(band+1, ":ffffff:0:1"))
	}
	if _, err := Parse(strings.Join(items, ",")); err == nil {
		t.Error("one channel too many is accepted")
	}
	channels, err := Parse(strings.Join(items[1:], ","))
	if err != nil {
		t.Fatal(err)
	}
	var layers []Layer
	for _, c := range channels {
		layers = append(layers, Layer{c, rowOf(dtype.Uint8, 1, 0)})
	}
	if got := Mix(layers).Rows[0]; !slices.Equal(got, []byte{255, 0}) {
		t.Errorf("all channels add up to %v", got)
	}
}

func TestOnlyStoredColoursAreNatural(t *testing.T) {
	for show, want := range map[string]bool{
		"1:ff0000:0:255,2:00ff00:0:255,3:0000ff:0:255": true, "2:ff0000:0:255,1:00ff00:0:255,3:0000ff:0:255": false,
		"1:ff0000:0:255,2:00ff00:0:255,3:0000fe:0:255": false, "1:ff0000:0:255,2:00ff00:0:255,3:0000ff:0:254": false,
		"1:ff0000:0:255,2:00ff00:0:255": false, "1:ffffff:0:255": false,
	} {
		channels, _ := Parse(show)
		var layers []Layer
		for _, c := range channels {
			layers = append(layers, Layer{c, Samples{Count: 3}})
		}
		if AreNatural(layers) != want {
			t.Errorf("%s is natural: %v", show, !want)
		}
	}
}

func TestGreyWithAlphaIsNatural(t *testing.T) {
	s := Samples{Count: 2}
	s.Alpha = true
	if !AreNatural([]Layer{{Channel{1, White, &Range{0, 255}}, s}}) {
		t.Error("alpha counts as a band")
	}
}

func TestOutlinesArePalerThanFills(t *testing.T) {
	if overlayColour(1, true) == overlayColour(1, false) {
		t.Error("an outline has the colour of its fill")
	}
}

func TestNoLabelIsBlack(t *testing.T) {
	const id = 1<<32 + (1<<32 - 0x85ebca6b) // its two halves cancel
	if labelColour(id) == labelColour(0) {
		t.Error("the label looks like the background")
	}
}

func TestBinsOfAHistogram(t *testing.T) {
	for kind, want := range map[dtype.Type]string{dtype.Uint8: "[0 255] 128", dtype.Uint16: "[10 19] 10", dtype.Float32: "[10 19] 128"} {
		if h := NewHistogram(kind, []float64{10, 19}, Range{10, 19}); fmt.Sprint(h.Span, len(h.Counts)) != want {
			t.Errorf("%v: %d bins over %v", kind, len(h.Counts), h.Span)
		}
	}
	if stops := mapStops()["hot"]; len(stops) != 16 || stops[15] != "ffffff" {
		t.Errorf("the page gets the colours %v", stops)
	}
}

func TestOnlyNaNIsMissingWithoutNodata(t *testing.T) {
	row := Mix([]Layer{{Channel{1, White, &Range{0, 255}}, rowOf(dtype.Float32, 0, math.NaN())}}).Rows[0]
	if !slices.Equal(row, []byte{0, 255, 0, 0}) {
		t.Errorf("0 and NaN become %v", row)
	}
}
