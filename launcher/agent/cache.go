package agent

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// keptPrograms is how many programs stay in a host's cache folder.
const keptPrograms = 4

// tidyCache marks the running program as used, if it was sent here, and removes the least recently
// used programs. A running program survives the removal of its file.
func tidyCache(program string) {
	own := filepath.Dir(program)
	cache := filepath.Dir(own)
	if !isSum(filepath.Base(own)) || filepath.Base(cache) != "halorun" {
		return
	}
	now := time.Now()
	_ = os.Chtimes(own, now, now)
	entries, err := os.ReadDir(cache)
	if err != nil {
		return
	}
	type used struct {
		path string
		at   time.Time
	}
	var all []used
	for _, e := range entries {
		info, err := e.Info()
		if err != nil || !e.IsDir() || !isSum(e.Name()) {
			continue
		}
		all = append(all, used{filepath.Join(cache, e.Name()), info.ModTime()})
		removeHalfSent(filepath.Join(cache, e.Name()), now)
	}
	slices.SortFunc(all, func(a, b used) int { return b.at.Compare(a.at) })
	for _, u := range all[min(keptPrograms, len(all)):] {
		if u.path != own {
			_ = os.RemoveAll(u.path)
		}
	}
}

// removeHalfSent removes the remains of programs whose transfer was interrupted.
func removeHalfSent(dir string, now time.Time) {
	left, _ := filepath.Glob(filepath.Join(dir, ".new.*"))
	for _, path := range left {
		if st, err := os.Lstat(path); err == nil && now.Sub(st.ModTime()) > time.Hour {
			_ = os.Remove(path)
		}
	}
}

// isSum reports whether name is a SHA-256 in hex, as the folders of programs are called.
func isSum(name string) bool {
	return len(name) == 64 && strings.Trim(name, "0123456789abcdef") == ""
}
