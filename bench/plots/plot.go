package plots

import (
	"regexp"

	"gonum.org/v1/plot/vg"
)

// Plot is a diagram with two axes.
type Plot struct {
	Title string
	X, Y  Axis
	Lines []Line
	Bars  []Bar   // stacked, over whole numbers of the X axis
	Parts []Style // styles of a bar's parts, from bottom to top
	Notes []string
}

// Line is a series of points in ascending order of X.
type Line struct {
	Style
	X, Y      []float64
	Low, High []float64 // ends of error bars; nil if there are none
	Hollow    []bool    // points whose marker is not filled; nil if all are
}

// Bar is a stack of parts at a position of the X axis.
type Bar struct {
	At    float64
	Parts []float64
}

// Style is the appearance of a line or of a part of a bar.
type Style struct {
	Name   string // name in the legend; "" for no entry
	Colour Colour
	Dashes []float64 // lengths in points; nil for a solid line
	Width  float64   // of the line, in points; 0 draws none
	Marker Marker
	Hatch  Hatch
}

// Size of a plot in points of 1/72 inch. It fits the text width of a page, and stays legible at
// half the size, for a column.
const (
	Width  = 396
	Height = 292
)

// Distances, in points.
const (
	margin     = 8
	letters    = 10 // size of the font
	large      = 11
	small      = 8.5
	lineHeight = 13
	tickLength = 4
)

// draw draws the plot on a canvas of Width by Height.
func (f *Plot) draw(c vg.Canvas, face *faces) {
	p := pen{Canvas: c, faces: face}
	p.box(0, 0, Width, Height, White)
	yLabels := vg.Length(0)
	for _, t := range f.Y.Ticks {
		yLabels = max(yLabels, p.width(letters, t.Label))
	}
	area := frame{
		x0: margin + lineHeight + 4 + yLabels + tickLength + 3,
		x1: Width - margin - 6,
		y0: margin + vg.Length(len(f.Notes))*(small+3) + 2*lineHeight + tickLength + 6,
	}
	// the last label is centred on its tick and extends beyond the axis
	if n := len(f.X.Ticks); n > 0 {
		area.x1 = Width - margin - max(6, p.width(letters, f.X.Ticks[n-1].Label)/2)
	}
	legend := f.legend(&p, Width-margin-area.x0)
	area.y1 = p.title(f.Title, area.x0, area.x1-area.x0) - legend.height() - 6
	f.axes(&p, area)
	legend.draw(&p, area)
	for _, b := range f.Bars {
		f.bar(&p, area, b)
	}
	p.rect(area.x0, area.y0, area.x1, area.y1, Black, 0.8)
	for _, l := range f.Lines {
		f.line(&p, area, l)
	}
	for i, n := range f.Notes {
		y := margin + vg.Length(len(f.Notes)-1-i)*(small+3) + 2
		p.text(small, area.x0, y, n, DarkGrey)
	}
}

// title draws a whole title at the top, and returns where it ends. A long one gets several lines, and then smaller letters.
func (p *pen) title(text string, x, width vg.Length) (bottom vg.Length) {
	const spacing, mostHeight = 1.2, 3 * large
	size := vg.Length(large)
	lines := p.wrapped(size, text, width)
	for size*vg.Length(len(lines)) > mostHeight {
		size *= 0.9
		lines = p.wrapped(size, text, width)
	}

	bottom = Height - margin
	for _, line := range lines {
		p.text(size, x, bottom-size, line, Black)
		bottom -= spacing * size
	}
	return bottom - 5
}

// word matches the text up to a place where a line may end.
var word = regexp.MustCompile(`[^ ,]{0,30}[ ,]?`)

// wrapped divides a text into lines of a width.
func (p *pen) wrapped(size vg.Length, text string, width vg.Length) []string {
	lines := []string{""}
	for _, w := range word.FindAllString(text, -1) {
		if last := len(lines) - 1; p.width(size, lines[last]+w) <= width {
			lines[last] += w
		} else {
			lines = append(lines, w)
		}
	}
	return lines
}

// frame is the area of the data.
type frame struct{ x0, y0, x1, y1 vg.Length }

func (f *Plot) at(a frame, x, y float64) (vg.Length, vg.Length) {
	return a.x0 + (a.x1-a.x0)*vg.Length(f.X.place(x)), a.y0 + (a.y1-a.y0)*vg.Length(f.Y.place(y))
}
