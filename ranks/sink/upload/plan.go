package upload

import (
	"fmt"
	"slices"

	"halorun/internal/storage"
)

// Layout divides a file into cells.
type Layout struct {
	storage.Limits
	Pieces int // with the header and the trailer
}

// step returns the number of pieces in a cell.
func (l *Layout) step() int { return (l.Pieces-1)/l.Count + 1 }

func (l *Layout) cells() int { return (l.Pieces-1)/l.step() + 1 }

// first returns the first piece of a cell, or Pieces after the last cell.
func (l *Layout) first(cell int) int { return min(cell*l.step(), l.Pieces) }

// Piece is the size of a piece, and a member that has it.
type Piece struct {
	Size   int64
	Member int
}

// Run is the pieces From to To-1. In equal parts, it may lack the start of the first and the end of the last.
type Run struct {
	From, To int
	Skip     int64 // bytes of the first piece
	Piece          // the sum
}

// Part is a part that the store lacks.
type Part struct {
	storage.Part
	Runs   []Run
	Sender int // has most of the bytes, and gets the others
}

// Plan returns all parts of the file, and those of them that are not among stored.
func (l Layout) Plan(pieces []Piece, stored []storage.Part) (all []storage.Part, missing []Part, err error) {
	if l.Equal {
		return l.planEqual(pieces, stored)
	}
	p := planner{Layout: l, pieces: pieces, at: make([]int64, l.cells()+1)}
	for cell := range l.cells() {
		p.at[cell+1] = p.at[cell]
		for _, piece := range pieces[l.first(cell):l.first(cell+1)] {
			p.at[cell+1] += piece.Size
		}
	}
	next, size := 0, p.at[l.cells()]
	for _, s := range slices.SortedFunc(slices.Values(stored), func(a, b storage.Part) int { return a.Number - b.Number }) {
		from := s.Number - 1
		if from < next || from >= l.cells() || s.Size == 0 {
			continue
		}
		to, whole := slices.BinarySearch(p.at, p.at[from]+s.Size)
		// Reuse a stored part if it ends at the border of a cell, any gap before it is large enough
		// for a part, and it is large enough itself or ends the file.
		if gap := p.at[from] - p.at[next]; whole && (gap == 0 || gap >= l.Least) && (s.Size >= l.Least || p.at[to] == size) {
			p.fill(next, from)
			p.all, next = append(p.all, s), to
		}
	}
	p.fill(next, l.cells())
	for _, part := range p.missing {
		if part.Size > l.Most {
			return nil, nil, fmt.Errorf("its part %d would have %d bytes, and the store takes %d; choose smaller blocks, or write OME-Zarr", part.Number, part.Size, l.Most)
		}
	}
	return p.all, p.missing, nil
}

// ByMember returns the parts that each member sends, and the runs that it has of other parts. Their order stays.
func ByMember(parts []Part, members int) [][]Part {
	of := make([][]Part, members)
	for _, p := range parts {
		of[p.Sender] = append(of[p.Sender], p)
		for _, r := range p.Runs {
			if r.Member != p.Sender {
				of[r.Member] = append(of[r.Member], Part{p.Part, []Run{r}, p.Sender})
			}
		}
	}
	return of
}

type planner struct {
	Layout
	pieces  []Piece
	at      []int64 // the offset of each cell, and the size of the file
	all     []storage.Part
	missing []Part
}

// fill makes parts of the cells from to end-1. A part ends where a member's pieces do, if that is near.
func (p *planner) fill(from, end int) {
	for to := from + 1; to <= end; to++ {
		size, rest := p.at[to]-p.at[from], p.at[end]-p.at[to]
		if to == end && size > 0 || size >= p.Least && rest >= p.Least && (size >= 3*p.Least || !p.endsSoon(p.first(to))) {
			p.add(from, to)
			from = to
		}
	}
}

// endsSoon reports whether a cut before piece would split one member's run of pieces, and leave a
// rest of that run that is too small for a part.
func (p *planner) endsSoon(piece int) bool {
	var size int64
	for member := p.pieces[piece-1].Member; piece < p.Pieces && p.pieces[piece].Member == member && size < p.Least; piece++ {
		size += p.pieces[piece].Size
	}
	return 0 < size && size < p.Least
}

func (p *planner) add(from, to int) {
	part := Part{Number: from + 1, Size: p.at[to] - p.at[from]}
	for i := p.first(from); i < p.first(to); i++ {
		part.add(Run{From: i, To: i + 1, Piece: p.pieces[i]})
	}
	part.chooseSender()
	p.all, p.missing = append(p.all, part.Part), append(p.missing, part)
}

// add appends a run of one piece.
func (p *Part) add(r Run) {
	switch n := len(p.Runs); {
	case r.Size == 0:
	case n > 0 && p.Runs[n-1].Member == r.Member && p.Runs[n-1].To == r.From:
		p.Runs[n-1].To = r.To
		p.Runs[n-1].Size += r.Size
	default:
		p.Runs = append(p.Runs, r)
	}
}

func (p *Part) chooseSender() {
	has := make(map[int]int64)
	for _, r := range p.Runs {
		has[r.Member] += r.Size
		if has[r.Member] > has[p.Sender] {
			p.Sender = r.Member
		}
	}
}
