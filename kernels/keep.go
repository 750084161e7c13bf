package kernels

import "halorun/internal/machine"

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

// Kept is the Decision before a stage that rearranges its input. It holds rows of a picture.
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
