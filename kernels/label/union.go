package label

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"unsafe"

	"halorun/internal/rowbuf"
	"halorun/internal/spill"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/store"
)

// record is an element of a share's summary.
type record struct {
	kind, runs uint32
	a, b       uint64
}

// The kinds of records. Sections, objects and gaps come in the order of their first voxels.
const (
	isShare   = iota // begins a summary
	isSection        // the rows [a, b)
	isObject         // an open object with the area a
	isGap            // a is a number of closed objects that are kept
	isBorder         // the rows [a, b); their marks follow, and the entry of each run's object
)

const (
	recordBytes = int(unsafe.Sizeof(record{}))
	// A message of a summary ends with the record that exceeds this size. One of answers has at most this size.
	messageBytes = 64 << 10
)

// mostMessage returns the size of the largest message of a summary.
func (l layout) mostMessage() int {
	return messageBytes + recordBytes + l.pieceRows()*(l.rowBytes()+4*l.mostRuns()) + 4
}

func wholeWords(bytes int) int { return (bytes + 7) &^ 7 }

// summaryWriter cuts a summary into messages, and stores them.
type summaryWriter struct {
	to       *spill.Allocator
	messages []spill.Region
	buffer   []byte
	err      error
}

func (w *summaryWriter) add(r record, more ...[]byte) {
	w.buffer = append(w.buffer, rowbuf.Bytes([]record{r})...)
	w.buffer = rowbuf.Append(w.buffer, more)
	w.buffer = append(w.buffer, make([]byte, wholeWords(len(w.buffer))-len(w.buffer))...)
	if len(w.buffer) > messageBytes {
		w.flush()
	}
}

func (w *summaryWriter) flush() {
	if len(w.buffer) > 0 && w.err == nil {
		var message spill.Region
		message, w.err = w.to.Keep(w.buffer)
		w.messages = append(w.messages, message)
	}
	w.buffer = w.buffer[:0]
}

// exchange gets the answers of all shares, and the count. A rank sends rank 0 its summaries and an empty message. It receives
// the count and then the answers.
func (v *Volume) exchange(j *joiner, post Post) error {
	rank, ranks := 0, 1
	if post != nil {
		rank, ranks = post.Place()
	}
	if rank == 0 {
		u := union{joiner: j, forest: v.newForest(), post: post}
		u.gaps.Store, u.answers.Store = &v.forests, &v.forests
		return u.merge(ranks)
	}
	if err := v.passSummaries(func(b []byte) error { return post.Send(0, b) }); err != nil {
		return err
	}
	if err := post.Send(0, nil); err != nil {
		return err
	}
	b, err := post.Receive(0, 8)
	if err != nil {
		return err
	}
	if err := v.setCount(binary.LittleEndian.Uint64(b)); err != nil {
		return err
	}
	for !v.answered() {
		if b, err = post.Receive(0, messageBytes); err != nil {
			return err
		}
		v.takeAnswers(dtype.View[uint32](b))
	}
	return nil
}

// passSummaries passes all messages of this rank to use, and releases them.
func (v *Volume) passSummaries(use func([]byte) error) error {
	var buffer []byte
	for _, s := range v.shares {
		for i := range s.summary {
			b, err := s.summary[i].All(&buffer)
			if err != nil {
				return err
			}
			v.store.Release(&s.summary[i])
			if err := use(b); err != nil {
				return err
			}
		}
	}
	return nil
}

func (v *Volume) setCount(n uint64) error {
	v.count = uint32(n)
	return checkCount(n)
}

func (v *Volume) answered() bool {
	return !slices.ContainsFunc(v.shares, func(s share) bool { return s.answers.Len() < s.entries })
}

// takeAnswers gives the next answers to the shares that lack some.
func (v *Volume) takeAnswers(answers []uint32) {
	for _, s := range v.shares {
		for ; len(answers) > 0 && s.answers.Len() < s.entries; answers = answers[1:] {
			s.answers.Append(answers[0])
		}
	}
}

// union joins the open objects of all shares, on rank 0.
//
// A share's summary lists entries: its sections (ranges of consecutive rows) and its open objects.
// Each entry becomes a node of the forest. A gap is the number of kept closed objects that begin
// between an entry and the next. Borders are the rows that touch other shares; joining their runs
// unites the nodes. The answer for a section is the number of kept objects that begin before it,
// and the answer for an open object is its label.
type union struct {
	*joiner
	*forest
	post     Post
	gaps     store.Array[uint32] // by node: the closed objects that follow it
	answers  store.Array[uint32] // by node
	sections []section
	borders  cursor
	first    uint32 // the first node of the latest share
}

// section is a range of consecutive rows of one share. Node first stands for the section itself.
// The following nodes, before end, are the open objects that begin in the section.
type section struct {
	Rows
	first, end int
}

