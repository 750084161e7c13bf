package raster

import (
	"cmp"
	"slices"

	"halorun/internal/raster/codec"
	"halorun/internal/readable"
	"halorun/internal/samples"
)

// Format is all that Halorun knows about a file format. Its own file in package formats
// registers it. Help texts, messages, the reference and the web page take their lists from these values.
type Format struct {
	Name        string   // in reports and records, as in Info.Format and Output.Format
	Title       string   // for people
	Extensions  []string // that choose it for an output, the usual one first
	Synonyms    []string // further extensions that an output may have, but that Halorun does not choose
	Others      []string // extensions of inputs only
	Family      string   // of formats that programs tell apart by their content, whichever of their extensions a file has
	MediaType   string   // "" unless browsers know it
	Data        bool     // such files are often not images, so folders leave them out
	Scan        bool     // the files have a place in three dimensions, and mark labels; folders have them only on request
	Ambiguous   bool     // other kinds of files have the same extension, so folders go by the content
	Folder      bool     // an image consists of many files; Register takes that from Kind
	LowPriority bool     // in a folder, other images get their usual outputs first, as they did before the format was read
	Reads       Decoding
	Writes      Encoding

	Order int // in lists, and in which formats are tried
	Kind  OutputKind
}

// Code describes what reads or writes a format.
type Code struct {
	Doc   string // for the reference; "" if there is no such code
	Codec string // for reports
	// Revision rises with every change that reads other samples from the same file, or writes other samples
	// or metadata for the same image. Finished work of an older revision is not used again. For other
	// compressed bytes alone, or another lossy encoding of the same quality, raise CompressorRevision.
	Revision int
}

// NeedsProgram reports whether the code is in halorun-codec.
func (c Code) NeedsProgram() bool { return c.Codec == ProgramCodec }

// ProgramCodec is the Code.Codec of halorun-codec.
const ProgramCodec = codec.Name + "/" + codec.Version

// These do not change after the packages are initialised.
var (
	formats     []*Format // sorted
	byName      = make(map[string]*Format)
	byExtension = make(map[string]*Format) // the first of those with each extension
)

// Register adds a format. Only the declaration of a package's variable may call it.
func Register(f Format) *Format {
	if byName[f.Name] != nil {
		panic("raster: two formats have the name " + f.Name)
	}
	if p := f.Reads.Pages; p.Count != nil && p.Stack == nil && p.Frames == nil { // jobs would get only one page
		panic("raster: the format " + f.Name + " counts pages, but has neither Pages.Stack nor Pages.Frames")
	}
	if f.Kind.Folder != nil {
		f.Folder, f.Kind.Name = true, f.Name
	}
	i, _ := slices.BinarySearchFunc(formats, f.Order, func(g *Format, order int) int { return g.Order - order })
	formats = slices.Insert(formats, i, &f)
	byName[f.Name] = &f

	extensions := slices.Concat(f.Synonyms, f.Others)
	if f.Writes.Video == nil {
		extensions = append(extensions, f.Extensions...)
	}
	for _, ext := range extensions {
		if other := byExtension[ext]; other == nil || f.Order <= other.Order {
			byExtension[ext] = &f
		}
	}
	return &f
}

// Formats returns all formats. They must not be modified.
func Formats() []*Format {
	if formats == nil {
		panic(`raster: no format is registered; the program or test must import _ "halorun/internal/raster/formats"`)
	}
	return formats
}

// find returns the first format that matches, or one that has no name and can do nothing.
func find(matches func(*Format) bool) *Format {
	if i := slices.IndexFunc(Formats(), matches); i >= 0 {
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
	return cmp.Or(byName[name], &noFormat)
}

// AllExtensions returns every extension that the format's files may have.
func (f *Format) AllExtensions() []string { return slices.Concat(f.Extensions, f.Synonyms, f.Others) }

// IsBare reports whether an image is a folder without an extension, so that only option format chooses it.
func (f *Format) IsBare() bool { return f.Folder && f.Extensions == nil }

// Headerless reports whether the files have only samples, and so need Options.Geometry.
func (f *Format) Headerless() bool { return f.Data && f.Reads.Recognise == nil }

// Array reports whether a file is a bare array: it has a shape, but does not say what its axes and bands mean.
func (f *Format) Array() bool { return f.Data && f.Writes.Stacks() }

// HoldsPages reports whether one file can hold all pages of INPUT, as a stack or as an animation.
func (f *Format) HoldsPages() bool { return f.Writes.Stacks() || f.Writes.Animate != nil }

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
	for _, f := range Formats() {
		if matches(f) {
			all = append(all, f.Title)
		}
	}
	return readable.List(all, conjunction)
}

// GreyOnly reports whether a format holds only images of one channel.
func GreyOnly(format string) bool { return Named(format).Writes.Channels == 1 }
