package storage_test

import (
	"bytes"
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/storage/storagetest"
)

// counted counts the requests to an object.
type counted struct {
	storage.Object
	requests, bytes atomic.Int64
}

func (c *counted) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	n, err := c.Object.ReadAt(ctx, at, bufs...)
	c.requests.Add(1)
	c.bytes.Add(int64(n))
	return n, err
}

func TestReadAhead(t *testing.T) {
	const blocks, size = 3000, 5000
	content, s := make([]byte, 2*blocks*size), new(storagetest.Memory)
	rand.NewChaCha8([32]byte{}).Read(content)
	open := func(b []byte) (*counted, storage.Object) {
		storagetest.Put(t, s, "a", b)
		o, err := s.Open(t.Context(), "a")
		if err != nil {
			t.Fatal(err)
		}
		c := &counted{Object: o}
		return c, storage.ReadAhead(t.Context(), c, int64(len(b)), int64(len(b)/8))
	}
	_, o := open(content[:1<<20])
	storagetest.Ranges(t, o, content[:1<<20])
	for name, order := range map[string]struct {
		block    func(i int) int
		requests int64
	}{
		"in sequence": {func(i int) int { return i }, blocks / 25},
		"in planes":   {func(i int) int { return i%3*2000 + i/3 }, blocks / 10},
		"scattered":   {func(i int) int { return i * 77 % (2 * blocks) }, blocks},
	} {
		c, o := open(content)
		for i := range blocks {
			b, at := make([]byte, size-8), order.block(i)*size // a COG has 8 bytes between tiles
			if _, err := o.ReadAt(t.Context(), int64(at), b); err != nil || !bytes.HasPrefix(content[at:], b) {
				t.Fatalf("%s: block %d: %v", name, i, err)
			}
		}
		o.Close()
		if c.requests.Load() > order.requests || c.bytes.Load() > blocks*size*115/100 {
			t.Errorf("%s: %d requests for %d bytes", name, c.requests.Load(), c.bytes.Load())
		}
	}
}
