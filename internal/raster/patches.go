package raster

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"strconv"
	"strings"

	"halorun/internal/codec/pyramid"
	"halorun/internal/lazy"
	"halorun/internal/option"
	"halorun/internal/storage"
	"halorun/kernels"
)

// Patches is the value of option patches: OUTPUT is a file for each whole square of the result, or
// for each polygon of a file. The rest of this file is about squares; see ranks/folder/polygons.go.
type Patches struct {
	Side   int `json:"side"`
	Stride int `json:"stride"` // from one corner to the next

	File     string `json:"file,omitempty"`
	Property string `json:"property,omitempty"` // names the polygons
}

var (
	namesPolygons = lazy.Regexp(`\.[A-Za-z]|/`)
	namesLayer    = lazy.Regexp(`^\w+:/?[^/:][^:]*:[^:]+$`) // as GPKG:FILE:LAYER does
	// Only the property of a plain GeoJSON may have a colon, since GDAL's names of layers have one. A
	// query may end with a time, so a property after it begins with a letter.
	namesProperty = lazy.Regexp(`(?i)^(?:([^?]*?\.(?:geo)?json):([^/]*)|([^?]*\.[^/?]*):([^:/?]*)|(.*\?.*):(\pL[^:/&=]*|))$`)
)

// ParsePatches parses N, N,STRIDE, FILE or FILE:PROPERTY.
func ParsePatches(s string) (p Patches, _ error) {
	if parts := namesProperty().FindStringSubmatch(s); parts != nil && !namesLayer().MatchString(s) {
		return Patches{File: parts[1] + parts[3] + parts[5], Property: parts[2] + parts[4] + parts[6]}, nil
	} else if namesPolygons().MatchString(s) {
		return Patches{File: s}, nil
	}

	side, stride, hasStride := strings.Cut(s, ",")
	p.Side, _ = strconv.Atoi(side) // the limits refuse what an error leaves
	p.Stride = p.Side
	if hasStride {
		p.Stride, _ = strconv.Atoi(strings.TrimPrefix(stride, "stride="))
	}
	if min(p.Side, p.Stride) < 1 || max(p.Side, p.Stride) > 1<<24 {
		return p, option.Errorf("patches", " %.20q: use N or N,STRIDE in pixels, such as 256 or 256,128, or a file of polygons", s)
	}
	return p, nil
}

func (p Patches) String() string {
	if p.File != "" {
		return p.File + ":" + p.Property
	}
	return fmt.Sprint(p.Side, ",", p.Stride)
}

// CheckFor returns an error if there are patches, and they cannot have a format.
func (p Patches) CheckFor(format string) error {
	if f := Named(format); p.Side > 0 && (f.Folder || f.Scan || f.Writes.Video != nil || f.Writes.Meta.Channels) {
		return option.Errorf("patches", " cannot be written as %s; use option format with png, jpg, tif, webp or npy", f.Title)
	}
	return nil
}

var patchKind = OutputKind{
	Name: "patches", Folder: &LooseFolder,
	PageRemedy: "choose one with option page=N, cut each with option page=all, or combine them with option project=max",
	Areas:      func(o Output) iter.Seq[kernels.Area] { return o.Cut.Areas },
	Pieces: func(o Output) (pyramid.Container, error) {
		return patchFolder{o.Cut, pyramid.Size{Width: o.Width, Height: o.Height}}, nil
	},
}

// LooseFolder is the OutputKind.Folder of pieces that lie among other files. Its root is never
// published, and only shows that their draft is complete.
var LooseFolder = storage.Folder{Roots: []string{"complete"}, Files: storage.Loose, Owns: func(string) bool { return true }}

// Cut says how an Output is cut into Patches.
type Cut struct {
	Patches
	Across, Down int
	Skipped      []bool // by a mask, row by row; may be nil
	// At describes the patch with a top left corner as an image of its own.
	At func(x, y int) Output
}

func (c *Cut) has(column, row int) bool {
	return column < c.Across && row < c.Down && (c.Skipped == nil || !c.Skipped[row*c.Across+column])
}

