package ranks

import (
	"context"
	"errors"

	"halorun/ranks/raster"
	"halorun/ranks/worker"
)

// Caller is what a picture needs to run the operations python and exec.
type Caller struct {
	Workers *worker.Pool `json:"-"`              // of this process
	Name    string       `json:"name,omitempty"` // as in worker.Info, like Page
	Page    int          `json:"page,omitempty"`
}

// Tried returns the operations with the type and the bands of the results of python and exec. It makes a trial
// call for each of those that lacks them.
func (c Caller) Tried(ctx context.Context, ops []string, in *raster.Reader) ([]string, error) {
	return nil, errors.ErrUnsupported
}
