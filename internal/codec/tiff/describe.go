package tiff

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// Description is what the headers of a file say about its slide, or else about its first page.
type Description struct {
	// Kind is "Aperio", "Hamamatsu NDPI", "Philips", "QPTIFF", "COG", "GeoTIFF", "OME", "pyramid"
	// or "".
	Kind           string
	metadata.Level        // level 0
	Sample         string // such as "uint8", "uint12", "float32" or "complex64"
	Bands          int    // including alpha
	Alpha          bool
	Palette        bool
	Planar         bool
	Pages          int
	Levels         []metadata.Level
	Orientation    int // as in EXIF; sizes are those before turning
	Meta           metadata.Metadata
}

// Describe reads only directories and metadata. It also describes images that Parse refuses.
func Describe(src io.ReaderAt, size int64) (*Description, error) {
	f, err := openFile(src, size)
	if err != nil {
		return nil, damaged(err)
	}
	p, err := f.pyramid(0)
	if errors.As(err, new(*metadata.PagesError)) {
		p, err = f.pyramid(1)
	}
	if err != nil {
		return nil, err
	}
	page := p.levels[0]
	l := page.layout()
	if err := cmp.Or(page.err, checkSize(page.shown[0], page.shown[1])); err != nil {
		return nil, damaged(err)
	}
	kind := map[uint64]string{sampleUnsigned: "uint", sampleSigned: "int", sampleFloat: "float", 5: "complexint", 6: "complex"}[l.format]
	d := &Description{
		Sample: fmt.Sprint(cmp.Or(kind, "unknown"), l.depth()), Bands: l.samples,
		Alpha: l.alpha(), Palette: l.photometric == colourMap, Planar: l.planar,
	}
	d.Meta, d.Orientation = p.metadata(new(notice.List))
	for _, l := range p.levels {
		width, height := l.blockSize(l.stored[0], l.stored[1])
		c := l.peek(tagCompression, compressNone)
		d.Levels = append(d.Levels, metadata.Level{
			Width: l.shown[0], Height: l.shown[1], Tiled: l.tiled(), BlockWidth: width, BlockHeight: height, Compression: cmp.Or(schemes[c].name, fmt.Sprint(c)),
		})
	}
	switch d.Level = d.Levels[0]; {
	case p.scanner != "":
		d.Kind = p.scanner
	case f.isCOG():
		d.Kind = "COG"
	case d.Meta.IsOME():
		d.Kind = "OME"
	case d.Meta.Georeferencing() != nil:
		d.Kind = "GeoTIFF"
	case len(d.Levels) > 1:
		d.Kind = "pyramid"
	}
	d.Pages, err = Pages(src, size)
	return d, err
}

// isCOG reports whether GDAL has marked the file as cloud optimized, in a text after the header.
func (f *file) isCOG() bool {
	b := make([]byte, min(f.size, 128))
	return f.readAt(b, 0) == nil && bytes.Contains(b, []byte("LAYOUT=IFDS_BEFORE_DATA"))
}
