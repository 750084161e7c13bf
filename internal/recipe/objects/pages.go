package objects

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"halorun/internal/scratch"
)

// Pages has what the lanes of a process have measured. A page is a range of labels, and consists of pieces.
type Pages struct {
	layout *Layout
	spill  *scratch.Spill

	mu     sync.Mutex
	pieces map[uint32][]int // by page: numbers in the spill buffer
	count  int
}

// NewPages returns empty Pages that use a scratch file beyond room bytes.
func (l *Layout) NewPages(room int64, create scratch.Maker) *Pages {
	return &Pages{layout: l, spill: scratch.NewSpill(room, create), pieces: make(map[uint32][]int)}
}

// Close removes the scratch file.
func (p *Pages) Close() { p.spill.Close() }

func (p *Pages) put(page uint32, piece []byte) error {
	if len(piece) == 0 {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.count++
	p.pieces[page] = append(p.pieces[page], p.count)
	return p.spill.Put(p.count, piece)
}

// Source returns the pieces, after all lanes have finished.
func (p *Pages) Source() Source {
	counts := make(map[uint32]int)
	for page, pieces := range p.pieces {
		counts[page] = len(pieces)
	}
	return Source{counts, p.take}
}

func (p *Pages) take(dst []byte, page uint32) ([]byte, error) {
	number := p.pieces[page][0]
	p.pieces[page] = p.pieces[page][1:]
	defer p.spill.Drop(number)
	return p.spill.Read(dst, number, 0)
}

// Source is the Pages of any process.
type Source struct {
	Counts map[uint32]int // of pieces, by page
	// Take removes the next piece of a page, and appends it to dst.
	Take func(dst []byte, page uint32) ([]byte, error)
}

// Each calls do for all pieces, in the order in which Write takes them.
func (s Source) Each(do func(piece []byte) error) (err error) {
	var piece []byte
	for _, page := range slices.Sorted(maps.Keys(s.Counts)) {
		for range s.Counts[page] {
			if piece, err = s.Take(piece[:0], page); err == nil {
				err = do(piece)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// Write writes the header and the lines of the objects with the labels 1 to count. No cell needs quotes. It takes
// the pieces of each source by ascending page.
func (l *Layout) Write(to io.Writer, count uint32, sources ...Source) (err error) {
	if _, err := fmt.Fprintln(to, strings.Join(l.Columns(), ",")); err != nil {
		return err
	}
	rows := l.pageRows()
	s := sorter{Layout: l, slots: make([]slot, min(rows, count))}
	var piece, lines []byte
	for page := uint32(0); s.before < count; page++ {
		s.slots = s.slots[:min(rows, count-s.before)]
		for _, from := range sources {
			for range from.Counts[page] {
				if piece, err = from.Take(piece[:0], page); err != nil {
					return err
				}
				if err := s.add(piece); err != nil {
					return err
				}
			}
		}
		if lines, err = s.appendPage(lines[:0]); err != nil {
			return err
		}
		if _, err := to.Write(lines); err != nil {
			return err
		}
	}
	return nil
}

// sorter collects one page at a time.
type sorter struct {
	*Layout
	before uint32 // labels in earlier pages
	slots  []slot // by label
	text   []byte
	free   pool
}

// slot has an object's line in the sorter's text, or the sum of its parts.
type slot struct {
	from, to int
	parts    *object
}

var errPiece = errors.New("the measurements of objects are damaged")

func (s *sorter) add(piece []byte) error {
	for len(piece) > 0 {
		var label uint64
		n, end := numbers{rest: piece[1:]}, 0
		if piece[0] == partMark {
			label = n.next()
		} else if end = bytes.IndexByte(piece, '\n') + 1; end > 0 {
			for i := 0; piece[i] >= '0'; i++ {
				label = 10*label + uint64(piece[i]-'0')
			}
		}
		i := label - 1 - uint64(s.before)
		if i >= uint64(len(s.slots)) || s.slots[i].to > 0 || end > 0 && s.slots[i].parts != nil {
			return fmt.Errorf("%w: unexpected label %d", errPiece, label)
		}
		at := &s.slots[i]
		if end > 0 {
			at.from, at.to = len(s.text), len(s.text)+end
			s.text, piece = append(s.text, piece[:end]...), piece[end:]
			continue
		}
		if at.parts == nil {
			at.parts = s.free.get(uint32(label), s.Bands)
		}
		at.parts.addPart(&n)
		if n.short {
			return errPiece
		}
		piece = n.rest
	}
	return nil
}

// appendPage appends the lines of the page, and begins the next page.
func (s *sorter) appendPage(b []byte) ([]byte, error) {
	for _, at := range s.slots {
		switch s.before++; {
		case at.parts != nil:
			b = s.appendLine(b, at.parts)
			s.free.put(at.parts)
		case at.to > 0:
			b = append(b, s.text[at.from:at.to]...)
		default:
			return nil, fmt.Errorf("%w: label %d is missing", errPiece, s.before)
		}
	}
	clear(s.slots)
	s.text = s.text[:0]
	return b, nil
}
