package compute

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/samples"
	"halorun/internal/storage/local"
	"halorun/kernels"
)

// openPageFile returns nil unless this host has a file with exactly the samples that the chain gives for a plane.
func (s *stack) openPageFile(ctx context.Context, plane int) *raster.Reader {
	p, files := s.Plane(plane), s.PageFiles
	if !s.PageFileHolds(plane) {
		return nil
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
		MaxPixels: math.MaxInt64, Depth: raster.DepthKeep, Policy: samples.Policy{Depth: samples.StoredValue},
		Strip: true,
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

// copyPageFile runs a task, whose layout is l, with the rows of its finished page.
func (s *stack) copyPageFile(ctx context.Context, t Thread, task Task, l plane, in *raster.Reader, put Consumer) error {
	defer in.Close()
	for _, rows := range s.inputRanges(task.Planes.Lo, task.Rows) { // Reads has announced them
		if err := t.plane(rows, nil, func(kernels.Reader) error { return nil }); err != nil {
			return err
		}
	}
	l.image = &recipe.Image{Stages: []kernels.Stage{recipe.Copying(lastStage(l.image))}, Reading: in.Reading(), Columns: kernels.Rows{Hi: in.Info().Width}}
	err := t.forPlane(decoded(l.image, in, t.Memory)).allStages(ctx, l.part(), task.Rows, put)
	if damaged, ok := errors.AsType[*raster.InputError](err); ok {
		return fmt.Errorf("the finished page %v; remove it, and resume the job", damaged)
	}
	if err == nil && t.Copied != nil {
		t.Copied(task.Planes.Lo)
	}
	return err
}
