package jpeg2000

import (
	"image"
	"iter"

	"halorun/internal/codec/jpeg"
)

// placePackets tells each precinct where its packets are, if PLT accounts for all bytes of the tile. Their headers can
// then be read in any order.
func (t *tile) placePackets() {
	var places []span
	for _, b := range t.bodies {
		at, length := b.data.at, int64(0)
		for _, digit := range b.lengths.joined() {
			length = length<<7 | int64(digit&0x7f)
			if length > b.data.end-at || len(places) == len(t.order) {
				return
			}
			if digit < 0x80 {
				places, at, length = append(places, span{at, at + length}), at+length, 0
			}
		}
		if at != b.data.end || b.header != b.data {
			return
		}
	}
	if len(places) < len(t.order) {
		return
	}
	for i, place := range places {
		p := &t.precincts[t.order[i]]
		p.places = append(p.places, place)
	}
	t.bodies = nil
}

// readHeaders reads the headers of all packets of a precinct. Its code-blocks never change afterwards. t.mu must be
// held. A refused fault is found again by each later call.
func (t *tile) readHeaders(p *precinct, faults *tolerance) error {
	for t.refused == nil && len(p.places) > 0 {
		c := t.src.cursor(p.places[0])
		err := t.readPacket(p, c, c)
		p.places = p.places[1:]
		if err == nil && c.len() > 0 {
			err = errPacket
		}
		if err != nil {
			p.places, t.refused = nil, faults.accept(jpeg.Incomplete, err)
		}
	}
	for t.refused == nil && len(t.bodies) > 0 && p.read < p.packets {
		damage, err := t.readNextHeader()
		if err != nil {
			t.bodies, t.refused = nil, faults.accept(damage, err)
		}
	}
	return t.refused
}

// readNextHeader reads the next packet of a tile without PLT.
func (t *tile) readNextHeader() (jpeg.Damage, error) {
	b := t.bodies[0]
	if b.header.len() > 0 {
		t.next++
		if err := t.readPacket(&t.precincts[t.order[t.next-1]], b.header, b.data); err != nil {
			return jpeg.Incomplete, err
		}
	}
	for len(t.bodies) > 0 && t.bodies[0].header.len() == 0 {
		t.bodies = t.bodies[1:]
	}
	switch {
	case len(t.bodies) == 0 && t.next < len(t.order) && t.cut:
		return jpeg.Incomplete, errShort
	case len(t.bodies) == 0 || t.next < len(t.order):
		return jpeg.Undamaged, nil
	}
	// Bytes are left. Unless they are padding or whole tile-parts, a damaged header has put packets in wrong places.
	rest := t.bodies[0].header
	first := rest.number(int(min(2, rest.len())))
	switch {
	case rest.err != nil:
		return jpeg.Incomplete, rest.err
	case first == 0 || first == markerEOC || rest != b.header:
		return jpeg.Doubtful, errJunk
	}
	return jpeg.Incomplete, errJunk
}

// window is the coefficients of one subband that an area needs.
type window struct {
	component, resolution, orientation int
	bounds                             image.Rectangle
}

// precinctsUnder yields the precincts under a window.
func (t *tile) precinctsUnder(w window) iter.Seq[*precinct] {
	return func(yield func(*precinct) bool) {
		res := &t.components[w.component].resolutions[w.resolution]
		for index := range points(cellsUnder(w.bounds, res.bandPrecinct)) {
			if !yield(&t.precincts[res.first+indexIn(res.precincts, index)]) {
				return
			}
		}
	}
}

// blocksUnder yields the code-blocks with data that a precinct has under a window, and their bounds.
func (t *tile) blocksUnder(w window, p *precinct) iter.Seq2[*block, image.Rectangle] {
	return func(yield func(*block, image.Rectangle) bool) {
		if p.grids == nil {
			return
		}
		res, g := &t.components[w.component].resolutions[w.resolution], &p.grids[max(0, w.orientation-1)]
		band := res.band(w.orientation)
		for index := range points(cellsUnder(w.bounds, res.block).Intersect(g.indices)) {
			b := &g.blocks[indexIn(g.indices, index)]
			if len(b.chunks) > 0 && !yield(b, cell(index, res.block).Intersect(band)) {
				return
			}
		}
	}
}
