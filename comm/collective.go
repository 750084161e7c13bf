package comm

import (
	"cmp"
	"context"
	"fmt"

	"halorun/internal/rowbuf"
)

// collective is a kind of collective call. The tag of each call contains its kind and its number.
// So messages of a failed call, or of a call that other ranks do not make, are never mistaken for
// those of another call.
type collective uint32

const (
	collectiveTag Tag = 1 << 31

	barrier collective = iota
	bcast
	scatter
	gather
	allgather
	allreduce
	reduce
	alltoall
)

// numberBits are those of a collective tag that count the calls.
const numberBits = 1<<24 - 1

func (c collective) String() string {
	names := [...]string{
		barrier: "barrier", bcast: "bcast", scatter: "scatter", gather: "gather",
		allgather: "allgather", allreduce: "allreduce", reduce: "reduce", alltoall: "alltoall",
	}
	if int(c) >= len(names) || names[c] == "" {
		return fmt.Sprintf("collective %d", uint32(c))
	}
	return names[c]
}

// collect runs one collective call with a new tag and the default deadline.
func (w *World) collect(ctx context.Context, c collective, s signature, call func(context.Context, Tag) error) error {
	if !w.collecting.CompareAndSwap(false, true) {
		return fmt.Errorf("%v: %w", c, errAtOnce)
	}
	defer w.collecting.Store(false)
	w.signature.Store(uint32(s))

	ctx, cancel := w.withDeadline(ctx)
	defer cancel()
	number := w.collectives.Add(1)
	err := call(ctx, collectiveTag|Tag(c)<<24|Tag(number&numberBits))
	if err != nil {
		w.collectiveFailed.Store(true)
		return fmt.Errorf("%v: %w", c, err)
	}
	return nil
}

// checkRoot panics if root is not a rank, which is a bug of the caller.
func (w *World) checkRoot(root int) {
	if root < 0 || root >= w.Size() {
		panic(fmt.Sprintf("comm: root %d in a world of size %d", root, w.Size()))
	}
}

// checkParts panics if the number of parts differs from the number of ranks.
func (w *World) checkParts(parts [][]byte) {
	if len(parts) != w.Size() {
		panic(fmt.Sprintf("comm: %d parts for %d ranks", len(parts), w.Size()))
	}
}

