package raster

import (
	"cmp"
	"math"
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/internal/notice"
)

// Values of Options.WithFilter.
const (
	FilterNearest = "nearest"
	FilterLinear  = "linear"
	FilterArea    = "area"
)

// target is a grid onto which images are aligned.
type target struct {
	name          string // of its image, for messages
	width, height int
	image         metadata.Image // has the place of exactly these pixels
	full          [2]int         // the size of level 0
	shrunk        bool           // the pixels stand for a larger picture, which the job resizes
	anySize       bool           // as for a mask, any size is usual
}

// targetOf returns the grid of the pixels that r delivers.
func targetOf(r *Reader) target {
	in := r.info
	width, height := in.FullSize()
	t := target{r.name, in.Width, in.Height, in.Image.Placed(in.Shrinkage()), [2]int{width, height}, width > in.Width, false}
	if len(r.levels) > 0 {
		t.full = r.levels[0]
	}
	return t
}

// alignment says how an image is read on another grid.
type alignment struct {
	name   string                           // of the image, for messages
	open   func(level int) (*Reader, error) // each call returns another Reader; closing it leaves the file open
	filter string                           // "" is FilterNearest
	flags  bool                             // its samples are picked from level 0, whatever the filter
	budget budget
	reads  int // how often each pixel of the grid will be read, at least 1
}

// onto returns a Reader of the image on the grid, with its own type and bands. Pixels outside the image have its
// nodata value. Without one they are NaN, or else the Reader has alpha, which is 0 there.
//
// If the Reader is Direct, any area can be read, and each chunk is decoded once in whatever areas that happens.
// Reading.Chunks then says where the image's chunk rows lie on the grid, as far as they are regular. Otherwise whole rows must
// be read from top to bottom.
func (a alignment) onto(t target) (*Reader, error) {
	r, err := a.open(0)
	if err != nil {
		return nil, err
	}
	own := targetOf(r)
	own.name = a.name
	p, notices, err := own.placeOn(t, holesOption(r.info))
	if err != nil {
		r.Close()
		return nil, err
	}
	a.filter = a.filterFor(r.info, p, t)
	level := p.level(r.overviews())
	if a.flags {
		level = 0
	}
	if level > 0 {
		r.Close()
		if r, err = a.open(level); err != nil {
			return nil, err
		}
		by := r.stored.Downsample
		if !p.onMap { // edge meets edge
			by = [2]float64{float64(own.width) / float64(r.info.Width), float64(own.height) / float64(r.info.Height)}
		}
		p = p.reduced(by)
		notices.Add(levelNotices(a.filter, r.info)...)
	}
	v := newAligned(r, p.cover(r.info, a.filter), max(1, a.reads), true)
	notices.Add(v.notices(t.name)...)
	r.asStored = level == 0 && v.isIdentity()
	if v.changesNothing() {
		r.info.Notices = slices.Concat(r.info.Notices, notices)
		return r, nil
	}
	v.spill = v.newSpill(a.budget, 1)
	h := &header{Info: v.info}
	h.Notices = slices.Concat(h.Notices, notices)
	h.Map, h.CRS, h.PixelSize = t.image.Map, t.image.CRS, t.image.PixelSize
	v.attach(h, v.grid())
	return &Reader{
		name: r.name, part: r.part, file: r.file, root: r, manyFiles: r.manyFiles, size: r.size, info: h.Info, stored: r.stored, access: h.access,
		budget: a.budget, memory: need{h.takes.memory + r.memory.memory, h.takes.leastMemory + r.memory.leastMemory},
		damage: r.Damage, decoded: r.Decoded, close: v.spill.close, asStored: r.asStored,
	}, nil
}

// filterFor returns the filter that suits an image which lies on a grid as p says. If that grid is a reduced copy, whose
// pixels are averages, a finer image is averaged, too. So the result does not depend on which file has levels.
func (a alignment) filterFor(in Info, p placing, t target) string {
	x, y := p.steps()
	switch finer := min(math.Abs(x[0]), math.Abs(y[1])) > 1+tolerance; {
	case a.flags:
		return FilterNearest
	case t.shrunk && finer && !in.HasClasses() && (in.Type.IsFloat() || in.Type.Bytes() <= 2):
		return FilterArea
	}
	return a.filter
}

// holesOption returns the option with which gdalwarp marks the pixels outside an image, if it needs one.
func holesOption(in Info) string {
	switch _, marks := in.Nodata.In(in.Type); {
	case marks || in.Alpha:
		return ""
	case in.Type.IsFloat():
		return " -dstnodata nan"
	}
	return " -dstalpha"
}

// levelNotices warns of a reduced copy from which integers are picked: GDAL averages those of a COG by default.
func levelNotices(filter string, in Info) notice.List {
	if cmp.Or(filter, FilterNearest) != FilterNearest || in.Type.IsFloat() || in.HasClasses() {
		return nil
	}
	return notice.List{notice.Of("it is read from its reduced copy of %d×%d pixels, as in gdalwarp", in.Width, in.Height).
		Advise("classes and flags need copies that were not averaged")}
}
