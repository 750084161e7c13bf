package jpeg

import (
	"slices"

	"halorun/internal/scratch"
)

// maxScans limits the number of scans. Encoders write about ten.
const maxScans = 256

// maxWrong limits the number of scans of a damaged file that do not follow from those before.
const maxWrong = 8

// buffered decodes an image that needs all its scans before the first row can be delivered.
type buffered struct {
	entropy
	*planes
	in      input
	tables  tables
	coefs   []*coefficients
	file    *scratch.File // holds coefs; nil: they are in memory
	known   [4][64]int8   // how many lower bits of each coefficient are unknown; −1: all
	before  [4][64]int8   // known before the latest scan of the component; 0 if that was the first scan
	good    int           // the last row of MCUs for which the latest scan has data
	scans   int           // number of scans so far
	wrong   int           // number of scans that do not follow from those before
	only    []bool        // for a row of blocks: which have only a DC coefficient
	dc, ac  [4]huffman    // for the components of the current scan
	smooth  bool
	done    bool // all scans have been read
	guessed coefRow
}

// newBuffered stores the coefficients in memory if file is nil, and otherwise in a scratch file.
func newBuffered(m *Image, memory int64, file scratch.Maker) (*buffered, error) {
	b := &buffered{planes: newPlanes(m, nil), in: input{src: m.src, size: m.size}, tables: m.tables}
	b.source, b.tolerance = newSource(m.src, m.size), &m.tolerance
	most := 0
	for i := range m.frame.comps {
		c := &m.frame.comps[i]
		most = max(most, c.blocksX(m.frame))
		for k := range b.known[i] {
			b.known[i][k] = -1
		}
	}
	b.only = make([]bool, most)
	if file != nil {
		return b, b.spill(memory, file)
	}
	for i := range m.frame.comps {
		c := &m.frame.comps[i]
		b.coefs = append(b.coefs, newCoefficients(c.blocksX(m.frame), c.blocksY(m.frame)))
	}
	return b, nil
}

// spill stores the coefficients in a scratch file, one component after the other.
func (b *buffered) spill(memory int64, file scratch.Maker) (err error) {
	if b.file, err = scratch.New(file); err != nil {
		return err
	}
	f, at := b.m.frame, int64(0)
	share := max(leastRows, (memory-b.m.rowsBytes())/b.m.pagesBytes())
	for i := range f.comps {
		c := &f.comps[i]
		rows := max(leastRows, min(share, pageBytes/c.rowBytes(f)))
		s := newSpilled(b.file, at, c.blocksX(f), c.blocksY(f), int(rows))
		at += s.bytes()
		b.coefs = append(b.coefs, &coefficients{size: s.size, spilled: s})
	}
	return nil
}

// close frees the scratch file.
func (b *buffered) close() { b.file.Close() }

// readScans decodes all scans.
func (b *buffered) readScans() error {
	first := *b.m.first // a copy, because other streams use the original
	s := &first
	for {
		b.scans++
		if b.scans > maxScans {
			return damaged("it has more than the maximum of %d scans", maxScans)
		}
		if err := b.readScan(s); err != nil {
			return err
		}
		if err := b.toMarker(); err != nil {
			return err
		}
		if b.marker == 0 {
			return b.cut(b.damageWithoutEnd(), errNoEnd)
		}
		at := b.where() - 2
		for s = nil; s == nil; {
			marker, next, err := b.in.marker(at)
			if err != nil {
				return b.cut(Untidy, err)
			}
			if hasNoBody(marker) {
				at = next
				continue
			}
			if marker == markerEOI {
				return b.complete()
			}
			body, next, err := b.in.segment(next, 1<<16)
			if err != nil {
				return b.cut(Untidy, err)
			}
			at = next
			if marker == markerSOS {
				if s, err = readScan(b.m.frame, body); err != nil {
					return err
				}
				s.data = next
			} else if err := b.tables.define(marker, body); err != nil {
				return err
			}
		}
	}
}

// cut completes an image after whose latest scan the file ends, or returns err. d is the damage
// if no scan is missing.
func (b *buffered) cut(d Damage, err error) error {
	if !isDamage(err) {
		return err
	}
	for i := range b.comps {
		if slices.ContainsFunc(b.known[i][:], func(bits int8) bool { return bits != 0 }) {
			d = Incomplete
		}
	}
	if err := b.tolerance.accept(d, err); err != nil {
		return err
	}
	return b.complete()
}

