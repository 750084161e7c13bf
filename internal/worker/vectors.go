package worker

import (
	"context"
	_ "embed"
	"encoding/binary"
	"fmt"
	"slices"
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
	own, layers := r.ForVectors(""), []byte{0}
	return own != nil && own.ReadBytes(ctx, "layers\x00"+OwnName(form, file), 0, layers) == nil && layers[0] > 0
}

// ReadBytes fills dst with the bytes from an offset on. r must be a result of ForVectors.
func (r *Reader) ReadBytes(ctx context.Context, file string, at int, dst []byte) error {
	return r.Read(ctx, file, Part{Box: [][2]int{{at, at + len(dst)}}, Order: []int{0}}, dst)
}

// Project moves points from one CRS to another with the reader gdal. Those that have no place there become infinite.
func (r *Reader) Project(ctx context.Context, from, to string, points [][2]float64) error {
	for some := range slices.Chunk(points, 1<<14) {
		b, _ := binary.Append(nil, binary.LittleEndian, some) // their size is fixed
		// Messages show what follows the last slash.
		if err := r.ForVectors("").ReadBytes(ctx, fmt.Sprintf("project\x00%x\x00%s\x00%s\x00/polygons", b, from, to), 0, b); err != nil {
			return err
		}
		_, _ = binary.Decode(b, binary.LittleEndian, some)
	}
	return nil
}
