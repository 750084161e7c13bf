package vrt

import (
	"image"
	"slices"
)

// Tree is a Dataset with the VRTs among its files. Equal VRTs share a Tree.
type Tree struct {
	*Dataset
	Inner map[*File]*Tree
}

// Work is counted in pixels that are painted.
const (
	layerWork = 1 << 14 // for finding and opening the file of a layer
	smallWork = 1 << 31 // takes seconds
	// mostRepeats is how much more work a Tree may take than reading each of its VRTs once.
	mostRepeats = 32
)

// Multiplies reports whether the VRTs show the same parts of each other so often that reading would take far longer
// than their sizes suggest. Each level can multiply the work by its number of layers.
func (t *Tree) Multiplies() bool {
	if len(t.Inner) == 0 {
		return false
	}
	w := work{limit: max(smallWork, mostRepeats*t.workOnce(map[*Tree]bool{})), known: map[window]float64{}}
	return w.of(window{t, image.Rect(0, 0, t.Width, t.Height)}) > w.limit
}

func workFor(area image.Rectangle) float64 {
	return layerWork + float64(float64(area.Dx())*float64(area.Dy()))
}

// workOnce returns the work for the layers of all VRTs that are not yet counted.
func (t *Tree) workOnce(counted map[*Tree]bool) (sum float64) {
	if counted[t] {
		return 0
	}
	counted[t] = true
	for _, l := range t.Layers {
		sum += workFor(l.Area)
		if inner := t.Inner[l.File]; inner != nil {
			sum += inner.workOnce(counted)
		}
	}
	return sum
}

type window struct {
	*Tree
	area image.Rectangle
}

type work struct {
	limit float64 // at which counting stops
	known map[window]float64
}

// of returns the work for reading a window.
func (w work) of(in window) float64 {
	sum, ok := w.known[in]
	if ok {
		return sum
	}
	for _, l := range in.Under(in.area) {
		sum += workFor(in.area.Intersect(l.Area))
		if inner := in.Inner[l.File]; inner != nil {
			x, y := in.Axes(l, inner.Width, inner.Height)
			if a := in.area.Intersect(image.Rect(x.Lo, y.Lo, x.Hi, y.Hi)); !a.Empty() {
				sum += w.of(window{inner, image.Rect(x.At(a.Min.X), y.At(a.Min.Y), x.At(a.Max.X-1)+1, y.At(a.Max.Y-1)+1)})
			}
		}
		if sum > w.limit || in.area.In(l.Area) && l.Hides(l.Picks, len(in.Bands)) {
			break
		}
	}
	w.known[in] = sum
	return sum
}

// Hides reports whether some picks of the layer cover all that lies under its Area, in so many bands.
func (l *Layer) Hides(picks []Pick, bands int) bool {
	return l.File.Width > 0 && len(picks) == bands && !slices.ContainsFunc(picks, func(p Pick) bool { return !p.Opaque() })
}
