package label

import (
	"cmp"
	"context"
	"slices"

	"halorun/internal/rowbuf"
	"halorun/internal/spill"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/store"
)

// share is the set of pieces that one thread labels.
//
// A section is a longest range of consecutive rows of the share. A border is a row that touches a
// row of another share, and an object is open if it has a run in a border. The share's summary
// lists each section, followed by the open objects that begin in it. These sections and open
// objects are the entries, numbered from 0. Rank 0 answers each entry with one number, from which
// the share can label its closed objects by counting.
type share struct {
	pieces cursor
	// After summarise, the parent of an open root is openRoot plus its entry.
	*forest
	ends    []int          // for each section, the number of nodes up to its end
	summary []spill.Region // cut into messages for rank 0
	entries int            // the number of entries
	// answers has rank 0's number for each entry. For a section, it counts the kept objects that
	// begin before the section. For an open object, it is the label.
	answers *store.Array[uint32]
}

// openRoot is a flag in forest.parents that marks the root of an open object.
const openRoot = 1 << 31

// mostShareWork keeps the nodes and entries of a share below openRoot.
const mostShareWork = 1 << 30

// cut divides the pieces into shares, so that each thread can get an equal part of the work.
func (v *Volume) cut(threads int) {
	work := func(p *piece) int64 { return int64(p.runs + (p.Hi-p.Lo)*v.words) }
	all, total := make(cursor, len(v.pieces)), int64(0)
	for i := range v.pieces {
		all[i], v.pieces[i].kept = &v.pieces[i], spill.Region{}
		total += work(all[i])
	}
	for most := min(total/int64(threads)+1, mostShareWork); len(all) > 0; {
		n := 0
		for done := int64(0); n < len(all) && done < most; n++ {
			done += work(all[n])
		}
		all[:n].sort()
		v.shares = append(v.shares, share{pieces: all[:n], answers: &store.Array[uint32]{Store: &v.forests}})
		all = all[n:]
	}
}

func (c cursor) sort() { slices.SortFunc(c, func(a, b *piece) int { return cmp.Compare(a.Lo, b.Lo) }) }

// sections returns the longest runs of rows in the pieces. No other share has an object that begins within one.
func (c cursor) sections() (all []Rows) {
	for i, p := range c {
		if i == 0 || c[i-1].Hi < p.Lo {
			all = append(all, p.Rows)
		}
		all[len(all)-1].Hi = p.Hi
	}
	return all
}

// summarise gives each run of a share a node, and stores the share's summary.
func (j *joiner) summarise(s *share) error {
	v := j.of
	s.forest = v.newForest()
	var nodes []uint32
	for i, p := range s.pieces {
		joined, err := j.join(s.forest, s.pieces, p)
		if err != nil {
			return err
		}
		nodes = rowbuf.Resized(nodes, len(joined.spans))
		for k, run := range joined.spans {
			nodes[k] = run.Label
		}
		if p.kept, err = v.store.Keep(rowbuf.Bytes(nodes)); err != nil {
			return err
		}
		if i == len(s.pieces)-1 || p.Hi < s.pieces[i+1].Lo {
			s.ends = append(s.ends, s.parents.Len())
		}
	}
	s.flatten()
	err := j.eachBorder(s, func(_ Rows, _ []byte, runs []Span) {
		for _, run := range runs {
			s.parents.Set(s.rootOf(run.Label), openRoot)
		}
	})
	if err != nil {
		return err
	}
	w := summaryWriter{to: &v.store}
	s.listObjects(v.Rule, &w)
	err = j.eachBorder(s, func(rows Rows, marks []byte, runs []Span) {
		nodes = rowbuf.Resized(nodes, len(runs))
		for k, run := range runs {
			nodes[k] = s.parents.At(s.rootOf(run.Label)) - openRoot
		}
		w.add(record{isBorder, uint32(len(runs)), uint64(rows.Lo), uint64(rows.Hi)}, marks, rowbuf.Bytes(nodes))
	})
	w.flush()
	s.summary = w.messages
	return cmp.Or(err, w.err, s.err())
}

