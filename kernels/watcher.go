package kernels

import (
	"maps"
	"math"
	"slices"
	"strings"
	"sync"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/perpixel"
	"halorun/kernels/internal/vec"
)

// Some notices hold only for certain samples, such as values that saturate in a cast. A Watcher
// examines the rows that enter such an op, and each row may support or refute the notice. The
// notice holds if some row of the image supports it, and none refutes it.

// limits says which samples cause a notice: those below least or above most. Missing samples and
// transparent pixels do not count.
type limits struct {
	least, most float64
	nan         bool // NaN causes it, and no number
	all         bool // a sample between the limits refutes the notice
	last        bool // only the last band counts
}

// watch is a notice for samples of a pixel.
type watch struct {
	limits
	text  string
	pixel Pixel
	next  *watch // may be nil

	weigh func(row []byte, pixelBytes int) Evidence // unless nil, it decides instead of least and most
	fill  *fill                                     // unless nil, it decides alone
}

// watched returns the ops of a call with its notice, if that depends on samples that can occur.
func watched(ops []Op, n surprise, p Pixel) []Op {
	if n.next != nil {
		ops = watched(ops, *n.next, p)
	}
	least, most := p.Type.Range()
	if n.samples == nil || !n.samples.nan && n.samples.least <= least && most <= n.samples.most {
		return ops
	}
	first := ops[0].(pointwise)
	first.watch = &watch{limits: *n.samples, text: string(n.Words()), pixel: p, next: first.watch}
	return append([]Op{first}, ops[1:]...)
}

// watchOf returns the watch for the input of an op, or nil.
func watchOf(op Op) *watch {
	switch op := op.(type) {
	case pointwise:
		return op.watch
	case lastAsAlpha:
		return op.watch
	case *layered:
		if len(op.plain.Steps) > 0 {
			return watchOf(op.plain.Steps[0].Op)
		}
	}
	return nil
}

// Evidence is what samples have shown about a notice, as a set of bits.
type Evidence uint8

const (
	supported Evidence = 1 << iota
	refuted
)

// Findings has the evidence for notices, by their text. It is never modified.
type Findings map[string]Evidence

// With returns the findings of both, such as those of two ranks.
func (f Findings) With(other Findings) Findings {
	all := make(Findings)
	maps.Copy(all, f)
	for text, e := range other {
		all[text] |= e
	}
	return all
}

// Notices returns the notices that hold if these are the findings for the whole image.
func (f Findings) Notices() []string {
	var all []string
	before := ""
	for _, text := range slices.Sorted(maps.Keys(f)) {
		switch fact, ranked, needsRemedy := strings.Cut(text, remedyMark); {
		case f[text] != supported:
		case !needsRemedy:
			all = append(all, text)
		case before == fact+remedyMark:
			all = append(all, fact+ranked[sortKeyDigits:])
		}
		before = text
	}
	return all
}

// Watcher collects the findings of the pipelines for an image. It is safe for concurrent use, and its
// zero value is ready.
type Watcher struct {
	mu    sync.Mutex
	found Findings
	seams Seams
}

// Findings returns the findings so far.
func (w *Watcher) Findings() Findings {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.found
}

// Note adds a notice that holds. w may be nil.
func (w *Watcher) Note(text string) {
	if w != nil {
		w.add(text, supported)
	}
}

func (w *Watcher) add(text string, e Evidence) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.found = w.found.With(Findings{text: e})
}

// Watch makes p report to w.
func (w *Watcher) Watch(p *Pipeline) {
	for n := p.final; n != nil; n = n.before {
		n.look = w.lookers(n.pixelBytes, n.watched, watchOf(n.op))
		if a, ok := n.apply.(*sideBySideApplier); ok {
			w.Watch(a.pipelines[0])
		}
	}
}

// WatchAreas returns a reader for Stage.Rearranged that reports to w, which may be nil.
func (w *Watcher) WatchAreas(s Stage, read AreaReader) AreaReader {
	const wide = 256 // pixels; a few of them say too little about a row
	step := s.Rearrange
	if w == nil {
		return read
	}
	for c := step.watch; c != nil; c = c.next {
		look, inner := w.looker(c, step.In.Channels), read
		read = func(a Area, dst [][]byte) error {
			err := inner(a, dst)
			isTelling := a.Columns.Len() >= min(wide, step.In.Width/2)
			if c.fill != nil {
				isTelling = a.Columns.Lo == 0
			}
			if err == nil && isTelling {
				look(dst)
			}
			return err
		}
	}
	return read
}

