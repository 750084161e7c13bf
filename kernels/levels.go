package kernels

import (
	"slices"
	"sync"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
	"halorun/kernels/orient"
)

// levels is an op that maps samples through a function. The function depends on the histogram of the
// whole image.
type levels struct {
	Op                  // computes the samples that are counted and mapped
	pixel  Pixel        // of these samples
	copies bool         // they are those of the input
	marks  dtype.Nodata // the nodata value of the result; "" keeps the input's

	// mapping returns the function for the histogram of all ranks, which is not empty.
	mapping func(*histogram) pointwise
	// extremes reports whether the function depends only on the lowest and the highest sample. Then no
	// other samples need to be counted.
	extremes bool
	bands    int // that have a histogram and a function each; 1 if all samples share them
}

// mostLevelBands limits levels.bands, since the histogram of one band may take megabytes on each thread.
const mostLevelBands = 4

// newLevels returns the op that maps the image's own samples.
func newLevels(a Args, mapping func(*histogram) pointwise) levels {
	return levels{Op: identity, pixel: a.Pixel(), copies: true, mapping: mapping, bands: 1}
}

// newGrayLevels returns the op that maps the image in grey.
func newGrayLevels(a Args, channels int, mapping func(*histogram) pointwise) levels {
	l := newLevels(a, mapping)
	if channels == 3 {
		l.Op, l.copies = keepingMissing(l.pixel, grayFor(a.Type())), false
	}
	return l
}

var identity = pointwise{
	row:   func(dst, src []byte) { copy(dst, src) },
	pixel: func(out, in []float64) { copy(out, in) },
}

// mappingFor returns the function for a histogram. If no sample counts, all stay as they are.
func (l levels) mappingFor(h *histogram) pointwise {
	op := identity
	if h.total() > 0 {
		op = l.mapping(h)
	}
	op.marks = l.marks
	return keepingMissing(l.pixel, op)
}

func (l levels) outNodata() dtype.Nodata { return l.marks }

// beside implements filter: the op that computes the samples reads no neighbours.
func (l levels) beside() int { return 0 }

// DecisionBytes implements Global.
func (l levels) DecisionBytes(in Shape) int64 { return keep{}.DecisionBytes(in) }

// Decide implements Global.
func (l levels) Decide(in Shape, runs []Rows, room Room) (Decision, error) {
	kept, err := newKept(in, runs, room)
	if err != nil {
		return nil, err
	}
	return &levelsDecision{Kept: kept, levels: l}, nil
}

// decideOver returns a decision whose local rows stay in the caller's memory. If only extremes are
// counted, all rows must be there before the first Put.
func (l levels) decideOver(image [][]byte) Decision {
	return &levelsDecision{Kept: &Kept{shape: Shape{len(image[0]), len(image), 1}}, levels: l, image: image}
}

// Reference implements Op.
func (l levels) Reference(in Planes) (out Planes) {
	for part := range slices.Chunk(in, len(in)/l.bands) {
		out = append(out, l.referenceOfPart(part)...)
	}
	return out
}

func (l levels) referenceOfPart(in Planes) Planes {
	in = l.Op.Reference(in)
	t := l.pixel.Type
	missing, some := l.pixel.Nodata.In(t)
	lowest, highest := noKeys()
	var counted []float64
	for _, plane := range in {
		for _, v := range plane.RawMatrix().Data {
			if v-v != 0 || some && v == missing {
				continue
			}
			counted = append(counted, v)
			lowest, highest = min(lowest, keyOf(t, float32(v))), max(highest, keyOf(t, float32(v)))
		}
	}
	h := newHistogram(t, lowest, highest)
	if !t.IsFloat() {
		h = integerHistogram(t)
	}
	for _, v := range counted {
		h.counts[h.bin(v)]++
	}
	return l.mappingFor(h).Reference(in)
}

// levelsDecision is the decision of levels.
type levelsDecision struct {
	*Kept            // the samples of this rank's rows
	image   [][]byte // replaces Kept, unless it is nil
	levels  levels
	buffers sync.Pool
	final   pointwise

	mu      sync.Mutex
	tallies [][]*tally // for each concurrent call of Put, by band
	free    [][]*tally
}

