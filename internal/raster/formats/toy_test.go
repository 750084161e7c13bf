package formats_test

import (
	"encoding/binary"
	"errors"
	"io"
	"math"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
)

// This file adds a format that reads and writes stacks, and nothing else knows about it. A file has
// "DEMO", then the width, the height, the bands and the planes in two bytes each, and then all rows.

var _ = raster.Register(raster.Format{
	Name: "demo", Title: "DEMO", Extensions: []string{"demo"}, Order: 999,
	Reads: raster.Decoding{
		Code:      raster.Code{Codec: "halorun/demo", Doc: "8 bits; stacks"},
		Recognise: func(begin []byte) bool { return len(begin) >= 4 && string(begin[:4]) == "DEMO" },
		Parse:     parseDemo,
		Pages: raster.Paging{
			Count: func(src *io.SectionReader, _ int) (int, error) {
				d, err := readDemo(src)
				return d.planes, err
			},
			Stack: openDemoPlanes,
		},
	},
	Writes: raster.Encoding{
		Code: raster.Code{Codec: "halorun/demo", Doc: "8 bits; stacks"}, MaxSide: math.MaxUint16,
		Plane: func(o raster.Output) (pyramid.Container, error) { return demoRows(o, 1), nil },
		Stack: writeDemoPlanes,
	},
})

// demo is the header of a file.
type demo struct{ width, height, bands, planes int }

const demoBytes = 12

func readDemo(src *io.SectionReader) (demo, error) {
	var b [demoBytes]byte
	if _, err := src.ReadAt(b[:], 0); err != nil {
		return demo{}, source.Damaged("DEMO", err)
	}
	number := func(at int) int { return int(binary.LittleEndian.Uint16(b[at:])) }
	d := demo{number(4), number(6), number(8), number(10)}
	if min(d.width, d.height, d.bands, d.planes) == 0 {
		return demo{}, source.Damaged("DEMO", errors.New("it has no samples"))
	}
	return d, nil
}

// header describes a plane, from 0, of a file that has so many bytes.
func (d demo) header(plane int, size int64) (*source.Header, error) {
	h := source.NewHeader(d.width, d.height, samples.Plain(d.bands, 8))
	return h, h.SetRows(int64(demoBytes+plane*d.height*d.width*d.bands), size)
}

func parseDemo(src *io.SectionReader, o raster.Options) (*source.Header, error) {
	d, err := readDemo(src)
	if err != nil {
		return nil, err
	}
	plane, err := o.PlaneAmong(d.planes, "DEMO")
	if err != nil {
		return nil, err
	}
	return d.header(plane, src.Size())
}

// demoPlanes implements source.Planes.
type demoPlanes struct {
	source.Arrangement
	demo
	file source.File
}

func openDemoPlanes(f raster.File, _ raster.Options) (source.Planes, error) {
	d, err := readDemo(f.Content)
	if err != nil {
		return nil, err
	}
	all := source.Arrangement{Count: d.planes, Alike: true, Series: []metadata.Series{{Planes: metadata.AlongZ(d.planes)}}}
	return &demoPlanes{all, d, f.Source()}, nil
}

func (p *demoPlanes) Open(plane int, o source.Request) (source.Source, error) {
	h, err := p.header(plane, p.file.Size)
	if err != nil {
		return nil, err
	}
	return p.file.Open(h, o)
}

// demoRows returns the pieces of a plane, after the header of a file with so many planes.
func demoRows(o raster.Output, planes int) pyramid.Rows {
	header := []byte("DEMO")
	for _, number := range []int{o.Width, o.Height, o.Channels, planes} {
		header = binary.LittleEndian.AppendUint16(header, uint16(number))
	}
	rows := o.PlainRows()
	rows.Start = string(header)
	return rows
}

func writeDemoPlanes(o raster.Output, planes *cascade.Planes) error {
	for _, form := range o.Stack.Forms {
		if form.PlainRows() != o.PlainRows() || o.Stack.Count > math.MaxUint16 {
			return errors.New("a DEMO holds at most 65535 planes, of one size and with the same bands; write TIFF")
		}
	}
	planes.File = demoRows(o, o.Stack.Count)
	return nil
}
