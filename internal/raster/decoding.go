package raster

import (
	"io"

	"halorun/internal/raster/source"
)

// Decoding says how a format is read. It needs Code, Recognise and Parse; all else may be zero.
type Decoding struct {
	Code
	Bands, Scale bool   // these options work with Options.GreyOrRGB; without it they always do
	Opaque       bool   // images never have alpha
	Becomes      string // the default format of results if it cannot be written; "": PNG

	// Recognise gets the first 512 bytes, or fewer. Without it, the files need Options.Geometry.
	Recognise func(begin []byte) bool
	// Refuse returns an error for a file of another kind that begins like this format.
	Refuse func(f File, begin []byte, o Options) error
	// Parse reads the header of the page that Options.Page chooses.
	Parse func(*io.SectionReader, Options) (*source.Header, error)
	// Describe is for files that Parse refuses or does not describe fully.
	Describe func(*io.SectionReader, *Description) error
	// Unpack returns the content of a file that is compressed as a whole; see Options.Unpacked.
	Unpack func(File, Options) (*io.SectionReader, error)

	Pages  Paging
	Refers Linking

	Walks    bool // Parse visits all parts of the file
	Explains bool // the decoder's errors already say that the file is damaged
}

// Paging says how a format reads files of several planes. It needs Count, and either Stack or Frames.
type Paging struct {
	// Count returns the number of pages at a level. It is nil if only Options.Axes can give a file several.
	Count func(_ *io.SectionReader, level int) (int, error)
	// Stack returns the stored planes. They may have a method for source.StatedBy.
	Stack func(File, Options) (source.Planes, error)
	// Frames returns all frames of an animation, whose planes are otherwise read one at a time.
	Frames func(*io.SectionReader, Options) (*Animation, error)
	// MayBeChannels is false if the pages of a file are certainly not channels. nil: pages never are.
	MayBeChannels func(*io.SectionReader) bool
	// OMEXML returns the text that describes all pages. It may be nil.
	OMEXML func(*io.SectionReader) ([]byte, error)
}

// Linking says how the images of a format refer to other files. It is zero if an image is one file.
type Linking struct {
	// Scope returns the files of an image, or nil if it has no others.
	Scope func(*io.SectionReader, Options) (*Scope, error)
	// Listed returns a function that adds the files of such images to the Scope of a list. It is nil unless the
	// references of an image count in a list, too.
	Listed func(*Scope, Options) func(src *io.SectionReader, name string) error
	// Joins reports whether the options read other files of the image, which users also see as images. It may be nil.
	Joins func(File, Options) bool

	Roots   []string // names of the file that stands for a folder, whatever it begins with
	Sidecar string   // the ending of the one file beside an image that is read with it, if it exists
	Seldom  bool     // nearly all images are one file, and all can be read as such
}
