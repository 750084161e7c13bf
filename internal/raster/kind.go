package raster

import (
	"context"
	"io"
	"iter"

	"halorun/internal/codec/pyramid"
	"halorun/internal/notice"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/kernels"
)

// OutputKind declares the pieces that ranks encode, and how they are committed as OUTPUT. The zero
// value is one file, as the format's Encoding writes it.
type OutputKind struct {
	Name       string      // for FolderOf, in records; "" without a folder
	PageRemedy notice.Text // for an INPUT of several pages; "": that of the format

	Pieces func(Output) (pyramid.Container, error) // of a plane; nil: those of the Encoding
	Folder *storage.Folder                         // commits each piece as a file; may be nil
	// Join, unless nil, makes one file of the pieces, on the head. See Output.Reorder.
	Join func(_ context.Context, _ Output, _ *scratch.File, collect func(io.WriterAt) error, write func([]byte) error) error
	// Areas, unless nil, yields the places of loose pieces. The job's table then lists their files.
	Areas func(Output) iter.Seq[kernels.Area]
}

// IsLoose reports whether the pieces are named after INPUT, and lie among other files in OUTPUT.
func (k *OutputKind) IsLoose() bool { return k.Folder != nil && k.Folder.Files == storage.Loose }

// KindOf returns the kind of the results in a format. cut says that they are cut into Patches.
func KindOf(format string, cut bool) *OutputKind {
	if cut {
		return &patchKind
	}
	return &Named(format).Kind
}

// OutputKind returns the kind of the output.
func (o Output) OutputKind() *OutputKind { return KindOf(o.Format, o.Cut != nil) }

// FolderOf says how a result of the named format or kind is stored. It returns nil for one file.
func FolderOf(name string) *storage.Folder {
	if f := KindOf(name, name == patchKind.Name).Folder; f != nil {
		return new(*f)
	}
	return nil
}
