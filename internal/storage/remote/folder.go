package remote

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"halorun/internal/notice"
	"halorun/internal/sleep"
	"halorun/internal/storage"
)

const (
	mostRootBytes = 8 << 20 // fits into a message
	// mostKnownFiles keeps the answer to a writer within a message. It sends further files again.
	mostKnownFiles = 400_000
)

// folder is the Target of an object that consists of many files.
//
// An object store cannot rename a folder, so writers put the files at their final addresses. A
// claim, which is the content of storage.MarkFile, says which job may write there; place.go has the
// rules. The roots are the files that make readers take the folder for an image. They are held in
// memory with the other top-level files until Commit, so no reader opens an unfinished image.
type folder struct {
	*place
	how   storage.Folder
	claim claim
	name  string // of the draft

	state sync.Mutex
	held  map[string][]byte // the files at the top of the draft
	// found has the files of a resumed draft. In a compareDraft it has those that no writer has compared yet.
	found     map[uint64]bool
	written   map[uint64]bool // the nameID of each file that was found, or that a writer has put
	ended     bool
	committed bool
}

// fileID stands for the address and the size of a file.
func fileID(key string, size int64) uint64 {
	sum := sha256.Sum256(binary.LittleEndian.AppendUint64([]byte(key), uint64(size)))
	return binary.LittleEndian.Uint64(sum[:])
}

// nameID stands for the address alone, since a file may be written again with another size.
func nameID(key string) uint64 { return fileID(key, 0) }

func (s *Store) newFolder(name string, how *storage.Folder) (*folder, error) {
	d := draft{kind: folderDraft, name: name, id: newID(), files: how.Files, roots: how.Roots}
	f := &folder{
		place: s.placeOf(d), how: *how,
		held: make(map[string][]byte), found: make(map[uint64]bool), written: make(map[uint64]bool),
	}

	// Viewers find the files of a root that lies beside them by its extension.
	ext := path.Ext(how.Roots[0])
	if how.HasFront() && !strings.EqualFold(path.Ext(name), ext) {
		return nil, &storage.KeptError{Name: name, Why: notice.Textf("must end in %s, or viewers would not find its files", ext)}
	}

	wouldReplace := func(input string) bool { return input == name || strings.HasPrefix(input+"/", f.folder+"/") }
	if input := how.FirstInput(wouldReplace); input != "" {
		return nil, storage.Holds(f.folder, input)
	}
	return f, nil
}

// checkFolder returns an error if existing objects prevent writing the folder. Otherwise it returns
// the address of the claim.
func (s *Store) checkFolder(ctx context.Context, name string, how *storage.Folder) (mark string, err error) {
	f, err := s.newFolder(name, how)
	if err != nil {
		return "", err
	}
	old, err := f.survey(ctx)
	switch {
	case err != nil || how.Replace || how.Again:
	case old.marked:
		err = f.claimed()
	case old.full():
		err = f.exists(old)
	}
	return f.mark(), err
}

// contents is what lies in the place of a folder.
type contents struct {
	sizes  map[string]int64
	marked bool // the folder has a claim
	front  bool // the root beside the folder exists
}

func (c contents) full() bool { return len(c.sizes) > 0 || c.front }

func (f *folder) exists(c contents) error {
	if len(c.sizes) == 0 {
		return storage.Exists(f.draft.name)
	}
	return storage.Exists(f.folder)
}

// survey lists the folder. It returns an error if it finds something that must never be replaced.
func (f *folder) survey(ctx context.Context) (c contents, err error) {
	if c.sizes, c.marked, err = f.files(ctx, func() {}); err != nil {
		return c, err
	}

	files := slices.Sorted(maps.Keys(c.sizes))
	for _, file := range files {
		if err := f.checkReplaceable(ctx, file); err != nil {
			return c, err
		}
	}

	// Without a claim or a root, the names are only alike by chance.
	rooted := c.marked || f.how.Files != "" || slices.ContainsFunc(files, f.isRoot)
	if !rooted && len(files) > 0 {
		return c, storage.Foreign(f.folder, files[0])
	}

	if !f.how.HasFront() {
		return c, nil
	}
	_, err = f.store.Describe(ctx, f.draft.name)
	c.front = err == nil
	return c, unlessMissing(err)
}

// checkReplaceable returns an error unless a file in the folder has only what Halorun would write.
func (f *folder) checkReplaceable(ctx context.Context, file string) (err error) {
	if !f.how.Owns(file) {
		return storage.Foreign(f.folder, file)
	}
	if f.how.Added == nil {
		return nil
	}

	added := f.how.Added(file, func() (content []byte) {
		content, _, err = f.store.Get(ctx, f.folder+"/"+file, 64<<20)
		return content
	})
	if unlessMissing(err) == nil && added != "" {
		return storage.Annotated(f.folder, file, added)
	}
	return unlessMissing(err)
}

