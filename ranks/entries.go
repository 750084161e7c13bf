package ranks

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/internal/byterange"
	"halorun/internal/codec/jpeg"
	"halorun/internal/raster"
	rastersource "halorun/internal/raster/source"
	"halorun/internal/recipe"
	"halorun/internal/rowset"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/kernels"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

// Before ranks decode their parts of a JPEG, they find its entry points together:
//
//	each rank guesses those of a range of bytes ──► the head proves and joins them ──► all get the table
//
// The table affects only the speed. So it has no checkpoint, and is found again if the head loses it.

// needsEntries reports whether a table of entry points pays, for so many members and threads in all.
func (j Job) needsEntries(p *recipe.Image, members, threads int) bool {
	sharesDecoder := members == 1 && threads <= mostSharing && !p.Chunks.Any() && !storage.IsAddress(j.Input.Path)
	return p.Search != "" && p.Stack == nil && threads > 1 && !sharesDecoder
}

// findEntries gives all members the table of INPUT's entry points, if the plan needs one.
func (r *Rank) findEntries(ctx context.Context) (err error) {
	readsInput := len(rowset.Union(r.plan.Stages[0].Runs...)) > 0 || r.plan.ForTable > 0
	if !readsInput || !r.job.needsEntries(r.image, r.world.Size(), r.world.Staying()*r.plan.Threads) {
		return nil
	}
	defer r.meter.Time(meter.Read)()
	index := &r.input.index
	index.Space.Create = scratch.ForAllocator(scratch.In(r.job.Scratch))
	index.Space.SetLimit(r.budget().spillBytes())

	var ranges []byterange.Range // by member
	if r.world.IsHead() && index.Table == nil {
		ranges = r.searchRanges()
	}
	if err := group.Broadcast(ctx, r.world, &ranges); err != nil {
		return fmt.Errorf("share the search for entry points: %w", err)
	}
	if ranges != nil {
		if err := r.search(ctx, ranges); err != nil {
			return err
		}
	}

	table, err := r.world.BcastBytes(ctx, r.job.Head, index.Table.Append(nil), group.MaxValue)
	if err != nil {
		return fmt.Errorf("broadcast the entry points: %w", err)
	}
	index.Table = jpeg.ParseEntries(table)[0]
	r.input.reader().Entries().Attach(index)
	return nil
}

// searchRanges divides the file among the members, so that each searches about what it will decode.
func (r *Rank) searchRanges() (ranges []byterange.Range) {
	const serving = 0.125 // the time to send a range, beside the time to search it
	weights, sum := make([]float64, r.world.Size()), 0.0
	for m := range weights {
		switch {
		case m == r.job.Head && r.image.Search == rastersource.ByCodes && m >= r.world.Staying():
		case m == r.job.Head:
			weights[m] = max(0.01, 1-serving*float64(len(r.plan.Fetchers)))
		case r.image.Search == rastersource.ByMarkers && slices.Contains(r.plan.Fetchers, m):
		case r.plan.Readers[m] && !r.world.Leaves(m):
			weights[m] = 1
		}
		sum += weights[m]
	}

	// A crop needs nothing below it. If this estimate is too low, readers skip the rest.
	file := r.input.reader().Entries()
	data, st := file.Data(), r.image.Stages[0]
	size := float64(data.Len())
	if file.Orientation <= 2 {
		size *= float64(st.InRows(kernels.Rows{Hi: st.Out.Height}).Hi) / float64(st.In.Height)
	}
	for _, weight := range weights {
		data.To = data.From + int64(size*weight/max(sum, 0.01))
		ranges, data.From = append(ranges, data), data.To
	}
	return ranges
}

// search gives the head the table.
func (r *Rank) search(ctx context.Context, ranges []byterange.Range) error {
	index := &r.input.index
	index.Searching = true
	defer func() { index.Searching = false }()

	var own []byte
	fetchers := slices.DeleteFunc(slices.Clone(r.plan.Fetchers), func(m int) bool { return ranges[m].Len() == 0 })
	err := r.input.share(ctx, fetchers, func(ctx context.Context) (err error) {
		own, err = r.guess(ctx, ranges[r.world.Rank()])
		return r.searchError(ctx, err)
	})
	if err != nil {
		return err
	}

	all, err := r.world.GatherBytes(ctx, r.job.Head, own, group.MaxValue)
	if err != nil {
		return fmt.Errorf("collect the entry points: %w", err)
	}
	if r.world.IsHead() {
		index.Table, err = r.input.reader().Entries().Join(jpeg.ParseEntries(slices.Concat(all...)))
	}
	return r.searchError(ctx, err)
}

// guess returns the guesses for a range. The threads take its parts in turn, while the next one arrives.
func (r *Rank) guess(ctx context.Context, all byterange.Range) ([]byte, error) {
	const leastPart, mostPart = 8 * jpeg.Overlap, 2 << 20
	threads := int64(r.plan.Threads)
	rounds := all.Len()/(threads*mostPart) + 1
	size := max(leastPart, all.Len()/(threads*rounds)+1)

	file, guesses := r.input.reader().Entries(), make([][]byte, all.Len()/size+1)
	g, running := errgroup.WithContext(ctx)
	g.SetLimit(r.plan.Threads)
	for at := all.From; at < all.To && running.Err() == nil; at += size {
		part := byterange.Range{From: at, To: min(at+size, all.To)}
		done := file.Request(part)
		g.Go(func() error {
			defer done()
			r.probe.Step("search", 0)
			guess, err := file.Guess(part)
			guesses[(at-all.From)/size] = guess.Append(nil)
			r.meter.Worked()
			return err
		})
	}
	err := cmp.Or(g.Wait(), context.Cause(ctx))
	return slices.Concat(guesses...), err
}

func (r *Rank) searchError(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	return cmp.Or(context.Cause(ctx), error(&raster.InputError{Name: r.job.Input.Name, Err: err}))
}
