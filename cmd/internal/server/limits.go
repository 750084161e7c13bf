package server

import (
	"math"
	"net/http"
	"sync"
	"time"

	"halorun/cmd/internal/server/store"
)

// Limits protect a server. All of them must be positive.
type Limits struct {
	Bytes      int64 // of an input
	Pixels     int64 // of an input and of a result
	Operations int   // of a chain
	Work       int64 // of an image, as estimated by recipe.Image

	// Requests that are being answered. A client gets half of each, so that it cannot keep the
	// others out.
	Requests    int   // that bring an image
	Followers   int   // of jobs
	Views       int   // of results, that is previews
	BusyBytes   int64 // of the inputs of requests
	BusyWork    int64 // of their images
	BusyMemory  int64 // that ranks need for them
	Connections int

	ClientImages int   // that the server keeps for a client, with their results
	ClientBytes  int64 // of these
	Queue        int   // images of all clients that wait
	Free         int64 // bytes of the disk that stay free
	Previews     int64 // bytes of decoded images for previews that are not in use

	Time time.Duration // for computing an image, or a page of a stack
	Keep time.Duration // how long results are kept after the last image of a job has ended
	// A client must send and read at least Rate bytes a second on average, except for the first
	// Patience, and must never pause for longer than Patience.
	Rate     int64
	Patience time.Duration
}

// DefaultLimits are above what people bring, and below what stops a common machine.
func DefaultLimits() Limits {
	return Limits{
		Bytes: 64 << 30, Pixels: 1 << 36, Operations: 64, Work: 1 << 44,
		Requests: 512, Followers: 1024, Views: 64, BusyBytes: 256 << 30, BusyWork: 1 << 46, BusyMemory: 1 << 40, Connections: 4096,
		ClientImages: 100_000, ClientBytes: 1 << 40, Queue: 1_000_000, Free: 1 << 30, Previews: 4 << 30,
		Time: time.Hour, Keep: 24 * time.Hour, Rate: 4 << 10, Patience: 30 * time.Second,
	}
}

// timeFor returns the time limit for an image with a number of pages.
func (l Limits) timeFor(pages int) time.Duration {
	n := time.Duration(max(1, pages))
	return n * min(l.Time, math.MaxInt64/n)
}

// amount is what requests take while they are answered.
type amount struct {
	requests, followers, views, bytes, work, memory int64
}

// plus returns a + sign·b.
func (a amount) plus(b amount, sign int64) amount {
	return amount{a.requests + sign*b.requests, a.followers + sign*b.followers, a.views + sign*b.views, a.bytes + sign*b.bytes, a.work + sign*b.work, a.memory + sign*b.memory}
}

// admission counts what all present requests take.
type admission struct {
	limits Limits
	mu     sync.Mutex
	total  amount
	client map[string]amount
}

// admit reserves an amount for a client until release is called, or returns a problem.
func (a *admission) admit(client string, want amount) (release func(), err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	all, own := a.total.plus(want, 1), a.client[client].plus(want, 1)
	for _, l := range []struct {
		name      string
		all, own  int64
		want, max int64
	}{
		{"requests", all.requests, own.requests, want.requests, int64(a.limits.Requests)},
		{"followers", all.followers, own.followers, want.followers, int64(a.limits.Followers)},
		{"previews", all.views, own.views, want.views, int64(a.limits.Views)},
		{"bytes under way", all.bytes, own.bytes, want.bytes, a.limits.BusyBytes},
		{"work under way", all.work, own.work, want.work, a.limits.BusyWork},
		{"memory under way", all.memory, own.memory, want.memory, a.limits.BusyMemory},
	} {
		// a single request may take more than half
		if l.want > 0 && (l.all > l.max || l.own > l.max/2 && l.own > l.want) {
			return nil, exceeded(http.StatusTooManyRequests, l.name, 2*time.Second, "too many requests at once (%s); try again", l.name)
		}
	}
	a.total, a.client[client] = all, own
	return sync.OnceFunc(func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.total = a.total.plus(want, -1)
		if rest := a.client[client].plus(want, -1); rest != (amount{}) {
			a.client[client] = rest
		} else {
			delete(a.client, client)
		}
	}), nil
}

// keep returns a problem unless the server may keep more images of a client.
func (l Limits) keep(s *store.Store, client string, images int, bytes int64) error {
	own, all := s.Usage(client)
	retry := time.Minute // images may have been deleted or finished by then
	switch {
	case own.Images+images > l.ClientImages:
		return exceeded(http.StatusTooManyRequests, "pictures", retry, "the server keeps at most %d images for you, and has %d already; delete some jobs", l.ClientImages, own.Images)
	case own.Bytes+bytes > l.ClientBytes:
		return exceeded(http.StatusTooManyRequests, "stored bytes", retry, "the server keeps at most %d bytes for you, and has %d already; delete some jobs", l.ClientBytes, own.Bytes)
	case all.Waiting+images > l.Queue:
		return exceeded(http.StatusTooManyRequests, "queue", retry, "%d images are waiting; try again later", all.Waiting)
	}
	return nil
}
