package find

import (
	"context"
	"slices"
	"sync"
)

// Duplicates returns the groups of images that are copies of each other, also through other copies.
// Groups and their images are in the order of the Collection. It compares all pairs of Codes.
func (c *Collection) Duplicates(ctx context.Context) ([][]int, error) {
	const batch, candidates = 64, 16
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	groups := newGroups(c.Len())
	each((c.Len()+batch-1)/batch, func(b int) {
		likely := make([]*best, min(batch, c.Len()-b*batch))
		for i := range likely {
			likely[i] = newBest(candidates)
		}
		for first := 0; first < c.Len() && ctx.Err() == nil; first += scanBlock {
			for i := range likely {
				scan(c.code(b*batch+i), c.Codes, first, min(first+scanBlock, c.Len()), nil, likely[i])
			}
		}
		for i := 0; i < len(likely) && ctx.Err() == nil; i++ {
			if err := c.joinCopies(groups, b*batch+i, likely[i].sorted()); err != nil {
				fail(err)
			}
		}
	})
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return groups.lists(), nil
}

// leastSameness is more than a search asks for, because one wrong pair joins two groups.
const leastSameness = 0.75

// joinCopies puts an image into one group with those of the hits that are copies of it.
func (c *Collection) joinCopies(g *groups, n int, hits []hit) error {
	own, err := c.Detail(n)
	if err != nil {
		return err
	}
	for _, h := range hits {
		other, err := c.Detail(h.n)
		if err != nil {
			return err
		}
		if sameness(&other, &own) > leastSameness {
			g.join(n, h.n)
		}
	}
	return nil
}

// groups are disjoint sets of images. Each image leads to an earlier one of its group, or to itself.
type groups struct {
	mu      sync.Mutex
	earlier []int
}

func newGroups(n int) *groups {
	g := &groups{earlier: make([]int, n)}
	for i := range n {
		g.earlier[i] = i
	}
	return g
}

func (g *groups) first(n int) int {
	for ; g.earlier[n] != n; n = g.earlier[n] {
		g.earlier[n] = g.earlier[g.earlier[n]]
	}
	return n
}

func (g *groups) join(a, b int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	a, b = g.first(a), g.first(b)
	g.earlier[max(a, b)] = min(a, b)
}

// lists returns the groups with several images.
func (g *groups) lists() [][]int {
	all := make([][]int, len(g.earlier))
	for n := range all {
		all[g.first(n)] = append(all[g.first(n)], n)
	}
	return slices.DeleteFunc(all, func(group []int) bool { return len(group) < 2 })
}
