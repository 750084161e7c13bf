package kernels

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
)

var _ = register(Definition{
	Name: "crop", Order: 62, Label: "Crop", Group: groupSize, Border: BorderNone, keeps: keepsUnits,
	Short:   "WIDTHxHEIGHT+X+Y or RATIO",
	Summary: "cut out an aspect ratio, polygons, or a box, also in µm",
	Doc:     "cuts out a part of the image",
	Example: "crop:x=10,y=20,width=-10,height=-20",
	Params: []Param{
		cropParam("x", "Left edge", "left edge of the part; if negative, counted from the right edge of the image"),
		cropParam("y", "Top edge", "top edge; if negative, counted from the bottom"),
		cropParam("width", "Width", "width of the part; 0: up to the right edge; -100: up to 100 pixels before it"),
		cropParam("height", "Height", "the same for the height"),
		{Name: "ratio", Label: "Proportions", Kind: KindText, Normalise: unlessEmpty(normaliseRatio), optional: true,
			Doc: "an aspect ratio such as 16:9; keeps the largest such part"},
		{Name: "gravity", Label: "Place", Kind: KindChoice, Text: "auto", Choices: append([]string{"auto"}, gravityParam.Choices...), optional: true,
			Doc: "where the part lies, instead of x and y; auto: a ratio in the centre"},
		{Name: "bbox", Label: "Box on the map", Kind: KindText, Normalise: normaliseBBox, optional: true, Doc: bboxOrder + " in the map's units, instead of pixels; without a map, from the top left corner with a unit, as in 10 10 60 60 um; it grows to whole pixels and ends with the image"},
		{Name: "polygons", Label: "Polygons", Kind: KindText, Normalise: normalisePolygons, file: &paramFile{kind: polygonsKind}, optional: true,
			Doc: "@FILE with polygons, instead of a rectangle; the part has their extent, and pixels outside them become missing"},
		{Name: "z", Label: "First plane", Kind: KindInt, Min: -maxPlanes, Max: maxPlanes, Usual: Range{0, 100}, Step: 1, optional: true, Doc: "first plane along z, from 0; if negative, counted from the end"},
		{Name: "planes", Label: "Planes", Kind: KindInt, Min: -maxPlanes, Max: maxPlanes, Usual: Range{0, 100}, Step: 1, optional: true, Doc: "the same as width, in planes along z"},
	},
	alongZ: cropsPlanes,
	Check:  checkCrop,
	defaults: func(a Args) {
		if a.Text("ratio") != "" && a.Text("gravity") == "auto" && a["x"].omitted && a["y"].omitted {
			a["gravity"] = value{text: "centre"}
		}
	},
	resolve: resolveCrop,
	reduce:  reduceCrop,
	Build: func(a Args, _ int) ([]Op, error) {
		if a.Text("bbox")+a.Text("polygons") != "" {
			return nil, errNoWorld
		}
		ops := []Op{moved(func(in Shape) ([]Op, error) {
			area, err := a.cropArea(in)
			return []Op{crop{area, in}}, err
		})}
		if w := a[wrapKey].wrap; w != nil {
			ops = append(ops, moved(w.fit))
		}
		if cropsPlanes(a) {
			ops = append(ops, planeCrop{z: a.Int("z"), planes: a.Int("planes")})
		}
		return ops, nil
	},
})

// cropParam returns a parameter in pixels, or in percent of the image's side.
func cropParam(name, label, doc string) Param {
	p := pixelsParam(name, label, 0, -maxSide, 4000, doc)
	p.ofSide = true
	return p
}

func checkCrop(a Args) error {
	hasCorner := a.Float("x") != 0 || a.Float("y") != 0
	hasSize := a.Float("width") != 0 || a.Float("height") != 0 || a.Text("ratio") != ""
	hasGravity := a.Text("gravity") != "auto"
	switch {
	case a.Text("bbox") != "" && (hasCorner || hasSize):
		return errors.New("use either bbox, or x, y, width, height and ratio; for both, use crop twice")
	case a.Text("polygons") != "" && (hasCorner || hasSize || a.Text("bbox") != ""):
		return errors.New("use either polygons or a rectangle; for both, use crop twice")
	case hasGravity && hasCorner:
		return errors.New("use either gravity, or x and y; for both, use crop twice")
	case hasGravity && !hasSize:
		return errors.New("gravity needs ratio, width or height, as in crop:ratio=1:1,gravity=top")
	}
	return nil
}

// parseRatio returns the numbers of WIDTH:HEIGHT. An invalid one is 0.
func parseRatio(text string) (width, height float64) {
	w, h, _ := strings.Cut(strings.Replace(text, "/", ":", 1), ":")
	width, _ = parseNumber(w)
	height, _ = parseNumber(h)
	return width, height
}

