package label

import (
	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// sheet is a piece in memory, with its runs.
type sheet struct {
	*piece
	marks  []byte
	spans  []Span
	starts []int // of each row in spans, and their end
	buffer []byte
	used   int // reader.clock at the latest use
}

func (s *sheet) row(i int) []Span { return s.spans[s.starts[i]:s.starts[i+1]] }

// keptSheets is enough for a row and its neighbours, even if each is in another piece.
const keptSheets = 6

// reader is one goroutine's cache of sheets. It replaces the least recently used sheet.
type reader struct {
	of     *Volume
	sheets [keptSheets]sheet
	clock  int
	nodes  []byte
}

// sheet returns a piece in memory, with its runs. The result stays valid until keptSheets other
// pieces have been used. The Label of a run is its node or label from piece.kept, or 0 if
// piece.kept is still empty.
func (r *reader) sheet(p *piece) (*sheet, error) {
	r.clock++
	oldest := &r.sheets[0]
	for i := range r.sheets {
		s := &r.sheets[i]
		if s.piece == p {
			s.used = r.clock
			return s, nil
		}
		if s.used < oldest.used {
			oldest = s
		}
	}
	oldest.piece = nil
	if err := r.load(oldest, p); err != nil {
		return nil, err
	}
	oldest.piece, oldest.used = p, r.clock
	return oldest, nil
}

func (r *reader) load(s *sheet, p *piece) (err error) {
	v, rows := r.of, p.Hi-p.Lo
	s.spans, s.starts = s.spans[:0], rowbuf.Resized(s.starts, rows+1)
	clear(s.starts)
	if p.runs == 0 {
		return nil
	}
	kept, err := p.kept.All(&r.nodes)
	if err != nil {
		return err
	}
	size := v.rowBytes()
	if p.at == ownMarks {
		s.buffer = append(s.buffer[:0], kept[:rows*size]...)
		s.marks, kept = s.buffer, kept[rows*size:]
	} else if s.marks, err = v.marks.Read(p.at, rows*size, &s.buffer); err != nil {
		return err
	}
	for i := range rows {
		marks := s.marks[i*size:][:size]
		s.spans = v.appendRuns(s.spans, marks, v.countRuns(marks))
		s.starts[i+1] = len(s.spans)
	}
	if len(kept) == 0 {
		for i := range s.spans {
			s.spans[i].Label = 0
		}
	}
	for i, node := range dtype.View[uint32](kept) {
		s.spans[i].Label = node
	}
	return nil
}

// VolumeLaneBytes returns the most memory that a thread needs beside the memory of a Volume: for
// sheets, and for the cached pages of a forest.
func (r Rule) VolumeLaneBytes(width int) int64 {
	l := r.layout(width)
	return int64(l.pieceRows())*int64(keptSheets*(l.rowBytes()+12*l.mostRuns())+8*l.mostRuns()) + 4<<20
}
