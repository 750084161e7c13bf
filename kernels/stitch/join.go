package stitch

import (
	"cmp"
	"context"

	"halorun/internal/rowbuf"
	"halorun/kernels/internal/store"
)

// joiner finds the objects of the parts at seams, on rank 0. It holds one summary at a time.
//
// It passes over the strips twice. First, join unites the linked parts in a union-find forest. Then
// answer numbers the objects slab by slab, and sends each rank the labels of its parts at seams.
type joiner struct {
	*mail
	nodes   store.Array[node] // a forest of these parts, block by block
	firsts  []int             // the first node of each block, and the end of the last
	objects int64             // that are numbered
	found   Counts
	labels  []uint32
	// For each row of a slab:
	rows  []uint32 // first how many inner parts begin in it, then how many objects begin before it
	roots []uint32 // how many roots begin in it
}

// node is a part at a seam. The root of an object is the part that has its first pixel. The zero value is a root.
type node struct {
	up    int64  // the parent plus 1; in a root the object's flags, negated
	row   uint32 // the row of the volume in which the part begins: z*Height + y
	label uint32 // how many inner parts begin further left in that row; later a root's label
}

func (j *joiner) joinAll() (err error) {
	defer j.nodes.Release()
	j.firsts = []int{0}
	for _, step := range []func(strip int) error{j.join, j.answer} {
		for strip := 0; strip < len(j.strips) && err == nil; strip++ {
			err = cmp.Or(step(strip), j.nodes.Err, context.Cause(j.ctx))
		}
	}
	return err
}

// join adds the summaries of a strip.
func (j *joiner) join(number int) (err error) {
	s, across, core := &j.strips[number], j.grid.across(), j.grid.firstCore(number)
	for column := range across {
		var summary []byte
		if s.rank == 0 {
			summary, err = s.blocks[column].seams.All(&j.buffer)
		} else {
			summary, err = j.get(s.rank)
		}
		if err != nil {
			return err
		}
		members, links := summaryOf(summary)
		first := j.nodes.Len()
		for _, m := range members {
			z, y := core.at(int(m.row))
			j.nodes.Append(node{-int64(m.flags), uint32(z*j.grid.Height + y), m.before})
		}
		j.firsts = append(j.firsts, j.nodes.Len())
		for _, l := range links {
			earlier := j.firsts[(number-int(l.up))*across+int(l.column)] + int(l.part)
			if l.own == nothing {
				j.flag(earlier, disputed)
			} else {
				j.unite(earlier, first+int(l.own))
			}
		}
	}
	if s.rank == 0 {
		return nil
	}
	return j.getRegion(s.rank, &s.rows)
}

// root returns the root of a node's object, and halves the path to it.
func (j *joiner) root(i int) (int, node) {
	n := j.nodes.At(i)
	for n.up > 0 {
		parent := j.nodes.At(int(n.up - 1))
		if parent.up <= 0 {
			return int(n.up - 1), parent
		}
		n.up = parent.up
		j.nodes.Set(i, n)
		i = int(n.up - 1)
		n = j.nodes.At(i)
	}
	return i, n
}

func (j *joiner) flag(i int, flags int64) {
	i, n := j.root(i)
	n.up = -(-n.up | flags)
	j.nodes.Set(i, n)
}

func (j *joiner) unite(a, b int) {
	a, first := j.root(a)
	b, second := j.root(b)
	if a == b {
		return
	}
	if second.row < first.row || second.row == first.row && b < a {
		a, b, second = b, a, first
	}
	j.nodes.Set(b, node{up: int64(a + 1)})
	j.flag(a, -second.up)
}

// numberSlab numbers the objects of the slab that begins with a strip. The order of first pixels goes through all its
// strips in each plane, so they cannot be numbered one by one.
func (j *joiner) numberSlab(first int) error {
	end, planes := first+j.grid.down(), j.grid.firstCore(first).planes()
	j.rows = rowbuf.Resized(j.rows, planes*j.grid.Height)
	for number := first; number < end; number++ {
		b, err := j.strips[number].rows.All(&j.buffer)
		if err != nil {
			return err
		}
		rows := view[uint32](b)
		for z := range planes {
			rows = rows[copy(j.rowsOf(number, z), rows):]
		}
		j.store.Release(&j.strips[number].rows)
	}
	j.numberRoots(first, end)
	return nil
}

// rowsOf returns what j.rows has for a strip in plane z of its slab.
func (j *joiner) rowsOf(strip, z int) []uint32 {
	face := j.grid.firstCore(strip).face
	return j.rows[z*j.grid.Height:][face.top:face.bottom]
}

// numberRoots labels the objects that begin with a part at a seam of a slab's strips, and completes j.rows.
func (j *joiner) numberRoots(first, end int) {
	j.roots = rowbuf.Zeroed(j.roots, len(j.rows))
	rows, roots, top := j.rows, j.roots, uint32(j.grid.firstCore(first).front*j.grid.Height)
	lo, hi := j.firsts[first*j.grid.across()], j.firsts[end*j.grid.across()]
	for i := lo; i < hi; i++ {
		if n := j.nodes.At(i); n.up <= 0 && j.nodes.Err == nil {
			roots[n.row-top]++
			n.label += roots[n.row-top]
			j.nodes.Set(i, n)
			j.found.Large += -n.up & large / large
			j.found.Disputed += -n.up & disputed / disputed
		}
	}
	for y, parts := range rows {
		rows[y], j.objects = uint32(j.objects), j.objects+int64(parts+roots[y])
	}
	for i := lo; i < hi; i++ {
		if n := j.nodes.At(i); n.up <= 0 && j.nodes.Err == nil {
			n.label += rows[n.row-top]
			j.nodes.Set(i, n)
		}
	}
}

// answer passes the rows and the labels of a strip to its rank.
func (j *joiner) answer(number int) (err error) {
	if number%j.grid.down() == 0 {
		if err := j.numberSlab(number); err != nil {
			return err
		}
	}
	s, across := &j.strips[number], j.grid.across()
	j.labels = j.labels[:0]
	for z := range j.grid.firstCore(number).planes() {
		j.labels = append(j.labels, j.rowsOf(number, z)...)
	}
	if s.rank == 0 {
		err = j.replace(&s.rows, rowbuf.Bytes(j.labels))
	} else {
		err = j.put(s.rank, rowbuf.Bytes(j.labels))
	}
	for column := 0; column < across && err == nil; column++ {
		j.labels = j.labels[:0]
		for i := j.firsts[number*across+column]; i < j.firsts[number*across+column+1]; i++ {
			_, n := j.root(i)
			j.labels = append(j.labels, n.label)
		}
		if j.nodes.Err != nil {
			return j.nodes.Err
		}
		if s.rank == 0 {
			err = j.replace(&s.blocks[column].seams, rowbuf.Bytes(j.labels))
		} else {
			err = j.put(s.rank, rowbuf.Bytes(j.labels))
		}
	}
	if err != nil {
		return err
	}
	return j.flush(s.rank)
}
