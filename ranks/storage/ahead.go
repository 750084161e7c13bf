package storage

import (
	"context"
	"io"
	"slices"
	"sync"
)

const (
	// aheadShare limits what is read in vain: a large request has at most this share of the bytes that were read
	// in sequence before it, and two requests are ahead.
	aheadShare = 16
	mostAhead  = 512 << 10 // bytes of a request
	leastAhead = 16 << 10  // bytes of a request that is worth the background
	smallAhead = 64 << 10
	mostGap    = 1 << 10 // between two reads in sequence
	mostRanges = 512
)

// ReadAhead returns an object for many small reads of o, whose requests take long. It joins reads that
// follow each other, and requests their continuation in the background, until ctx ends. Other reads cost
// only their own bytes. It keeps about room bytes.
func ReadAhead(ctx context.Context, o Object, size, room int64) Object {
	return &ahead{Object: o, ctx: ctx, size: size, room: room}
}

// aheadOf returns the size of a request after so many bytes in sequence. Small requests cost their server
// more than their bytes, so they grow faster.
func aheadOf(sequence int64) int64 { return max(sequence/aheadShare, min(sequence/8, smallAhead)) }

type ahead struct {
	Object
	ctx      context.Context
	size     int64
	requests sync.WaitGroup

	mu     sync.Mutex
	room   int64
	ranges []*requested // without overlap, the oldest first
}

// requested is a range of the object.
type requested struct {
	from, to int64
	sequence int64 // bytes that were read in sequence up to its end
	begun    bool  // a read has used it
	passed   bool  // a read has used its end

	done  chan struct{}
	bytes []byte
	err   error
}

func (a *ahead) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (done int, err error) {
	for _, b := range bufs {
		for len(b) > 0 {
			if at >= a.size {
				return done, io.EOF
			}
			r := a.use(at, int64(len(b)))
			select {
			case <-r.done:
			case <-ctx.Done():
				return done, context.Cause(ctx)
			}
			if r.err != nil {
				return done, r.err
			}
			n := copy(b, r.bytes[at-r.from:])
			b, at, done = b[n:], at+int64(n), done+n
		}
	}
	return done, nil
}

// use returns the range with the first of n bytes that are read.
func (a *ahead) use(at, n int64) *requested {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := a.request(at, n)
	if !r.begun && aheadOf(r.sequence) >= leastAhead && r.to < a.size {
		a.request(r.to, leastAhead)
	}
	r.begun, r.passed = true, r.passed || at+n+mostGap >= r.to
	return r
}

// request returns the range with the byte at. A new one has n bytes, or more if it continues a sequence.
func (a *ahead) request(at, n int64) *requested {
	r := &requested{from: at, to: a.size}
	for _, o := range slices.Backward(a.ranges) {
		switch {
		case at < o.from:
			r.to = min(r.to, o.from)
		case at < o.to:
			return o
		case at <= o.to+mostGap:
			r.sequence = max(r.sequence, o.sequence)
		}
	}
	n = min(max(n, aheadOf(r.sequence)), mostAhead, r.to-at)
	r.to, r.sequence, r.done = at+n, r.sequence+n, make(chan struct{})
	for a.room -= n; len(a.ranges) > 0 && (a.room < 0 || len(a.ranges) >= mostRanges); {
		i := max(0, slices.IndexFunc(a.ranges, func(o *requested) bool { return o.passed }))
		a.room += a.ranges[i].to - a.ranges[i].from
		a.ranges = slices.Delete(a.ranges, i, i+1)
	}
	a.ranges = append(a.ranges, r)
	a.requests.Go(func() {
		defer close(r.done)
		r.bytes = make([]byte, n)
		_, r.err = a.Object.ReadAt(a.ctx, at, r.bytes)
	})
	return r
}

func (a *ahead) Close() error {
	a.requests.Wait()
	return a.Object.Close()
}
