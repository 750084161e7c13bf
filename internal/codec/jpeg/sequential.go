package jpeg

import (
	"sync"

	"halorun/internal/rowbuf"
)

// chunkMCUs is how many MCUs are decoded before they are transformed.
const chunkMCUs = 16

// entropy is the state of decoding a scan.
type entropy struct {
	*source
	scan    *scan
	prior   [4]int32 // the previous DC coefficient of each component in the scan
	togo    int      // MCUs until the next restart marker
	restart int      // number of the next restart marker
	eobs    int      // blocks that are still empty because a band has ended
	empty   bool     // the data has ended too early

	arithmetic *arithmetic // decodes the data; nil: it is Huffman-coded

	tolerance *tolerance
	goesOn    func() bool // sequential.hasFurtherMCUs; nil for a progressive scan
}

// start begins a scan, or continues it after a restart marker.
func (e *entropy) start(s *scan, at int64, restart int) {
	e.scan, e.restart, e.empty = s, restart, false
	e.begin(at)
	e.interval()
}

func (e *entropy) interval() {
	e.prior, e.togo, e.eobs = [4]int32{}, e.scan.restart, 0
	if e.arithmetic != nil {
		e.arithmetic.reset()
	}
}

// next prepares for an MCU: it passes a restart marker if one is due, and makes sure that enough
// data is buffered. It returns errEmpty if the MCU has no data.
func (e *entropy) next() error {
	if e.scan.restart > 0 {
		if e.togo == 0 {
			if err := e.passMarker(); err != nil {
				return err
			}
		}
		e.togo--
	}
	if e.empty {
		return errEmpty
	}
	return e.ready()
}

// passMarker continues after the next restart marker.
func (e *entropy) passMarker() error {
	if err := e.toMarker(); err != nil {
		return err
	}
	if want := byte(markerRST0 + e.restart&7); e.marker != want {
		if err := e.resync(want); err != nil {
			return err
		}
	} else {
		e.source.restart()
		e.empty = false
	}
	e.restart++
	e.interval()
	return nil
}

// toMarker skips the rest of the data before the marker. There should be none.
func (e *entropy) toMarker() error {
	if !e.ended {
		if err := e.fill(); err != nil {
			return err
		}
	}
	if !e.hasRest() {
		return nil
	}

	damage, refusal := e.damageOfRest(), errJunk
	if damage == Doubtful {
		refusal = damaged("its data does not end where its pixels do")
	}
	if err := e.skip(); err != nil {
		return err
	}
	e.exhaust()
	return e.tolerance.accept(damage, refusal)
}

func (e *entropy) wrongMarker(want byte) error {
	if e.marker == 0 {
		return errShort
	}
	return damaged("found marker %#x instead of restart marker %#x", e.marker, want)
}

// tooShort returns the error for data that ends too early.
func (e *entropy) tooShort() error {
	if e.marker == 0 {
		return errShort
	}
	return damaged("found marker %#x in the middle of the data", e.marker)
}

var errCode = damaged("its data has an invalid Huffman code")

// badCode returns the error for a code that cannot be read.
func (e *entropy) badCode() error {
	if e.overrun() {
		return Incomplete.Refusal(e.tooShort())
	}
	return Incomplete.Refusal(errCode)
}

// blockPlace says where the coefficients of a block of an MCU are stored. The assembly depends on
// its layout.
type blockPlace struct {
	at, step int  // index for the first MCU of a chunk, and the step to the next MCU
	comp     int  // index of the component in the scan
	mean     bool // only the DC coefficient is needed
	dc, ac   *huffman
}

