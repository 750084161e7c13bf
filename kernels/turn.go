package kernels

import "halorun/kernels/orient"

// turn is a Rearranged that transposes a picture, or not, and then swaps left and right, top and
// bottom, or both.
type turn struct {
	rearrangement
	transposes, mirrors, flips bool
}

func newTurn(in Shape, transposes, mirrors, flips bool) *turn {
	t := &turn{transposes: transposes, mirrors: mirrors, flips: flips}
	t.rearrangement = rearrangement{in: in, out: in, blocks: t.areas, fill: t.copy}
	if transposes {
		t.out.Width, t.out.Height = in.Height, in.Width
	}
	return t
}

// Turn reports whether the stage begins by transposing its input, and whether it then swaps left and
// right, or top and bottom.
func (s Stage) Turn() (transposes, mirrors, flips bool) {
	if s.Rearrange != nil {
		if t, ok := s.Rearrange.Op.(*turn); ok {
			return t.transposes, t.mirrors, t.flips
		}
	}
	return false, false, false
}

// Place implements Placed.
func (t *turn) Place() Placement {
	p := scaled(1, 1)
	if t.mirrors {
		p = p.after(Placement{-1, 0, float64(t.out.Width), 0, 1, 0})
	}
	if t.flips {
		p = p.after(Placement{1, 0, 0, 0, -1, float64(t.out.Height)})
	}
	if t.transposes {
		p = Placement{0, 1, 0, 1, 0, 0}.after(p)
	}
	return p
}

// source returns the area of the input that becomes an area of the result.
func (t *turn) source(out Area) Area {
	if t.mirrors {
		out.Columns = Rows{t.out.Width - out.Columns.Hi, t.out.Width - out.Columns.Lo}
	}
	if t.flips {
		out.Rows = Rows{t.out.Height - out.Rows.Hi, t.out.Height - out.Rows.Lo}
	}
	if t.transposes {
		return Area{Rows: out.Columns, Columns: out.Rows}
	}
	return out
}

// areas returns blocks of whole rows. If the picture is transposed, whole columns of the input could
// exceed memory, so that blocks have some of their pixels.
func (t *turn) areas(out Rows) []Block {
	from := out
	if t.flips {
		from = Rows{t.out.Height - out.Hi, t.out.Height - out.Lo}
	}
	if !t.transposes {
		all := Rows{0, t.out.Width}
		return []Block{{Out: Area{out, all}, In: Area{from, all}}}
	}
	var blocks []Block
	n := max(1, blockMemory/2/t.in.Channels/max(1, out.Len()))
	for x := 0; x < t.out.Width; x += n {
		to := Rows{x, min(x+n, t.out.Width)}
		rows := to
		if t.mirrors {
			rows = Rows{t.out.Width - to.Hi, t.out.Width - to.Lo}
		}
		blocks = append(blocks, Block{Out: Area{out, to}, In: Area{rows, from}})
	}
	return blocks
}

// copy computes a block of the result.
func (t *turn) copy(dst, src [][]byte, _ Block) {
	if t.transposes {
		orient.Transpose(dst, src, t.in.Channels, t.mirrors, t.flips)
		return
	}
	for i, row := range dst {
		from := src[i]
		if t.flips {
			from = src[len(src)-1-i]
		}
		copy(row, from)
		if t.mirrors {
			orient.Reverse(row, t.in.Channels)
		}
	}
}

// Reference implements Op.
func (t *turn) Reference(in Planes) Planes {
	return picked(in, t.out, func(y, x int) (int, int) {
		if t.mirrors {
			x = t.out.Width - 1 - x
		}
		if t.flips {
			y = t.out.Height - 1 - y
		}
		if t.transposes {
			return x, y
		}
		return y, x
	})
}
