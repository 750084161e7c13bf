package raster

import (
	"halorun/internal/codec/pyramid"
	"halorun/internal/raster/cascade"
)

// NoImage is the format of a job whose only result is a table. It holds any samples and planes, so that they are read
// as they are. Its file has no bytes. Users cannot choose it, and Formats leaves it out.
const NoImage = "table"

var noImage = Format{Name: NoImage, Title: "a table", Writes: Encoding{
	Code: Code{Codec: "halorun/table"}, Types: AllTypes, AnyBands: true, Alpha: true,
	Container: func(o Output) (pyramid.Container, error) { return emptyFile{o.Width, o.Height}, nil },
	Stack: func(_ Output, planes *cascade.Planes) error {
		planes.File = emptyFile{}
		return nil
	},
}}

// emptyFile is the container of NoImage. A plane is one chunk.
type emptyFile pyramid.Size

func (f emptyFile) Layout() pyramid.Layout {
	chunk := pyramid.Size{Width: f.Width, Height: max(4, f.Height+f.Height%2)}
	return pyramid.Layout{Levels: []pyramid.Size{pyramid.Size(f)}, Chunk: chunk, Pieces: 1}
}

func (emptyFile) Encode(dst []byte, sizes []uint32, _ pyramid.Chunk, _ [][]byte) ([]byte, error) {
	clear(sizes)
	return dst, nil
}

func (emptyFile) Header([][]uint32) ([]byte, error) { return nil, nil }

func (emptyFile) Frame(func(int) [][]uint32) (pyramid.Frame, error) { return pyramid.Frame{}, nil }
