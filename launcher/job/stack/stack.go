// Package stack makes one TIFF or OME-Zarr of the results of all pages of a file. Ranks write each page as a
// picture of its own, and a job or a server joins them.
package stack

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/tiff"
	"halorun/internal/codec/zarr"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/kernels"
)

// Holds reports whether a format can hold many pages.
func Holds(format string) bool {
	return slices.Contains([]string{"tiff", "ome-tiff", "ome-zarr", "ome-zarr-0.4"}, format)
}

// ByDefault reports whether the result of a recipe gets all pages unless one is chosen. Outputs that are older
// than blocks ask for a page instead.
func ByDefault(r recipe.Recipe, format string) bool {
	compression, _, _ := strings.Cut(r.Compression, ":")
	return Holds(format) && raster.Output{Format: format, Tiling: r.Tiling, Compression: compression}.InChunks()
}

// Pages returns how many pages at the start of a file an output gets ByDefault. An error means that planes would
// be lost.
func Pages(in storage.File, o raster.Options) (pages int, err error) {
	if o.Project == "" {
		pages, _, err = raster.MainPages(in)
	} else if err = raster.CheckPlanes(in, true); err == nil {
		first, _ := raster.FirstPages(in) // reading reports the error
		pages = len(first)
	}
	return pages, lacking(err)
}

// lacking adds advice to an error about missing planes.
func lacking(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w; choose one plane with option page=N, or write each to a folder with option page=all", err)
}

// Reading returns the options for reading the pages. Stacks keep their depth by default.
func Reading(o raster.Options) raster.Options {
	if o.Scale == nil {
		o.Depth = cmp.Or(o.Depth, raster.DepthKeep)
	}
	return o
}

// Stack joins pages.
type Stack struct {
	Name    string   // of the result, for notices; may be ""
	Remarks []string // notices that New has for the user

	file         tiff.Stack
	zarr         zarr.Output // of the first page
	strip        bool
	keepsColours bool // of the channels, which are pages
}

// New returns the Stack for all pages of in, or else for those of Pages. first describes the first page, and may
// lack the operations of the chain that need a decoded picture. An error means that the input is wrong.
func New(in storage.File, all bool, o raster.Options, chain kernels.Chain, first *recipe.Picture) (*Stack, error) {
	out, folder := first.Output, raster.Named(first.Output.Format).Folder
	s := &Stack{strip: o.Strip, keepsColours: first.Input.Meta.IsPlane() && first.Input.Channels == 1}
	s.file.OME = out.Format == "ome-tiff"
	if folder {
		s.zarr = out.Zarr()
	}
	s.file.Changes, s.file.Stored = first.Changes(), func(page int) int { return page }
	for _, c := range chain {
		s.file.Moved = s.file.Moved || c.Def.Content // trim may cut any page, even if it spares the first
		s.file.Revalued = s.file.Revalued || c.Def.Decodes
	}
	leading, err := s.checkPages(in, all, o, out.InChunks())
	if err != nil {
		return nil, err
	}
	var stored []int
	if o.Project != "" {
		if stored, err = raster.FirstPages(in); err != nil {
			return nil, err
		}
		s.file.Projected, s.file.Stored = true, func(page int) int { return stored[page-1] }
	}
	if !folder && !raster.Named(first.Input.Format).Folder && !(s.file.OME && o.Strip) {
		// From TIFF to TIFF, the description has more than axes.
		return s, nil
	}
	planes, err := raster.LeadingPlanes(in, o, leading)
	if err == nil && stored != nil {
		planes, err = planes.Projected(stored)
	}
	if err != nil && (folder || s.file.OME) {
		return nil, lacking(err)
	}
	if planes.Guessed && planes.Z.Size > 1 && (folder || s.file.OME) {
		s.Remarks = append(s.Remarks, fmt.Sprintf("the file names no axes, so its %d pages lie along z", planes.Z.Size))
	}
	if o.Strip {
		planes = metadata.Planes{Z: metadata.Axis{Size: planes.Z.Size}, T: metadata.Axis{Size: planes.T.Size}, Places: planes.Places}
	}
	if err == nil {
		s.file.Planes = planes
	} else {
		s.Remarks = append(s.Remarks, "the stack's axes dropped: TIFF holds only z, channels and time")
	}
	return s, nil
}

// checkPages returns an error if planes are missing, and otherwise the argument for raster.LeadingPlanes. A TIFF in
// strips accepts a part of an OME-TIFF of several files.
func (s *Stack) checkPages(in storage.File, all bool, o raster.Options, inBlocks bool) (leading int, err error) {
	switch {
	case o.Geometry != nil:
	case inBlocks && (all || o.Project != ""):
		return 0, lacking(raster.CheckPlanes(in, true))
	case inBlocks:
		leading, notice, err := raster.MainPages(in)
		if notice != "" {
			s.Remarks = append(s.Remarks, notice)
		}
		return leading, lacking(err)
	case o.Project == "":
		if err := raster.CheckPlanes(in, false); err != nil {
			return 0, fmt.Errorf("%w; what is left can be read page by page", err)
		}
	}
	return 0, nil
}

// Notices returns those notices about a page that hold for the stack.
func (s *Stack) Notices(all []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(n string) bool { return s.keepsColours && strings.HasPrefix(n, tiff.ColoursNotApplied) })
}

// Join writes the results at the paths of pages to an empty file. in is the input.
func (s *Stack) Join(ctx context.Context, in *io.SectionReader, pages []string, to *os.File) (notices []string, err error) {
	file := s.file
	file.Name, file.Pages = s.Name, pages
	if !s.strip {
		file.Source = in
	}
	return file.Write(ctx, to)
}
