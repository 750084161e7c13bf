package comm_test

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/comm"
)

// probeAll makes writes take fake time, so that a measurement ends after a few of them.
func probeAll(n *fakeNet, changes ...func(*comm.Config)) ([][]comm.Way, []error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	defer cancel()
	for _, h := range n.hosts {
		if h.fault == nil {
			h.intercept(slow("write", 10*time.Millisecond, nil))
		}
	}
	ways := make([][]comm.Way, len(n.hosts))
	errs := n.each(func(c comm.Config) (err error) {
		ways[c.Rank], err = comm.Probe(ctx, c)
		return err
	}, changes...)
	return ways, errs
}

func TestProbeReturnsEachFailure(t *testing.T) {
	for _, call := range []string{"put", "fence", "listen"} {
		failEachCall(t, 2, 0, call, func(n *fakeNet) error {
			_, errs := probeAll(n)
			return errs[0]
		})
	}
	if _, err := comm.Probe(t.Context(), comm.Config{Size: 1, Rank: 1}); err == nil {
		t.Error("no error for an invalid rank")
	}
	if ways, err := comm.Probe(t.Context(), comm.Config{Size: 1}); ways != nil || err != nil {
		t.Errorf("a single rank: %v, %v", ways, err)
	}
}

func TestProbeReportsEachDirection(t *testing.T) {
	onNetwork(t, 3, func(t *testing.T, n *fakeNet) {
		n.hosts[2].fail("dial", always, syscall.EHOSTUNREACH)
		ways, errs := probeAll(n, encrypted)
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
		for rank, tried := range ways {
			if len(tried) != 2 {
				t.Errorf("rank %d tried %v", rank, tried)
			}
			for _, way := range tried {
				works := rank != 2
				if (way.Err == "") != works || (way.RoundTrip > 0) != works || (way.BytesPerSecond > 0) != works {
					t.Errorf("%+v", way)
				}
			}
		}
	})
}

// Only rank 0 can dial. The handshake has 2 reads and writes, the pings 21, and the transfer the rest.
func TestProbeReportsABreakWhileMeasuring(t *testing.T) {
	for host := range 2 {
		for _, call := range []string{"read", "write"} {
			for _, k := range []int{3, 24, 25} {
				onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
					for i, h := range n.hosts {
						h.intercept(func(name string, count int) error {
							if (i == 1 && name == "dial") || (i == host && name == call && count == k) {
								return syscall.EIO
							}
							return slow("write", 10*time.Millisecond, nil)(name, count)
						})
					}
					began := time.Now()
					ways, _ := probeAll(n)
					got := ways[0][0].Err
					if got == "" || (host == 0 && !strings.Contains(got, syscall.EIO.Error())) || time.Since(began) > 5*time.Second {
						t.Errorf("%s %d fails on host %d: %q after %v", call, k, host, got, time.Since(began))
					}
				})
			}
		}
	}
}