// Put implements Decision.
func (d *levelsDecision) Put(y int, row []byte) error {
	tallies := d.take()
	defer d.giveBack(tallies)
	switch t := tallies[0]; {
	case len(tallies) > 1:
		b := d.buffer()
		defer d.buffers.Put(b)
		for band, t := range tallies {
			t.add(d.levels.pick(*b, row, band))
		}
	case d.image == nil || !t.extremes:
		t.add(row)
	case y%2 == 0: // one row of each half, instead of this row and the next
		t.addTwo(d.image[y/2], d.image[y/2+len(d.image)/2])
	}

	if d.image != nil {
		return nil
	}
	return d.Kept.Put(y, row)
}

// pick copies one band of a row to the beginning of dst, and returns that part.
func (l levels) pick(dst, row []byte, band int) []byte {
	size := l.pixel.Type.Bytes()
	n := len(row) / size / l.bands
	orient.CopyParts(dst, size, row[band*size:], l.bands*size, size, n)
	return dst[:n*size]
}

// byBand returns the op that maps each band through its own function.
func (l levels) byBand(functions []pointwise) pointwise {
	if len(functions) == 1 {
		return functions[0]
	}
	size, buffers := l.pixel.Type.Bytes(), sync.Pool{New: func() any { return new([]byte) }}
	return pointwise{marks: l.marks, row: func(dst, src []byte) {
		b := buffers.Get().(*[]byte)
		defer buffers.Put(b)
		*b = rowbuf.Resized(*b, len(src))
		for band, f := range functions {
			samples := l.pick(*b, src, band)
			mapped := (*b)[len(samples):][:len(samples)]
			f.row(mapped, samples)
			orient.CopyParts(dst[band*size:], l.bands*size, mapped, size, size, len(mapped)/size)
		}
	}}
}

// buffer returns memory for a row of the file. Return it to d.buffers after use.
func (d *levelsDecision) buffer() *[]byte {
	if b, ok := d.buffers.Get().(*[]byte); ok {
		return b
	}
	b := make([]byte, d.shape.RowBytes())
	return &b
}

// take returns tallies for the exclusive use of the caller, until giveBack.
func (d *levelsDecision) take() (all []*tally) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := len(d.free); n > 0 {
		t := d.free[n-1]
		d.free = d.free[:n-1]
		return t
	}
	for range d.levels.bands {
		all = append(all, newTally(d.levels.pixel, d.levels.extremes))
	}
	d.tallies = append(d.tallies, all)
	return all
}

func (d *levelsDecision) giveBack(t []*tally) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.free = append(d.free, t)
}

// Resolve adds up the histograms of all ranks and computes the function.
func (d *levelsDecision) Resolve(peers Peers) error {
	var functions []pointwise
	for band := range d.levels.bands {
		h, err := d.histogram(peers, band)
		if err != nil {
			return err
		}
		functions = append(functions, d.levels.mappingFor(h))
	}
	d.final = d.levels.byBand(functions)
	return nil
}

func (d *levelsDecision) histogram(peers Peers, band int) (h *histogram, err error) {
	if sample := d.levels.pixel.Type; !sample.IsFloat() && !d.levels.extremes {
		h = integerHistogram(sample)
	} else {
		lowest, highest := noKeys()
		for _, t := range d.tallies {
			low, high := t[band].ends()
			lowest, highest = min(lowest, low), max(highest, high)
		}
		if lowest, highest, err = extremeKeys(peers, lowest, highest); d.levels.extremes || lowest > highest || err != nil {
			return extremesHistogram(sample, lowest, highest), err
		}
		h = newHistogram(sample, lowest, highest)
	}
	for _, t := range d.tallies {
		t[band].addTo(h)
	}
	return h, peers.Sum(h.counts)
}

// holds reports whether row is the memory of local row y.
func (d *levelsDecision) holds(y int, row []byte) bool {
	return d.image != nil && &d.image[y][0] == &row[0]
}

// Row implements Decision.
func (d *levelsDecision) Row(y int, dst []byte) error {
	switch {
	case d.image == nil && d.file == nil:
		d.final.row(dst, d.row(y))
		return nil
	case d.image != nil && !d.holds(y, dst):
		d.final.row(dst, d.image[y])
		return nil
	}
	b := d.buffer() // functions cannot work in place
	defer d.buffers.Put(b)
	if d.image != nil {
		copy(*b, dst)
	} else if err := d.Local(y, *b); err != nil {
		return err
	}
	d.final.row(dst, *b)
	return nil
}
