// Package originals keeps the files that a job replaces, unless Halorun has written them.
//
//	Protect: link the file as NAME~ → some host replaces it → Wrote: mark the result → Settle: drop needless backups
//
// All steps run on the head, but the ranks of a folder mark their own results. A job that is killed
// between the steps leaves a backup too many, never one too few.
package originals

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
)

// Keeper serves one job. It is safe for concurrent use.
type Keeper struct {
	Overwrite bool // it only notes the results
	History   History

	mu        sync.Mutex
	protected []original
	preserved []string
	replaced  map[string]bool // the protected files in buckets, and whether their writers have reported a result
}

type original struct {
	path    string
	version storage.Version
	backup  string
	failure error // why it has no backup
	input   string
	verdict verdict
}

// Protect makes a backup of a local file that the job is about to replace by the result for input. recorded
// is what the job's own record knows of that name, or zero.
func (k *Keeper) Protect(name, input string, recorded Result) {
	if k.Overwrite {
		return
	}
	if _, err := files.Lstat(name); err != nil {
		return
	}
	path, _ := files.Target(name) // Stat then fails
	old, err := files.Stat(path)
	if err != nil || !old.Mode().IsRegular() || old.Size() == 0 || files.IsMarked(path, old) {
		return
	}
	if unix.Access(path, unix.W_OK) != nil { // writing it will fail
		return
	}

	k.mu.Lock()
	last := k.History.find(path)
	k.mu.Unlock()
	if last == (Result{}) || (recorded.Size > 0 && recorded.Written > last.Written) {
		last = recorded
	}
	now := files.StampOf(path, old)
	if last.Written == 0 && last.Created > 0 { // an earlier release has noted it
		last.Written = last.Created
		if hasTimeOf(input, now) {
			last.Written = now.Written
		}
	}

	o := original{path: path, version: local.VersionOf(old), input: input, verdict: last.judge(path, now)}
	if o.verdict != edited {
		k.mu.Lock()
		defer k.mu.Unlock()
		o.backup, o.failure = backUp(path)
		k.protected = append(k.protected, o)
		if files.IsBucket(path) {
			k.expect(path)
		}
	}
}

// Preserve makes a backup of any file, which no later backup replaces.
func (k *Keeper) Preserve(name string) (backup string, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	path, _ := files.Target(name) // the backup then fails
	if backup, err = backUp(path); err == nil {
		k.preserved = append(k.preserved, backup)
	}
	return backup, err
}

// Preserved returns the results of Preserve.
func (k *Keeper) Preserved() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.preserved
}

func (k *Keeper) expect(path string) {
	if k.replaced == nil {
		k.replaced = make(map[string]bool)
	}
	k.replaced[path] = false
}

// report notes that a result has got a name. k.mu must be held.
func (k *Keeper) report(name string) {
	if k.replaced == nil {
		return
	}
	path, _ := files.Target(name)
	if _, isProtected := k.replaced[path]; isProtected {
		k.replaced[path] = true
	}
}

// backUp takes the first free name of NAME~, NAME.~1~, NAME.~2~ and so on, as cp does.
func backUp(path string) (string, error) {
	for n, backup := 1, path+"~"; ; n, backup = n+1, fmt.Sprintf("%s.~%d~", path, n) {
		err := os.Link(path, backup)
		if err == nil {
			return backup, nil
		}
		if _, missing := files.Lstat(backup); missing != nil && !errors.Is(err, fs.ErrExist) { // the file system may have no links
			return backup, unix.Rename(path, backup)
		}
	}
}

// Wrote marks a local file as a result, and notes its name, width and height.
func (k *Keeper) Wrote(name string, pixels Pixels) {
	files.RefreshName(name)
	name, _ = files.Target(name) // Mark then fails
	files.Refresh(name)
	k.Marked(name, Result{*cmp.Or(files.Mark(name), new(files.Stamp)), pixels})
}

// Marked notes the name of a result that its writer has marked with files.Mark.
func (k *Keeper) Marked(name string, r Result) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.report(name)
	if r.Stamp != (files.Stamp{}) {
		k.History.add(name, r)
	}
}

// Settle ends the job. It returns the paths of the backups that stay, and an error for each file that was
// replaced without one.
func (k *Keeper) Settle() (backups []string, lost []*fs.PathError) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.History.save()
	for _, o := range k.protected {
		now, err := files.Stat(o.path)
		replaced, inBucket := k.replaced[o.path] // whose names may be stale
		switch {
		case o.failure != nil:
			if err == nil && local.VersionOf(now) != o.version && o.verdict != undecided {
				lost = append(lost, &fs.PathError{Path: o.path, Err: o.failure})
			}
		case replaced:
			backups = append(backups, o.keep())
		case inBucket && os.Rename(o.backup, o.path) == nil:
			_ = os.Remove(o.backup) // a rename leaves both names of a link
		case errors.Is(err, fs.ErrNotExist) && os.Rename(o.backup, o.path) == nil: // it was renamed, but not replaced
		case dropDuplicate(o.backup, o.path), dropDuplicate(o.backup, o.input):
		case o.verdict == undecided && haveOneSize(o.backup, o.path) && os.Remove(o.backup) == nil:
		default:
			backups = append(backups, o.keep())
		}
	}
	k.protected = nil
	slices.Sort(backups)
	return backups, lost
}

// dropDuplicate removes a backup if another name certainly has its content, and reports whether it has.
func dropDuplicate(backup, other string) bool {
	named, _ := files.Stat(other)
	own, err := files.Stat(backup)
	if err != nil {
		return false
	}
	// A cached name outlasts even Refresh if the server's clock is too coarse to show the folder's change.
	isStale := os.SameFile(own, named) && own.Sys().(*syscall.Stat_t).Nlink < 2
	return !isStale && local.SameContent(backup, other) && os.Remove(backup) == nil
}

// keep gives a backup its final name. Results that cannot be recognised share one, so that they do not fill the disk.
func (o original) keep() string {
	first := o.path + "~"
	if o.backup == first {
		return first
	}
	// Another job may have taken that name, and may have been killed or have given it up.
	_ = os.Link(o.backup, first)
	if dropDuplicate(o.backup, first) {
		return first
	}
	if newest := o.path + ".~newest~"; o.verdict != moved && os.Rename(o.backup, newest) == nil {
		return newest
	}
	return o.backup
}
