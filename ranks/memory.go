package ranks

import (
	"cmp"
	"slices"

	"halorun/internal/machine"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// A process's memory, limited by Job.Memory, is shared out like this:
//
//	program │ messages │ by thread: windows, received rows │ tiles │ decoder, rows ahead │ unsent │ decisions
//
// The decoder gets a quarter of the total, an eighth with user code, or what FitMemory gives it. Rows decoded ahead get
// an eighth, and so do the unsent bytes of an OUTPUT in a store. Program, messages and threads get what
// they need. Of the rest, tiles get at most half, and decisions get the remainder.
const (
	// ProgramBytes is the approximate memory of the program itself.
	ProgramBytes = 32 << 20
	// messageBytes is the memory for small messages of one peer.
	messageBytes = 1 << 20
	// transitShare divides a process's memory to give the limit of each buffer for a link. These
	// buffers come out of the garbage collector's reserve.
	transitShare = 64
	// tilesOfThread is the number of tiles that a thread has in memory: one is being computed, one is
	// being sent, and one is in transit.
	tilesOfThread = 3
	// metadataCopies is the number of copies of an image's metadata in a process while it sends
	// them to other members.
	metadataCopies = 6
	// aheadBytes is the largest size of the rows of INPUT that are decoded ahead.
	aheadBytes = 64 << 20
	// largestChunk is the largest strip or tile of INPUT that any rank may decode. Larger ones are streams.
	largestChunk = 256 << 20
	// leastDecision is the minimum memory for the decision of a large image. With less, it would
	// spend too much time on its scratch file.
	leastDecision = 4 << 20
	// waitingBytesWithCode is the limit of waitingBytes in a job with user code.
	waitingBytesWithCode = 128 << 20
	// chunkRowBytesWithCode is the limit of chunkRowBytes in a job with user code.
	chunkRowBytesWithCode = 8 << 20
	// measuringCacheBytes is the usual cacheBytes of a thread that measures. Chunk rows with many channels are larger,
	// and go through the scratch file.
	measuringCacheBytes = 128 << 20
	// leastAhead is the minimum memory for rows decoded ahead.
	leastAhead = 8 << 20
)

// decodingBytes returns the memory for the decoder and for rows decoded ahead.
func (j Job) decodingBytes() (decoder, ahead int64) {
	if j.Memory == 0 {
		_, available := machine.Memory()
		return available / 2, aheadBytes
	}
	return max(j.Memory*j.decoderEighths()/8, j.Decoder), min(j.Memory/8, aheadBytes)
}

// decoderEighths returns the decoder's usual share of Memory. With user code, its speed matters less.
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

// stageBytes returns the memory needed to compute a stage with tiles of the given height, in a world
// of the given size.
func (j Job) stageBytes(s kernels.Stage, encodes bool, size, tileRows int) int64 {
	// A thread has three buffers for the rows that it receives and sends.
	buffer := int64(rowMessageBytes)
	if s.Rearrange != nil {
		buffer = j.rearrangedBytes()
	}
	if s.Grid() != nil {
		j.Threads = 1 // a rank has one process for the code
	}
	thread := s.Memory() + 3*max(buffer, int64(s.In.RowBytes()))
	return ProgramBytes + int64(size-1)*messageBytes + int64(j.threads())*thread + int64(tileRows)*j.tileRowBytes(s, encodes, size)
}

// tileRowBytes returns the memory that a process needs per row of tile height.
func (j Job) tileRowBytes(s kernels.Stage, encodes bool, size int) int64 {
	tiles := int64(j.threads() * tilesOfThread)
	if encodes {
		tiles += int64(2 * j.threads()) // tiles that are being encoded
	}
	// The head also holds one tile of each other member.
	return (tiles + int64(size)) * int64(s.Out.RowBytes())
}

// writerBytes returns the least memory for the table, and for encoding chunks or for another program that encodes.
func (j Job) writerBytes(p *recipe.Image) int64 {
	if p.Output.InChunks() {
		return p.TableBytes(j.threads()) + int64(j.threads()+1)*p.Output.Chunks().ThreadBytes() + p.Output.Beside()
	}
	return p.TableBytes(j.threads()) + p.Output.Beside()
}

// overheadBytes returns the memory that an image needs for its metadata, for writing, for bytes of a remote INPUT, and for
// halos along z or batches of frames.
func (j Job) overheadBytes(p *recipe.Image) int64 {
	thread := p.ZWindowBytes
	if p.Output.Stacked {
		thread += p.BatchBytes()
	}
	return metadataCopies*p.Input.Meta.Bytes() + j.writerBytes(p) + p.Fetching(j.threads()) + int64(j.threads())*thread
}

// available returns the part of Job.Memory that is left after metadata, decoder, rows decoded ahead,
// writing, bytes of a remote INPUT or OUTPUT, and the garbage collector's reserve.
func (j Job) available(p *recipe.Image) int64 {
	n := j.Memory - j.overheadBytes(p) - j.ChunkRows
	decoder, ahead := j.decodingBytes()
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
func (j Job) MinMemory(p *recipe.Image, size int) int64 {
	m := j.needs(p)
	return j.formMemory(j.largest(m), size) + m.Lists
}

// formMemory returns the least memory in which a process can compute one form: a single image, one
// kind of plane of a stack, or a section.
func (j Job) formMemory(p *recipe.Image, size int) int64 {
	encoder := p.Output.Encoder()
	var most, decisions int64
	for i, s := range p.Stages {
		rows := max(1, j.TileRows)
		encodes := encoder != nil && i == len(p.Stages)-1
		if encoder != nil && i >= len(p.Stages)-2 {
			n := encoder.SegmentRows()
			rows = max(1, rows/n) * n
		}
		most = max(most, j.stageBytes(s, encodes, size, min(rows, s.Out.Height)))
		if s.Global() != nil {
			decisions += min(s.Global().DecisionBytes(s.Out), leastDecision)
		}
	}
	if p.Output.Stacked { // each thread may have a plane of its own
		decisions *= int64(j.threads())
	}
	n := (most+decisions)*10/9 + j.overheadBytes(p)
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

// largest returns the form that needs most memory.
func (j Job) largest(m compute.Memory) *recipe.Image {
	return slices.MaxFunc(m.Forms, func(a, b *recipe.Image) int { return cmp.Compare(j.formMemory(a, 1), j.formMemory(b, 1)) })
}

func (j Job) needs(p *recipe.Image) compute.Memory { return compute.NewLayout(p).Memory(j.threads()) }

// ownMemory returns the least memory of this process itself. It leaves out halorun-codec, which is
// another process, and does not round the decoder's memory up to its usual share.
func (j Job) ownMemory(p *recipe.Image, size int) int64 {
	bare := *p
	bare.Least = 0
	n := j.formMemory(&bare, size) - p.Output.Beside()
	if !raster.Named(p.Input.Format).Reads.NeedsProgram() {
		n += p.Least
	}
	return n
}

// LeanIfTight returns p if it fits into Memory. Otherwise it sets Lean, and describes the image again.
func (j *Job) LeanIfTight(p *recipe.Image, size int) *recipe.Image {
	if j.Memory == 0 || j.MinMemory(p, size) <= j.Memory {
		return p
	}
	j.Lean = true
	lean, err := j.DescribeAgain(p, j.Results)
	if err != nil {
		return p // FitMemory will refuse it
	}
	lean.Input.Notices = p.Input.Notices
	return compute.InSections(lean, p.Output.Section)
}

// FitMemory sets Decoder and ChunkRows, and returns an error if Memory or 'ulimit -v' is too small for a world of the
// given size.
func (j *Job) FitMemory(p *recipe.Image, size int) error {
	needs := j.needs(p)
	p = j.largest(needs)
	least := j.formMemory(p, size) + needs.Lists
	j.Decoder = p.Least
	if err := machine.CheckAddresses(j.ownMemory(p, size)); err != nil || j.Memory == 0 {
		return err
	}
	if j.Memory >= least {
		// Chunk rows that fit into two thirds of the spare memory need not go through the scratch file.
		chunkRow := int64(p.Chunks.Height) * int64(p.Stages[0].In.RowBytes())
		each, spare := chunkRow+chunkRow/8+p.Least, (j.Memory-least)*2/3
		if needs.Held > 0 {
			j.Decoder += min(spare, int64(j.threads())*(needs.Held*9/8+2*p.Least))
		} else if chunkRow > 0 {
			j.Decoder += min(spare/each, int64(2*j.threads())) * each
		}
		j.fitChunkRows(p, size)
		return nil
	}

	// Some buffers grow with the limit (rearrangedBytes), so raise the advice until the job fits.
	advised := *j
	for need := least; advised.Memory < need; need = advised.formMemory(p, size) + needs.Lists {
		advised.Memory = (need + 1<<20 - 1) >> 20 << 20
	}
	mib := advised.Memory >> 20
	if 2*int64(j.threads())*p.ZWindowBytes > least {
		return option.Errorf("memory", ": each process needs at least %d MiB, not %d MiB, for its halos along z; use option memory=%[1]dMiB, smaller sizes along z, a smaller option block, or fewer threads", mib, j.Memory>>20)
	}
	return option.Errorf("memory", ": each process needs at least %d MiB, not %d MiB (%s, rows of %d bytes); use option memory=%dMiB%s",
		mib, j.Memory>>20, readable.Count(j.threads(), "thread"), p.Stages[0].In.RowBytes(), mib, j.otherRemedies(p, size, least))
}

// otherRemedies returns what else would make a job fit that needs least bytes, such as ", or fewer threads per rank".
func (j Job) otherRemedies(p *recipe.Image, size int, least int64) (advice notice.Text) {
	const smallBlock = 128
	most := j.Memory - (least - j.formMemory(p, size)) // a stack needs more than its largest plane
	single := j
	single.Threads = 1
	if single.formMemory(p, size) <= most {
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
	if j.formMemory(p, size) <= most {
		advice += ", or a smaller block or batch in python or exec"
	}
	return advice
}

// fitChunkRows gives the chunk rows of OUTPUT most of the memory that is left, or half if decisions need some, too.
// What does not fit goes through the scratch file.
func (j *Job) fitChunkRows(p *recipe.Image, size int) {
	j.ChunkRows = 0
	if !p.Output.InChunks() {
		return
	}
	left := j.available(p)
	for _, s := range p.Stages {
		left = min(left, j.available(p)-j.stageBytes(s, false, size, 2*max(j.TileRows, tilesize.Rows(s))))
	}
	j.ChunkRows = max(1, min(left*7/8/int64(min(2, len(p.Stages))), int64(j.threads())*p.Output.Chunks().ChunkRowBytes()))
}

// mostTileRows returns the largest tile height of a stage for which there is memory.
func (j Job) mostTileRows(p *recipe.Image, s kernels.Stage, encodes bool, size int) int {
	if j.Memory == 0 {
		return s.Out.Height
	}
	// The other half is for decisions.
	spare := (j.available(p) - j.stageBytes(s, encodes, size, 0)) / 2
	return int(max(1, spare/j.tileRowBytes(s, encodes, size)))
}
