package remote

import (
	"sync"

	"halorun/internal/spill"
	"halorun/internal/storage"
)

// blockBytes is the unit in which the unsent bytes of all drafts are allocated.
const blockBytes = 256 << 10

var freeBlocks = sync.Pool{New: func() any { return new(make([]byte, blockBytes)) }}

// buffer keeps bytes at any offsets. Only what was written may be read. Writing needs a lock.
type buffer struct {
	store  *Store
	blocks map[int64]spill.Region
}

func (b *buffer) write(at int64, p []byte) (err error) {
	for len(p) > 0 && err == nil {
		k, ok := b.blocks[at/blockBytes]
		if !ok {
			if k, err = b.store.spillBuffer.Allocate(blockBytes); err != nil {
				return err
			}
			if b.blocks == nil {
				b.blocks = make(map[int64]spill.Region)
			}
			b.blocks[at/blockBytes] = k
		}
		n := min(int64(len(p)), blockBytes-at%blockBytes)
		err = k.Write(at%blockBytes, p[:n])
		at, p = at+n, p[n:]
	}
	return err
}

func (b *buffer) read(at int64, p []byte) error {
	for some, err := range b.content(at, at+int64(len(p))) {
		if err != nil {
			return err
		}
		p = p[copy(p, some):]
	}
	return nil
}

func (b *buffer) content(from, to int64) storage.Content {
	return func(yield func([]byte, error) bool) {
		spare := freeBlocks.Get().(*[]byte)
		defer freeBlocks.Put(spare)
		memory := *spare
		for at := from; at < to; {
			skip := at % blockBytes
			some, err := b.blocks[at/blockBytes].Read(skip, int(min(to-at, blockBytes-skip)), &memory)
			if err != nil {
				yield(nil, err)
				return
			}
			at += int64(len(some))
			if !yield(some, nil) {
				return
			}
		}
	}
}

func (b *buffer) free() {
	for _, k := range b.blocks {
		b.store.spillBuffer.Free(k)
		b.store.spillBuffer.Shrink()
	}
	b.blocks = nil
}
