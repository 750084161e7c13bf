package sent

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

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/pythonenv"
	"halorun/internal/sleep"
)

// The archive of a Python environment travels as one of the Files. Each host then unpacks it into a
// folder that never moves, since conda writes that path into its programs:
//
//	sent/python/SHA-256-123/    the environment
//	sent/python/SHA-256         a link to it, made when it is complete
//	sent/job-456/python         a link to it, which prevents pruning
//
// With local packages, a job gets a second environment. It has their files, and hard links to those of the first.
const (
	pythonName = "python"
	// keptEnvironments is how many stay that no job uses.
	keptEnvironments = 3
	// finishTime limits the steps that show no progress.
	finishTime = 15 * time.Minute
)

// WithEnvironment returns a Set that also has the archives of a Python environment. s may be nil.
func (s *Set) WithEnvironment(archives ...File) *Set {
	dir := filepath.Dir(archives[0].Path)
	with := *cmp.Or(s, &Set{Dir: dir, Inode: inodeOf(dir)})
	with.Environment = archives
	for _, archive := range archives {
		if len(with.filesOf(archive.Path)) == 0 {
			with.Files = slices.SortedFunc(slices.Values(append(with.Files, archive)), byPath)
		}
	}
	return &with
}

// ScanEnvironment describes an archive on the head.
func ScanEnvironment(ctx context.Context, path string) (File, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return File{}, fmt.Errorf("%s is a folder; name its pyproject.toml, or make an archive of it with conda-pack or venv-pack", path)
	}
	s, err := Scan(ctx, []string{path}, nil, nil)
	if err != nil {
		return File{}, err
	}
	return s.Files[0], nil
}

// UseEnvironment unpacks archives on the head, for the interpreters that this process starts.
func UseEnvironment(ctx context.Context, archives []File) (release func(), err error) {
	c := NewCopy(ctx, &Set{Environment: archives})
	if err := c.Unpack(); err != nil {
		c.Close()
		return nil, err
	}
	return c.Close, os.Setenv(pythonenv.PrefixVariable, c.prefix)
}

// Unpack gives a complete Copy its Environment, from the cache if possible.
func (c *Copy) Unpack() (err error) {
	if c.folder == nil {
		if c.folder, err = newJobFolder(); err != nil {
			return err
		}
	}
	name := filepath.Join(c.folder.cache, pythonName, c.Environment[0].Sum)
	unpack := func() error {
		err := c.unpackOnce(name, c.Environment[:1], "")
		if err != nil || len(c.Environment) == 1 {
			return err
		}
		return c.unpackOnce(filepath.Join(filepath.Dir(name), sumOfAll((&Set{Dir: "/"}).byName(c.Environment))), c.Environment[1:], name)
	}
	err = unpack()
	if files.IsFull(err) {
		prune(c.folder.cache, 0, time.Now())
		err = unpack()
	}
	if err == nil {
		err = pythonenv.Check(c.meter.ctx, c.prefix)
	}

	if errno, ok := errors.AsType[unix.Errno](err); ok {
		err = fmt.Errorf("cannot unpack it into %s: %w; %s", filepath.Dir(name), errno, storeRemedy)
	}
	if err != nil {
		return notice.Errorf("option python-env %s: %w", filepath.Base(c.Environment[0].Path), cmp.Or(context.Cause(c.meter.ctx), err))
	}
	return nil
}

// unpackOnce unpacks the environment unless the link with the given name leads to it. Other jobs,
// and hosts that share the cache, wait for the first one. Without locks they all unpack it, and one
// folder gets the name. base names the environment that the archives extend, or is "".
func (c *Copy) unpackOnce(name string, archives []File, base string) error {
	if c.take(name) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	lock, err := os.Create(filepath.Join(filepath.Dir(name), lockName))
	if err != nil {
		return err
	}
	defer platform.Unlock(lock)
	c.whileBusy(func(ctx context.Context) {
		for errors.Is(platform.Lock(lock), platform.ErrLocked) && sleep.For(ctx, time.Second/4) {
		}
	})
	if c.take(name) {
		return nil
	}

	_ = os.Remove(name) // it may be a broken link
	prefix, err := os.MkdirTemp(filepath.Dir(name), filepath.Base(name)+"-")
	if err != nil {
		return err
	}
	if err = c.use(prefix); err == nil {
		err = c.unpackAt(prefix, archives, base)
	}
	if err != nil {
		c.whileBusy(func(context.Context) { _ = os.RemoveAll(prefix) }) // a later job removes the rest
		return err
	}
	_ = os.Symlink(filepath.Base(prefix), name) // another host may have been quicker
	return nil
}

