package comm_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/testutil/testfacts"
)

// partsOf returns n bytes for each rank. Those of rank i have the value step × (i+1).
func partsOf(w *comm.World, n int, step byte) [][]byte {
	parts := make([][]byte, w.Size())
	for i := range parts {
		parts[i] = bytes.Repeat([]byte{step * byte(i+1)}, n)
	}
	return parts
}

var collectiveCalls = []string{
	"Bcast", "BcastBytes", "Scatterv", "ScatterBytes", "Gatherv", "GatherBytes",
	"Allgather", "Alltoall", "Reduce", "Allreduce", "long Allreduce",
}

// callCollective makes a call with root 0 and n bytes for each rank, and reports whether its result is right.
func callCollective(ctx context.Context, w *comm.World, name string, n int) (right bool, err error) {
	if name == "long Allreduce" {
		n += 64 << 10
	}
	all, got := partsOf(w, n, 1), partsOf(w, n, 0)
	mine, isRoot := slices.Clone(all[w.Rank()]), w.Rank() == 0
	sums := bytes.Repeat([]byte{byte(w.Size() * (w.Size() + 1) / 2)}, n)
	switch name {
	case "Bcast":
		err = w.Bcast(ctx, 0, mine)
		return bytes.Equal(mine, all[0]), err
	case "BcastBytes":
		mine, err = w.BcastBytes(ctx, 0, mine, n)
		return bytes.Equal(mine, all[0]), err
	case "Scatterv":
		err = w.Scatterv(ctx, 0, all, got[0])
		return bytes.Equal(got[0], mine), err
	case "ScatterBytes":
		got[0], err = w.ScatterBytes(ctx, 0, all, n)
		return bytes.Equal(got[0], mine), err
	case "Gatherv":
		err = w.Gatherv(ctx, 0, mine, got)
		right = !isRoot
	case "GatherBytes":
		got, err = w.GatherBytes(ctx, 0, mine, n)
		right = !isRoot
	case "Allgather":
		got, err = w.Allgather(ctx, mine)
	case "Alltoall":
		err = comm.Alltoall(ctx, w, slices.Repeat([][]byte{mine}, w.Size()), got)
	case "Reduce":
		err = comm.Reduce(ctx, w, 0, mine, comm.Sum)
		return !isRoot || bytes.Equal(mine, sums), err
	default:
		err = comm.Allreduce(ctx, w, mine, comm.Sum)
		return bytes.Equal(mine, sums), err
	}
	return right || slices.EqualFunc(got, all, bytes.Equal), err
}

// onAllRanks runs f for all worlds at once. A rank leaves after an error, as it does in a job.
func onAllRanks(worlds []*comm.World, f func(*comm.World) error) []error {
	errs := make([]error, len(worlds))
	var ranks sync.WaitGroup
	for rank, w := range worlds {
		ranks.Go(func() {
			if errs[rank] = f(w); errs[rank] != nil {
				w.Abandon()
			}
		})
	}
	ranks.Wait()
	return errs
}

// Whichever write fails, each rank gets the right result or an error, and no call times out.
func TestCollectiveIsRightOrFails(t *testing.T) {
	for _, name := range collectiveCalls {
		for _, isSparse := range []bool{false, true} {
			for _, host := range []int{0, 2} {
				for k, reached := 1, true; reached && !t.Failed(); k += 2 { // a message takes two writes
					onNetwork(t, 4, func(t *testing.T, n *fakeNet) {
						worlds, leave := n.join(t, func(c *comm.Config) { c.Sparse = isSparse })
						defer leave()
						n.hosts[host].fail("write", k, syscall.EIO)
						began := time.Now()
						errs := onAllRanks(worlds, func(w *comm.World) error {
							right, err := callCollective(t.Context(), w, name, 3)
							if err == nil && !right {
								t.Errorf("rank %d has a wrong result", w.Rank())
							}
							return err
						})

						reached = n.hosts[host].count("write") >= k
						relaysNotes := isSparse && name == "Alltoall"
						if (errs[host] != nil) != reached && !relaysNotes {
							t.Errorf("the rank that writes got %v", errs[host])
						}
						if t.Failed() || time.Since(began) > time.Minute {
							t.Errorf("%s, sparse %v, write %d fails on rank %d: took %v", name, isSparse, k, host, time.Since(began))
						}
					})
				}
			}
		}
	}
}