func (f *folder) isRoot(file string) bool { return slices.Contains(f.how.Roots, file) }

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (s *Store) createFolder(ctx context.Context, name string, o storage.Options) (storage.Target, error) {
	f, err := s.newFolder(name, o.Folder)
	if err != nil {
		return nil, err
	}

	// A requeued job has the same Draft, and so recognises its own claim.
	f.claim = claim{Draft: f.draft.id, Owner: newID()}
	if o.Draft != "" {
		f.claim.Job = fmt.Sprintf("%.16x", sha256.Sum256([]byte(o.Draft)))
	}

	if o.Resume != "" {
		err = f.resume(ctx, o.Resume)
	} else {
		err = f.begin(ctx)
	}
	if errors.Is(err, ErrCondition) {
		err = f.claimed()
	}
	if err != nil {
		return nil, err
	}

	f.name = f.draft.String()
	s.own(f)
	if f.draft.kind == folderDraft {
		count(s, s.allowed, f.parent(), 1)
	}
	return f, nil
}

func (f *folder) resume(ctx context.Context, name string) error {
	d, _ := parseDraft(name)
	f.draft.id, f.claim.Draft = d.id, d.id
	if f.draft.String() != name {
		return noDraft(f.draft.name)
	}

	// The claim must still be that of the draft. It then gets this process as its owner.
	old, err := f.readClaim(ctx)
	if err != nil {
		return err
	}
	if old.tag == "" || old.Draft != d.id || old.Aborted {
		return noDraft(f.draft.name)
	}
	f.claim.Job = cmp.Or(f.claim.Job, old.Job)
	if err := f.writeClaim(ctx, f.claim, old.tag); err != nil {
		return err
	}

	sizes, _, err := f.files(ctx, func() {})
	f.note(sizes)
	return err
}

// note records the files that the folder already has.
func (f *folder) note(sizes map[string]int64) {
	for file, size := range sizes {
		f.found[fileID(f.address(file), size)] = true
		f.written[nameID(f.address(file))] = true
	}
}

// begin claims the place and empties it, or else makes the draft a compareDraft.
func (f *folder) begin(ctx context.Context) error {
	old, err := f.survey(ctx)
	var former claim
	if err == nil && old.marked {
		former, err = f.readClaim(ctx)
	}
	if err != nil {
		return err
	}

	taken := former.tag != ""
	foreign := taken && (former.Job == "" || former.Job != f.claim.Job)
	switch {
	case f.how.Replace:
	case foreign:
		return f.claimed()
	case !old.marked && old.full():
		return f.compareWith(old)
	}

	// Claim the place, and look again: a whole job may have run since the first look.
	claimedAt := time.Now()
	if err = f.writeClaim(ctx, f.claim, former.tag); errors.Is(err, ErrCondition) {
		return err
	}
	if err == nil {
		err = f.settle(ctx, foreign)
	}
	if err == nil {
		old, err = f.survey(ctx)
	}

	// The folder may be used if it is empty, if its files belong to the claim that was just taken
	// over, or if the caller allows replacing them.
	if err == nil && (!old.full() || taken || f.how.Replace) {
		if !foreign {
			f.seen.Store(&claimedAt)
		}
		return f.empty(ctx, old)
	}

	// Give a new claim back. A former one stays, since only it shows that the files are an unfinished job's.
	if !taken {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTime)
		defer cancel()
		err = cmp.Or(err, f.release(ctx, f.claim.Owner))
	}
	if err != nil {
		return err
	}
	return f.compareWith(old)
}

// empty removes the old files of a claimed folder.
func (f *folder) empty(ctx context.Context, old contents) error {
	if !old.full() {
		return nil
	}
	return f.remove(ctx, f.claim.Owner, slices.Collect(maps.Keys(old.sizes)), func() {})
}

// settle waits after a new claim if another job's writers may still be alive. If the store ignores conditions, it
// also waits for the claim of a job that has begun at the same time, and the last claim wins.
func (f *folder) settle(ctx context.Context, foreign bool) error {
	obeys, err := f.store.Obeys(ctx, f.mark(), f.claim.bytes())
	if err != nil || (obeys && !foreign) {
		return err
	}
	sleep.For(ctx, f.store.Grace)
	if obeys {
		return nil
	}
	return f.check(ctx, f.claim.Owner)
}

// compareWith makes the draft one that only checks the old files, if an earlier attempt may have written them.
func (f *folder) compareWith(old contents) error {
	if !f.how.Again {
		return f.exists(old)
	}
	f.draft.kind = compareDraft
	f.note(old.sizes)
	return nil
}

func (f *folder) Draft() string { return f.name }

