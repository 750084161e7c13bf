package source

import (
	"cmp"
	"context"
	"errors"

	"halorun/internal/metadata"
	"halorun/internal/samples"
	"halorun/internal/storage"
)

// File is the file that has the samples of a plane, or that refers to them.
type File struct {
	storage.File
	Size          int64
	Format, Codec string // the names of the format and of the code that reads it
	Listed        string // its name for messages if it is one of a list of files, and otherwise ""
	Links         bool   // the samples lie in other files
	Explains      bool   // the codec's errors already say that the file is damaged
}

// Open checks the header that a format has parsed, and returns its source.
func (f File) Open(h *Header, o Request) (Source, error) {
	h.File = f
	h.Format, h.Codec = f.Format, f.Codec
	if h.Meta.MarksLabels() && h.Stored.Bands == 1 && !h.Stored.Type.IsFloat() {
		h.Meta, h.Kind = h.Meta.WithoutLabelMark(), metadata.Labels
	}
	h.Read(h.Stored.Bands)
	h.setRoles()

	if o.NoPalette && h.Stored.Bands == 1 {
		o.Bands = []int{1}
	}
	if o.HiddenAsNaN && h.Stored.HasAlpha() && o.Nodata == samples.Transparent {
		o.Policy.Use = samples.ToFloats
	}
	if o.MaskAsNodata && h.Stored.Masked && o.Heeds() {
		o.Nodata = cmp.Or(o.Nodata, samples.File)
	}

	if h.Width < 1 || h.Height < 1 {
		return nil, h.CheckSize(f.Size, o)
	}
	s, err := h.Open(o)
	if err != nil {
		return nil, err
	}
	_, err = o.LevelAmong(h.Levels, h.Orientation)
	if err = cmp.Or(err, h.CheckSize(f.Size, o)); err != nil {
		s.Close()
		return nil, err
	}
	return f.Explained(s), nil
}

// Explained returns a source of the file whose errors say that it is damaged.
func (f File) Explained(s Source) Source {
	if f.Explains || s.Chunks().InFile != nil {
		return s
	}
	return WithErrors(s, func(err error) error { return Damaged(f.Format, err) })
}

// Cancelled returns why the file's context has ended, or nil.
func (f File) Cancelled() error {
	if f.Context == nil {
		return nil
	}
	return context.Cause(f.Context)
}

// ErrNoLinks says that a file must not open others.
var ErrNoLinks = errors.New("it refers to other files, which are not read for uploads, streams, or files with the extension of another format; " +
	"name it as INPUT of 'halorun convert'")

// Link opens a file to which the image refers; see storage.Linker. The caller must close it.
func (f File) Link(name string) (storage.File, error) {
	l, ok := f.Object.(storage.Linker)
	if !ok {
		return storage.File{}, ErrNoLinks
	}
	linked, err := l.Link(f.Context, name)
	return storage.File{Context: f.Context, Object: linked}, err
}

// Expect opens a linked file at an address in the background, and keeps it open until v ends.
func (f File) Expect(e storage.Expected, v *storage.Prefetch) {
	if l, ok := f.Object.(storage.Linker); ok {
		l.Expect(f.Context, e, v)
	}
}

// Prefetches reports whether a linked file is at an address, and so gains by Expect.
func (f File) Prefetches(link string) bool { return storage.Prefetches(f.Object, link) }

// Name returns the path or address of the image's file, or "" for bytes in memory.
func (f File) Name() string {
	if f.Object == nil {
		return ""
	}
	info, _ := f.Stat() // the format was recognised, so this has worked
	return info.Name
}
