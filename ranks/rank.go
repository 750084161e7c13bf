package ranks

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"halorun/comm"
	"halorun/internal/recipe"
	"halorun/internal/rowset"
	"halorun/internal/storage"
	"halorun/internal/worker/grid"
	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/group"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
	"halorun/ranks/sink"
)

// Rank is one process's part of a job, in all epochs of the process. It keeps its results from one
// epoch to the next.
type Rank struct {
	began  time.Time
	life   context.Context // of the files, which outlast epochs; Close ends it
	end    context.CancelFunc
	meter  *meter.Meter
	tally  tally
	probe  meter.Probe
	cutOff group.CutOff

	image     *recipe.Picture // all of the job
	subject                   // of the present plan
	source    *source
	inputID   storage.Identity
	fetched   atomic.Int64     // nanoseconds for which lanes have waited for bytes of INPUT, until the meter has them
	decisions []*stageDecision // by stage
	sink      sink.Sink        // nil before the first plan
	measured  bool             // on the head: it has written the table

	mu       sync.Mutex         // guards the next four and stageDecision.have, which lanes change or Result reads
	ledger   *checkpoint.Ledger // nil without checkpoints
	tried    []recipe.Kind      // as in Result
	grids    []*grid.Grid       // by stage; nil where it runs no code
	computed map[int]rowset.Set // by subject.recorded

	// For the present epoch:
	world          *group.Group
	job            Job
	plan           plan.Plan
	plans          int                // how many this rank has had, in all epochs
	runs           [][][]kernels.Rows // of this rank, by stage and lane, in the latest plan
	batches        []batchPlan        // by stage
	round          *round
	lackingRows    int                     // of a stack, before the present plan
	lackingVolumes map[*recipe.Volume]bool // likewise
	countedVolume  *recipe.Volume          // of the latest plan
	planning       time.Duration           // of the latest plan
	repeated       float64                 // on the head: as in plan.Judge, like weights
	weights        []float64
}

// New returns a new Rank. The process started at began.
func New(began time.Time, p meter.Probe) *Rank {
	life, end := context.WithCancel(context.Background())
	return &Rank{began: began, life: life, end: end, meter: new(meter.Meter), probe: p, computed: make(map[int]rowset.Set)}
}

// Reuse gives the rank the Picture of a job that this process has inspected. Otherwise the rank would
// compute it again, with the weights of resized pictures.
func (r *Rank) Reuse(p *recipe.Picture) { r.image = p }

// enter begins an epoch.
func (r *Rank) enter(w *comm.World, key []byte, job Job) {
	r.tally.enter(w, job.TimesPlanes)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.world == nil {
		r.cutOff.Tell = job.CutOff
		r.ledger = checkpoint.Open(job.Checkpoint, checkpoint.Member{
			ID: w.Member(), Lanes: job.lanes(), Began: r.began, Meter: r.meter, Probe: r.probe, Stopped: r.cutOff.Note,
		})
	}
	r.world = &group.Group{World: w, Key: key, Head: job.Head, Ranks: job.ranks(w.Size()), Leaving: job.Leaving}
	r.job, r.round, r.weights = job, nil, nil
}

// Save writes this rank's checkpoints to the disk, and records all further tiles, whatever they cost. It
// may be called at any time.
func (r *Rank) Save() {
	r.mu.Lock()
	ledger := r.ledger
	r.mu.Unlock()
	ledger.Save()
}

// Close closes all files.
func (r *Rank) Close() {
	r.closeGrids()
	r.ledger.Close()
	for _, d := range r.decisions {
		d.close()
	}
	if r.source != nil {
		r.source.Close()
	}
	r.end() // what is still unsent need not reach a store
	if r.sink != nil {
		r.sink.Close()
	}
}