// Areas yields the patches that are written, row by row.
func (c *Cut) Areas(yield func(kernels.Area) bool) {
	span := func(i int) kernels.Rows { return kernels.Rows{Lo: i * c.Stride, Hi: i*c.Stride + c.Side} }
	for i := range c.Across * c.Down {
		column, row := i%c.Across, i/c.Across
		if c.has(column, row) && !yield(kernels.Area{Rows: span(row), Columns: span(column)}) {
			return
		}
	}
}

// PatchEntry returns the end of the stem of the patch with a top left corner.
func PatchEntry(x, y int) string { return fmt.Sprint(x, "_", y) }

// checkPatches is Check for an Output with a Cut.
func (o Output) checkPatches() error {
	c, chunks := o.Cut, o.Chunks()
	switch {
	case min(o.Width, o.Height) < c.Side:
		return option.Errorf("patches", ": the image has %d×%d pixels, so no patch of %d fits; choose smaller patches, or enlarge it with resize or border", o.Width, o.Height, c.Side)
	case chunks.Pieces*c.Side > mostChunkBytes/c.Side/o.PixelBytes():
		return option.Errorf("patches", ": a patch and those that overlap it from below would have more than %d MiB; choose smaller patches or a larger stride", mostChunkBytes>>20)
	case c.Across > mostPieces/c.Down:
		return option.Errorf("patches", ": there would be more than %d million; choose a larger stride", mostPieces/1_000_000)
	}
	return cmp.Or(c.CheckFor(o.Format), c.At(0, 0).Check())
}

// patchFolder is the pyramid.Folder of an Output with a Cut. The pieces of a chunk are patches
// below each other. A chunk has enough of them to overlap only the next chunk row, since threads do
// not go back in the image.
type patchFolder struct {
	*Cut
	size pyramid.Size
}

func (f patchFolder) pieces() int { return (f.Side-1)/f.Stride + 1 }

func (f patchFolder) Layout() pyramid.Layout {
	return pyramid.Layout{
		Levels: []pyramid.Size{f.size}, Chunk: pyramid.Size{Width: f.Stride, Height: f.pieces() * f.Stride},
		Overhang: f.Side - f.Stride, Pieces: f.pieces(), Distinct: true,
	}
}

func (f patchFolder) Name(b pyramid.Chunk, piece int) string {
	return storage.Loose + "/" + PatchEntry(b.Column*f.Stride, (b.Row*f.pieces()+piece)*f.Stride)
}

func (patchFolder) Metadata(pyramid.ReadFile) ([]pyramid.Entry, error) {
	return []pyramid.Entry{{Name: LooseFolder.Roots[0]}}, nil
}

func (f patchFolder) Encode(dst []byte, sizes []uint32, b pyramid.Chunk, rows [][]byte) ([]byte, error) {
	for piece := range sizes {
		row := b.Row*len(sizes) + piece
		file := &appendedFile{bytes: dst, start: len(dst)}
		if f.has(b.Column, row) {
			patch := f.At(b.Column*f.Stride, row*f.Stride)
			if err := file.write(patch, rows[piece*f.Stride:][:f.Side]); err != nil {
				return dst, err
			}
		}

		sizes[piece] = uint32(len(file.bytes) - file.start)
		dst = file.bytes
	}
	return dst, nil
}

// appendedFile is a file at the end of some bytes, for NewWriter, which calls only WriteAt.
type appendedFile struct {
	storage.Writer
	bytes []byte
	start int
}

func (f *appendedFile) WriteAt(_ context.Context, at int64, bufs ...[]byte) error {
	end := f.start + int(at)
	for _, b := range bufs {
		end += len(b)
		f.bytes = append(f.bytes, make([]byte, max(0, end-len(f.bytes)))...)
		copy(f.bytes[end-len(b):], b)
	}
	return nil
}

func (f *appendedFile) write(o Output, rows [][]byte) error {
	w := NewWriter(context.Background(), f, o, false)
	defer w.Abort()
	if err := w.Begin(); err != nil {
		return err
	}
	if err := w.WriteRows(0, rows); err != nil {
		return err
	}
	return w.Finish()
}
