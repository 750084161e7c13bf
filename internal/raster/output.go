package raster

import (
	"cmp"
	"fmt"
	"math"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/scratch"
	"halorun/kernels/dtype"
)

// Output describes an image to be written, and its format.
type Output struct {
	// Image describes the rows of WriteRows; Carry completes it. With BlockZ, a form of a stack has the Z of its deepest volume.
	metadata.Image

	Format      string              // the name of a Format
	Quality     int                 // 1 to 100, or KeepQuality
	Subsampling string              `json:",omitempty"` // of JPEG: Subsampling444, Subsampling420, or "" for the default
	Fineness    *metadata.Fineness  // for KeepQuality; Carry sets it
	Compression string              // the name of a Compression; "" for the default
	Level       int                 // of the compression, if it has levels
	Predictor   int                 `json:",omitempty"` // of the compression, as in TIFF; 0 for the default
	Bilevel     [2]byte             `json:",omitzero"`  // the samples that Group 4 stores as 0 and as 1
	Rate        float64             `json:",omitempty"` // as in Options
	HasSound    bool                `json:",omitempty"` // INPUT has sound, and the result is a video
	DPI         metadata.Resolution `json:",omitzero"`  // replaces the resolution in Carry, unless it is zero
	Tiling
	BaseURL string `json:",omitempty"` // the address of a folder of tiles
	// Web says where the tiles of a web map lie. Unless Background is nil, it is the RGB behind their pixels.
	Web        pyramid.WebMap `json:",omitzero"`
	Background []byte         `json:",omitempty"`
	Cut        *Cut           `json:"-"` // nil unless the image is written as patches
	// Stack is nil unless the image is the first plane of a stack. Stacked says that it is any plane of one.
	Stack   *OutputStack `json:"-"`
	Stacked bool         `json:"-"`
	// Axes is the order of the dimensions of an array, such as zyx.
	Axes string `json:",omitempty"`
	// Parent is nil unless the image is written among the labels of an OME-Zarr.
	Parent *metadata.Parent `json:",omitempty"`

	// From has the stored band, from 0, of each band of a TIFF's plane that is Banded; -1 if it has
	// none. BandPages says that each band gets a page. Carry sets both.
	From      []int `json:",omitempty"`
	BandPages bool  `json:"Apart,omitempty"`

	OnInput metadata.Placement `json:",omitzero"` // of a video's frames; Carry sets it

	Python string `json:"-"` // the interpreter that may encode a video

	Section     int           `json:"-"` // the width of the sections of all levels; 0 for none
	FromCode    bool          `json:"-"` // user code has chosen the type and the bands, and its rows are costly
	Corrections []string      `json:"-"` // of Meta; see recipe.Revisions. Carry sets them.
	Scratch     scratch.Maker `json:"-"` // for chunks, and compressed TIFFs written to a stream; may be nil if there is no stream

	Filled        bool         `json:",omitempty"` // the rows have their fill already, and what is still missing stays so
	ZeroesMissing bool         `json:",omitempty"` // a NIfTI gets 0 for missing samples
	Fill          dtype.Nodata `json:",omitempty"` // or else this value, if they have become NaN
}

// PixelBytes returns the size of a pixel in the rows of WriteRows.
func (o Output) PixelBytes() int { return o.Channels * o.Type.Bytes() }

// Writes returns what the format declares about writing.
func (o Output) Writes() *Encoding { return &Named(o.Format).Writes }

// Check returns an error if the format cannot hold the image.
func (o Output) Check() error {
	if o.Cut != nil {
		return o.checkPatches()
	}
	if err := o.checkPlane(); err != nil || o.Stack == nil {
		return err
	}
	return o.checkStack()
}

