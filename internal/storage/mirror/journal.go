package mirror

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"

	"halorun/internal/sleep"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/remote"
)

const journalPrefix = "journal-"

// A journal is written again as a whole when it has more pieces or small chunks than this, or has doubled.
const maxPieces, maxSmallChunks = 8, 32

// Journal mirrors a file to which the holders of a lease append, one after the other.
//
// A piece is the range of the file that one holder has appended. The lease lists the pieces.
type Journal struct {
	folder
	lease *lease.Lease
	name  string
	file  *os.File

	mu   sleep.Mutex
	sent int64
}

// ReadJournal downloads a folder's journal into an empty file, without taking its lease. There may be none.
func ReadJournal(ctx context.Context, s *remote.Store, address string, file *os.File) error {
	st, err := lease.Read(ctx, s, address)
	if err == nil {
		_, _, _, err = folder{s, address}.readJournal(ctx, st.Journal, file)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// readJournal returns all chunks in the store, the pieces before the first gap, and their size.
func (f folder) readJournal(ctx context.Context, pieces []lease.Piece, file *os.File) (all Listing, read []lease.Piece, size int64, err error) {
	all, err = f.list(ctx, journalPrefix)
	for i := 0; err == nil && i < len(pieces) && pieces[i].From == size; i++ {
		name, limit := journalPrefix+pieces[i].Holder, int64(noEnd)
		if i+1 < len(pieces) {
			limit = pieces[i+1].From
		}
		if size, err = f.download(ctx, name, all[name], file, size, limit); size > pieces[i].From {
			read = append(read, pieces[i])
		}
	}
	return all, read, size, err
}

// OpenJournal downloads the journal into an empty file, to which the caller then appends. From time to time it calls
// compact, which may replace the file's content by a shorter one. compact may be nil.
func OpenJournal(ctx context.Context, l *lease.Lease, file *os.File, compact func() error) (*Journal, error) {
	store, address := l.Folder()
	f := folder{store, address}
	holder, pieces := l.Journal()
	all, pieces, size, err := f.readJournal(ctx, pieces, file)
	if err != nil {
		return nil, err
	}
	j := &Journal{folder: f, lease: l, name: journalPrefix + holder, file: file, sent: size}
	chunks := 0
	for _, p := range pieces {
		chunks += len(all[journalPrefix+p.Holder])
	}
	if len(pieces) >= maxPieces || chunks > maxSmallChunks+int(size/chunkBytes) || len(pieces) > 1 && size > 2*pieces[1].From {
		pieces, j.sent = nil, 0
		if compact != nil {
			err = compact()
		}
	}
	pieces = append(slices.Clip(pieces), lease.Piece{Holder: holder, From: j.sent})
	if err == nil {
		err = j.Push(ctx)
	}
	if err == nil {
		err = l.SetJournal(pieces)
	}
	if err != nil {
		return nil, err
	}
	// The listing is older than that write, so it has nothing of a successor.
	for _, p := range pieces {
		delete(all, journalPrefix+p.Holder)
	}
	_ = f.remove(ctx, all) // the next holder tries again
	return j, nil
}

// Push uploads what was appended. After an error, the next call sends that, too.
func (j *Journal) Push(ctx context.Context) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	st, err := j.file.Stat()
	if err != nil || st.Size() <= j.sent {
		return err
	}
	if err := j.lease.Check(ctx); err != nil {
		return err
	}
	sent, err := j.upload(ctx, j.name, j.file, j.sent, st.Size())
	_, j.sent = covering(sent, j.sent, noEnd)
	return err
}
