package formats

import (
	"fmt"
	"slices"

	"halorun/internal/raster"
	"halorun/kernels/dtype"
)

// The rows of a PFM go from bottom to top. Each segment has its rows in that order, and the joiner fills the
// file from its end.
var pfmEncoding = raster.Encoding{
	Codec: "halorun/pnm", Doc: "grey or RGB of float32, little-endian", Types: []dtype.Type{dtype.Float32},
	Encoder: func(o raster.Output) raster.Encoder { return pfmEncoder{wholeEncoder{o}} },
	Joiner: func(o raster.Output, _ raster.Encoder, to raster.Destination) raster.Joiner {
		header := fmt.Appendf(nil, "P%c\n%d %d\n-1.0\n", map[int]byte{1: 'f', 3: 'F'}[o.Channels], o.Width, o.Height)
		size := int64(len(header)) + int64(o.Height)*int64(o.Width*o.PixelBytes())
		return anyOrder(o, to, func(f placer) raster.Joiner { return &pfmJoiner{plainJoiner{f, header}, f, size} })
	},
}

type pfmEncoder struct{ wholeEncoder }

// Encode implements Encoder.
func (pfmEncoder) Encode(dst []byte, _ int, rows [][]byte) ([]byte, error) {
	for _, row := range slices.Backward(rows) {
		dst = append(dst, row...)
	}
	return dst, nil
}

type pfmJoiner struct {
	plainJoiner
	file placer
	end  int64 // of the next segment
}

func (j *pfmJoiner) WriteSegment(b []byte) error {
	j.end -= int64(len(b))
	_, err := j.file.WriteAt(b, j.end)
	return err
}
