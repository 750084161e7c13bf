package storage

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"iter"
	"path"
	"strings"
	"sync/atomic"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/platform"
)

// Linker is an Object that may refer to others, as a VRT does to its sources, and the metadata of a Zarr to
// its chunks. No store's objects are Linkers by themselves, so an upload cannot lead to other files.
type Linker interface {
	// Link opens an object. Its name is absolute, or relative to the folder of this one. It is a Linker, too.
	Link(ctx context.Context, name string) (Object, error)
	// Expect opens an object in the background, and keeps it until a prefetch ends. Without one, it is kept while there
	// is room.
	Expect(ctx context.Context, e Expected, v *Prefetch)
}

// Opener is the part of a Store that a Linker needs.
type Opener interface {
	Open(ctx context.Context, name string) (Object, error)
}

// Finder is a Store that describes objects without opening them.
type Finder interface {
	Describe(ctx context.Context, name string) (Info, error)
	Walker
}

// Walker is the part of a Finder that lists.
type Walker interface {
	// Find yields the objects at any depth below a folder, sorted. The folder's name is empty or ends with a slash.
	// takes chooses objects and folders by their base names. It is also asked about broken symbolic links, which are
	// never yielded. An error is the last value.
	Find(ctx context.Context, folder string, takes func(name string, folder bool) bool) iter.Seq2[Info, error]
}

// BrokenLink is the error for a symbolic link whose target is missing. It counts as fs.ErrNotExist.
type BrokenLink struct{ Name string }

func (e BrokenLink) Error() string {
	return e.Name + " is a symbolic link whose target is missing; fetch the target, as with 'git annex get' or 'datalad get'"
}

func (e BrokenLink) Unwrap() error { return fs.ErrNotExist }

// Beside returns the whole name of what an object links to.
func Beside(object, link string) string {
	if IsAbs(link) {
		return link
	}
	folder, _ := path.Split(object)
	return folder + link // not cleaned, because ".." may follow a symbolic link
}

// Linked returns o, which has the given name in s, as a Linker.
func Linked(o Object, s Opener, name string) Object { return LinkedIn("", o, s, name) }

// LinkedIn returns an object whose links can be followed, for a job that began in the given working
// directory.
func LinkedIn(dir string, o Object, s Opener, name string) Object {
	return linked{Object: o, cache: &linkCache{store: s, name: name, root: o}, fault: new(atomic.Pointer[error]), name: name, dir: dir, root: true}.withMapper()
}

func (l linked) withMapper() Object {
	if m, ok := l.Object.(Mapper); ok {
		return mappedLinked{l, m}
	}
	return l
}

type mappedLinked struct {
	linked
	Mapper
}

type linked struct {
	Object
	cache *linkCache
	fault *atomic.Pointer[error] // the first one of any linked file
	root  bool                   // owns the cache
	name  string
	dir   string // "": that of this process
}

// Unwrap returns the object without its links.
func (l linked) Unwrap() Object { return l.Object }

func (l linked) workingDir() string { return l.dir }

// Absolute returns the name for o's Link of a file whose name may be relative to the working directory.
func Absolute(o Object, name string) (string, error) {
	if l, ok := o.(interface{ workingDir() string }); ok && l.workingDir() != "" {
		return Beside(l.workingDir()+"/", name), nil
	} else if path.IsAbs(name) {
		return name, nil
	}
	dir, err := platform.Abs(".")
	return Beside(dir+"/", name), err
}

func (l linked) resolve(link string) (string, error) {
	name, err := Resolve(l.name, link)
	if err != nil {
		return "", err
	}
	if IsWeb(name) {
		origin := Origin(Public(name))
		name = strings.ToLower(origin) + Public(name)[len(origin):]
	}
	return name, Admit(l.cache.store, link)
}

func (l linked) Link(ctx context.Context, link string) (_ Object, err error) {
	if l.name, err = l.resolve(link); err != nil {
		return nil, err
	}
	if l.Object, err = l.cache.open(ctx, l.name); err != nil {
		l.noteFault(err)
		return nil, err
	}
	l.root = false
	return l.withMapper(), nil
}

func (l linked) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	n, err := l.Object.ReadAt(ctx, at, bufs...)
	if err != nil && !l.root {
		l.noteFault(err)
	}
	return n, err
}

func (l linked) noteFault(err error) {
	if files.IsFault(err) && !IsAddress(l.name) {
		name := strings.TrimPrefix(l.name, Beside(l.cache.name, ""))
		l.fault.CompareAndSwap(nil, new(notice.IO.Errorf(l.name, "cannot read %s: %w", name, files.WithoutPath(err))))
	}
}

// Failure makes the root answer for the disks of all its files. A parser does without a file of
// metadata that it cannot read, and would then describe another image.
func (l linked) Failure() error {
	if fault := l.fault.Load(); fault != nil && l.root {
		return *fault
	}
	return Failure(l.Object)
}

func (l linked) Expect(ctx context.Context, e Expected, v *Prefetch) {
	var err error
	if e.Name, err = l.resolve(e.Name); err == nil && IsAddress(e.Name) { // Link reports the error
		l.cache.expect(ctx, e, v)
	}
}

// LinksIn yields the objects at any depth below a folder, as paths within it. The folder is
// absolute or relative to that of o, and has no final slash. takes chooses objects and folders by
// their base names. The error is errors.ErrUnsupported if o's files cannot be listed.
func LinksIn(ctx context.Context, o Object, folder string, takes func(name string, folder bool) bool) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		l, ok := o.(interface{ walker() (Walker, string) })
		if !ok {
			yield("", errors.ErrUnsupported)
			return
		}
		store, name := l.walker()
		whole, err := Resolve(name, strings.TrimPrefix(folder+"/", "/"))
		if err != nil || store == nil || IsWeb(whole) {
			yield("", cmp.Or(err, errors.ErrUnsupported))
			return
		}
		for info, err := range store.Find(ctx, whole, takes) {
			if !yield(strings.TrimPrefix(info.Name, whole), err) {
				return
			}
		}
	}
}

// Bundler is an Opener that knows which files belong to an image.
type Bundler interface {
	// FilesOf returns the further files of an image, unless they are certain to be on this host's
	// disks. bytes is the size of all its files, or 0 if that is unknown.
	FilesOf(image string) (names []string, bytes int64)
}

// FilesOf asks the Bundler through which o opens its links, if there is one.
func FilesOf(o Object, image string) (names []string, bytes int64) {
	if b, ok := unwrap[Bundler](o); ok {
		return b.FilesOf(image)
	}
	return nil, 0
}

func (l linked) FilesOf(image string) ([]string, int64) {
	if b, ok := l.cache.store.(Bundler); ok {
		return b.FilesOf(image)
	}
	return nil, 0
}

// walker returns the object's store if that can list, and its name.
func (l linked) walker() (Walker, string) {
	w, _ := l.cache.store.(Walker)
	return w, l.name
}

func (l linked) Close() error {
	if l.root {
		l.cache.close()
	}
	return l.Object.Close()
}

// Lend returns an object whose Close does nothing.
func Lend(o Object) Object { return borrowed{o, func() {}} }

type borrowed struct {
	Object
	release func()
}

func (l borrowed) Unwrap() Object { return l.Object }

func (l borrowed) Close() error {
	l.release()
	return nil
}
