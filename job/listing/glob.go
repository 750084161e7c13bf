package listing

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/storage/local"
)

// IsGlob reports whether a name is a glob pattern.
func IsGlob(name string) bool { return strings.ContainsAny(name, `*?[`) }

// Glob calls find for each file that a pattern matches, sorted by path, as a shell does. It matches
// hidden files only if the pattern contains their dot. Between slashes, ** matches any number of
// folders; at the end it matches all files below a folder. It follows symbolic links as
// Walk does, and it omits the folder skip. Names are relative to the last folder before the first
// wildcard. Brackets also match themselves, since folders have names such as [2024]. It calls
// unreadable as Walk does, unless there are no matches. It leaves out cameras' raw files and,
// if the pattern ends in *, what is no image, and returns them.
func (s Search) Glob(ctx context.Context, pattern, skip string, find Find, unreadable func(path string, err error) error) (left Omitted, err error) {
	left = Omitted{search: s, links: s.folderLinks(skip)}
	g := &glob{skips: sameFolderAs(skip), links: left.links, exclude: s.Exclude,
		found: make(map[string]bool), closed: make(map[string]error)}
	parts := strings.Split(platform.Clean(pattern), "/")
	plain := 0 // how many parts come before the first wildcard
	for plain < len(parts)-1 && (!IsGlob(parts[plain]) || !strings.ContainsAny(parts[plain], "*?") && exists(strings.Join(parts[:plain+1], "/"))) {
		plain++
	}
	for _, p := range parts[plain:] {
		if _, err := filepath.Match(p, ""); err != nil {
			return left, fmt.Errorf("invalid pattern %q: %w", pattern, err)
		}
	}
	base := strings.Join(parts[:plain], "/")
	if plain > 0 {
		base += "/" // the base may be the root folder
	}
	if at := strings.IndexAny(pattern, "*?["); at >= 0 && strings.Contains(pattern[at:], "/../") {
		g.expand("", strings.Split(pattern, "/")) // the wildcard may match a link, so Clean cannot know the folder
	} else {
		g.expand(base, parts[plain:])
	}
	for _, p := range g.hidden {
		left.noteUpdates(p, strings.TrimPrefix(p, base))
	}
	for _, dir := range slices.Sorted(maps.Keys(g.closed)) {
		if s.Exclude.Has(dir, strings.TrimPrefix(dir, base)) {
			continue
		}
		if len(g.paths) == 0 {
			return left, g.closed[dir]
		}
		if err := unreadable(dir, g.closed[dir]); err != nil {
			return left, err
		}
	}
	for _, p := range slices.Sorted(slices.Values(g.paths)) {
		name := strings.TrimPrefix(p, base)
		if !filepath.IsLocal(name) { // ".." after a link has left the base
			name = filepath.Base(p)
		}
		if s.Exclude.Has(p, name) {
			continue
		}
		if !isMatchedImage(p, pattern) && local.ZarrRoot(p) == "" && !left.takesFile(ctx, p) {
			continue
		}
		if err := find(p, name); err != nil {
			return left, err
		}
	}
	return left, nil
}

// isMatchedImage reports whether a pattern makes a file that it matches an image. So it does for files with
// only samples, such as .npy, which are not taken from folders.
func isMatchedImage(name, pattern string) bool {
	if raster.ByExtension(name).Scan {
		return !strings.HasSuffix(pattern, "*") || strings.Contains(strings.ToLower(filepath.Base(pattern)), ".nii")
	}
	_, err := raster.FormatOf(name)
	return !raster.IsCameraRawName(name) && (err == nil && !raster.ByExtension(name).Links() || !strings.HasSuffix(pattern, "*"))
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// glob is the state of the expansion of one pattern.
type glob struct {
	skips   func(string, fs.FileInfo) bool
	links   folderLinks
	exclude Exclusions
	paths   []string
	hidden  []string // that ** has passed over
	found   map[string]bool

	closed map[string]error // folders that may not be read
}

// expand finds the matches of the pattern's parts in dir, which is empty or ends in a slash.
func (g *glob) expand(dir string, parts []string) {
	part, rest := parts[0], parts[1:]
	switch {
	case part == "**" && len(rest) > 0 && rest[0] == "**":
		g.expand(dir, rest)
	case part == "**":
		g.expandDeep(dir, rest)
	case strings.ContainsAny(part, `*?[\`):
		for _, e := range g.list(dir) {
			if matches(part, e.Name()) && (!isHidden(e.Name()) || isHidden(part)) {
				g.take(dir+e.Name(), rest)
			}
		}
	default:
		g.take(dir+part, rest)
	}
}

// matches reports whether a part of a pattern matches a name.
func matches(part, name string) bool {
	if ok, _ := filepath.Match(part, name); ok {
		return true
	}
	if !strings.Contains(part, "[") || strings.Contains(part, `\`) {
		return false
	}
	ok, _ := filepath.Match(strings.ReplaceAll(part, "[", `\[`), name)
	return ok
}

// expandDeep expands ** and the parts after it, in dir and all folders below it.
func (g *glob) expandDeep(dir string, rest []string) {
	if len(rest) > 0 {
		g.expand(dir, rest)
	}
	for _, e := range g.list(dir) {
		switch {
		case isHidden(e.Name()):
			g.hidden = append(g.hidden, dir+e.Name())
		case g.exclude.Has(dir+e.Name(), e.Name()):
		case targetType(dir+e.Name(), e).IsDir() && local.ZarrRoot(dir+e.Name()) == "":
			if st, _ := e.Info(); !g.skips(dir+e.Name(), st) && (e.IsDir() || g.links.follows(dir+e.Name())) {
				g.expandDeep(dir+e.Name()+"/", rest)
			}
		case len(rest) == 0:
			g.take(dir+e.Name(), nil)
		}
	}
}

// take continues with the rest of the pattern at path. If there is no rest, it adds path if that is
// a regular file or a Zarr folder.
func (g *glob) take(path string, rest []string) {
	if len(rest) > 0 {
		g.expand(path+"/", rest)
		return
	}
	st, err := os.Stat(path)
	if path = platform.Clean(path); err == nil && !g.found[path] && (st.Mode().IsRegular() || g.isZarr(path, st)) {
		g.found[path] = true
		g.paths = append(g.paths, path)
	}
}

func (g *glob) isZarr(path string, st fs.FileInfo) bool {
	return local.ZarrRoot(path) != "" && !g.skips(path, st)
}

// list returns the entries of a folder. The folder may be missing, if only others have the subfolder
// that the pattern names.
func (g *glob) list(dir string) []fs.DirEntry {
	dir = platform.Clean(dir)
	all, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrPermission) && !slices.Contains(systemFolders, filepath.Base(dir)) {
		g.closed[dir] = err
	}
	return all
}

// Covers reports whether a path matches a pattern, or lies in a folder that does.
func Covers(pattern, path string) bool {
	return covers(strings.Split(strings.TrimRight(pattern, "/"), "/"), strings.Split(path, "/"))
}

func covers(parts, names []string) bool {
	switch {
	case len(parts) == 0 || len(names) == 0:
		return len(parts) == 0
	case parts[0] == "**":
		return covers(parts[1:], names) || covers(parts, names[1:])
	}
	return (parts[0] == names[0] || matches(parts[0], names[0])) && covers(parts[1:], names[1:])
}

func isHidden(name string) bool { return strings.HasPrefix(name, ".") }
