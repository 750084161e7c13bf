package folder

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"sync"

	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
)

// parcel is a file in memory that carries an output of many files from a lane to the Dispatcher. Each file
// has the lengths of its name and its content, in 4 bytes each, and then both.
type parcel struct {
	*local.File

	mu    sync.Mutex
	size  int64
	files map[string][2]int64 // start and length of each content
}

var _ storage.FolderWriter = new(parcel)

func newParcel() (*parcel, error) {
	f, err := scratch.InMemory()
	return &parcel{File: local.Of(f), files: make(map[string][2]int64)}, err
}

// Put implements storage.FolderWriter.
func (p *parcel) Put(ctx context.Context, name string, content []byte) error {
	be := binary.BigEndian
	head := append(be.AppendUint32(be.AppendUint32(nil, uint32(len(name))), uint32(len(content))), name...)
	p.mu.Lock()
	defer p.mu.Unlock()
	at := p.size
	p.files[name] = [2]int64{at + int64(len(head)), int64(len(content))}
	p.size += int64(len(head) + len(content))
	return p.WriteAt(ctx, at, head, content)
}

// Get implements storage.FolderWriter.
func (p *parcel) Get(ctx context.Context, name string) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	place, ok := p.files[name]
	if !ok {
		return nil, fs.ErrNotExist
	}
	b := make([]byte, place[1])
	_, err := p.ReadAt(ctx, place[0], b)
	return b, err
}

// unpack writes the files in the first size bytes of the parcel.
func (p *parcel) unpack(ctx context.Context, size int64, to storage.Writer) error {
	r := bufio.NewReader(io.NewSectionReader(storage.File{Context: ctx, Object: p}, 0, size))
	for size > 0 {
		var lengths [2]uint32
		if err := binary.Read(r, binary.BigEndian, &lengths); err != nil {
			return err
		}
		n := int64(lengths[0]) + int64(lengths[1])
		size -= 8 + n
		if size < 0 {
			return errors.New("invalid message: a file is longer than its output")
		}
		b := make([]byte, n)
		if _, err := io.ReadFull(r, b); err != nil {
			return err
		}
		if err := raster.Put(ctx, to, string(b[:lengths[0]]), b[lengths[0]:]); err != nil {
			return err
		}
	}
	return nil
}