// blocks decodes the blocks of an MCU, which has the given index in its chunk. With skip, it stores
// only DC coefficients. It returns false if the data has an invalid code.
func (e *entropy) blocks(places []blockPlace, mcu int, coefs []int16, only []bool, skip bool) bool {
	if s := e.source; vectors && s.pos+len(places)*blockAhead <= len(s.buf) {
		var left int
		if arm {
			s.pos, s.acc, s.n, left = blocksNEON(&places[0].at, len(places), mcu, &coefs[0], &only[0], &e.prior, skip,
				&s.buf[0], s.pos, s.acc, s.n, &zigzag)
		} else {
			s.pos, s.acc, s.n, left = blocksAVX2(&places[0].at, len(places), mcu, &coefs[0], &only[0], &e.prior, skip,
				&s.buf[0], s.pos, s.acc, s.n)
		}
		places = places[len(places)-left:] // Go decodes the first of these from its beginning again
	}
	for _, p := range places {
		at := p.at + mcu*p.step
		b, ok := (*[64]int16)(coefs[64*at:]), false
		if skip || p.mean {
			ok = e.blockDC(b, p.dc, p.ac, &e.prior[p.comp])
		} else {
			only[at], ok = e.block(b, p.dc, p.ac, &e.prior[p.comp])
		}
		if !ok {
			return false
		}
	}
	return true
}

// sequential decodes a scan of all components, one row of MCUs at a time.
type sequential struct {
	entropy
	*planes
	tables [8]huffman
	mcu    []blockPlace
	chunks [4]chunk
	coefs  []int16
	only   []bool // for each block of coefs: it has only a DC coefficient
	ranOut bool   // the data ended within the chunk, so its last coefficient may be too large
}

// chunk says where the coefficients of a component are stored.
type chunk struct {
	at     int // index of the first block
	across int // blocks per row
}

// closedDecoders keeps buffers and Huffman tables for the next image. A slide has thousands of
// small ones, all with the same tables.
var closedDecoders = sync.Pool{New: func() any {
	return &sequential{source: newSource(nil, 0), planes: new(planes)}
}}

func newSequential(m *Image) (*sequential, error) {
	d := closedDecoders.Get().(*sequential)
	*d.source = source{src: m.src, size: m.size, portion: sourceSize, rawBuffer: d.rawBuffer, buf: d.buf}
	d.entropy = entropy{source: d.source, tolerance: &m.tolerance, goesOn: d.hasFurtherMCUs}
	d.planes, d.mcu = newPlanes(m, d.comps), d.mcu[:0]
	for i := range d.tables {
		d.tables[i].wrong = false
	}
	blocks := 0
	for i, ci := range m.first.comps {
		l := &d.comps[ci]
		if err := l.latch(&m.tables); err != nil {
			return nil, err
		}
		dc, ac := m.first.dc[i], m.first.ac[i]
		if !m.frame.arithmetic {
			if err := d.tables[dc].build(m.tables.huffman(0, dc, true), dcTable, m.lenient()); err != nil {
				return nil, err
			}
			if err := d.tables[4+ac].build(m.tables.huffman(1, ac, true), acTable, m.lenient()); err != nil {
				return nil, err
			}
		}
		c := chunk{at: blocks, across: min(chunkMCUs, m.first.mcusX) * l.h}
		for y := range l.v {
			for x := range l.h {
				d.mcu = append(d.mcu, blockPlace{at: c.at + y*c.across + x, step: l.h, comp: i, mean: l.side == 1, dc: &d.tables[dc], ac: &d.tables[4+ac]})
			}
		}
		blocks += c.across * l.v
		d.chunks[i] = c
	}
	d.coefs, d.only = rowbuf.Zeroed(d.coefs, 64*(blocks+1)), rowbuf.Zeroed(d.only, blocks)
	if m.frame.arithmetic {
		d.arithmetic = &arithmetic{source: d.source, rules: m.tables.conditioning()}
	}
	d.entropy.start(m.first, m.first.data, 0)
	return d, nil
}

// hasFurtherMCUs reports whether the rest of the data consists of whole MCUs. It uses that rest up, but leaves
// the current chunk as it is.
func (d *sequential) hasFurtherMCUs() (further bool) {
	const most = 1 << 12 // a file of any size takes little time
	coefs, only, wasWrong := make([]int16, len(d.coefs)), make([]bool, len(d.only)), d.sawInvalidCode()
	for i := 0; i < most && !further && d.ready() == nil && d.blocks(d.mcu, 0, coefs, only, true) && !d.overrun(); i++ {
		further = !d.hasRest() && d.fillsByte(0xff)
	}
	further = !d.sawInvalidCode() && further
	d.tables[0].wrong = wasWrong
	return further
}

