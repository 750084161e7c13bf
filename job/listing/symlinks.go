package listing

import (
	"io/fs"
	"os"
	"path/filepath"

	"halorun/internal/files"
	"halorun/internal/platform"
)

// folderLinks decides which symbolic links to folders a search follows.
type folderLinks struct {
	follow  bool
	output  string
	reached map[string]string // by the real path of a link: the path at which it was followed
	skipped map[string]bool
}

func (s Search) folderLinks(output string) folderLinks {
	return folderLinks{s.FollowLinks, output, make(map[string]string), make(map[string]bool)}
}

// follows reports whether the search enters a link, and counts it if not. Several paths may lead to
// one link. Only the first goes on, since their number can grow exponentially.
func (l folderLinks) follows(path string) bool {
	path, _ = platform.Abs(path)
	dir, _ := filepath.EvalSymlinks(filepath.Dir(path)) // it was just listed
	link := filepath.Join(dir, filepath.Base(path))

	first, known := l.reached[link]
	if !l.follow || (known && first != path) || files.IsWithin(path, l.output) || leadsBack(path) {
		l.skipped[path] = true
		return false
	}
	l.reached[link] = path
	return true
}

// leadsBack reports whether the target of a link contains one of the folders of its absolute path.
func leadsBack(link string) bool {
	for dir := link; dir != "/"; {
		if dir = filepath.Dir(dir); files.IsWithin(dir, link) {
			return true
		}
	}
	return false
}

// targetType returns the type of an entry, or of its target. A broken link counts as a regular file,
// so that it can be reported as missing.
func targetType(path string, e fs.DirEntry) fs.FileMode {
	if e.Type() != fs.ModeSymlink {
		return e.Type()
	}
	st, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return st.Mode().Type()
}
