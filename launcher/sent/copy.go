package sent

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"halorun/internal/pythonenv"
)

// Copy has the files of one job on one host. Prepare comes first, then Receive until nothing lacks. Only Progress
// may be called during those.
type Copy struct {
	*Set
	meter   meter
	folder  *jobFolder // nil until one is needed
	root    string     // precedes the head's absolute paths on this host; "" in place
	named   string     // the folder in which ranks find each Root by its name
	prefix  string     // the unpacked Environment, or ""
	lacking []int      // indexes of Files
}

// meter counts bytes. Writing to it fails when its context has ended.
type meter struct {
	ctx   context.Context
	count atomic.Int64
}

func (m *meter) Write(b []byte) (int, error) {
	m.count.Add(int64(len(b)))
	return len(b), context.Cause(m.ctx)
}

// step counts work on a file.
func (m *meter) step() error {
	_, err := m.Write([]byte{0})
	return err
}

// NewCopy returns a Copy whose work ends with ctx.
func NewCopy(ctx context.Context, s *Set) *Copy { return &Copy{Set: s, meter: meter{ctx: ctx}} }

// Progress returns a number that grows while Prepare or Receive advance.
func (c *Copy) Progress() int64 { return c.meter.count.Load() }

// Env returns the variables of the processes that use the files.
func (c *Copy) Env() []string {
	var env []string
	if c.prefix != "" {
		env = append(env, pythonenv.PrefixVariable+"="+c.prefix)
	}
	if len(c.Roots) > 0 {
		env = append(env, RootVariable+"="+c.root, FolderVariable+"="+c.named)
	}
	if c.Python != "" {
		env = append(env, pythonenv.SentVariable+"="+c.root+c.Python)
	}
	return env
}

// Close removes all but the cached content.
func (c *Copy) Close() {
	if c.folder != nil {
		c.folder.remove()
	}
}

// Prepare finds out which files this host must receive. If the host sees the head's own files, it
// uses them in place. Otherwise Prepare creates the job's tree, and links the cached files into it.
// head says that this host is the head, which has scanned the files.
func (c *Copy) Prepare(head bool) (err error) {
	inPlace := head || inodeOf(c.Dir) == c.Inode && !slices.ContainsFunc(c.Files, func(f File) bool {
		return c.meter.step() != nil || !f.isInPlace()
	})
	allInside := !slices.ContainsFunc(c.Roots, func(r Root) bool { return !within(c.Dir, r.Path) })
	if c.named = c.Dir; inPlace && allInside {
		return nil
	}
	if c.folder, err = newJobFolder(); err != nil {
		return err
	}
	if !inPlace {
		c.root = filepath.Join(c.folder.path, "root")
		if err := c.makeTree(); err != nil {
			return storeError(err)
		}
		for i := range c.Files {
			c.lacking = append(c.lacking, i)
		}
	}
	if c.named = c.root + c.Dir; !allInside {
		c.named = filepath.Join(c.folder.path, "named")
		if err := c.linkRoots(); err != nil {
			return storeError(err)
		}
	}
	if err := c.takeCached(); err != nil {
		return err
	}
	return c.folder.evict(c.Lacks())
}

// maxOwnEntries limits the links to a host's own files, in each folder.
const maxOwnEntries = 10_000

// makeTree creates the folders of the job's tree. The working directory and the folders of the code
// also get symbolic links to this host's own files, unless a sent file has the same name. So the
// code finds those files as it would without option send. A sent folder gets no such links.
func (c *Copy) makeTree() error {
	taken, folders := make(map[string]bool), []string{c.Dir}
	for _, path := range c.Code {
		taken[path], folders = true, append(folders, filepath.Dir(path))
	}
	open := slices.Clone(folders)
	for _, r := range c.Roots {
		taken[r.Path], folders = true, append(folders, filepath.Dir(r.Path))
	}
	for _, archive := range c.Environment {
		taken[archive.Path], folders = true, append(folders, filepath.Dir(archive.Path))
	}
	for _, dir := range slices.Concat(folders, c.Folders) {
		if err := os.MkdirAll(c.root+dir, 0o700); err != nil {
			return err
		}
		if err := c.meter.step(); err != nil {
			return err
		}
	}
	for _, dir := range folders {
		for ; dir != c.Dir && within(c.Dir, dir); dir = filepath.Dir(dir) {
			open = append(open, dir)
		}
	}
	slices.Sort(open)
	for _, dir := range slices.Compact(open) {
		if !slices.Contains(c.Folders, dir) {
			c.linkOwn(dir, taken)
		}
	}
	return nil
}

