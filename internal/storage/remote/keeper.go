package remote

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"math/rand/v2"
	"strings"
	"time"

	"halorun/internal/sleep"
	"halorun/internal/storage"
)

// Save implements storage.Keeper, with one request.
func (s *Store) Save(ctx context.Context, name string, content []byte, _ storage.SaveOptions) error {
	_, err := s.Put(ctx, name, int64(len(content)), storage.Bytes(content), Condition{})
	return err
}

// IsMissing implements storage.Keeper. The web cannot be listed, so all its folders count as missing.
func (s *Store) IsMissing(ctx context.Context, name string) bool {
	if _, err := s.Describe(ctx, name); !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	if !storage.IsWeb(name) {
		for range s.Scan(ctx, storage.Join(name, ""), true) {
			return false
		}
	}
	return true
}

// Objects implements storage.Keeper.
func (s *Store) Objects(ctx context.Context, folder string) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		for info, err := range s.Scan(ctx, storage.Join(folder, ""), true) {
			if !strings.HasSuffix(info.Name, "/") && !yield(info, err) {
				return
			}
		}
	}
}

// smallUpload limits a Private draft, which is sent with one request.
const smallUpload = 128 << 20

// FitsPrivate implements storage.Drafter.
func (s *Store) FitsPrivate(_ string, most int64) bool { return most < smallUpload }

// CheckSize implements storage.Drafter. The size of an upload's parts is chosen at its start.
func (s *Store) CheckSize(_ string, most, size int64) error {
	if size > most {
		return fmt.Errorf("the upload was begun for at most %d bytes, but the result has %d", most, size)
	}
	return nil
}

// HasParts implements storage.Drafter. If the store does not answer, an upload may have some.
func (s *Store) HasParts(ctx context.Context, draft string) bool {
	w, err := s.Write(ctx, draft)
	if err != nil {
		return false
	}
	defer w.Close()
	upload, ok := w.(storage.PartWriter)
	if !ok {
		return false
	}
	parts, err := upload.Parts(ctx)
	isGone := errors.Is(err, fs.ErrNotExist) || errors.Is(err, storage.ErrPartsLost) || errors.Is(err, storage.ErrNoDraft)
	return len(parts) > 0 || err != nil && !isGone
}

// Edit is that of package anywhere. Stores remove without a condition, so an edit in that moment is lost.
func (s *Store) Edit(ctx context.Context, name string, edit func(old []byte) []byte) error {
	for {
		old, info, err := s.Get(ctx, name, 1<<30)
		unchanged := Condition{Tag: info.Tag, Absent: errors.Is(err, fs.ErrNotExist)}
		if err != nil && !unchanged.Absent && !errors.Is(err, fs.ErrPermission) { // a job may have only the right to write
			return err
		}

		content := edit(old)
		switch {
		case bytes.Equal(content, old) && (len(old) > 0 || unchanged.Absent):
			return nil
		case len(content) == 0:
			if now, err := s.Describe(ctx, name); err == nil && info.Tag != "" && now.Tag != info.Tag {
				continue
			}
			return s.Remove(ctx, name)
		}
		_, err = s.Put(ctx, name, int64(len(content)), storage.Bytes(content), unchanged)
		if !errors.Is(err, ErrCondition) || !sleep.For(ctx, rand.N(200*time.Millisecond)) {
			return err
		}
	}
}
