package storage

import (
	"context"
	"path"
)

// Linker is an Object that may refer to others, as a VRT does to its sources, and the metadata of a Zarr to
// its chunks. No store's objects are Linkers by themselves, so an upload cannot lead to other files.
type Linker interface {
	// Link opens an object. Its name is absolute, or relative to the folder of this one. It is a Linker, too.
	Link(ctx context.Context, name string) (Object, error)
}

// Linked returns o, which has the given name in s, as a Linker.
func Linked(o Object, s Store, name string) Object {
	if m, ok := o.(Mapper); ok {
		return mappedLinked{linked{o, s, name}, m}
	}
	return linked{o, s, name}
}

type mappedLinked struct {
	linked
	Mapper
}

type linked struct {
	Object
	store Store
	name  string
}

func (l linked) Link(ctx context.Context, name string) (Object, error) {
	if !path.IsAbs(name) {
		folder, _ := path.Split(l.name)
		name = folder + name // not cleaned, because ".." may follow a symbolic link
	}
	o, err := l.store.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	return Linked(o, l.store, name), nil
}
