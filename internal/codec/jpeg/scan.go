package jpeg

import "slices"

// scan is the content of a scan header.
type scan struct {
	comps         []int // indices of the components in the frame
	dc, ac        []int // indices of their Huffman tables
	first, last   int   // range of coefficients, in the order of the file
	high, low     uint  // the lowest bit known before the scan, and after it
	mcusX, mcusY  int
	blocksOfAnMCU int
	restart       int
	data          int64 // offset of its data in the file
}

// usesDC reports whether the scan uses Huffman tables for DC coefficients.
func (s *scan) usesDC() bool { return s.first == 0 && s.high == 0 }

// readScan parses a scan header.
func readScan(f *frame, body []byte) (*scan, error) {
	if len(body) < 1 || len(body) != 4+2*int(body[0]) || body[0] < 1 || body[0] > 4 {
		return nil, damaged("a scan header has an invalid length of %d bytes", len(body))
	}
	s := &scan{}
	for i := range int(body[0]) {
		id, which := body[1+2*i], body[2+2*i]
		// Some encoders give several components the same number. They follow in the frame's order.
		at := slices.IndexFunc(f.comps, func(c component) bool { return c.id == id })
		for at >= 0 && slices.Contains(s.comps, at) {
			next := slices.IndexFunc(f.comps[at+1:], func(c component) bool { return c.id == id })
			if next < 0 {
				return nil, damaged("a scan has component %d too often", id)
			}
			at += 1 + next
		}
		if at < 0 {
			return nil, damaged("a scan has component %d, which does not exist", id)
		}
		s.comps = append(s.comps, at)
		s.dc, s.ac = append(s.dc, int(which>>4)), append(s.ac, int(which&15))
		s.blocksOfAnMCU += f.comps[at].h * f.comps[at].v
	}
	tail := body[len(body)-3:]
	s.first, s.last, s.high, s.low = int(tail[0]), int(tail[1]), uint(tail[2]>>4), uint(tail[2]&15)
	if !f.progressive {
		s.first, s.last, s.high, s.low = 0, 63, 0, 0 // sequential files may have other values here
	} else if !s.isValidProgression() {
		return nil, damaged("a scan has an invalid range: coefficients %d to %d, bits %d to %d", s.first, s.last, s.high, s.low)
	}
	for i := range s.comps {
		// Scans that do not use a table may have any number for it.
		if s.dc[i] > 3 && s.usesDC() || s.ac[i] > 3 && s.last > 0 {
			return nil, damaged("a scan uses tables %d and %d; only 0 to 3 exist", s.dc[i], s.ac[i])
		}
	}
	s.mcusX, s.mcusY = f.mcusX, f.mcusY
	if len(s.comps) == 1 {
		c := &f.comps[s.comps[0]]
		s.mcusX, s.mcusY, s.blocksOfAnMCU = c.across, c.down, 1
	}
	if s.blocksOfAnMCU > 10 {
		return nil, damaged("a scan has %d blocks per MCU; the maximum is 10", s.blocksOfAnMCU)
	}
	return s, nil
}

// isValidProgression reports whether a progressive file may have the scan (T.81, G.1.1.1).
func (s *scan) isValidProgression() bool {
	isDC := s.first == 0 && s.last == 0
	isAC := 0 < s.first && s.first <= s.last && s.last <= 63 && len(s.comps) <= 1
	validBits := s.low <= 13 && (s.high == 0 || s.high == s.low+1)
	return (isDC || isAC) && validBits
}
