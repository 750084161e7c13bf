package label

import (
	"cmp"
	"slices"
	"sync"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// MostLargest is the limit of Rule.Largest, since each rank holds so many objects in memory.
const MostLargest = 100_000

// ranking chooses the largest objects. Each object is offered once, on any rank.
type ranking struct {
	most int // 0 chooses all

	mu     sync.Mutex
	best   []ranked // in any order; offer prunes them now and then
	chosen []uint32 // the labels that choose has found, in ascending order
}

type ranked struct{ area, label uint64 }

func (r *ranking) offer(label uint32, area uint64) {
	if r.most == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.best = append(r.best, ranked{area, uint64(label)}); len(r.best) > 2*r.most {
		r.prune()
	}
}

// prune keeps the largest objects. Of equal ones, the first wins.
func (r *ranking) prune() {
	slices.SortFunc(r.best, func(a, b ranked) int { return cmp.Or(cmp.Compare(b.area, a.area), cmp.Compare(a.label, b.label)) })
	r.best = r.best[:min(len(r.best), r.most)]
}

// choose ends the offers. All ranks must call it.
func (r *ranking) choose(post Post) error {
	if r.most == 0 {
		return nil
	}
	r.prune()
	rank, ranks := 0, 1
	if post != nil {
		rank, ranks = post.Place()
	}
	if rank > 0 {
		if err := post.Send(0, rowbuf.Bytes(r.best)); err != nil {
			return err
		}
		b, err := post.Receive(0, 4*r.most)
		r.chosen = slices.Clone(dtype.View[uint32](b))
		return err
	}

	for from := 1; from < ranks; from++ {
		b, err := post.Receive(from, 16*r.most)
		if err != nil {
			return err
		}
		r.best = append(r.best, dtype.View[ranked](b)...)
		r.prune()
	}
	for _, object := range r.best {
		r.chosen = append(r.chosen, uint32(object.label))
	}
	slices.Sort(r.chosen)
	for to := 1; to < ranks; to++ {
		if err := post.Send(to, rowbuf.Bytes(r.chosen)); err != nil {
			return err
		}
	}
	return nil
}

// relabel returns the number of a label among the chosen ones, or 0.
func (r *ranking) relabel(label uint32) uint32 {
	if r.most == 0 {
		return label
	}
	if i, found := slices.BinarySearch(r.chosen, label); found {
		return uint32(i + 1)
	}
	return 0
}

// countOf returns how many of all objects are chosen.
func (r *ranking) countOf(all uint32) uint32 { return min(all, cmp.Or(uint32(r.most), all)) }
