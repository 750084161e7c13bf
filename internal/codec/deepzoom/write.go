package deepzoom

import (
	"bytes"
	"sync"

	"halorun/internal/codec/jpeg"
	"halorun/internal/codec/png"
	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// Output describes an image of 8 bits to be written.
type Output struct {
	pyramid.Size
	Scheme   Scheme
	Channels int  // 1 or 3, and alpha
	Alpha    bool // needs PNG, except in a web map
	// Only a web map has these. Unless Background is nil, it is the RGB behind transparent and missing pixels.
	Nodata     dtype.Nodata
	Background []byte
	Block      int // the side of a tile without its overlap; 0 for the default
	PNG        bool
	Level      int // of PNG's compression
	Quality    int // of JPEG, like Fineness
	Fineness   *metadata.Fineness
}

// Scheme says how tiles are laid out, named and described: DZI, IIIF or XYZ.
type Scheme interface {
	layout(Output) pyramid.Layout
	name(*Writer, pyramid.Chunk) string
	metadata(*Writer, pyramid.ReadFile) ([]pyramid.Entry, error)
}

// Writer is the pyramid.Folder for an Output.
type Writer struct {
	Output
	layout   pyramid.Layout
	encoders sync.Map // of tileEncoder, by tileForm
}

// NewWriter returns the Writer for o.
func NewWriter(o Output) *Writer { return &Writer{Output: o, layout: o.Scheme.layout(o)} }

// Layout implements pyramid.Container.
func (w *Writer) Layout() pyramid.Layout { return w.layout }

// Name implements pyramid.Folder.
func (w *Writer) Name(b pyramid.Chunk, _ int) string { return w.Scheme.name(w, b) }

// Metadata implements pyramid.Folder.
func (w *Writer) Metadata(read pyramid.ReadFile) ([]pyramid.Entry, error) {
	return w.Scheme.metadata(w, read)
}

// extension returns that of the tiles, given the one for JPEG.
func (o Output) extension(jpeg string) string {
	if o.PNG {
		return "png"
	}
	return jpeg
}

// Encode implements pyramid.Container.
func (w *Writer) Encode(dst []byte, sizes []uint32, _ pyramid.Chunk, rows [][]byte) ([]byte, error) {
	start, form := len(dst), w.formOf(rows, len(rows))
	if w.layout.Margins != nil {
		pixels, alpha := w.mapTile(rows)
		if pixels == nil {
			sizes[0] = 0
			return dst, nil
		}
		rows, form.alpha = rowbuf.In(pixels, pyramid.MapTile, len(pixels)/pyramid.MapTile), alpha
		form.channels = len(rows[0]) / pyramid.MapTile
	}
	dst, err := w.encode(form, dst, 0, rows)
	sizes[0] = uint32(len(dst) - start)
	return dst, err
}

// BandRows implements pyramid.Banded.
func (w *Writer) BandRows() int {
	if w.PNG || w.layout.Margins != nil {
		return 0
	}
	return jpeg.MostSegmentRows
}

// EncodeBand implements pyramid.Banded.
func (w *Writer) EncodeBand(chunk []byte, height, y int, rows [][]byte) ([]byte, error) {
	return w.encode(w.formOf(rows, height), chunk, y, rows)
}

// tileForm is all that an encoder depends on.
type tileForm struct {
	pyramid.Size
	channels int
	alpha    bool
}

func (w *Writer) formOf(rows [][]byte, height int) tileForm {
	return tileForm{pyramid.Size{Width: len(rows[0]) / w.Channels, Height: height}, w.Channels, w.Alpha}
}

// tileEncoder appends the rows from y on to the file of a tile. A PNG needs all at once.
type tileEncoder func(dst []byte, y int, rows [][]byte) ([]byte, error)

func (w *Writer) encode(form tileForm, dst []byte, y int, rows [][]byte) ([]byte, error) {
	found, ok := w.encoders.Load(form)
	if !ok {
		create := w.jpegEncoder
		if w.PNG {
			create = w.pngEncoder
		}
		e, err := create(form)
		if err != nil {
			return nil, err
		}
		found, _ = w.encoders.LoadOrStore(form, e)
	}
	return found.(tileEncoder)(dst, y, rows)
}

func (w *Writer) jpegEncoder(form tileForm) (tileEncoder, error) {
	o := jpeg.Options{Width: form.Width, Height: form.Height, Channels: form.channels, Quality: w.Quality, Fineness: w.Fineness}
	if w.Quality >= 90 { // as libvips does
		o.Sampling = metadata.Sampling444
	}
	e, err := jpeg.NewEncoder(o)
	if err != nil {
		return nil, err
	}
	return e.Append, nil
}

func (w *Writer) pngEncoder(form tileForm) (tileEncoder, error) {
	e, err := png.NewEncoder(png.Options{Width: form.Width, Height: form.Height, Channels: form.channels, Alpha: form.alpha, Compression: w.Level})
	return func(dst []byte, _ int, rows [][]byte) ([]byte, error) {
		var segment []byte
		tile := bytes.NewBuffer(dst)
		file := e.NewWriter(tile)
		err := file.Begin()
		for y, n := 0, e.SegmentRows(); y < len(rows) && err == nil; y += n {
			if segment, err = e.Encode(segment[:0], y, rows[y:min(y+n, len(rows))]); err == nil {
				err = file.WriteSegment(segment)
			}
		}
		if err == nil {
			err = file.Finish()
		}
		return tile.Bytes(), err
	}, err
}
