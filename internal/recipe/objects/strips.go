package objects

import (
	"slices"

	"halorun/kernels"
)

// A strip is the runs that a lane has made of some successive rows. It has all their pixels and no others, so it can be
// kept, moved and dropped as a whole. Strips need a Layout that is not Connected.

// stripBytes is the size from which a strip should take no further rows.
const stripBytes = 4 << 20

// StripIsFull reports whether it is time for EndStrip.
func (l *Lane) StripIsFull() bool { return l.passed >= stripBytes }

// EndStrip is Finish for a strip, which has all rows since the previous one.
func (l *Lane) EndStrip(rows kernels.Rows) error {
	runs, err := l.end()
	if err == nil {
		l.pages.setStrip(rows, runs)
	}
	return err
}

func (p *Pages) setStrip(rows kernels.Rows, runs []run) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.strips[rows] = runs
}

// Strip returns the bytes of a strip: the length and the bytes of each piece, with an empty piece after each run. They are nil
// if the Pages lack the strip.
func (p *Pages) Strip(rows kernels.Rows) (b []byte, err error) {
	p.mu.Lock()
	runs, ok := p.strips[rows]
	p.mu.Unlock()
	for _, r := range runs {
		for _, number := range r {
			if b, err = p.spill.Read(appendAll(b, uint64(p.spill.Size(number))), number, 0); err != nil {
				return nil, err
			}
		}
		b = append(b, 0)
	}
	if ok {
		b = append(b, 0)
	}
	return b, nil
}

// AddStrip adds a result of Strip. Zeros may follow it.
func (p *Pages) AddStrip(rows kernels.Rows, b []byte) error {
	var runs []run
	put := p.appender(&runs)
	for n := (numbers{rest: b}); len(n.rest) > 0; {
		size := n.next()
		if n.short || size > uint64(len(n.rest)) {
			return errPiece
		}
		if err := put(n.rest[:size]); err != nil {
			return err
		}
		n.rest = n.rest[size:]
	}
	p.setStrip(rows, runs)
	return nil
}

// DropStrip removes a strip.
func (p *Pages) DropStrip(rows kernels.Rows) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, number := range slices.Concat(p.strips[rows]...) {
		p.spill.Drop(number)
	}
	delete(p.strips, rows)
}
