package folder

import (
	"context"
	"io"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage"
)

func (j *Job) writer(ctx context.Context, f storage.Writer, out raster.Output) raster.Writer {
	if j.OnlyTable() {
		return noWriter{}
	}
	if j.Features {
		return featureWriter{recipe.NewReduced(out), &storage.Cursor{Context: ctx, Writer: f}}
	}
	return raster.NewWriter(ctx, f, out, false)
}

// featureWriter collects the rows in memory, and writes their encoded features at the end.
type featureWriter struct {
	*recipe.Reduced
	to io.Writer
}

func (featureWriter) Begin() error { return nil }
func (featureWriter) Abort()       {}

func (w featureWriter) Finish() error {
	_, err := w.to.Write(w.Features().Encode())
	return err
}
