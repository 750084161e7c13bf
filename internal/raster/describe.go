package raster

import (
	"cmp"
	"fmt"
	"math"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
	"halorun/internal/worker"
)

// Description is what the headers of a file say about its image, or about the first of its pages. Sizes
// are those of the upright image.
type Description struct {
	Format string `json:"format"`
	Kind   string `json:"kind,omitempty"` // such as Aperio or COG
	Bytes  int64  `json:"bytes"`
	// MoreBytes says that Bytes leaves out files at addresses, which are too many or cannot be listed.
	MoreBytes bool `json:"more_bytes,omitempty"`
	Level
	source.Samples
	Pages       int         `json:"pages"`
	Axes        []Dimension `json:"axes,omitempty"` // along which the pages lie, the slowest first
	Levels      []Level     `json:"levels"`         // from level 0 on
	Orientation int         `json:"orientation"`    // as in EXIF
	// Image has what the samples mean and where they lie. Its Bands are all stored ones, also alpha and the channels that are
	// pages. Among several series, Image and Axes describe the first.
	Image metadata.Image `json:"-"`
	// LabelFolders reads the paths of the labels inside an OME-Zarr. It is nil for other formats.
	LabelFolders func() []string `json:"-"`

	GivenAxes string `json:"-"` // Options.Axes
	reader    *worker.Reader
	read      bool // Image has its typed fields
}

// Dimension is an axis along which pages lie.
type Dimension struct {
	Name string `json:"name"` // "" if the file has none
	Size int    `json:"size"`
}

// Unsigned returns the source.Samples.Type of unsigned integers.
func Unsigned(bits int) string { return fmt.Sprint("uint", bits) }

// Describe reads only headers. It also describes samples that Open refuses. Errors are of type *InputError.
func Describe(in storage.File, name string) (*Description, error) {
	return DescribeWith(in, name, Options{})
}

// DescribeWith describes a file, and takes Options.Axes and Options.Reader into account.
func DescribeWith(in storage.File, name string, o Options) (*Description, error) {
	d := &Description{Pages: 1, GivenAxes: o.Axes, reader: o.Reader}
	f, err := Identify(in, Options{Reader: o.Reader})
	switch {
	case err != nil:
	case f.Reads.Describe != nil:
		err = f.Reads.Describe(f.Content, d)
	default:
		err = d.parse(f)
	}
	if err = source.UnlessFailed(in, err); err != nil {
		return nil, &InputError{Name: name, Err: err}
	}
	d.Format, d.Bytes, d.Orientation = f.Name, f.Content.Size(), max(1, d.Orientation)
	if d.Levels == nil {
		d.Levels = []Level{d.Level}
	}
	for i := range d.Levels {
		l := &d.Levels[i]
		if source.Transposes(d.Orientation) {
			l.Width, l.Height = l.Height, l.Width
		}
	}
	d.Level = d.Levels[0]
	d.completeImage()
	return d, nil
}

// completeImage describes the upright image by the metadata that its format has found.
func (d *Description) completeImage() {
	m := &d.Image
	m.Width, m.Height = d.Width, d.Height
	m.Channels, m.Ignored = cmp.Or(m.Channels, d.Bands), m.Meta.Ignored
	if !d.read {
		m.Read(m.Channels)
	}
	m.SetBands(metadata.Stored(m.Channels))
	if source.Transposes(d.Orientation) && !m.IsMap() {
		m.Upright(d.Orientation)
	}
}

// SetHeader takes what a header states beside its size and layout.
func (d *Description) SetHeader(h *source.Header) {
	d.Orientation, d.Image, d.read = h.Orientation, h.Image, h.Step != nil
	d.Image.Channels, d.Image.Alpha, d.Image.OwnNodata = 0, false, h.Stored.Nodatas
}

// parse describes an image by the header that Open uses.
func (d *Description) parse(f File) error {
	o := Options{Alpha: AlphaKeep, MaxPixels: math.MaxInt64}
	if f.Reads.Pages.Stack != nil {
		o.Page = 1
	}
	s, err := f.Open(o)
	o.Bands = []int{1}
	if err != nil && f.Reads.Bands {
		if one, refused := f.Open(o); refused == nil {
			s, err = one, nil
		}
	}
	if err != nil {
		return err
	}
	defer s.Close()
	h := s.Describe()
	d.Level = Level{Width: h.Width, Height: h.Height, Compression: cmp.Or(h.Compression, "none")}
	d.Samples = cmp.Or(h.Samples, source.Samples{Type: Unsigned(h.Depth), Bands: h.Stored.Bands, Palette: h.Stored.Palette != nil})
	d.SetHeader(h)
	d.Alpha = h.Alpha && (h.Stored.Alpha > 0 || !h.Stored.Masked)
	if f.Reads.Pages.Count != nil {
		d.Pages, err = f.Reads.Pages.Count(f.Content, 0)
	}
	return err
}
