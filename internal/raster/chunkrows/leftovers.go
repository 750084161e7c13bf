package chunkrows

import (
	"slices"
	"sync"
	"weak"

	"halorun/internal/machine"
)

// leftovers has the memory of closed caches until the collector takes it. Each plan and each box of a section has a new
// Cache, and clearing fresh pages for it would take about as long as decoding a chunk row.
var leftovers blockPool

type blockPool struct {
	mu   sync.Mutex
	free []weak.Pointer[[]byte]
}

// get returns n bytes with any content.
func (p *blockPool) get(n int) []byte {
	b := p.take(n)
	if b == nil {
		return machine.Large(n)
	}
	return b
}

func (p *blockPool) take(n int) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, free := range p.free {
		b := free.Value()
		if b != nil && n <= cap(*b) && cap(*b) <= n+n/8 {
			p.free = slices.Delete(p.free, i, i+1)
			return (*b)[:n]
		}
	}
	return nil
}

func (p *blockPool) put(blocks [][]byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = slices.DeleteFunc(p.free, func(b weak.Pointer[[]byte]) bool { return b.Value() == nil })
	for _, b := range blocks {
		p.free = append(p.free, weak.Make(&b))
	}
}
