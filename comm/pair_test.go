package comm_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"halorun/comm"
	"halorun/internal/testutil/testfacts"
)

var testPair = comm.Pair{Key: []byte("a key that only tests know")}

func listenOn(t *testing.T, h *fakeHost, peers ...netip.Addr) comm.Listener {
	ln, err := h.tcp().ListenFor(t.Context(), peers)
	if err != nil {
		t.Fatal(err)
	}
	return ln
}

// acceptAll accepts one peer on host 0, and reads to the end.
func acceptAll(t *testing.T, n *fakeNet) (addr string, read chan []byte) {
	ln := listenOn(t, n.hosts[0])
	read = make(chan []byte, 1)
	go func() {
		defer close(read)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if l, err := testPair.Accept(ctx, ln); err == nil {
			defer l.Close()
			b, _ := io.ReadAll(l)
			read <- b
		}
	}()
	return ln.Addr(), read
}

func TestPairNeedsTheSameKeyAndTerms(t *testing.T) {
	onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
		addr, read := acceptAll(t, n)
		for _, p := range []comm.Pair{{Key: make([]byte, 16)}, {Key: testPair.Key, NoEncrypt: true}} {
			if _, err := p.Dial(t.Context(), n.hosts[1].tcp(), addr); !errors.Is(err, comm.ErrHandshake) {
				t.Errorf("%+v: %v", p, err)
			}
		}
		if _, accepted := <-read; accepted {
			t.Error("a peer was accepted")
		}

		weak := comm.Pair{Key: make([]byte, 15)}
		if _, err := weak.Dial(t.Context(), n.hosts[1].tcp(), addr); !testfacts.States(err, "15", "16") {
			t.Errorf("Dial with a short key: %v", err)
		}
		if _, err := weak.Accept(t.Context(), listenOn(t, n.hosts[0])); !testfacts.States(err, "15", "16") {
			t.Errorf("Accept with a short key: %v", err)
		}
	})
}

// The frame is encrypted in three batches.
func TestEncryptedFrameIsWholeOrFails(t *testing.T) {
	frame := pattern(1, 2, 600<<10)
	for k, want := range map[int]error{1: syscall.EIO, 2: syscall.EIO, 3: syscall.EIO, 4: nil} {
		onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
			addr, read := acceptAll(t, n)
			l, err := testPair.Dial(t.Context(), n.hosts[1].tcp(), "nowhere,"+addr)
			if err != nil {
				t.Fatal(err)
			}
			n.hosts[1].fail("write", k, syscall.EIO)
			err = l.WriteFrame(t.Context(), net.Buffers{frame[:5], nil, frame[5:40_000], frame[40_000:]})
			l.Close()
			if err == nil {
				err = same("the frame", <-read, frame)
			}
			if !errors.Is(err, want) {
				t.Errorf("write %d fails: %v", k, err)
			}
		})
	}
}

func TestIdleConnectionsMakeRoom(t *testing.T) {
	for name, c := range map[string]struct {
		idle      int
		acceptErr error
	}{"too many": {idle: 70}, "no descriptors": {idle: 1, acceptErr: syscall.EMFILE}} {
		onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
			addr, read := acceptAll(t, n)
			synctest.Wait()
			n.hosts[0].intercept(func(call string, k int) error {
				if call == "accept" && k < 100 {
					return c.acceptErr
				}
				return nil
			})
			var idle []net.Conn
			for range c.idle {
				conn, err := n.hosts[1].Dial(t.Context(), addr)
				if err != nil {
					t.Fatal(err)
				}
				defer conn.Close()
				idle = append(idle, conn)
			}

			began := time.Now()
			io.ReadAll(idle[0])
			if time.Since(began) > time.Second {
				t.Errorf("%s: the oldest stayed for %v", name, time.Since(began))
			}
			<-read
		})
	}
}

func TestDialStopsAtTheFirstAddressThatWorks(t *testing.T) {
	onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
		addr, _ := acceptAll(t, n)
		l, err := testPair.Dial(t.Context(), n.hosts[1].tcp(), addr+",nowhere")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		if dials := n.hosts[1].count("dial"); dials != 1 {
			t.Errorf("%d dials", dials)
		}
	})
}

// shared is a Transport whose links may wait behind other links.
type shared struct{ comm.Transport }

type sharedLink struct{ comm.Link }

func (sharedLink) SharesStream() {}

func (s shared) Dial(ctx context.Context, addr string) (comm.Link, error) {
	l, err := s.Transport.Dial(ctx, addr)
	return sharedLink{l}, err
}

func TestSharedLinkHasMoreTimeForItsHandshake(t *testing.T) {
	onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
		ln := listenOn(t, n.hosts[0])
		defer ln.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		_, err := testPair.Dial(ctx, shared{n.hosts[1].tcp()}, ln.Addr())
		if dials := n.hosts[1].count("dial"); err == nil || dials != 1 {
			t.Errorf("%v after %d dials", err, dials)
		}
	})
}
