package comm

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"
)

// Way is the result of one rank's attempt to reach another.
type Way struct {
	From, To         int
	FromHost, ToHost string
	Address          string        // the address that was tried
	RoundTrip        time.Duration // median for 8 bytes
	BytesPerSecond   float64
	Err              string // "" if the connection works
}

const (
	probePings = 21
	// A transfer ends after this number of bytes or this time, whichever comes first.
	probeBytes = 8 << 20
	probeTime  = 50 * time.Millisecond
	probePiece = 64 << 10
	// allPairs is the largest number of ranks for which every pair is tested. With more ranks, each
	// rank tests probeRounds peers.
	allPairs    = 32
	probeRounds = 8
)

// Probe tests the connections between ranks, one on each host. It uses the same ports, handshake
// and encryption as Join. It returns the connections that this rank dialed. A connection that does
// not work takes at most Config.ConnectTimeout and does not delay the others. All ranks of the
// epoch must call Probe, instead of Join.
func Probe(ctx context.Context, cfg Config) ([]Way, error) {
	if err := cfg.setDefaults(); err != nil {
		return nil, fmt.Errorf("probe: %w", err)
	}
	if cfg.Size == 1 {
		return nil, nil
	}
	w := newWorld(cfg)
	ln, err := w.listen(ctx)
	if err != nil {
		return nil, err
	}
	serving, stop := context.WithCancel(ctx)
	var server sync.WaitGroup
	server.Go(func() {
		_ = w.accept(serving, ln, func(ctx context.Context, c Link) { w.serveProbe(ctx, serving, c) }) // returns when ln is closed
	})
	defer server.Wait()
	defer ln.Close()
	defer stop()
	b := cfg.Bootstrap
	if err := b.Put(ctx, addrKey(cfg.Epoch, cfg.Rank), []byte(ln.Addr())); err != nil {
		return nil, fmt.Errorf("publish address: %w", err)
	}
	if err := b.Fence(ctx); err != nil {
		return nil, fmt.Errorf("wait for the other hosts' addresses: %w", err)
	}
	// Connect to all peers at once, so that broken connections time out together. Measure them one
	// after the other.
	ways := make([]Way, 0, cfg.Size)
	for _, peer := range probed(cfg.Rank, cfg.Size) {
		ways = append(ways, Way{From: cfg.Rank, To: peer, FromHost: w.Host(cfg.Rank), ToHost: w.Host(peer)})
	}
	links := make([]Link, len(ways))
	var dialing sync.WaitGroup
	for i := range ways {
		dialing.Go(func() {
			var err error
			if links[i], ways[i].Address, err = w.dial(ctx, ways[i].To); err != nil {
				ways[i].Err = w.wrap("connect to", ways[i].To, 0, err).Error()
			}
		})
	}
	dialing.Wait()
	for i, l := range links {
		if l == nil {
			continue
		}
		if err := ways[i].measure(ctx, l); err != nil {
			ways[i].Err = w.wrap("exchange bytes with", ways[i].To, 0, err).Error()
		}
		l.Close()
	}
	// Other ranks may still be measuring connections to this rank.
	if err := b.Fence(ctx); err != nil {
		return ways, fmt.Errorf("wait for the other hosts: %w", err)
	}
	return ways, nil
}

// probed returns the peers that a rank tests, in an order in which each round pairs every rank with
// a different one (the circle method for round-robin tournaments). In round r, rank i is paired
// with rank r − i.
func probed(rank, size int) []int {
	circle := size + size%2 // with an odd number of ranks, one rank has no partner in each round
	var rounds []int
	if size <= allPairs {
		for r := range circle - 1 {
			rounds = append(rounds, r)
		}
	} else {
		for r := range probeRounds {
			rounds = append(rounds, r*(circle-1)/probeRounds)
		}
	}
	var peers []int
	for _, r := range rounds {
		if p := paired(rank, r, circle); p < size {
			peers = append(peers, p)
		}
	}
	return peers
}

// paired returns the partner of rank in a round. size must be even.
func paired(rank, round, size int) int {
	n := size - 1
	if rank == n { // the centre of the circle, paired with the rank that would otherwise be its own partner
		return round * (n + 1) / 2 % n
	}
	p := ((round-rank)%n + n) % n
	if p == rank {
		return n
	}
	return p
}

// measure determines the round-trip time and the bandwidth.
func (way *Way) measure(ctx context.Context, l Link) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	defer context.AfterFunc(ctx, func() { l.Close() })()
	ask := make([]byte, 8)
	answer := make([]byte, 8)
	var trips []time.Duration
	for range probePings {
		began := time.Now()
		if err := l.WriteFrame(ctx, net.Buffers{ask}); err != nil {
			return err
		}
		if _, err := io.ReadFull(l, answer); err != nil {
			return dropped(err)
		}
		trips = append(trips, time.Since(began))
	}
	slices.Sort(trips)
	way.RoundTrip = trips[len(trips)/2]

	piece := make([]byte, probePiece)
	binary.LittleEndian.PutUint64(ask, probePiece)
	began, sent := time.Now(), 0
	for sent < probeBytes && time.Since(began) < probeTime {
		if err := l.WriteFrame(ctx, net.Buffers{ask, piece}); err != nil {
			return err
		}
		sent += probePiece
	}
	for range sent / probePiece {
		if _, err := io.ReadFull(l, answer); err != nil {
			return dropped(err)
		}
	}
	way.BytesPerSecond = float64(sent) / time.Since(began).Seconds()
	return nil
}

// serveProbe answers a peer that measures its connection to this rank. Each request has 8 bytes
// with the number of bytes that follow them; the answer has 8 bytes. serving ends when all ranks
// have finished.
func (w *World) serveProbe(ctx, serving context.Context, c Link) {
	defer c.Close()
	l, err := w.admitProbe(ctx, c)
	if err != nil {
		return
	}
	defer context.AfterFunc(serving, func() { c.Close() })()
	_ = answerProbe(serving, l) // the peer reports errors
}

// admitProbe does the acceptor's side of a handshake with any rank.
func (w *World) admitProbe(ctx context.Context, c Link) (Link, error) {
	ctx, cancel := context.WithTimeout(ctx, w.cfg.HandshakeTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	var peer identity
	t, err := acceptHandshake(ctx, c, w.cfg.Key, w.terms(w.cfg.Rank), w.identity(), func(id identity) error {
		peer = id
		if id.epoch != w.cfg.Epoch || id.size != uint32(w.cfg.Size) || id.rank >= id.size {
			return fmt.Errorf("%w: not a rank of this epoch", ErrHandshake)
		}
		return nil
	})
	if err == nil && w.encrypts(int(peer.rank)) {
		return w.encrypt(ctx, c, t, false)
	}
	return c, err
}

func answerProbe(ctx context.Context, l Link) error {
	head, piece := make([]byte, 8), make([]byte, probePiece)
	for {
		if _, err := io.ReadFull(l, head); err != nil {
			return err
		}
		n := binary.LittleEndian.Uint64(head)
		if n > probePiece {
			return errFrame
		}
		if _, err := io.ReadFull(l, piece[:n]); err != nil {
			return err
		}
		if err := l.WriteFrame(ctx, net.Buffers{head}); err != nil {
			return err
		}
	}
}
