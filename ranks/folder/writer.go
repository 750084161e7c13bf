package folder

import (
	"os"

	"halorun/ranks"
	"halorun/ranks/raster"
)

// writer writes the rows of a result to its output.
type writer interface {
	Begin() error
	WriteRows(y int, rows [][]byte) error
	Finish() error
	Abort()
}

func (j *Job) writer(f *os.File, out raster.Output) writer {
	if j.Features {
		return featureWriter{ranks.NewReduced(out), f}
	}
	return raster.NewWriter(f, out, false)
}

// featureWriter collects the rows in memory, and writes their encoded features at the end.
type featureWriter struct {
	*ranks.Reduced
	to *os.File
}

func (featureWriter) Begin() error { return nil }
func (featureWriter) Abort()       {}

func (w featureWriter) Finish() error {
	_, err := w.to.Write(w.Features().Encode())
	return err
}