// merge joins the summaries of all shares and answers them. It runs on rank 0.
func (u *union) merge(ranks int) error {
	u.gaps.Append(0)
	u.answers.Append(0)
	firsts := []int{1} // the first node of each rank
	for rank := range ranks {
		if err := u.receive(rank); err != nil {
			return err
		}
		firsts = append(firsts, u.parents.Len())
	}
	u.borders.sort()
	for _, p := range u.borders {
		if _, err := u.join(u.forest, u.borders, p); err != nil {
			return err
		}
	}
	for _, p := range u.borders {
		u.of.store.Release(&p.kept)
	}
	u.flatten()
	count, err := u.number()
	for rank := 1; rank < ranks && err == nil; rank++ {
		err = u.post.Send(rank, rowbuf.Bytes([]uint64{count}))
	}
	err = cmp.Or(err, u.of.setCount(count))
	for rank := 0; rank < ranks && err == nil; rank++ {
		err = u.answer(rank, firsts[rank], firsts[rank+1])
	}
	return err
}

// receive reads the summaries of a rank.
func (u *union) receive(rank int) error {
	if rank == 0 {
		return u.of.passSummaries(u.read)
	}
	for {
		b, err := u.post.Receive(rank, u.of.mostMessage())
		if err != nil || len(b) == 0 {
			return err
		}
		if err := u.read(b); err != nil {
			return err
		}
	}
}

// read takes the records of a message, which it may change.
func (u *union) read(b []byte) error {
	for len(b) > 0 {
		r := dtype.View[record](b[:recordBytes])[0]
		b = b[recordBytes:]
		rows, next := Rows{Lo: int(r.a), Hi: int(r.b)}, u.parents.Len()
		if uint64(next) >= math.MaxUint32 {
			return fmt.Errorf("components: %w at the borders between ranks and threads; use fewer of them, or crop the volume", ErrTooMany)
		}
		switch r.kind {
		case isShare:
			u.first = uint32(next)
		case isSection:
			u.sections = append(u.sections, section{Rows: rows, first: next})
			u.addEntry(0)
		case isObject:
			u.addEntry(r.a)
		case isGap:
			u.gaps.Set(next-1, uint32(r.a))
		case isBorder:
			marks := (rows.Hi - rows.Lo) * u.of.rowBytes()
			size := marks + 4*int(r.runs)
			nodes := dtype.View[uint32](b[marks:size])
			for i := range nodes {
				nodes[i] += u.first
			}
			kept, err := u.of.store.Keep(b[:size])
			if err != nil {
				return err
			}
			u.borders = append(u.borders, &piece{Rows: rows, at: ownMarks, runs: len(nodes), kept: kept})
			b = b[wholeWords(size):]
		}
	}
	return context.Cause(u.ctx)
}

// addEntry adds a node to the latest section.
func (u *union) addEntry(area uint64) {
	u.sections[len(u.sections)-1].end = int(u.add(area)) + 1
	u.gaps.Append(0)
	u.answers.Append(0)
}

// number sets the answers, and returns the number of all objects.
func (u *union) number() (count uint64, err error) {
	slices.SortFunc(u.sections, func(a, b section) int { return cmp.Compare(a.Lo, b.Lo) })
	v, next := u.of, 0
	for _, s := range append(u.sections, section{Lo: v.depth * v.height}) {
		if s.Lo != next {
			row := min(next, s.Lo)
			return 0, fmt.Errorf("components: row %d of plane %d is not on exactly one rank", row%v.height, row/v.height)
		}
		next = s.Hi
		for node := s.first; node < s.end; node++ {
			root, answer := int(u.parents.At(node)), uint32(count)
			if node > s.first {
				if u.answers.At(root) == 0 && v.Keeps(u.area(root)) {
					count++
					u.answers.Set(root, uint32(count))
					v.offer(uint32(count), u.area(root))
				}
				answer = u.answers.At(root)
			}
			u.answers.Set(node, answer)
			count += uint64(u.gaps.At(node))
		}
	}
	return count, cmp.Or(u.err(), u.gaps.Err, u.answers.Err)
}

// answer passes the answers for the nodes [first, end) to their rank.
func (u *union) answer(rank, first, end int) error {
	for first < end {
		answers := make([]uint32, min(end-first, messageBytes/4))
		for i := range answers {
			answers[i] = u.answers.At(first + i)
		}
		first += len(answers)
		if u.answers.Err != nil {
			return u.answers.Err
		}
		if rank == 0 {
			u.of.takeAnswers(answers)
		} else if err := u.post.Send(rank, rowbuf.Bytes(answers)); err != nil {
			return err
		}
	}
	return nil
}
