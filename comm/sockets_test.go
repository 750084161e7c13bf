package comm_test

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"time"

	"halorun/comm"
	"halorun/internal/testutil/testfacts"
)

func TestDialRepeatsOnlyRefusals(t *testing.T) {
	for _, c := range []struct {
		cause, want     error
		deadline, takes time.Duration
	}{
		{syscall.ECONNREFUSED, syscall.ECONNREFUSED, time.Minute, time.Second},
		{syscall.ECONNREFUSED, syscall.ECONNREFUSED, 10 * time.Millisecond, 0},
		{syscall.EHOSTUNREACH, syscall.EHOSTUNREACH, time.Minute, 0},
		{os.ErrDeadlineExceeded, context.DeadlineExceeded, time.Minute, 0},
	} {
		onNetwork(t, 1, func(t *testing.T, n *fakeNet) {
			ctx, cancel := context.WithTimeout(t.Context(), c.deadline)
			defer cancel()
			n.hosts[0].fail("dial", always, c.cause)
			began := time.Now()
			_, err := n.hosts[0].tcp().Dial(ctx, "nowhere")
			if !errors.Is(err, c.want) || time.Since(began).Round(time.Second) != c.takes {
				t.Errorf("%+v: %v after %v", c, err, time.Since(began))
			}
		})
	}
}

func TestListenOnSeveralAddresses(t *testing.T) {
	onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
		h, bridge := n.hosts[0], netip.MustParseAddr("198.51.100.1")
		h.addrs = append(h.addrs, bridge)
		for peer, want := range map[netip.Addr]string{
			n.hosts[1].addrs[0]: "fake:192.0.2.1:7",
			bridge:              "fake:192.0.2.1:7,fake:198.51.100.1:7", // an address of both hosts shows no route
		} {
			ln := listenOn(t, h, peer)
			if ln.Addr() != want {
				t.Errorf("for %v: %s", peer, ln.Addr())
			}
			// The listener must also close a connection that nobody has accepted.
			if c, err := h.Dial(t.Context(), "fake:192.0.2.1:7"); err == nil {
				c.Close()
			}
			ln.Close()
		}

		h.fail("listen", 2, syscall.EACCES)
		if _, err := h.tcp().ListenFor(t.Context(), nil); !errors.Is(err, syscall.EACCES) {
			t.Errorf("the second address fails: %v", err)
		}
		if _, err := (comm.TCP{Stack: h, Interface: "ib7"}).ListenFor(t.Context(), nil); !testfacts.States(err, "ib7") {
			t.Errorf("an unknown interface: %v", err)
		}
	})
}

func TestTimeoutsRestDuringASuspension(t *testing.T) {
	onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
		worlds, leave := n.join(t, encrypted)
		defer leave()
		for i, step := range []struct {
			suspend    bool
			wait, want time.Duration
		}{
			{suspend: true},
			{wait: 29 * time.Second}, // the peer may continue later
			{suspend: true, wait: time.Hour},
			{wait: 31 * time.Second, want: 30 * time.Second},
		} {
			worlds[0].Suspend(step.suspend)
			time.Sleep(step.wait) // in fake time
			timeout, keepAlive := n.hosts[0].timeouts()
			if timeout != step.want {
				t.Errorf("step %d: the timeout is %v", i, timeout)
			}
			probing := keepAlive.Interval * time.Duration(keepAlive.Count)
			if !keepAlive.Enable || (timeout > 0 && probing != timeout) || (timeout == 0 && probing < 30*time.Minute) {
				t.Errorf("step %d: %+v", i, keepAlive)
			}
		}
	})
}
