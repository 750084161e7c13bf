package raster

import (
	"io"
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/internal/codec/vrt"
	"halorun/internal/metadata"
	"halorun/internal/raster/cascade"
	"halorun/internal/raster/codec"
	"halorun/internal/raster/source"
	"halorun/internal/readable"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// Format is all that Halorun knows about a file format. The format's own file registers it. Help texts,
// messages, the reference and the web page take their lists from these values.
type Format struct {
	Name        string   // in reports and records, as in Info.Format and Output.Format
	Title       string   // for people
	Extensions  []string // that choose it for an output, the usual one first
	Others      []string // extensions that Halorun does not choose for outputs
	MediaType   string   // "" unless browsers know it
	Data        bool     // such files are often not images, so folders leave them out
	Scan        bool     // the files have a place in three dimensions; folders have them only on request
	Ambiguous   bool     // other kinds of files have the same extension, so folders go by the content
	Folder      bool     // an image consists of many files; register takes that from kind
	LowPriority bool     // in a folder, other images get their usual outputs first, as they did before the format was read
	Reads       Decoding
	Writes      Encoding

	order int // in lists
	kind  OutputKind
}

// Code describes what reads or writes a format.
type Code struct {
	Doc   string // for the reference; "" if there is no such code
	Codec string // for reports
	// Revision rises with every change that reads other samples from the same file, or writes other bytes
	// for the same image. Finished work of an older revision is not used again.
	Revision int
}

// NeedsProgram reports whether the code is in halorun-codec.
func (c Code) NeedsProgram() bool { return c.Codec == program }

const program = codec.Name + "/" + codec.Version

// Decoding says how a format is read.
type Decoding struct {
	Code
	Bands, Scale bool   // these options work with Options.GreyOrRGB; without it they always do
	Opaque       bool   // images never have alpha
	Becomes      string // the default format of results if it cannot be written; "": PNG
	Sidecar      string // the ending of the one file beside an image that is read with it, if it exists

	recognise func(begin []byte) bool // by the first beginBytes, or fewer
	names     []string                // of files that have the format whatever they begin with
	parse     func(*io.SectionReader, Options) (*source.Header, error)
	pages     func(_ *io.SectionReader, level int) (int, error) // nil: there is always one
	// stack returns the stored planes of a format with pages.
	stack func(file, Options) (source.Planes, error)
	// frames returns all frames of a format with animations, whose planes are otherwise read one at a time.
	frames func(*io.SectionReader, Options) (*animation, error)
	// describe is for files that parse refuses or does not describe fully. It may be nil.
	describe func(*io.SectionReader, *Description) error
	scope    func(*io.SectionReader, Options) (*Scope, error) // nil: an image is one file
	// nested is nil unless a list or a mosaic may name such an image, whose own references then count, too. See
	// Scope.addVRT.
	nested func(s *Scope, o Options, src *io.SectionReader, name string, depth int, listed map[string]nestedVRT) (*vrt.Tree, error)
	// mayHaveChannels is false if the pages of a file are certainly not channels. nil: pages never are.
	mayHaveChannels func(*io.SectionReader) bool
	// seldomLinks says that nearly all images are one file despite scope, and that all can be read as such.
	seldomLinks bool
	walks       bool // parse visits all parts of the file
	explains    bool // the decoder's errors already say that the file is damaged
}

// Encoding says what a format can hold, and how it is written.
type Encoding struct {
	Code
	Purpose      string       // for the web page, which offers the formats that have one
	Types        []dtype.Type // of samples; nil: uint8
	AnyBands     bool         // not only 1 or 3, and alpha
	Palette      bool         // an image may consist of indexes, with their colours
	Alpha        bool
	OneBitAlpha  bool // a pixel is either transparent or opaque
	Quality      bool // Output.Quality has an effect
	Channels     int  // that every file has; 0: those of the image
	MaxSide      int  // 0: no limit
	Compressions []Compression
	Usual        string // describes the default compression
	Meta         metadata.Capacity
	Levels       Levels
	Masks        Masks
	Stacks       bool // a file or folder holds all planes of a stack
	// Video means that the planes become the frames of a video. Only Tiling.FormatFor goes by the extension, so
	// that folders with such names, and such files in folders, stay what they were.
	Video bool
	// Pages means that a stack is a plain row of pages. Channels that were pages become pages again, and an image in
	// strips gets all planes only on request.
	Pages bool
	// Parts means that segments lie in the file as they are, one after the other, so that any process can
	// write them. Only their last Note bytes do not: these are for the joiner.
	Parts bool
	Note  int

	usualQuality int                // 0: DefaultQuality
	bigEndian    bool               // of rows after a header
	check        func(Output) error // for further limits; may be nil
	beside       func(Output) int64 // see Output.Beside; may be nil
	// A file is a header followed by rows if header exists and says ok. Otherwise it consists of segments.
	header  func(Output) (b []byte, ok bool)
	encoder func(Output) Encoder
	joiner  func(o Output, e Encoder, to destination) joiner
	// container replaces all three for images InChunks. Its error says why the format cannot hold the image.
	container func(Output) (pyramid.Container, error)
	// plane is like container, for a plane of a stack that is not tiled.
	plane func(Output) (pyramid.Container, error)
	// stack sets File or Folder, for an Output with a Stack. Its error says why the format cannot hold the stack.
	stack func(Output, *cascade.Planes) error
	// animate is nil unless the planes of a stack can become frames, on request. It gets the rows of all of them.
	animate func(o Output, a metadata.Animation, rows io.ReaderAt, to io.Writer) error
}

// Levels says when a file has reduced copies of its image.
type Levels int

// The values of Levels.
const (
	NoLevels Levels = iota
	LevelsOnRequest
	AlwaysLevels
)

// Masks says what a format writes as a mask, which marks whole pixels as missing.
type Masks int

// The values of Masks. Each includes the one before it.
const (
	NoMasks         Masks = iota
	KeepsMasks            // the mask of the input
	MasksBesideJPEG       // any alpha of an image in JPEG tiles
)

// formats is sorted, and does not change after the package is initialised.
var formats []*Format

func register(f Format) *Format {
	if f.kind.folder != nil {
		f.Folder, f.kind.Name = true, f.Name
	}
	i, _ := slices.BinarySearchFunc(formats, f.order, func(g *Format, order int) int { return g.order - order })
	formats = slices.Insert(formats, i, &f)
	return &f
}

// Formats returns all formats. They must not be modified.
func Formats() []*Format { return formats }

// find returns the first format that matches, or one that has no name and can do nothing.
func find(matches func(*Format) bool) *Format {
	if i := slices.IndexFunc(formats, matches); i >= 0 {
		return formats[i]
	}
	return &noFormat
}

var noFormat Format

// Named returns the format with the given name, or the zero Format.
func Named(name string) *Format {
	switch name {
	case NoImage:
		return &noImage
	case ByReader:
		return readerFormat()
	}
	return find(func(f *Format) bool { return f.Name == name })
}

// Headerless reports whether the files have only samples, and so need Options.Geometry.
func (f *Format) Headerless() bool { return f.Data && f.Reads.recognise == nil }

// Array reports whether a file is a bare array: it has a shape, but does not say what its axes and bands mean.
func (f *Format) Array() bool { return f.Data && f.Writes.Stacks }

// HoldsPages reports whether one file can hold all pages of INPUT, as a stack or as an animation.
func (f *Format) HoldsPages() bool { return f.Writes.Stacks || f.Writes.animate != nil }

// Capacity returns what a result in this format can hold. It is unknown for the format "".
func (f *Format) Capacity() samples.Capacity {
	if f.Name == "" {
		return samples.Capacity{}
	}
	w := f.Writes
	lossy := w.Quality || w.OneBitAlpha // a GIF chooses its own colours
	return samples.Capacity{Types: w.types(), AnyBands: w.AnyBands, Palette: w.Palette, Profile: w.Meta.ICC, Lossy: lossy, Scan: f.Scan}
}

// Titles lists the formats that match, such as "PNG, TIFF or PAM" for the conjunction "or".
func Titles(conjunction string, matches func(*Format) bool) string {
	var all []string
	for _, f := range formats {
		if matches(f) {
			all = append(all, f.Title)
		}
	}
	return readable.List(all, conjunction)
}

// GreyOnly reports whether a format holds only images of one channel.
func GreyOnly(format string) bool { return Named(format).Writes.Channels == 1 }
