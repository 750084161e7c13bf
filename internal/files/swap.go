package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/platform"
)

// Swap moves a draft that is a folder into place.
//
// That may take several renames. A second folder beside the draft records them, and holds the former
// version meanwhile. If the process is killed, Settle puts both versions back where they were. At no time do
// the final names show an incomplete image: a Front is taken away first, and arrives last.
type Swap struct {
	Draft   string
	Folder  Move // From is the draft itself, or a folder in it
	Front   Move // a file in the draft without which no reader looks at the folder; may be zero
	Replace bool // otherwise Folder.To must be missing or empty
}

// Move has two absolute paths.
type Move struct{ From, To string }

// SwapSuffix follows the path of a draft in that of the folder in which a Swap is recorded.
const SwapSuffix = "-swap"

// beforeRename lets tests stop a Swap at each step, or refuse an exchange as some file systems do.
var beforeRename = func(exchanges bool) error { return nil }

// exchange reports whether it has swapped two folders in one step.
func exchange(a, b string) bool { return beforeRename(true) == nil && platform.Exchange(a, b) == nil }

func rename(from, to string) error {
	err := beforeRename(false)
	if err == nil {
		err = unix.Rename(from, to) // unlike os.Rename, it replaces an empty folder
	}
	if err == unix.EMFILE { // from gcsfuse; a rename needs no descriptor
		return errFolderStays
	}
	if err != nil {
		return &fs.PathError{Op: "rename", Path: to, Err: err}
	}
	return nil
}

// paths returns the paths of the Swap by the names of the files that record them.
func (s *Swap) paths() map[string]*string {
	return map[string]*string{"folder-from": &s.Folder.From, "folder-to": &s.Folder.To, "front-from": &s.Front.From, "front-to": &s.Front.To}
}

// in returns the path of a name in the folder that records the Swap.
func (s *Swap) in(name string) string { return filepath.Join(s.Draft+SwapSuffix, name) }

// Do moves the draft and removes the former version. After an error both are where they were.
func (s Swap) Do() error {
	if s.Front.To == "" {
		if err := rename(s.Folder.From, s.Folder.To); !s.Replace || !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	if err := s.move(); err != nil {
		return errors.Join(err, Settle(s.Draft))
	}
	s.forget()
	RemoveDraft(s.Draft)
	return nil
}

func (s *Swap) record() error {
	err := os.Mkdir(s.in(""), 0o700)
	for name, path := range s.paths() {
		if err == nil {
			err = os.WriteFile(s.in(name), []byte(*path), 0o600)
		}
	}
	if err != nil {
		return err
	}
	return os.WriteFile(s.in("inode"), []byte(inodeAt(s.Folder.From)), 0o600) // makes the record count
}

func (s *Swap) move() error {
	defer lockFolder(filepath.Dir(s.Folder.To))()
	if err := s.record(); err != nil {
		return err
	}
	aside := func(path, name string) error {
		if err := rename(path, s.in(name)); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	from := s.Folder.From
	if s.Front.To != "" {
		if err := aside(s.Front.To, "old-front"); err != nil {
			return err
		}
	} else {
		// The former version must never get the name of the draft, or a later attempt would continue it.
		from = s.in("new")
		if err := rename(s.Folder.From, from); err != nil || exchange(from, s.Folder.To) {
			return err
		}
	}
	if s.Replace {
		if err := aside(s.Folder.To, "old"); err != nil {
			return err
		}
	}
	if err := rename(from, s.Folder.To); err != nil || s.Front.To == "" {
		return err
	}
	return rename(s.Front.From, s.Front.To)
}

// forget removes the record first, so that a half-removed version is never put back.
func (s *Swap) forget() {
	_ = os.Remove(s.in("inode"))
	_ = os.RemoveAll(s.in("")) // what stays is hidden, and the next attempt tries again
}

// Settle undoes the unfinished Swap of a draft, if there is one.
func Settle(draft string) error {
	s := &Swap{Draft: draft}
	if st, err := Lstat(s.in("")); err != nil || !st.IsDir() {
		return nil
	}
	for name, path := range s.paths() {
		b, _ := os.ReadFile(s.in(name)) // they are complete if the inode is there
		*path = string(b)
	}
	if err := s.undo(); err != nil {
		return err
	}
	s.forget()
	return nil
}

// undo reverses the renames that were done: the new folder, recognised by its recorded inode,
// returns to the draft, and the former version to its final names. It overwrites nothing, so a Swap
// whose last rename was done stays in place.
func (s *Swap) undo() error {
	defer lockFolder(filepath.Dir(s.Folder.To))()
	inode, _ := os.ReadFile(s.in("inode"))
	if len(inode) == 0 {
		return nil
	}
	at := s.in("new")
	if inodeAt(s.Front.From) != "" {
		at = s.Folder.To
	}
	moves := []Move{{at, s.Folder.From}, {s.in("old"), s.Folder.To}, {s.in("old-front"), s.Front.To}}
	if inodeAt(at) != string(inode) {
		moves = moves[1:]
	}
	for _, m := range moves {
		if inodeAt(m.From) != "" && inodeAt(m.To) == "" {
			if err := rename(m.From, m.To); err != nil {
				return err
			}
		}
	}
	return nil
}

// inodeAt returns the number of a file or folder, or "" if it does not exist.
func inodeAt(path string) string {
	st, err := Lstat(path)
	if err != nil {
		return ""
	}
	return strconv.FormatUint(st.Sys().(*syscall.Stat_t).Ino, 10)
}

// RemoveDraft removes a draft that is a folder. It leaves a former version that cannot be put back.
func RemoveDraft(draft string) {
	if Settle(draft) != nil {
		return
	}
	if st, err := Lstat(draft); err != nil || !st.IsDir() {
		return
	}
	// Under another name, ranks that still write cannot add files to it.
	gone := draft + SwapSuffix
	if os.Rename(draft, gone) != nil {
		gone = draft
	}
	if os.RemoveAll(gone) != nil {
		_ = os.RemoveAll(gone) // a file was being created meanwhile
	}
}

// lockTime is how long a Swap waits for another one in the same folder, which needs only a few renames.
const lockTime = time.Second

// lockFolder keeps two jobs from mixing their Front and Folder. It gives up after lockTime, because the
// user may hold such a lock, and at once where folders cannot be locked.
func lockFolder(path string) (unlock func()) {
	f, err := os.Open(path)
	if err != nil {
		return func() {}
	}
	for began := time.Now(); unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) == unix.EWOULDBLOCK && time.Since(began) < lockTime; {
		// A flock that blocks cannot be given a deadline, so the lock is tried again after a pause.
		time.Sleep(lockTime / 500)
	}
	return func() {
		_ = unix.Flock(int(f.Fd()), unix.LOCK_UN) // a child that is being started may share the file
		f.Close()
	}
}
