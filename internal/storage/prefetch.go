package storage

import (
	"cmp"
	"slices"

	"halorun/internal/byterange"
)

// Prefetch is ranges of objects that will soon be read, in any order. Objects without an Ahead ignore it, and it never
// changes what a read returns. The zero value is empty. One goroutine uses it at a time.
type Prefetch struct {
	// Gap is the most bytes between two ranges that are always fetched with them. Other gaps are
	// fetched only if they are small beside the ranges.
	Gap int64

	parts []objectRanges
	bytes int64
	ends  []func()

	awaited []chan struct{} // closed when an Expected object is there
	later   []*later
}

// later is a prefetch that a goroutine fills and starts.
type later struct {
	Prefetch
	started chan struct{}
}

// objectRanges is the part of a Prefetch for one object: the ranges that Add got, and the fetched bytes
// that stay in memory from Start to End.
type objectRanges struct {
	*Ahead
	ranges []byterange.Range
	held   []*extent
}

// Add adds n bytes of an object, before Start.
func (v *Prefetch) Add(o Object, at, n int64) {
	a := aheadOf(o)
	if a == nil || at < 0 || at >= a.size || n <= 0 {
		return
	}
	i := slices.IndexFunc(v.parts, func(p objectRanges) bool { return p.Ahead == a })
	if i < 0 {
		i, v.parts = len(v.parts), append(v.parts, objectRanges{Ahead: a})
	}
	p, r := &v.parts[i], byterange.Range{From: at, To: at + min(n, a.size-at)}
	v.bytes += r.Len()
	if last := len(p.ranges) - 1; last >= 0 {
		before := &p.ranges[last]
		if gap := max(r.From-before.To, before.From-r.To); gap > 0 && gap <= v.Gap {
			v.bytes += gap
		} else if r.From == before.To {
			before.To = r.To
			return
		}
	}
	p.ranges = append(p.ranges, r)
}

// Bytes returns about how much memory the prefetch takes from Start to End.
func (v *Prefetch) Bytes() int64 { return v.bytes }

// AtEnd makes End call a function, such as one that closes an object.
func (v *Prefetch) AtEnd(do func()) { v.ends = append(v.ends, do) }

// Later adds about n bytes whose places are known only after a request. fill adds them to another prefetch, in a
// goroutine of its own.
func (v *Prefetch) Later(n int64, fill func(*Prefetch)) {
	l := &later{Prefetch{Gap: v.Gap}, make(chan struct{})}
	v.bytes, v.later = v.bytes+n, append(v.later, l)
	go func() {
		defer close(l.started)
		fill(&l.Prefetch)
		l.Start()
	}()
}

// Settle waits until the goroutines of Later have started their requests. Reads before that would
// request their bytes one by one.
func (v *Prefetch) Settle() {
	for _, l := range v.later {
		<-l.started
		l.Settle()
	}
}

func isPending(c chan struct{}) bool {
	select {
	case <-c:
		return false
	default:
		return true
	}
}

// mostPrefetched is the most bytes that one prefetch fetches of an object, whatever a file's tables say.
const mostPrefetched = 64 << 20

// Start joins neighbouring ranges, and requests those that are missing. They stay in memory until End.
func (v *Prefetch) Start() {
	for i := range v.parts {
		p, left := &v.parts[i], int64(mostPrefetched)
		ranges := joined(p.ranges, v.Gap)
		p.mu.Lock()
		for _, r := range ranges {
			r.To = min(r.To, r.From+left)
			left -= r.Len()
			p.cover(r, false, func(c *extent) {
				c.holds++
				p.held = append(p.held, c)
			})
		}
		p.mu.Unlock()
	}
}

// cover visits the extents of a range, and requests the missing ones. a.mu must be held.
func (a *Ahead) cover(r byterange.Range, cache bool, visit func(*extent)) {
	for r.Len() > 0 && a.err == nil {
		c := a.find(r.From)
		if c == nil {
			c = a.request(r.From, r.Len(), cache)
		}
		visit(c)
		r.From = c.To
	}
	a.dispatch()
}

// joined sorts ranges and joins neighbours.
func joined(ranges []byterange.Range, gap int64) (all []byterange.Range) {
	const padding, wasteShare = 64, 10 // a COG has 8 bytes between tiles
	slices.SortFunc(ranges, func(a, b byterange.Range) int { return cmp.Compare(a.From, b.From) })
	var credit int64
	for _, r := range ranges {
		credit += r.Len() / wasteShare
		if last := len(all) - 1; last >= 0 {
			if between := r.From - all[last].To; between <= max(gap, padding, min(credit, smallAhead)) {
				all[last].To, credit = max(all[last].To, r.To), credit-max(0, between)
				continue
			}
		}
		all = append(all, r)
	}
	return all
}

// Late reports whether a reader would have to wait now, and starting a prefetch earlier could have avoided that.
func (v *Prefetch) Late() bool {
	if slices.ContainsFunc(v.awaited, isPending) || slices.ContainsFunc(v.later, func(l *later) bool { return isPending(l.started) || l.Late() }) {
		return true
	}
	return slices.ContainsFunc(v.parts, func(p objectRanges) bool {
		return slices.ContainsFunc(p.held, func(c *extent) bool { return !c.arrived() })
	})
}

// End frees the ranges and cancels their requests, unless another prefetch or a read needs them. The prefetch is then empty.
func (v *Prefetch) End() {
	for _, p := range v.parts {
		p.mu.Lock()
		for _, c := range p.held {
			p.release(c)
		}
		p.mu.Unlock()
	}
	for _, l := range v.later {
		if isPending(l.started) {
			go func() { <-l.started; l.End() }()
		} else {
			l.End()
		}
	}
	for _, do := range v.ends {
		do()
	}
	*v = Prefetch{Gap: v.Gap}
}

// Stream replaces Start and End for ranges of any size that readers read in sequence, with what lies between ranges of up to
// Gap bytes apart. A few large requests then stay ahead of each reader.
func (v *Prefetch) Stream() {
	for _, p := range v.parts {
		p.mu.Lock()
		p.stream, p.starts = joined(p.ranges, v.Gap), nil
		if !p.remote && p.err == nil {
			p.beginStream()
		}
		p.mu.Unlock()
	}
	v.End()
}

// Gap returns the largest Prefetch.Gap that is worth saving a request for an object.
func Gap(o Object) int64 {
	if IsRemote(o) {
		return 1 << 20
	}
	return 0
}

// Expect requests n bytes that will be read often, such as a table or a small file, and keeps them while there is room.
// It does nothing unless the object IsRemote.
func Expect(o Object, at, n int64) {
	if a := aheadOf(o); IsRemote(o) && at >= 0 && at < a.size {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.cover(byterange.Range{From: at, To: at + min(n, a.size-at, a.capacity/2)}, true, func(*extent) {})
	}
}
