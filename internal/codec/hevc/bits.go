package hevc

// unescape removes the bytes that prevent start codes from a unit, in place (7.3.1.1). It also
// returns where they were.
func unescape(unit []byte) (payload []byte, removed []int) {
	n, zeros := 0, 0
	for i, b := range unit {
		if zeros >= 2 && b == 3 {
			removed, zeros = append(removed, i), 0
			continue
		}
		zeros++
		if b != 0 {
			zeros = 0
		}
		unit[n] = b
		n++
	}
	return unit[:n], removed
}

// fields reads the fields of a header. After a refusal, all numbers are 0.
type fields struct {
	b       []byte
	at      int // in bits
	refused bool
}

// require refuses the header unless ok is true.
func (f *fields) require(ok bool) { f.refused = f.refused || !ok }

func (f *fields) bits(n int) (v int) {
	f.require(f.at+n <= 8*len(f.b))
	if f.refused {
		return 0
	}
	for range n {
		v = v<<1 | int(f.b[f.at>>3]>>(7-f.at&7)&1)
		f.at++
	}
	return v
}

func (f *fields) flag() bool { return f.bits(1) == 1 }

// number reads an exponential Golomb code (9.2).
func (f *fields) number(most int) int {
	n := 0
	for !f.flag() && !f.refused {
		n++
		f.require(n < 32)
	}
	v := 1<<n - 1 + f.bits(n)
	f.require(v <= most)
	if f.refused {
		return 0
	}
	return v
}

// signed reads a code with a sign, from -most to most.
func (f *fields) signed(most int) int {
	v := f.number(2 * most)
	if v&1 == 0 {
		return -v / 2
	}
	return (v + 1) / 2
}

// align reads the bits that end a header: a one, and zeros up to the next byte.
func (f *fields) align() { f.require(f.flag() && f.bits(-f.at&7) == 0) }
