package jobs

import (
	"encoding/hex"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/storage/local"
)

// A head that loses its power may take the only record of a job with it. So the names of drafts and checkpoints
// have the job's Mark, by which the next attempt finds them.

// Mark stands for what a job computes, and for its OUTPUT.
type Mark string

// Mark returns the mark of the job.
func (j *Job) Mark() Mark { return Mark(fmt.Sprintf("%x", files.ID(j.Ledger, j.Output))) }

// Sign replaces the second half of an ID by a checksum of the first half and the mark.
func (m Mark) Sign(id string) string {
	sum := files.ID(m, id[:4])
	return id[:4] + hex.EncodeToString(sum[:2])
}

// Orphans are drafts and folders of checkpoints without a record, each with the time of its last change.
type Orphans map[string]time.Time

// Drafts returns the files and folders whose path is a prefix and a signed ID.
func (m Mark) Drafts(prefix string) Orphans {
	dir, start := filepath.Split(prefix)
	return orphansIn(dir, func(name string) bool {
		id, ok := strings.CutPrefix(name, start)
		return ok && isID(id) && m.Sign(id) == id
	})
}

// Checkpoints returns this host's folders with the mark, except that of the job own.
func (m Mark) Checkpoints(own string) Orphans {
	if m == "" {
		return nil
	}
	return orphansIn(HostRoot(), func(id string) bool {
		entries, _ := os.ReadDir(filepath.Join(HostRoot(), id))
		has := func(part string) bool {
			return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.Contains(e.Name(), part) })
		}
		return isID(id) && id != own && has(string(m)) && !has(file)
	})
}

func orphansIn(dir string, is func(name string) bool) Orphans {
	found := make(Orphans)
	dir, _ = platform.Abs(dir)
	entries, _ := os.ReadDir(dir) // what cannot be listed stays
	for _, e := range entries {
		if path := filepath.Join(dir, e.Name()); is(e.Name()) {
			found[path] = lastChange(path)
		}
	}
	return found
}

// lastChange returns the latest time of a file, or of a folder and all that is in it.
func lastChange(path string) (last time.Time) {
	_ = filepath.WalkDir(path, func(path string, _ fs.DirEntry, _ error) error {
		info, err := files.Lstat(path)
		if err == nil && info.ModTime().After(last) {
			last = info.ModTime()
		}
		return nil
	})
	return last
}

// Remove is for the end of a successful job. It spares what has changed meanwhile, since its head lives.
func (o Orphans) Remove() {
	for path, last := range o {
		switch {
		case !lastChange(path).Equal(last):
		case isID(filepath.Base(path)):
			_ = Sweep(path) // otherwise it goes by age
		default:
			local.Discard(path)
		}
	}
}
