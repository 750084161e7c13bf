package ebcot

import (
	"errors"
	"image"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/testutil/testsample"
)

// The tests of package jpeg2000 compare the coefficients of valid blocks with those of OpenJPEG.

// noise returns random bytes, often with many 0xFF or many zeros, and seldom with a marker.
func noise(rng *rand.Rand, n int) []byte {
	data := make([]byte, n)
	common, share := byte(-rng.IntN(2)), rng.IntN(4)
	for i := range data {
		data[i] = byte(rng.Uint32())
		if rng.IntN(4) < share {
			data[i] = common
		}
		if i > 0 && data[i-1] == 0xFF && rng.IntN(500) > 0 {
			data[i] %= 0x90
		}
	}
	return data
}

func randomBlock(rng *rand.Rand) *Block {
	across := 2 + rng.IntN(9)
	b := &Block{
		Width: 1 << across, Height: 4096 >> across, Band: Band(rng.IntN(4)), Style: Style(rng.IntN(64)),
		Planes: rng.IntN(MaxPlanes + 1), Shift: rng.IntN(2) * rng.IntN(40),
	}
	if rng.IntN(4) > 0 {
		b.Width, b.Height = 1+rng.IntN(b.Width), 1+rng.IntN(b.Height)
	}
	for pass, end := 0, rng.IntN(40); pass < end; {
		n := min(end-pass, b.Style.SegmentPasses(pass))
		b.Segments = append(b.Segments, Segment{noise(rng, rng.IntN(1<<rng.IntN(12))), n})
		pass += n
	}
	return b
}

func TestAllPathsAndPartsAgree(t *testing.T) {
	best := useAVX2
	defer func() { useAVX2 = best }()
	rounds, rng := testsample.Rounds(t, 400)
	var used Decoder
	for round := range rounds {
		b := randomBlock(rng)
		whole := image.Rect(0, 0, b.Width, b.Height)
		ints, floats := make([]int32, 4096), make([]float32, 4096)
		var fresh Decoder
		useAVX2 = false
		want := fresh.Decode(b)
		fresh.Ints(ints, b.Width, whole)
		fresh.Floats(floats, b.Width, whole, 0.3)

		useAVX2 = best
		if err := used.Decode(b); err != want {
			t.Fatalf("round %d: got %v, want %v", round, err, want)
		}
		crop := image.Rect(rng.IntN(b.Width), rng.IntN(b.Height), 1+rng.IntN(b.Width), 1+rng.IntN(b.Height))
		for _, part := range []image.Rectangle{whole, crop} {
			w, h := part.Dx(), part.Dy()
			gotInts, gotFloats := make([]int32, w*h), make([]float32, w*h)
			used.Ints(gotInts, w, part)
			used.Floats(gotFloats, w, part, 0.3)
			for y := range h {
				at := (part.Min.Y+y)*b.Width + part.Min.X
				if !slices.Equal(gotInts[y*w:][:w], ints[at:][:w]) || !slices.Equal(gotFloats[y*w:][:w], floats[at:][:w]) {
					t.Fatalf("round %d: row %d of %v differs in %v, style %#x", round, y, part, whole, b.Style)
				}
			}
		}
	}
}

// The coefficients without a shift are those that OpenJPEG 2.5 decodes from this block.
func TestRegionOfInterest(t *testing.T) {
	data := []byte{0x01, 0x8F, 0x0D, 0xC8, 0x75, 0xF8}
	for shift, want := range map[int][]int32{
		0: {-26, -22, -30, -32, -18},
		5: {-26, -22, -30, -1, -18}, // only 32 belongs to the region of interest
	} {
		var d Decoder
		err := d.Decode(&Block{Width: 1, Height: 5, Planes: 6, Shift: shift, Segments: []Segment{{data, 16}}})
		got := make([]int32, 5)
		d.Ints(got, 1, image.Rect(0, 0, 1, 5))
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("shift %d: got %v, %v; want %v", shift, got, err, want)
		}
	}
}

func TestUnstuffEqualsOneLongSum(t *testing.T) {
	rounds, rng := testsample.Rounds(t, 500)
	var m mq
	for range rounds {
		data := noise(rng, rng.IntN(40))
		m.unstuff(data, false)
		got, want, n := new(big.Int), new(big.Int), 32*len(m.words)
		for _, word := range m.words {
			got.Lsh(got, 32).Add(got, big.NewInt(int64(word)))
		}
		left := n
		for i, b := range data {
			if i > 0 && data[i-1] == 0xFF {
				if b > 0x8F {
					break
				}
				left++
			}
			left -= 8
			want.Add(want, new(big.Int).Lsh(big.NewInt(int64(b)), uint(left)))
		}
		want.Add(want, new(big.Int).Lsh(big.NewInt(1), uint(left))).Sub(want, big.NewInt(1))
		if want.SetBit(want, n, 0).Cmp(got) != 0 {
			t.Fatalf("%x: got %x, want %x", data, got, want)
		}
	}
}

func TestLimits(t *testing.T) {
	endless := []Segment{{nil, 1 << 30}, {nil, 1 << 30}}
	for _, c := range []struct {
		block Block
		want  error
	}{
		{Block{Width: 64, Height: 65}, ErrSize},
		{Block{Width: 2048, Height: 1}, ErrSize},
		{Block{Width: 4, Height: 4, Planes: MaxPlanes + 1, Segments: endless}, ErrPlanes},
		{Block{Width: 4, Height: 4, Planes: MaxPlanes, Segments: endless}, nil},
		{Block{Width: 4, Height: 4, Planes: -3, Segments: endless}, nil},
		{Block{Width: 4, Height: 4, Planes: 8, Style: SegmentSymbols, Segments: endless}, ErrSymbol},
	} {
		if err := new(Decoder).Decode(&c.block); !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v, want %v", c.block, err, c.want)
		}
	}
}
