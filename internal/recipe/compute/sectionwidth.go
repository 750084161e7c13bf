package compute

import (
	"cmp"

	"halorun/internal/raster/cascade"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/recipe"
	"halorun/kernels"
)

const (
	// leastDivided is the width from which an image gets sections. Most slides are narrower, and decode each chunk once.
	leastDivided = 1 << 17
	// A section has chunk rows of about sectionBytes, and at most sectionPixels. But it is at least sectionChunks chunks of
	// INPUT wide, because the chunks on both sides of it are decoded again.
	sectionBytes, sectionPixels, sectionChunks = 16 << 20, 1 << 15, 16
)

const (
	// Other images get sections if the busiest thread would have more than mostImbalance times the mean work. The
	// widest sections are taken that give it at most goodImbalance times as much.
	mostImbalance, goodImbalance = 1.3, 1.1
	// mostDecoded limits how often they decode the chunks of INPUT, on average.
	mostDecoded = 1.15
	// leastTask is the number of pixels for which a chunk row of such a section is worth its messages.
	leastTask = 1 << 19
)

// dividedPlane returns the Image that stands for all planes, and their number. It is nil if they cannot have sections.
func dividedPlane(p *recipe.Image) (plane *recipe.Image, count int) {
	plane, count = p, 1
	if s := p.Stack; s != nil {
		if len(s.Forms) > 1 || s.Volumes != nil || s.Out.Deep() || s.PageFiles != nil || s.SharesChunks(0) {
			return nil, 0
		}
		plane, count = s.Forms[0], s.Input.Count
	}
	if plane.Search != "" { // it has parts only for several threads, but checkpoints must suit any number
		return nil, 0
	}
	if !plane.Output.InChunks() || plane.Output.OutputKind().IsLoose() || !plane.Streams() || !plane.Parts || p.Untried || !plane.Stages[0].HasSections() {
		return nil, 0
	}
	return plane, count
}

// usualWidth returns the width of the sections that a plane gets because it is wide, or 0. Released checkpoints depend on it.
func usualWidth(p *recipe.Image) int {
	if p.Output.Width < leastDivided {
		return 0
	}
	shape := p.Output.Chunks().Shape
	column := max(shape.Chunk.Height*p.Output.PixelBytes(), p.Chunks.Height*p.Input.PixelBytes())
	width := min(sectionBytes/column, sectionPixels)
	if p.Packed {
		width = max(width, sectionChunks*p.Chunks.Width)
	}
	if width = roundedWidth(shape, width); width > p.Output.Width/2 {
		return 0
	}
	return width
}

// roundedWidth returns the narrowest section that has at least so many columns.
func roundedWidth(shape cascade.Shape, least int) int {
	width := shape.Chunk.Width
	for width < least || width%(2*shape.Grain) != 0 {
		width += shape.Chunk.Width
	}
	return width
}

// InSections returns the image with sections of at least the given width, if its job allows that. With 0, only a wide
// image gets sections.
func InSections(p *recipe.Image, width int) *recipe.Image {
	plane, _ := dividedPlane(p)
	switch {
	case plane == nil:
		return p
	case width == 0:
		width = usualWidth(plane)
	default:
		width = roundedWidth(plane.Output.Chunks().Shape, width)
	}
	if width == 0 || width >= plane.Output.Width {
		return p
	}
	p = new(*p)
	p.Output = p.Output.InSections(width)
	return p
}

// WidthFor returns the width for InSections that gives work to so many threads. It is 0 unless some would idle.
func WidthFor(p *recipe.Image, threads int) (best int) {
	plane, planes := dividedPlane(p)
	if plane == nil {
		return 0
	}
	shape, all := plane.Output.Chunks().Shape, plane.Output.Width
	height := min(shape.Chunk.Height, plane.Output.Height)
	chunkRows := planes * ((plane.Output.Height + height/2) / height)
	imbalance := func(width int) float64 {
		busiest := ceilDiv(chunkRows*ceilDiv(all, width), threads) * width
		return float64(busiest*threads) / float64(chunkRows*all)
	}
	widest, step := cmp.Or(usualWidth(plane), all), roundedWidth(shape, 1)
	least := imbalance(widest)
	if least <= mostImbalance {
		return 0
	}
	least /= goodImbalance // a smaller gain is not worth the repeated decoding
	for count := all/widest + 1; count <= ceilDiv(all, step) && all/count*height >= leastTask && least > goodImbalance; count++ {
		width := ceilDiv(all, count*step) * step
		if own := imbalance(width); own <= least && ceilDiv(all, width) == count && newSections(InSections(p, width)).decodedTimes() <= mostDecoded {
			best, least = width, own
		}
	}
	return best
}

func ceilDiv(a, b int) int { return (a + b - 1) / b }

// decodedTimes returns how often the sections decode a chunk of INPUT, on average.
func (s *sections) decodedTimes() float64 {
	sideways, sum := chunkrows.Grid{Height: s.whole.Chunks.Width, Top: s.whole.Chunks.Left}, 0
	decoded := func(p *recipe.Image) int {
		return kernels.Rows(sideways.Around(p.Columns)).Clamp(p.Input.Width).Len()
	}
	for _, section := range s.images {
		sum += decoded(section)
	}
	once := decoded(s.whole)
	return float64(max(sum, once+(len(s.images)-1)*s.whole.Widest)) / float64(once)
}
