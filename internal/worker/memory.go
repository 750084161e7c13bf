package worker

import (
	"halorun/internal/rowbuf"
	"halorun/internal/shared"
)

// An interpreter that can map the rank's memory (package shared) gets and returns samples there:
//
//	block ── copied once ──► function ── result, copied once ──► its room
//
// So a function owns its arrays, and its threads and forks may do anything with them. The pipes
// carry the requests, the headers of arrays, and arrays below shared.Least.

// exchangeMemory is the shared memory of one request and its answer.
type exchangeMemory struct {
	Arrays []*shared.Place `json:"arrays,omitempty"` // nil for one whose samples follow its header
	Exact  *shared.Place   `json:"exact,omitempty"`  // takes a result of just its size
	Spare  *shared.Place   `json:"spare,omitempty"`  // takes any other result that fits

	exact, spare []byte
	borrowed     [][]byte
}

// borrow returns memory until release.
func (m *exchangeMemory) borrow(n int) []byte {
	m.borrowed = append(m.borrowed, shared.Get(n))
	return m.borrowed[len(m.borrowed)-1]
}

func (m *exchangeMemory) release() {
	for _, b := range m.borrowed {
		shared.Put(b)
	}
}

// offer adds an array, and returns the samples that must follow its header.
func (m *exchangeMemory) offer(parts [][]byte) [][]byte {
	whole := shared.Joined(parts)
	if whole == nil {
		whole = rowbuf.Append(m.borrow(rowbuf.Length(parts))[:0], parts)
	}
	place := shared.Find(whole)
	m.Arrays = append(m.Arrays, place)
	if place == nil {
		return parts
	}
	return nil
}

// expect makes room for a result of about n bytes, which belongs into some parts.
func (m *exchangeMemory) expect(parts [][]byte, n int) {
	m.exact = shared.Joined(parts)
	if n != len(m.exact) && n >= shared.Least {
		m.spare = m.borrow(n)
	}
	m.Exact, m.Spare = shared.Find(m.exact), shared.Find(m.spare)
}

// result returns the samples of an answer of n bytes, or nil if they follow its header. Streams.put
// in worker.py has the same rule.
func (m *exchangeMemory) result(n int) []byte {
	switch {
	case m.Exact != nil && n == len(m.exact):
		return m.exact
	case m.Spare != nil && n <= len(m.spare):
		return m.spare[:n]
	}
	return nil
}
