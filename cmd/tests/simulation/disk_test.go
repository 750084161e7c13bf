package simulation

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// A host's disk is a real folder. The code of a killed process still runs to its end, and may tidy
// up. So a crash takes a snapshot, and the host gets that back before it is used again.

// snapshot has the files and folders of a disk, by path.
type snapshot map[string]file

type file struct {
	isFolder bool
	content  []byte
	modified time.Time
}

// readAll takes a snapshot of a folder, which may be missing.
func readAll(dir string) snapshot {
	all := make(snapshot)
	_ = filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			content, _ := os.ReadFile(path)
			all[path] = file{info.IsDir(), content, info.ModTime()}
		}
		return nil
	})
	return all
}

// restore makes a folder equal to its snapshot.
func (s snapshot) restore(dir string) error {
	err := os.RemoveAll(dir)
	for _, path := range slices.Sorted(maps.Keys(s)) {
		if f := s[path]; f.isFolder {
			err = errors.Join(err, os.Mkdir(path, 0o700))
		} else {
			err = errors.Join(err, os.WriteFile(path, f.content, 0o600), os.Chtimes(path, f.modified, f.modified))
		}
	}
	return err
}

// running is the cluster that gets the calls of syncFile.
var running atomic.Pointer[cluster]

// draftName matches a path that is or lies in a draft. Its group is the name of OUTPUT.
var draftName = regexp.MustCompile(`/\.([^/]+)\.halorun-[0-9a-f]{8}`)

// syncFile replaces fsync for drafts and ledgers.
func syncFile(f *os.File) error {
	if _, err := f.Stat(); err != nil {
		return err
	}
	path := f.Name()
	if rest, ok := strings.CutPrefix(path, realRoot); ok {
		path = root + rest
	}

	c := running.Load()
	c.mu.Lock()
	defer c.mu.Unlock()
	content, _ := os.ReadFile(path) // it may have been removed
	c.synced[path] = file{content: content}
	c.synced[draftName.ReplaceAllString(path, "/$1")] = file{content: content}
	return nil
}

// cutPower returns what a disk has after a power cut, as CrashClone does in Pebble. The caller holds c.mu.
func (c *cluster) cutPower(h *host, f *fault) snapshot {
	left := readAll(h.disk)
	for _, path := range slices.Sorted(maps.Keys(left)) {
		now, damage := left[path], ""
		before, wasSynced := c.synced[path]
		switch {
		case now.isFolder || bytes.Equal(now.content, before.content):
		case filepath.Base(path) == journalName: // syncFile does not see its syncs
		case strings.HasSuffix(path, ".seg"):
			damage = f.Ledgers
			c.reached(damagedLedger, damage != "")
		case draftName.MatchString(path), filepath.Dir(path) == c.out() && c.Kind != "folder":
			damage = f.Drafts
		}

		now.content = damaged(c.random, damage, before.content, now.content)
		left[path] = now
		if damage == lost && !wasSynced {
			delete(left, path)
		}
	}
	return left
}

// What a power cut does to the bytes of a file that were not synced. With "", they all reach the disk.
const (
	lost     = "lost"
	cutShort = "cut short"
	torn     = "torn" // the file has its new size, but some sectors have their old content or zeros
)

// sector is smaller than that of a disk, since the files are tiny.
const sector = 128

func damaged(r *rand.Rand, damage string, synced, written []byte) []byte {
	old := make([]byte, len(written))
	kept := copy(old, synced)
	switch damage {
	case lost:
		return synced
	case cutShort:
		end := r.IntN(len(written) + 1)
		copy(old, written[:end])
		return old[:max(end, kept)]
	case torn:
		oneIn := oneOf(r, 2, 6, 12)
		for at := 0; at < len(written); at += sector {
			if r.IntN(oneIn) > 0 {
				copy(old[at:], written[at:min(at+sector, len(written))])
			}
		}
		return old
	}
	return written
}

// boot gives a host what its crash has left, if it had one. The caller holds c.mu.
func (c *cluster) boot(h *host) {
	if h.crashed != nil {
		c.broken = errors.Join(c.broken, h.crashed.restore(h.disk))
		maps.Copy(c.synced, h.crashed)
	}
	h.down, h.crashed = false, nil
}
