package server

import (
	"context"
	"strconv"
	"sync"
)

// running holds the functions that stop computing jobs and images.
type running struct {
	mu     sync.Mutex
	cancel map[string]context.CancelFunc // by the ID of a job, or imageKey
}

func imageKey(job string, image int) string { return job + "." + strconv.Itoa(image) }

// begin returns the context of a job or an image, and a function to call when it has ended.
func (r *running) begin(ctx context.Context, id string) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cancel[id] = cancel
	return ctx, func() { r.end(id) }
}

// end stops a job or an image, if it is running.
func (r *running) end(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if cancel := r.cancel[id]; cancel != nil {
		cancel()
		delete(r.cancel, id)
	}
}
