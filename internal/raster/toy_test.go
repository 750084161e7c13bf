package raster

import (
	"io"

	"halorun/internal/raster/source"
	"halorun/internal/samples"
)

// This file adds a format, and nothing else knows about it: "TOY", the width, the height and the channels
// in a byte each, and then the rows. TestToyJob uses it.
var _ = Register(Format{
	Name: "toy", Title: "Toy", Extensions: []string{"toy"}, Order: 999,
	Reads: Decoding{
		Code:      Code{Codec: "toy", Doc: "all"},
		Recognise: beginsWith("TOY"),
		Parse: func(src *io.SectionReader, _ Options) (*source.Header, error) {
			var b [6]byte
			if _, err := src.ReadAt(b[:], 0); err != nil {
				return nil, source.Damaged("toy", err)
			}
			h := source.NewHeader(int(b[3]), int(b[4]), samples.Plain(int(b[5]), 8))
			return h, h.SetRows(int64(len(b)), src.Size())
		},
	},
	Writes: Encoding{
		Code: Code{Codec: "toy", Doc: "all"}, MaxSide: 255,
		Header: func(o Output) ([]byte, bool) {
			return append([]byte("TOY"), byte(o.Width), byte(o.Height), byte(o.Channels)), true
		},
	},
})
