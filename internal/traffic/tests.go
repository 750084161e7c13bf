package traffic

import (
	"context"
	"fmt"

	"halorun/comm"
	"halorun/internal/rowbuf"
)

// test is a rank's part in a Case.
type test struct {
	call         func(context.Context) error
	afterBarrier bool    // all ranks start each call together
	weight       float64 // the part of a call's time that counts

	rank    int
	out, in []float64
	result  []float64           // the part of out or in that a call writes
	want    func(i int) float64 // element i of result
}

// value returns element i of a rank's data. Sums of such integers are exact in any order.
func value(rank, i int) float64 { return float64((rank + 1) * (i + 1)) }

func newTest(w *comm.World, c Case, out, in []float64) test {
	rank, n, count := w.Rank(), w.Size(), c.Bytes/8
	each := (count + n - 1) / n
	t := test{afterBarrier: true, weight: 1, rank: rank, out: out[:each*n], in: in[:each*n]}
	send, recv := rowbuf.Bytes(out[:count]), rowbuf.Bytes(in[:count])
	from := func(rank int) func(int) float64 { return func(i int) float64 { return value(rank, i) } }
	partsOf := func(v []float64) (parts [][]byte) {
		for i := range n {
			parts = append(parts, rowbuf.Bytes(v[i*each:(i+1)*each]))
		}
		return parts
	}
	switch c.Test {
	case PingPong: // the first and the last rank are the most likely to be on different hosts
		t.afterBarrier, t.weight = false, 0
		t.call = func(context.Context) error { return nil }
		peer := n - 1 - rank
		switch rank {
		case 0:
			t.weight, t.result, t.want = 0.5, in[:count], from(peer)
			t.call = func(ctx context.Context) (err error) {
				if err = w.Send(ctx, peer, 0, send); err == nil {
					_, err = w.Recv(ctx, peer, 0, recv)
				}
				return err
			}
		case n - 1:
			t.result, t.want = in[:count], from(peer)
			t.call = func(ctx context.Context) error {
				if _, err := w.Recv(ctx, peer, 0, recv); err != nil {
					return err
				}
				return w.Send(ctx, peer, 0, send)
			}
		}
	case Barrier:
		t.afterBarrier, t.call = false, w.Barrier
	case Broadcast:
		t.result, t.want = out[:count], from(0)
		t.call = func(ctx context.Context) error { return w.Bcast(ctx, 0, send) }
	case Scatter:
		parts, mine := partsOf(out), rowbuf.Bytes(in[:each])
		t.result, t.want = in[:each], func(i int) float64 { return value(0, rank*each+i) }
		t.call = func(ctx context.Context) error { return w.Scatterv(ctx, 0, parts, mine) }
	case Gather:
		parts, mine := partsOf(in), rowbuf.Bytes(out[:each])
		if rank == 0 {
			t.result, t.want = t.in, func(i int) float64 { return value(i/each, i%each) }
		}
		t.call = func(ctx context.Context) error { return w.Gatherv(ctx, 0, mine, parts) }
	case Allreduce:
		t.result, t.want = out[:count], from(n*(n+1)/2-1)
		t.call = func(ctx context.Context) error { return comm.Allreduce(ctx, w, out[:count], comm.Sum) }
	case Halo: // the ranks form a column; even pairs of neighbours exchange first, then odd pairs
		var peers []int
		for _, peer := range []int{rank ^ 1, 2*rank - (rank ^ 1)} {
			if peer >= 0 && peer < n {
				peers, t.result, t.want = append(peers, peer), in[:count], from(peer)
			}
		}
		sends, recvs := [][]byte{send}, [][]byte{recv}
		t.call = func(ctx context.Context) error {
			for _, peer := range peers {
				if _, err := w.Sendrecv(ctx, peer, 0, sends, peer, 0, recvs); err != nil {
					return err
				}
			}
			return nil
		}
	}
	return t
}

// verify makes one call with fresh data, and checks its result.
func (t test) verify(ctx context.Context) error {
	for i := range t.out {
		t.out[i] = value(t.rank, i)
	}
	clear(t.in)
	if err := t.call(ctx); err != nil {
		return err
	}
	for i, got := range t.result {
		if got != t.want(i) {
			return fmt.Errorf("rank %d has %v at element %d, expected %v", t.rank, got, i, t.want(i))
		}
	}
	return nil
}
