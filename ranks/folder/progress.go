package folder

import (
	"context"
	"sync"
	"time"

	"halorun/ranks"
)

// progressEvery is the shortest time between two reports on the progress of an image. There are none
// for an image that is done sooner, because a message takes as long as many small images.
const progressEvery = 500 * time.Millisecond

// progress returns a function that tells the Dispatcher how much of an image is done.
func (m *Member) progress(ctx context.Context, e *Entry, pixels int64) func(part float64) {
	last := time.Now()
	return func(part float64) {
		if now := time.Now(); now.Sub(last) >= progressEvery {
			last = now
			m.tellPart(ctx, e, part, pixels)
		}
	}
}

// follow tells the Dispatcher how much of a large image this member has done, until stop is called.
func (m *Member) follow(ctx context.Context, e *Entry, r *ranks.Rank) (stop func()) {
	ended := make(chan struct{})
	var telling sync.WaitGroup
	telling.Go(func() {
		tick := time.NewTicker(progressEvery)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				m.tellPart(ctx, e, r.Part(), 0) // the Dispatcher knows its size
			case <-ended:
				return
			}
		}
	})
	return func() {
		close(ended)
		telling.Wait()
	}
}

func (m *Member) tellPart(ctx context.Context, e *Entry, part float64, pixels int64) {
	// An error means that the image or the link has ended.
	_ = send(ctx, m.link, &report{Kind: tellPart, N: e.N, Part: part, Pixels: pixels})
}
