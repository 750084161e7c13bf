package kernels

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"slices"
	"strings"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// crop:polygons only names its file. The caller reads and draws the polygons (Canvas.Cut), and
// Chain.Adapt replaces the call by a plain crop and a cutout.

const (
	polygonsKind = "a file of polygons"
	cutoutName   = "cutout"
)

func normalisePolygons(text string) (string, error) {
	if text == "@" || text != "" && !strings.HasPrefix(text, "@") {
		return "", errors.New("use @ and the name of a file, such as @park.geojson")
	}
	return text, nil
}

func (c Call) hasPolygons() bool { return c.Args.Text("polygons") != "" }

// Polygons returns the FILE of each crop:polygons=@FILE, or nil.
func (c Chain) Polygons() (files []string) {
	for _, call := range c {
		if call.hasPolygons() {
			files = append(files, call.Args.Text("polygons")[1:])
		}
	}
	return files
}

// addCutout adds the calls for a crop with polygons.
func (a *Adapted) addCutout(call Call) error {
	extent, inside, marks, err := a.Result.Cut(a.Result, cmp.Or(a.Result.World.onInput, scaled(1, 1)))
	if err != nil {
		return err
	}

	labels := a.Result.Labels
	def := &Definition{Name: cutoutName, keeps: keepsUnits, ownAlpha: true, ownNodata: true}
	def.Build = func(a Args, bands int) ([]Op, error) {
		from := a.Pixel()
		if marks.Nodata == "0" && labels { // their background stays 0
			from.Nodata = cmp.Or(from.Nodata, marks.Nodata)
		}
		return []Op{cutout{inside, bands, from, a.Pixel().marking(marks)}}, nil
	}
	a.add(call.cropping(extent))
	a.add(Call{Def: def})
	a.Result.Pixel = a.Result.Pixel.marking(marks)
	return nil
}

// marking returns a pixel that can be missing. marks is a result of Canvas.Cut.
func (p Pixel) marking(marks Pixel) Pixel {
	switch {
	case p.Alpha, p.Nodata != "":
	case marks.Alpha && (p.Type == dtype.Uint8 || p.Type == dtype.Uint16):
		p.Alpha = true
	default:
		p.Nodata = cmp.Or(marks.Nodata, p.Type.Spare())
	}
	return p
}

// cutout is the op that makes all pixels missing, except some runs.
type cutout struct {
	inside   Sparse
	bands    int
	from, to Pixel
}

func (c cutout) InRows(out Rows) Rows { return out }
func (c cutout) Border() Border       { return BorderNone }
func (c cutout) Bind(Shape) Applier   { return c }
func (c cutout) outPixel() Pixel      { return c.to }

// OutShape implements Op.
func (c cutout) OutShape(in Shape) Shape {
	if c.to.Alpha != c.from.Alpha {
		in.Channels += c.to.Type.Bytes()
	}
	return in
}

// Apply implements Applier.
func (c cutout) Apply(dst, src [][]byte, out Rows) {
	t := c.to.Type
	value, _ := c.to.Nodata.In(t)
	missing := t.Sample(value)
	outside := bytes.Repeat(missing, c.bands)
	if c.to.Alpha {
		outside = append(outside, t.Sample(0)...)
	}
	size, opaque := len(outside), t.Sample(t.White())

	for i, row := range dst {
		fillPixels(row, outside)
		for _, run := range c.inside(Rows{out.Lo + i, out.Lo + i + 1}) {
			part := row[run.Lo*size : run.Hi*size]
			if c.to.Alpha != c.from.Alpha {
				colours := size - t.Bytes()
				fillPixels(part, opaque)
				rowbuf.Spread(part, src[i][run.Lo*colours:run.Hi*colours], colours, size)
			} else {
				copy(part, src[i][run.Lo*size:])
			}
			if c.to.Nodata != c.from.Nodata && !math.IsNaN(value) {
				c.free(part, missing)
			}
		}
	}
}

// free moves valid samples off the new nodata value, whose bytes are missing.
func (c cutout) free(samples, missing []byte) {
	if !bytes.Contains(samples, missing) {
		return
	}
	other := c.to.Type.Sample(c.to.Nodata.Other(c.to.Type))
	for sample := range slices.Chunk(samples, len(missing)) {
		if bytes.Equal(sample, missing) {
			copy(sample, other)
		}
	}
}

// Reference implements Op.
func (c cutout) Reference(in Planes) Planes {
	t := c.to.Type
	value, _ := c.to.Nodata.In(t)
	if c.to.Alpha != c.from.Alpha {
		in = append(slices.Clip(in), eachSample(in[:1], func(_, _, _ int) float64 { return t.White() })...)
	}
	return eachSample(in, func(band, y, x int) float64 {
		held := slices.ContainsFunc(c.inside(Rows{y, y + 1}), func(run Rows) bool { return run.Lo <= x && x < run.Hi })
		switch v := in[band].At(y, x); {
		case !held && band == c.bands:
			return 0
		case !held:
			return value
		case v == value && c.to.Nodata != c.from.Nodata:
			return c.to.Nodata.Other(t)
		default:
			return v
		}
	})
}