func (f *folder) serve(_ context.Context, q question) (a answer, err error) {
	f.state.Lock()
	defer f.state.Unlock()
	if f.ended {
		return a, noDraft(f.name)
	}

	switch q.Verb {
	case askOpen:
		if f.draft.kind == folderDraft {
			a.Files = slices.Collect(maps.Keys(f.found))[:min(len(f.found), mostKnownFiles)]
		}
	case askReport:
		for _, id := range q.Files {
			if f.draft.kind == compareDraft {
				delete(f.found, id)
			} else {
				f.written[id] = true
			}
		}
	case askHold:
		if _, err = f.key(q.File); err == nil {
			f.held[q.File] = append([]byte{}, q.Bytes...)
		}
	case askHeld:
		if a.Bytes = slices.Clone(f.held[q.File]); a.Bytes == nil {
			err = &fs.PathError{Op: "open", Path: f.folder + "/" + q.File, Err: fs.ErrNotExist}
		}
	default:
		err = errGarbled
	}
	return a, err
}

// Commit may be called again after an error.
func (f *folder) Commit(ctx context.Context, _ bool) (err error) {
	f.state.Lock()
	defer f.state.Unlock()
	switch {
	case ctx.Err() != nil || f.committed:
		return context.Cause(ctx)
	case f.ended:
		return noDraft(f.name)
	}

	if !slices.ContainsFunc(slices.Collect(maps.Keys(f.held)), f.isRoot) {
		return fmt.Errorf("%s is incomplete: its metadata was not written; run the job again", f.draft.name)
	}
	if f.draft.kind == folderDraft {
		if err := f.verify(ctx); err != nil {
			return err
		}
	}
	if err := f.putHeld(ctx); err != nil {
		return err
	}

	// A compareDraft has succeeded if no old file is left that was not written again.
	if f.draft.kind == folderDraft {
		err = f.release(ctx, f.claim.Owner)
	} else if len(f.found) > 0 {
		err = storage.Exists(f.folder)
	}
	if f.committed = err == nil; f.committed {
		f.end()
	}
	return err
}

// putHeld writes the files at the top. The roots come last, since they make the folder an image.
func (f *folder) putHeld(ctx context.Context) error {
	if f.isLoose() { // its only such file is the root, which is never published
		return nil
	}

	files := slices.Sorted(maps.Keys(f.held))
	for _, roots := range []bool{false, true} {
		for _, file := range files {
			if f.isRoot(file) != roots {
				continue
			}
			key, _ := f.key(file) // serve has checked it
			object := wholeOf(key, f.held[file])
			if err := f.put(ctx, object); err != nil {
				return err
			}
			delete(f.found, fileID(key, object.size))
		}
	}
	return nil
}

// verify returns an error unless the folder has the owner's claim and just the files that were written. A late
// request of a former job may have removed or added one, and readers take a missing chunk for an empty one.
func (f *folder) verify(ctx context.Context) error {
	sizes, _, err := f.files(ctx, func() {})
	if err == nil {
		err = f.check(ctx, f.claim.Owner)
	}
	if err != nil {
		return err
	}
	flaw := f.flawOf(sizes)
	if flaw == "" {
		return nil
	}

	// A job that resumes would trust the files, so mark the claim.
	c, err := f.readClaim(ctx)
	if err == nil && c.Owner == f.claim.Owner {
		c.Aborted = true
		err = f.writeClaim(ctx, c, c.tag)
	}
	return cmp.Or(err, notice.Errorf("%s: another process has %s; run the job again with option overwrite", f.folder, flaw))
}

// flawOf says what another process has done to a folder with the given files, or returns "".
func (f *folder) flawOf(sizes map[string]int64) (flaw string) {
	missing := len(f.written)
	for file := range sizes {
		_, held := f.held[file] // an earlier Commit may have put it
		isFolder := strings.HasSuffix("/"+file, "/")
		if f.written[nameID(f.address(file))] {
			missing--
		} else if !held && !isFolder && f.how.Owns(file) {
			flaw = fmt.Sprintf("added %q", file)
		}
	}
	if missing > 0 {
		return fmt.Sprintf("removed %d of its files", missing)
	}
	return flaw
}

func (f *folder) Abort(ctx context.Context) {
	f.state.Lock()
	defer f.state.Unlock()
	if f.ended {
		return
	}
	f.end()
	if f.draft.kind == folderDraft {
		// After an error the claim stays, so the next job sees that the folder is unfinished. Local
		// writers share f.place, and a check of the claim through it would let them write again.
		_ = f.store.placeOf(f.draft).abandon(context.WithoutCancel(ctx), f.claim.Owner, f.how.Owns)
	}
}

func (f *folder) end() {
	f.ended = true
	f.seen.Store(nil)
	f.store.disown(f)
	if f.draft.kind == folderDraft {
		count(f.store, f.store.allowed, f.parent(), -1)
	}
}
