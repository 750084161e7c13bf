package objects

import (
	"cmp"
	"fmt"
	"slices"

	"halorun/internal/raster/source"
	"halorun/internal/rowbuf"
	"halorun/kernels"
)

const (
	// threadBytes is how much a Thread collects before it passes a run to the Pages.
	threadBytes = 2 << 20
	// pickedBytes is how many samples are added at a time. They stay in the fastest cache for all bands.
	pickedBytes = 16 << 10
)

// Thread measures some rows of an image.
type Thread struct {
	pages   *Pages
	layout  *Layout
	samples adder
	grouper grouper // may be nil
	noLabel float64 // the nodata value of Layout.Labels, or 0
	missing float64 // Layout.missing
	atOnce  int     // pixels in pickedBytes
	next    int     // the row after the latest one

	byKey      map[uint64]*object
	held, free []*object
	bytes      int   // that the objects have gained since the latest run
	runs       []run // that the Pages do not have yet
	passed     int   // bytes in them
	// The spans of the present and of the previous row, and their objects.
	spans, above []span
	of, ofAbove  []*object

	needed     kernels.Sparse            // the columns in which the labels are defined; nil for all
	features   func(y int) []source.Span // unless nil, it replaces the labels
	unweighted *object                   // the sums of the present span; nil without weights

	classPlaces [256]int // where histograms have lately had the values with these lowest bits

	given           []kernels.Span
	numbers, picked []byte // a row of labels, and some pixels without alpha and partners
	calculator      calculator
}

// NewThread returns a Thread that adds to the pages.
func (p *Pages) NewThread() *Thread {
	layout := p.layout
	l := &Thread{pages: p, layout: layout, samples: layout.adder(), grouper: layout.grouper(), byKey: make(map[uint64]*object)}
	if v, ok := layout.Labels.Nodata.In(layout.Labels.Type); ok {
		l.noLabel = v
	}
	if size := layout.Bands * layout.Type.Bytes(); size > 0 {
		l.atOnce = max(1, pickedBytes/size)
		l.picked = rowbuf.New(1, l.atOnce*size)[0]
	}
	l.missing = layout.missing()
	if layout.Zones.Precision() > 0 {
		l.unweighted = layout.newObject()
		l.unweighted.groups = make([]group, layout.groups())
	}
	return l.Within(layout.Zones)
}

// Within makes the thread measure the zones of an image that this process has opened, and returns
// it. z may be nil.
func (l *Thread) Within(z *source.Zones) *Thread {
	l.needed, l.features = z.Needed(), nil
	if z != nil && z.NewRows != nil {
		l.features = z.NewRows()
	}
	return l
}

// Row measures the row with a number, which is larger than all earlier ones. pixels is that row of INPUT with its partners,
// or nil if the Layout has no bands. If labels is nil, the last partner has them.
func (l *Thread) Row(labels kernels.Labelled, number int, pixels []byte) (err error) {
	skips, inVolume := l.skipTo(number), l.layout.Slabs.IsVolume()
	z, y := 0, number
	if inVolume {
		z, y = l.layout.Slabs.At(number)
	}
	l.spans, l.above, l.of, l.ofAbove = l.above[:0], l.spans, l.ofAbove[:0], l.of
	var features []source.Span
	switch {
	case labels != nil:
		err = l.spansOf(labels, number)
	case l.features != nil:
		features = l.features(y)
		for _, s := range features {
			l.spans = append(l.spans, span{s.Lo, s.Hi, uint64(s.Label) ^ signBit})
		}
	default:
		err = l.spansIn(pixels, y)
	}
	if err != nil && inVolume {
		return fmt.Errorf("z=%d: %w", z, err)
	}
	if err != nil {
		return err
	}
	step, a := len(pixels)/l.layout.Width, 0
	for i, s := range l.spans {
		for a < len(l.above) && l.precedes(l.above[a], s) {
			a++
		}
		var o *object
		if a < len(l.above) && l.above[a].key == s.key { // spares most look-ups
			o = l.ofAbove[a]
		} else if o = l.byKey[s.key]; o == nil {
			o = l.begin(s.key)
		}
		l.of, o.partial, o.reaches = append(l.of, o), o.partial || skips, l.next
		if o.edges != nil {
			l.bytes += o.edges.Add(y, s.lo, s.hi)
		}
		if l.unweighted != nil {
			o = l.unweighted
			o.reset(s.key)
		}
		n := uint64(s.hi - s.lo)
		o.add(s.lo, uint32(y), s.hi, uint32(y+1), n, wide{0, n*uint64(s.lo) + n*(n-1)/2}, wide{0, n * uint64(y)})
		if inVolume {
			o.addZ(uint32(z), uint32(z+1), wide{0, n * uint64(z)})
		}
		if o.moments != nil {
			o.addMoments(uint64(s.lo), uint64(s.hi), uint64(y), uint64(z))
		}
		if l.picked != nil {
			l.addOpaque(o, pixels[int(s.lo)*step:int(s.hi)*step], step)
		}
		if l.unweighted != nil {
			l.addWeighted(l.of[i], o, features[i].Weight)
		}
	}
	if l.bytes < threadBytes {
		return nil
	}
	return l.flush()
}

