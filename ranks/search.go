package ranks

import (
	"cmp"
	"context"
	"encoding/binary"
	"math"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/internal/byterange"
	"halorun/internal/codec/jpeg"
	"halorun/internal/raster"
	"halorun/kernels"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

// search divides the search for entry points. Each member goes through its parts from the front. If the link is slower than
// the head's search, or another member has finished, the head goes through the others' from the back. So a slow link carries
// only the bytes for which it has time.
type search struct {
	Data      byterange.Range
	PartBytes int64
	Parts     []kernels.Rows // by member: the numbers of its parts
	Fetchers  []int
}

func (s search) count() int { return int((s.Data.Len() + s.PartBytes - 1) / s.PartBytes) }

func (s search) offset(part int) int64 { return min(s.Data.From+int64(part)*s.PartBytes, s.Data.To) }

// compareEvery is the interval in which the head compares its link with its own search.
const compareEvery = 250 * time.Millisecond

// guesses collects the results of a search on the head.
type guesses struct {
	mu         sync.Mutex
	of         [][]byte        // by part
	open       []kernels.Rows  // by member: the parts that have not arrived, and that the head has not taken
	searched   []int           // by member: how many parts
	spent      meter.Stopwatch // by the head's threads
	missing    int
	help       chan struct{} // closed when the head is to take over parts
	askForHelp func()
	complete   chan struct{}
}

func newGuesses(s search) *guesses {
	help := make(chan struct{})
	return &guesses{
		of: make([][]byte, s.count()), open: slices.Clone(s.Parts), searched: make([]int, len(s.Parts)), missing: s.count(),
		help: help, askForHelp: sync.OnceFunc(func() { close(help) }), complete: make(chan struct{}),
	}
}

func (all *guesses) put(member, part int, guess []byte) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.searched[member]++
	if all.of[part] != nil {
		return
	}
	all.of[part] = guess
	all.missing--
	if all.missing == 0 {
		close(all.complete)
	}
}

// takeLast gives the head the last part of the member that has most left.
func (all *guesses) takeLast() (part int, ok bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for {
		most := &all.open[0]
		for m := range all.open {
			open := &all.open[m]
			for open.Len() > 0 && all.of[open.Lo] != nil {
				open.Lo++
			}
			if open.Len() > most.Len() {
				most = open
			}
		}
		if most.Len() == 0 {
			return 0, false
		}
		most.Hi--
		if all.of[most.Hi] == nil {
			return most.Hi, true
		}
	}
}

// search does this member's part of a search, until await returns. On the head, await gets what is collected.
func (r *Rank) search(ctx context.Context, s search, await func(context.Context, *guesses) error) error {
	r.input.index.Searching = true
	defer func() { r.input.index.Searching = false }()

	tag, self := r.world.Tag(), r.world.Rank()
	var all *guesses
	if r.world.IsHead() {
		all = newGuesses(s)
		all.open[self] = kernels.Rows{}
	}
	report := func(ctx context.Context, part int, guess []byte) error {
		if all == nil {
			return r.world.Send(ctx, r.job.Head, tag, binary.AppendUvarint(nil, uint64(part)), guess)
		}
		all.put(self, part, guess)
		return nil
	}
	receive := func(ctx context.Context, member int) error {
		for range s.Parts[member].Len() {
			b, err := r.world.RecvBytes(ctx, member, tag, group.MaxValue)
			if err != nil {
				return err
			}
			part, n := binary.Uvarint(b)
			all.put(member, int(part), b[n:])
		}
		all.askForHelp()
		return nil
	}

	work := func(ctx context.Context) error {
		g, ctx := errgroup.WithContext(ctx)
		for member := range s.Parts {
			if all != nil && member != self && s.Parts[member].Len() > 0 {
				g.Go(func() error { return receive(ctx, member) })
			}
		}
		return group.WaitWith(g, func() error {
			return r.input.share(ctx, s.Fetchers, func(ctx context.Context) error { return r.guess(ctx, s, all, report) })
		})
	}
	_, err := r.withdrawable(ctx, tag, work, func(ctx context.Context) (bool, error) { return true, await(ctx, all) })
	return err
}

