package objects

import (
	"encoding/binary"
	"slices"

	"halorun/kernels"
)

// A subtotal is the runs that a thread has made of some successive rows. It has all their pixels and no others, so it can
// be kept, moved and dropped as a whole. Subtotals need a Layout that is not Connected.

// subtotalBytes is the size from which a subtotal should take no further rows.
const subtotalBytes = 4 << 20

// SubtotalIsFull reports whether it is time for EndSubtotal.
func (l *Thread) SubtotalIsFull() bool { return l.passed >= subtotalBytes }

// EndSubtotal passes all that was measured since the previous subtotal to the Pages, as the
// subtotal of the given rows.
func (l *Thread) EndSubtotal(rows kernels.Rows) error {
	runs, err := l.end()
	if err == nil {
		l.pages.setSubtotal(rows, runs)
	}
	return err
}

func (p *Pages) setSubtotal(rows kernels.Rows, runs []run) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.subtotals[rows] = runs
}

// Subtotal returns the bytes of a subtotal: the length and the bytes of each piece, with an empty piece after each run.
// They are nil if the Pages lack the subtotal.
func (p *Pages) Subtotal(rows kernels.Rows) (b []byte, err error) {
	p.mu.Lock()
	runs, ok := p.subtotals[rows]
	p.mu.Unlock()

	size := 0
	for _, number := range slices.Concat(runs...) {
		size += int(p.spill.Size(number)) + binary.MaxVarintLen64
	}
	if ok {
		b = make([]byte, 0, size+rows.Len()) // a checkpoint pads it to rows of equal length
	}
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

// AddSubtotal adds a result of Subtotal. Zeros may follow it.
func (p *Pages) AddSubtotal(rows kernels.Rows, b []byte) error {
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
	p.setSubtotal(rows, runs)
	return nil
}

// DropSubtotal removes a subtotal.
func (p *Pages) DropSubtotal(rows kernels.Rows) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, number := range slices.Concat(p.subtotals[rows]...) {
		p.spill.Drop(number)
	}
	delete(p.subtotals, rows)
}