// precedes reports whether a span of the previous row comes before one of the present row. The
// spans of features are sorted by key, and all others by column.
func (l *Thread) precedes(above, s span) bool {
	if l.features != nil {
		return above.key < s.key
	}
	return above.hi < s.lo
}

// begin adds an object without pixels.
func (l *Thread) begin(key uint64) (o *object) {
	if n := len(l.free); n > 0 {
		o, l.free = l.free[n-1], l.free[:n-1]
	} else {
		o = l.layout.newObject()
		o.groups = make([]group, l.layout.groups())
	}
	o.reset(key)
	o.partial = !l.layout.Connected
	l.byKey[key], l.held, l.bytes = o, append(l.held, o), l.bytes+l.layout.objectBytes()
	return o
}

// addOpaque adds those pixels of step bytes whose alpha is not 0.
func (l *Thread) addOpaque(o *object, pixels []byte, step int) {
	sample := l.layout.Type.Bytes()
	size, lo := l.layout.Bands*sample, 0
	for at := 0; l.layout.Alpha && at < len(pixels); at += step {
		if isZero(pixels[at+size:][:sample]) {
			l.addPixels(o, pixels[lo:at], size, step)
			lo = at + step
		}
	}
	l.addPixels(o, pixels[lo:], size, step)
}

// addPixels adds the first size bytes of each pixel.
func (l *Thread) addPixels(o *object, pixels []byte, size, step int) {
	for most := l.atOnce * step; len(pixels) > 0; {
		part := pixels[:min(most, len(pixels))]
		pixels = pixels[len(part):]
		if l.layout.has(Median | Histogram) {
			own := l.picked[:len(part)/step*size]
			rowbuf.Pick(own, part, size, step)
			l.addValues(o, own)
		}
		switch {
		case l.grouper != nil && cap(part) >= len(part)+overread:
			l.grouper(o, part, step)
		case step > size:
			own := l.picked[:len(part)/step*size]
			rowbuf.Pick(own, part, size, step)
			l.samples(o, own)
		default:
			l.samples(o, part)
		}
	}
}

// addValues keeps what sums cannot give, of pixels without alpha and partners.
func (l *Thread) addValues(o *object, pixels []byte) {
	if l.layout.has(Median) {
		o.pixels, l.bytes = append(o.pixels, pixels...), l.bytes+len(pixels)
	}
	if h := o.histogram; h != nil {
		before := len(h.classes)
		classifiers[l.layout.Type](l, h, pixels)
		l.bytes += (len(h.classes) - before) * classBytes
	}
}

// Finish passes all that is left to the Pages.
func (l *Thread) Finish() error {
	runs, err := l.end()
	l.pages.mu.Lock()
	defer l.pages.mu.Unlock()
	l.pages.runs = append(l.pages.runs, runs...)
	return err
}

// end flushes all objects, also those of the latest row, and hands the Thread's runs to the caller.
func (l *Thread) end() (runs []run, err error) {
	l.skipTo(max(l.layout.Height, l.layout.Slabs.Len()))
	l.spans, l.of = l.spans[:0], l.of[:0]
	err = l.flush()
	runs, l.runs, l.passed = l.runs, nil, 0
	return runs, err
}

// skipTo reports whether other threads have the rows right above y. The objects of the latest row may continue in those.
func (l *Thread) skipTo(y int) bool {
	skips := y != l.next
	for i := 0; skips && i < len(l.of); i++ {
		l.of[i].partial = true
	}
	l.next = y + 1
	return skips
}

// flush makes a run of the objects that do not reach the latest row, and of the pixels of all objects.
func (l *Thread) flush() error {
	slices.SortFunc(l.held, func(a, b *object) int { return cmp.Compare(a.key, b.key) })
	held, to := l.held[:0], runWriter{put: l.pages.appender(&l.runs)}
	var data []byte
	for _, o := range l.held {
		for pixels := range slices.Chunk(o.pixels, max(1, l.atOnce*l.layout.keptBytes())) {
			if err := to.add(record{o.key, true, pixels}); err != nil {
				return err
			}
		}
		o.pixels, l.passed = nil, l.passed+len(o.pixels)
		if o.reaches == l.next {
			held = append(held, o)
			continue
		}
		o.emptyGroups()
		if o.partial {
			data = o.appendPart(data[:0], l.layout.Slabs.IsVolume())
		} else {
			data = l.layout.appendLine(data[:0], o, &l.calculator)
		}
		if err := to.add(record{o.key, !o.partial, data}); err != nil {
			return err
		}
		delete(l.byKey, o.key)
		l.free, l.passed = append(l.free, o), l.passed+len(data)
	}
	l.held, l.bytes = held, 0
	return to.close()
}
