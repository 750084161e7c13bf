package raster

import "halorun/internal/codec/alpha"

// alphaSamples says which sample of a pixel is alpha, and what becomes of it. Samples are unsigned
// and have one or two bytes, the most significant first.
type alphaSamples struct {
	alpha.Use
	at   int    // the sample, from 0
	most uint32 // opaque
}

// channels returns how many samples of a pixel are delivered.
func (f sampleFormat) channels() int {
	if f.alpha == nil {
		return len(f.pick)
	}
	return f.alpha.Channels(len(f.pick))
}

// plainAlpha reports whether rows with alpha can be used as they are stored.
func (f sampleFormat) plainAlpha() bool {
	a := f.alpha
	f.pick, f.alpha = append(f.pick[:len(f.pick):len(f.pick)], a.at), nil
	return a.Keep && a.most == 255 && f.plain()
}

// alphaConversion returns the conversion of rows whose alpha is kept or flattened. Colours are
// converted as without alpha. Alpha is stretched, so that the format's largest sample is opaque.
func (f sampleFormat) alphaConversion() *conversion {
	a, size := f.alpha, f.kind.bytes
	sample := func(pixel []byte, i int) uint32 {
		if size == 1 {
			return uint32(pixel[i])
		}
		return uint32(pixel[2*i])<<8 | uint32(pixel[2*i+1])
	}
	most, shift := uint32(255), 0
	if size == 2 && f.scale == nil {
		most, shift = 65535, 8
	}
	reduce := func(v uint32) byte { return byte(v >> shift) }
	var table []byte
	if f.scale != nil || f.white {
		table = f.table()
	}
	n := f.channels()
	return &conversion{pixels: 1, bytes: f.pixelBytes(), channels: n, apply: func(dst, src []byte) {
		var colours [3]uint32
		for ; len(dst) >= n; dst, src = dst[n:], src[f.pixelBytes():] {
			for i, p := range f.pick {
				v := sample(src, p)
				if table != nil {
					if size == 2 {
						v = v>>8 | v&255<<8 // the table expects little-endian samples
					}
					v = uint32(table[v])
				}
				colours[i] = v
			}
			opacity := min(sample(src, a.at), a.most)
			if a.most != most {
				opacity = (opacity*most + a.most/2) / a.most
			}
			a.Pixel(dst[:n], colours[:len(f.pick)], opacity, most, reduce)
		}
	}}
}
