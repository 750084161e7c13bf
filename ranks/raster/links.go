package raster

import (
	"errors"

	"halorun/ranks/storage"
)

var errNoLinks = errors.New("it refers to other files, which are read only for the INPUT of a command; convert it with 'halorun run' first")

// link opens a file to which the picture refers; see storage.Linker. The caller must close it.
func (o Options) link(name string) (storage.File, error) {
	l, ok := o.file.Object.(storage.Linker)
	if !ok {
		return storage.File{}, errNoLinks
	}
	linked, err := l.Link(o.file.Context, name)
	return storage.File{Context: o.file.Context, Object: linked}, err
}
