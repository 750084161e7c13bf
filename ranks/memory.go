package ranks

import (
	"slices"

	"halorun/internal/machine"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/recipe"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/tilesize"
	"halorun/kernels"
	"halorun/ranks/plan"
)

// A process's memory, limited by Job.Memory, is shared out like this:
//
//	program │ messages │ by lane: windows, received rows │ tiles │ decoder, rows ahead │ unsent │ decisions
//
// The decoder gets a quarter of the total, an eighth beside user code, or what FitMemory gives it. Rows decoded ahead get
// an eighth, and so do the unsent bytes of an OUTPUT in a store. Program, messages and lanes get what
// they need. Of the rest, tiles get at most half, and decisions get the remainder.
const (
	// ProgramBytes is the approximate memory of the program itself.
	ProgramBytes = 32 << 20
	// messageBytes is the memory for small messages of one peer.
	messageBytes = 1 << 20
	// tilesOfLane is the number of tiles that a lane has in memory: one is being computed, one is
	// being sent, and one is in transit.
	tilesOfLane = 3
	// metadataCopies is the number of copies of a picture's metadata in a process while it sends
	// them to other members.
	metadataCopies = 6
	// aheadBytes is the largest size of the rows of INPUT that are decoded ahead.
	aheadBytes = 64 << 20
	// largestChunk is the largest strip or tile of INPUT that any rank may decode. Larger ones are streams.
	largestChunk = 256 << 20
	// leastDecision is the minimum memory for the decision of a large picture. With less, it would
	// spend too much time on its scratch file.
	leastDecision = 4 << 20
	// besideCode is the limit of waitingBytes in a job with user code.
	besideCode = 128 << 20
	// chunkRowsBesideCode is the limit of chunkRowBytes there.
	chunkRowsBesideCode = 8 << 20
	// leastAhead is the minimum memory for rows decoded ahead.
	leastAhead = 8 << 20
)

// decoding returns the memory for the decoder and for rows decoded ahead.
func (j Job) decoding() (decoder, ahead int64) {
	if j.Memory == 0 {
		_, available := machine.Memory()
		return available / 2, aheadBytes
	}
	return max(j.Memory*j.decoderEighths()/8, j.Decoder), min(j.Memory/8, aheadBytes)
}

// decoderEighths returns the decoder's usual share of Memory. Beside user code, its speed matters less.
func (j Job) decoderEighths() int64 {
	if kernels.RunsCode(j.Ops) {
		return 1
	}
	return 2
}

// UnsentBytes returns the part of a limit such as Job.Memory that is for bytes on their way to a store.
func UnsentBytes(memory int64) int64 { return min(memory/8, storage.UnsentBytes) }

// writesToStore reports whether OUTPUT or the table is in a store. They have no Path before their drafts are made.
func (j Job) writesToStore() bool {
	return slices.ContainsFunc([]string{j.Output.Path, j.Output.Name, j.Table.Name}, storage.IsAddress)
}

// working returns the memory needed to compute a stage with tiles of the given height, in a world
// of the given size.
func (j Job) working(s kernels.Stage, encodes bool, size, tileRows int) int64 {
	// The three batches are the buffers of fetch and of lend.
	batch := int64(batchBytes)
	if s.Rearrange != nil {
		batch = j.rearrangedBytes()
	}
	if s.Grid() != nil {
		j.Threads = 1 // a rank has one process for the code
	}
	lane := s.Memory() + 3*max(batch, int64(s.In.RowBytes()))
	return ProgramBytes + int64(size)*messageBytes + int64(j.lanes())*lane + int64(tileRows)*j.tileRowBytes(s, encodes, size)
}

// tileRowBytes returns the memory that a process needs per row of tile height.
func (j Job) tileRowBytes(s kernels.Stage, encodes bool, size int) int64 {
	tiles := int64(j.lanes() * tilesOfLane)
	if encodes {
		tiles += int64(2 * j.lanes()) // tiles that are being encoded
	}
	// The head also holds one tile of each other member.
	return (tiles + int64(size)) * int64(s.Out.RowBytes())
}

// writing returns the least memory for the table, and for encoding chunks or for another program that encodes.
func (j Job) writing(p *recipe.Picture) int64 {
	if p.Output.InChunks() {
		return p.TableBytes(j.lanes()) + int64(j.lanes()+1)*p.Output.Chunks().LaneBytes() + p.Output.Beside()
	}
	return p.TableBytes(j.lanes()) + p.Output.Beside()
}

