package label

import (
	"cmp"
	"context"
	"sort"

	"halorun/kernels/internal/store"
)

// forest is a union-find structure with one tree for each object. A root is its own parent, and any
// other parent has a lower number than its child. Node 0 stands for none. While runs are joined,
// the field Label of a run holds its node.
type forest struct {
	parents store.Array[uint32]
	areas   store.Array[uint64] // only if sized
	sized   bool                // the rule drops objects by their area
}

func (v *Volume) newForest() *forest {
	f := &forest{sized: v.MinArea > 1 || v.MaxArea > 0 || v.DropsEdge || v.Largest > 0}
	f.parents.Store, f.areas.Store = &v.forests, &v.forests
	f.add(0)
	return f
}

// add returns a new node.
func (f *forest) add(area uint64) uint32 {
	node := uint32(f.parents.Len())
	f.parents.Append(node)
	if f.sized {
		f.areas.Append(area)
	}
	return node
}

// area returns the area of a node. A forest that is not sized stores no areas and returns 1, which
// its Rule always keeps.
func (f *forest) area(node int) uint64 {
	if !f.sized {
		return 1
	}
	return f.areas.At(node)
}

func (f *forest) grow(node uint32, area uint64) {
	if f.sized {
		f.areas.Set(int(node), joined(f.areas.At(int(node)), area))
	}
}

func (f *forest) root(node uint32) uint32 {
	for {
		parent := f.parents.At(int(node))
		if parent == node {
			return node
		}
		above := f.parents.At(int(parent))
		if above == parent {
			return parent
		}
		f.parents.Set(int(node), above)
		node = above
	}
}

// unite joins the trees of two nodes, and returns the root.
func (f *forest) unite(a, b uint32) uint32 {
	a, b = f.root(a), f.root(b)
	if a != b {
		f.parents.Set(int(max(a, b)), min(a, b))
	}
	return min(a, b)
}

// flatten makes each parent a root, and gives the roots the areas of their objects.
func (f *forest) flatten() {
	for node := range f.parents.Len() {
		parent := int(f.parents.At(node))
		if parent != node {
			root := f.parents.At(parent)
			f.parents.Set(node, root)
			f.grow(root, f.area(node))
		}
	}
}

func (f *forest) err() error { return cmp.Or(f.parents.Err, f.areas.Err) }

// joiner is a goroutine that works on forests.
type joiner struct {
	reader
	ctx context.Context
}

// cursor finds rows in pieces that are sorted by their rows.
type cursor []*piece

// from returns the cursor for rows from the given one.
func (c cursor) from(row int) cursor {
	return c[sort.Search(len(c), func(i int) bool { return c[i].Hi > row }):]
}

// seek returns the piece with a row, or nil. Rows must not decrease.
func (c *cursor) seek(row int) *piece {
	for len(*c) > 0 && (*c)[0].Hi <= row {
		*c = (*c)[1:]
	}
	if len(*c) == 0 || (*c)[0].Lo > row {
		return nil
	}
	return (*c)[0]
}

// step returns the row at a distance from row y of plane z, or -1 outside the volume.
func (v *Volume) step(z, y, dz, dy int) int {
	z, y = z+dz, y+dy
	if z < 0 || z >= v.depth || y < 0 || y >= v.height {
		return -1
	}
	return z*v.height + y
}

// join connects the runs of piece p with the runs that they touch in earlier rows of the pieces
// all. It returns p with its decoded runs. A run without a node takes the node of a run that it
// touches, or else a new one. So the nodes are in the order of their first voxels.
func (j *joiner) join(f *forest, all cursor, p *piece) (*sheet, error) {
	if j.ctx.Err() != nil {
		return nil, context.Cause(j.ctx)
	}
	// The runs of a fresh piece have no nodes yet. The border rows that rank 0 receives are not
	// fresh: their nodes exist, and their areas are already counted.
	v, fresh := j.of, p.at != ownMarks
	s, err := j.sheet(p)
	if err != nil {
		return nil, err
	}
	var cursors [4]cursor
	neighbours, z, top, size := v.Neighbours(), p.Lo/v.height, p.Lo%v.height, v.rowBytes()
	for k, n := range neighbours {
		cursors[k] = all.from(p.Lo + n.Z*v.height + n.Y)
	}
	for i := range p.Hi - p.Lo {
		runs := s.row(i)
		if len(runs) == 0 {
			continue
		}
		s.used = j.clock
		for k, n := range neighbours {
			row := v.step(z, top+i, n.Z, n.Y)
			other := cursors[k].seek(row)
			if other == nil {
				continue
			}
			theirs, err := j.sheet(other)
			if err != nil {
				return nil, err
			}
			v.connect(f, n, runs, theirs.row(row-other.Lo), s.marks[i*size:])
		}
		isOuter := top+i == 0 || top+i == v.height-1 || (v.depth > 1 && (z == 0 || z == v.depth-1))
		for k := 0; fresh && k < len(runs); k++ {
			run := &runs[k]
			if run.Label == 0 {
				run.Label = f.add(v.areaOf(*run, isOuter))
			} else {
				f.grow(run.Label, v.areaOf(*run, isOuter))
			}
		}
	}
	return s, f.err()
}

// connect joins the nodes of runs with those of the runs of a neighbour that they touch. marks are those of runs.
func (v *Volume) connect(f *forest, n Neighbour, runs, others []Span, marks []byte) {
	reach, byValue := n.reach, v.ByValue
	for i, k := 0, 0; i < len(runs) && k < len(others); i++ {
		run := &runs[i]
		for k < len(others) && others[k].Hi+reach <= run.Lo {
			k++
		}
		for _, other := range others[k:] {
			if other.Lo >= run.Hi+reach {
				break
			}
			switch {
			case other.Label == run.Label:
			case byValue && !v.alike(marks, n.plane, *run, other):
			case run.Label == 0:
				run.Label = other.Label
			default:
				run.Label = f.unite(run.Label, other.Label)
			}
		}
	}
}