// rootOf returns the root of a node after flatten. An open root is less than its flagged parent.
func (s *share) rootOf(node uint32) int { return int(min(node, s.parents.At(int(node)))) }

// eachBorder passes the rows beside those of other shares to use, unless they have no runs.
func (j *joiner) eachBorder(s *share, use func(rows Rows, marks []byte, runs []Span)) error {
	size := j.of.rowBytes()
	var outer []bool
	for _, p := range s.pieces {
		if p.runs == 0 {
			continue
		}
		outer = rowbuf.Resized(outer, p.Hi-p.Lo)
		j.of.findBorders(outer, s.pieces, p)
		for lo, hi := 0, 0; lo < len(outer); lo = hi + 1 {
			for hi = lo; hi < len(outer) && outer[hi]; {
				hi++
			}
			if hi == lo {
				continue
			}
			rows, err := j.sheet(p)
			if err != nil {
				return err
			}
			runs := rows.spans[rows.starts[lo]:rows.starts[hi]]
			if len(runs) > 0 {
				use(Rows{Lo: p.Lo + lo, Hi: p.Lo + hi}, rows.marks[lo*size:hi*size], runs)
			}
		}
	}
	return context.Cause(j.ctx)
}

// findBorders notes for each row of a piece whether it touches a row of the volume that is not in all.
func (v *Volume) findBorders(outer []bool, all cursor, p *piece) {
	clear(outer)
	z, top := p.Lo/v.height, p.Lo%v.height
	for _, n := range v.Neighbours() {
		for _, sign := range [...]int{1, -1} {
			c := all.from(p.Lo + sign*(n.Z*v.height+n.Y))
			for i := 0; i < len(outer); i++ {
				row := v.step(z, top+i, sign*n.Z, sign*n.Y)
				other := c.seek(row)
				if other != nil {
					i += other.Hi - row - 1
				} else if row >= 0 {
					outer[i] = true
				}
			}
		}
	}
}

// listObjects writes the sections with their objects, and gives the open ones their entries.
func (s *share) listObjects(r Rule, w *summaryWriter) {
	w.add(record{kind: isShare})
	node, closed := 1, uint64(0)
	endGap := func() {
		if closed > 0 {
			w.add(record{kind: isGap, a: closed})
		}
		closed = 0
	}
	for i, rows := range s.pieces.sections() {
		w.add(record{kind: isSection, a: uint64(rows.Lo), b: uint64(rows.Hi)})
		s.entries++
		for ; node < s.ends[i]; node++ {
			parent := s.parents.At(node)
			if parent == openRoot {
				endGap()
				w.add(record{kind: isObject, a: s.area(node)})
				s.parents.Set(node, openRoot+uint32(s.entries))
				s.entries++
			} else if int(parent) == node && r.Keeps(s.area(node)) {
				closed++
			}
		}
		endGap()
	}
}

// label replaces the parents in a share's forest by labels, and then the nodes of its runs.
func (j *joiner) label(s *share) error {
	node, entry := 1, 0
	for _, end := range s.ends {
		count := s.answers.At(entry)
		for entry++; node < end; node++ {
			var label uint32
			switch parent := s.parents.At(node); {
			case parent >= openRoot:
				label = s.answers.At(entry)
				entry++
				count = max(count, label) // it is new unless it began in an earlier section
			case int(parent) < node:
				label = s.parents.At(int(parent))
			case j.of.Keeps(s.area(node)):
				count++
				label = count
				j.of.offer(label, s.area(node))
			}
			s.parents.Set(node, label)
		}
	}
	for _, p := range s.pieces {
		kept, err := p.kept.All(&j.nodes)
		if err = cmp.Or(err, context.Cause(j.ctx)); err != nil {
			return err
		}
		nodes := dtype.View[uint32](kept)
		for i, node := range nodes {
			nodes[i] = s.parents.At(int(node))
		}
		if err := p.kept.Write(0, kept); err != nil {
			return err
		}
	}
	return cmp.Or(s.err(), s.answers.Err)
}
