package tiff

import "image"

// Locate calls need for the bytes that ReadArea reads for an area. It leaves errors to ReadArea.
func (m *Image) Locate(area image.Rectangle, need func(at, n int64)) {
	b := m.blocks
	if area = area.Intersect(image.Rect(0, 0, m.Width, m.Height)); area.Empty() {
		return
	}
	_, whole := m.Block() // parts of neighbouring tiles could not be joined
	for row := area.Min.Y / b.blockH; row*b.blockH < area.Max.Y; row++ {
		top, end := max(0, area.Min.Y-row*b.blockH), min(b.blockH, area.Max.Y-row*b.blockH)
		for _, plane := range m.planes {
			for column := area.Min.X / b.blockW; column*b.blockW < area.Max.X; column++ {
				switch at, n, err := b.place(b.block(row, column, plane)); {
				case err != nil:
					return
				case n == 0:
				case m.mode == modeRaw && whole < b.blockH:
					need(at+int64(top)*b.rowBytes, int64(end-top)*b.rowBytes)
				default:
					need(at, min(n, mostPacked(int64(b.stored(row))*b.rowBytes)))
				}
			}
		}
	}
	if m.mask != nil {
		m.mask.Locate(area, need)
	}
}

// announce calls expect, which may be nil, for the tables of offsets and sizes: once if they are neighbours.
func (b *blocks) announce(expect func(at, n int64)) {
	var from, to int64
	for _, t := range []*table{b.offsets, b.sizes} {
		if expect == nil || t == nil || t.inline != nil {
			continue
		}
		end := t.at + t.count*int64(t.width)
		if to > 0 && max(t.at-to, from-end) > 4<<10 {
			expect(from, to-from)
			to = 0
		}
		if to == 0 {
			from = t.at
		}
		from, to = min(from, t.at), max(to, end)
	}
	if to > 0 {
		expect(from, to-from)
	}
}
