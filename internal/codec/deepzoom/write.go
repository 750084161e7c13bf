package deepzoom

import (
	"bytes"
	"cmp"
	"fmt"
	"sync"

	"halorun/internal/codec/jpeg"
	"halorun/internal/codec/png"
	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
)

// Output describes an image of 8 bits to be written.
type Output struct {
	pyramid.Size
	Channels int  // 1 or 3, and alpha
	Alpha    bool // needs PNG
	Block    int  // the side of a tile without its overlap; 0 for the default
	PNG      bool
	Level    int // of PNG's compression
	Quality  int // of JPEG, like Fineness
	Fineness *metadata.Fineness
}

// A Writer uses these names for NAME.dzi and NAME_files.
const Description, TileFolder = "picture.dzi", "files"

// Writer is the pyramid.Folder for an Output.
type Writer struct {
	Output
	image    *Image
	encoders sync.Map // of tileEncoder, by pyramid.Size
}

// NewWriter returns the Writer for o.
func NewWriter(o Output) *Writer {
	format := "jpeg"
	if o.PNG {
		format = "png"
	}
	return &Writer{Output: o, image: newImage(o.Size, cmp.Or(o.Block, 254), 1, format)}
}

// Layout implements pyramid.Container.
func (w *Writer) Layout() pyramid.Layout { return w.image.Layout }

// Name implements pyramid.Folder.
func (w *Writer) Name(b pyramid.Chunk, _ int) string { return TileFolder + "/" + w.image.Tile(b) }

// Metadata implements pyramid.Folder.
func (w *Writer) Metadata(pyramid.ReadFile) ([]pyramid.Entry, error) {
	return []pyramid.Entry{{Name: Description, Content: fmt.Appendf(nil, `<?xml version="1.0" encoding="UTF-8"?>
<Image xmlns="http://schemas.microsoft.com/deepzoom/2008"
  Format="%s"
  Overlap="%d"
  TileSize="%d"
  >
  <Size %s    Height="%d"
    Width="%d"
  />
</Image>
`, w.image.Format, w.image.Overlap, w.image.Chunk.Width, "\n", w.Height, w.Width)}}, nil
}

// Encode implements pyramid.Container.
func (w *Writer) Encode(dst []byte, sizes []uint32, _ pyramid.Chunk, rows [][]byte) ([]byte, error) {
	start := len(dst)
	dst, err := w.EncodeBand(dst, len(rows), 0, rows)
	sizes[0] = uint32(len(dst) - start)
	return dst, err
}

// BandRows implements pyramid.Banded.
func (w *Writer) BandRows() int {
	if w.PNG {
		return 0
	}
	return jpeg.MostSegmentRows
}

// EncodeBand implements pyramid.Banded.
func (w *Writer) EncodeBand(chunk []byte, height, y int, rows [][]byte) ([]byte, error) {
	encode, err := w.encoder(pyramid.Size{Width: len(rows[0]) / w.Channels, Height: height})
	if err != nil {
		return nil, err
	}
	return encode(chunk, y, rows)
}

// tileEncoder appends the rows from y on to the file of a tile. A PNG needs all at once.
type tileEncoder func(dst []byte, y int, rows [][]byte) ([]byte, error)

func (w *Writer) encoder(size pyramid.Size) (e tileEncoder, err error) {
	if found, ok := w.encoders.Load(size); ok {
		return found.(tileEncoder), nil
	}
	if w.PNG {
		e, err = w.pngEncoder(size)
	} else {
		e, err = w.jpegEncoder(size)
	}
	if err == nil {
		w.encoders.Store(size, e)
	}
	return e, err
}

func (w *Writer) jpegEncoder(size pyramid.Size) (tileEncoder, error) {
	o := jpeg.Options{Width: size.Width, Height: size.Height, Channels: w.Channels, Quality: w.Quality, Fineness: w.Fineness}
	if w.Quality >= 90 { // as libvips does
		o.Sampling = metadata.Sampling444
	}
	e, err := jpeg.NewEncoder(o)
	if err != nil {
		return nil, err
	}
	return e.Append, nil
}

func (w *Writer) pngEncoder(size pyramid.Size) (tileEncoder, error) {
	e, err := png.NewEncoder(png.Options{Width: size.Width, Height: size.Height, Channels: w.Channels, Alpha: w.Alpha, Compression: w.Level})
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
