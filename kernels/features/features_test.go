package features

import (
	"bytes"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/testutil/testscene"
	"halorun/kernels/simd"
)

// plainly returns what do returns without assembly.
func plainly[T any](do func() T) T {
	defer func(before simd.Path) { path = before }(path)
	path = simd.Go
	return do()
}

func scene() *Features {
	p := testscene.New(1, 1)
	return Extract(p.Width, p.Height, 3, p.Samples)
}

// All processors give these features. If they change on purpose, Name must change, too.
func TestName(t *testing.T) {
	if sum := crc32.ChecksumIEEE(scene().Encode()); sum != 0xd8a1ff41 || Name != "keypoints-gradients-colours-1" {
		t.Errorf("%s has the checksum %#x", Name, sum)
	}
}

// Images of any shape have features, which do not depend on the path and survive encoding.
func TestAnyImage(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		width, height, channels := rapid.IntRange(1, 300).Draw(r, "width"), rapid.IntRange(1, 300).Draw(r, "height"), 1+2*rapid.IntRange(0, 1).Draw(r, "colour")
		samples := make([]byte, width*height*channels)
		rand.NewChaCha8([32]byte{rapid.Byte().Draw(r, "seed")}).Read(samples)
		extract := func() *Features { return Extract(width, height, channels, samples) }
		f := extract()
		if again, err := Decode(plainly(extract).Encode()); err != nil || !reflect.DeepEqual(again, f) {
			r.Fatal("the features differ", err)
		}
		if d, err := DecodeDetail(f.EncodeDetail()); err != nil || !reflect.DeepEqual(d.Keypoints, f.Keypoints[:min(len(f.Keypoints), detailKeypoints)]) {
			r.Fatal("the detail differs", err)
		}
	})
}

func TestComparisons(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for n := range 140 {
		rows, all := make([]int8, 4*(n+3)), make([]Bits, n)
		for i := range rows {
			rows[i] = []int8{-127, 127, int8(rng.IntN(255) - 127)}[rng.IntN(3)]
		}
		for i := range all {
			all[i] = Bits{rng.Uint64(), rng.Uint64()}
		}
		compare := func() any {
			var dots [4]int32
			Dots(dots[:], rows[:n], rows, n+3)
			i, distance := Bits{12345, 1 << 63}.Nearest(all)
			return [3]any{dots, i, distance}
		}
		if got, want := compare(), plainly(compare); got != want {
			t.Errorf("%d: %v, want %v", n, got, want)
		}
	}
}

func TestAngle(t *testing.T) {
	for want := range 256 {
		sin, cos := math.Sincos(float64(want) * math.Pi / 128)
		if got := angle(int(1000*cos), int(1000*sin)); got != byte(want) {
			t.Errorf("%d, want %d", got, want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(scene().Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if f, err := Decode(b); err == nil && !bytes.HasPrefix(b, f.Encode()) {
			t.Error("other bytes")
		}
	})
}

func BenchmarkExtract(b *testing.B) {
	p := testscene.New(1, 1)
	for b.Loop() {
		Extract(p.Width, p.Height, 3, p.Samples)
	}
}