// Barrier returns when every rank has called it. It is the dissemination barrier of Hensgen, Finkel
// and Manber (1988): in round k, each rank signals the rank 2^k positions after it, so that ⌈log₂
// n⌉ rounds are enough. A sparse world uses its tree.
func (w *World) Barrier(ctx context.Context) error {
	return w.collect(ctx, barrier, 0, func(ctx context.Context, tag Tag) error {
		n := w.Size()
		if w.cfg.Sparse {
			return w.exchangeOverTree(ctx, tag, make([][]byte, n))
		}
		for d := 1; d < n; d *= 2 {
			_, err := w.sendrecv(ctx, (w.Rank()+d)%n, tag, nil, (w.Rank()-d+n)%n, tag, nil)
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// Bcast copies buf of the root to buf on every rank, along a binomial tree. The length must be the
// same on all ranks.
func (w *World) Bcast(ctx context.Context, root int, buf []byte) error {
	w.checkRoot(root)
	return w.collect(ctx, bcast, rootedAt(root), func(ctx context.Context, tag Tag) error {
		return w.spread(ctx, root, tag, buf)
	})
}

// BcastBytes returns the root's buf on every rank. Only the root needs to know its length, which
// may be up to limit bytes. buf is ignored on the other ranks.
func (w *World) BcastBytes(ctx context.Context, root int, buf []byte, limit int) ([]byte, error) {
	w.checkRoot(root)
	err := w.collect(ctx, bcast, rootedAt(root), func(ctx context.Context, tag Tag) error {
		return w.tree(root,
			func(from int) (err error) { buf, err = w.recvBytes(ctx, from, tag, limit); return },
			func(to int) error { return w.send(ctx, to, tag, [][]byte{buf}) })
	})
	if err != nil {
		return nil, err
	}
	return buf, nil
}

// Scatterv copies parts[i] of the root to mine on rank i. Both must have the same length. parts is
// ignored on the other ranks.
func (w *World) Scatterv(ctx context.Context, root int, parts [][]byte, mine []byte) error {
	w.checkRoot(root)
	return w.collect(ctx, scatter, rootedAt(root), func(ctx context.Context, tag Tag) error {
		if w.Rank() != root {
			return w.recvWhole(ctx, root, tag, [][]byte{mine})
		}
		w.checkParts(parts)
		if err := checkLength(len(parts[root]), len(mine)); err != nil {
			return err
		}
		defer copy(mine, parts[root]) // while the other ranks still receive
		return w.eachPeer(func(peer int) error { return w.send(ctx, peer, tag, parts[peer:peer+1]) })
	})
}

// ScatterBytes returns parts[i] of the root on rank i. Lengths may differ, up to limit bytes each.
// parts is ignored on the other ranks.
func (w *World) ScatterBytes(ctx context.Context, root int, parts [][]byte, limit int) (mine []byte, err error) {
	w.checkRoot(root)
	err = w.collect(ctx, scatter, rootedAt(root), func(ctx context.Context, tag Tag) (err error) {
		if w.Rank() != root {
			mine, err = w.recvBytes(ctx, root, tag, limit)
			return err
		}
		w.checkParts(parts)
		mine = append([]byte{}, parts[root]...)
		return w.eachPeer(func(peer int) error { return w.send(ctx, peer, tag, parts[peer:peer+1]) })
	})
	if err != nil {
		return nil, err
	}
	return mine, nil
}

// Gatherv copies mine of rank i to parts[i] of the root. Both must have the same length. parts is
// ignored on the other ranks.
func (w *World) Gatherv(ctx context.Context, root int, mine []byte, parts [][]byte) error {
	w.checkRoot(root)
	return w.collect(ctx, gather, rootedAt(root), func(ctx context.Context, tag Tag) error {
		if w.Rank() != root {
			return w.send(ctx, root, tag, [][]byte{mine})
		}
		w.checkParts(parts)
		if err := checkLength(len(mine), len(parts[root])); err != nil {
			return err
		}
		return w.exchange(ctx, tag, parts, func([]posting) error { copy(parts[root], mine); return nil })
	})
}

// GatherBytes returns mine of every rank, indexed by rank, on the root, and nil on the other ranks.
// Lengths may differ, up to limit bytes each.
func (w *World) GatherBytes(ctx context.Context, root int, mine []byte, limit int) ([][]byte, error) {
	w.checkRoot(root)
	var parts [][]byte
	err := w.collect(ctx, gather, rootedAt(root), func(ctx context.Context, tag Tag) error {
		if w.Rank() != root {
			return w.send(ctx, root, tag, [][]byte{mine})
		}
		parts = make([][]byte, w.Size())
		parts[root] = append([]byte{}, mine...)
		return w.eachPeer(func(peer int) (err error) {
			parts[peer], err = w.recvBytes(ctx, peer, tag, limit)
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	return parts, nil
}

// maxGather limits the part of each rank in Allgather, in bytes.
const maxGather = 1 << 30

// Allgather returns mine of every rank, indexed by rank. Lengths may differ, up to 1 GiB each.
func (w *World) Allgather(ctx context.Context, mine []byte) ([][]byte, error) {
	return Allgather(ctx, w, mine)
}

// exchangeParts copies parts[i] of rank i to parts[i] on every rank. All ranks must know all
// lengths. It is the algorithm of Bruck et al. (1997): in each of ⌈log₂ n⌉ rounds, a rank forwards
// all parts it has, which are its own part and those of the ranks after it.
func (w *World) exchangeParts(ctx context.Context, tag Tag, parts [][]byte) error {
	if w.cfg.Sparse {
		return w.exchangeOverTree(ctx, tag, parts)
	}
	n, rank := w.Size(), w.Rank()
	for have := 1; have < n; {
		k := min(have, n-have)
		want := wrapped(parts, rank+have, k)
		got, err := w.sendrecv(ctx, (rank-have+n)%n, tag, wrapped(parts, rank, k), (rank+have)%n, tag, want)
		if err != nil {
			return err
		}
		if err := checkLength(got, rowbuf.Length(want)); err != nil {
			return err
		}
		have += k
	}
	return nil
}

// wrapped returns k parts starting with part i. After the last part it continues with the first.
func wrapped(parts [][]byte, i, k int) [][]byte {
	out := make([][]byte, k)
	for j := range out {
		out[j] = parts[(i+j)%len(parts)]
	}
	return out
}

// split divides b into n pieces of size bytes.
func split(b []byte, n, size int) [][]byte {
	out := make([][]byte, n)
	for i := range out {
		out[i] = b[i*size : (i+1)*size : (i+1)*size]
	}
	return out
}

// eachPeer calls f for every other rank, starting with the one after this rank.
func (w *World) eachPeer(f func(peer int) error) error {
	for i := 1; i < w.Size(); i++ {
		if err := f((w.Rank() + i) % w.Size()); err != nil {
			return err
		}
	}
	return nil
}

// exchange receives exactly into[i] from every other rank i. It calls meanwhile after it has posted
// the receives, so that no message is early.
func (w *World) exchange(ctx context.Context, tag Tag, into [][]byte, meanwhile func([]posting) error) error {
	posted := make([]posting, 0, w.Size()-1)
	err := w.eachPeer(func(peer int) error {
		p := posting{w.links[peer], w.newReceive(tag, into[peer:peer+1])}
		err := p.link.post(ctx, p.receive)
		if err == nil {
			posted = append(posted, p)
		}
		return w.wrap(opRecv, peer, tag, err)
	})
	if err == nil {
		err = meanwhile(posted)
	}
	for _, p := range posted {
		if err != nil {
			p.link.withdraw(p.receive)
		}
		n, failed := w.finish(ctx, p.link, p.receive)
		err = cmp.Or(err, failed, w.wrap(opRecv, p.link.peer, tag, checkLength(n, len(into[p.link.peer]))))
	}
	return err
}

// allToAll sends from[i] to every other rank i, and receives into[i] from it.
func (w *World) allToAll(ctx context.Context, tag Tag, from, into [][]byte) error {
	return w.exchange(ctx, tag, into, func(posted []posting) error {
		return w.eachPeer(func(peer int) error { return w.sendPiece(ctx, peer, tag, from[peer:peer+1], false, posted) })
	})
}

// recvWhole receives a message that must have exactly the length of bufs.
func (w *World) recvWhole(ctx context.Context, from int, tag Tag, bufs [][]byte) error {
	n, err := w.recv(ctx, from, tag, bufs)
	if err != nil {
		return err
	}
	return w.wrap(opRecv, from, tag, checkLength(n, rowbuf.Length(bufs)))
}

// checkLength returns an error if a message does not have the expected length.
func checkLength(got, want int) error {
	if got != want {
		return fmt.Errorf("message has %d bytes, expected %d", got, want)
	}
	return nil
}
