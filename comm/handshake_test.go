package comm

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
)

// pipeEnd is a Link without a buffer. Of its reads and writes, only number failAt fails.
type pipeEnd struct {
	net.Conn
	calls, failAt int
}

func pipeEnds() (a, b *pipeEnd) {
	here, there := net.Pipe()
	return &pipeEnd{Conn: here}, &pipeEnd{Conn: there}
}

func (p *pipeEnd) Read(b []byte) (int, error) {
	if p.calls++; p.calls == p.failAt {
		return 0, syscall.EIO
	}
	return p.Conn.Read(b)
}

func (p *pipeEnd) WriteFrame(_ context.Context, parts net.Buffers) error {
	if p.calls++; p.calls == p.failAt {
		return syscall.EIO
	}
	_, err := parts.WriteTo(p.Conn)
	return err
}

func anyPeer(identity) error { return nil }

func TestHandshakeReturnsEachFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sides := []func(Link) error{
			func(l Link) error {
				_, _, err := dialHandshake(t.Context(), l, nil, terms{}, identity{})
				return err
			},
			func(l Link) error {
				_, err := acceptHandshake(t.Context(), l, nil, terms{}, identity{}, anyPeer)
				return err
			},
		}
		for side := range sides {
			for k := 1; k <= 4; k++ {
				ours, theirs := pipeEnds()
				ours.failAt = k
				go sides[1-side](theirs)
				if err := sides[side](ours); !errors.Is(err, syscall.EIO) {
					t.Errorf("side %d, call %d: %v", side, k, err)
				}
				ours.Close()
			}
		}
	})
}

func TestHandshakeWithAnotherProgram(t *testing.T) {
	other := newScripted([]byte(strings.Repeat("HALORUN2", 20)))
	_, err := acceptHandshake(t.Context(), other, nil, terms{}, identity{}, anyPeer)
	if !errors.Is(err, ErrHandshake) || other.written > 0 {
		t.Errorf("%v, after an answer of %d bytes", err, other.written)
	}
	for n := range nonceSize + proofSize + 1 {
		if _, _, err := dialHandshake(t.Context(), newScripted(make([]byte, n)), nil, terms{}, identity{}); !errors.Is(err, ErrHandshake) {
			t.Errorf("an answer of %d bytes: %v", n, err)
		}
	}
}

// isAdmitted reports whether a dialer with the key and this identity completes its handshake.
func isAdmitted(ctx context.Context, w *World, id identity, admit func(context.Context, Link)) bool {
	ours, theirs := pipeEnds()
	defer synctest.Wait()
	defer ours.Close()
	go admit(ctx, theirs)
	_, _, err := dialHandshake(ctx, ours, w.cfg.Key, w.terms(w.Rank()), id)
	return err == nil
}

func TestWhoIsAdmitted(t *testing.T) {
	for name, c := range map[string]struct {
		id                   identity
		dense, sparse, probe bool
	}{
		"the next rank":  {id: identity{rank: 2, size: 6, epoch: 3}, dense: true, sparse: true, probe: true},
		"a distant rank": {id: identity{rank: 5, size: 6, epoch: 3}, dense: true, probe: true},
		"a lower rank":   {id: identity{rank: 0, size: 6, epoch: 3}, probe: true},
		"no such rank":   {id: identity{rank: 6, size: 6, epoch: 3}},
		"another size":   {id: identity{rank: 2, size: 7, epoch: 3}},
		"an old epoch":   {id: identity{rank: 2, size: 6, epoch: 2}},
		"a later epoch":  {id: identity{rank: 2, size: 6, epoch: 4}},
	} {
		synctest.Test(t, func(t *testing.T) {
			for sparse, want := range map[bool]bool{false: c.dense, true: c.sparse} {
				w := testWorld(t, Config{Rank: 1, Size: 6, Epoch: 3, Sparse: sparse})
				r := &reception{world: w, conns: make([]Link, 6), missing: 4}
				if got := isAdmitted(t.Context(), w, c.id, r.admit); got != want {
					t.Errorf("%s, sparse %v: admitted is %v", name, sparse, got)
				}
				for range 2 {
					if isAdmitted(t.Context(), w, c.id, r.admit) {
						t.Errorf("%s is admitted again", name)
					}
				}

				serve := func(ctx context.Context, l Link) { w.serveProbe(ctx, ctx, l) }
				if got := isAdmitted(t.Context(), w, c.id, serve); got != c.probe {
					t.Errorf("%s, in a probe: admitted is %v", name, got)
				}
			}
		})
	}
}

func TestDialerChecksWhoAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testWorld(t, Config{Rank: 2, Size: 3, Epoch: 4})
		for id, want := range map[identity]error{
			{rank: 1, size: 3, epoch: 4, member: 9}: nil,
			{rank: 0, size: 3, epoch: 4}:            ErrHandshake,
			{rank: 1, size: 4, epoch: 4}:            ErrHandshake,
			{rank: 1, size: 3, epoch: 3}:            ErrHandshake,
		} {
			ours, theirs := pipeEnds()
			go acceptHandshake(t.Context(), theirs, w.cfg.Key, w.terms(1), id, anyPeer)
			if _, err := w.greet(t.Context(), 1, ours); !errors.Is(err, want) {
				t.Errorf("%+v: %v", id, err)
			}
		}
	})
}

func TestLateConnectionIsClosed(t *testing.T) {
	for name, before := range map[string]func(*link){
		"connected": func(l *link) { l.attach(newLoop()) },
		"failed":    func(l *link) { l.fail(ErrLost) },
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newLink(testWorld(t, Config{Size: 2}), 1)
			defer l.fail(ErrClosed)
			before(l)
			ours, theirs := pipeEnds()
			l.attach(ours)
			if _, err := theirs.Read(make([]byte, 1)); err != io.EOF {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

func TestHandshakeThatEndsTooLateDoesNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testWorld(t, Config{Size: 3})
		r := &reception{world: w, conns: make([]Link, 3), missing: 2}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		id := identity{rank: 1, size: 3}
		isAdmitted(t.Context(), w, id, func(_ context.Context, l Link) { r.admit(ended, slowToClose{l}) })
		if !isAdmitted(t.Context(), w, id, r.admit) {
			t.Error("the rank cannot try again")
		}
	})
}

type slowToClose struct{ Link }

func (slowToClose) Close() error { return nil }

func TestRejectedPeerNeverReachesTLS(t *testing.T) {
	w := testWorld(t, Config{Rank: 1, Size: 3, Hosts: []string{"a", "b", "c"}})
	r := &reception{world: w, conns: make([]Link, 3), missing: 1}
	joining, probing := newScripted(make([]byte, 999)), newScripted(make([]byte, 999))
	r.admit(t.Context(), joining)
	w.serveProbe(t.Context(), t.Context(), probing)
	if joining.read > helloSize || probing.read > helloSize {
		t.Errorf("Join has read %d bytes, Probe %d", joining.read, probing.read)
	}
}
