package sent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"unicode/utf8"

	"golang.org/x/sync/errgroup"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/readable"
	"halorun/launcher/memo"
)

// The limits of a Set. Its list must fit into one control message.
const (
	maxEntries = 20_000 // files and folders
	maxBytes   = 256 << 30
)

// ignored are the patterns of names that are left out of folders: other programs rewrite these files, and the last
// are Halorun's own drafts and journals.
var ignored = []string{"__pycache__", ".git", ".hg", ".svn", ".ipynb_checkpoints", ".nfs????????*", ".*.sw?", ".halorun-*", ".*.halorun-*"}

// scan is a walk through the paths of a Set.
type scan struct {
	*Set
	ctx    context.Context
	unsent map[identity]bool
	seen   map[string]bool
	infos  map[string]fs.FileInfo // of the Files, by path
	bytes  int64
}

type identity struct{ device, inode uint64 }

func identityOf(info fs.FileInfo) identity {
	st := info.Sys().(*syscall.Stat_t)
	return identity{uint64(st.Dev), st.Ino}
}

// Scan describes files and folders, whose paths begin at the working directory. It follows links. The files and
// folders in unsent are left out of folders, as is all that is neither a file nor a folder. code has the absolute
// paths of the job's Python files. Scan checks the limits before it reads any content.
func Scan(ctx context.Context, paths, unsent, code []string) (*Set, error) {
	named, err := platform.Abs(".")
	if err != nil {
		return nil, err
	}
	s := &scan{Set: &Set{Inode: inodeOf(named)}, ctx: ctx, unsent: make(map[identity]bool), seen: make(map[string]bool)}
	s.infos = make(map[string]fs.FileInfo)
	if s.Dir, err = filepath.EvalSymlinks(named); err != nil {
		return nil, err
	}
	absolute := func(path string) string {
		if path = platform.Clean(path); within(named, path) {
			path, _ = filepath.Rel(named, path) // both are absolute
		}
		if filepath.IsAbs(path) {
			return path
		}
		return filepath.Join(s.Dir, path)
	}
	for _, path := range slices.Concat(unsent, caches(), []string{memo.Folder()}) {
		if info, err := os.Stat(path); err == nil {
			s.unsent[identityOf(info)] = true
		}
	}
	for _, path := range code {
		s.Code = append(s.Code, absolute(path))
	}
	for _, path := range paths {
		if err := s.addRoot(path, absolute(path)); err != nil {
			return nil, err
		}
	}
	if len(s.Files) == 0 {
		return nil, fmt.Errorf("%s has no files to send", paths[0])
	}
	slices.SortStableFunc(s.Roots, func(a, b Root) int { return cmp.Compare(a.Path, b.Path) })
	s.Roots = slices.CompactFunc(s.Roots, func(a, b Root) bool { return a.Path == b.Path })
	slices.SortFunc(s.Files, byPath)
	return s.Set, s.sum()
}

func byPath(a, b File) int { return cmp.Compare(a.Path, b.Path) }

func (s *scan) addRoot(given, path string) error {
	info, err := files.Stat(given)
	if err != nil {
		return s.failed(path, err)
	}
	if !info.IsDir() && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is neither a file nor a folder", given)
	}
	s.Roots = append(s.Roots, Root{Path: path, Absolute: filepath.IsAbs(given)})
	return s.add(path, info, nil)
}

// add adds a file, or a folder with its content. above has the folders through which the walk has come.
func (s *scan) add(path string, info fs.FileInfo, above []identity) error {
	const remedy = "name only what the code needs, or put it on a file system that the hosts share"
	if s.seen[path] {
		return nil
	}
	s.seen[path] = true
	switch {
	case !utf8.ValidString(path):
		return fmt.Errorf("file names must be valid UTF-8: rename %q", s.name(path))
	case len(s.seen) > maxEntries:
		return fmt.Errorf("%s exceeds the limit of %d files and folders; %s", s.lastRoot(), maxEntries, remedy)
	case slices.Contains(above, identityOf(info)):
		return fmt.Errorf("%s is a link to a folder that contains it; remove the link, or name other paths", s.name(path))
	case info.IsDir():
		s.Folders = append(s.Folders, path)
		return s.addEntries(path, append(above, identityOf(info)))
	case info.Size() > maxBytes-s.bytes:
		return fmt.Errorf("%s exceeds the limit of %s for all files; %s", s.name(path), readable.Bytes(maxBytes), remedy)
	}
	s.bytes += info.Size()
	s.infos[path] = info
	s.Files = append(s.Files, File{Path: path, Size: info.Size(), Executable: info.Mode()&0o111 != 0, Stamp: stampOf(info)})
	return nil
}

func (s *scan) lastRoot() string { return s.name(s.Roots[len(s.Roots)-1].Path) }

// addEntries reads a folder in parts, since it may have millions of entries.
func (s *scan) addEntries(dir string, above []identity) error {
	folder, err := os.Open(dir)
	if err != nil {
		return s.failed(dir, err)
	}
	defer folder.Close()
	for s.ctx.Err() == nil {
		names, err := folder.Readdirnames(256)
		if err == io.EOF {
			return nil
		} else if err != nil {
			return s.failed(dir, err)
		}
		for _, name := range slices.DeleteFunc(names, isIgnored) {
			if err := s.addEntry(filepath.Join(dir, name), above); err != nil {
				return err
			}
		}
	}
	return context.Cause(s.ctx)
}

func (s *scan) addEntry(path string, above []identity) error {
	info, err := files.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist): // a broken link, such as an editor's lock
		return nil
	case err != nil:
		return s.failed(path, err)
	case s.unsent[identityOf(info)] || !info.IsDir() && !info.Mode().IsRegular():
		return nil
	}
	return s.add(path, info, above)
}

func isIgnored(name string) bool {
	return strings.IndexAny(name, "._") == 0 && slices.ContainsFunc(ignored, func(pattern string) bool {
		matches, _ := filepath.Match(pattern, name) // the patterns are valid
		return matches
	})
}

// failed returns an error of the file system with the name that the user knows.
func (s *Set) failed(path string, err error) error {
	return fmt.Errorf("%s: %w", s.name(path), cmp.Or(errors.Unwrap(err), err))
}

// sum sets the checksums. It reads only the files that have changed since a job sent their Root.
func (s *scan) sum() error {
	known := make(map[string]string) // checksums by stamp
	for _, r := range s.Roots {
		_ = json.Unmarshal(memo.Get("sums "+r.Path), &known) // a new Root has none
	}

	g, ctx := errgroup.WithContext(s.ctx)
	g.SetLimit(runtime.GOMAXPROCS(0))
	stamps := make(map[string]string) // by path
	for i, f := range s.Files {
		stamps[f.Path] = memo.Stamp(s.infos[f.Path])
		s.Files[i].Sum = known[stamps[f.Path]]
		if s.Files[i].Sum != "" {
			continue
		}
		g.Go(func() (err error) {
			if s.Files[i].Sum, err = sumOf(f.Path, f.Size, &meter{ctx: ctx}); err != nil {
				return s.failed(f.Path, err)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}

	for _, r := range s.Roots {
		sums, read := make(map[string]string), int64(0)
		for _, f := range s.filesOf(r.Path) {
			sums[stamps[f.Path]] = f.Sum
			if known[stamps[f.Path]] == "" {
				read += f.Size
			}
		}
		delete(sums, "")
		if read >= worthKeeping {
			text, _ := json.Marshal(sums)
			memo.Put("sums "+r.Path, text)
		}
	}
	return nil
}

// worthKeeping is how many bytes take longer to read than their checksums take to keep.
const worthKeeping = 1 << 20