// latch stores the quantisation table that a component uses in its first scan. Later changes to the
// table do not affect the component.
func (l *plane) latch(t *tables) error {
	if !t.hasQuant[l.table] {
		return damaged("quantisation table %d is missing", l.table)
	}
	l.latched = true
	for i, v := range t.quant[l.table] {
		l.quant[i] = int16(v)
	}
	return nil
}

// decode decodes the next row of MCUs, and converts the needed rows to samples. If skip is true, it
// converts nothing.
func (d *sequential) decode(band int, skip bool) error {
	if err := d.decodeMCUs(band, skip); err != nil {
		return err
	}
	switch err := d.checkCodes(); {
	case err != nil:
		return err
	case band == d.scan.mcusY-1:
		return d.checkEnd()
	case d.scan.restart > 0 && d.togo == 0:
		return d.toMarker() // the reader of the next rows may begin after the marker
	}
	return nil
}

// decodeMCUs is decode without the checks that follow a row.
func (d *sequential) decodeMCUs(band int, skip bool) error {
	for x := 0; x < d.scan.mcusX; x += chunkMCUs {
		n := min(chunkMCUs, d.scan.mcusX-x)
		if !skip { // skipped coefficients are never read
			clear(d.coefs)
		}
		if err := d.read(n, skip); err != nil {
			return err
		}
		if skip {
			continue
		}
		for i, ci := range d.scan.comps {
			d.transformChunk(&d.comps[ci], d.chunks[i], band, x, n)
		}
	}
	if !skip {
		d.widen(band)
	}
	return nil
}

// read decodes the next n MCUs of a chunk.
func (d *sequential) read(n int, skip bool) error {
	d.ranOut = false
	for i := range n {
		if err := d.next(); err != nil {
			if err != errEmpty {
				return err
			}
			for j := range d.mcu {
				d.only[d.mcu[j].at+i*d.mcu[j].step] = true
			}
			continue
		}
		if d.arithmetic != nil {
			for _, p := range d.mcu {
				at := p.at + i*p.step
				d.arithmetic.block((*[64]int16)(d.coefs[64*at:]), d.scan, p.comp)
				d.only[at] = false
			}
			continue
		}
		if !d.blocks(d.mcu, i, d.coefs, d.only, skip) {
			return d.badCode()
		}
		if d.overrun() {
			d.ranOut = true
			if err := d.runOut(); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkCodes returns an error if there were invalid codes and they must be refused.
func (d *sequential) checkCodes() error {
	if d.arithmetic != nil {
		return d.checkArithmetic()
	}
	if d.sawInvalidCode() {
		return d.tolerance.accept(Incomplete, errCode)
	}
	return nil
}

// sawInvalidCode reports whether there was one since the last call.
func (d *sequential) sawInvalidCode() (saw bool) {
	for i := range d.tables {
		saw = saw || d.tables[i].wrong
		d.tables[i].wrong = false
	}
	return saw
}

// checkEnd returns an error if the image does not end with a marker and must therefore be refused.
func (e *entropy) checkEnd() error {
	for {
		if err := e.toMarker(); err != nil {
			return err
		}
		if !isRestart(e.marker) { // some encoders write one more
			break
		}
		e.source.restart()
	}
	if e.marker == 0 {
		return e.tolerance.accept(e.damageWithoutEnd(), errNoEnd)
	}
	return nil
}

func (d *sequential) close() { closedDecoders.Put(d) }

// transformChunk converts a chunk of a component to samples.
func (d *sequential) transformChunk(l *plane, c chunk, band, x, n int) {
	for y := range l.v {
		if !l.wants(band*l.v + y) {
			continue
		}
		at := c.at + y*c.across
		to := l.start(band*l.rows+l.side*y) + l.side*x*l.h
		if d.ranOut && l.side == 8 {
			for i := range n * l.h {
				idctLarge(l.samples[to+8*i:], l.stride, (*[64]int16)(d.coefs[64*(at+i):]), &l.quant)
			}
			continue
		}
		l.transform(to, d.coefs[64*at:], d.only[at:at+n*l.h])
	}
}
