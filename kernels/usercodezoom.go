package kernels

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"
)

// The result of python or exec may have another size than its input. The parameter zoom is a whole
// factor, as in 4 or 1/2, or the size of the result of block=whole, as in 800x600. A trial call may
// find that size.

const maxZoom = 1024

func normaliseZoom(text string) (string, error) {
	if size, err := normaliseBox(text); err == nil && strings.ContainsAny(text, "xX×") {
		return size, nil
	}

	above, below, _ := strings.Cut(strings.TrimSuffix(text, "x"), "/")
	to, _ := parseNumber(above)
	from, _ := parseNumber(cmp.Or(below, "1"))
	factor := max(to/from, from/to)
	whole := math.Round(factor)
	isWhole := math.Abs(factor/whole-1) < 0.002 // 0.333 means 1/3
	switch {
	case !isWhole || factor < 1 || whole > maxZoom:
		return "", fmt.Errorf("must be a whole factor up to %d, such as 4, or 1/2 to shrink; with block=whole, a result may have any size", maxZoom)
	case whole == 1:
		return "", nil
	case to < from:
		return "1/" + readableNumber(whole), nil
	}
	return readableNumber(whole), nil
}

// checkZoom returns an error if the parameter zoom contradicts others.
func checkZoom(a Args) error {
	zoom := a.Text("zoom")
	if zoom != "" && a.Text("returns") == ReturnsRows {
		return errors.New("returns=rows gives a table, which has no size; leave out zoom")
	}
	if strings.Contains(zoom, "x") && (a.Text("block") != "whole" || a.Int("halo") > 0) {
		return errors.New("zoom takes a size only with block=whole and no halo; give a factor, such as zoom=4 or zoom=1/2")
	}
	return nil
}

// divisor returns n for zoom=1/n, and otherwise 0.
func (u UserCode) divisor() (n int) {
	_, _ = fmt.Sscanf(u.Zoom, "1/%d", &n)
	return n
}

// chooseSize sets the width and the height of Out.
func (g *Grid) chooseSize() {
	width, height := parseBox(g.Code.Zoom)
	g.Stretches = height > 0
	switch n := g.Code.divisor(); {
	case g.Stretches:
		g.zoomX, g.zoomY = ratio{width, g.In.Width}, ratio{height, g.In.Height}
	case n > 0:
		g.zoomX, g.zoomY = ratio{1, n}, ratio{1, n}
	default:
		n = max(1, width)
		g.zoomX, g.zoomY = ratio{n, 1}, ratio{n, 1}
	}
	g.Out.Width, g.Out.Height = g.zoomX.of(g.In.Width), g.zoomY.of(g.In.Height)
}

// ratio says how many pixels of a result lie on how many of its input.
type ratio struct{ out, in int }

// of returns a length in pixels of the result. A part of a pixel counts.
func (r ratio) of(length int) int { return (length*r.out + r.in - 1) / r.in }

// step returns the side of a pixel of the result, in pixels of the input.
func (r ratio) step() float64 { return float64(r.in) / float64(r.out) }

// Result returns the grid that has the same blocks in the pixels of the result, as if the input had
// been resized before the call. Its blocks have no axis t. Without zoom and halo-t, that is g.
func (g *Grid) Result() *Grid {
	if g.Code.Zoom == "" && g.Code.Frames == 0 {
		return g
	}
	r := *g
	r.Code.Zoom, r.Code.Frames = "", 0
	if g.Code.Zoom == "" {
		return &r
	}
	r.In.Width, r.In.Height = g.Out.Width, g.Out.Height
	r.Width, r.Height = g.zoomX.of(g.Width), g.zoomY.of(g.Height)
	r.Code.Halo, r.Code.Pad = g.zoomX.of(g.Code.Halo), g.zoomX.of(g.Code.Pad)
	return &r
}
