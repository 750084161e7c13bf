package raster

import (
	"image"

	"halorun/internal/codec/metadata"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
)

// Planes of a partner that share chunks are read one by one, through the cache of their source. That decodes each chunk once
// if the same small area of all these planes is read in turn, as it is for a layer.

// withLayers returns the planes with the layers of a partner if they have none of their own. first reads plane 0.
func (all partners) withLayers(a *Arrangement, first *Reader) *Arrangement {
	if how := first.Reading(); a.Layer != nil || !a.Alike || len(a.Series) != 1 || !how.Direct || !how.Chunks.Any() || how.Chunks.Top != 0 {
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
			plane := p.planes[a.First+i]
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
	if s.source.arrangement().Layer == nil {
		return s.planesAsLayer(planes)
	}
	layer, err := s.source.(layerSource).layer(planes, s.options)
	if err != nil || s.partners == nil {
		return layer, err
	}
	return s.joinLayer(layer, planes)
}

// planesAsLayer is openLayer for the result of partners.withLayers.
func (s *Stack) planesAsLayer(planes []int) (*layerReader, error) {
	var all []*Reader
	l := &layerReader{close: func() {
		for _, r := range all {
			r.Close()
		}
	}}
	for _, plane := range planes {
		r, err := s.Plane(plane)
		if err != nil {
			l.release()
			return nil, err
		}
		all = append(all, r)
	}
	l.Grid, l.work = all[0].access.chunks.Grid, all[0].access.chunks.work
	l.decoded = func() int64 { return 0 } // the Stack counts those of its planes
	l.read = func(x, y int, dst [][][]byte) (err error) {
		for i := 0; i < len(dst) && err == nil; i++ {
			err = all[i].ReadPart(x, y, dst[i])
		}
		return err
	}
	l.prefetch = func(area image.Rectangle, v *storage.Prefetch) {
		for _, r := range all {
			r.Prefetch(area, v)
		}
	}
	return l, nil
}

// joinLayer returns the reader of some planes of a layer together with their partners. It takes over the layer.
func (s *Stack) joinLayer(layer *layerReader, planes []int) (*layerReader, error) {
	in := s.Forms[s.FormOf(planes[0])].Info
	var all []*company
	joined := *layer
	joined.close = func() {
		layer.release()
		for _, c := range all {
			c.close()
		}
	}
	for _, plane := range planes {
		c, err := s.partners.of(s.First+plane, s.Count, targetOf(&Reader{name: s.name, info: in}))
		if err != nil {
			joined.release()
			return nil, err
		}
		all = append(all, c)
	}
	whole := in.PixelBytes()
	size := whole - in.With.Bytes()
	joined.read = func(x, y int, dst [][][]byte) error {
		// The planes' own samples wait at the end of their rows, from where they spread without overtaking themselves.
		own := make([][][]byte, len(dst))
		for i, rows := range dst {
			for _, row := range rows {
				own[i] = append(own[i], row[len(row)-len(row)/whole*size:])
			}
		}
		err := layer.read(x, y, own)
		for i := 0; i < len(dst) && err == nil; i++ {
			for k, row := range dst[i] {
				rowbuf.Spread(row, own[i][k], size, whole)
			}
			if dst[i] != nil {
				err = all[i].fill(all[i].areaReaders(), x, y, dst[i], size, whole)
			}
		}
		return err
	}
	joined.prefetch = func(area image.Rectangle, v *storage.Prefetch) {
		if layer.prefetch != nil {
			layer.prefetch(area, v)
		}
		for _, c := range all {
			c.prefetch(area, v)
		}
	}
	joined.decoded = func() int64 {
		pixels := layer.decoded()
		for _, c := range all {
			pixels += c.decoded()
		}
		return pixels
	}
	return &joined, nil
}
