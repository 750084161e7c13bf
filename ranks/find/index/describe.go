package index

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"math"
	"os"

	"golang.org/x/sys/unix"

	"halorun/kernels/features"
	"halorun/ranks"
	"halorun/ranks/folder"
	"halorun/ranks/raster"
)

// Describe returns the features of the picture in f, exactly as ranks compute them for an index. f
// stays open. Errors call the picture name. Unless o limits the memory, decoding is limited as in a rank.
func Describe(ctx context.Context, f *os.File, name string, o raster.Options) (*features.Features, error) {
	o.MaxPixels = cmp.Or(o.MaxPixels, math.MaxInt64)
	if o.Memory == 0 && o.Scratch == nil {
		o.Memory, o.Scratch = folder.DefaultMemory, func() (*os.File, error) { return ranks.ScratchFile("") }
	}
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0) // a Reader closes its file
	if err != nil {
		return nil, &raster.InputError{Name: name, Err: err}
	}
	own, job := os.NewFile(uintptr(fd), f.Name()), ranks.FeatureJob(o)
	in, err := raster.Open(own, name, ranks.Shrinking(job.Read.For(job.Format), job.Ops))
	if err != nil {
		own.Close()
		return nil, err
	}
	defer in.Close()
	picture, err := job.Describe(in.Info(), in.Reading())
	if err != nil {
		return nil, &raster.InputError{Name: name, Err: err}
	}
	var encoded bytes.Buffer
	w := &ranks.FeatureWriter{To: &encoded, Shape: picture.Output}
	if err := w.Begin(); err != nil {
		return nil, err
	}
	if err := picture.Alone(ctx, in.ReadRows, w.WriteRows, nil); err != nil {
		if input, ok := errors.AsType[*raster.InputError](err); ok {
			err = input // without the rows that were computed
		}
		return nil, err
	}
	if err := w.Finish(); err != nil {
		return nil, err
	}
	return features.Decode(encoded.Bytes())
}
