package raster

import (
	"cmp"
	"errors"
	"image"
	"io"
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
)

// Planes of a partner that share chunks are read one by one, through the cache of their source. That decodes each chunk once
// if the same small area of all these planes is read in turn, as it is for a layer. Chunks that are too large for that are read
// through the partner's own layers.

// withLayers returns the planes with the layers of a partner if they have none of their own. first reads plane 0.
func (all partners) withLayers(a *Arrangement, first *Reader) *Arrangement {
	if how := first.Reading(); a.Layer != nil || len(a.Series) != 1 || !how.Direct || how.Chunks.Top != 0 {
		return a
	}
	for _, p := range all {
		source, _ := p.level(0) // it is open
		own := source.arrangement().Layer
		if own == nil || p.planes == nil {
			continue
		}
		layered := *a
		layered.Layer = make(metadata.Numbers, a.Count)
		numbers, served := map[[2]int]int{}, map[int]int{}
		for i := range layered.Layer {
			plane := p.planes[a.First+i][0]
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

// openLayer returns the reader of the planes of a layer, with their partners.
func (s *Stack) openLayer(planes []int) (*layerReader, error) {
	own, err := s.ownLayer(planes)
	if err != nil || s.partners == nil {
		return own, err
	}
	in := s.Forms[s.FormOf(planes[0])].Info
	parts := []layerPart{{own, in.PixelBytes() - in.With.Bytes()}}
	for i, p := range s.partners {
		layer, err := s.partnerLayer(p, planes, targetOf(&Reader{name: s.name, info: in}), own.Grid)
		if err != nil {
			joinLayers(parts).release()
			return nil, p.Blame(err)
		}
		if !layer.Any() {
			most := cmp.Or(4*s.options.Block, mostCovering) // half of the memory that a decoder may take for a chunk
			layer.Grid = covering(own.Grid, layer.ofPlanes, in, most/int64(len(planes)*in.PixelBytes()))
		}
		parts = append(parts, layerPart{layer, in.With[i].Bytes()})
	}
	return joinLayers(parts), nil
}

// mostCovering is the most bytes of a chunk of covering, for callers without Options.Block.
const mostCovering = 128 << 20

// covering returns multiples of the chunks of a layer in which the larger chunks of a partner's planes are decoded only
// once, or else as seldom as chunks of most pixels allow.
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

// ownLayer is openLayer without the partners.
func (s *Stack) ownLayer(planes []int) (*layerReader, error) {
	if s.source.arrangement().Layer != nil {
		return s.source.(layerSource).layer(planes, s.options)
	}
	layer, err := s.layerOfPlanes(planes, func(plane int) (*Reader, bool, error) {
		r, err := s.openAlone(plane, true)
		if err == nil {
			r.root = io.NopCloser(nil)
		}
		return r, true, err
	})
	if f := s.Forms[0]; err == nil {
		layer.Grid = cmp.Or(f.Reading.Chunks, chunkrows.Grid{Width: f.Info.Width, Height: f.Info.Height})
	}
	return layer, err
}

// partnerLayer returns the reader of a partner of some planes, which are read in the given chunks.
func (s *Stack) partnerLayer(p *partner, planes []int, on target, grid chunkrows.Grid) (layer *layerReader, err error) {
	view := func(plane int) (*Reader, bool, error) { return p.view(s.First+plane, s.Count, on) }
	if groups := p.uncachedLayers(planes, s.Arrangement, on, grid); groups != nil {
		layer, err = p.storedLayers(groups)
	} else {
		layer, err = s.layerOfPlanes(planes, view)
	}
	if err != nil {
		return nil, unlessFailed(p.file.in, err)
	}
	read := layer.read
	layer.read = func(x, y int, dst [][][]byte) error {
		err := unlessFailed(p.file.in, read(x, y, dst))
		if err == nil {
			return nil
		}
		if inner, ok := errors.AsType[*InputError](err); ok {
			err = inner.Err
		}
		return &InputError{Err: p.Blame(err)}
	}
	return layer, nil
}

// uncachedLayers returns the partner's planes by its own layers, if their chunks are too large for its cache and need
// no alignment. Otherwise it returns nil.
func (p *partner) uncachedLayers(planes []int, of *Arrangement, on target, grid chunkrows.Grid) (groups [][]int) {
	const pieces = 8        // that lanes and their neighbours keep in the cache
	source, _ := p.level(0) // it is open
	layers := source.arrangement().Layer
	if layers == nil || p.planes == nil {
		return nil
	}
	r, err := p.aligned(p.planes[of.First+planes[0]][0], on, 1)
	if err != nil {
		return nil // reading its planes reports it
	}
	defer r.Close()
	own := r.Reading().Chunks
	piece := int64(max(grid.Width, own.Width)) * int64(max(grid.Height, own.Height)) * int64(len(planes)*r.info.PixelBytes())
	if !r.asStored || pieces*piece <= p.options.zarrCache() {
		return nil
	}
	last := -1
	for _, plane := range planes {
		plane = p.planes[of.First+plane][0]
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

// storedLayers returns the reader of the planes of some layers, one after the other.
func (p *partner) storedLayers(groups [][]int) (*layerReader, error) {
	source, _ := p.level(0) // it is open
	var all []*layerReader
	for _, planes := range groups {
		layer, err := source.(layerSource).layer(planes, p.options)
		if err != nil {
			allLayers(all, nil).release()
			return nil, err
		}
		all = append(all, layer)
	}
	l := allLayers(all, func(x, y int, dst [][][]byte) (err error) {
		for i := 0; i < len(all) && err == nil; i++ {
			n := len(groups[i])
			if slices.ContainsFunc(dst[:n], func(rows [][]byte) bool { return rows != nil }) {
				err = all[i].read(x, y, dst[:n])
			}
			dst = dst[n:]
		}
		return err
	})
	l.Grid = all[0].Grid
	return l, nil
}

// layerOfPlanes returns the reader of planes that are read one by one. open is like partner.view.
func (s *Stack) layerOfPlanes(planes []int, open func(plane int) (_ *Reader, own bool, _ error)) (*layerReader, error) {
	var all []*layerReader
	var readers []*Reader
	var grid chunkrows.Grid
	for _, plane := range planes {
		r, own, err := open(plane)
		if err != nil {
			allLayers(all, nil).release()
			return nil, err
		}
		l := &layerReader{prefetch: r.prefetcher(), decoded: func() int64 { return 0 }}
		if own {
			grid = r.Reading().Chunks
			l.close = func() {
				s.takeBack(r) // which counts what it has decoded
				r.Close()
			}
		}
		if r.access.chunks != nil {
			l.work = r.access.chunks.work
		}
		all, readers = append(all, l), append(readers, r)
	}
	layer := allLayers(all, func(x, y int, dst [][][]byte) (err error) {
		for i := 0; i < len(dst) && err == nil; i++ {
			if dst[i] != nil {
				err = readers[i].readColumns(x, y, dst[i])
			}
		}
		return err
	})
	layer.ofPlanes = grid
	return layer, nil
}

// allLayers returns a reader that stands for others, of which read calls one at a time.
func allLayers(all []*layerReader, read func(x, y int, dst [][][]byte) error) *layerReader {
	l := &layerReader{read: read}
	for _, part := range all {
		l.work = max(l.work, part.work)
	}
	l.prefetch = func(area image.Rectangle, v *storage.Prefetch) {
		for _, part := range all {
			if part.prefetch != nil {
				part.prefetch(area, v)
			}
		}
	}
	l.decoded = func() (pixels int64) {
		for _, part := range all {
			pixels += part.decoded()
		}
		return pixels
	}
	l.close = func() {
		for _, part := range all {
			part.release()
		}
	}
	return l
}

// layerPart gives so many bytes of each pixel.
type layerPart struct {
	*layerReader
	size int
}

// joinLayers returns the reader of pixels that consist of the parts. Its chunks are those of the first part, or
// multiples of them that a later part has.
func joinLayers(parts []layerPart) *layerReader {
	var all []*layerReader
	whole, grid := 0, parts[0].Grid
	for _, part := range parts {
		all, whole = append(all, part.layerReader), whole+part.size
		if g := part.Grid; g.Any() && g.Width%grid.Width == 0 && g.Height%grid.Height == 0 && g.Left == grid.Left && g.Top == grid.Top {
			grid = g
		}
	}
	l := allLayers(all, func(x, y int, dst [][][]byte) error {
		at := 0
		for _, part := range parts {
			if err := part.readInto(x, y, dst, at, whole); err != nil {
				return err
			}
			at += part.size
		}
		return nil
	})
	l.Grid = grid
	return l
}

// readInto reads the part of each pixel of several planes, which begins at the given byte.
func (p layerPart) readInto(x, y int, dst [][][]byte, at, pixelBytes int) error {
	first := dst[max(0, slices.IndexFunc(dst, func(rows [][]byte) bool { return rows != nil }))]
	if first == nil {
		return nil
	}
	rowBytes, own := len(first[0])/pixelBytes*p.size, make([][][]byte, len(dst))
	held := cellBuffer(len(dst) * len(first) * rowBytes)
	defer recycleCell(held)
	for i, rows := range dst {
		if rows != nil {
			own[i] = rowbuf.In(held[i*len(first)*rowBytes:], len(rows), rowBytes)
		}
	}
	err := p.read(x, y, own)
	for i, rows := range own {
		for k, row := range rows {
			rowbuf.Spread(dst[i][k][at:], row, p.size, pixelBytes)
		}
	}
	return err
}
