package jpeg

// arithmetic decodes arithmetic-coded data (T.81, annex D, with the models of F.1.4 and G.1.3).
type arithmetic struct {
	*source
	rules   *conditioning
	c, a    uint32 // the code register, whose upper half is compared with the interval
	shift   int    // bits of c that are left before the next byte is needed
	past    int    // bytes that were needed after the end of the data
	stopped bool   // the data is invalid: blocks stay as they are until the next restart marker
	invalid bool   // the scan has had invalid data
	late    bool   // an interval has needed more than mostPast bytes after its end
	failed  error  // of reading the file

	dc      [4][64]uint8  // statistics by table; see firstDC
	ac      [4][256]uint8 // see value
	even    uint8         // for decisions that are equally probable
	context [4]int        // of the next DC difference, by component of the scan
	prior   [4]int32      // the previous DC coefficient
}

// conditioning is what DAC segments set: bounds for DC differences, and where AC coefficients count as
// high.
type conditioning struct {
	lower, upper [4]uint8
	high         [4]uint8
}

// usual is what holds without DAC segments.
var usual = conditioning{upper: [4]uint8{1, 1, 1, 1}, high: [4]uint8{5, 5, 5, 5}}

// read reads a DAC segment.
func (c *conditioning) read(body []byte) error {
	if len(body)%2 != 0 {
		return damaged("a DAC segment has %d bytes", len(body))
	}
	for ; len(body) > 0; body = body[2:] {
		class, number, v := body[0]>>4, body[0]&15, body[1]
		switch {
		case class > 1 || number > 3 || class == 0 && v&15 > v>>4:
			return damaged("a DAC segment has the invalid values %#x and %#x", body[0], v)
		case class == 0:
			c.lower[number], c.upper[number] = v&15, v>>4
		default:
			c.high[number] = v
		}
	}
	return nil
}

// evenState is a state of estimation that is not in the standard: both decisions stay equally probable.
const evenState = 113

// estimation has the states of T.81, table D.3: Qe, and the next states after the less and the more
// probable decision. If exchange is true, the former exchanges both decisions.
var estimation = [evenState + 1]struct {
	qe         uint32
	less, more uint8
	exchange   bool
}{
	{0x5a1d, 1, 1, true}, {0x2586, 14, 2, false}, {0x1114, 16, 3, false}, {0x080b, 18, 4, false},
	{0x03d8, 20, 5, false}, {0x01da, 23, 6, false}, {0x00e5, 25, 7, false}, {0x006f, 28, 8, false},
	{0x0036, 30, 9, false}, {0x001a, 33, 10, false}, {0x000d, 35, 11, false}, {0x0006, 9, 12, false},
	{0x0003, 10, 13, false}, {0x0001, 12, 13, false}, {0x5a7f, 15, 15, true}, {0x3f25, 36, 16, false},
	{0x2cf2, 38, 17, false}, {0x207c, 39, 18, false}, {0x17b9, 40, 19, false}, {0x1182, 42, 20, false},
	{0x0cef, 43, 21, false}, {0x09a1, 45, 22, false}, {0x072f, 46, 23, false}, {0x055c, 48, 24, false},
	{0x0406, 49, 25, false}, {0x0303, 51, 26, false}, {0x0240, 52, 27, false}, {0x01b1, 54, 28, false},
	{0x0144, 56, 29, false}, {0x00f5, 57, 30, false}, {0x00b7, 59, 31, false}, {0x008a, 60, 32, false},
	{0x0068, 62, 33, false}, {0x004e, 63, 34, false}, {0x003b, 32, 35, false}, {0x002c, 33, 9, false},
	{0x5ae1, 37, 37, true}, {0x484c, 64, 38, false}, {0x3a0d, 65, 39, false}, {0x2ef1, 67, 40, false},
	{0x261f, 68, 41, false}, {0x1f33, 69, 42, false}, {0x19a8, 70, 43, false}, {0x1518, 72, 44, false},
	{0x1177, 73, 45, false}, {0x0e74, 74, 46, false}, {0x0bfb, 75, 47, false}, {0x09f8, 77, 48, false},
	{0x0861, 78, 49, false}, {0x0706, 79, 50, false}, {0x05cd, 48, 51, false}, {0x04de, 50, 52, false},
	{0x040f, 50, 53, false}, {0x0363, 51, 54, false}, {0x02d4, 52, 55, false}, {0x025c, 53, 56, false},
	{0x01f8, 54, 57, false}, {0x01a4, 55, 58, false}, {0x0160, 56, 59, false}, {0x0125, 57, 60, false},
	{0x00f6, 58, 61, false}, {0x00cb, 59, 62, false}, {0x00ab, 61, 63, false}, {0x008f, 61, 32, false},
	{0x5b12, 65, 65, true}, {0x4d04, 80, 66, false}, {0x412c, 81, 67, false}, {0x37d8, 82, 68, false},
	{0x2fe8, 83, 69, false}, {0x293c, 84, 70, false}, {0x2379, 86, 71, false}, {0x1edf, 87, 72, false},
	{0x1aa9, 87, 73, false}, {0x174e, 72, 74, false}, {0x1424, 72, 75, false}, {0x119c, 74, 76, false},
	{0x0f6b, 74, 77, false}, {0x0d51, 75, 78, false}, {0x0bb6, 77, 79, false}, {0x0a40, 77, 48, false},
	{0x5832, 80, 81, true}, {0x4d1c, 88, 82, false}, {0x438e, 89, 83, false}, {0x3bdd, 90, 84, false},
	{0x34ee, 91, 85, false}, {0x2eae, 92, 86, false}, {0x299a, 93, 87, false}, {0x2516, 86, 71, false},
	{0x5570, 88, 89, true}, {0x4ca9, 95, 90, false}, {0x44d9, 96, 91, false}, {0x3e22, 97, 92, false},
	{0x3824, 99, 93, false}, {0x32b4, 99, 94, false}, {0x2e17, 93, 86, false}, {0x56a8, 95, 96, true},
	{0x4f46, 101, 97, false}, {0x47e5, 102, 98, false}, {0x41cf, 103, 99, false}, {0x3c3d, 104, 100, false},
	{0x375e, 99, 93, false}, {0x5231, 105, 102, false}, {0x4c0f, 106, 103, false}, {0x4639, 107, 104, false},
	{0x415e, 103, 99, false}, {0x5627, 105, 106, true}, {0x50e7, 108, 107, false}, {0x4b85, 109, 103, false},
	{0x5597, 110, 109, false}, {0x504f, 111, 107, false}, {0x5a10, 110, 111, true}, {0x5522, 112, 109, false},
	{0x59eb, 112, 111, true}, {0x5a1d, evenState, evenState, false},
}

