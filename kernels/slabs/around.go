package slabs

// Around returns the rows, columns or planes of some blocks with their halo. Unless pad is 0, the
// last block is first enlarged to that size.
func Around(blocks Span, pad, halo int) Span {
	if pad > 0 {
		blocks.Hi = (blocks.Hi + pad - 1) / pad * pad
	}
	return Span{blocks.Lo - halo, blocks.Hi + halo}
}

// Needs returns the part of a side that Around has or mirrors. Padding may mirror rows before the halo.
func Needs(blocks Span, pad, halo, side int) Span {
	all := Around(blocks, pad, halo)
	return Span{max(0, min(all.Lo, 2*side-1-all.Hi)), min(all.Hi, side)}
}
