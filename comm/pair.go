package comm

import (
	"context"
	"strings"
	"time"
)

// Pair connects two processes on different hosts outside a World, with the handshake and the
// encryption of ranks. Both need the same Pair.
type Pair struct {
	Key       []byte
	NoEncrypt bool
}

// Accept returns the link to the first peer that proves the key. It closes ln.
func (p Pair) Accept(ctx context.Context, ln Listener) (Link, error) {
	defer ln.Close()
	w, err := p.world(0, nil)
	if err != nil {
		return nil, err
	}
	r := &reception{world: w, conns: make([]Link, 2), missing: 1, close: func() { ln.Close() }}
	err = r.run(ctx, ln)
	return r.conns[1], err
}

// Dial connects to the peer whose Listener has this Addr.
func (p Pair) Dial(ctx context.Context, t Transport, addr string) (Link, error) {
	w, err := p.world(1, t)
	if err != nil {
		return nil, err
	}
	l, _, err := w.dialAt(ctx, 0, strings.Split(addr, ","))
	return l, err
}

func (p Pair) world(rank int, t Transport) (*World, error) {
	hosts := []string{"acceptor", "dialer"}
	cfg := Config{
		Rank: rank, Size: 2, Host: hosts[rank], Hosts: hosts, Key: p.Key, NoEncrypt: p.NoEncrypt, Transport: t,
		ConnectTimeout: 2 * time.Second,       // a sparse World may be waiting for the peer's port
		Bootstrap:      struct{ Bootstrap }{}, // never called
	}
	err := cfg.setDefaults()
	return newWorld(cfg), err
}
