package ranks

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"halorun/internal/raster"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/group"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
	"halorun/ranks/sink"
)

// inputOffer is what the head tells the other members about INPUT.
type inputOffer struct {
	Info raster.Info
	raster.Reading
	File  storage.Identity // identifies INPUT, if isShared
	Tried []recipe.Kind    // the results of the trial calls; nil if the job needs none
}

// isShared reports whether several members can read INPUT at the same time.
func (o inputOffer) isShared() bool { return o.Direct || o.Info.Stack != nil }

// firstEpoch is the number of a job's first epoch.
const firstEpoch = 1

// begin makes the first plan of an epoch.
func (r *Rank) begin(ctx context.Context) error {
	defer r.job.Gate.leave()
	if err := r.job.check(r.world.Size()); err != nil {
		return err
	}
	if err := r.prepare(ctx, false); err != nil {
		return err
	}
	if r.plans == 1 {
		r.meter.Add(meter.Start, time.Since(r.began))
		if r.image.RunsCode() { // this plan has waited for the code to load, which says nothing about the next one
			r.planning = 0
		}
	}
	return nil
}

// prepare opens the files and gives all ranks the image, and the plan for what is missing. A rank that can open the
// same files as the head reads and writes its own rows. The files' identity proves this, not their names. again
// says that the plan replaces one for the same part.
func (r *Rank) prepare(ctx context.Context, again bool) error {
	began := time.Now()
	defer func() { r.planning = time.Since(began) }()
	input, err := r.prepareInput(ctx)
	if err != nil {
		return err
	}
	var known plan.Job // by the head
	resumed := r.world.Epoch() != firstEpoch || r.plans > 0 || r.job.Checkpoint.Resume
	var claims []claim
	var begun []int
	if resumed {
		if claims, begun, err = r.collectClaims(ctx); err != nil {
			return err
		}
	}
	reads := r.world.IsHead() || r.input.joinSource(input)
	if known.Output, err = r.sink.Open(ctx, r.world, resumed); err != nil {
		return err
	}
	r.choosePart(known.Output, begun, again)
	r.tally.setEmptyAndSections(known.Output.Empty, sectionsOf(r.image))
	if err := r.describePlane(ctx); err != nil {
		return err
	}
	if resumed {
		if err := r.addProgress(ctx, &known, claims); err != nil {
			return err
		}
	}
	if known.Input.Readers, err = group.Gather(ctx, r.world, reads); err != nil {
		return fmt.Errorf("collect the file access of all ranks: %w", err)
	}
	idle, err := r.job.findIdle(ctx, r.world)
	if err != nil {
		return fmt.Errorf("collect the free CPUs of all ranks: %w", err)
	}
	if r.world.IsHead() {
		r.plan = r.makePlan(known, idle, 0)
	}
	if r.round == nil || !r.hasEntries {
		planning := time.Since(began)
		err = r.findEntries(ctx, func(rows []kernels.Rows, link float64) {
			r.plan = r.makePlan(known.Continuing(rows, r.job.threads(), len(r.plan.Stages)), idle, link)
		})
		if err != nil {
			return err
		}
		began = time.Now().Add(-planning)
	}
	if err := group.Broadcast(ctx, r.world, &r.plan); err != nil {
		return fmt.Errorf("broadcast the plan: %w", err)
	}
	if err := r.planBatches(ctx, resumed); err != nil {
		return err
	}
	return r.adoptPlan(ctx)
}

// makePlan decides the plan on the head. known and idle have what the members have reported. link is as in estimateWeights.
func (r *Rank) makePlan(known plan.Job, idle []bool, link float64) plan.Plan {
	j := r.job.forPlanner(r.image, r.part, known, r.world.Spread())
	j.Input.Fetched, j.Turn = r.fetches(), r.probe.Turn
	j.Weights, j.Input.Turns, j.Link = slices.Clone(r.speeds.Weights), r.speeds.Weights, r.speeds.Link
	if j.Weights == nil && j.Input.AheadBytes > 0 {
		j.Input.Turns = r.estimateWeights(j.Input.Readers, true, 0)
	}
	if j.Weights == nil && j.Spread {
		j.Weights = r.estimateWeights(j.Input.Readers, false, link)
	}
	for member, isIdle := range idle {
		if isIdle {
			j.Weights[member] = 0
		}
	}
	if r.part.Image.HasTable() && !r.measured {
		j.ForTable = r.part.Image.TableStages()
	}
	r.weights = j.Weights
	return plan.Decide(j)
}

// forPlanner adds the job and a part of its image to what is known about the members.
func (j Job) forPlanner(image *recipe.Image, part compute.Part, known plan.Job, spread bool) plan.Job {
	p, size := part.Image, len(known.Input.Readers)
	known.Output.Done, known.Output.ChunkHeight = part.Done, part.ChunkRows
	known.Stages, known.First, known.Spread = p.Stages, p.First, spread
	known.Input.Sequential, known.Input.Chunks = !p.Direct, p.Chunks
	known.Ranks, known.Leaving, known.Threads = j.ranks(size)-j.Leaving, j.Leaving, j.threads()
	if j.needsEntries(p, size, known.Ranks*known.Threads) && !p.Chunks.Any() { // each entry costs some rows, so turns must be long
		known.Input.Chunks = chunkrows.Grid{Width: p.Input.Width, Height: 16}
	}
	if !p.Direct && (spread || known.Ranks > plan.FewRanks) {
		_, ahead := j.decodingBytes()
		known.Input.AheadBytes = int(ahead)
	}
	known.TileRows, known.Shrink = j.TileRows, j.Shrink
	for i, s := range p.Stages {
		known.MostRows = append(known.MostRows, j.mostTileRows(p, s, known.Output.Segment > 0 && i == len(p.Stages)-1, size))
	}
	known.Plane, known.Regions = part.Plane, part.Orders
	if part.Orders != nil {
		known.Plane, known.Costly = plan.AllPlanes, image.RunsCode()
		known.Input.Again = len(p.Stages) > 1 && image.HasTable()
		largest := j.largest(part.Memory(j.threads()))
		known.MostRows[len(p.Stages)-1] = j.mostTileRows(largest, largest.Stages[len(largest.Stages)-1], false, size)
	}
	return known
}

