package ranks

import (
	"fmt"
	"io"

	"halorun/internal/colour"
	"halorun/kernels/features"
	"halorun/ranks/raster"
)

// FeatureJob returns the job that reduces a picture for a FeatureWriter. Indexed pictures and queries
// must be reduced in the same way.
func FeatureJob(o raster.Options) Job {
	o.Page, o.Strip = max(1, o.Page), true
	o.Alpha, o.Background = "", &colour.RGB{255, 255, 255}
	return Job{Read: o, Ops: []string{fmt.Sprintf("thumbnail:fit=%dx%[1]d", features.Side)}, Format: "raw"}
}

// FeatureWriter is like a raster.Writer, but writes the encoded features of the picture.
type FeatureWriter struct {
	To      io.Writer
	Shape   raster.Output
	samples []byte
}

// Begin must be called first.
func (w *FeatureWriter) Begin() error {
	w.samples = make([]byte, w.Shape.Width*w.Shape.Height*w.Shape.Channels)
	return nil
}

// WriteRows takes the rows from y on.
func (w *FeatureWriter) WriteRows(y int, rows [][]byte) error {
	for i, row := range rows {
		copy(w.samples[(y+i)*w.Shape.Width*w.Shape.Channels:], row)
	}
	return nil
}

// Finish writes the features.
func (w *FeatureWriter) Finish() error {
	_, err := w.To.Write(features.Extract(w.Shape.Width, w.Shape.Height, w.Shape.Channels, w.samples).Encode())
	return err
}

// Abort drops the rows.
func (w *FeatureWriter) Abort() { w.samples = nil }