// reset begins the data after a scan header or restart marker.
func (d *arithmetic) reset() {
	*d = arithmetic{source: d.source, rules: d.rules, invalid: d.invalid, failed: d.failed, late: d.late, even: evenState, a: 0x10000}
	d.c = d.next() << 24
	d.c |= d.next() << 16
}

// next returns the next byte. After the end of the data it is 0.
func (d *arithmetic) next() uint32 {
	s := d.source
	if s.pos == s.end && !s.ended && d.failed == nil {
		d.failed = s.fill()
	}
	if s.pos == s.end {
		d.past++
		if d.past > mostPast {
			d.late = true
		}
		return 0
	}
	s.pos++
	return uint32(s.buf[s.pos-1])
}

// mostPast is how many bytes after the end of the data an image may need. Encoders leave out zeros at
// the end.
const mostPast = 16

// decide decodes a decision with the given statistics: the index of a state, and in the highest bit the
// more probable decision.
func (d *arithmetic) decide(statistics *uint8) bool {
	state := &estimation[*statistics&0x7f]
	more, qe := *statistics&0x80, state.qe
	d.a -= qe
	less := false // the less probable decision was coded
	if d.c>>16 < d.a {
		if d.a >= 0x8000 {
			return more != 0
		}
		less = d.a < qe
	} else {
		less = d.a >= qe
		d.c -= d.a << 16
		d.a = qe
	}
	decision := more != 0
	if less {
		decision = !decision
		if state.exchange {
			more ^= 0x80
		}
		*statistics = more | state.less
	} else {
		*statistics = more | state.more
	}
	for d.a < 0x8000 {
		if d.shift == 0 {
			d.c |= d.next() << 8
			d.shift = 8
		}
		d.a <<= 1
		d.c <<= 1
		d.shift--
	}
	return decision
}

// stop ends the interval because its data is invalid.
func (d *arithmetic) stop() { d.stopped, d.invalid = true, true }

// magnitude decodes the magnitude m of a value, whose category begins at bin at, and then its lower
// bits. It returns the value without its sign.
func (d *arithmetic) magnitude(bins []uint8, at, m int) int {
	v := m
	for at += 14; m > 1; {
		m >>= 1
		if d.decide(&bins[at]) {
			v |= m
		}
	}
	return v + 1
}

