package worker

import (
	"context"
	_ "embed"
	"encoding/binary"
	"encoding/json"
	"fmt"
)

//go:embed readers/vectors.py
var vectorsScript []byte

// ForVectors returns a Reader whose arrays are the bytes of a file's features as GeoJSON. It returns nil unless r is
// the reader gdal. r may be nil.
func (r *Reader) ForVectors(form string) *Reader {
	if r == nil || r.Name != "gdal" {
		return nil
	}
	own := *r
	own.Source, own.Form = vectorsScript, form
	return &own
}

// FindsVectors reports whether r is the reader gdal, and finds features but no image in a file.
func (r *Reader) FindsVectors(ctx context.Context, form, file string) bool {
	own, layers := r.ForVectors("layers\x00"+OwnName(form, FileMark)), []byte{0}
	return own != nil && own.ReadBytes(ctx, file, 0, layers) == nil && layers[0] > 0
}

// ReadBytes fills dst with the bytes from an offset on. r must be a result of ForVectors.
func (r *Reader) ReadBytes(ctx context.Context, file string, at int, dst []byte) error {
	return r.Read(ctx, file, Part{Box: [][2]int{{at, at + len(dst)}}, Order: []int{0}}, dst)
}

// Window is the part of the globe around a grid, with its CRS and the precision that its pixels
// need. It is coarse, so neighbouring grids often have the same.
type Window string

// WindowOf returns the Window of a grid.
func (r *Reader) WindowOf(ctx context.Context, grid Warp) (Window, error) {
	text, _ := json.Marshal(grid) // a geotransform is finite
	window, err := r.answer(ctx, "window\x00"+string(text))
	return Window(window), err
}

// Project moves rings, which consist of polygons.Corner, from a CRS to that of a window. It cuts
// off what lies beyond the window, and adds corners where edges bend.
func (r *Reader) Project(ctx context.Context, from string, to Window, rings [][3]float64) ([][3]float64, error) {
	b, _ := binary.Append(nil, binary.LittleEndian, rings) // their size is fixed
	b, err := r.answer(ctx, fmt.Sprintf("project\x00%x\x00%s\x00%s", b, from, to))
	if err != nil {
		return nil, err
	}
	moved := make([][3]float64, len(b)/(3*8))
	_, err = binary.Decode(b, binary.LittleEndian, moved)
	return moved, err
}

// answer returns all bytes with which vectors.py answers a question.
func (r *Reader) answer(ctx context.Context, question string) ([]byte, error) {
	own := r.ForVectors("")
	question += "\x00/polygons" // messages show what follows the last slash
	a, err := own.Open(ctx, question)
	if err != nil {
		return nil, err
	}
	b := make([]byte, a.Levels[0].Shape[0])
	return b, own.ReadBytes(ctx, question, 0, b)
}

// PartnerFiles is Behind for a partner, which has a Form and may have polygons.
func (r *Reader) PartnerFiles(ctx context.Context, form, file string) ([]string, error) {
	own := *r
	own.Form = form
	if r.FindsVectors(ctx, form, file) {
		own = *r.ForVectors("files\x00" + OwnName(form, FileMark))
	}
	return own.Behind(ctx, file)
}
