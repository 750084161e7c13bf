package storage

import (
	"context"
	"iter"
	"os"
	"path"
)

// Linker is an Object that may refer to others, as a VRT does to its sources, and the metadata of a Zarr to
// its chunks. No store's objects are Linkers by themselves, so an upload cannot lead to other files.
type Linker interface {
	// Link opens an object. Its name is absolute, or relative to the folder of this one. It is a Linker, too.
	Link(ctx context.Context, name string) (Object, error)
}

// Opener is the part of a Store that a Linker needs.
type Opener interface {
	Open(ctx context.Context, name string) (Object, error)
}

// Finder is a Store that describes objects without opening them.
type Finder interface {
	Describe(ctx context.Context, name string) (Info, error)
	// Find yields the objects at any depth below a folder, sorted. The folder's name is empty or ends with a slash.
	// takes chooses objects and folders by their last names. An error is the last value.
	Find(ctx context.Context, folder string, takes func(name string, folder bool) bool) iter.Seq2[Info, error]
}

// Beside returns the whole name of what an object links to.
func Beside(object, link string) string {
	if path.IsAbs(link) || IsAddress(link) {
		return link
	}
	folder, _ := path.Split(object)
	return folder + link // not cleaned, because ".." may follow a symbolic link
}

// Linked returns o, which has the given name in s, as a Linker.
func Linked(o Object, s Opener, name string) Object { return LinkedIn("", o, s, name) }

// LinkedIn is Linked for a job that began in the given working directory.
func LinkedIn(dir string, o Object, s Opener, name string) Object {
	if m, ok := o.(Mapper); ok {
		return mappedLinked{linked{o, s, name, dir}, m}
	}
	return linked{o, s, name, dir}
}

type mappedLinked struct {
	linked
	Mapper
}

type linked struct {
	Object
	store Opener
	name  string
	dir   string // "": that of this process
}

func (l linked) workingDir() string { return l.dir }

// Absolute returns the name for o's Link of a file whose name may be relative to the working directory.
func Absolute(o Object, name string) (string, error) {
	if l, ok := o.(interface{ workingDir() string }); ok && l.workingDir() != "" {
		return Beside(l.workingDir()+"/", name), nil
	} else if path.IsAbs(name) {
		return name, nil
	}
	dir, err := os.Getwd()
	return Beside(dir+"/", name), err
}

func (l linked) Link(ctx context.Context, name string) (Object, error) {
	name = Beside(l.name, name)
	o, err := l.store.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	return LinkedIn(l.dir, o, l.store, name), nil
}
