package ranks

import (
	"context"
	"time"

	"halorun/comm"
)

// RunProbed runs a new rank for one epoch.
func RunProbed(ctx context.Context, w *comm.World, key []byte, job Job, began time.Time, p Probe) (*Report, error) {
	r := New(began, p)
	defer r.Close()
	err := r.Run(ctx, w, key, job)
	return r.Report(), err
}
