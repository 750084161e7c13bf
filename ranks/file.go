package ranks

import (
	"cmp"
	"context"
	"errors"
	"os"

	"halorun/comm"
	"halorun/internal/files"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/head"
	"halorun/internal/storage/local"
	"halorun/internal/storage/web"
	"halorun/internal/worker"
	"halorun/ranks/sink"
)

// File describes how a rank opens an input or output.
type File struct {
	Name string `json:"name"` // for messages
	Path string `json:"path"` // used if FD is 0
	// FD is a file descriptor inherited on the head's host. It is 0 if there is none, and negative
	// if this process has not inherited it. The descriptor of an output is a stream.
	FD int `json:"fd"`
	// Store has the file; nil means the files of this host. The Path of an output is that of its draft.
	Store storage.Store `json:"-"`
	// Private says that only this process writes the output, whose draft may vanish with it.
	Private bool `json:"-"`
	// Links has the files of an input that refers to others. Without it, no reference is followed.
	Links *links.Set `json:"links,omitempty"`
	// With has the files of an input's partners: the further inputs that are read beside it.
	With links.Partners `json:"with,omitempty"`
}

const notInherited = -1

func (f File) store() storage.Store { return cmp.Or[storage.Store](f.Store, local.Store{}) }

// errNotInherited is the error of a member that cannot open an inherited file.
var errNotInherited = errors.New("it is open only on the host where Halorun was started")

// open opens the present version of the file for reading until ctx ends.
func (f File) open(ctx context.Context) (in storage.File, err error) {
	defer func() { storage.Pin(in.Object) }()
	switch {
	case f.FD > 0:
		return local.Read(ctx, os.NewFile(uintptr(f.FD), f.Name)), nil
	case f.FD < 0:
		return storage.File{}, errNotInherited
	case f.Links != nil:
		return f.Links.Open(ctx, f.store())
	}
	return storage.Open(ctx, f.store(), f.Path)
}

// draft returns an output as a sink needs it.
func (f File) draft() sink.File {
	d := sink.File{Name: f.Name, Store: f.store(), Path: f.Path, Stream: f.FD != 0, Private: f.Private}
	if d.Stream {
		d.Store = inherited{d.Store, f}
	}
	return d
}

// inherited is a store whose only draft is the stream of a File.
type inherited struct {
	storage.Store
	file File
}

func (i inherited) Write(context.Context, string) (storage.Writer, error) {
	if i.file.FD < 0 {
		return nil, errNotInherited
	}
	return local.Stream(os.NewFile(uintptr(i.file.FD), i.file.Name)), nil
}

// Sets returns the files of an input and of its partners.
func (f File) Sets() (all []*links.Set) {
	if f.Links != nil {
		all = append(all, f.Links)
	}
	for _, p := range f.With.Carried() {
		all = append(all, p.Files)
	}
	return all
}

// IsDiskFault reports whether another host might not have met an error, since it has other disks
// and mounts.
func IsDiskFault(err error) bool {
	ofHead := errors.As(err, new(*head.Error)) || errors.As(err, new(*links.ReadError))
	ofNetwork := errors.As(err, new(*comm.RankError)) || errors.As(err, new(*web.Error))
	ofFunction := errors.As(err, new(*worker.Error)) && !errors.As(err, new(*raster.InputError))
	return files.IsFault(err) && !ofHead && !ofNetwork && !ofFunction
}

// StoredBytes returns the size of all files of an input and its partners, given that of its root
// file.
func (f File) StoredBytes(root int64) (bytes int64) {
	if f.Links == nil {
		bytes = root
	}
	for _, set := range f.Sets() {
		bytes += set.Bytes
	}
	return bytes
}
