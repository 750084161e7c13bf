package remote

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"halorun/internal/notice"
	"halorun/internal/storage"
)

// These limits are for all folders of a process.
const (
	filesAtOnce  = 32
	waitingFiles = 512
)

// folderWriter implements storage.FolderWriter.
//
// It sends files to their final addresses in the background, as long as the folder has the draft's
// claim. Top-level files go to the draft's owner instead, which holds them until Commit. Sync tells
// the owner which files were sent, so that Commit can verify the folder.
type folderWriter struct {
	*place
	name    string // of the draft
	sending *background
	stored  map[uint64]bool // the files that a resumed draft has

	state      sync.Mutex
	unreported []uint64 // the nameID of files that were put; in a compareDraft, the fileID of equal ones
}

func (s *Store) newFolderWriter(ctx context.Context, d draft, opened answer) *folderWriter {
	w := &folderWriter{place: s.placeOf(d), name: d.String(), sending: newBackground(ctx), stored: make(map[uint64]bool)}
	if f, ok := s.ownerOf(w.name).(*folder); ok {
		w.place = f.place // which has just seen the claim
	}
	for _, id := range opened.Files {
		w.stored[id] = true
	}
	return w
}

func (w *folderWriter) Share() bool                     { return true }
func (w *folderWriter) Reset(ctx context.Context) error { return w.sending.check(ctx) }

func (w *folderWriter) Stat(ctx context.Context) (storage.Info, error) {
	return storage.Info{Name: w.draft.name, Tag: w.draft.id}, context.Cause(ctx)
}

func (w *folderWriter) WriteAt(context.Context, int64, ...[]byte) error {
	return notice.Because(errors.ErrUnsupported, "%s: writing to the claim of a folder is unsupported", w.folder)
}

// isHeld reports whether a file is at the top of the draft, where the roots are. Commit writes those.
func isHeld(file string) bool { return !strings.Contains(file, "/") }

// Put returns before a small file is in the store. Its error may be that of an earlier file.
func (w *folderWriter) Put(ctx context.Context, file string, content []byte) error {
	key, err := w.key(file)
	if err == nil {
		err = w.sending.check(ctx)
	}

	switch {
	case err != nil:
		return err
	case isHeld(file) && len(content) > mostRootBytes:
		return fmt.Errorf("%s has more than %d bytes of metadata; write it to a disk", key, mostRootBytes)
	case isHeld(file):
		_, err := w.store.call(ctx, question{Verb: askHold, Draft: w.name, File: file, Bytes: content})
		return err
	case w.stored[fileID(key, int64(len(content)))]: // an earlier attempt has sent it
		return nil
	}

	// Even a tiny file takes its share of the memory, so that only so many wait.
	weight := max(int64(len(content)), w.store.unsent/waitingFiles)
	if weight > w.store.unsent/2 {
		return w.sendNow(ctx, wholeOf(key, content))
	}
	return w.sendLater(ctx, key, content, weight)
}

// sendNow sends a large file while the caller waits, so that no copy is needed.
func (w *folderWriter) sendNow(ctx context.Context, object whole) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(w.sending.life, func() { cancel(context.Cause(w.sending.life)) })()

	end := w.sending.begin()
	err := w.send(ctx, object)
	end(err)
	return err
}

// sendLater sends a copy of a small file in the background, once there is memory for its weight.
func (w *folderWriter) sendLater(ctx context.Context, key string, content []byte, weight int64) error {
	s := w.store
	if s.fileBytes.Acquire(ctx, weight) != nil {
		return context.Cause(ctx)
	}
	object := wholeOf(key, bytes.Clone(content))
	end := w.sending.begin()

	// A rank collects requests for grants into one message. With this urgency, the files that
	// wait for it take less than a quarter of s.unsent, so they never block the next file.
	if w.draft.kind == folderDraft {
		urgency := 4 * float64(weight) / float64(s.unsent)
		object.early = s.orderEarly(Condition{Absent: true}.need(key, false), urgency)
	}

	go func() {
		err := w.send(w.sending.life, object)
		s.fileBytes.Release(weight)
		end(err)
	}()
	return nil
}

// send puts a file, and notes it for Sync.
func (w *folderWriter) send(ctx context.Context, object whole) error {
	// Wait for the grant without taking a slot.
	if object.early != nil {
		if _, _, err := object.early.sign(ctx, false); err != nil {
			return err
		}
	}
	if w.store.fileSlots.Acquire(ctx, 1) != nil {
		return context.Cause(ctx)
	}
	defer w.store.fileSlots.Release(1)

	// A compareDraft writes nothing, so it needs no claim.
	id := fileID(object.name, object.size)
	if w.draft.kind == folderDraft {
		id = nameID(object.name)
		if err := w.checkOften(ctx, ""); err != nil {
			return err
		}
	}
	if err := w.put(ctx, object); err != nil {
		return err
	}

	w.state.Lock()
	defer w.state.Unlock()
	w.unreported = append(w.unreported, id)
	return nil
}

// Get finds the files of other writers after their Sync.
func (w *folderWriter) Get(ctx context.Context, file string) ([]byte, error) {
	key, err := w.key(file)
	if err == nil {
		err = w.Sync(ctx)
	}
	if err != nil {
		return nil, err
	}

	if isHeld(file) {
		a, err := w.store.call(ctx, question{Verb: askHeld, Draft: w.name, File: file})
		return a.Bytes, err
	}
	content, _, err := w.store.Get(ctx, key, mostInOnePut)
	return content, err
}

func (w *folderWriter) Sync(ctx context.Context) error {
	w.store.launcher.hurry()
	if err := w.sending.wait(ctx); err != nil {
		return err
	}

	// Tell the owner which files are there, in parts that fit into a message.
	w.state.Lock()
	defer w.state.Unlock()
	for some := range slices.Chunk(w.unreported, 32<<10) {
		if _, err := w.store.call(ctx, question{Verb: askReport, Draft: w.name, Files: some}); err != nil {
			return err
		}
	}
	w.unreported = nil
	return nil
}

func (w *folderWriter) Close() error {
	defer w.sending.stop()
	return unlessClosed(w.Sync(w.sending.life))
}
