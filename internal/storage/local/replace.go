package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/casefold"
	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/storage"
)

// folderTarget is the storage.Target of an object that consists of many files.
//
// Writers fill a temporary folder, the draft, which Commit renames into place. A root is a file
// that makes readers take the folder for an image. If Folder.Files is set, as for Deep Zoom, the
// root ends up beside the folder, and swap.Front moves it there.
type folderTarget struct {
	storage.Folder
	name  string // as the user gave it
	swap  files.Swap
	made  fs.FileInfo // of the draft
	ended bool
}

func newFolderTarget(name string, f *storage.Folder) (t *folderTarget, err error) {
	t = &folderTarget{Folder: *f, name: name}
	if f.Files == "" {
		t.swap.Folder.To, err = files.Target(f.Place(name))
		return t, err
	}
	if f.Files == storage.Loose {
		t.swap.Front.To, err = platform.Abs(name)
		t.swap.Folder.To = f.Place(t.swap.Front.To)
		return t, err
	}
	if ext := filepath.Ext(f.Roots[0]); !strings.EqualFold(filepath.Ext(name), ext) {
		return nil, &storage.KeptError{Name: name, Why: notice.Textf("must end in %s, or viewers would not find its files", ext)}
	}
	// Viewers derive one name from the other, so following a link would part them.
	for _, path := range []string{name, f.Place(name)} {
		if _, err := os.Readlink(path); err == nil {
			return nil, &storage.KeptError{Name: path, Why: "is a symbolic link; remove it, or name its target"}
		}
	}
	t.swap.Front.To, err = files.Target(name)
	t.swap.Folder.To = f.Place(t.swap.Front.To)
	return t, err
}

// CheckFolder returns the error with which Create would refuse to replace what exists at name.
func CheckFolder(name string, f *storage.Folder) error {
	t, err := newFolderTarget(name, f)
	if err != nil {
		return err
	}
	full, err := t.check()
	if full && !f.Replace && !f.Again {
		return storage.Exists(f.Place(name))
	}
	return err
}

func createFolder(name string, o storage.Options) (storage.Target, error) {
	t, err := newFolderTarget(name, o.Folder)
	if err != nil {
		return nil, err
	}
	s, beside := &t.swap, cmp.Or(t.swap.Front.To, t.swap.Folder.To)
	s.Draft = o.Resume
	if o.Resume != "" {
		if err := files.ResumeDraftFolder(beside, o.Resume); err != nil {
			return nil, fmt.Errorf("%w: %w", storage.ErrNoDraft, err)
		}
	}
	if err = CheckFolder(name, o.Folder); err == nil && o.Resume == "" {
		s.Draft, err = files.NewDraftFolder(beside, o.Draft)
	}
	if err != nil {
		return nil, err
	}
	return t, t.adopt(s.Draft)
}

// adopt makes a folder the draft.
func (t *folderTarget) adopt(draft string) (err error) {
	t.swap.Draft, t.swap.Folder.From = draft, filepath.Join(draft, t.Files)
	if t.Files != "" {
		t.swap.Front.From = filepath.Join(draft, t.Roots[0])
	}
	t.made, err = os.Lstat(draft)
	return err
}

// upload replaces a draft on this machine's own disk by a copy on the mount, if that is its place; see files.Mount.
func (t *folderTarget) upload() error {
	own, dir := t.swap.Draft, filepath.Dir(t.swap.Folder.To)
	if files.IsBucket(own) || !files.MountAt(dir).InOrder {
		return nil
	}
	copied := filepath.Join(dir, filepath.Base(own))
	files.RemoveDraft(copied) // of an earlier attempt
	if err := cmp.Or(removeLedger(own), os.CopyFS(copied, os.DirFS(own))); err != nil {
		files.RemoveDraft(copied)
		return err
	}
	files.RemoveDraft(own)
	return t.adopt(copied)
}

