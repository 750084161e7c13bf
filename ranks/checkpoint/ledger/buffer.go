package ledger

import "sync"

// buffers reuses memory for tiles, which are large and frequent.
type buffers struct{ pool sync.Pool } // of *[]byte

// get returns n bytes with arbitrary content.
func (p *buffers) get(n int) *[]byte {
	b, ok := p.pool.Get().(*[]byte)
	if !ok {
		b = new([]byte)
	}
	if cap(*b) < n {
		*b = make([]byte, n)
	}
	*b = (*b)[:n]
	return b
}

func (p *buffers) put(b *[]byte) { p.pool.Put(b) }
