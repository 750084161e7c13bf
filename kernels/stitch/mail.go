package stitch

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"halorun/internal/spill"
	"halorun/kernels/internal/store"
	"halorun/kernels/label"
)

// mail carries what ranks tell each other about strips, as items of any size in messages of a limited size. All ranks go
// through the strips in order, so none waits for a rank that waits for it.
type mail struct {
	ctx context.Context
	*Labels
	team    Team
	rank    int
	out, in []byte // of the present strip
	buffer  []byte
}

const messageBytes = 256 << 10

// put sends an item, at the latest with flush.
func (m *mail) put(to int, item []byte) error {
	m.out = append(binary.LittleEndian.AppendUint64(m.out, uint64(len(item))), item...)
	if len(m.out) < messageBytes {
		return nil
	}
	return m.flush(to)
}

func (m *mail) flush(to int) error {
	for message := range slices.Chunk(m.out, messageBytes) {
		if err := m.team.Send(to, message); err != nil {
			return err
		}
	}
	m.out = m.out[:0]
	return nil
}

// get returns the next item of a rank, until m.buffer is used again.
func (m *mail) get(from int) ([]byte, error) {
	size, err := m.take(from, 8)
	if err != nil {
		return nil, err
	}
	return m.take(from, int(binary.LittleEndian.Uint64(size)))
}

func (m *mail) take(from, n int) (_ []byte, err error) {
	for m.buffer = m.buffer[:0]; len(m.buffer) < n && err == nil; {
		if len(m.in) == 0 {
			m.in, err = m.team.Receive(from, messageBytes)
		}
		some := min(n-len(m.buffer), len(m.in))
		m.buffer, m.in = append(m.buffer, m.in[:some]...), m.in[some:]
	}
	return m.buffer, err
}

func rimOf(b *block) *spill.Region   { return &b.rim }
func seamsOf(b *block) *spill.Region { return &b.seams }

// send sends a region of each block of a strip.
func (m *mail) send(to int, s *strip, of func(*block) *spill.Region) (err error) {
	for i := 0; i < len(s.blocks) && err == nil; i++ {
		err = m.putRegion(to, *of(&s.blocks[i]))
	}
	return err
}

// receive is the other end of send.
func (m *mail) receive(from int, s *strip, of func(*block) *spill.Region) (err error) {
	for i := 0; i < len(s.blocks) && err == nil; i++ {
		err = m.getRegion(from, of(&s.blocks[i]))
	}
	return err
}

func (m *mail) putRegion(to int, r spill.Region) error {
	b, err := r.All(&m.buffer)
	if err != nil {
		return err
	}
	return m.put(to, b)
}

func (m *mail) getRegion(from int, r *spill.Region) error {
	b, err := m.get(from)
	if err != nil {
		return err
	}
	return m.replace(r, b)
}

func (l *Labels) replace(r *spill.Region, content []byte) (err error) {
	l.store.Release(r)
	*r, err = l.store.Keep(content)
	return err
}

// findOwners notes the rank of each strip.
func (m *mail) findOwners() error {
	const one = 1 << 32
	m.rank, _ = m.team.Place()
	owners := make([]int64, len(m.strips))
	for _, s := range m.local {
		owners[s] = one + int64(m.rank)
	}
	if err := m.team.Sum(owners); err != nil {
		return err
	}
	for s, sum := range owners {
		if sum/one != 1 {
			return fmt.Errorf("row %d of blocks is not on exactly one rank", s)
		}
		m.strips[s].rank = int(sum % one)
	}
	return nil
}

// passRims gives each rank the rims of the strips before its own that their halos cover.
func (m *mail) passRims() error {
	err := m.findOwners()
	for number := 0; number < len(m.strips) && err == nil; number++ {
		s := &m.strips[number]
		served := []int{s.rank}
		for later := range m.grid.near(number) {
			to := m.strips[later].rank
			switch {
			case err != nil || later < number || slices.Contains(served, to):
				continue
			case m.rank == to:
				s.blocks = make([]block, m.grid.across())
				err = m.receive(s.rank, s, rimOf)
			case m.rank == s.rank:
				if err = m.send(to, s, rimOf); err == nil {
					err = m.flush(to)
				}
			}
			served = append(served, to)
		}
	}
	return err
}

// mostObjects is a variable for tests.
var mostObjects int64 = math.MaxUint32

// number replaces the summaries by labels, and sets the counts.
func (m *mail) number() (err error) {
	totals := make([]int64, 3)
	if m.rank == 0 {
		j := &joiner{mail: m, nodes: store.Array[node]{Store: &m.store}}
		err = j.joinAll()
		totals = []int64{j.objects, j.found.Large, j.found.Disputed}
	} else {
		err = m.ask()
	}
	if err == nil && m.team != nil {
		err = m.team.Sum(totals)
	}
	if err == nil && totals[0] > mostObjects {
		err = fmt.Errorf("%w: %d; drop small ones in the function, or crop the image", label.ErrTooMany, totals[0])
	}
	m.count, m.counts = uint32(totals[0]), Counts{totals[1], totals[2]}
	return err
}

// ask gets the labels from rank 0, and runs on all other ranks. For each strip it sends the
// summaries and the rows, and later receives the rows and the labels.
func (m *mail) ask() error {
	for _, number := range m.local {
		s := &m.strips[number]
		err := m.send(0, s, seamsOf)
		if err == nil {
			err = m.putRegion(0, s.rows)
		}
		if err == nil {
			err = m.flush(0)
		}
		if err != nil {
			return err
		}
	}
	for _, number := range m.local {
		s := &m.strips[number]
		err := m.getRegion(0, &s.rows)
		if err == nil {
			err = m.receive(0, s, seamsOf)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
