package ranks

import (
	"context"
	"time"

	"halorun/comm"
	"halorun/internal/rankstats"
	"halorun/ranks/meter"
)

// RunProbed runs a new rank for one epoch.
func RunProbed(ctx context.Context, w *comm.World, key []byte, job Job, began time.Time, p meter.Probe) (*rankstats.Report, error) {
	r := New(began, p)
	defer r.Close()
	err := r.Run(ctx, w, key, job)
	return r.Report(), err
}
