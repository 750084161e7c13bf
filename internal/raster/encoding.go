package raster

import (
	"cmp"
	"io"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/cascade"
	"halorun/kernels/dtype"
)

// Encoding says what a format can hold, and how it is written. It needs Code, and one of three ways:
//
//	Header           plain rows after a header, which any process writes in place
//	Encoder, Joiner  segments, which any process encodes, and one joins in order
//	Container, Plane chunks, which any process encodes, and which are placed at the end
//
// Stacks need the third way, and Stack.
type Encoding struct {
	Code
	Purpose      string       // for the web page, which offers the formats that have one
	Types        []dtype.Type // of samples; nil: uint8
	AnyBands     bool         // not only 1 or 3, and alpha
	Palette      bool         // an image may consist of indexes, with their colours
	Alpha        bool
	OneBitAlpha  bool // a pixel is either transparent or opaque
	WebMap       bool // INPUT is put on the grid of a zoom level, and missing pixels become transparent
	Quality      bool // Output.Quality has an effect
	ForScreens   bool // it cannot hold a profile, and is shown as sRGB
	UsualQuality int  // 0: DefaultQuality
	Channels     int  // that every file has; 0: those of the image
	MaxSide      int  // 0: no limit
	Compressions []Compression
	Usual        string // describes the default compression
	// UsesCompressor reports whether a file has pieces in deflate or zstd; see CompressorRevision. It may be nil.
	UsesCompressor func(Output) bool
	Meta           metadata.Capacity
	Levels         Levels
	Masks          Masks
	White          White
	// Pages means that a stack is a plain row of pages. Channels that were pages become pages again, and an image in
	// strips gets all planes only on request.
	Pages bool
	// OME names the format that adds OME-XML to this one. Pages of channels need such a description.
	OME string

	Rules  Rules              // nil: UsualRules
	Check  func(Output) error // for further limits of an image that is not InChunks; may be nil
	Beside func(Output) int64 // see Output.Beside; may be nil

	// Header is used if it says ok. Otherwise the file consists of segments.
	Header    func(Output) (b []byte, ok bool)
	BigEndian bool // of the rows after it

	Encoder func(Output) Encoder
	Joiner  func(o Output, e Encoder, to Destination) Joiner
	// Parts means that segments lie in the file as they are, one after the other, so that any process can
	// write them. Only their last Note bytes do not: these are for the Joiner.
	Parts bool
	Note  int

	// Container is for a tiled image. Its error says why the format cannot hold the image.
	Container func(Output) (pyramid.Container, error)
	// Plane is like Container, for a plane that is not tiled. It serves stacks, and all images of a format that has
	// no other way.
	Plane func(Output) (pyramid.Container, error)
	// Stack sets File or Folder, for an Output with a Stack. Its error says why the format cannot hold the stack.
	Stack func(Output, *cascade.Planes) error
	// Reorder returns nil if the pieces of an image that is not tiled follow each other in the file. It may be nil.
	Reorder func(Output) Reordering

	// Animate is nil unless the planes of a stack can become frames, on request. It gets the rows of all of them.
	Animate func(o Output, a metadata.Animation, rows io.ReaderAt, to io.Writer) error
	// Video is nil unless the planes become the frames of a video. Only Tiling.FormatFor goes by the extension, so
	// that folders with such names, and such files in folders, stay what they were.
	Video Video
}

// Stacks reports whether a file or folder holds all planes of a stack.
func (e *Encoding) Stacks() bool { return e.Stack != nil }

// Rules are the steps that a format adds to the general ones, while an Output is completed. A format
// embeds UsualRules, and replaces some of its methods.
type Rules interface {
	// Compress sets the compression for the value auto. result is the kind of the samples.
	Compress(o *Output, in Info, result metadata.Kind)
	// Place is called by Carry when o has its place and bands. It returns m without what the format's header states.
	Place(o *Output, in Info, m metadata.Metadata, p metadata.Placement) (metadata.Metadata, notice.List)
	// Finish is called by Carry when o has its Meta.
	Finish(o *Output) notice.List
	// Notices adds to Output.Notices.
	Notices(o Output) notice.List
	// NameNotices adds to Output.NameNotices, for a name without folders whose extension suits the format.
	NameNotices(o Output, name string) notice.List
}

// UsualRules are the Rules that add nothing.
type UsualRules struct{}

func (UsualRules) Compress(*Output, Info, metadata.Kind) {}

func (UsualRules) Place(_ *Output, _ Info, m metadata.Metadata, _ metadata.Placement) (metadata.Metadata, notice.List) {
	return m, nil
}

func (UsualRules) Finish(*Output) notice.List             { return nil }
func (UsualRules) Notices(Output) notice.List             { return nil }
func (UsualRules) NameNotices(Output, string) notice.List { return nil }

func (o Output) rules() Rules { return cmp.Or[Rules](o.Writes().Rules, UsualRules{}) }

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

// White says how a format states that white is less than the greatest sample.
type White int

// The values of White.
const (
	NoWhite      White = iota
	WhiteAsHint        // few viewers heed it, and it may be outdated
	WhiteAsLimit       // no sample is greater
)
