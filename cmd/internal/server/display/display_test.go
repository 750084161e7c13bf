package display

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
)

// rowOf returns the only band of one row.
func rowOf(t dtype.Type, values ...float64) Samples {
	s := Samples{Rows: [][]byte{make([]byte, len(values)*t.Bytes())}, Count: 1}
	s.Type = t
	for i, v := range values {
		t.Set(s.Rows[0], i, v)
	}
	return s
}

// Channels together are the sum of each alone, whatever the type that holds their samples.
func TestMixAddsChannels(t *testing.T) {
	random := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	channels, err := Parse("1:ff8000:10:100,2:viridis:0:127,3:0040ff:-50:77")
	if err != nil {
		t.Fatal(err)
	}
	const width = 99
	values, want := make([][]float64, len(channels)), make([]byte, 3*width)
	for i, c := range channels {
		for range width {
			values[i] = append(values[i], float64(random.IntN(128)))
		}
		for at, v := range Mix([]Layer{{c, rowOf(dtype.Uint8, values[i]...)}}).Rows[0] {
			want[at] += min(v, math.MaxUint8-want[at])
		}
	}
	for _, kind := range []dtype.Type{dtype.Uint8, dtype.Int16, dtype.Uint32, dtype.Float32, dtype.Float64} {
		var layers []Layer
		for i, c := range channels {
			layers = append(layers, Layer{c, rowOf(kind, values[i]...)})
		}
		if got := Mix(layers).Rows[0]; !slices.Equal(got, want) {
			t.Errorf("%v: got %v, want %v", kind, got, want)
		}
	}
}

func TestOnlyPixelsWithoutAnySampleAreTransparent(t *testing.T) {
	red, green := rowOf(dtype.Float32, 255, 255, math.NaN(), 0), rowOf(dtype.Float32, 255, 7, math.NaN(), 0)
	red.Nodata, green.Nodata = "255", "255"
	all := &Range{0, 255}
	row := Mix([]Layer{{Channel{1, Primaries[0], all}, red}, {Channel{2, Primaries[1], all}, green}}).Rows[0]
	if row[3] != 0 || !slices.Equal(row[4:], []byte{255, 7, 0, 255, 0, 0, 0, 0, 0, 0, 0, 255}) {
		t.Error(row)
	}
}

func TestParseRefuses(t *testing.T) {
	for _, text := range []string{
		"1", "0:ffffff", "1:fff", "1:ffffffx", "1:red", "1:hot:2", "1:hot:2:2", "1:hot:0:inf", "1:hot:nan:1", "1:hot,", "1:hot,1:jet",
	} {
		if _, err := Parse(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

// Twelve bits fill the screen's range, despite a hot pixel, missing samples, and a file that names all 16 bits.
func TestTwelveBitsAreNotBlack(t *testing.T) {
	if c := Describe([]metadata.Channel{{Window: [2]float64{0, 65535}}}, dtype.Uint16, false, false).Usual[0]; c.Range != nil {
		t.Errorf("the range is %v", c.Range)
	}
	values := append(slices.Repeat([]float64{60000}, 999), 65535)
	for v := range 4096 {
		values = append(values, float64(v))
	}
	s := rowOf(dtype.Uint16, values...)
	s.Nodata = "60000"
	sorted := Sorted(s)
	h, counted := NewHistogram(s.Type, sorted, Auto(s.Type, sorted)), 0
	for _, n := range h.Counts {
		counted += n
	}
	if counted != 4097 || h.Auto[0] > 50 || h.Auto[1] < 4000 || h.Auto[1] > 4095 || h.Span[0] != 0 || h.Span[1] > 32000 {
		t.Errorf("%d samples in %+v", counted, h)
	}
}

func TestNeighbouringLabelsDiffer(t *testing.T) {
	for _, step := range []uint64{1, 1 << 32} {
		seen := map[[3]byte]bool{labelColour(0): true}
		for i := range uint64(100) {
			seen[labelColour((i+1)*step)] = true
		}
		if len(seen) != 101 {
			t.Errorf("101 labels that are %d apart have %d colours", step, len(seen))
		}
	}
}