func TestCollectiveNoticesAnotherLength(t *testing.T) {
	for _, name := range []string{"Bcast", "Scatterv", "Gatherv", "Alltoall", "Reduce", "Allreduce", "long Allreduce"} {
		for _, isSparse := range []bool{false, true} {
			for _, lengths := range [][]int{{8, 4, 8, 8}, {8, 8, 8, 12}} {
				onNetwork(t, 4, func(t *testing.T, n *fakeNet) {
					worlds, leave := n.join(t, func(c *comm.Config) { c.Sparse = isSparse })
					defer leave()
					errs := onAllRanks(worlds, func(w *comm.World) error {
						right, err := callCollective(t.Context(), w, name, lengths[w.Rank()])
						if err == nil && !right {
							t.Errorf("%s of %v, sparse %v: rank %d has a wrong result", name, lengths, isSparse, w.Rank())
						}
						return err
					})
					if errors.Join(errs...) == nil {
						t.Errorf("%s of %v, sparse %v: no error", name, lengths, isSparse)
					}
				})
			}
		}
	}
}

func TestReductionStopsAtTheFirstWrongPiece(t *testing.T) {
	for _, name := range []string{"Reduce", "Allreduce"} {
		onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
			errs := commtest.Each(2, n.options(), func(ctx context.Context, w *comm.World) error {
				_, err := callCollective(ctx, w, name, []int{300 << 10, 777}[w.Rank()])
				return err
			})
			if !testfacts.States(errs[0], "777") {
				t.Errorf("%s: %v", name, errs[0])
			}
		})
	}
}

func TestBarrierNeedsEveryRank(t *testing.T) {
	for _, isSparse := range []bool{false, true} {
		for absent := range 5 {
			onNetwork(t, 5, func(t *testing.T, n *fakeNet) {
				commtest.Run(t, 5, n.options(func(c *comm.Config) { c.Sparse = isSparse }), func(ctx context.Context, w *comm.World) error {
					if w.Rank() != absent && w.Barrier(ctx) == nil {
						t.Errorf("sparse %v: rank %d passed without rank %d", isSparse, w.Rank(), absent)
					}
					return nil
				})
			})
		}
	}
}

func TestCollectivesWaitForNoTimer(t *testing.T) {
	onNetwork(t, 4, func(t *testing.T, n *fakeNet) {
		unbuffered := func(c *comm.Config) { c.EagerLimit = -1 }
		commtest.Run(t, 4, n.options(unbuffered), func(ctx context.Context, w *comm.World) error {
			began := time.Now()
			for _, name := range collectiveCalls {
				if right, err := callCollective(ctx, w, name, 3); !right || err != nil || time.Since(began) > 0 {
					t.Errorf("%s: right is %v after %v: %v", name, right, time.Since(began), err)
				}
			}
			return nil
		})
	})
}

func TestWrongArguments(t *testing.T) {
	commtest.Run(t, 1, commtest.Options{}, func(ctx context.Context, w *comm.World) error {
		one, two := partsOf(w, 1, 1), partsOf(w, 2, 1)
		_, recvErr := w.RecvBytes(ctx, 1, 0, 0)
		_, fromErr := w.Sendrecv(ctx, 0, 0, nil, 1, 0, nil)
		_, toErr := w.Sendrecv(ctx, 1, 0, nil, 0, 0, nil)
		for name, err := range map[string]error{
			"Scatterv": w.Scatterv(ctx, 0, two, one[0]), "Gatherv": w.Gatherv(ctx, 0, two[0], one),
			"Alltoall": comm.Alltoall(ctx, w, two, one), "RecvBytes": recvErr, "Sendrecv from": fromErr, "Sendrecv to": toErr,
		} {
			if err == nil {
				t.Errorf("%s: no error", name)
			}
		}
		for name, call := range map[string]func(){
			"a negative root": func() { w.Gatherv(ctx, -1, nil, nil) },
			"a high root":     func() { w.Gatherv(ctx, 1, nil, nil) },
			"too many parts":  func() { w.Scatterv(ctx, 0, make([][]byte, 2), nil) },
			"a reserved tag":  func() { w.Discard(0, 1<<31) },
		} {
			if !panics(call) {
				t.Errorf("no panic for %s", name)
			}
		}
		return nil
	})
}