// besideStages returns the memory that a picture needs for its metadata, for writing, for bytes of a remote INPUT, and for
// halos along z.
func (j Job) besideStages(p *recipe.Picture) int64 {
	return metadataCopies*p.Input.Meta.Bytes() + j.writing(p) + p.Fetching(j.lanes()) + int64(j.lanes())*p.Walking
}

// available returns the part of Job.Memory that is left after metadata, decoder, rows decoded ahead,
// writing, bytes of a remote INPUT or OUTPUT, and the garbage collector's reserve.
func (j Job) available(p *recipe.Picture) int64 {
	n := j.Memory - j.besideStages(p) - j.ChunkRows
	decoder, ahead := j.decoding()
	if p.Least > 0 {
		n -= decoder
	}
	if !p.Direct {
		n -= ahead
	}
	if j.writesToStore() {
		n -= UnsentBytes(j.Memory)
	}
	return n * 9 / 10
}

// MinMemory returns the smallest Job.Memory for this job in a world of the given size.
func (j Job) MinMemory(p *recipe.Picture, size int) int64 {
	if p.Sections != nil {
		return j.MinMemory(p.Sections.Form, size) + eachChunkRow*int64(p.Output.Planes().Len())
	}
	if p.Stack != nil {
		return j.MinMemory(j.largest(p), size) + stackBytes(p)
	}
	encoder := p.Output.Encoder()
	var most, decisions int64
	for i, s := range p.Stages {
		rows := max(1, j.TileRows)
		encodes := encoder != nil && i == len(p.Stages)-1
		if encoder != nil && i >= len(p.Stages)-2 {
			n := encoder.SegmentRows()
			rows = max(1, rows/n) * n
		}
		most = max(most, j.working(s, encodes, size, min(rows, s.Out.Height)))
		if s.Global() != nil {
			decisions += min(s.Global().DecisionBytes(s.Out), leastDecision)
		}
	}
	if p.Output.Stacked { // each lane may have a plane of its own
		decisions *= int64(j.lanes())
	}
	n := (most+decisions)*10/9 + j.besideStages(p)
	eighths := int64(0) // for rows decoded ahead, and for unsent bytes
	if !p.Direct {
		eighths++
	}
	if j.writesToStore() {
		eighths++
	}
	switch byShare := n * 8 / (8 - j.decoderEighths() - eighths); {
	case p.Least == 0:
		n = n * 8 / (8 - eighths)
	case byShare*j.decoderEighths()/8 < p.Least:
		n = (n + p.Least) * 8 / (8 - eighths)
	default:
		n = byShare
	}
	return n + 1<<10 // compensates for rounding
}

// largest returns the form of a picture that needs most memory.
func (j Job) largest(p *recipe.Picture) (largest *recipe.Picture) {
	if p.Sections != nil {
		return p.Sections.Form
	}
	var most int64
	for _, form := range p.Forms() {
		if n := j.MinMemory(form, 1); n > most {
			largest, most = form, n
		}
	}
	return largest
}

// The memory of the lists of planes and chunk rows is about so many bytes for each.
const eachPlane, eachChunkRow = 384, 256

// stackBytes returns about how much memory the lists of a stack's planes and chunk rows take.
func stackBytes(p *recipe.Picture) int64 {
	return eachPlane*int64(max(p.Stack.Input.Count, p.Stack.Result.Count)) + eachChunkRow*int64(p.Stack.Out.Len())
}

// ownMemory is MinMemory without halorun-codec, which is another process, and without rounding the decoder's memory up
// to its usual share.
func (j Job) ownMemory(p *recipe.Picture, size int) int64 {
	bare := *p
	bare.Least = 0
	n := j.MinMemory(&bare, size) - p.Output.Beside()
	if !raster.Named(p.Input.Format).Reads.NeedsProgram() {
		n += p.Least
	}
	return n
}

