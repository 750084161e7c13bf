package preview

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"

	"halorun/internal/codec/icc"
	"halorun/kernels"
)

// plan holds the stages that apply one chain to the layers of an image, and caches what all views
// of that result share.
type plan struct {
	chain   kernels.Chain // without operations whose result depends on the content, such as trim
	guess   bool          // the crop that replaces a trim is approximate
	canvas  kernels.Canvas
	adapted kernels.Adapted // to the canvas
	stages  []kernels.Stage

	sizes      sync.Map // expected file sizes, by output settings
	histograms sync.Map
	// for histograms: patches, and a small whole result
	surveyed atomic.Pointer[[2][][]byte]

	mu    sync.Mutex
	small map[int][]kernels.Stage // for smaller layers; nil if the chain does not fit one
}

// plans keeps the latest plans, because the chain stays the same while a user pans and zooms.
type plans struct {
	mu     sync.Mutex
	latest []namedPlan
}

type namedPlan struct {
	ops string
	*plan
}

const keptPlans = 4

func (p *Image) plan(ctx context.Context, chain kernels.Chain, canvas kernels.Canvas) (*plan, error) {
	ops := strings.Join(chain.Open(), " ") + canvas.Key()
	p.plans.mu.Lock()
	for _, known := range p.plans.latest {
		if known.ops == ops {
			p.plans.mu.Unlock()
			return known.plan, nil
		}
	}
	p.plans.mu.Unlock()
	plain := canvas
	plain.KeepsGrey, plain.Out, plain.Background = false, icc.Space{}, nil // as compute.Trim does
	chain, guess, err := p.trimmed(ctx, chain, plain)
	if err != nil {
		return nil, err
	}
	made, err := p.newPlan(chain, canvas)
	if err != nil {
		return nil, err
	}
	made.guess = guess
	p.plans.mu.Lock()
	defer p.plans.mu.Unlock()
	p.plans.latest = append(p.plans.latest, namedPlan{ops, made})
	if n := len(p.plans.latest); n > keptPlans {
		p.plans.latest = append([]namedPlan(nil), p.plans.latest[n-keptPlans:]...)
	}
	return made, nil
}

// newPlan returns the plan of a chain without trims.
func (p *Image) newPlan(chain kernels.Chain, canvas kernels.Canvas) (*plan, error) {
	canvas.Colours, canvas.Pixel = p.layers[0].pixel.Bands(p.Shape()), p.layers[0].pixel
	adapted, err := chain.Adapt(canvas)
	if err != nil {
		return nil, &ChainError{err}
	}
	stages, err := p.layers[0].stages(adapted.Chain)
	if err != nil {
		return nil, err
	}
	return &plan{chain: chain, canvas: canvas, adapted: adapted, stages: canvas.Flattened(stages), small: make(map[int][]kernels.Stage)}, nil
}

// out returns the shape of the whole result.
func (p *plan) out() kernels.Shape { return p.stages[len(p.stages)-1].Out }

// pixel returns the pixel of the result.
func (p *plan) pixel() kernels.Pixel { return p.stages[len(p.stages)-1].OutPixel }

// on returns the stages for layer n, or nil if the chain does not fit it.
func (p *plan) on(image *Image, n int) []kernels.Stage {
	if n == 0 {
		return p.stages
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	stages, known := p.small[n]
	if !known {
		if chain, err := p.adapted.Chain.ReducedOf(1<<n, image.Shape(), image.layers[0].pixel); err == nil {
			if stages, err = image.layers[n].stages(chain); err == nil {
				stages = p.canvas.Flattened(stages)
			}
		}
		p.small[n] = stages
	}
	return stages
}
