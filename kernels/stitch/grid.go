package stitch

// Grid says how a picture is cut into blocks, which are numbered row by row. The last ones may be smaller.
type Grid struct {
	Width, Height           int // of the picture
	BlockWidth, BlockHeight int // of a core
	Halo                    int
}

// box has the columns [left, right) of the rows [top, bottom).
type box struct{ left, top, right, bottom int }

func (b box) intersect(o box) box {
	return box{max(b.left, o.left), max(b.top, o.top), min(b.right, o.right), min(b.bottom, o.bottom)}
}

// pixels returns how many of the columns [lo, hi) of row y are in the box.
func (b box) pixels(y, lo, hi int) int {
	if y < b.top || y >= b.bottom {
		return 0
	}
	return max(0, min(hi, b.right)-max(lo, b.left))
}

// holds reports whether all of them are.
func (b box) holds(y, lo, hi int) bool {
	return b.top <= y && y < b.bottom && b.left <= lo && hi <= b.right
}

func ceilDiv(n, by int) int { return (n + by - 1) / by }

func (g Grid) across() int { return ceilDiv(g.Width, g.BlockWidth) }
func (g Grid) down() int   { return ceilDiv(g.Height, g.BlockHeight) }

// reach returns how many blocks a halo covers in each direction.
func (g Grid) reach() (across, down int) {
	return ceilDiv(g.Halo, g.BlockWidth), ceilDiv(g.Halo, g.BlockHeight)
}

func (g Grid) core(block int) box {
	x, y := block%g.across()*g.BlockWidth, block/g.across()*g.BlockHeight
	return box{x, y, min(x+g.BlockWidth, g.Width), min(y+g.BlockHeight, g.Height)}
}

// rows returns the height of a row of blocks.
func (g Grid) rows(strip int) int { return min(g.BlockHeight, g.Height-strip*g.BlockHeight) }

func (g Grid) window(block int) box {
	c := g.core(block)
	return box{c.left - g.Halo, c.top - g.Halo, c.right + g.Halo, c.bottom + g.Halo}.intersect(box{0, 0, g.Width, g.Height})
}

// inset moves those sides of a box inwards beyond which the picture goes on.
func (g Grid) inset(b box, by int) box {
	if b.left > 0 {
		b.left += by
	}
	if b.top > 0 {
		b.top += by
	}
	if b.right < g.Width {
		b.right -= by
	}
	if b.bottom < g.Height {
		b.bottom -= by
	}
	return b
}
