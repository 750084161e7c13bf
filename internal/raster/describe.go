package raster

import (
	"cmp"
	"fmt"
	"math"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/tiff"
	"halorun/internal/codec/zarr"
	"halorun/internal/storage"
	"halorun/internal/worker"
)

// Description is what the headers of a file say about its picture, or about the first of its pages. Sizes
// are those of the upright picture.
type Description struct {
	Format string `json:"format"`
	Kind   string `json:"kind,omitempty"` // such as Aperio or COG
	Bytes  int64  `json:"bytes"`
	// MoreBytes says that Bytes leaves out files at addresses, which are too many or cannot be listed.
	MoreBytes bool `json:"more_bytes,omitempty"`
	Level
	Samples
	Pages          int                      `json:"pages"`
	Axes           []zarr.Axis              `json:"axes,omitempty"`     // along which the pages lie, the slowest first
	Series         int                      `json:"series,omitempty"`   // of a TIFF that has several; Axes and Channels are those of the first
	Channels       []string                 `json:"channels,omitempty"` // the name of each band or channel; nil if none has one
	Labels         bool                     `json:"labels,omitempty"`
	Levels         []Level                  `json:"levels"`      // from level 0 on
	Orientation    int                      `json:"orientation"` // as in EXIF
	PixelSize      *metadata.PixelSize      `json:"pixel_size"`
	StepZ          *metadata.StepZ          `json:"z_step,omitempty"`
	Georeferencing *metadata.Georeferencing `json:"georeferencing"`
	// BandNodata has the value of each band, or NodataNone. It is nil unless they differ.
	BandNodata []string `json:"band_nodata,omitempty"`
	// LabelFolders reads the paths of the labels inside an OME-Zarr. It is nil for other formats.
	LabelFolders func() []string `json:"-"`

	meta   metadata.Metadata
	named  string // Options.Axes
	reader *worker.Reader
}

// Level describes a picture or a reduced copy of it. Without strips or tiles, the size of a chunk is 0.
type Level = tiff.Level

// Samples describes a pixel as the file stores it.
type Samples struct {
	Type    string `json:"sample_type"` // such as uint8, uint12 or float32
	Bands   int    `json:"bands"`       // including alpha
	Alpha   bool   `json:"alpha"`
	Palette bool   `json:"palette"`
	Planar  bool   `json:"planar"`
}

func unsigned(bits int) string { return fmt.Sprint("uint", bits) }

// Describe reads only headers. It also describes samples that Open refuses. Errors are of type *InputError.
func Describe(in storage.File, name string) (*Description, error) {
	return DescribeWith(in, name, Options{})
}

// DescribeWith is Describe with Options.Axes and Options.Reader.
func DescribeWith(in storage.File, name string, o Options) (*Description, error) {
	d := &Description{Pages: 1, named: o.Axes, reader: o.Reader}
	f, err := recognise(in, Options{Reader: o.Reader})
	switch {
	case err != nil:
	case f.Reads.describe != nil:
		err = f.Reads.describe(f.src, d)
	default:
		err = d.parse(f)
	}
	if err = unlessFailed(in, err); err != nil {
		return nil, &InputError{name, err}
	}
	d.Format, d.Bytes, d.Orientation = f.Name, f.src.Size(), max(1, d.Orientation)
	if d.Levels == nil {
		d.Levels = []Level{d.Level}
	}
	for i := range d.Levels {
		l := &d.Levels[i]
		if transposes(d.Orientation) {
			l.Width, l.Height = l.Height, l.Width
		}
	}
	if d.Channels == nil {
		d.Channels = metadata.Names(d.meta.Channels(d.Bands))
	}
	d.meta.Resolution = d.meta.ExactResolution()
	d.Level, d.PixelSize, d.Georeferencing = d.Levels[0], d.meta.PixelSize(), d.meta.Georeferencing()
	d.StepZ = d.meta.StepZ()
	if d.meta.HasVipsResolution() {
		d.PixelSize = nil
	}
	if p := d.PixelSize; p != nil && transposes(d.Orientation) {
		p.X, p.Y = p.Y, p.X
	}
	return d, nil
}

// parse describes a picture by the header that Open uses.
func (d *Description) parse(f file) error {
	o := Options{Alpha: AlphaKeep, MaxPixels: math.MaxInt64}
	h, err := f.parse(o)
	o.Bands = []int{1}
	if err != nil && f.Reads.Bands {
		if one, refused := f.parse(o); refused == nil {
			h, err = one, nil
		}
	}
	if err != nil {
		return err
	}
	d.Level = Level{Width: h.Width, Height: h.Height, Compression: cmp.Or(h.compression, "none")}
	d.Samples = cmp.Or(h.samples, Samples{Type: unsigned(h.Depth), Bands: h.stored.Bands, Palette: h.stored.Palette != nil})
	d.Orientation, d.Labels, d.meta = h.orientation, h.HasLabels(), h.Meta
	d.Alpha = h.Alpha && (h.stored.Alpha > 0 || !h.stored.Masked)
	for _, n := range h.stored.Nodatas {
		d.BandNodata = append(d.BandNodata, cmp.Or(string(n), NodataNone))
	}
	if f.Reads.pages != nil {
		d.Pages, err = f.Reads.pages(f.src, 0)
	}
	return err
}