// FitMemory sets Decoder and ChunkRows, and returns an error if Memory or 'ulimit -v' is too small for a world of the
// given size.
func (j *Job) FitMemory(p *recipe.Picture, size int) error {
	least, stack := j.MinMemory(p, size), p.Stack
	if p.Sections != nil {
		stack = nil // its planes are read by themselves
	}
	p = j.largest(p)
	j.Decoder = p.Least
	if err := machine.CheckAddresses(j.ownMemory(p, size)); err != nil || j.Memory == 0 {
		return err
	}
	if j.Memory >= least {
		// Chunk rows that fit into two thirds of the spare memory need not go through the scratch file.
		chunkRow := int64(p.Chunks.Height) * int64(p.Stages[0].In.RowBytes())
		each, spare := chunkRow+chunkRow/8+p.Least, (j.Memory-least)*2/3
		if stack != nil && stack.HeldBytes() > 0 {
			j.Decoder += min(spare, int64(j.lanes())*(stack.HeldBytes()*9/8+2*p.Least))
		} else if chunkRow > 0 {
			j.Decoder += min(spare/each, int64(2*j.lanes())) * each
		}
		j.fitChunkRows(p, size)
		return nil
	}
	mib := (least + 1<<20 - 1) >> 20
	if 2*int64(j.lanes())*p.Walking > least {
		return option.Errorf("memory", ": each process needs at least %d MiB, not %d MiB, for its halos along z; use option memory=%[1]dMiB, smaller sizes along z, a smaller option block, or fewer threads", mib, j.Memory>>20)
	}
	return option.Errorf("memory", ": each process needs at least %d MiB, not %d MiB (%s, rows of %d bytes); use option memory=%dMiB%s",
		mib, j.Memory>>20, readable.Count(j.lanes(), "thread"), p.Stages[0].In.RowBytes(), mib, j.otherCures(p, size, least))
}

// otherCures returns what else would make a job fit that needs least bytes, such as ", or fewer threads per rank".
func (j Job) otherCures(p *recipe.Picture, size int, least int64) (advice string) {
	const smallBlock = 128
	most := j.Memory - (least - j.MinMemory(p, size)) // a stack needs more than its largest plane
	single := j
	single.Threads = 1
	if single.MinMemory(p, size) <= most {
		advice += ", or fewer threads per rank"
	}
	if p.Output.BlockZ > 1 {
		advice += ", or smaller chunks with option block or option block-z"
	}
	for _, s := range p.Stages {
		g := s.Grid()
		if g != nil { // other steps point to it, so a copy would not do
			defer func(was kernels.Grid) { *g = was }(*g)
			g.Width, g.Height, g.Code.Batch = min(g.Width, smallBlock), min(g.Height, smallBlock), min(g.Code.Batch, 1)
			g.Depth = min(g.Depth, smallBlock/8)
		}
	}
	if j.MinMemory(p, size) <= most {
		advice += ", or a smaller block or batch in python or exec"
	}
	return advice
}

// fitChunkRows gives the chunk rows of OUTPUT most of the memory that is left, or half if decisions need some, too.
// What does not fit goes through the scratch file.
func (j *Job) fitChunkRows(p *recipe.Picture, size int) {
	j.ChunkRows = 0
	if !p.Output.InChunks() {
		return
	}
	left := j.available(p)
	for _, s := range p.Stages {
		left = min(left, j.available(p)-j.working(s, false, size, 2*max(j.TileRows, tilesize.Rows(s))))
	}
	j.ChunkRows = max(1, min(left*7/8/int64(min(2, len(p.Stages))), int64(j.lanes())*p.Output.Chunks().ChunkRowBytes()))
}

// mostTileRows returns the largest tile height of a stage for which there is memory.
func (j Job) mostTileRows(p *recipe.Picture, s kernels.Stage, encodes bool, size int) int {
	if j.Memory == 0 {
		return s.Out.Height
	}
	// The other half is for decisions.
	spare := (j.available(p) - j.working(s, encodes, size, 0)) / 2
	return int(max(1, spare/j.tileRowBytes(s, encodes, size)))
}

// budget returns the memory for a stage's decision. before is the number of bytes that the previous
// decision still uses.
func (r *Rank) budget(before int64) kernels.Room {
	bytes, stages := r.waitingBytes(), int64(0)
	for i, s := range r.picture.Stages {
		if r.job.Memory > 0 {
			encodes := i == len(r.picture.Stages)-1 && r.picture.Output.Encoder() != nil
			left := r.job.available(r.picture) - r.job.working(s, encodes, r.world.Size(), r.plan.Stages[i].TileRows)
			bytes = min(bytes, left)
		}
		if s.Global() != nil {
			stages++
		}
	}
	return r.room(bytes/max(1, stages) - before)
}

