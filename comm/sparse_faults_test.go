package comm_test

import (
	"errors"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"halorun/comm"
	"halorun/internal/testutil/testfacts"
)

// inSparseWorld has six ranks. Rank 1 is connected only with the hub 0 and with rank 2.
func inSparseWorld(t *testing.T, test func(*testing.T, []*fakeHost, []*comm.World)) {
	onNetwork(t, 6, func(t *testing.T, n *fakeNet) {
		worlds, leave := n.join(t, sparse)
		defer leave()
		test(t, n.hosts, worlds)
	})
}

func TestBothEndsLearnWhyTheyCannotConnect(t *testing.T) {
	for call, host := range map[string]int{"listen": 1, "accept": 1, "dial": 5} {
		inSparseWorld(t, func(t *testing.T, hosts []*fakeHost, w []*comm.World) {
			hosts[host].fail(call, always, syscall.EIO)
			for _, err := range []error{w[5].Send(t.Context(), 1, 0), w[1].Send(t.Context(), 5, 0)} {
				if !testfacts.States(err, syscall.EIO.Error()) {
					t.Errorf("%s fails: %v", call, err)
				}
			}
		})
	}
}

func TestHubRemembersHowRanksEnded(t *testing.T) {
	inSparseWorld(t, func(t *testing.T, _ []*fakeHost, w []*comm.World) {
		reports := make(chan int, len(w))
		w[1].OnBroken(func(e *comm.RankError) { reports <- e.Rank })
		w[4].Close()
		w[5].Abandon()
		synctest.Wait()
		for peer, want := range map[int]error{4: comm.ErrGoodbye, 5: comm.ErrLost} {
			if _, err := w[1].Recv(t.Context(), peer, 0); !errors.Is(err, want) {
				t.Errorf("rank %d: %v", peer, err)
			}
		}
		w[1].Close()
		synctest.Wait()
		if len(reports) != 1 || <-reports != 5 {
			t.Error("OnBroken must report rank 5 alone")
		}
	})
}

func TestLaterLinksShareAPortAndOutlastTheHub(t *testing.T) {
	inSparseWorld(t, func(t *testing.T, hosts []*fakeHost, w []*comm.World) {
		hosts[1].intercept(nil)
		hosts[4].intercept(slow("dial", time.Second, nil))
		hosts[5].intercept(slow("dial", 2*time.Second, nil))
		for _, peer := range []int{4, 5} {
			go w[1].Send(t.Context(), peer, 0)
			go w[peer].Send(t.Context(), 1, 0)
		}
		time.Sleep(time.Minute) // in fake time
		if listens, dials := hosts[1].count("listen"), hosts[5].count("dial"); listens != 1 || dials != 1 {
			t.Errorf("%d listeners, %d dials", listens, dials)
		}
		listenOn(t, hosts[1]).Close() // the only port is free again

		w[0].Abandon()
		synctest.Wait()
		for _, peer := range []int{4, 5} {
			if err := w[1].Send(t.Context(), peer, 0); err != nil {
				t.Error(err)
			}
		}
		if err := w[1].Broken(); !concerns(err, 0) {
			t.Errorf("broken: %v", err)
		}
	})
}

func TestDialOutlastsASuspension(t *testing.T) {
	for _, continues := range []bool{false, true} {
		inSparseWorld(t, func(t *testing.T, hosts []*fakeHost, w []*comm.World) {
			w[5].Suspend(true)
			hosts[5].intercept(func(call string, k int) error {
				if call != "dial" || k > 1 {
					return nil
				}
				if continues {
					w[5].Suspend(false)
				}
				return syscall.ETIMEDOUT
			})
			if err := w[5].Send(t.Context(), 1, 0); err != nil {
				t.Error(err)
			}
			if timeout, _ := hosts[5].timeouts(); (timeout > 0) != continues {
				t.Errorf("continued is %v, and the new link's timeout is %v", continues, timeout)
			}
		})
	}
}

func TestHandshakeFailsAfterTheDialerHasFinished(t *testing.T) {
	onNetwork(t, 4, func(t *testing.T, n *fakeNet) {
		w, leave := n.join(t, sparse, encrypted)
		defer leave()
		n.hosts[1].fail("read", 4, syscall.EIO) // the last one of TLS
		if err := w[1].Send(t.Context(), 3, 0); !errors.Is(err, comm.ErrLost) {
			t.Error(err)
		}
	})
}

func TestPeersOfASparseWorld(t *testing.T) {
	inSparseWorld(t, func(t *testing.T, _ []*fakeHost, w []*comm.World) {
		go w[1].Recv(t.Context(), 5, 7)
		synctest.Wait()
		var ranks []int
		for _, p := range w[1].Peers() {
			ranks = append(ranks, p.Rank)
			if (p.Call != "") != (p.Rank == 5) {
				t.Errorf("%+v", p)
			}
		}
		if !slices.Equal(ranks, []int{0, 2, 5}) || w[1].Connections() != 2 {
			t.Errorf("peers %v, %d connections", ranks, w[1].Connections())
		}
	})
}

func TestHubHearsGoodbyeLast(t *testing.T) {
	inSparseWorld(t, func(t *testing.T, hosts []*fakeHost, w []*comm.World) {
		hosts[2].intercept(slow("write", time.Second, nil))
		began := time.Now()
		go w[1].Close()
		if _, err := w[0].Recv(t.Context(), 1, 0); !errors.Is(err, comm.ErrGoodbye) || time.Since(began) < time.Second {
			t.Errorf("%v after %v; rank 2 confirms after a second", err, time.Since(began))
		}
		time.Sleep(time.Minute) // in fake time
	})
}

func TestTreeCallsNeedNoFurtherLinks(t *testing.T) {
	onNetwork(t, 8, func(t *testing.T, n *fakeNet) {
		worlds, leave := n.join(t, sparse)
		defer leave()
		for _, h := range n.hosts {
			h.fail("dial", always, syscall.EHOSTUNREACH)
		}
		errs := onAllRanks(worlds, func(w *comm.World) error {
			_, err := callCollective(t.Context(), w, "long Allreduce", 1)
			return errors.Join(err, w.Barrier(t.Context()), w.Bcast(t.Context(), 5, nil))
		})
		if err := errors.Join(errs...); err != nil {
			t.Error(err)
		}
		if peers := worlds[0].Peers(); len(peers) != 7 {
			t.Errorf("the hub has the peers %+v", peers)
		}
	})
}
