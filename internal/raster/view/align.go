package view

import (
	"cmp"
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
)

// Values of Alignment.Filter.
const (
	FilterNearest = "nearest"
	FilterLinear  = "linear"
	FilterArea    = "area"
)

// Grid is a grid onto which images are aligned.
type Grid struct {
	Name          string // of its image, for messages
	Width, Height int
	Image         metadata.Image // has the place of exactly these pixels
	Full          [2]int         // the size of level 0
	shrunk        bool           // the pixels stand for a larger image, which the job resizes
	Rule          Rule

	OnFull metadata.Placement // how the pixels lie on those of level 0
}

// Rule says how an image that is not a map lies on a grid.
type Rule int

// The rules. All but the first go by origin and pixel size if both images state them.
const (
	EdgeToEdge Rule = iota
	ByOrigin        // a plane of the grid gets the plane under its centre
	AsMask          // it gets all planes that it overlaps, and any size is usual
)

// GridOf returns the grid of the pixels of a plane, which has a name for messages.
func GridOf(h *source.Header, name string) Grid {
	width, height := h.FullSize()
	t := Grid{Name: cmp.Or(name, "the image"), Width: h.Width, Height: h.Height, Image: h.Placed(h.Shrinkage()), Full: [2]int{width, height}, shrunk: width > h.Width}
	t.OnFull = h.Shrinkage().On(cmp.Or(h.OnFull, metadata.Identity))
	t.Image = t.Image.AsGrid() // a long list of files keeps all its grids
	if len(h.Levels) > 0 {
		t.Full = h.Levels[0]
	}
	return t
}

// Alignment says how an image is read on another grid.
type Alignment struct {
	Name   string                                 // of the image, for messages
	Open   func(level int) (source.Source, error) // each call returns another source
	Filter string                                 // "" is FilterNearest
	Flags  bool                                   // its samples are picked from level 0, whatever the filter
	Ends   bool                                   // other planes of the grid lie outside the image
	Beyond notice.List                            // for an image that reaches beyond the grid
	Budget source.Budget
	Reads  int // how often each pixel of the grid will be read, at least 1
}

// Onto returns the image on the grid, with its own type and bands. Pixels outside the image have its
// nodata value. Without one they are NaN, or else the view has alpha, which is 0 there.
//
// Unless the view is read FromTop, each chunk is decoded once, in whatever boxes. Its chunks say where those of the
// image lie on the grid, as far as they are regular.
func (a Alignment) Onto(t Grid) (source.Source, error) {
	r, err := a.Open(0)
	if err != nil {
		return nil, err
	}
	h := r.Describe()
	own := GridOf(h, a.Name)
	p, notices, err := own.PlaceOn(t, OutsideOption(h.Info))
	if err != nil {
		r.Close()
		return nil, err
	}
	a.Filter = a.filterFor(h.Info, p, t)
	level := p.level(h.Overviews())
	if a.Flags {
		level = 0
	}
	if level > 0 {
		r.Close()
		if r, err = a.Open(level); err != nil {
			return nil, err
		}
		h = r.Describe()
		by := h.Downsample
		if !p.stated { // edge meets edge
			by = [2]float64{float64(own.Width) / float64(h.Width), float64(own.Height) / float64(h.Height)}
		}
		p = p.reduced(by)
		notices.Add(levelNotices(a.Filter, h.Info)...)
	}
	c := p.cover(h.Info, a.Filter)
	c.ends = a.Ends
	v := newAligned(r, c, max(1, a.Reads), true)
	notices.Add(v.notices(t.Name)...)
	if !v.inside.Empty() && p.ReachesBeyond(h.Width, h.Height) {
		notices.Add(a.Beyond...)
	}
	result := r
	if !v.changesNothing() {
		v.Spill = v.newSpill(a.Budget, 1)
		v.setChunks(v.grid())
		v.Cost.Memory, v.Header.Budget = v.Cost.Memory.Plus(r.Chunks().Memory), &a.Budget
		result, h = source.OnClose(v, v.Spill.Close), v.Header
		h.Place, h.Map, h.CRS = t.Image.Place, t.Image.Map, t.Image.CRS
	}
	h.Corrections = slices.Concat(h.Corrections, p.Corrections)
	h.Notices, h.Regridded = slices.Concat(h.Notices, notices), level > 0 || !v.isIdentity()
	return result, nil
}

// filterFor returns the filter that suits an image which lies on a grid as p says. If that grid is a reduced copy, whose
// pixels are averages, a finer image is averaged, too. So the result does not depend on which file has levels.
func (a Alignment) filterFor(in source.Info, p Placing, t Grid) string {
	x, y := p.steps()
	switch finer := min(math.Abs(x[0]), math.Abs(y[1])) > 1+tolerance; {
	case a.Flags:
		return FilterNearest
	case t.shrunk && finer && !in.HasClasses() && (in.Type.IsFloat() || in.Type.Bytes() <= 2):
		return FilterArea
	}
	return a.Filter
}

// OutsideOption returns the option with which gdalwarp marks the pixels outside an image, if it needs one.
func OutsideOption(in source.Info) string {
	switch _, marks := in.Nodata.In(in.Type); {
	case marks || in.Alpha:
		return ""
	case in.Type.IsFloat():
		return " -dstnodata nan"
	}
	return " -dstalpha"
}

// levelNotices warns of a reduced copy from which integers are picked: GDAL averages those of a COG by default.
func levelNotices(filter string, in source.Info) notice.List {
	if cmp.Or(filter, FilterNearest) != FilterNearest || in.Type.IsFloat() || in.HasClasses() {
		return nil
	}
	return notice.List{notice.Of("it is read from its reduced copy of %d×%d pixels, as in gdalwarp", in.Width, in.Height).
		Advise("classes and flags need copies that were not averaged")}
}
