package raster

import (
	"cmp"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
)

// Planes of a partner that share chunks are read one by one, through the cache of their source. That decodes each chunk once
// if the same small area of all these planes is read in turn, as it is for a layer. Chunks that are too large for that are read
// through the partner's own layers.

// withLayers returns the arrangement of INPUT's planes. If they have no layers but a partner has,
// they are grouped by the partner's layers, so that its chunks are decoded once. first reads plane
// 0.
func (all partners) withLayers(a *Arrangement, first source.Source) *Arrangement {
	if how := source.ReadingOf(first); a.Layer != nil || len(a.Series) != 1 || !how.Direct || how.Chunks.Top != 0 {
		return a
	}
	for _, p := range all {
		from, _ := p.level(0) // it is open
		own := from.Arranged().Layer
		if own == nil || !p.coversDepth() {
			continue
		}
		layered := *a
		layered.Layer = make(metadata.Numbers, a.Count)
		numbers, served := map[[2]int]int{}, map[int]int{}
		for i := range layered.Layer {
			plane := p.planes[a.Original(i)][0]
			key := [2]int{own[plane], served[plane]} // a volume that serves all times is a layer at each
			served[plane]++
			if _, known := numbers[key]; !known {
				numbers[key] = len(numbers)
			}
			layered.Layer[i] = numbers[key]
		}
		return &layered
	}
	return a
}

// openLayer returns the source of the planes of a layer, with their partners. Its chunks are those of the planes, or
// multiples of them that a partner has.
func (s *Stack) openLayer(planes []int) (source.Source, error) {
	own, chunks, err := s.ownLayer(planes)
	if err != nil || s.partners == nil {
		return own, err
	}
	parts, grid := []source.Source{own}, chunks
	for _, p := range s.partners {
		layer, g, err := s.partnerLayer(p, planes, chunks)
		if err != nil {
			view.CloseAll(parts)
			return nil, p.Blame(source.UnlessFailed(p.file.In, err))
		}
		parts = append(parts, layer)
		if g.Any() && g.Width%grid.Width == 0 && g.Height%grid.Height == 0 && g.Left == grid.Left && g.Top == grid.Top {
			grid = g
		}
	}
	return view.Interleave(parts, s.Forms[s.FormOf(planes[0])].Info.With, grid), nil
}

// mostCovering is the most bytes of a chunk of covering, for callers without Options.Block.
const mostCovering = 128 << 20

// covering enlarges the chunks of INPUT (own) by whole multiples until one covers a chunk of the
// partner, which is then decoded only once. An enlarged chunk is limited to most pixels.
func covering(own, partner chunkrows.Grid, in Info, most int64) chunkrows.Grid {
	if !partner.Any() || partner.Left != own.Left || partner.Top != own.Top {
		return own
	}
	times := func(own, partner, size int) int {
		if partner%own != 0 && partner < size {
			return 1
		}
		return (min(partner, size) + own - 1) / own
	}
	across, down := times(own.Width, partner.Width, in.Width), times(own.Height, partner.Height, in.Height)
	for across*down > 1 && int64(across*own.Width)*int64(down*own.Height) > most {
		if down > 1 {
			down = (down + 1) / 2
		} else {
			across = (across + 1) / 2
		}
	}
	own.Width, own.Height = across*own.Width, down*own.Height
	return own
}

// ownLayer opens planes that share chunks as one source, without the partners. It also returns the
// chunks.
func (s *Stack) ownLayer(planes []int) (layer source.Source, chunks chunkrows.Grid, err error) {
	if s.planes.Arranged().Layer != nil {
		if layer, err = s.planes.Planes.(source.Layers).OpenLayer(planes, s.options.Request); err == nil {
			chunks = layer.Chunks().Grid
		}
		return layer, chunks, err
	}
	layer, err = view.Concat(singly(planes), func(one []int) (source.Source, error) { return s.openOwn(one[0], true) })
	f := s.Forms[0]
	return layer, cmp.Or(f.Reading.Chunks, chunkrows.Grid{Width: f.Info.Width, Height: f.Info.Height}), err
}

// singly returns a group for each plane.
func singly(planes []int) [][]int { return slices.Collect(slices.Chunk(planes, 1)) }

// partnerLayer returns a partner of some planes that have the given chunks, and the chunks that suit both.
func (s *Stack) partnerLayer(p *partner, planes []int, chunks chunkrows.Grid) (source.Source, chunkrows.Grid, error) {
	in := s.Forms[s.FormOf(planes[0])].Info
	first, err := s.openOwn(planes[0], false)
	if err != nil {
		return nil, chunks, err
	}
	first.Close()
	on := view.GridOf(first.Describe(), s.name)
	if groups := p.uncachedLayers(planes, s.Arrangement, on, chunks); groups != nil {
		stored, _ := p.level(0) // it is open
		layer, err := view.Concat(groups, func(planes []int) (source.Source, error) {
			return stored.Planes.(source.Layers).OpenLayer(planes, p.options.Request)
		})
		if err != nil {
			return nil, chunks, err
		}
		return partnerView{source.Checked(layer, ""), p}, layer.Chunks().Grid, nil
	}
	layer, err := view.Concat(singly(planes), func(one []int) (source.Source, error) { return p.view(s.Original(one[0]), s.Count, on) })
	if err == nil && p.planes != nil {
		most := cmp.Or(4*s.options.Block, mostCovering) // half of the memory that a decoder may take for a chunk
		chunks = covering(chunks, source.ReadingOf(layer).Chunks, in, most/int64(len(planes)*in.PixelBytes()))
	}
	return layer, chunks, err
}

// uncachedLayers returns the partner's planes by its own layers, if their chunks are too large for its cache and need
// no alignment. Otherwise it returns nil.
func (p *partner) uncachedLayers(planes []int, of *Arrangement, on view.Grid, grid chunkrows.Grid) (groups [][]int) {
	const pieces = 8      // that threads and their neighbours keep in the cache
	from, _ := p.level(0) // it is open
	layers := from.Arranged().Layer
	if layers == nil || !p.coversDepth() {
		return nil
	}
	r, err := p.aligned(p.planes[of.Original(planes[0])][0], on, 1)
	if err != nil {
		return nil // reading its planes reports it
	}
	defer r.Close()
	own := source.ReadingOf(r).Chunks
	piece := int64(max(grid.Width, own.Width)) * int64(max(grid.Height, own.Height)) * int64(len(planes)*r.Describe().PixelBytes())
	if r.Describe().Regridded || pieces*piece <= p.options.LayerCache() {
		return nil
	}
	last := -1
	for _, plane := range planes {
		plane = p.planes[of.Original(plane)][0]
		switch {
		case plane <= last:
			return nil
		case last < 0 || layers[plane] != layers[last]:
			groups = append(groups, nil)
		}
		groups[len(groups)-1], last = append(groups[len(groups)-1], plane), plane
	}
	return groups
}

// mostLayerCache is the most memory for chunks that have several pages.
const mostLayerCache = 256 << 20

// LayerCache returns the memory for chunks that have several pages.
func (o Options) LayerCache() int64 { return min(o.Budget().Memory/4, mostLayerCache) }
