package ranks

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/raster"
	"halorun/internal/worker/grid"
)

// Rank is one process's part of a job, in all epochs of the process. It keeps its results from one
// epoch to the next.
type Rank struct {
	began       time.Time
	life        context.Context // of the files, which outlast epochs; Close ends it
	end         context.CancelFunc
	meter       *meter
	probe       Probe
	plans       int // how many this rank has had
	source      *source
	sink        *sink
	pyramid     *pyramidPart             // nil unless OUTPUT is in blocks
	uploader    *uploader                // nil unless members upload OUTPUT
	checkpoints *checkpoints             // nil without checkpoints
	ledgers     map[string]loadedSegment // segments that this rank has read
	storedTiles [][]storedTile           // by stage: sorted tiles in them that other ranks rely on
	inputSums   map[int64]uint64         // checksums of INPUT by row group
	grids       []*grid.Grid             // by stage; nil where it runs no code
	tried       []Kind                   // as in Result
	measured    bool                     // on the head: it has written the table
	cutOff      cutOff
	results

	// For the present epoch:
	world      *comm.World
	job        Job
	picture    *Picture
	encoder    raster.Encoder // of OUTPUT's segments, or nil
	plan       Plan
	reads      bool // this rank reads its rows of INPUT itself
	writes     bool // this rank writes its rows of OUTPUT itself
	tags       comm.Tag
	out        *outlet
	round      *round
	planning   time.Duration // of the latest plan
	repeated   float64       // on the head: the share of a distant INPUT that new plans have read again
	weights    []float64     // on the head: the measured speeds of the members, or nil
	inputBytes int64
	fetched    atomic.Int64 // nanoseconds for which lanes have waited for bytes of INPUT, until the meter has them
}

// New returns a new Rank. The process started at began.
func New(began time.Time, p Probe) *Rank {
	life, end := context.WithCancel(context.Background())
	return &Rank{began: began, life: life, end: end, meter: new(meter), probe: p, ledgers: make(map[string]loadedSegment), inputSums: make(map[int64]uint64), results: newResults()}
}

// Reuse gives the rank the Picture of a job that this process has inspected. Otherwise the rank would
// compute it again, with the weights of resized pictures.
func (r *Rank) Reuse(p *Picture) { r.picture, r.encoder = p, p.Output.Encoder() }

// Run does this rank's part in the epoch of w. Every member of w calls it with the same job, except that
// members on other hosts than the head pass the result of [Job.Elsewhere].
//
// An error that only follows from another rank's failure wraps a *comm.RankError. Run may then be called
// again with the world of a later epoch.
func (r *Rank) Run(ctx context.Context, w *comm.World, key []byte, job Job) error {
	r.meter.enter(w)
	r.mu.Lock() // Result may run at the same time
	r.world, r.job, r.tags, r.round, r.weights = w, job, 0, nil, nil
	r.openCheckpoints()
	r.mu.Unlock()
	return unrestored(r.run(ctx, key))
}

// isHead reports whether this member is the head: the source, the sink and the author of the plan.
func (r *Rank) isHead() bool { return r.world.Rank() == r.job.Head }

func (r *Rank) run(ctx context.Context, key []byte) error {
	err := r.prepare(ctx, key)
	r.job.Gate.leave()
	if err != nil {
		return err
	}
	if r.plans == 1 {
		r.meter.add(start, time.Since(r.began))
	}
	first, last := r.firstStage(), len(r.picture.stages)-1
	var rows supply
	for i := first; i <= last && err == nil && r.plan.needs(i); i++ {
		compute := r.collect
		if i == last {
			compute = r.deliver
		}
		err = r.balanced(ctx, key, i, func(ctx context.Context) error {
			if i > first {
				return compute(ctx, i, rows)
			}
			return r.withInput(ctx, func(ctx context.Context) error { return compute(ctx, i, r.scatter()) })
		})
		if err == nil {
			r.closeGrid(i)
		}
		if err == nil && i < last {
			err = r.resolve(ctx, i)
			rows = r.halo(i, r.decisions[i])
		}
		if err == nil && i == r.plan.ForTable-1 {
			err = r.measure(ctx, i)
		}
	}
	if err == nil && r.plan.Todo != nil {
		err = r.closeSeams(ctx)
	}
	switch left := r.plan.Todo != nil || r.plan.InParts && !r.plan.Complete; {
	case err != nil || !left:
	case r.uploader != nil:
		err = r.finishUploads(ctx)
	case r.pyramid != nil:
		err = r.finishPyramid(ctx, key)
	default:
		err = r.writeParts(ctx, key)
	}
	if err != nil {
		return err
	}
	return r.finish()
}

// deliver computes the last stage and writes its rows to OUTPUT.
func (r *Rank) deliver(ctx context.Context, stage int, rows supply) error {
	if r.pyramid != nil {
		return r.deliverBlocks(ctx, stage, rows)
	}
	g, ctx := errgroup.WithContext(ctx)
	take := r.gather(ctx, g, stage)
	r.compute(ctx, g, stage, rows, take)
	err := g.Wait()
	r.keep(r.out.unsent()) // the epoch may end before the sink has written them
	return err
}

// tag returns an unused message tag. All ranks must call it in the same order.
func (r *Rank) tag() comm.Tag {
	r.tags++
	return r.tags
}

// Close closes all files.
func (r *Rank) Close() {
	r.checkpoints.close()
	r.aside.Close()
	r.shelf.Close()
	if r.pyramid != nil {
		r.pyramid.Close()
	}
	for _, d := range r.decisions {
		d.close()
	}
	for _, l := range r.ledgers {
		l.Close()
	}
	if r.source != nil {
		r.source.Close()
	}
	r.end() // what is still unsent need not reach a store
	if r.uploader != nil {
		r.uploader.to.Close()
	}
	if r.sink != nil {
		r.sink.Abort()
		r.sink.file.Close()
	}
}
