package mirror

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"halorun/internal/files"
	"halorun/internal/sleep"
	"halorun/internal/storage/remote"
)

const ledgerSuffix = ".seg"

// Ledger mirrors the files of one process in a ledger's folder, and those that it has fetched. It is safe for
// concurrent use.
type Ledger struct {
	folder
	dir, own string

	busy sleep.Mutex // held by Push and Fetch
	mu   sync.Mutex
	sent Listing
}

// NewLedger returns the mirror at an address of the files in dir whose names begin with own.
func NewLedger(s *remote.Store, address, dir, own string) *Ledger {
	return &Ledger{folder: folder{s, address}, dir: dir, own: own, sent: make(Listing)}
}

// List returns the files of all processes whose names begin with prefix.
func (l *Ledger) List(ctx context.Context, prefix string) (Listing, error) {
	all, err := l.list(ctx, prefix)
	maps.DeleteFunc(all, func(name string, _ []Chunk) bool { return !strings.HasSuffix(name, ledgerSuffix) })
	return all, err
}

// Remove removes the files whose names begin with prefix from the store.
func (l *Ledger) Remove(ctx context.Context, prefix string) error {
	all, err := l.List(ctx, prefix)
	if err != nil {
		return err
	}
	return l.remove(ctx, all)
}

// Fetch downloads what this host lacks of files that nobody writes any more. Push then includes them, since this
// host may have more of them than the store.
func (l *Ledger) Fetch(ctx context.Context, wanted Listing) error {
	if len(wanted) == 0 {
		return nil
	}
	l.busy.Lock()
	defer l.busy.Unlock()
	if err := os.MkdirAll(l.dir, 0o700); err != nil {
		return err
	}
	var g errgroup.Group
	g.SetLimit(atOnce)
	for name, chunks := range wanted {
		g.Go(func() error { return l.fetch(ctx, name, chunks) })
	}
	return g.Wait()
}

func (l *Ledger) fetch(ctx context.Context, name string, chunks []Chunk) error {
	f, err := os.OpenFile(filepath.Join(l.dir, name), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	st, err := f.Stat()
	if err == nil {
		_, err = l.download(ctx, name, chunks, f, st.Size(), noEnd)
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = nil // its writer has replaced it since the listing
	}
	l.note(name, chunks)
	return errors.Join(err, f.Close())
}

// note adds chunks that the store has, and returns the end of all.
func (l *Ledger) note(name string, chunks []Chunk) (end int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sent[name] = append(l.sent[name], chunks...)
	_, end = covering(l.sent[name], 0, noEnd)
	return end
}

// Push uploads what was added to the files. Then it removes those from the store that are gone here.
func (l *Ledger) Push(ctx context.Context) error {
	l.busy.Lock()
	defer l.busy.Unlock()
	entries, err := os.ReadDir(l.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	gone := maps.Clone(l.sent)
	var g errgroup.Group
	g.SetLimit(atOnce)
	for _, e := range entries {
		_, known := gone[e.Name()]
		delete(gone, e.Name())
		if known || strings.HasPrefix(e.Name(), l.own) && strings.HasSuffix(e.Name(), ledgerSuffix) {
			g.Go(func() error { return l.push(ctx, e) })
		}
	}
	if err := g.Wait(); err != nil {
		return err
	}
	for name := range gone {
		delete(l.sent, name)
	}
	return l.remove(ctx, gone)
}

func (l *Ledger) push(ctx context.Context, e fs.DirEntry) error {
	at := l.note(e.Name(), nil)
	if info, err := e.Info(); err == nil && info.Size() <= at {
		return nil
	}
	f, st, err := files.OpenRegular(filepath.Join(l.dir, e.Name()), os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // it was used up meanwhile
	} else if err != nil {
		return err
	}
	defer f.Close()
	sent, err := l.upload(ctx, e.Name(), f, at, st.Size())
	l.note(e.Name(), sent)
	return err
}

// Complete uploads what the store lacks of all files in dir. Their writers must have ended.
func Complete(ctx context.Context, s *remote.Store, address, dir string) error {
	l := NewLedger(s, address, dir, "")
	entries, _ := os.ReadDir(dir) // Push reports errors
	if len(entries) == 0 {
		return nil
	}
	stored, err := l.List(ctx, "")
	if err != nil {
		return err
	}
	for _, e := range entries {
		if chunks := stored[e.Name()]; chunks != nil {
			l.note(e.Name(), chunks)
		}
	}
	return l.Push(ctx)
}
