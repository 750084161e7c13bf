package pyramid

import (
	"slices"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// Rows is a File of plain rows, after a header. It is also the Framer of a file in which such planes
// follow each other. A chunk is some whole rows.
type Rows struct {
	Size
	Bands int
	Type  dtype.Type
	Start string // the header; may be ""
}

// Layout implements Container.
func (r Rows) Layout() Layout {
	const chunkBytes = 1 << 20
	rows := min(max(1, chunkBytes/(r.Width*r.Bands*r.Type.Bytes())), r.Height)
	return Layout{Levels: []Size{r.Size}, Chunk: Size{Width: r.Width, Height: rows}, Pieces: 1}
}

// Encode implements Container.
func (Rows) Encode(dst []byte, sizes []uint32, _ Chunk, rows [][]byte) ([]byte, error) {
	all := rowbuf.Append(slices.Grow(dst, len(rows)*len(rows[0])), rows)
	sizes[0] = uint32(len(all) - len(dst))
	return all, nil
}

// Header implements File.
func (r Rows) Header([][]uint32) ([]byte, error) { return []byte(r.Start), nil }

// Frame implements Framer.
func (r Rows) Frame(func(int) [][]uint32) (Frame, error) { return Frame{Header: []byte(r.Start)}, nil }