// complete checks that there is data of all components, and decides whether the image must be
// smoothed.
func (b *buffered) complete() error {
	smooth := b.m.frame.progressive
	for i := range b.comps {
		if b.known[i][0] < 0 {
			if err := b.tolerance.accept(Incomplete, damaged("the data of component %d is missing", b.comps[i].id)); err != nil {
				return err
			}
			smooth = false
		}
		for k := range smoothed {
			if b.comps[i].quant[order[k]] == 0 {
				smooth = false
			}
		}
	}
	b.smooth = smooth && slices.ContainsFunc(b.known[:len(b.comps)], func(known [64]int8) bool {
		return slices.ContainsFunc(known[1:smoothed], func(bits int8) bool { return bits != 0 })
	})
	return nil
}

// readScan decodes a scan.
func (b *buffered) readScan(s *scan) error {
	s.restart = b.tables.restart
	for i, ci := range s.comps {
		if err := b.progress(s, ci); err != nil {
			return err
		}
		l := &b.comps[ci]
		if !l.latched {
			if err := l.latch(&b.tables); err != nil {
				return err
			}
		}
		progressive := b.m.frame.progressive
		if b.m.frame.arithmetic {
			continue
		}
		if s.usesDC() {
			if err := b.dc[i].build(b.tables.huffman(0, s.dc[i], !progressive), dcTable, b.m.lenient()); err != nil {
				return err
			}
		}
		if s.last > 0 {
			kind := acTable
			if progressive {
				kind = bandTable
				if s.high > 0 {
					kind = symbolTable
				}
			}
			if err := b.ac[i].build(b.tables.huffman(1, s.ac[i], !progressive), kind, b.m.lenient()); err != nil {
				return err
			}
		}
	}
	if b.m.frame.arithmetic {
		b.arithmetic = &arithmetic{source: b.source, rules: b.tables.conditioning()}
	}
	b.start(s, s.data, 0)
	if s.first > 0 && b.comps[s.comps[0]].side == 1 { // only DC coefficients are needed
		b.good = b.m.frame.mcusY - 1
		return b.skipScan()
	}
	read := b.readInterleaved
	if len(s.comps) == 1 {
		read = b.readStandalone
	}
	if err := read(s); err != nil {
		return err
	}
	if b.arithmetic != nil {
		return b.readAfterEnd()
	}
	for i := range s.comps {
		if b.dc[i].wrong || b.ac[i].wrong {
			b.dc[i].wrong, b.ac[i].wrong = false, false
			return b.tolerance.accept(Incomplete, errCode)
		}
	}
	return nil
}

// readAfterEnd checks an arithmetic-coded scan. Few scans may be much longer than their data, because
// decoding them takes as long as if they had data.
func (b *buffered) readAfterEnd() error {
	if b.arithmetic.late {
		b.wrong++
		if b.wrong > maxWrong {
			return b.tooShort()
		}
	}
	return b.checkArithmetic()
}

// skipScan skips the data of a scan with its restart markers.
func (b *buffered) skipScan() error {
	for {
		if err := b.skip(); err != nil {
			return err
		}
		if !isRestart(b.marker) {
			break
		}
		b.source.restart()
	}
	b.source.pos, b.source.n = b.source.end, 0 // unread bytes would count as damage
	if b.marker == 0 {
		return b.tolerance.accept(Doubtful, errNoEnd)
	}
	return nil
}

// progress checks a scan against what is already known. Each bit of a coefficient should come once and
// in order. Damaged files may have a few other scans, which would take time without limit.
func (b *buffered) progress(s *scan, comp int) error {
	known := &b.known[comp]
	if b.scans > 1 {
		b.before[comp] = *known
	}
	for k := s.first; k <= s.last; k++ {
		if s.high == 0 && known[k] >= 0 || s.high > 0 && int(known[k]) != int(s.high) {
			err := damaged("a scan has bits %d to %d of coefficient %d, of which only %d are unknown", s.high, s.low, k, known[k])
			b.wrong++
			if b.wrong > maxWrong {
				return err
			}
			if err := b.tolerance.accept(Incomplete, err); err != nil {
				return err
			}
			for ; k <= s.last; k++ {
				known[k] = int8(s.low)
			}
			break
		}
		known[k] = int8(s.low)
	}
	return nil
}

