package recipe

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"halorun/internal/codec/samples"
	"halorun/internal/raster"
	"halorun/internal/regions"
	"halorun/internal/rowset"
	"halorun/internal/storage/local"
	"halorun/kernels"
)

// PageFiles are the planes that version 1327e39 has finished of a stack. It wrote each as a picture of its own to a work
// folder. A lane that can read such a picture copies its rows, and any other lane computes them.
type PageFiles struct {
	Folder string `json:"folder"`
	// ModTime is that of Folder, in ns. Another host may have another folder with the same path.
	ModTime int64 `json:"mod_time"`
	// The number of a page stands between Prefix and Suffix in its name.
	Prefix    string     `json:"prefix"`
	Suffix    string     `json:"suffix"`
	Planes    rowset.Set `json:"planes"`
	Revisions Revisions  `json:"revisions"` // those that all pages have
}

// HasPageFile reports whether a plane is among the PageFiles.
func (s *Stack) HasPageFile(plane int) bool {
	return s.pageFiles != nil && s.pageFiles.Planes.Has(kernels.Rows{Lo: plane, Hi: plane + 1})
}

// openPageFile returns nil unless this host has a file with exactly the samples that the chain gives for a plane.
func (s *Stack) openPageFile(ctx context.Context, plane int) *raster.Reader {
	p, files := s.Plane(plane), s.pageFiles
	if !s.HasPageFile(plane) || p.HasTable() || p.Output.UsesJPEG() {
		return nil
	}
	for name, revision := range p.revisions.With(slices.Concat(p.Input.Corrections, p.corrections)) {
		if files.Revisions[name] != revision {
			return nil
		}
	}
	if st, err := os.Stat(files.Folder); err != nil || st.ModTime().UnixNano() != files.ModTime {
		return nil
	}
	path := filepath.Join(files.Folder, files.Prefix+strconv.Itoa(plane+1)+files.Suffix)
	f, err := local.OpenInput(ctx, path)
	if err != nil {
		return nil
	}
	// Bands that are named arrive as they are stored, also alpha and the indexes of a palette.
	o := raster.Options{
		Request: raster.Request{MaxPixels: math.MaxInt64, Depth: raster.DepthKeep, Policy: samples.Policy{Depth: samples.StoredValue}},
		Strip:   true,
	}
	for band := range p.Output.Channels {
		o.Bands = append(o.Bands, band+1)
	}
	in, err := raster.Open(f, path, o)
	if err != nil {
		f.Close()
		return nil
	}
	got, want := in.Info(), p.Output
	if got.Width != want.Width || got.Height != want.Height || got.Type != want.Type || got.Depth != 8*want.Type.Bytes() || got.Channels != want.Channels {
		in.Close()
		return nil
	}
	return in
}

// copyPageFile is Compute with the result of openPageFile.
func (s *Stack) copyPageFile(ctx context.Context, l *Lane, f *Feed, r regions.Region, tiles []kernels.Rows, in *raster.Reader) error {
	defer in.Close()
	if f.Tall != nil {
		for _, rows := range s.passes(r) {
			_, skip := f.reader(s.stripNumbers(r.Plane), s.Plane(r.Plane).Stages[0].In.RowBytes(), rows)
			if err := skip(); err != nil {
				return err
			}
		}
	}
	stages := s.Plane(r.Plane).Stages
	p := &Picture{Stages: []kernels.Stage{copying(stages[len(stages)-1])}, Reading: in.Reading(), Columns: kernels.Rows{Hi: in.Info().Width}}
	l.Input = p.inputFrom(in, f.Memory)
	err := p.Compute(ctx, l, tiles)
	if damaged, ok := errors.AsType[*raster.InputError](err); ok {
		return fmt.Errorf("the finished page %v; remove it, and resume the job", damaged)
	}
	return err
}
