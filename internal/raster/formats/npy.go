package formats

import (
	"errors"
	"fmt"
	"image"
	"io"

	"halorun/internal/codec/npy"
	"halorun/internal/codec/zarr"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/storage"
)

var _ = raster.Register(raster.Format{
	Name: "npy", Title: ".npy", Extensions: []string{"npy"}, Data: true, Order: 90,
	Reads: raster.Decoding{
		Code: raster.Code{Codec: "halorun/npy", Doc: "versions 1 to 3; shape (H, W) or (H, W, bands), also after dimensions of 1, or any other with --axes; " +
			"bool, all integers and floating point, in either byte order"},
		Bands: true, Scale: true, Recognise: beginsWith(npy.Magic), Parse: parseNPY, Describe: describeNPY,
		Pages: raster.Paging{Stack: npyPlanes},
	},
	Writes: raster.Encoding{
		Code:  raster.Code{Codec: "halorun/npy", Doc: "all types, any number of bands; stacks; byte for byte as numpy.save writes it"},
		Types: raster.AllTypes, AnyBands: true, Alpha: true,
		Header: beginNPY, Plane: npyPlane, Stack: npyStack, Reorder: npyReorder,
	},
})

func parseNPY(src *io.SectionReader, o raster.Options) (*source.Header, error) {
	a, err := readArray(src)
	if err != nil {
		return nil, err
	}
	return a.header(src, o, a.Body)
}

// npyPlanes implements Paging.Stack.
func npyPlanes(f raster.File, o raster.Options) (source.Planes, error) {
	if o.Axes == "" {
		return raster.OnePlane{File: f, Options: o}, nil
	}
	a, err := readArray(f.Content)
	if err != nil {
		return nil, err
	}
	m, err := a.image(f.Content, o.Axes)
	if err != nil {
		return nil, err
	}
	s := &arraySource{File: f, images: []func() (*zarrImage, error){func() (*zarrImage, error) { return m, nil }}}
	return s, s.arrange(o, zarr.Store{}.Each)
}

// image returns an array with named axes, which is read as a Zarr is.
func (a *array) image(src *io.SectionReader, axes string) (*zarrImage, error) {
	l, err := a.Layout(1)
	if err != nil {
		return nil, err
	}
	e := zarr.Element{Type: l.Type, Size: l.Bits / 8, Big: l.Big}
	e.Name, _ = npy.TypeName(a.Descr)
	values := (src.Size() - a.Body) / int64(e.Size)
	for _, size := range a.Shape {
		if size < 1 {
			return nil, fmt.Errorf(".npy shape %s has no pixels", npy.ShapeText(a.Shape))
		}
		values /= int64(size)
	}
	if values < 1 {
		return nil, source.Damaged("npy", fmt.Errorf("the file is too short: its %d bytes do not hold the shape %s", src.Size(), npy.ShapeText(a.Shape)))
	}
	flat, err := zarr.Flat(src, a.Body, e, a.Shape, a.Fortran, axes)
	if err != nil {
		return nil, err
	}
	m := newZarrImage(flat, 0)
	m.npy = true
	return m, nil
}

// prefetchNPY implements Decoder.Locate.
func prefetchNPY(p *zarr.Plane, o raster.Options, area image.Rectangle, v *storage.Prefetch) {
	for _, needed := range p.Locate(area) {
		for at, n := range needed.Ranges {
			v.Add(o.File.Object, at, n)
		}
	}
}

func describeNPY(src *io.SectionReader, d *raster.Description) error {
	a, err := readArray(src)
	if err != nil {
		return err
	}
	d.Type, d.Planar, d.Compression = a.Descr, a.Fortran, "none"
	if d.GivenAxes != "" {
		m, err := a.image(src, d.GivenAxes)
		if err == nil {
			d.Width, d.Height = m.Levels[0].Width, m.Levels[0].Height
			describeArray(d, m.Image)
		}
		return err
	}
	if name, _ := npy.TypeName(a.Descr); name != "" {
		d.Type = name
	}
	d.Height, d.Width, d.Bands, err = a.Size(false)
	return err
}

// array is the header of a file.
type array struct{ *npy.Header }

func readArray(src *io.SectionReader) (*array, error) {
	h, err := npy.Read(io.NewSectionReader(src, 0, src.Size()))
	if err != nil && !errors.Is(err, npy.ErrVersion) {
		err = source.Damaged("npy", err)
	}
	return &array{h}, err
}

// header describes the image in an array whose values begin at byte body.
func (a *array) header(src *io.SectionReader, o raster.Options, body int64) (*source.Header, error) {
	h := new(source.Header)
	var bands int
	var err error
	dimensions := len(a.Shape)
	h.Height, h.Width, bands, err = a.Size(len(o.Bands) > 0)
	misread := npy.Misreading(a.Shape, dimensions, ".npy shape")
	switch {
	case err != nil:
		return nil, err
	case h.Height < 1 || h.Width < 1 || bands < 1:
		return nil, fmt.Errorf(".npy shape %s has no pixels", npy.ShapeText(a.Shape))
	case misread != nil && bands > raster.MaxBands && len(o.Bands) == 0 && o.Needs == nil:
		return nil, fmt.Errorf("an image can have at most %d bands, and %s", raster.MaxBands, misread[0])
	case bands > source.MaxSamples:
		return nil, fmt.Errorf("unsupported .npy shape %s; a pixel can have at most %d bands", npy.ShapeText(a.Shape), source.MaxSamples)
	}
	if h.Stored, err = a.Layout(bands); err != nil {
		return nil, err
	}
	if misread != nil {
		h.Notices = misread
		h.Stored.NoColours = fmt.Errorf("%w; %s", h.Stored.NoColours, misread[0])
	}
	// Columns need as many bytes as rows.
	if err := h.SetRows(body, src.Size()); err != nil {
		return nil, source.Damaged("npy", err)
	}
	if a.Fortran {
		setColumns(h, src, body)
	}
	return h, nil
}

// setColumns completes the header of an array in Fortran order. It has one plane for each band, in
// which column follows column. So it is read as an image of columns, and then transposed.
func setColumns(h *source.Header, src *io.SectionReader, body int64) {
	h.Width, h.Height = h.Height, h.Width // as stored
	h.Orientation, h.Stored.Planar = source.Transposed, true
	row, all, bands := int64(h.Width)*int64(h.Stored.Bits/8), int64(h.Height), h.Stored.Bands
	h.Deliver = func(s *samples.Step) (source.Source, error) {
		read := s.Planes()
		return h.Decoder(source.Chunks{WholeRows: true}, func(b source.Box) error {
			planes := make([][]byte, bands)
			for _, band := range read {
				planes[band] = make([]byte, row)
			}
			for i, d := range b.Rows() {
				for _, band := range read {
					if _, err := src.ReadAt(planes[band], body+(int64(band)*all+int64(b.Min.Y+i))*row); err != nil {
						return err
					}
				}
				s.Row(d, planes, 0, nil)
			}
			return nil
		}), nil
	}
}
