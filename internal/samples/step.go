package samples

import (
	"slices"
	"sync"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// Step converts stored rows. Its fields describe the result. It is safe for concurrent use.
type Step struct {
	Type    dtype.Type
	Bands   int // with alpha
	Alpha   bool
	Palette metadata.Palette // for which the samples stand; nil: they are not indexes
	Nodata  dtype.Nodata
	// Tag is the file's value for all picked bands, whether or not it counts. If they have different ones, which
	// all became Nodata, OwnNodata has them unless the samples are Converted.
	Tag         dtype.Nodata
	OwnNodata   []dtype.Nodata
	Mask        metadata.MaskUse
	Notices     notice.List // for the user: what was changed or dropped
	Corrections []string    // name the reasons why earlier versions delivered other samples

	Picked    []int // the stored bands, from 1, that are read apart from alpha
	Chosen    bool  // by Options.Bands
	Indexes   bool  // the samples are those of a palette, whether or not Palette is set
	LookedUp  bool  // the samples are the colours of a palette
	Narrowed  bool  // to Options.Needs
	Unscaled  bool  // by Options.Unscale; the results then count as the stored values
	Converted bool  // the type or the scale is not that of the file
	// A sample v stands for the stored value Gain·v + Offset. Gain is 0 if there is no such rule.
	Gain, Offset float64

	colours chain
	alpha   *chain // nil: no stage of colours needs it
}

// Further values of Step.Mask. For its caller, both are ordinary alpha.
const (
	maskIsOpacity  = metadata.MaskIsAlpha + 1 + iota // for the user's own alpha or background
	maskJoinsAlpha                                   // the file has alpha, too, and the mask hides further pixels
)

func (s *Step) maskReplacesAlpha() bool {
	return s.Mask == metadata.MaskIsAlpha || s.Mask == maskIsOpacity
}

// UsesMask reports whether Row needs the mask.
func (s *Step) UsesMask() bool { return s.Mask != metadata.MaskUnused }

// PixelBytes returns the size of a delivered pixel.
func (s *Step) PixelBytes() int { return s.Bands * s.Type.Bytes() }

// Copies reports whether rows are delivered as they are stored.
func (s *Step) Copies() bool { return len(s.colours.stages) == 0 && s.colours.from.inPlace() }

// Planes returns the planes that Row reads, from 0 and in ascending order.
func (s *Step) Planes() (planes []int) {
	for _, c := range []*chain{&s.colours, s.alpha} {
		for i := 0; c != nil && i < len(c.from.sources); i++ {
			planes = append(planes, c.from.sources[i].plane)
		}
	}
	slices.Sort(planes)
	return slices.Compact(planes)
}

// Row fills dst with the pixels of a stored row from column x on. planes has the row of each band, or
// one row if the Layout is not planar; those that Planes does not list may be nil. If the Step UsesMask,
// mask has a byte for each pixel of dst, which is 0 where data is missing.
func (s *Step) Row(dst []byte, planes [][]byte, x int, mask []byte) {
	size := s.PixelBytes()
	if s.Copies() {
		copy(dst, planes[s.colours.from.sources[0].plane][x*size:])
		return
	}
	w := pool.Get().(*work)
	defer pool.Put(w)
	most := partSamples / max(len(s.Picked)+1, 4)
	for at, all := 0, len(dst)/size; at < all; at += most {
		w.pixels = min(most, all-at)
		if s.UsesMask() {
			w.mask = mask[at:][:w.pixels]
		}
		if s.alpha != nil {
			w.alpha = w.buffers[2][:w.pixels*s.alpha.pixelBytes()]
			s.alpha.run(w.alpha, planes, x+at, w)
		}
		s.colours.run(dst[at*size:][:w.pixels*size], planes, x+at, w)
	}
	w.mask = nil
}

// partSamples is how many samples pass through the stages at a time, so that they stay in the cache.
const partSamples = 4096

// work holds the buffers of one goroutine, and what stages need to know about the current pixels.
type work struct {
	values      [partSamples]float64
	opacities   [partSamples / 4]float64
	buffers     [3][8 * partSamples]byte
	pixels      int
	alpha, mask []byte
}

var pool = sync.Pool{New: func() any { return new(work) }}

// chain gathers bands, and passes them through stages.
type chain struct {
	from   gatherer
	stages []stage

	kind  dtype.Type // after the last stage
	bands int
}

type stage struct {
	apply      func(dst, src []byte, w *work)
	pixelBytes int // of dst
}

func (c *chain) pixelBytes() int { return c.bands * c.kind.Bytes() }

// add appends a stage, which gives that many bands of a type.
func (c *chain) add(kind dtype.Type, bands int, apply func(dst, src []byte, w *work)) {
	c.kind, c.bands = kind, bands
	c.stages = append(c.stages, stage{apply, c.pixelBytes()})
}

func (c *chain) run(dst []byte, planes [][]byte, x int, w *work) {
	if len(c.stages) == 0 {
		c.from.gather(dst, planes, x, w)
		return
	}
	src := w.buffers[1][:w.pixels*c.from.pixelBytes()]
	if c.from.inPlace() {
		src = planes[c.from.sources[0].plane][x*c.from.pixelBytes():][:len(src)]
	} else {
		c.from.gather(src, planes, x, w)
	}
	for i, s := range c.stages {
		to := w.buffers[i%2][:w.pixels*s.pixelBytes]
		if i == len(c.stages)-1 {
			to = dst
		}
		s.apply(to, src, w)
		src = to
	}
}
