package ranks

import (
	"cmp"
	"context"
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/internal/platform"
	"halorun/internal/rankstats"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/ranks/group"
	"halorun/ranks/plan"
)

// These are rough costs in nanoseconds.
const (
	workCost     = 1.0 / 32 // of a unit of Image.Work
	decodingCost = 0.6      // of a byte in a chunk
	searchCost   = 0.45     // of a byte of pixels, in the search for entry points
	streamCost   = 1.2      // of a byte from the only decoder
	encodingCost = 0.8      // of a byte
	sendingCost  = 3        // of a byte, with encryption
	gigabitCost  = 8        // of a byte on such a link
	signingCost  = 12e3     // of a file

	compression   = 16 // the assumed ratio of a compressed OUTPUT
	unknownFactor = 16 // by which user code is assumed to raise the cost of computing
	// All hosts get rows of a job whose serving takes less, even if that does not pay.
	slightCost = 500e6

	leastTriedGain = 1.25 // the speed-up for which a long job tries its links
)

// costs estimates what all rows of the image cost: on any member, and on the head for a member that lacks the files.
func (r *Rank) costs() (compute, serving float64) {
	p := r.image
	compute = workCost * float64(p.Work())
	if p.Direct {
		compute += decodingCost * inputSize(p)
	}
	if isEncoded(p) {
		compute += encodingCost * outputSize(p)
	}
	return max(compute, r.measuredCost), sendingCost * (sentSize(p, r.inputBytes()) + returnedSize(p))
}

func isEncoded(p *recipe.Image) bool {
	_, plain := p.Output.Size()
	return !plain && p.Output.Compression != "none"
}

// returnedSize returns about how many bytes of OUTPUT the head receives for all rows.
func returnedSize(p *recipe.Image) float64 {
	if isEncoded(p) {
		return outputSize(p) / compression
	}
	return outputSize(p)
}

func inputSize(p *recipe.Image) float64 {
	return float64(p.PixelsRead()) * float64(p.Stages[0].In.Channels)
}

func outputSize(p *recipe.Image) float64 {
	return float64(p.Output.Width) * float64(p.Rows()) * float64(p.Output.PixelBytes())
}

// sentSize returns how many bytes of INPUT the head sends for all rows.
func sentSize(p *recipe.Image, inputBytes int64) float64 {
	if !p.Packed {
		return inputSize(p)
	}
	return inputSize(p) * float64(inputBytes) / (float64(p.Pixels()) * float64(p.Input.PixelBytes()))
}

func (r *Rank) inputBytes() int64 { return r.job.Input.StoredBytes(r.input.id.Size) }

// knowsCosts reports whether costs has all the work. User code and injected pauses may take any time.
func (r *Rank) knowsCosts() bool { return !r.image.RunsCode() && r.probe.At == nil }

// estimateWeights returns the shares of the members before any speed is known. serial means the stage for which the head decodes
// all rows. link is what all rows cost the head's link, or 0 if that is unknown.
func (r *Rank) estimateWeights(readers []bool, serial bool, link float64) []float64 {
	p, head, size := r.image, r.job.Head, len(readers)
	if serial && r.holdsRows() {
		weights := make([]float64, size)
		weights[head] = 1
		return weights
	}

	compute, serving := r.costs()
	if !r.knowsCosts() && link == 0 {
		compute *= unknownFactor
	}
	c := plan.Costs{Compute: compute, Serving: make([]float64, size), Link: make([]float64, size), Optional: make([]bool, size)}
	if serial {
		c.Serial = streamCost * inputSize(p)
	}
	signing := signingCost * r.job.signedFiles(p) * outputSize(p) // the launcher signs and lists the files of all members
	for m, reads := range readers {
		c.Serving[m] = signing
		if reads || (!p.Direct && !serial) {
			continue
		}
		c.Serving[m], c.Link[m] = signing+serving, link
		c.Optional[m] = r.knowsCosts() && serving > slightCost && head < r.world.Staying() && !r.world.BesideHead(m)
		switch {
		case !c.Optional[m] || !serial:
		case r.triesLinks: // on fast links, sending whole rows costs half of sendingCost
			c.Serving[m], c.LeastGain = signing+serving/2, leastTriedGain
		default: // all turns wait for a slow link, and a new plan decodes again
			c.Link[m], c.LeastGain = serving*gigabitCost/sendingCost, 2
		}
	}

	weights := c.Weights(head, r.job.threads())
	if !serial { // idle threads make up for a large error, and the head must show its speed
		weights[head] = max(weights[head], r.leastOfHead(weights))
	}
	return weights
}

