package kernels

import (
	"halorun/internal/machine"
	"halorun/kernels/orient"
)

// Rearranged is an Op that takes its input in another order than from top to bottom, such as one
// that turns the image. It begins a stage, so that the whole input exists before the op reads it.
type Rearranged interface {
	Op
	// Blocks returns the blocks that make up the rows out of the result.
	Blocks(out Rows) []Block
	// Fill computes a block of the result. dst and src have one slice for each row of its areas.
	Fill(dst, src [][]byte, b Block)
}

// Area is a rectangle of pixels.
type Area struct{ Rows, Columns Rows }

// blockMemory is an upper limit for the input of a Block, in bytes.
const blockMemory = 1 << 20

// Empty reports whether the area has no pixels.
func (a Area) Empty() bool { return a.Rows.Len() == 0 || a.Columns.Len() == 0 }

// Block is an area of a result, and the area of the input that it depends on, which may be empty.
type Block struct{ Out, In Area }

// AreaReader fills dst, one slice for each row, with an area of an image.
// That of Stage.Rearranged may instead replace the slices.
type AreaReader func(a Area, dst [][]byte) error

// Rearranged returns a Reader for the stage's input after its Rearrange op, for which read supplies
// the image before it. Instead of filling dst, read may replace its slices, as Kept.Lend does.
func (s Stage) Rearranged(read AreaReader) Reader {
	if s.duties != nil {
		s.duties.rearrange.Store(false)
	}
	op, in, out := s.Rearrange.Op.(Rearranged), s.Rearrange.In.Channels, s.In.Channels
	var all []byte
	var src, part [][]byte
	return func(y int, dst [][]byte) error {
		for _, b := range op.Blocks(Rows{y, y + len(dst)}) {
			width := b.In.Columns.Len() * in
			if n := b.In.Rows.Len() * width; n > len(all) {
				all = make([]byte, n)
			}
			src, part = src[:0], part[:0]
			for i := range b.In.Rows.Len() {
				src = append(src, all[i*width:(i+1)*width])
			}
			if !b.In.Empty() {
				if err := read(b.In, src); err != nil {
					return err
				}
			}
			for _, row := range dst[b.Out.Rows.Lo-y : b.Out.Rows.Hi-y] {
				part = append(part, row[b.Out.Columns.Lo*out:b.Out.Columns.Hi*out])
			}
			op.Fill(part, src, b)
		}
		return nil
	}
}

// rearrangement implements Rearranged, except for Reference. It is embedded. Its Op is nil: a Stage
// calls Blocks and Fill instead of an Applier.
type rearrangement struct {
	Op
	in, out Shape
	blocks  func(out Rows) []Block
	fill    func(dst, src [][]byte, b Block)
}

func (r *rearrangement) OutShape(Shape) Shape            { return r.out }
func (r *rearrangement) Blocks(out Rows) []Block         { return r.blocks(out) }
func (r *rearrangement) Fill(dst, src [][]byte, b Block) { r.fill(dst, src, b) }

// keep is the op before a Rearranged: a Global whose decision only keeps the rows, so that the next
// stage can read any of them.
type keep struct{}

func (keep) OutShape(in Shape) Shape    { return in }
func (keep) InRows(out Rows) Rows       { return out }
func (keep) beside() int                { return 0 }
func (keep) Border() Border             { return BorderNone }
func (keep) Bind(Shape) Applier         { return keep{} }
func (keep) Reference(in Planes) Planes { return in }

// Apply implements Applier.
func (keep) Apply(dst, src [][]byte, _ Rows) {
	for i, row := range dst {
		copy(row, src[i])
	}
}

// DecisionBytes implements Global.
func (keep) DecisionBytes(in Shape) int64 { return int64(in.Height) * int64(in.RowBytes()) }

// Decide implements Global.
func (keep) Decide(in Shape, runs []Rows, room Room) (Decision, error) {
	return newKept(in, runs, room)
}

func newKept(in Shape, runs []Rows, room Room) (*Kept, error) {
	k := &Kept{runSet: newRunSet(runs), shape: in}
	if room.holds(k.size()) {
		k.all = machine.Large(int(k.size()))
		return k, nil
	}
	var err error
	k.file, err = newRowFile(k.runSet, in.RowBytes(), room)
	return k, err
}

// Kept is the Decision before a stage that rearranges its input. It holds rows of an image.
type Kept struct {
	runSet
	shape Shape
	all   []byte   // the rows, or
	file  *rowFile // where they are
}

func (k *Kept) size() int64 { return int64(k.count) * int64(k.shape.RowBytes()) }

// Put implements Decision.
func (k *Kept) Put(y int, row []byte) error { return k.putFrom(y, 0, row) }

// putFrom stores the pixels of row y from column x on.
func (k *Kept) putFrom(y, x int, pixels []byte) error {
	if k.file != nil {
		return k.file.write(y, x*k.shape.Channels, pixels)
	}
	copy(k.row(y)[x*k.shape.Channels:], pixels)
	return nil
}

func (k *Kept) row(y int) []byte {
	n := k.shape.RowBytes()
	return k.all[k.number(y)*n:][:n]
}

// Local implements Decision.
func (k *Kept) Local(y int, dst []byte) error { return k.Row(y, dst) }

// Row implements Decision.
func (k *Kept) Row(y int, dst []byte) error {
	return k.Area(Area{Rows{y, y + 1}, Rows{0, k.shape.Width}}, [][]byte{dst})
}

// Area fills dst, one slice for each row, with an area of the kept rows.
func (k *Kept) Area(a Area, dst [][]byte) error {
	from, to := a.Columns.Lo*k.shape.Channels, a.Columns.Hi*k.shape.Channels
	if k.file == nil {
		at := k.number(a.Rows.Lo) * k.shape.RowBytes() // the rows of an area lie in one run
		for _, part := range dst {
			copy(part, k.all[at+from:at+to])
			at += k.shape.RowBytes()
		}
		return nil
	}
	if all := joined(dst); all != nil && to-from == k.shape.RowBytes() {
		return k.file.read(a.Rows.Lo, 0, all)
	}
	for i, part := range dst {
		if err := k.file.read(a.Rows.Lo+i, from, part); err != nil {
			return err
		}
	}
	return nil
}

// Lend is Area, but lets the slices of dst refer to the kept rows if those are in memory.
func (k *Kept) Lend(a Area, dst [][]byte) error {
	if k.file != nil {
		return k.Area(a, dst)
	}
	size := k.shape.RowBytes()
	at := k.number(a.Rows.Lo)*size + a.Columns.Lo*k.shape.Channels
	for i, part := range dst {
		dst[i] = k.all[at+i*size:][:len(part)]
	}
	return nil
}

// Resolve implements Decision.
func (k *Kept) Resolve(Peers) error { return nil }

// Bytes implements Decision.
func (k *Kept) Bytes() int64 { return int64(len(k.all)) }

// Close implements Decision.
func (k *Kept) Close() {
	if k.file != nil {
		k.file.file.Close()
	}
}

// turn is a Rearranged that transposes an image, or not, and then swaps left and right, top and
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

// areas returns blocks of whole rows. If the image is transposed, whole columns of the input could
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
		if t.mirrors {
			orient.Mirror(row, from, t.in.Channels)
		} else {
			copy(row, from)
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
