package ranks

import (
	"context"
	"math"
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/internal/platform"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/ranks/group"
)

// These are rough costs in nanoseconds.
const (
	workCost     = 1.0 / 32 // of a unit of Image.Work
	decodingCost = 1        // of a byte in a chunk
	streamCost   = 2.5      // of a byte from the only decoder
	encodingCost = 4        // of a byte
	sendingCost  = 1        // of a byte
	signingCost  = 60e3     // of a file
)

// turnWeights returns the shares of the ranks in a first stage for which the head decodes and sends all rows.
// It computes only as far as that leaves it time.
func turnWeights(p *recipe.Image, ranks, head, threads int) []float64 {
	in := float64(p.PixelsRead()) * float64(p.Stages[0].In.Channels)
	work, sending := workCost*float64(p.Stages[0].Work()), sendingCost*in
	if _, plain := p.Output.Size(); !plain && len(p.Stages) == 1 {
		work += encodingCost * float64(p.Output.Width) * float64(p.Rows()) * float64(p.Output.PixelBytes())
	}
	weights := slices.Repeat([]float64{1}, ranks)
	if head < ranks && ranks > 1 && work > sending { // otherwise the head computes a row sooner than it sends it
		// With this weight, the head ends with the others. Serving takes at most two of its threads.
		others := float64(ranks - 1)
		even := (work + sending - others*(streamCost*in+sending)) / (work + streamCost*in)
		// Whole quarters, since the seams of a pyramid wait for a rank that seldom has a turn.
		weights[head] = math.Floor(4*max(0, even, 1-2/float64(threads))) / 4
	}
	return weights
}

// servingWeights returns the shares of the members. The head watches the other hosts, and passes on INPUT and
// OUTPUT for those that cannot read INPUT. Its launcher also signs and lists the files of OUTPUT; files is the result
// of signedFiles. Idle threads make up for a large error.
func servingWeights(p *recipe.Image, readers []bool, head, threads int, inputBytes int64, files float64) []float64 {
	const watching = 0.01 // of a thread, for each other member: ssh, progress and pace
	const compression = 8 // the assumed ratio of a compressed OUTPUT
	in := float64(p.PixelsRead()) * float64(p.Stages[0].In.Channels)
	out := float64(p.Output.Width) * float64(p.Rows()) * float64(p.Output.PixelBytes())
	work, signing := workCost*float64(p.Work())+decodingCost*in, signingCost*files*out
	if _, plain := p.Output.Size(); !plain {
		work, out = work+encodingCost*out, out/compression
	}
	if p.Packed {
		in *= float64(inputBytes) / (float64(p.Pixels()) * float64(p.Input.PixelBytes()))
	}
	weights := slices.Repeat([]float64{1}, len(readers))
	weights[head] = max(0.5, 1-watching*float64(len(readers)-1)/float64(threads))
	weights[head] = max(0.25, weights[head]-signing*float64(len(readers))/work)
	for _, reads := range readers {
		if !reads {
			weights[head] = max(0.25, weights[head]-sendingCost*(in+out)/work)
		}
	}
	return weights
}

// lightenHead lowers the weight of a head that serves the other ranks, as far as that delays none of them. Their threads
// get whole chunk rows, so the job takes as long as the shares that are rounded up. chunkRows is the number of
// the job's chunk rows, divided by the threads of a rank.
func lightenHead(weights []float64, head int, chunkRows float64) {
	const leastWhole = 8 // with fewer chunk rows, runs may begin inside one
	if head >= len(weights) {
		return
	}
	others := float64(len(weights) - 1)
	share := chunkRows / (others + weights[head])
	roundedUp := (share - math.Floor(share)) * others
	if share >= leastWhole && roundedUp >= 1 {
		weights[head] = max(0, chunkRows/math.Ceil(share)-others)
	}
}

// findIdle gives the head the members that should get no rows: crowded ranks for which their host
// has no CPU left. All members call it.
func (j Job) findIdle(ctx context.Context, g *group.Group) (byMember []bool, err error) {
	if len(j.Crowded) == 0 || !g.Spread() {
		return nil, nil
	}

	// Ranks with a slot get CPUs first, and then the crowded ones in their order.
	self, before := g.Rank(), 0
	for rank := range g.Staying() {
		comesFirst := rank < self || !slices.Contains(j.Crowded, rank)
		if comesFirst && g.Host(rank) == g.Host(self) {
			before++
		}
	}
	isIdle := slices.Contains(j.Crowded, self) && before*j.threads() >= platform.CPUs()
	return group.Gather(ctx, g, isIdle)
}

// signedFiles returns how many objects in a store a byte of OUTPUT's pixels makes, if OUTPUT is a folder.
// Chunks other than JPEG count a quarter: ranks take about four times as long to encode them, so signing weighs less.
func (j Job) signedFiles(p *recipe.Image) float64 {
	if !storage.IsAddress(j.Output.Path) || !p.Output.InChunks() {
		return 0
	}
	chunks := j.largest(j.needs(p)).Output.Chunks()
	if _, ok := chunks.Container.(pyramid.Folder); !ok {
		return 0
	}
	files := float64(chunks.Pieces) / float64(chunks.ChunkBytes())
	if banded, ok := chunks.Container.(pyramid.Banded); ok && banded.BandRows() > 0 {
		return files
	}
	return files / 4
}
