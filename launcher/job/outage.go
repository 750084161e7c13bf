package job

import "context"

// awaitStores lets requests wait for a store that fails, until ctx ends or the ranks have failed. Before this call,
// such a store ends the job quickly.
func (r *run) awaitStores(ctx context.Context) {
	ctx, r.endWaiting = context.WithCancel(ctx)
	r.Store.Remote.Wait(ctx, r.owns, r.Many != nil)
}

// abandonStores keeps the last requests of a job that has failed from waiting for a store.
func (r *run) abandonStores() {
	if r.endWaiting != nil {
		r.endWaiting()
	}
}
