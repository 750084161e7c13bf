package hevc

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
	"unsafe"

	"halorun/kernels/simd/simdtest"
)

// Whole pictures are compared with libheif in cmd/halorun-codec.

// fencedSamples returns random samples that inaccessible memory follows.
func fencedSamples(t *testing.T, rng *rand.Rand, n, depth int) []uint16 {
	s := unsafe.Slice((*uint16)(unsafe.Pointer(&simdtest.Fenced(t, 2*n, false)[0])), n)
	for i := range s {
		s[i] = uint16(rng.IntN(1<<depth) | rng.IntN(2)*(1<<depth-2)) // neighbours are often equal
	}
	return s
}

// onBothPaths runs f with vectors, and then without.
func onBothPaths(t *testing.T, f func(path int)) {
	if !vectors {
		t.Skip("the test compares AVX2 with plain Go, and AVX2 is not in use") // because both paths would be the same
	}
	f(0)
	vectors = false
	f(1)
	vectors = true
}

func TestTransformPaths(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range 200 {
		kind := i % len(bases)
		n, d := 2<<max(kind, 1), &decoder{Image: new(Image)}
		d.Depth = 8 + rng.IntN(3)
		stride, columns, rows, most := n+rng.IntN(9), 1+rng.IntN(n/2), 1+rng.IntN(n/2), 1<<rng.IntN(16)
		var coefficients pairs
		for range 1 + rng.IntN(n*n) {
			coefficients[rng.IntN(rows)][rng.IntN(2*columns)][rng.IntN(2)] = int16(rng.IntN(2*most) - most)
		}
		block := fencedSamples(t, rng, (n-1)*stride+n, d.Depth)
		got := [2][]uint16{block, slices.Clone(block)}
		onBothPaths(t, func(path int) {
			d.coefficients = coefficients
			d.transform(got[path], stride, &bases[kind], n, columns, rows)
			if d.coefficients != (pairs{}) {
				t.Fatalf("path %d leaves coefficients", path)
			}
		})
		if !slices.Equal(got[0], got[1]) {
			t.Fatalf("the paths differ for transform %d of %d×%d pairs", kind, columns, rows)
		}
	}
}

func TestRowPaths(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for n := 1; n < 100; n++ {
		f := Format{Depth: 8 + rng.IntN(3), ShiftX: rng.IntN(2)}
		m, room := NewMatrix([]int{1, 2, 6, 9}[rng.IntN(4)], rng.IntN(2) == 0, f.Depth), (n+7)&^7
		luma, blue, red := fencedSamples(t, rng, room, f.Depth), fencedSamples(t, rng, room, f.Depth), fencedSamples(t, rng, room, f.Depth)
		src := fencedSamples(t, rng, n+2, f.Depth)
		var rgb [2][]byte
		var rows [2][]uint16
		onBothPaths(t, func(path int) {
			rgb[path], rows[path] = simdtest.Fenced(t, 3*room+4, false), fencedSamples(t, rng, n, f.Depth)
			m.convert(rgb[path], luma, blue, red, n, &f)
			copy(rows[path], src[1:])
			addEdgeOffsets(rows[path], src, 1, &[8]int8{7, 2, 0, -3, -31}, 1<<f.Depth-1)
		})
		if !bytes.Equal(rgb[0][:3*n], rgb[1][:3*n]) || !slices.Equal(rows[0], rows[1]) {
			t.Fatalf("the paths differ for %d samples", n)
		}
	}
}
