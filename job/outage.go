package job

import "context"

// awaitStores lets requests wait for a store that fails, until ctx ends or the ranks have failed. Before this call,
// such a store ends the job quickly.
func (o *ownership) awaitStores(ctx context.Context, manyImages bool) {
	ctx, o.endWaiting = context.WithCancel(ctx)
	o.store.Remote.Wait(ctx, o.owns, manyImages)
}

// abandonStores keeps the last requests of a job that has failed from waiting for a store.
func (o *ownership) abandonStores() {
	if o.endWaiting != nil {
		o.endWaiting()
	}
}
