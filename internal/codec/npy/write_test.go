package npy

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/kernels/dtype"
)

// For any order of axes and planes, and any size of blocks, each sample lies where its indexes say. InOrder is true only
// if the pieces are that file.
func TestReorder(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 400 {
		p := Plane{Rows: pyramid.Rows{Size: pyramid.Size{Width: 1 + random.IntN(4), Height: 1 + random.IntN(4)}, Bands: 1 + random.IntN(3)}}
		p.Type = []dtype.Type{dtype.Uint8, dtype.Uint16, dtype.Float32, dtype.Float64}[i%4]
		times, depths, channels, most := 1+random.IntN(2), 1+random.IntN(3), 1+random.IntN(2), 1+random.IntN(300)
		if i%100 == 3 { // several chunks, and long rows
			p.Width, p.Height, p.Bands, times, depths, most = 9000, 9, 2, 1, 1, 100_000
		}
		for _, d := range random.Perm(len(letters)) {
			if i%5 > 0 && (d == alongY || d == alongX || random.IntN(4) > 0) {
				p.Axes += letters[d : d+1]
			}
		}
		planes := metadata.Planes{T: metadata.Axis{Size: times}, Z: metadata.Axis{Size: depths}}
		for _, n := range random.Perm(times * depths * channels) {
			planes.Places = append(planes.Places, metadata.Place{T: n % times, Z: n / times % depths, C: n / times / depths})
		}
		a, size := NewArray(p, planes), p.Type.Bytes()
		stride, want := a.strides(a.length), make([]byte, len(planes.Places)*p.Height*p.rowBytes())
		var pieces, got []byte
		for _, at := range planes.Places {
			samples := make([]byte, p.Height*p.rowBytes())
			_, _ = rand.NewChaCha8([32]byte{byte(at.T), byte(at.Z), byte(at.C)}).Read(samples) // it cannot fail
			for n := range len(samples) / size {
				y, x, c := n/p.Bands/p.Width, n/p.Bands%p.Width, at.C*p.Bands+n%p.Bands
				copy(want[(at.T*stride[alongT]+at.Z*stride[alongZ]+y*stride[alongY]+x*stride[alongX]+c*stride[alongC])*size:][:size], samples[n*size:])
			}
			for rows := range slices.Chunk(slices.Collect(slices.Chunk(samples, p.rowBytes())), p.chunkRows()) {
				pieces, _ = p.Encode(pieces, []uint32{0}, pyramid.Chunk{}, rows) // it cannot fail
			}
		}
		err := a.reorder(bytes.NewReader(pieces), most, func(b []byte) error {
			got = append(got, b...)
			return nil
		})
		if err != nil || !bytes.Equal(got, want) || a.InOrder() && !bytes.Equal(pieces, want) {
			t.Fatalf("%+v, %+v, blocks of %d: other bytes, or %v", p, planes, most, err)
		}
	}
}