// watch calls look for the needed pixels of some rows of the window.
func (n *node) watch(rows Rows) {
	if n.needed == nil {
		n.look(n.in.rows[rows.Lo-n.in.lo:][:rows.Len()])
		return
	}
	for y := rows.Lo; y < rows.Hi; y++ {
		for _, columns := range n.needed(Rows{y, y + 1}) {
			n.look([][]byte{pixelsOf(n.in.row(y), columns, Shape{Channels: n.pixelBytes})})
		}
	}
}

// lookers returns the function that examines rows for some lists of watches, or nil if these are empty.
func (w *Watcher) lookers(pixelBytes int, lists ...*watch) func(rows [][]byte) {
	var all []func([][]byte)
	for _, c := range lists {
		for ; c != nil; c = c.next {
			all = append(all, w.looker(c, pixelBytes))
		}
	}
	if all == nil {
		return nil
	}
	return func(rows [][]byte) {
		for _, look := range all {
			look(rows)
		}
	}
}

// looker returns the function that examines rows with pixels of the given size, until the notice is decided.
func (w *Watcher) looker(c *watch, pixelBytes int) func(rows [][]byte) {
	if c.fill != nil {
		return w.fillLooker(c, pixelBytes)
	}
	var known Evidence
	decisive, weigh := supported, c.weigh
	if c.all {
		decisive = refuted
	}
	if weigh == nil {
		weigh = c.byLimits()
	}
	return func(rows [][]byte) {
		for _, row := range rows {
			if known&decisive != 0 {
				return
			}
			if e := weigh(row, pixelBytes); e&^known != 0 {
				known |= e
				w.add(c.text, e)
			}
		}
	}
}

// byLimits returns the usual function for weigh. Only one goroutine may use it.
func (c *watch) byLimits() func(row []byte, pixelBytes int) Evidence {
	extremes := newTally(c.pixel, true)
	examine := vec.ByType(c.pixel.Type, evidenceIn[uint8], evidenceIn[uint16], evidenceIn[int16], evidenceIn[float32])
	return func(row []byte, pixelBytes int) Evidence {
		if c.nan && !hasNaN(typed[float32](row)) || !c.nan && !c.all && c.encloses(extremes, row) {
			return 0
		}
		return examine(c, row, pixelBytes)
	}
}

// watching returns a Reader that shows the rows of read to a watch.
func (w *Watcher) watching(read Reader, c *watch, pixelBytes int) Reader {
	look := w.looker(c, pixelBytes)
	return func(y int, dst [][]byte) error {
		err := read(y, dst)
		if err == nil {
			look(dst)
		}
		return err
	}
}

// encloses reports whether vector instructions show that no sample of the row is beyond the limits.
func (l limits) encloses(t *tally, row []byte) bool {
	left, right := t.halves(row)
	lowest, highest, ok := perpixel.ExtremesOf(t.sample, t.missing, left, right)
	return ok && l.least <= float64(lowest) && float64(highest) <= l.most
}

// hasNaN reports whether a row may have a NaN: opposite infinities count, too.
func hasNaN(row []float32) bool {
	var a, b, c, d float32 // additions that do not wait for each other
	for ; len(row) >= 8; row = row[8:] {
		a, b, c, d = a+(row[0]+row[4]), b+(row[1]+row[5]), c+(row[2]+row[6]), d+(row[3]+row[7])
	}
	for _, v := range row {
		a += v
	}
	return math.IsNaN(float64(a + b + c + d))
}

// evidenceIn returns what the samples of a row show.
func evidenceIn[T sample](c *watch, row []byte, pixelBytes int) (e Evidence) {
	marker, hasNodata := dtype.GapOf[T](c.pixel.Nodata)
	for pixel := range slices.Chunk(typed[T](row), pixelBytes/vec.SizeOf[T]()) {
		if c.pixel.Alpha {
			last := len(pixel) - 1
			if pixel[last] == 0 {
				continue
			}
			pixel = pixel[:last]
		}
		if c.last {
			pixel = pixel[len(pixel)-1:]
		}
		for _, s := range pixel {
			switch v := float64(s); {
			case hasNodata && marker.Is(s):
			case c.nan && v != v, !c.nan && (v < c.least || v > c.most):
				e |= supported
			case c.all && c.least < v && v < c.most:
				e |= refuted
			}
		}
	}
	return e
}
