package comm

import (
	"context"
	"slices"
)

// place returns how many positions rank comes after top.
func (w *World) place(top, rank int) int { return (rank - top + w.Size()) % w.Size() }

// parent returns the parent of a rank in the binomial tree under top. top is its own parent.
func (w *World) parent(top, rank int) int {
	place := w.place(top, rank)
	return (place&(place-1) + top) % w.Size()
}

// subtree returns the number of ranks under a rank, including itself. They follow it in rank order.
func (w *World) subtree(top, rank int) int {
	if place := w.place(top, rank); place > 0 {
		return min(place&-place, w.Size()-place)
	}
	return w.Size()
}

// children returns the children of this rank, starting with the farthest.
func (w *World) children(top int) []int {
	var ranks []int
	for d := 1; d < w.subtree(top, w.Rank()); d *= 2 {
		ranks = append(ranks, (w.Rank()+d)%w.Size())
	}
	slices.Reverse(ranks)
	return ranks
}

// tree performs this rank's part in spreading a message from root along a binomial tree: one
// receive from the root's side, then sends to its other neighbours. A sparse world uses the hub's
// tree for every root.
func (w *World) tree(root int, recv, send func(peer int) error) error {
	top := root
	if w.cfg.Sparse {
		top = w.cfg.Hub
	}
	parent, children := w.parent(top, w.Rank()), w.children(top)
	from := parent
	for _, child := range children {
		if w.place(child, root) < w.subtree(top, child) {
			from = child
		}
	}
	if w.Rank() == root {
		from = root
	} else if err := recv(from); err != nil {
		return err
	}
	for _, to := range append(children, parent) {
		if to != from && to != w.Rank() {
			if err := send(to); err != nil {
				return err
			}
		}
	}
	return nil
}

// spread copies bufs of the root to bufs on every rank.
func (w *World) spread(ctx context.Context, root int, tag Tag, bufs ...[]byte) error {
	return w.tree(root,
		func(from int) error { return w.recvWhole(ctx, from, tag, bufs) },
		func(to int) error { return w.send(ctx, to, tag, bufs) })
}

// exchangeOverTree copies parts[i] of rank i to parts[i] on every rank of a sparse world. The parts
// go up to the hub and down again.
func (w *World) exchangeOverTree(ctx context.Context, tag Tag, parts [][]byte) error {
	hub, rank := w.cfg.Hub, w.Rank()
	for _, child := range slices.Backward(w.children(hub)) {
		if err := w.recvWhole(ctx, child, tag, wrapped(parts, child, w.subtree(hub, child))); err != nil {
			return err
		}
	}
	if rank != hub {
		if err := w.send(ctx, w.parent(hub, rank), tag, wrapped(parts, rank, w.subtree(hub, rank))); err != nil {
			return err
		}
	}
	return w.spread(ctx, hub, tag, parts...)
}