// readInterleaved decodes a scan of several components, which consists of MCUs.
func (b *buffered) readInterleaved(s *scan) error {
	var rows [4][4]coefRow
	for my := range s.mcusY {
		for i, ci := range s.comps {
			for y := range b.comps[ci].v {
				var err error
				if rows[i][y], err = b.coefs[ci].update(my*b.comps[ci].v + y); err != nil {
					return err
				}
			}
		}
		for mx := range s.mcusX {
			if !b.empty {
				b.good = my
			}
			if err := b.next(); err == errEmpty {
				if b.over() {
					return nil
				}
				continue
			} else if err != nil {
				return err
			}
			for i, ci := range s.comps {
				c := b.comps[ci].component
				for y := range c.v {
					for x := range c.h {
						if !b.readBlock(s, i, (*[64]int16)(rows[i][y][64*(mx*c.h+x):])) {
							return b.badCode()
						}
					}
				}
			}
			if b.overrun() {
				if err := b.runOut(); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// readStandalone decodes a scan of one component, in which each MCU is a single block.
func (b *buffered) readStandalone(s *scan) error {
	coefs := b.coefs[s.comps[0]]
	for y := range s.mcusY {
		var row coefRow
		for x := 0; x < s.mcusX; x++ {
			if !b.empty {
				b.good = y / b.comps[s.comps[0]].group
			}
			if n := b.idle(s, s.mcusX-x); n > 0 {
				x += n - 1
				continue
			}
			if err := b.next(); err == errEmpty {
				if b.over() {
					return nil
				}
				continue
			} else if err != nil {
				return err
			}
			if row == nil {
				var err error
				if row, err = coefs.update(y); err != nil {
					return err
				}
			}
			if !b.readBlock(s, 0, (*[64]int16)(row[64*x:])) {
				return b.badCode()
			}
			if b.overrun() {
				if err := b.runOut(); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// idle skips blocks that the first scan of a band leaves empty: at most n blocks, and none after
// the next restart marker. It returns how many it skipped.
func (b *buffered) idle(s *scan, n int) int {
	if b.eobs == 0 || s.high > 0 {
		return 0
	}
	n = min(n, b.eobs)
	if s.restart > 0 {
		n = min(n, b.togo)
		b.togo -= n
	}
	b.eobs -= n
	return n
}

// readBlock decodes a block of component i of a scan. It returns false if the data has an invalid
// code.
func (b *buffered) readBlock(s *scan, i int, block *[64]int16) bool {
	switch {
	case b.arithmetic != nil:
		b.arithmetic.block(block, s, i)
		return true
	case !b.m.frame.progressive:
		return b.blocks([]blockPlace{{comp: i, dc: &b.dc[i], ac: &b.ac[i]}}, 0, block[:], []bool{false}, false)
	case s.first == 0 && s.high == 0:
		return b.firstDC(block, &b.dc[i], &b.prior[i], s.low)
	case s.first == 0:
		block[0] |= int16(b.bits(1) << s.low)
		return true
	case s.high == 0:
		return b.firstAC(block, &b.ac[i], s)
	default:
		return b.refineAC(block, &b.ac[i], s)
	}
}

// decode converts a row of MCUs to samples.
func (b *buffered) decode(band int, skip bool) error {
	if !b.done {
		if err := b.readScans(); err != nil {
			return err
		}
		b.done = true
	}
	if skip {
		return nil
	}
	for i := range b.comps {
		l := &b.comps[i]
		for y := range l.v {
			at := band*l.v + y
			if at >= l.down || !l.wants(at) {
				continue
			}
			row, err := b.row(i, band, y)
			if err != nil {
				return err
			}
			only := b.only[:l.across]
			for x := range only {
				only[x] = hasOnlyDC((*[64]int16)(row[64*x:]))
			}
			l.transform(l.start(l.side*at), row, only)
		}
	}
	b.widen(band)
	return nil
}

// hasOnlyDC reports whether all coefficients except the first are zero.
func hasOnlyDC(b *[64]int16) bool {
	if b[1]|b[2]|b[3]|b[8]|b[9]|b[16] != 0 {
		return false
	}
	var any int16
	for _, v := range b[4:] {
		any |= v
	}
	return any == 0
}