// laneRoom returns the memory for each decision of a lane that computes a plane of a stack by itself.
func (r *Rank) laneRoom() kernels.Room {
	p, bytes := r.job.largest(r.image), r.waitingBytes()
	for _, s := range p.Stages {
		if r.job.Memory > 0 {
			bytes = min(bytes, r.job.available(p)-stackBytes(r.image)-r.job.working(s, false, r.world.Size(), tilesize.Rows(s)))
		}
	}
	return r.room(bytes / int64(r.plan.Lanes*max(1, len(p.Stages)-1)))
}

func (r *Rank) room(bytes int64) kernels.Room {
	share := max(0, bytes) >> min(r.job.Shrink, 30)
	return kernels.Room{Bytes: share, Scratch: func() (kernels.Scratch, error) { return scratch.New(scratch.In(r.job.Scratch)) }}
}

// heldBytes returns the memory for decoded rows of a stack. Without a limit, more would take longer to get from the
// system than a scratch file takes.
func (r *Rank) heldBytes() int64 {
	const plenty, eachLane = 192 << 20, 64 << 20
	// The halo of a volume's turn waits for all planes, so it would fill any memory.
	const forVolumes = 128 << 20
	if r.job.Memory > 0 {
		decoder, _ := r.job.decoding()
		return decoder
	}
	most := max(plenty, int64(r.plan.Lanes)*eachLane)
	if r.image.Stack.Volumes != nil || r.image.Stack.Out.Deep() {
		most = forVolumes
	}
	return min(r.memory(), most) >> min(r.job.Shrink, 8)
}

// cacheBytes returns the memory for decoded rows of INPUT.
func (r *Rank) cacheBytes(st kernels.Stage, plan plan.Stage) int64 {
	decoder, ahead := r.job.decoding()
	switch {
	case r.picture.Direct && r.job.Memory == 0:
		return r.chunkRowBytes(r.memory(), 0)
	case r.picture.Direct:
		return max(1, decoder)
	}
	// Twice the rows that the lanes use at a time keeps all lanes busy. More would cost time for
	// new memory.
	var wanted int64
	for _, runs := range plan.Runs {
		if len(runs) > 0 {
			tile := kernels.Rows{Hi: plan.MaxHeight(runs)}
			wanted += 2 * (int64(st.InRows(tile).Len())*int64(st.In.RowBytes()) + 2*max(batchBytes, int64(st.In.RowBytes())))
		}
	}
	return max(1, min(ahead, max(leastAhead, wanted)))
}

// chunkRowBytes limits the memory for chunk rows of INPUT or OUTPUT. Beside user code it does not grow with the width.
// one is the size of a chunk row, if that is known.
func (r *Rank) chunkRowBytes(bytes, one int64) int64 {
	switch {
	case !r.image.RunsCode():
		return bytes
	case one > 2*chunkRowsBesideCode: // most of it goes through the scratch file anyway
		return min(bytes, chunkRowsBesideCode/4)
	}
	return min(bytes, chunkRowsBesideCode)
}

// spillBytes returns the memory for segments that wait for their place. It is part of the garbage
// collector's reserve.
func (r *Rank) spillBytes() int64 { return r.waitingBytes() / 32 }

// waitingBytes returns the memory from which data that only waits gets its shares. Beside user code, a scratch file
// costs little, and a model may need all the memory. A volume seldom fits anyway.
func (r *Rank) waitingBytes() int64 {
	if r.image.RunsCode() || r.image.Walking > 0 {
		return min(r.memory(), besideCode)
	}
	return r.memory()
}

// memory returns the number of bytes that this process may use: Job.Memory, or an equal share of
// half of the host's available memory. It is at most half of what 'ulimit -v' leaves.
func (r *Rank) memory() int64 {
	if r.job.Memory > 0 {
		return min(r.job.Memory, machine.AddressRoom()/2)
	}
	here, host := int64(0), r.world.Host(r.world.Rank())
	for m := range r.world.Size() {
		if r.world.Host(m) == host {
			here++
		}
	}
	_, available := machine.Memory()
	return available / 2 / here
}
