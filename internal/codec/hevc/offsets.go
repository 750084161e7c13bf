package hevc

// offsets are the sample adaptive offsets of one plane of a coding tree (8.7.3).
type offsets struct {
	kind  uint8
	class uint8 // the first of four bands, or the direction of edges
	by    [4]int8
}

const noOffsets, bandOffsets, edgeOffsets = 0, 1, 2

// parseOffsets reads the offsets of a tree (7.3.8.3).
func (d *decoder) parseOffsets(column, row int) {
	if !d.offsets[0] && !d.offsets[1] {
		return
	}
	at := row*d.treeColumns() + column
	all := &d.offset[at]
	if column > 0 && d.bit(ctxMergeOffsets) == 1 {
		*all = d.offset[at-1]
		return
	}
	if row > 0 && d.bit(ctxMergeOffsets) == 1 {
		*all = d.offset[at-d.treeColumns()]
		return
	}
	for c := range all {
		o := &all[c]
		if c == 2 {
			o.kind, o.class = all[1].kind, all[1].class
		} else if d.offsets[c] && d.bit(ctxOffsetKind) == 1 {
			o.kind = uint8(bandOffsets + d.plain(1))
		}
		if o.kind == noOffsets {
			continue
		}
		for i := range o.by {
			o.by[i] = int8(d.unary(1<<(d.Depth-5) - 1))
		}
		for i, v := range o.by {
			if o.kind == edgeOffsets && i >= 2 || o.kind == bandOffsets && v != 0 && d.plain(1) == 1 {
				o.by[i] = -v
			}
		}
		if o.kind == bandOffsets {
			o.class = uint8(d.plain(5))
		} else if c < 2 {
			o.class = uint8(d.plain(2))
		}
	}
}

// row fills dst with the samples of a plane from x, y on. The offsets are added only here, because they
// depend on neighbours without offsets, which would otherwise need a second copy of the picture.
func (p *Image) row(dst []uint16, c, x, y int) {
	q, most := &p.planes[c], 1<<p.Depth-1
	copy(dst, q.samples[y*q.stride+x:])
	if !p.offsets[c] {
		return
	}
	trees, size := p.offset[y<<q.shiftY>>p.treeSize*p.treeColumns():], p.treeSize-q.shiftX
	for column := x >> size; column<<size < x+len(dst); column++ {
		o, from, to := &trees[column][c], max(column<<size, x), min((column+1)<<size, x+len(dst))
		switch o.kind {
		case bandOffsets:
			var by [32]int8
			for i, v := range o.by {
				by[(int(o.class)+i)&31] = v
			}
			part, shift := dst[from-x:to-x], (p.Depth-5)&15
			for i, v := range part {
				part[i] = clip(int(v)+int(by[v>>shift&31]), most)
			}
		case edgeOffsets:
			dx, dy := [...]int{1, 0, 1, -1}[o.class], min(int(o.class), 1)
			from, to = max(from, abs(dx)), min(to, q.width-abs(dx))
			if y < dy || y+dy >= q.height || from >= to {
				continue
			}
			at, step := y*q.stride+from, dy*q.stride+dx
			addEdgeOffsets(dst[from-x:to-x], q.samples[at-step:], step, &[8]int8{o.by[0], o.by[1], 0, o.by[2], o.by[3]}, most)
		}
	}
}

// addEdgeOffsets chooses the offset of each sample by comparing it with two neighbours. They are at the
// start of src and two steps further.
func addEdgeOffsets(row, src []uint16, step int, by *[8]int8, most int) {
	before, after := src[:len(row)], src[2*step:][:len(row)]
	if vectors && len(row) >= 8 {
		edgeOffsetsAVX2(&row[0], &src[step], 2*step, len(row), &by[0], most)
		return
	}
	for i, v := range row {
		a, b := int(v)-int(before[i]), int(v)-int(after[i])
		row[i] = clip(int(v)+int(by[(2+a>>63-(-a)>>63+b>>63-(-b)>>63)&7]), most)
	}
}
