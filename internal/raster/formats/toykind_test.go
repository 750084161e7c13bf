package formats

import (
	"iter"

	"halorun/internal/codec/pyramid"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/kernels"
)

// This file adds a kind of output, and nothing else knows about it: OUTPUT is a folder, which gets
// the file NAME_0_Y.row for each row. TestToyKind uses it.
var _ = raster.Register(raster.Format{
	Name: "row", Title: "Rows", Extensions: []string{"row"}, Order: 998,
	Writes: raster.Encoding{Code: raster.Code{Codec: "toy", Doc: "a file for each row"}},
	Kind: raster.OutputKind{
		Pieces: func(o raster.Output) (pyramid.Container, error) { return rowFiles{o.Width, o.Height}, nil },
		Folder: &raster.LooseFolder,
		Areas:  func(o raster.Output) iter.Seq[kernels.Area] { return rowFiles{o.Width, o.Height}.areas },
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
	return storage.Loose + "/" + raster.PatchEntry(0, c.Row)
}

func (rowFiles) Metadata(pyramid.ReadFile) ([]pyramid.Entry, error) {
	return []pyramid.Entry{{Name: raster.LooseFolder.Roots[0]}}, nil
}

func (f rowFiles) areas(yield func(kernels.Area) bool) {
	for y := range f.Height {
		if !yield(kernels.Area{Rows: kernels.Rows{Lo: y, Hi: y + 1}, Columns: kernels.Rows{Hi: f.Width}}) {
			return
		}
	}
}
