package ranks

import (
	"context"
	"sync"
	"time"

	"halorun/comm"
	"halorun/internal/machine"
	"halorun/internal/metadata"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/rowset"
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

	image  *recipe.Image // all of the job
	layout compute.Layout
	needs  compute.Memory // of the layout
	input  input
	sink   sink.Sink // nil before the first plan

	speeds       plan.Measured // on the head
	measuredCost float64       // on the head: see isUnderestimated
	costASecond  float64       // on the head: its speed in a search that it has given up
	triesLinks   bool          // on the head: estimates for tiles in turn assume fast links

	// For the present part:
	part      compute.Part
	partBegan time.Time
	described *metadata.Image  // nil until describePlane
	decisions []*stageDecision // by stage
	measured  bool             // on the head: it has written the table

	mu       sync.Mutex         // guards the next four and stageDecision.have, which threads change or Result reads
	ledger   *checkpoint.Ledger // nil without checkpoints
	tried    []recipe.Kind      // the results of the trial calls
	grids    []*grid.Grid       // by stage; nil where it runs no code
	computed map[int]rowset.Set // this rank's rows, by the stage's number in the ledger

	// For the present epoch:
	world      *group.Group
	job        Job
	plan       plan.Plan
	plans      int                // how many this rank has had, in all epochs
	runs       [][][]kernels.Rows // of this rank, by stage and thread, in the latest plan
	batches    []batchPlan        // by stage
	round      *round
	memory     int64         // Job.usableMemory at the latest plan
	planning   time.Duration // of the latest plan
	weights    []float64     // on the head: of the latest plan; may be nil
	hasEntries bool          // the head has sent a table of entry points
}

// New returns a new Rank. The process started at began.
func New(began time.Time, p meter.Probe) *Rank {
	life, end := context.WithCancel(context.Background())
	r := &Rank{began: began, life: life, end: end, meter: new(meter.Meter), probe: p, computed: make(map[int]rowset.Set)}
	r.input = input{life: life, meter: r.meter, tally: &r.tally, probe: p, cutOff: &r.cutOff, job: &r.job}
	return r
}

// Reuse gives the rank the Image of a job that this process has inspected. Otherwise the rank would
// compute it again, with the weights of resized images.
func (r *Rank) Reuse(p *recipe.Image) { r.image = p }

// enter begins an epoch.
func (r *Rank) enter(w *comm.World, key []byte, job Job) {
	r.tally.enter(w, job.TimesPlanes)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.world == nil {
		r.cutOff.Tell = job.CutOff
		r.ledger = checkpoint.Open(job.Checkpoint, checkpoint.Member{
			ID: w.Member(), Threads: job.threads(), Began: r.began, Meter: r.meter, Probe: r.probe, Failed: r.cutOff.Note,
		})
	}
	former := r.world
	r.world = &group.Group{World: w, Key: key, Head: job.Head, Ranks: job.ranks(w.Size()), Leaving: job.Leaving}
	r.input.world = r.world
	if r.world.IsHead() && r.world.Spread() { // all hosts may wait for its answers
		machine.KeepThreadFree(job.threads())
	}
	r.job, r.round = job, nil
	r.carrySpeeds(former)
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
	if r.input.source != nil {
		r.input.source.Close()
	}
	r.input.index.Space.Close()
	r.end() // what is still unsent need not reach a store
	if r.sink != nil {
		r.sink.Close()
	}
}
