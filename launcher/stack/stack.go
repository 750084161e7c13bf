// Package stack makes one TIFF of the results of all pages of a file. Ranks write each page as a TIFF of its
// own, and a job or a server joins them.
package stack

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"halorun/internal/codec/tiff"
	"halorun/kernels"
	"halorun/ranks"
	"halorun/ranks/raster"
	"halorun/ranks/storage"
)

// Reading returns the options for reading the pages. Stacks keep their depth by default.
func Reading(o raster.Options) raster.Options {
	if o.Scale == nil {
		o.Depth = cmp.Or(o.Depth, raster.DepthKeep)
	}
	return o
}

// Stack joins pages.
type Stack struct {
	Name string // of the result, for notices; may be ""

	file         tiff.Stack
	strip        bool
	keepsColours bool // of the channels, which are pages
}

// New returns the Stack for the pages of in. first describes the first page, and may lack the operations of the
// chain that need a decoded picture. An error means that the input is wrong.
func New(in storage.File, o raster.Options, chain kernels.Chain, first *ranks.Picture) (*Stack, error) {
	s := &Stack{strip: o.Strip, keepsColours: first.Output.Meta.IsPlane() && first.Input.Channels == 1}
	s.file.Changes, s.file.Stored = first.Changes(), func(page int) int { return page }
	for _, c := range chain {
		s.file.Moved = s.file.Moved || c.Def.Content // trim may cut any page, even if it spares the first
		s.file.Revalued = s.file.Revalued || c.Def.Decodes
	}
	if o.Project != "" {
		stored, err := raster.FirstPages(in)
		if err != nil {
			return nil, err
		}
		s.file.Projected, s.file.Stored = true, func(page int) int { return stored[page-1] }
	} else if o.Geometry == nil {
		if err := raster.CheckPlanes(in); err != nil {
			return nil, fmt.Errorf("%w; what is left can be read page by page", err)
		}
	}
	return s, nil
}

// Notices returns those notices about a page that hold for the stack.
func (s *Stack) Notices(all []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(n string) bool { return s.keepsColours && strings.HasPrefix(n, tiff.ColoursNotApplied) })
}

// Join writes the results at the paths of pages to an empty file. in is the input.
func (s *Stack) Join(ctx context.Context, in *io.SectionReader, pages []string, to *os.File) (notices []string, err error) {
	file := s.file
	if file.Name, file.Pages = s.Name, pages; !s.strip {
		file.Source = in
	}
	return file.Write(ctx, to)
}
