package raster

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"halorun/internal/codec/npy"
	"halorun/internal/codec/samples"
	"halorun/kernels/dtype"
)

var _ = register(Format{
	Name: "npy", Title: ".npy", Extensions: []string{"npy"}, Data: true, order: 90,
	Reads: Decoding{
		Code: Code{Codec: "halorun/npy", Doc: "versions 1 to 3; shape (H, W) or (H, W, bands), also after dimensions of 1; " +
			"bool, all integers and floating point, in either byte order"},
		Bands: true, Scale: true, recognise: beginsWith(npyMagic), parse: parseNPY, describe: describeNPY,
	},
	Writes: Encoding{
		Code:  Code{Codec: "halorun/npy", Doc: "all types, any number of bands; stacks; byte for byte as numpy.save writes it"},
		Types: allTypes, AnyBands: true, Alpha: true, Stacks: true, header: beginNPY, plane: npyPlane, stack: npyStack,
	},
})

const npyMagic = npy.Magic

func parseNPY(src *io.SectionReader, o Options) (*header, error) {
	a, err := readArray(src)
	if err != nil {
		return nil, err
	}
	return a.header(src, o, a.Body)
}

func describeNPY(src *io.SectionReader, d *Description) error {
	a, err := readArray(src)
	if err != nil {
		return err
	}
	d.Type, d.Planar, d.Compression = a.Descr, a.Fortran, "none"
	if name, _ := npy.TypeName(a.Descr); name != "" {
		d.Type = name
	}
	d.Height, d.Width, d.Bands, err = a.picture(false)
	return err
}

// array is the header of a file.
type array npy.Header

func readArray(src *io.SectionReader) (*array, error) {
	h, err := npy.Read(io.NewSectionReader(src, 0, src.Size()))
	if err != nil && !errors.Is(err, npy.ErrVersion) {
		err = damaged("npy", err)
	}
	return (*array)(h), err
}

// header describes the picture in an array whose values begin at byte body.
func (a *array) header(src *io.SectionReader, o Options, body int64) (*header, error) {
	h := new(header)
	var bands int
	var err error
	h.Height, h.Width, bands, err = a.picture(len(o.Bands) > 0)
	switch {
	case err != nil:
		return nil, err
	case h.Height < 1 || h.Width < 1 || bands < 1:
		return nil, fmt.Errorf(".npy shape %s has no pixels", npy.ShapeText(a.Shape))
	case bands > maxSamples:
		return nil, fmt.Errorf("unsupported .npy shape %s; a pixel can have at most %d bands", npy.ShapeText(a.Shape), maxSamples)
	}
	if h.stored, err = a.layout(bands); err != nil {
		return nil, err
	}
	// Columns need as many bytes as rows.
	if err := h.setRows(body, src.Size()); err != nil {
		return nil, damaged("npy", err)
	}
	if a.Fortran {
		h.setColumns(src, body)
	}
	return h, nil
}

// picture returns the shape as that of a picture. bands is as for dropOnes.
func (a *array) picture(bands bool) (height, width, samples int, err error) {
	a.dropOnes(bands)
	s := append(slices.Clip(a.Shape), 1)
	if len(a.Shape) == 2 || len(a.Shape) == 3 {
		return s[0], s[1], s[2], nil
	}
	return 0, 0, 0, fmt.Errorf("unsupported .npy shape %s; supported: (height, width) and (height, width, bands); change the shape with numpy.reshape", npy.ShapeText(a.Shape))
}

// dropOnes drops leading dimensions of 1, such as those of a batch, as long as the rest is a picture.
// A picture of one row keeps its shape: (1, width, bands).
func (a *array) dropOnes(bands bool) {
	for len(a.Shape) > 3 && a.Shape[0] == 1 {
		a.Shape = a.Shape[1:]
	}
	if s := a.Shape; len(s) == 3 && s[0] == 1 && s[2] > 4 && !bands {
		a.Shape = s[1:]
	}
}

// setColumns completes the header of an array in Fortran order. It has one plane for each band, in
// which column follows column. So it is read as a picture of columns, and then transposed.
func (h *header) setColumns(src *io.SectionReader, body int64) {
	h.Width, h.Height = h.Height, h.Width // as stored
	h.place, h.orientation, h.stored.Planar = nil, transposed, true
	row, all, bands := int64(h.Width)*int64(h.stored.Bits/8), int64(h.Height), h.stored.Bands
	h.deliver = func(s *samples.Step) error {
		read := s.Planes()
		h.random = func(y int, dst [][]byte) error {
			planes := make([][]byte, bands)
			for _, band := range read {
				planes[band] = make([]byte, row)
			}
			for i, d := range dst {
				for _, band := range read {
					if _, err := src.ReadAt(planes[band], body+(int64(band)*all+int64(y+i))*row); err != nil {
						return err
					}
				}
				s.Row(d, planes, 0, nil)
			}
			return nil
		}
		return nil
	}
}

// layout describes the values as pixels of that many bands.
func (a *array) layout(bands int) (l samples.Layout, err error) {
	name, bits := npy.TypeName(a.Descr)
	t, ok := dtype.Parse(cmp.Or(map[string]string{"bool": "uint8", "float16": "float32"}[name], name))
	if !ok {
		return l, fmt.Errorf("unsupported .npy type %.40q; supported: integers, floating point and bool; convert the array with numpy.astype", a.Descr)
	}
	l = bandsOf(bands, bits)
	l.Type, l.Big = t, a.Descr[0] == '>'
	if name == "bool" {
		l.White, l.Stretched = 1, true
	}
	l.NotRGB = l.NotRGB || t.IsFloat() || t.IsSigned()
	if t != dtype.Uint8 {
		l.NoRange = fmt.Errorf(".npy type %s needs option scale=MIN,MAX: MIN becomes black and MAX white", a.Descr)
	}
	if l.NoColours != nil {
		l.NoColours = fmt.Errorf(".npy shape %s: %w", npy.ShapeText(a.Shape), l.NoColours)
	}
	return l, nil
}
