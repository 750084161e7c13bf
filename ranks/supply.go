package ranks

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/recipe/compute"
	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/group"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

// supply describes how threads get the rows of a stage's input.
type supply struct {
	have        []comm.Placed  // location of all rows
	readForPeer kernels.Reader // reads rows for other ranks
	// turned, unless nil, returns a thread's reader for rows that are rearranged already.
	turned func() kernels.Reader
	// area reads or lends part of the rows, for any rank. It is nil unless the stage rearranges its input.
	area      kernels.AreaReader
	withAreas func(use func() error) error // unless nil, lent rows may be read only in use
	// reads has by thread the rows that it reads, in that order, and rowBytes their size. nil means the result of readsOf.
	reads    [][]kernels.Rows
	rowBytes int
	owned    []rowset.Set                    // by rank: the rows that it gets with read; nil if each thread decodes its own
	read     func(thread int) kernels.Reader // nil if this rank owns no rows
	// onDemand says for each rank whether it fetches rows only when it needs them. Sending a row
	// early may decode a whole chunk row, which would fill the sender's memory. It is nil if
	// sending is cheap.
	onDemand []bool
	begin    func(context.Context, *errgroup.Group) // called first, unless nil
	serial   bool                                   // read waits for the only decoder
	kind     meter.Activity                         // category of the waiting time
	step     string                                 // name of that category for a Probe
}

// supplier calls use with the supply of a stage for the present plan.
type supplier func(ctx context.Context, use func(context.Context, supply) error) error

// rowMessageBytes is the size of the messages that carry rows to a thread. Very short rows may make
// smaller messages.
const (
	rowMessageBytes = 1 << 20
	maxMessageRows  = 4096
)

func rowsOfMessage(rowBytes int) int { return min(max(1, rowMessageBytes/rowBytes), maxMessageRows) }

// openReaders starts sending and receiving the rows of a stage's input. It returns a reader for
// each of this rank's threads.
func (r *Rank) openReaders(ctx context.Context, g *errgroup.Group, part compute.Part, stage int, planned plan.Stage, s supply) []*threadReader {
	if s.begin != nil {
		s.begin(ctx, g)
	}
	switch st := part.Image.Stages[stage]; {
	case st.Rearrange != nil:
		return r.openRearranged(ctx, g, st, readsOf(part, stage, planned), s)
	case s.owned == nil:
		return slices.Repeat([]*threadReader{{supply: s, meter: r.meter}}, r.plan.Threads)
	case s.reads == nil:
		s.reads = readsOf(part, stage, planned)
	}
	rowBytes := s.rowBytes
	messageRows := rowsOfMessage(rowBytes)
	firstRows := messageRows
	if r.world.Spread() {
		firstRows = max(1, messageRows/16)
	}
	var lent rowbuf.Pool
	lend := func(_ context.Context, q comm.Rect) ([][]byte, error) {
		dst := lent.Get(int(q.Y1-q.Y0), rowBytes)
		return dst, s.readForPeer(int(q.Y0), dst)
	}
	self, own := r.world.Rank(), s.owned
	readers := make([]*threadReader, r.plan.Threads)
	for thread := range readers {
		flow := comm.Flow{Have: s.have}
		var local []kernels.Rows
		for to := range r.world.Size() {
			for _, c := range cutMessages(rowset.Set(s.reads[to*r.plan.Threads+thread]).Without(own[to]), firstRows, messageRows) {
				flow.Need = append(flow.Need, comm.Placed{Rank: to, Rect: group.Rect(c, rowBytes)})
				if to == self {
					local = append(local, c)
				}
			}
		}
		mover := r.world.NewMover(r.world.Tag(), flow, lend)
		mover.Done, mover.Ask = lent.Put, s.onDemand != nil
		g.Go(func() error { return mover.Serve(ctx) })
		readers[thread] = &threadReader{supply: s, meter: r.meter, own: own[self], received: bufferedReader(ctx, g, local, rowBytes, !mover.Ask || !s.onDemand[self], func(i int, rows [][]byte) error {
			return mover.Fetch(ctx, i, rows)
		})}
		if s.read != nil {
			readers[thread].local = s.read(thread)
		}
	}
	return readers
}

// cutMessages divides rows into messages, which grow with the rows before them. A new plan waits for those that are under way,
// so they must be short while a link may still prove slow.
func cutMessages(rows rowset.Set, least, most int) (all []kernels.Rows) {
	before := 0
	for _, run := range rows {
		for run.Len() > 0 {
			n := min(run.Len(), max(least, min(before/8, most)))
			all = append(all, kernels.Rows{Lo: run.Lo, Hi: run.Lo + n})
			run.Lo, before = run.Lo+n, before+n
		}
	}
	return all
}

// threadReader supplies a thread with rows. local reads the rows in own, which this rank has
// itself. received reads all other rows, which arrive in messages.
type threadReader struct {
	supply
	meter           *meter.Meter
	own             rowset.Set
	local, received kernels.Reader
	waited          atomic.Int64 // nanoseconds spent waiting for rows
}

// rows fills dst with the rows from y on.
func (l *threadReader) rows(y int, dst [][]byte) error {
	for len(dst) > 0 {
		began, n, local := time.Now(), len(dst), false
		if part := l.own.Within(kernels.Rows{Lo: y, Hi: y + n}); len(part) > 0 {
			if n, local = part[0].Lo-y, part[0].Lo == y; local {
				n = part[0].Len()
			}
		}
		read, activity := l.received, meter.Halo
		if local {
			read, activity = l.local, l.kind
		}
		back, fed := l.meter.Switch(meter.Compute, activity), func() {}
		if !local || l.serial {
			fed = l.meter.Starved.Start()
		}
		err := read(y, dst[:n])
		fed()
		back()
		if err != nil {
			return err
		}
		// Otherwise the rows are in memory, and reading them is part of computing.
		if !local || l.kind == meter.Read {
			l.waited.Add(int64(time.Since(began)))
		}
		y, dst = y+n, dst[n:]
	}
	return nil
}

// readsOf returns by thread the rows that it reads of a stage's input.
func readsOf(part compute.Part, stage int, planned plan.Stage) (all [][]kernels.Rows) {
	for thread := range planned.Runs {
		all = append(all, part.Reads(part.Tasks(stage, planned.Assigned(thread))))
	}
	return all
}

// setDecoders says by member which rows it decodes.
func (s *supply) setDecoders(owned []rowset.Set) {
	s.owned = owned
	for m, runs := range owned {
		for _, rows := range runs {
			s.have = append(s.have, comm.Placed{Rank: m, Rect: group.Rect(rows, s.rowBytes)})
		}
	}
}

// wantedOf returns by thread the rows that it reads of those that a member owns.
func (s *supply) wantedOf(member int) (all [][]kernels.Rows) {
	for _, reads := range s.reads {
		all = append(all, rowset.Set(reads).And(s.owned[member]))
	}
	return all
}

// placements returns the rank of every run, in the form that package comm needs.
func placements(p plan.Stage, threads, rowBytes int) []comm.Placed {
	var have []comm.Placed
	for _, run := range p.SortedRuns(threads) {
		have = append(have, comm.Placed{Rank: run.Rank, Rect: group.Rect(run.Rows, rowBytes)})
	}
	return have
}