func TestAllgatherNoticesAnotherType(t *testing.T) {
	onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
		errs := commtest.Each(2, n.options(), func(ctx context.Context, w *comm.World) (err error) {
			if w.Rank() == 0 {
				_, err = comm.Allgather(ctx, w, []int64{1})
			} else {
				_, err = w.Allgather(ctx, make([]byte, 77))
			}
			return err
		})
		if !testfacts.States(errs[0], "77", "8") || errs[1] == nil {
			t.Error(errs)
		}
	})
}

func TestFailedAlltoallLeavesNoReceive(t *testing.T) {
	onNetwork(t, 3, func(t *testing.T, n *fakeNet) {
		w, leave := n.join(t)
		defer leave()
		w[2].Close()
		began := time.Now()
		if _, err := callCollective(t.Context(), w[0], "Alltoall", 3); !errors.Is(err, comm.ErrGoodbye) || time.Since(began) > 0 {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

// In a long Allreduce, only the last rank's share differs.
func TestAllreduceSpreadsNoIncompleteShare(t *testing.T) {
	onNetwork(t, 4, func(t *testing.T, n *fakeNet) {
		errs := commtest.Each(4, n.options(), func(ctx context.Context, w *comm.World) error {
			_, err := callCollective(ctx, w, "long Allreduce", []int{4, 5, 5, 5}[w.Rank()])
			return err
		})
		if slices.Contains(errs, nil) {
			t.Error(errs)
		}
	})
}

// Some rank learns that the calls differ, from its call or from Close.
func TestUnlikeCollectivesAreNoticed(t *testing.T) {
	type celsius float64
	for name, c := range map[string]struct {
		call    func(ctx context.Context, w *comm.World, n int) error
		isRight bool
	}{
		"each is the root": {call: func(ctx context.Context, w *comm.World, _ int) error { return w.Bcast(ctx, w.Rank(), []byte{1}) }},
		"none is the root": {call: func(ctx context.Context, w *comm.World, _ int) error {
			return w.Gatherv(ctx, (w.Rank()+1)%w.Size(), []byte{1}, nil)
		}},
		"a relay has another root": {call: func(ctx context.Context, w *comm.World, n int) error {
			return w.Bcast(ctx, []int{0, 0, 0, 2}[w.Rank()], make([]byte, n))
		}},
		"sums of two types": {call: func(ctx context.Context, w *comm.World, n int) error {
			if w.Rank() == 1 {
				return comm.Allreduce(ctx, w, make([]float64, n), comm.Sum)
			}
			return comm.Allreduce(ctx, w, make([]int64, n), comm.Sum)
		}},
		"two names of one type": {isRight: true, call: func(ctx context.Context, w *comm.World, n int) error {
			if w.Rank() == 1 {
				return errors.Join(comm.Allreduce(ctx, w, make([]celsius, n), comm.Sum), comm.Reduce(ctx, w, 2, []int{1}, comm.Max))
			}
			return errors.Join(comm.Allreduce(ctx, w, make([]float64, n), comm.Sum), comm.Reduce(ctx, w, 2, []int64{1}, comm.Max))
		}},
		"numbers and their bytes": {isRight: true, call: func(ctx context.Context, w *comm.World, n int) (err error) {
			if w.Rank() == 1 {
				_, err = w.Allgather(ctx, make([]byte, 4*n))
			} else {
				_, err = comm.Allgather(ctx, w, make([]float32, n))
			}
			return err
		}},
	} {
		for _, n := range []int{1, 300 << 10} {
			onNetwork(t, 4, func(t *testing.T, net *fakeNet) {
				worlds, leave := net.join(t)
				defer leave()
				began := time.Now()
				errs := onAllRanks(worlds, func(w *comm.World) error { return c.call(t.Context(), w, n) })
				errs = append(errs, onAllRanks(worlds, (*comm.World).Close)...)
				if err := errors.Join(errs...); (err == nil) != c.isRight || time.Since(began) > time.Minute {
					t.Errorf("%s, of %d: %v after %v", name, n, err, time.Since(began))
				}
			})
		}
	}
}

func TestSecondCollectiveAtOnceFails(t *testing.T) {
	onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
		w, leave := n.join(t)
		defer leave()
		first := make(chan error)
		go func() { first <- w[0].Barrier(t.Context()) }()
		synctest.Wait()
		if w[0].Barrier(t.Context()) == nil {
			t.Error("the second call has no error")
		}
		if err := errors.Join(w[1].Barrier(t.Context()), <-first); err != nil {
			t.Errorf("the first call: %v", err)
		}
	})
}