// sectionsOf returns into how many ranges of columns an image is divided, or 0.
func sectionsOf(p *recipe.Image) int {
	if p.Output.Section == 0 {
		return 0
	}
	return (p.Output.Width-1)/p.Output.Section + 1
}

// adoptPlan adopts a new plan.
func (r *Rank) adoptPlan(ctx context.Context) error {
	r.plans++
	if r.probe.Plan != nil {
		r.probe.Plan(r.plan)
	}
	r.countPlan()
	if err := r.ledger.HandOver(ctx, r.world); err != nil {
		return fmt.Errorf("hand over checkpoints: %w", err)
	}
	if err := r.sink.Follow(ctx, &r.plan); err != nil {
		return err
	}
	return r.handOver(ctx)
}

// prepareInput gives all ranks the description of INPUT.
func (r *Rank) prepareInput(ctx context.Context) (o inputOffer, err error) {
	r.shareIndex()
	if r.world.IsHead() {
		if o, err = r.input.openSource(); err != nil {
			return o, err
		}
	}
	if r.image == nil {
		r.input.parsePolygons()
	}
	if o.Tried, err = r.prepareCode(ctx); err != nil {
		return o, err
	}
	if err := group.Broadcast(ctx, r.world, &o); err != nil {
		return o, fmt.Errorf("broadcast the input's description: %w", err)
	}
	if o.Tried != nil {
		err = r.describeTried(o)
	} else if r.image == nil {
		err = r.describe(o)
	}
	if err == nil && r.world.Rank() < r.world.Ranks {
		err = compute.CheckHostMemory(r.image, r.job.threads())
	}
	r.memory = r.job.usableMemory(r.world.World)
	if err == nil && r.sink == nil {
		r.layout = compute.NewLayout(r.image)
		r.needs = r.layout.Memory(r.job.threads())
		r.openSink()
	}
	r.shareIndex()
	r.input.id = o.File
	return o, err
}

// shareIndex spares this member the search for the planes of a stack, once it has their description.
func (r *Rank) shareIndex() {
	if r.image != nil {
		r.job.Caches.Known = r.image.Input.Stack
	}
}

func (r *Rank) describe(o inputOffer) error {
	p, err := r.job.Describe(o.Info, o.Reading)
	if err == nil {
		r.image = p
	}
	return err
}

// openSink makes what keeps the results.
func (r *Rank) openSink() {
	p := r.image
	r.ledger.Expect(p.Recorded())
	if r.job.Outlines && (p.Stack != nil || p.OnlyTable()) { // only such jobs record objects
		r.ledger.Distinguish("outlines")
	}
	c := r.job.forSink(p)
	if p.Output.Section > 0 {
		r.ledger.Distinguish(fmt.Sprint("sections of ", p.Output.Section))
	}
	if p.Stack != nil && p.HasTable() {
		c.Table, c.TableAt = r.joinTables, p.Stack.TableAt
	}
	if r.world.IsHead() {
		c.Output = p.OutputFrom(r.input.source.Reader)
	}
	c.Notify = r.tally.notify
	if r.job.TimesPlanes {
		c.Weigh = r.tally.setPlaneBytes
	}
	c.Life, c.Ledger, c.CutOff, c.Meter, c.Probe = r.life, r.ledger, &r.cutOff, r.meter, r.probe
	b := r.budget()
	c.TransitBytes = b.memory / transitShare
	c.SpillBytes, c.ChunkRowBytes = b.spillBytes(), r.job.ChunkRows
	switch {
	case c.ChunkRowBytes > 0:
	case p.Output.BlockZ > 0: // also beside user code, since deep chunks come from a scratch file in tiny parts
		c.ChunkRowBytes = b.memory / 2
	case p.Output.InChunks():
		c.ChunkRowBytes = b.chunkRowBytes(b.memory/2, p.Output.Chunks().ChunkRowBytes())
	}
	if r.job.Sink != nil {
		r.sink = r.job.Sink(c)
	} else {
		r.sink = sink.New(c)
	}
}

// forSink describes the job's OUTPUT.
func (j Job) forSink(p *recipe.Image) sink.Config {
	last := len(p.Stages) - 1
	c := sink.Config{
		Output: p.Output, File: j.Output.draft(), Stage: checkpoint.StageNumber(p.Stages, last), Threads: j.threads(), Fsync: j.Fsync,
		Reserve: j.Caller.Workers != nil, FromCode: p.Stages[last].Grid() != nil,
		InTurn: !p.Direct && !p.RunsCode(), // user code gets its rows in another order
	}
	c.RunsCode, c.Room = p.RunsCode(), sync.OnceValue(j.room)
	c.ScratchRoom = func() int64 { return diskFor(scratch.Folder(j.Scratch)).Free }
	c.Occupied, c.Blank = p.Stages[last].Occupies()
	return c
}

// fetches reports whether ranks that cannot open INPUT get its bytes from the head, instead of rows.
func (r *Rank) fetches() bool {
	in := r.job.Input
	manyFiles := in.Links != nil || in.With.Carried() != nil
	return r.part.Plane == plan.AllPlanes || !r.part.IsLast() || r.part.Image.Packed || r.part.Image.Direct && manyFiles
}