func (o Output) checkPlane() error {
	w, title := o.Writes(), Named(o.Format).Title
	switch {
	case w.Codec == "":
		return fmt.Errorf("unsupported output format %q", o.Format)
	case o.Width < 1 || o.Height < 1 || o.Colours() < 1:
		return fmt.Errorf("cannot write an image of %d×%d pixels and %d channels; each must be at least 1", o.Width, o.Height, o.Channels)
	case o.Alpha && !w.Alpha:
		return fmt.Errorf("%s cannot hold alpha; write %s instead", title, withAlpha())
	case o.checkSamples() != nil:
		return o.checkSamples()
	case w.MaxSide > 0 && max(o.Width, o.Height) > w.MaxSide:
		return fmt.Errorf("a %s has at most %d pixels per side, and this image has %d×%d; write TIFF instead", title, w.MaxSide, o.Width, o.Height)
	case w.Quality && (o.Quality < 1 || o.Quality > 100) && o.Quality != KeepQuality:
		return fmt.Errorf("%s quality %d: use 1 to 100", title, o.Quality)
	case !o.compressionFits():
		return fmt.Errorf("unsupported compression for %s: %q, level %d", o.Format, o.Compression, o.Level)
	case o.Compression == Group4 && !o.mayBeBilevel():
		return samples.ErrNotBilevel
	case w.Channels == 1 && o.Channels != 1:
		return fmt.Errorf(".%s files hold only grey images; add gray to the chain or write another format", o.Format)
	case o.InChunks():
		return o.checkChunks()
	case w.Check != nil && w.Check(o) != nil:
		return w.Check(o)
	case o.layout() != nil && o.Height > (math.MaxInt64-1<<10)/(max(3, o.Channels)*o.Type.Bytes())/o.Width:
		return fmt.Errorf("an image of %d×%d pixels is too large for a file", o.Width, o.Height)
	}
	return nil
}

// Codec returns the name of the code that writes the format.
func (o Output) Codec() string { return o.Writes().Codec }

// Beside returns about how many bytes another program takes to write the image.
func (o Output) Beside() int64 {
	if o.Cut != nil {
		o.Width, o.Height = o.Cut.Side, o.Cut.Side
	}
	if beside := o.Writes().Beside; beside != nil {
		return beside(o)
	}
	return 0
}

// Encoder returns the encoder of a compressed format. It returns nil for uncompressed formats,
// which have no segments, and for images InChunks.
func (o Output) Encoder() Encoder {
	if o.layout() != nil || o.InChunks() {
		return nil
	}
	return o.Writes().Encoder(o)
}

// Size returns the exact size of the file in bytes. known is false for compressed formats.
func (o Output) Size() (size int64, known bool) {
	if o.layout() == nil {
		return 0, false
	}
	return o.size(), true
}

// Most returns more bytes than the file can have. No compression makes noise twice as large, even with all levels.
func (o Output) Most() int64 {
	if size, known := o.Size(); known {
		return size
	}
	if o.Stack != nil {
		return o.Stack.most()
	}
	return int64(min(2*float64(o.Width)*float64(o.Height)*float64(o.PixelBytes()), 1<<62)) + o.Meta.Bytes() + 1<<20
}

// MediaType returns the type of the file, or "" if it has none.
func (o Output) MediaType() string { return Named(o.Format).MediaType }

// Layout returns the size of the header and of each row in bytes. Both are 0 for compressed
// formats.
func (o Output) Layout() (header, row int64) {
	l := o.layout()
	if l == nil {
		return 0, 0
	}
	return int64(len(l.header)), int64(l.rowBytes)
}

func (o Output) size() int64 {
	l := o.layout()
	return int64(len(l.header)) + int64(o.Height)*int64(l.rowBytes)
}

// layout describes an uncompressed file: a header, then row after row.
type layout struct {
	header   []byte
	rowBytes int
}

// layout returns nil for compressed formats.
func (o Output) layout() *layout {
	if w := o.Writes(); w.Header != nil && !o.InChunks() {
		if header, ok := w.Header(o); ok {
			return &layout{header, o.Width * cmp.Or(w.Channels, o.Channels) * o.Type.Bytes()}
		}
	}
	return nil
}

// rows locates the rows in the file.
func (l *layout) rows() source.Rows {
	return source.Rows{Bytes: l.rowBytes, Offset: func(y int) int64 { return int64(len(l.header)) + int64(y)*int64(l.rowBytes) }}
}
