package raster

import (
	"halorun/internal/raster/mosaic"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

// Members opens the sources of a mosaic. It implements mosaic.Formats, apart from HasChunks.
type Members struct{}

// Parse reads the header of the first page. The caller must call its second result at the end.
func (Members) Parse(in storage.File, request Request, parent *mosaic.Parent) (*source.Header, func(), error) {
	o := Options{Request: request, Page: 1, Mosaic: parent}
	o.unpacked = unpackedFor(in, o)
	f, err := Identify(in, o)
	if err != nil {
		return nil, o.unpacked.Close, err
	}
	o.File = f.Source()
	h, err := f.Reads.Parse(f.Content, o)
	if err == nil {
		h.File, h.Format = o.File, f.Name
	}
	return h, o.unpacked.Close, err
}

// Open returns the source of a header, without its metadata.
func (Members) Open(h *source.Header, request Request) (source.Source, error) {
	if !Named(h.Format).Data { // GDAL ignores orientations, but not the order of an array
		h.Orientation = 1
	}
	o := Options{Request: request, Strip: true}
	s, err := o.complete(h.File.Open(h, request))
	if err != nil {
		return nil, err
	}
	return source.Checked(s, ""), nil
}
