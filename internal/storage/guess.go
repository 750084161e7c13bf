package storage

import (
	"slices"

	"halorun/internal/byterange"
)

// guesses is the state from which an Ahead predicts the reads that no Prefetch has announced. It
// knows three patterns. In a sequence, each read begins about where the last one ended, and
// requests grow with the sequence. The stream is what Prefetch.Stream has declared to be
// read in order. Small reads are taken for headers, such as the directories of a TIFF, and get the
// bytes around them.
//
// Several processes may each read a part of the object, so a guess fetches only a small share of
// what was read before. Only the stream is known to be needed in full.
type guesses struct {
	stream byterange.Set // each range is read in sequence
	starts []int64       // where readers have entered it, as for each plane
	credit int64         // bytes that may still be read around headers
	// Small reads at equal distances are the directories of a stack.
	last, stride, strides int64
}

const (
	// aheadShare limits what is read in vain: a large request has at most this share of the bytes that were read
	// in sequence before it, and two requests are ahead.
	aheadShare = 16
	leastAhead = 16 << 10 // bytes of a request that is worth the background
	smallAhead = 64 << 10
	mostGap    = 1 << 10 // between two reads in sequence

	creditShare  = 256 // of the size of the object
	leastHeader  = 512
	headerBytes  = 8 << 10   // of a read that is probably part of a header
	firstHeaders = 192 << 10 // holds the EXIF, profile and preview of a photo

	streamRequests = 4 // that are ahead of a stream
	mostStarts     = 1024
)

// readAheadBytes returns the size of a request after so many bytes in sequence. Small requests cost their server
// more than their bytes, so they grow faster.
func readAheadBytes(n int64) int64 { return max(n/aheadShare, min(n/8, smallAhead)) }

// requestOnMiss requests a byte that a read of n bytes needs, and what may be read next. a.mu must be held, as below.
func (a *Ahead) requestOnMiss(at, n int64) *extent {
	var before extent
	if i := a.indexAfter(at); i > 0 {
		before.Range, before.sequence = a.extents[i-1].Range, a.extents[i-1].sequence
	}
	switch {
	case a.stream.Around(at).Len() > 0:
		if at > before.To+mostGap && len(a.starts) < mostStarts {
			a.starts = append(a.starts, at)
		}
		return a.requestInSequence(at, max(n, a.streamRequestBytes(at)), 1)
	case at > before.To+mostGap:
		before.sequence = 0
	}
	around := min(smallAhead, a.credit/4)
	if n > headerBytes || (!a.remote && around <= n) {
		return a.requestInSequence(at, max(n, readAheadBytes(before.sequence)), before.sequence)
	}
	if a.remote && at < min(firstHeaders, before.To+smallAhead) {
		return a.requestInSequence(before.To, at-before.To+smallAhead, 0)
	}
	// The values of a directory lie before or after it.
	from, n := max(before.To, at-around/4), max(n, leastHeader, readAheadBytes(before.sequence))
	a.credit /= 2 // a long chain of directories gains nothing
	c := a.requestInSequence(from, at-from+max(n, around), before.sequence)
	c.holds++ // so that it is not evicted
	a.followStride(at, n)
	c.holds--
	return c
}

// requestInSequence requests an extent that continues a sequence of the given length.
func (a *Ahead) requestInSequence(at, n, sequence int64) *extent {
	c := a.request(at, n, true)
	c.sequence = sequence + c.Len()
	return c
}

// followStride requests the next directories if the last three have had equal distances.
func (a *Ahead) followStride(at, n int64) {
	if d := at - a.last; d > 0 && d < headerBytes {
		return // the same directory
	} else if d != a.stride || d <= 0 {
		a.last, a.stride, a.strides = at, d, 0
		return
	}
	a.last, a.strides = at, min(2*a.strides+2, 2*maxStoreRequests)
	for range a.strides {
		a.last += a.stride
		if a.last < a.size && a.find(a.last) == nil {
			a.requestInSequence(a.last, n, 0)
		}
	}
}

// beginStream requests the first bytes of the stream, so that the link works while its readers have other bytes.
func (a *Ahead) beginStream() {
	for _, r := range a.stream {
		if _, unread := a.streams(); unread >= a.capacity/4 {
			break
		}
		if a.find(r.From) == nil {
			a.continueAfter(a.requestInSequence(r.From, a.streamRequestBytes(r.From), 1))
		}
	}
	a.dispatch()
}

// continueAfter requests what follows an extent that a reader has entered.
func (a *Ahead) continueAfter(c *extent) {
	stream := a.stream.Around(c.From)
	if stream.Len() == 0 {
		if n := readAheadBytes(c.sequence); n >= leastAhead && c.sequence > c.Len() && c.To < a.size && a.find(c.To) == nil {
			a.requestInSequence(c.To, n, c.sequence)
		}
		return
	}
	for at, i := c.To, 0; i < streamRequests && stream.Has(at); i++ {
		next := a.find(at)
		if next == nil {
			n := a.streamRequestBytes(at)
			if _, unread := a.streams(); unread+n > a.capacity/2 || slices.Contains(a.starts, at) {
				return
			}
			next = a.requestInSequence(at, n, 1)
		}
		at = next.To
	}
}

// streamRequestBytes returns the size of a request in the stream. Planes may be read side by side,
// and share the budget.
func (a *Ahead) streamRequestBytes(at int64) int64 {
	readers, _ := a.streams()
	stream := a.stream.Around(at)
	budget, rest := a.capacity, stream.To-at
	if stream.Len() <= budget/2 {
		return rest
	}
	for _, start := range a.starts {
		if start > at { // another reader has read on from there
			rest = min(rest, start-at)
		}
	}
	return min(rest, max(leastAhead, budget/2/streamRequests/max(1, readers)))
}

// streams returns the number of extents that sequences are in, and the bytes that wait for them.
func (a *Ahead) streams() (readers, unread int64) {
	for i, c := range a.extents {
		entered := i+1 < len(a.extents) && a.extents[i+1].From == c.To && a.extents[i+1].begun
		switch {
		case !c.cached || c.sequence <= c.Len() || entered:
		case !c.begun:
			unread += c.Len()
		case !c.readToEnd:
			readers++
		}
	}
	return readers, unread
}
