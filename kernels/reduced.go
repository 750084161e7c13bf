package kernels

import (
	"fmt"
	"maps"
	"math"
)

// Reduced returns the chain for a copy of an 8-bit image whose sides are by times smaller. in is
// the image's shape without alpha.
func (c Chain) Reduced(by int, in Shape) (Chain, error) { return c.ReducedOf(by, in, Pixel{}) }

// ReducedOf returns the chain for a copy of the image whose sides are by times smaller: what it makes
// of the copy looks like a copy of the result.
func (c Chain) ReducedOf(by int, in Shape, pixel Pixel) (Chain, error) {
	small := Shape{max(1, in.Width/by), max(1, in.Height/by), in.Channels}
	var reduced Chain
	for _, call := range c {
		next := Call{call.Def, maps.Clone(call.Args)}
		for _, p := range call.Def.Params {
			if p.Length {
				next.Args[p.Name] = value{number: p.reduced(call.Args[p.Name].number, by)}
			}
		}
		out, after, err := outOf(call, in, pixel)
		if err != nil {
			return nil, err
		}
		if reduce := call.Def.reduce; reduce == nil || reduce(next.Args, reduction{by, call.Args, in, small}) {
			if small, _, err = outOf(next, small, pixel); err != nil {
				return nil, fmt.Errorf("on an image %d times smaller: %w", by, err)
			}
			reduced = append(reduced, next)
		}
		in, pixel = out, after
	}
	return reduced, nil
}

// outOf describes an operation's result.
func outOf(c Call, in Shape, p Pixel) (Shape, Pixel, error) {
	stages, err := Chain{c}.StagesOf(in, p)
	if err != nil {
		return in, p, err
	}
	return stageList(stages).out(), stageList(stages).pixel(), nil
}

// reduction describes the copy for which an operation changes its arguments.
type reduction struct {
	by          int
	args        Args  // for the whole image
	full, small Shape // of the image and of the copy, before the operation
}

// reduced returns a length for a copy. Defaults up to 0 have a meaning of their own.
func (p Param) reduced(v float64, by int) float64 {
	if v == p.Default && v <= 0 {
		return v
	}
	v /= float64(by)
	switch {
	case p.Odd:
		v = 2*math.Round((v-1)/2) + 1
	case p.Kind == KindInt:
		v = math.Round(v)
	}
	return min(max(v, p.Min), p.Max)
}

// reduceSides divides parameters that are sides or boxes as text.
func reduceSides(names ...string) func(Args, reduction) bool {
	return func(a Args, r reduction) bool {
		side := func(n int) int { return max(1, (n+r.by/2)/r.by) }
		if n := a.Int("multiple"); n > 1 {
			a["multiple"] = value{number: float64(side(n))}
		}
		for _, name := range names {
			text := a.Text(name)
			width, height := parseBox(text)
			switch {
			case height > 0:
				text = fmt.Sprintf("%dx%d", side(width), side(height))
			case width > 0: // not a percentage
				text = fmt.Sprint(side(width))
			}
			a[name] = value{text: text}
		}
		return true
	}
}

// reduceCrop keeps the part within the copy, where all sides are rounded.
func reduceCrop(a Args, r reduction) bool {
	part := func(at, size string, whole Rows, side, small int) {
		from := min(int(math.Round(float64(whole.Lo)*float64(small)/float64(side))), small-1)
		length := int(math.Round(float64(whole.Len()) * float64(small) / float64(side)))
		a[at], a[size] = value{number: float64(from)}, value{number: float64(min(max(1, length), small-from))}
	}
	area, _ := r.args.cropArea(r.full) // Stages has checked it
	part("x", "width", area.Columns, r.full.Width, r.small.Width)
	part("y", "height", area.Rows, r.full.Height, r.small.Height)
	a["ratio"], a["gravity"] = value{}, value{text: "auto"}
	return true
}

// reduceMatrix divides the distances by which a matrix moves the image.
func reduceMatrix(a Args, r reduction) bool {
	m := parseMatrix(a.Text("matrix"))
	by := float64(r.by)
	a["matrix"] = value{text: fmt.Sprintf("%g %g %g;%g %g %g", m[0], m[1], m[2]/by, m[3], m[4], m[5]/by)}
	for _, side := range []string{"width", "height"} {
		if r.args.Int(side) > 0 {
			a[side] = value{number: max(1, a.Float(side))}
		}
	}
	return true
}

// reduceOverlay shrinks the image that is laid over the other one.
func reduceOverlay(a Args, r reduction) bool {
	if over, err := overlayOf(a); err == nil && a.Text("width") == "" {
		a["width"] = value{text: fmt.Sprint(over.Rect.Dx())}
	}
	return reduceSides("width")(a, r)
}
