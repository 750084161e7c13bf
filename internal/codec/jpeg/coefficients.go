package jpeg

import (
	"halorun/internal/rowbuf"
	"halorun/internal/scratch"
)

// coefficients are the coefficients of a component, in rows of blocks.
type coefficients struct {
	size    int       // of a row, in coefficients, including one additional block
	rows    [][]int16 // in memory; each row is allocated when it is first changed
	empty   coefRow   // for rows that were never changed
	spilled *spilled  // in a scratch file, if not nil
}

// newCoefficients returns room for the given number of blocks, in memory.
func newCoefficients(across, down int) *coefficients {
	return &coefficients{size: rowSize(across), rows: make([][]int16, down)}
}

// rowSize returns the number of coefficients in a row, including one additional block.
func rowSize(across int) int { return 64 * (across + 1) }

// get returns a row. The row stays valid while only rows at most four rows away are used.
func (c *coefficients) get(y int) (coefRow, error) {
	if c.spilled != nil {
		return c.spilled.get(y, false)
	}
	if c.rows[y] == nil { // a damaged file may have no data for most rows
		if c.empty == nil {
			c.empty = make(coefRow, c.size)
		}
		return c.empty, nil
	}
	return c.rows[y], nil
}

// update returns a row that the caller will change.
func (c *coefficients) update(y int) (coefRow, error) {
	if c.spilled != nil {
		return c.spilled.get(y, true)
	}
	if c.rows[y] == nil {
		c.rows[y] = make(coefRow, c.size)
	}
	return c.rows[y], nil
}

// spilled stores coefficients in a scratch file. It holds two pages, of some rows each, in memory.
// That is enough because the coefficients are always used from top to bottom, together with at most
// two rows above and below.
type spilled struct {
	file  *scratch.File
	at    int64  // offset in file
	size  int    // of a row
	rows  int    // per page, at least leastRows
	there []bool // whether a page is in the file
	pages [2]page
	last  int // the page that was used last
}

// page holds some rows.
type page struct {
	number  int // −1: the page is empty
	coefs   []int16
	changed bool
}

const (
	// leastRows is the smallest number of rows per page. Five consecutive rows are then always in
	// at most two pages.
	leastRows = 4
	// pageBytes is the preferred size of a page. Pages of very long rows are larger.
	pageBytes = 2 << 20
)

// newSpilled returns room for the given number of blocks, beginning at byte at of the file. A page
// has the given number of rows.
func newSpilled(file *scratch.File, at int64, across, down, rows int) *spilled {
	s := &spilled{file: file, at: at, size: rowSize(across), rows: rows, there: make([]bool, ceil(down, rows))}
	for i := range s.pages {
		s.pages[i] = page{number: -1, coefs: make([]int16, rows*s.size)}
	}
	return s
}

// bytes returns the size of the coefficients in the file.
func (s *spilled) bytes() int64 { return int64(len(s.there)) * s.pageBytes() }

func (s *spilled) pageBytes() int64 { return 2 * int64(s.rows) * int64(s.size) }

// get returns a row. change says that the caller will change it.
func (s *spilled) get(y int, change bool) (coefRow, error) {
	number := y / s.rows
	if s.pages[s.last].number != number {
		s.last = 1 - s.last
		if err := s.load(&s.pages[s.last], number); err != nil {
			return nil, err
		}
	}
	p := &s.pages[s.last]
	p.changed = p.changed || change
	at := y % s.rows * s.size
	return p.coefs[at : at+s.size], nil
}

// load replaces the content of p by the page with the given number, and saves the old content if it
// has changed.
func (s *spilled) load(p *page, number int) error {
	if p.number == number {
		return nil
	}
	if p.changed {
		if _, err := s.file.WriteAt(p.bytes(), s.at+int64(p.number)*s.pageBytes()); err != nil {
			return err
		}
		s.there[p.number], p.changed = true, false
	}
	p.number = number
	if !s.there[number] {
		clear(p.coefs)
		return nil
	}
	_, err := s.file.ReadAt(p.bytes(), s.at+int64(number)*s.pageBytes())
	return err
}

// bytes returns the memory of the page. The file has the same byte order, because only this process
// reads it.
func (p *page) bytes() []byte {
	return rowbuf.Bytes(p.coefs)
}
