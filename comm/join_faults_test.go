package comm_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/testutil/testfacts"
)

func barrier(ctx context.Context, w *comm.World) error { return w.Barrier(ctx) }

func TestJoinReturnsEachFailure(t *testing.T) {
	join := func(n *fakeNet) error { return commtest.Each(3, n.options(), barrier)[2] }
	for _, call := range []string{"addresses", "put", "fence", "get", "listen", "dial", "timeout", "keepalive"} {
		failEachCall(t, 3, 2, call, join)
	}
}

func TestJoinRepeatsABrokenHandshake(t *testing.T) {
	for host := range 2 {
		for _, call := range []string{"read", "write"} {
			for k := 1; k <= 3; k++ { // the third belongs to TLS
				onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
					n.hosts[host].fail(call, k, syscall.ECONNRESET)
					commtest.Run(t, 2, n.options(encrypted), barrier)
				})
			}
		}
	}
}

func TestJoinRepeatsOnlyWhatMayHelp(t *testing.T) {
	for _, c := range []struct {
		call  string
		err   error
		dials int
	}{{"read", syscall.ECONNRESET, 5}, {"read", syscall.ETIMEDOUT, 1}, {"dial", syscall.EHOSTUNREACH, 1}} {
		onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
			n.hosts[1].fail(c.call, always, c.err)
			err := commtest.Each(2, n.options(), barrier)[1]
			if dials := n.hosts[1].count("dial"); !errors.Is(err, c.err) || dials != c.dials {
				t.Errorf("%+v: %v after %d dials", c, err, dials)
			}
		})
	}
}

func TestJoinOutlastsPassingFailures(t *testing.T) {
	for err, call := range map[error]string{
		syscall.EMFILE: "accept", syscall.ENFILE: "accept", syscall.ECONNABORTED: "accept",
		syscall.EADDRINUSE: "listen", syscall.ECONNREFUSED: "dial",
	} {
		onNetwork(t, 3, func(t *testing.T, n *fakeNet) {
			n.hosts[1].fail(call, 1, err)
			commtest.Run(t, 3, n.options(), barrier)
		})
	}
}

// joinOnly returns each rank's error of Join, and how long Join took. The end of ctx reaches only
// rank 1: other ranks would close their connections, perhaps before rank 1 has seen that end.
func joinOnly(ctx context.Context, n *fakeNet, changes ...func(*comm.Config)) ([]error, []time.Duration) {
	began, took := time.Now(), make([]time.Duration, len(n.hosts))
	errs := n.each(func(c comm.Config) error {
		ctx := ctx
		if c.Rank != 1 {
			ctx = context.WithoutCancel(ctx)
		}
		w, err := comm.Join(ctx, c)
		took[c.Rank] = time.Since(began)
		if err == nil {
			w.Abandon()
		}
		return err
	}, changes...)
	return errs, took
}

func blamed(err error) []int {
	if e, ok := err.(*comm.RankError); ok && e.Op == comm.JoinWith {
		return e.Ranks()
	}
	return nil
}

func TestJoinNamesAllRanksThatAreApart(t *testing.T) {
	for isSparse, want := range map[bool][][]int{
		false: {{2, 3}, {2, 3}, {0, 1}, {0, 1, 2}},
		true:  {{2, 3}, {2}, {0, 1}, {0, 2}},
	} {
		onNetwork(t, 4, func(t *testing.T, n *fakeNet) {
			n.hosts[2].fail("dial", always, syscall.EHOSTUNREACH)
			n.hosts[3].fail("dial", always, syscall.EHOSTUNREACH)
			errs, took := joinOnly(t.Context(), n, func(c *comm.Config) { c.Sparse = isSparse })
			for rank, err := range errs {
				if !slices.Equal(blamed(err), want[rank]) {
					t.Errorf("sparse %v: rank %d blames %v: %v", isSparse, rank, blamed(err), err)
				}
			}
			if !slices.Equal(took, []time.Duration{30 * time.Second, 30 * time.Second, 0, 0}) {
				t.Errorf("Join took %v", took)
			}
			if !testfacts.States(errs[2], "192.0.2.3", "192.0.2.1:7") {
				t.Errorf("an address is missing: %v", errs[2])
			}
		})
	}
}