// check returns an error if what has the final names must never be replaced. Otherwise it reports whether the
// folder has any content.
func (t *folderTarget) check() (full bool, err error) {
	if t.Files == storage.Loose {
		var old []string
		if !t.Replace && !t.Again { // otherwise they do not matter
			old, err = looseFiles(t.name, &t.Folder, false)
		}
		return old != nil, err
	}
	name, place := t.Place(t.name), t.swap.Folder.To
	kept := func(name, why string) (bool, error) {
		return false, &storage.KeptError{Name: name, Why: notice.Quote(why)}
	}
	if st, err := files.Lstat(t.swap.Front.To); err == nil && !st.Mode().IsRegular() {
		return kept(t.name, "exists and is not a file; choose another name")
	} else if err == nil && unix.Access(t.swap.Front.To, unix.W_OK) != nil {
		return false, &fs.PathError{Op: "write", Path: t.name, Err: fs.ErrPermission}
	}
	st, err := files.Lstat(place)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	case !st.IsDir():
		return kept(name, "exists and is not a folder; remove it, or choose another name")
	case platform.IsMount(place):
		return kept(name, "is a mount point, which cannot be replaced; choose a name inside it")
	}
	if input := t.FirstInput(within(place, st)); input != "" {
		return false, storage.Holds(name, input)
	}
	first, rooted := "", t.Files != ""
	err = walk(place, func(entry string, e fs.DirEntry) error {
		if e.Name() == ".DS_Store" && e.Type().IsRegular() { // the Finder of macOS leaves it in any folder
			return nil
		}
		first, rooted = cmp.Or(first, entry), rooted || slices.Contains(t.Roots, entry)
		special := !e.IsDir() && !e.Type().IsRegular()
		if special || entry != "" && (!t.Owns(entry) || e.IsDir() && platform.IsMount(filepath.Join(place, entry))) {
			return storage.Foreign(name, entry)
		}
		if t.Added != nil && !e.IsDir() {
			if key := t.Added(entry, func() []byte { return readStart(filepath.Join(place, entry)) }); key != "" {
				return storage.Annotated(name, entry, key)
			}
		}
		if path := filepath.Join(place, entry); e.IsDir() && unix.Access(path, unix.W_OK) != nil {
			return &fs.PathError{Op: "write", Path: path, Err: fs.ErrPermission}
		}
		return nil
	})
	if err == nil && first != "" && !rooted {
		err = storage.Foreign(name, first) // without a root, the names match ours only by chance
	}
	return err == nil && first != "", err
}

// readStart returns as much of a file as metadata can have, or less after an error.
func readStart(path string) []byte {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	b, _ := io.ReadAll(io.LimitReader(f, 64<<20))
	return b
}

// within returns a function that reports whether a path leads to a folder or into it.
func within(place string, folder fs.FileInfo) func(path string) bool {
	outside := make(map[string]bool) // thousands of sources may share their folders
	return func(path string) bool {
		path, err := files.Target(strings.TrimRight(path, "/"))
		for ; err == nil && !outside[path]; path = filepath.Dir(path) {
			if st, err := os.Stat(path); err == nil && (os.SameFile(st, folder) || casefold.Same(path, place)) {
				return true
			}
			outside[path] = true
		}
		return false
	}
}

// equalsDraft reports whether the final folder has the files of the draft.
func (t *folderTarget) equalsDraft() bool {
	from, to := t.swap.Folder.From, t.swap.Folder.To
	each := func(a, b string, same func(a, b string) bool) bool {
		return walk(a, func(entry string, e fs.DirEntry) error {
			if !e.IsDir() && !storage.LeftOut(entry) && !same(filepath.Join(a, entry), filepath.Join(b, entry)) {
				return fs.ErrExist
			}
			return nil
		}) == nil
	}
	return each(from, to, SameContent) && each(to, from, func(_, b string) bool { return exists(b) })
}

func (t *folderTarget) Draft() string { return t.swap.Draft }

func (t *folderTarget) Abort(context.Context) {
	if !t.ended {
		files.RemoveDraft(t.swap.Draft)
	}
	t.ended = true
}

func (t *folderTarget) Commit(ctx context.Context, durable bool) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if !t.ended {
		if err := t.move(); err != nil {
			return err
		}
	}
	t.ended = true
	if !durable {
		return nil
	}
	return files.SyncFolder(filepath.Dir(t.swap.Folder.To))
}

func (t *folderTarget) move() (err error) {
	if err := t.upload(); err != nil {
		return err
	}
	s := t.swap
	has := func(name string) bool { return exists(filepath.Join(s.Draft, name)) }
	st, err := files.Lstat(s.Draft)
	if same := err == nil && (os.SameFile(st, t.made) || files.IsBucket(s.Draft)); !same || !slices.ContainsFunc(t.Roots, has) {
		return fmt.Errorf("another process has changed the temporary folder %s", s.Draft)
	}
	if t.Files == storage.Loose {
		return t.moveLoose()
	}
	full, err := t.check() // the job may have taken hours
	if err != nil {
		return err
	}
	if s.Replace = t.Replace || full && t.equalsDraft(); full && !s.Replace {
		return storage.Exists(t.Place(t.name))
	}
	for _, m := range []files.Move{s.Folder, s.Front} {
		if old, err := os.Lstat(m.To); err == nil {
			if err := files.KeepOwner(m.From, old); err != nil {
				return err
			}
		}
	}
	if err := removeLedger(s.Draft); err != nil {
		return err
	}
	if err := os.Remove(filepath.Join(s.Draft, storage.MarkFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	if files.MountAt(filepath.Dir(s.Folder.To)).UploadsLater() {
		err = swapByCopy(s, t.Roots)
	} else {
		err = s.Do()
	}
	if errors.Is(err, fs.ErrExist) && !s.Replace { // another job was quicker
		return storage.Exists(t.Place(t.name))
	}
	return err
}

// removeLedger tries for some seconds. A rank may save a last checkpoint meanwhile, and NFS keeps a
// file in its folder while a program reads it.
func removeLedger(draft string) error {
	for pause := time.Millisecond; ; pause *= 2 {
		err := os.RemoveAll(filepath.Join(draft, storage.LedgerFolder))
		if err == nil || pause > 5*time.Second {
			return err
		}
		time.Sleep(pause) // no event tells when another host has closed its file
	}
}