// holdsRows reports whether the head should keep the rows that it decodes until user code needs them. They would cross a link
// twice if they were dealt in turn.
func (r *Rank) holdsRows() bool {
	stages := r.part.Image.Stages
	return stages[0].OnlyKeeps() && stages[1].Grid() != nil && r.world.Spread() && r.job.Head < r.world.Staying() &&
		inputSize(r.part.Image) < float64(r.budget().waitingBytes())
}

// leastOfHead returns a weight that gives each thread of the head some rows. It is at most half of the largest one.
func (r *Rank) leastOfHead(weights []float64) float64 {
	const leastShare, chunkRows = 1.0 / 32, 1.5
	var all float64
	for _, weight := range weights {
		all += weight
	}
	share := chunkRows * float64(r.image.Chunks.Height*r.job.threads()) / float64(r.image.Input.Height)
	return min(slices.Max(weights)/2, all*max(share, leastShare))
}

// isUnderestimated reports whether the head, to which an estimate has left all rows, needs so much more time for them that other
// hosts pay after all. It has done a share of the stage with that usage. If so, later estimates begin with its cost.
//
// A long job assumes fast links. It can afford the few seconds that are lost if one proves slow.
func (r *Rank) isUnderestimated(used rankstats.Usage, done float64) bool {
	const leastSeconds, leastLeft, leastGain = 0.3, 2, 2
	const longLeft, mostDecodedAgain = 20, 1.0 / 8
	left := used.AgeSeconds * (1 - done) / done
	if min(used.AgeSeconds, used.CPUSeconds) < leastSeconds || done == 0 || left < leastLeft {
		return false
	}
	estimate, _ := r.costs()
	serial := !r.image.Direct

	// If the head has given up a search, use the speed that it measured there. Otherwise a slow
	// processor would make the rows look costly, and the head would repeat the search.
	cost := cmp.Or(used.AgeSeconds*r.costASecond, used.CPUSeconds*1e9) / done
	if serial {
		cost -= streamCost * inputSize(r.image)
	}
	r.triesLinks = serial && left > longLeft && done < mostDecodedAgain
	if cost >= leastGain*estimate {
		r.measuredCost = cost
	} else if !r.triesLinks {
		return false
	}

	weights := r.estimateWeights(r.plan.Readers, serial, 0)
	weights[r.job.Head] = 0
	return slices.Max(weights) > 0
}

// carrySpeeds gives the members of a new epoch the weights of their hosts, if a link has been the limit. Otherwise the plan
// would load that link again. A new host gets the least weight that is not 0.
func (r *Rank) carrySpeeds(former *group.Group) {
	weights := r.speeds.Weights
	r.speeds.Weights = nil
	if r.speeds.Link == 0 || weights == nil || !r.world.Spread() {
		r.speeds.Link = 0
		return
	}

	byHost, least := make(map[string]float64), slices.Max(weights)
	for m, weight := range weights[:former.Staying()] {
		byHost[former.Host(m)], least = max(byHost[former.Host(m)], weight), min(least, cmp.Or(weight, least))
	}
	for m := range r.world.Size() {
		weight, known := byHost[r.world.Host(m)]
		if !known {
			weight = least
		}
		r.speeds.Weights = append(r.speeds.Weights, weight)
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