// guess reports the guesses for this member's parts. The threads take them in turn, while the next one arrives.
func (r *Rank) guess(ctx context.Context, s search, all *guesses, report func(context.Context, int, []byte) error) error {
	file := r.input.reader().Entries()
	g, running := errgroup.WithContext(ctx)
	g.SetLimit(r.job.threads())
	start := func(part int) {
		bytes := byterange.Range{From: s.offset(part), To: s.offset(part + 1)}
		done := file.Request(bytes)
		g.Go(func() error {
			defer done()
			r.probe.Step("search", 0)
			if all != nil {
				defer all.spent.Start()()
			}
			guess, err := file.Guess(bytes)
			if err != nil {
				return r.searchError(ctx, err)
			}
			r.meter.Worked()
			return report(running, part, guess.Append(nil))
		})
	}

	own := s.Parts[r.world.Rank()]
	for part := own.Lo; part < own.Hi && running.Err() == nil; part++ {
		start(part)
	}
	if all != nil {
		for part, ok := all.takeLast(); ok && running.Err() == nil; part, ok = all.takeLast() {
			start(part)
			if all.spent.Total() > compareEvery/2 { // enough to know the head's speed
				break
			}
		}
		select {
		case <-all.help:
		case <-running.Done():
		}
		for part, ok := all.takeLast(); ok && running.Err() == nil; part, ok = all.takeLast() {
			start(part)
		}
	}
	return cmp.Or(g.Wait(), context.Cause(ctx))
}

func (r *Rank) searchError(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	return cmp.Or(context.Cause(ctx), error(&raster.InputError{Name: r.job.Input.Name, Err: err}))
}

// linkCost returns at most what sending all of INPUT costs the head's link, if so many bytes a second have left the head.
// It also returns the head's speed, by which it converts seconds to costs.
func (r *Rank) linkCost(s search, all *guesses, rate float64) (link, costASecond float64) {
	all.mu.Lock()
	defer all.mu.Unlock()
	searchSeconds := all.spent.Total().Seconds() / float64(max(1, all.searched[r.job.Head])) * float64(s.count())
	if searchSeconds == 0 || rate == 0 {
		return 0, 0
	}
	costASecond = cmp.Or(r.costASecond, searchCost*inputSize(r.image)/searchSeconds)
	return float64(s.Data.Len()) / rate * costASecond, costASecond
}

// join proves the guesses when all have arrived, and returns what the rest costs the link. A single thread on the head needs no
// table. So join returns none if the rest of the search would take longer than that link can save.
func (r *Rank) join(ctx context.Context, s search, all *guesses) (jpeg.Entries, float64, error) {
	began, sent := time.Now(), r.world.Crossed().Sent
	compute, _ := r.costs()
	servesAll := r.job.Head < r.world.Staying() && len(s.Fetchers) == r.world.Size()-1
	mayGiveUp := servesAll && r.job.threads() == 1 && r.knowsCosts() && !r.image.Chunks.Any()
	for missingBefore := 1.0; ; {
		select {
		case <-all.complete:
		case <-time.After(compareEvery):
		case <-ctx.Done():
			return nil, 0, context.Cause(ctx)
		}

		arrived := float64(r.world.Crossed().Sent - sent) // the members keep these bytes
		link, costASecond := r.linkCost(s, all, arrived/time.Since(began).Seconds())
		missing := all.missingShare()
		if missing == 0 {
			table, err := r.input.reader().Entries().Join(jpeg.ParseEntries(slices.Concat(all.of...)))
			return table, link * max(0, 1-arrived/float64(s.Data.Len())), r.searchError(ctx, err)
		}
		searching := searchCost * inputSize(r.image)
		if link > searching/float64(r.job.threads()) || missing == missingBefore {
			all.askForHelp()
		}
		missingBefore = missing
		const leastGain = 1.5 // the estimates are rough
		saved := compute * compute / (compute + link)
		if mayGiveUp && link > 0 && saved < leastGain*missing*searching {
			r.costASecond = costASecond
			return nil, math.Inf(1), nil
		}
	}
}

func (all *guesses) missingShare() float64 {
	all.mu.Lock()
	defer all.mu.Unlock()
	return float64(all.missing) / float64(len(all.of))
}