// linkOwn links this host's entries of a folder into the tree, except those that are taken or exist there.
func (c *Copy) linkOwn(dir string, taken map[string]bool) {
	own, err := os.Open(dir)
	if err != nil {
		return
	}
	defer own.Close()
	names, _ := own.Readdirnames(maxOwnEntries)
	for _, name := range names {
		// Python might take stale code from __pycache__.
		if path := filepath.Join(dir, name); !taken[path] && name != "__pycache__" && c.meter.step() == nil {
			_ = os.Symlink(path, c.root+path) // the code reports what it misses
		}
	}
}

// linkRoots fills the folder of FolderVariable. A last name that is ambiguous gets no link.
func (c *Copy) linkRoots() error {
	targets := make(map[string][]string) // by the name in the folder
	for _, r := range c.Roots {
		if !within(c.Dir, r.Path) {
			targets[filepath.Base(r.Path)] = append(targets[filepath.Base(r.Path)], r.Path)
		}
	}
	for _, f := range c.filesOf(c.Dir) {
		first := f.Path
		for filepath.Dir(first) != c.Dir {
			first = filepath.Dir(first)
		}
		targets[filepath.Base(first)] = []string{first}
	}
	if err := os.Mkdir(c.named, 0o700); err != nil {
		return err
	}
	for name, paths := range targets {
		if len(paths) > 1 {
			continue
		}
		if err := os.Symlink(c.root+paths[0], filepath.Join(c.named, name)); err != nil {
			return err
		}
	}
	return nil
}

// Notice returns a text if this host has something else at a path that the user has named absolutely, and
// that the code may therefore open. Otherwise it returns "".
func (c *Copy) Notice() string {
	differs := func(f File) bool { return !f.isInPlace() && !f.isAt(f.Path, &c.meter) }
	for _, r := range c.Roots {
		if !r.Absolute || c.root == "" {
			continue
		}
		if _, err := os.Stat(r.Path); err == nil && slices.ContainsFunc(c.filesOf(r.Path), differs) {
			return fmt.Sprintf("its own %s differs from the sent one, which the code finds by a relative path or in $%s", r.Path, FolderVariable)
		}
	}
	return ""
}

// Complete reports whether no file lacks.
func (c *Copy) Complete() bool { return len(c.lacking) == 0 }

// Lacks returns how many bytes this host must receive.
func (c *Copy) Lacks() (bytes int64) {
	for _, i := range c.wanted() {
		bytes += c.Files[i].Size
	}
	return bytes
}

// wanted returns one lacking file for each content.
func (c *Copy) wanted() []int {
	seen := make(map[string]bool)
	return slices.DeleteFunc(slices.Clone(c.lacking), func(i int) bool {
		key := c.Files[i].key()
		again := seen[key]
		seen[key] = true
		return again
	})
}

// A file of more than smallFile bytes is synced, and then gets the time storedTime, which any write changes. So later
// jobs need not read it. Smaller files are summed again, which costs less than syncing them.
const smallFile = 4 << 20

var storedTime = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)

func (f File) mode() fs.FileMode {
	if f.Executable {
		return 0o500
	}
	return 0o400
}

// takeCached links the lacking files that the cache has, which other jobs and hosts may fill at any time.
func (c *Copy) takeCached() error {
	c.lacking = slices.DeleteFunc(c.lacking, func(i int) bool {
		f := c.Files[i]
		cached, path := filepath.Join(c.folder.cache, f.key()), c.root+f.Path
		if c.meter.step() != nil || os.Link(cached, path) != nil { // the link comes first, since it prevents pruning
			return false
		}
		if c.isIntact(f, path) {
			return true
		}
		_, _ = os.Remove(path), os.Remove(cached) // receiving replaces what stays
		return false
	})
	return context.Cause(c.meter.ctx)
}

func (c *Copy) isIntact(f File, path string) bool {
	info, err := os.Lstat(path)
	switch {
	case err != nil || info.Size() != f.Size || info.Mode() != f.mode():
		return false
	case f.Size > smallFile:
		return info.ModTime().Equal(storedTime)
	}
	return f.isAt(path, &c.meter)
}