// take uses the environment to which a link leads, and reports whether there is one.
func (c *Copy) take(name string) bool {
	folder, err := os.Readlink(name)
	if err != nil || c.use(filepath.Join(filepath.Dir(name), folder)) != nil {
		return false
	}
	_, err = os.Stat(name + "/bin/python") // only now is it safe from pruning
	return err == nil
}

// use makes a folder the environment of this job.
func (c *Copy) use(prefix string) error {
	link, now := filepath.Join(c.folder.path, pythonName), time.Now()
	_ = os.Remove(link) // of an earlier try
	c.prefix = prefix
	return cmp.Or(os.Symlink(prefix, link), os.Chtimes(prefix, now, now))
}

func (c *Copy) extract(f File, prefix string) error {
	archive, err := os.Open(c.root + f.Path)
	if err != nil {
		return err
	}
	defer archive.Close()
	err = pythonenv.Unpack(io.NewSectionReader(metered{archive, &c.meter}, 0, f.Size), prefix)
	if err == nil && c.root == "" && !f.isInPlace() {
		return changedError(f)
	}
	return err
}

func (c *Copy) unpackAt(prefix string, archives []File, base string) (err error) {
	for _, f := range archives {
		if err := c.extract(f, prefix); err != nil {
			return err
		}
	}

	c.whileBusy(func(ctx context.Context) {
		if base != "" { // pruning removes this link first, so no file can be missed without an error
			err = pythonenv.Link(base, prefix)
		}
		if err = cmp.Or(err, pythonenv.Finish(ctx, prefix)); err == nil {
			err = platform.SyncTreeSince(prefix, c.folder.lock) // a power cut must not leave the name with empty files
		}
	})
	return err
}

// whileBusy counts work that shows no progress as progress, for up to finishTime.
func (c *Copy) whileBusy(work func(context.Context)) {
	ctx, cancel := context.WithTimeout(c.meter.ctx, finishTime)
	defer cancel()
	go func() {
		for sleep.For(ctx, time.Second) {
			c.meter.count.Add(1)
		}
	}()
	work(ctx)
}

// metered counts what is read of a file.
type metered struct {
	file  *os.File
	meter *meter
}

func (m metered) ReadAt(b []byte, at int64) (int, error) {
	n, err := m.file.ReadAt(b, at)
	_, stopped := m.meter.Write(b[:n])
	return n, cmp.Or(stopped, err)
}

// pruneEnvironments removes the environments that no job uses, except for some that are complete
// and were used last.
func pruneEnvironments(cache string, kept int, now time.Time) {
	used := make(map[string]bool)
	jobs, _ := os.ReadDir(cache)
	for _, job := range jobs {
		if strings.HasPrefix(job.Name(), jobPrefix) {
			prefix, _ := os.Readlink(filepath.Join(cache, job.Name(), pythonName))
			used[filepath.Base(prefix)] = true
		}
	}

	dir := filepath.Join(cache, pythonName)
	entries, _ := os.ReadDir(dir)
	var unused []fs.FileInfo
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.IsDir() && !used[e.Name()] {
			unused = append(unused, info)
		}
	}
	slices.SortFunc(unused, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })

	for _, info := range unused {
		sum, _, _ := strings.Cut(info.Name(), "-")
		named, _ := os.Readlink(filepath.Join(dir, sum))
		complete := named == info.Name()
		current, err := files.Stat(filepath.Join(dir, info.Name())) // a job may have taken it meanwhile
		if err != nil {
			continue
		}
		if idle := now.Sub(current.ModTime()); idle < 10*time.Second || (complete && kept > 0 && idle < keptTime) {
			kept--
			continue
		}
		if !complete || os.Remove(filepath.Join(dir, sum)) == nil {
			_ = os.RemoveAll(filepath.Join(dir, info.Name()))
		}
	}
}
