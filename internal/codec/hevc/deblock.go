package hevc

// bandRows is the height of the bands that threads filter.
const bandRows = 64

// tcTable is tc′ of table 8-12.
var tcTable = [54]uint8{
	18: 1, 1, 1, 1, 1, 1, 1, 1, 1, 2, 2, 2, 2, 3, 3, 3, 3, 4, 4, 4, 5, 5, 6, 6, 7, 8, 9, 10, 11, 13, 14, 16, 18, 20, 22, 24,
}

// deblock filters the edges of blocks (8.7.2), first the vertical and then the horizontal ones. A band
// begins 4 rows above an edge, so that it needs no sample of another band.
func (p *Image) deblock(band int) bool {
	for c := range p.Planes {
		q := &p.planes[c]
		from, to := band*bandRows>>q.shiftY, (band+1)*bandRows>>q.shiftY
		for y := max(from-4, 0); y < min(to-4, q.height); y += 4 {
			blocks := p.blocks[p.blockAt(0, y<<q.shiftY):]
			for x := 8; x < q.width; x += 8 {
				if i := x << q.shiftX >> 3; blocks[i].edges&leftEdge != 0 {
					p.filterEdge(c, y*q.stride+x, 1, q.stride, blocks[i-1], blocks[i])
				}
			}
		}
		for y := max(from, 8); y < min(to, q.height); y += 8 {
			above, blocks := p.blocks[p.blockAt(0, y<<q.shiftY-1):], p.blocks[p.blockAt(0, y<<q.shiftY):]
			for x := 0; x < q.width; x += 4 {
				if i := x << q.shiftX >> 3; blocks[i].edges&topEdge != 0 {
					p.filterEdge(c, y*q.stride+x, q.stride, 1, above[i], blocks[i])
				}
			}
		}
	}
	return true
}

// filterEdge filters 4 samples' length of the edge between two blocks.
func (p *Image) filterEdge(c, at, across, along int, a, b block) {
	qp, deep := (int(a.qp)+int(b.qp)+1)>>1, (p.Depth-8)&7
	if c > 0 {
		qp = min(p.chromaQPOf(qp+p.chromaQP[c]), 51)
	}
	tc := int(tcTable[min(max(qp+2+p.tcOffset, 0), 53)]) << deep
	if tc == 0 {
		return
	}
	s, most := p.planes[c].samples, 1<<p.Depth-1
	if c == 0 {
		if qp = min(qp+p.betaOffset, 51); qp >= 16 {
			filterLuma(s, at, across, along, max(qp-10, 2*qp-38)<<deep, tc, most)
		}
		return
	}
	for range 4 {
		p0, q0 := int(s[at-across]), int(s[at])
		delta := limit((4*(q0-p0)+int(s[at-2*across])-int(s[at+across])+4)>>3, tc)
		s[at-across], s[at] = clip(p0+delta, most), clip(q0-delta, most)
		at += along
	}
}

func abs(v int) int           { return max(v, -v) }
func limit(v, most int) int   { return min(max(v, -most), most) }
func clip(v, most int) uint16 { return uint16(min(max(v, 0), most)) }

// filterLuma names samples as the standard does: p3 to p0 lie before the edge, q0 to q3 after it.
func filterLuma(s []uint16, at, across, along, beta, tc, most int) {
	bend := func(at int) int { return abs(int(s[at-across]) - 2*int(s[at]) + int(s[at+across])) }
	end := at + 3*along
	firstP, firstQ, lastP, lastQ := bend(at-2*across), bend(at+across), bend(end-2*across), bend(end+across)
	if firstP+firstQ+lastP+lastQ >= beta {
		return
	}
	smooth := func(at, bends int) bool {
		p0, q0 := int(s[at-across]), int(s[at])
		return 2*bends < beta>>2 && abs(int(s[at-4*across])-p0)+abs(int(s[at+3*across])-q0) < beta>>3 && abs(p0-q0) < (5*tc+1)>>1
	}
	if smooth(at, firstP+firstQ) && smooth(end, lastP+lastQ) {
		for ; at <= end; at += along {
			p3, p2, p1, p0 := int(s[at-4*across]), int(s[at-3*across]), int(s[at-2*across]), int(s[at-across])
			q0, q1, q2, q3 := int(s[at]), int(s[at+across]), int(s[at+2*across]), int(s[at+3*across])
			p, q := p1+p0+q0, p0+q0+q1
			s[at-3*across] = uint16(p2 + limit((2*p3+3*p2+p+4)>>3-p2, 2*tc))
			s[at-2*across] = uint16(p1 + limit((p2+p+2)>>2-p1, 2*tc))
			s[at-across] = uint16(p0 + limit((p2+2*p+q1+4)>>3-p0, 2*tc))
			s[at] = uint16(q0 + limit((q2+2*q+p1+4)>>3-q0, 2*tc))
			s[at+across] = uint16(q1 + limit((q2+q+2)>>2-q1, 2*tc))
			s[at+2*across] = uint16(q2 + limit((2*q3+3*q2+q+4)>>3-q2, 2*tc))
		}
		return
	}
	side := (beta + beta>>1) >> 3
	for ; at <= end; at += along {
		p1, p0, q0, q1 := int(s[at-2*across]), int(s[at-across]), int(s[at]), int(s[at+across])
		delta := (9*(q0-p0) - 3*(q1-p1) + 8) >> 4
		if abs(delta) >= 10*tc {
			continue
		}
		delta = limit(delta, tc)
		s[at-across], s[at] = clip(p0+delta, most), clip(q0-delta, most)
		if firstP+lastP < side {
			s[at-2*across] = clip(p1+limit(((int(s[at-3*across])+p0+1)>>1-p1+delta)>>1, tc>>1), most)
		}
		if firstQ+lastQ < side {
			s[at+across] = clip(q1+limit(((int(s[at+2*across])+q0+1)>>1-q1-delta)>>1, tc>>1), most)
		}
	}
}
