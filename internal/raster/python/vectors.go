package python

import (
	"cmp"
	"io"

	"halorun/internal/raster/polygons"
	"halorun/internal/storage"
	"halorun/internal/worker"
)

// LoadVectors returns the polygons of a vector file, which Python converts to GeoJSON. The reader
// must come from worker.Reader.ForVectors.
func LoadVectors(in storage.File, name string, reader *worker.Reader) (*polygons.Set, error) {
	a, err := reader.Open(in.Context, name)
	if err != nil {
		return nil, err
	}
	size := int64(a.Levels[0].Shape[0])
	read := func(b []byte, at int) error { return reader.ReadBytes(in.Context, name, at, b) }
	set, err := polygons.Parse(io.NewSectionReader(readerAt(read), 0, size), size)
	if err == nil {
		set.CRS = cmp.Or(a.CRS, polygons.UnknownCRS)
	}
	return set, err
}

type readerAt func(b []byte, at int) error

func (read readerAt) ReadAt(b []byte, at int64) (int, error) {
	if err := read(b, int(at)); err != nil {
		return 0, err
	}
	return len(b), nil
}
