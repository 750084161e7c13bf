package raster

import (
	"io"

	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

// Scope has all files to which an image can refer, by their names for storage.Linker. They need not exist.
type Scope struct {
	Names    []string
	Given    []string        // as the files have them, with their secrets; see storage.Admit
	Confined map[string]bool // those of Names that a file on the web has given; see storage.WithinOrigin
	// The files below Folders count too, as far as Takes says so. Both are as for storage.Finder.
	Folders []string
	Takes   func(name string, folder bool) bool
	// ForeignFolder is the last name of folders whose files may be opened, but are those of other images. It may be "".
	ForeignFolder string
	// Around has files that may be opened, but change with other images.
	Around []string
}

// Links reports whether the format's images refer to other files.
func (f *Format) Links() bool { return f.Reads.Refers.Scope != nil && !f.Reads.Refers.Seldom }

// MayLink reports whether the extension of the format allows an image to open other files.
func (f *Format) MayLink() bool { return f.Links() || f.Reads.Refers.Sidecar != "" }

// ScopeOf returns the scope of the image in a storage.Linker, or nil if it has no references.
func ScopeOf(in storage.File) (*Scope, error) {
	f, err := Identify(in, Options{})
	if err != nil || f.Reads.Refers.Scope == nil {
		return nil, nil // Open reports the error
	}
	return f.Reads.Refers.Scope(f.Content, Options{File: source.File{File: in}})
}

// JoinsFiles reports whether the options read further images of a folder together with this one, as
// those of an OME-TIFF in several files. in must be a storage.Linker.
func JoinsFiles(in storage.File, o Options) bool {
	f, err := Identify(in, o)
	if err != nil || f.Reads.Refers.Joins == nil {
		return false
	}
	if from, _ := f.withChannels(o); from != nil {
		o.Whole = true
	}
	return f.Reads.Refers.Joins(f, o)
}

// LinksOf returns options with which the source of a recognised file can open others.
func LinksOf(src *io.SectionReader) Options {
	outer, _, _ := src.Outer()
	in, _ := outer.(storage.File)
	return Options{File: source.File{File: in}}
}