// slow delays each call of a name, which then returns err.
func slow(name string, delay time.Duration, err error) func(string, int) error {
	return func(call string, _ int) error {
		if call != name {
			return nil
		}
		time.Sleep(delay) // in fake time
		return err
	}
}

func TestJoinWithASilentRank(t *testing.T) {
	for name, c := range map[string]struct {
		joinTimeout, cancelAfter time.Duration
		acceptErr, want          error
		blames                   []int
	}{
		"handshakes time out": {want: context.DeadlineExceeded, blames: []int{0}},
		"the join times out":  {joinTimeout: time.Second, want: context.DeadlineExceeded, blames: []int{0}},
		"the caller cancels":  {cancelAfter: time.Second, want: context.Canceled, blames: []int{0}},
		"the listener fails":  {acceptErr: syscall.EIO, want: syscall.EIO},
	} {
		onNetwork(t, 3, func(t *testing.T, n *fakeNet) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if c.cancelAfter > 0 {
				time.AfterFunc(c.cancelAfter, cancel)
			}
			n.hosts[0].intercept(slow("read", time.Minute, nil))
			n.hosts[1].intercept(slow("accept", time.Millisecond, c.acceptErr))
			errs, _ := joinOnly(ctx, n, func(cfg *comm.Config) {
				cfg.JoinTimeout = c.joinTimeout
				if cfg.Rank == 0 { // stays silent instead of closing its connections
					cfg.JoinTimeout, cfg.HandshakeTimeout = time.Hour, time.Hour
				}
			})
			if !errors.Is(errs[1], c.want) || !slices.Equal(blamed(errs[1]), c.blames) {
				t.Errorf("%s: %v", name, errs[1])
			}
		})
	}
}

func TestWaitForAPortEnds(t *testing.T) {
	for _, c := range []struct {
		sparse         bool
		deadline, want time.Duration
	}{{false, time.Hour, 4 * time.Second}, {true, time.Hour, 10 * time.Second}, {true, time.Second, time.Second}} {
		onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
			n.hosts[0].fail("listen", always, syscall.EADDRINUSE)
			errs, took := joinOnly(t.Context(), n, func(cfg *comm.Config) { cfg.Sparse, cfg.CallTimeout = c.sparse, c.deadline })
			if !testfacts.States(errs[0], "option port-range") || took[0] != c.want {
				t.Errorf("%+v: %v after %v", c, errs[0], took[0])
			}
		})
	}
}

// garbled is a Bootstrap that returns a wrong value for some keys.
type garbled struct {
	comm.Bootstrap
	prefix, value string
}

func (g garbled) Get(ctx context.Context, key string) ([]byte, error) {
	if strings.HasPrefix(key, g.prefix) {
		return []byte(g.value), nil
	}
	return g.Bootstrap.Get(ctx, key)
}

func TestJoinRejectsGarbledAddresses(t *testing.T) {
	for fact, g := range map[string]garbled{
		"nonsense":   {prefix: "comm.host.", value: "nonsense"},
		"4403 bytes": {prefix: "comm.host.", value: strings.Repeat("::1,", 1100) + "::1"},
		"4097 bytes": {prefix: "comm.addr.", value: strings.Repeat("x", 4097)},
	} {
		onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
			g.Bootstrap, n.hosts[1].board = n.hosts[1].board, &g
			if errs, _ := joinOnly(t.Context(), n); !testfacts.States(errs[1], fact) {
				t.Errorf("%.200v, want %s", errs[1], fact)
			}
		})
	}
}

func TestJoinRejectsRanksOutsideTheWorld(t *testing.T) {
	for _, cfg := range []comm.Config{{Size: 1, Rank: -1}, {Size: 1, Rank: 1}, {Size: 1, Hub: -1}, {Size: 1, Hub: 1}} {
		if _, err := comm.Join(t.Context(), cfg); err == nil {
			t.Errorf("no error for %+v", cfg)
		}
	}
}

func TestRanksOfOneHostNeedOnlyLoopback(t *testing.T) {
	onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
		n.hosts[0].fail("addresses", always, syscall.EIO)
		worlds, leave := n.join(t, encrypted, func(c *comm.Config) {
			c.Hosts = nil
			c.Transport = comm.TCP{Stack: n.hosts[0], Ports: comm.PortRange{First: 7, Last: 8}}
		})
		defer leave()
		if got := worlds[0].Transport(); got != "tcp" {
			t.Errorf("transport %s", got)
		}
	})
}