func normaliseRatio(text string) (string, error) {
	width, height := parseRatio(text)
	if min(width, height) > 0 && max(width, height) <= maxSide {
		return formatNumber(width) + ":" + formatNumber(height), nil
	}
	return "", errors.New("use two positive numbers, such as 16:9 or 1.5:1")
}

func cropsPlanes(a Args) bool { return a.Int("z") != 0 || a.Int("planes") != 0 }

// cropping returns the call of crop for an area.
func (c Call) cropping(area Area) Call {
	for name, v := range map[string]int{"x": area.Columns.Lo, "y": area.Rows.Lo, "width": area.Columns.Len(), "height": area.Rows.Len()} {
		c = c.with(name, value{number: float64(v)})
	}
	return c.with("bbox", value{}).with("polygons", value{})
}

// cropArea returns the part of an image that crop keeps. The page's rectangle.js has the same rules.
func (a Args) cropArea(in Shape) (Area, error) {
	columns, errX := a.selected("x", "width", "wide", in.Width)
	rows, errY := a.selected("y", "height", "high", in.Height)
	width, height := columns.Len(), rows.Len()
	if across, down := parseRatio(a.Text("ratio")); across > 0 {
		w, h := float64(width), float64(height)
		width = max(1, int(min(w, math.Round(h*across/down))))
		height = max(1, int(min(h, math.Round(w*down/across))))
	}

	if a.Text("gravity") != "auto" {
		columns, rows = Rows{Hi: in.Width}, Rows{Hi: in.Height}
	}
	x, y := a.gravitate(columns.Len()-width, rows.Len()-height)
	return Area{Rows{Hi: height}.shifted(rows.Lo + y), Rows{Hi: width}.shifted(columns.Lo + x)}, cmp.Or(errX, errY)
}

// selected returns the pixels that the parameters at and size choose along a side. Negative numbers
// count from its end. Edges are rounded, not lengths, so that adjacent percentages share no pixel.
func (a Args) selected(at, size, dimension string, side int) (Rows, error) {
	// In hundredths of a pixel, the sums of whole percentages are exact.
	hundredths := func(name string) float64 {
		if a[name].percent {
			return float64(a.Float(name) * float64(side))
		}
		return a.Float(name) * 100
	}
	from, length, end := hundredths(at), hundredths(size), float64(side*100)
	if from < 0 {
		from += end
	}
	to := from + length
	if length <= 0 {
		to = end + length
	}
	r := Rows{Lo: min(int(math.Round(from/100)), side-1)}
	r.Hi = max(int(math.Round(to/100)), r.Lo+1)

	text := Param{Kind: KindInt}.format
	switch {
	case from < 0 || from >= end:
		return r, fmt.Errorf("%s=%s is outside of the image, which is %d pixels %s", at, text(a[at]), side, dimension)
	case r.Hi > side:
		return r, fmt.Errorf("%s=%s is too much, because only %d pixels follow", size, text(a[size]), side-r.Lo)
	case to <= from:
		return r, fmt.Errorf("%s=%s leaves nothing of the image, which is %d pixels %s", size, text(a[size]), side, dimension)
	}
	return r, nil
}

// crop is the op that copies an area of an image.
type crop struct {
	Area
	in Shape
}

func (c crop) OutShape(Shape) Shape { return Shape{c.Columns.Len(), c.Rows.Len(), c.in.Channels} }
func (c crop) InRows(out Rows) Rows { return Rows{out.Lo + c.Rows.Lo, out.Hi + c.Rows.Lo} }
func (c crop) Border() Border       { return BorderNone }
func (c crop) Bind(Shape) Applier   { return c }
func (c crop) Place() Placement     { return shifted(float64(c.Columns.Lo), float64(c.Rows.Lo)) }

// Apply implements Applier.
func (c crop) Apply(dst, src [][]byte, _ Rows) {
	for i, row := range dst {
		copy(row, src[i][c.Columns.Lo*c.in.Channels:])
	}
}

// Reference implements Op.
func (c crop) Reference(in Planes) Planes {
	return picked(in, c.OutShape(c.in), func(y, x int) (int, int) { return y + c.Rows.Lo, x + c.Columns.Lo })
}

// Narrowed returns the columns of its input that the stage uses, and the same stage for an input that has
// only these columns. They are all columns unless the stage begins with crop.
func (s Stage) Narrowed() (Stage, Rows) {
	columns := Rows{Hi: s.In.Width}
	s.Steps = slices.Clone(s.Steps)
	n := 0
	for ; n < len(s.Steps) && s.Rearrange == nil; n++ {
		c, ok := s.Steps[n].Op.(crop)
		if !ok {
			break
		}
		columns = c.Columns.shifted(columns.Lo)
	}
	s.In.Width = columns.Len()
	for i := range n {
		step := &s.Steps[i]
		step.In.Width, step.Out.Width = s.In.Width, s.In.Width
		step.Op = crop{Area{step.Op.(crop).Rows, Rows{Hi: s.In.Width}}, step.In}
	}
	return s, columns
}
