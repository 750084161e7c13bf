package folder

import (
	"context"
	"io/fs"
	"slices"
	"sync"

	"halorun/internal/byterange"
	"halorun/internal/raster"
	"halorun/internal/rowbuf"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
)

// outputBuffer is a file in memory that holds an output on its way to the output folder. It may
// hold many files.
type outputBuffer struct {
	*local.File

	mu    sync.Mutex
	size  int64
	files []bufferedFile // in the order of Put
}

// bufferedFile is a file in an outputBuffer.
type bufferedFile struct {
	name string
	byterange.Range
}

var _ storage.FolderWriter = new(outputBuffer)

func newOutputBuffer() (*outputBuffer, error) {
	f, err := scratch.InMemory()
	return &outputBuffer{File: local.Of(f)}, err
}

// Put implements storage.FolderWriter.
func (p *outputBuffer) Put(ctx context.Context, name string, content []byte) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	at := p.size
	p.size += int64(len(content))
	p.files = append(p.files, bufferedFile{name, byterange.Range{From: at, To: p.size}})
	return p.WriteAt(ctx, at, content)
}

// Get implements storage.FolderWriter.
func (p *outputBuffer) Get(ctx context.Context, name string) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, f := range slices.Backward(p.files) {
		if f.name == name {
			return p.read(ctx, f.Range, nil)
		}
	}
	return nil, fs.ErrNotExist
}

// read returns a range, in b if that is large enough.
func (p *outputBuffer) read(ctx context.Context, r byterange.Range, b []byte) ([]byte, error) {
	b = rowbuf.Resized(b, int(r.Len()))
	_, err := p.ReadAt(ctx, r.From, b)
	return b, err
}

// small returns the output if it is one file that can travel with others, and otherwise nil.
func (p *outputBuffer) small(ctx context.Context) []byte {
	st, err := p.Stat(ctx)
	if err != nil || len(p.files) > 0 || st.Size == 0 || st.Size > pieceBytes/2 {
		return nil
	}
	content, err := p.read(ctx, byterange.Range{To: st.Size}, nil)
	if err != nil {
		return nil // copyTo reports it
	}
	return content
}

var pieces = sync.Pool{New: func() any { return new([pieceBytes]byte) }}

// copyTo writes the complete output.
func (p *outputBuffer) copyTo(ctx context.Context, to storage.Writer) error {
	buffer := pieces.Get().(*[pieceBytes]byte)
	defer pieces.Put(buffer)
	for _, f := range p.files {
		content, err := p.read(ctx, f.Range, buffer[:])
		if err == nil {
			err = raster.Put(ctx, to, f.name, content)
		}
		if err != nil {
			return err
		}
	}
	if len(p.files) > 0 {
		return nil
	}
	st, err := p.Stat(ctx)
	for at := int64(0); err == nil && at < st.Size; at += pieceBytes {
		var piece []byte
		piece, err = p.read(ctx, byterange.Range{From: at, To: min(at+pieceBytes, st.Size)}, buffer[:])
		if err == nil {
			err = to.WriteAt(ctx, at, piece)
		}
	}
	return err
}
