package raster

import (
	"iter"

	"halorun/internal/codec/pyramid"
	"halorun/internal/storage"
	"halorun/kernels"
)

// This file adds a kind of output, and nothing else knows about it: OUTPUT is a folder, which gets
// the file NAME_0_Y.row for each row. TestToyKind uses it.
var _ = Register(Format{
	Name: "row", Title: "Rows", Extensions: []string{"row"}, Order: 998,
	Writes: Encoding{Code: Code{Codec: "toy", Doc: "a file for each row"}},
	Kind: OutputKind{
		Pieces: func(o Output) (pyramid.Container, error) { return rowFiles{o.Width, o.Height}, nil },
		Folder: &LooseFolder,
		Areas:  func(o Output) iter.Seq[kernels.Area] { return rowFiles{o.Width, o.Height}.areas },
	},
})

// rowFiles is a pyramid.Folder.
type rowFiles pyramid.Size

func (f rowFiles) Layout() pyramid.Layout {
	return pyramid.Layout{Levels: []pyramid.Size{pyramid.Size(f)}, Chunk: pyramid.Size{Width: f.Width, Height: 1}, Pieces: 1}
}

func (rowFiles) Encode(dst []byte, sizes []uint32, _ pyramid.Chunk, rows [][]byte) ([]byte, error) {
	sizes[0] = uint32(len(rows[0]))
	return append(dst, rows[0]...), nil
}

func (rowFiles) Name(c pyramid.Chunk, _ int) string {
	return storage.Loose + "/" + PatchEntry(0, c.Row)
}

func (rowFiles) Metadata(pyramid.ReadFile) ([]pyramid.Entry, error) {
	return []pyramid.Entry{{Name: LooseFolder.Roots[0]}}, nil
}

func (f rowFiles) areas(yield func(kernels.Area) bool) {
	for y := range f.Height {
		if !yield(kernels.Area{Rows: kernels.Rows{Lo: y, Hi: y + 1}, Columns: kernels.Rows{Hi: f.Width}}) {
			return
		}
	}
}