// category decodes the category of a value from bin at on: m, doubled for each decision. It returns the
// last bin.
func (d *arithmetic) category(bins []uint8, at, m int) (int, int) {
	for d.decide(&bins[at]) {
		m <<= 1
		if m == 0x8000 {
			d.stop()
			break
		}
		at++
	}
	return at, m
}

// firstDC decodes the DC coefficient of a block of component i, which uses a table. There are 4 bins
// for each of 5 contexts, and from 20 on those of magnitudes.
func (d *arithmetic) firstDC(b *[64]int16, i, table int, low uint) {
	bins, at := d.dc[table][:], d.context[i]
	if !d.decide(&bins[at]) {
		d.context[i] = 0
	} else {
		sign := 0
		if d.decide(&bins[at+1]) {
			sign = 1
		}
		m := 0
		at += 2 + sign
		if d.decide(&bins[at]) {
			at, m = d.category(bins, 20, 1)
			if d.stopped {
				return
			}
		}
		switch {
		case m < 1<<d.rules.lower[table]>>1:
			d.context[i] = 0
		case m > 1<<d.rules.upper[table]>>1:
			d.context[i] = 12 + 4*sign
		default:
			d.context[i] = 4 + 4*sign
		}
		v := int32(d.magnitude(bins, at, m))
		if sign == 1 {
			v = -v
		}
		d.prior[i] += v
	}
	b[0] = int16(d.prior[i] << low)
}

// firstAC decodes the coefficients from first to last of a block. There are 3 bins for each coefficient,
// and from 189 on those of magnitudes.
func (d *arithmetic) firstAC(b *[64]int16, table, first, last int, low uint) {
	bins := d.ac[table][:]
	for k := first; k <= last; k++ {
		if d.decide(&bins[3*(k-1)]) {
			return // no more coefficients
		}
		for !d.decide(&bins[3*(k-1)+1]) {
			k++
			if k > last {
				d.stop()
				return
			}
		}
		negative := d.decide(&d.even)
		at, m := 3*(k-1)+2, 0
		if d.decide(&bins[at]) {
			m = 1
			if d.decide(&bins[at]) {
				at = 189
				if k > int(d.rules.high[table]) {
					at = 217
				}
				at, m = d.category(bins, at, 2)
				if d.stopped {
					return
				}
			}
		}
		v := d.magnitude(bins, at, m)
		if negative {
			v = -v
		}
		b[order[k]] = int16(v << low)
	}
}

// refineAC decodes one more bit of the coefficients from first to last.
func (d *arithmetic) refineAC(b *[64]int16, table, first, last int, low uint) {
	bins, one := d.ac[table][:], int16(1)<<low
	known := last // the last coefficient that is not 0
	for known > 0 && b[order[known]] == 0 {
		known--
	}
	for k := first; k <= last; k++ {
		if k > known && d.decide(&bins[3*(k-1)]) {
			return
		}
		for {
			c, at := &b[order[k]], 3*(k-1)
			if *c != 0 {
				if d.decide(&bins[at+2]) {
					if *c < 0 {
						*c -= one
					} else {
						*c += one
					}
				}
				break
			}
			if d.decide(&bins[at+1]) {
				*c = one
				if d.decide(&d.even) {
					*c = -one
				}
				break
			}
			k++
			if k > last {
				d.stop()
				return
			}
		}
	}
}

// block decodes what a scan has of a block of its component i.
func (d *arithmetic) block(b *[64]int16, s *scan, i int) {
	if d.stopped {
		return
	}
	if s.first == 0 {
		if s.high > 0 {
			if d.decide(&d.even) {
				b[0] |= 1 << s.low
			}
			return
		}
		d.firstDC(b, i, s.dc[i], s.low)
		if d.stopped || s.last == 0 {
			return
		}
	}
	if s.high > 0 {
		d.refineAC(b, s.ac[i], s.first, s.last, s.low)
	} else {
		d.firstAC(b, s.ac[i], max(1, s.first), s.last, s.low)
	}
}

// checkArithmetic returns an error if the file could not be read, or if the data was damaged and must be refused.
func (e *entropy) checkArithmetic() error {
	d := e.arithmetic
	switch {
	case d.failed != nil:
		return d.failed
	case d.invalid:
		return e.tolerance.accept(Incomplete, errArithmetic)
	case d.late && e.marker == 0: // before a marker, an encoder may have left out any number of zeros
		return e.tolerance.accept(Incomplete, e.tooShort())
	}
	return nil
}

var errArithmetic = damaged("its arithmetic-coded data is invalid")
