package ranks

import (
	"context"
	"fmt"
	"slices"

	"halorun/internal/codec/jpeg"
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
//	each rank guesses those of a range of bytes (search.go) ──► the head proves and joins them ──► all get the table
//
// The table affects only the speed. So it has no checkpoint, and is found again if the head loses it.

// needsEntries reports whether a table of entry points pays, for so many members and threads in all.
func (j Job) needsEntries(p *recipe.Image, members, threads int) bool {
	fewRead := threads <= mostSharing || p.Stages[0].Grid() != nil // one thread reads for user code
	sharesDecoder := members == 1 && fewRead && !p.Chunks.Any() && !storage.IsAddress(j.Input.Path)
	return p.Search != "" && p.Stack == nil && threads > 1 && !sharesDecoder
}

// findEntries gives all members the table of INPUT's entry points, if the head's plan needs one. If that shows the link to be the
// limit, the head calls planAgain with the rows that each member has bytes of, and with the cost of its link.
func (r *Rank) findEntries(ctx context.Context, planAgain func(rows []kernels.Rows, link float64)) error {
	if !r.job.needsEntries(r.image, r.world.Size(), r.world.Staying()*r.job.threads()) {
		return nil
	}
	defer r.meter.Time(meter.Read)()
	index := &r.input.index
	index.Space.Create = scratch.ForAllocator(scratch.In(r.job.Scratch))
	index.Space.SetLimit(r.budget().spillBytes())

	var s search
	if r.world.IsHead() && index.Table == nil && (len(rowset.Union(r.plan.Stages[0].Runs...)) > 0 || r.plan.ForTable > 0) {
		s = r.divideSearch()
	}
	if err := group.Broadcast(ctx, r.world, &s); err != nil {
		return fmt.Errorf("share the search for entry points: %w", err)
	}

	var table []byte
	var link float64
	broadcast := func(ctx context.Context, all *guesses) (err error) {
		if all != nil {
			if index.Table, link, err = r.join(ctx, s, all); err != nil {
				return err
			}
		}
		if table, err = r.world.BcastBytes(ctx, r.job.Head, index.Table.Append(nil), group.MaxValue); err != nil {
			return fmt.Errorf("broadcast the entry points: %w", err)
		}
		return nil
	}
	var err error
	if s.Data.Len() > 0 {
		err = r.search(ctx, s, broadcast)
	} else {
		err = broadcast(ctx, nil)
	}
	if err != nil {
		return err
	}

	found := jpeg.ParseEntries(table)[0]
	if r.hasEntries = len(found) > 0; r.hasEntries {
		index.Table = found
	}
	r.input.reader().Entries().Attach(index)
	compute, _ := r.costs()
	linkIsLimit := link*float64(len(s.Fetchers)*r.job.threads()) > compute
	if linkIsLimit && r.input.reader().Entries().Orientation <= 2 {
		planAgain(r.searchedRows(s), link)
	}
	return nil
}

// divideSearch gives each member about the bytes that the plan lets it decode.
func (r *Rank) divideSearch() (s search) {
	const leastPart, mostPart, partsOfThread = 8 * jpeg.Overlap, 2 << 20, 32
	before := []int64{0} // the rows of the members before each one
	for m := range r.world.Size() {
		rows := int64(rowset.Union(r.plan.Stages[0].ThreadsOf(m, r.plan.Threads)...).Len())
		isFetcher := slices.Contains(r.plan.Fetchers, m)
		switch {
		case !r.plan.Readers[m], isFetcher && r.image.Search == rastersource.ByMarkers:
			rows = 0
		case isFetcher && rows > 0:
			s.Fetchers = append(s.Fetchers, m)
		}
		before = append(before, before[m]+rows)
	}
	for m := r.job.Head + 1; m < len(before) && before[len(before)-1] == 0; m++ {
		before[m] = 1
	}

	// A crop needs nothing below it. If this estimate is too low, readers skip the rest.
	file, st := r.input.reader().Entries(), r.image.Stages[0]
	s.Data = file.Data()
	if file.Orientation <= 2 {
		needed := float64(st.InRows(kernels.Rows{Hi: st.Out.Height}).Hi) / float64(st.In.Height)
		s.Data.To = s.Data.From + int64(needed*float64(s.Data.Len()))
	}
	s.PartBytes = min(max(leastPart, s.Data.Len()/int64(partsOfThread*r.world.Size()*r.plan.Threads)), mostPart)
	part := func(m int) int { return int(int64(s.count()) * before[m] / before[len(before)-1]) }
	for m := range r.world.Size() {
		s.Parts = append(s.Parts, kernels.Rows{Lo: part(m), Hi: part(m + 1)})
	}
	s.Fetchers = slices.DeleteFunc(s.Fetchers, func(m int) bool { return s.Parts[m].Len() == 0 })
	return s
}

// searchedRows returns by member the rows of the first stage that come from its parts.
func (r *Rank) searchedRows(s search) (all []kernels.Rows) {
	st := r.image.Stages[0]
	read := st.InRows(kernels.Rows{Hi: st.Out.Height})
	row := func(part int) int {
		y := r.input.reader().Entries().ShareBefore(s.offset(part)) * float64(st.In.Height)
		return int((y - float64(read.Lo)) / float64(read.Len()) * float64(st.Out.Height))
	}
	for _, parts := range s.Parts {
		all = append(all, kernels.Rows{Lo: row(parts.Lo), Hi: row(parts.Hi)})
	}
	return all
}
