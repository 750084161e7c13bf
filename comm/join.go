package comm

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/internal/keytls"
	"halorun/internal/sleep"
)

// Bootstrap is how ranks find each other, with the operations put, fence and get of PMI. After
// Fence, every rank can get the values that any rank has put before Fence.
type Bootstrap interface {
	Put(ctx context.Context, key string, value []byte) error
	// Fence returns when every rank of this epoch has called it.
	Fence(ctx context.Context) error
	Get(ctx context.Context, key string) ([]byte, error)
}

const (
	maxAddr = 4096 // bytes
	// spareHandshakes is the number of pending handshakes that a listener allows in addition to
	// those of all ranks. A new connection beyond the limit ends the oldest one, so that slow
	// unknown peers cannot block a rank.
	spareHandshakes = 64
	dialAttempts    = 5
	dialsAtOnce     = 32
)

func addrKey(epoch uint32, rank int) string {
	return fmt.Sprintf("comm.addr.%d.%d", epoch, rank)
}

// Join connects to every other rank of the epoch and returns when all links are established. Each
// rank dials all lower ranks and accepts all higher ranks. Then it closes its listener. A world of
// size 1 opens no socket and needs no Bootstrap. Config.Sparse leaves most links for later.
func Join(ctx context.Context, cfg Config) (*World, error) {
	if err := cfg.setDefaults(); err != nil {
		return nil, fmt.Errorf("join: %w", err)
	}
	w := newWorld(cfg)
	if cfg.Size == 1 {
		return w, nil
	}
	ctx, cancel := w.withDeadline(ctx)
	defer cancel()
	conns, err := w.connect(ctx)
	if err != nil {
		if errors.As(err, new(*RankError)) {
			return nil, err // already names both ranks
		}
		return nil, fmt.Errorf("join epoch %d as rank %d of %d: %w", cfg.Epoch, cfg.Rank, cfg.Size, err)
	}
	for peer, c := range conns {
		if peer != cfg.Rank {
			w.links[peer] = newLink(w, peer)
		}
		if c != nil {
			w.links[peer].attach(c)
		}
	}
	if cfg.Sparse {
		w.serveNotes()
	}
	return w, nil
}

func newWorld(cfg Config) *World {
	w := &World{
		cfg: cfg, links: make([]*link, cfg.Size), dialing: make(chan struct{}, dialsAtOnce),
		certificate: sync.OnceValues(func() (tls.Certificate, error) { return keytls.Certificate(cfg.Key) }),
	}
	w.links[cfg.Rank] = newLink(w, cfg.Rank)
	return w
}

// connect returns the links to the peers that this rank meets, indexed by rank.
func (w *World) connect(ctx context.Context) ([]Link, error) {
	b, rank := w.cfg.Bootstrap, w.cfg.Rank
	ln, err := w.listen(ctx)
	if err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	closeListener := sync.OnceFunc(func() { ln.Close() })
	defer closeListener()
	if err := b.Put(ctx, addrKey(w.cfg.Epoch, rank), []byte(ln.Addr())); err != nil {
		return nil, fmt.Errorf("publish address: %w", err)
	}

	ctx, late := context.WithCancelCause(ctx)
	defer late(nil)
	g, gctx := errgroup.WithContext(ctx)
	r := &reception{world: w, conns: make([]Link, w.cfg.Size), close: closeListener}
	for peer := rank + 1; peer < w.cfg.Size; peer++ {
		if w.meets(peer) {
			r.missing++
		}
	}
	// Peers may dial before this rank has left the fence.
	g.Go(func() error { return r.run(gctx, ln) })
	dialed := make([]Link, rank)
	var undialed error
	if err := b.Fence(gctx); err != nil {
		g.Go(func() error { return fmt.Errorf("wait for the other ranks' addresses: %w", err) })
	} else {
		defer time.AfterFunc(w.cfg.JoinTimeout, func() { late(context.DeadlineExceeded) }).Stop()
		failures := make([]error, rank)
		var dials errgroup.Group
		dials.SetLimit(dialsAtOnce)
		for peer := range dialed {
			if !w.meets(peer) {
				continue
			}
			dials.Go(func() error {
				c, _, err := w.dial(gctx, peer)
				if errors.Is(err, context.Canceled) && context.Cause(ctx) == context.DeadlineExceeded {
					err = fmt.Errorf("no handshake within %v: %w", w.cfg.JoinTimeout, context.DeadlineExceeded)
				}
				dialed[peer], failures[peer] = c, w.wrap(JoinWith, peer, 0, err)
				return nil
			})
		}
		_ = dials.Wait()                           // all of them, so that one epoch finds all hosts that are apart
		if gctx.Err() == nil || ctx.Err() != nil { // otherwise the listener has failed
			undialed = firstWithOthers(failures)
		}
		if undialed != nil {
			late(undialed)
		}
	}
	err = cmp.Or(undialed, g.Wait())
	conns := append(dialed, r.conns[rank:]...)
	if err != nil {
		for _, c := range conns {
			if c != nil {
				c.Close()
			}
		}
		return nil, err
	}
	return conns, nil
}

// terms returns the terms of a link that the rank acceptor accepts.
func (w *World) terms(acceptor int) terms { return terms{uint32(acceptor), w.cfg.NoEncrypt} }

func (w *World) identity() identity {
	return identity{uint32(w.cfg.Rank), w.cfg.Member, w.cfg.Epoch, uint32(w.cfg.Size)}
}

// listen opens this rank's listener. If ranks are on several hosts, they first exchange the
// addresses of their hosts.
func (w *World) listen(ctx context.Context) (Listener, error) {
	routed, ok := w.cfg.Transport.(Routed)
	if !ok || !w.acrossHosts() {
		return w.listenWithin(ctx, w.cfg.ConnectTimeout)
	}
	mine, err := routed.Candidates()
	if err != nil {
		return nil, err
	}
	if err := w.cfg.Bootstrap.Put(ctx, hostKey(w.cfg.Epoch, w.cfg.Rank), []byte(joinAddrs(mine))); err != nil {
		return nil, fmt.Errorf("publish this host's addresses: %w", err)
	}
	if err := w.cfg.Bootstrap.Fence(ctx); err != nil {
		return nil, fmt.Errorf("wait for the other hosts' addresses: %w", err)
	}
	seen := map[string]bool{w.Host(w.cfg.Rank): true}
	for peer := range w.cfg.Size {
		if seen[w.Host(peer)] {
			continue
		}
		seen[w.Host(peer)] = true
		text, err := w.cfg.Bootstrap.Get(ctx, hostKey(w.cfg.Epoch, peer))
		if err != nil {
			return nil, err
		}
		addrs, err := splitAddrs(text)
		if err != nil {
			return nil, fmt.Errorf("addresses of host %s: %w", w.Host(peer), err)
		}
		w.others = append(w.others, addrs...)
	}
	return w.listenWithin(ctx, w.cfg.ConnectTimeout)
}

// portTime is how long a world that is not sparse waits for a free port.
const portTime = 4 * time.Second

// listenWithin opens a listener. It waits for a free port, which the World of another epoch or a host's
// agent may use for a moment.
func (w *World) listenWithin(ctx context.Context, patience time.Duration) (ln Listener, err error) {
	if !w.cfg.Sparse {
		patience = min(patience, portTime)
	}
	for ; ; patience -= redialMost {
		if w.others != nil {
			ln, err = w.cfg.Transport.(Routed).ListenFor(ctx, w.others)
		} else {
			ln, err = w.cfg.Transport.Listen(ctx)
		}
		if !errors.Is(err, errNoPort) || patience <= 0 || !sleep.For(ctx, redialMost) {
			return ln, err
		}
	}
}

func hostKey(epoch uint32, rank int) string {
	return fmt.Sprintf("comm.host.%d.%d", epoch, rank)
}

// dial connects to a peer, and also returns the address that worked. If a link breaks during the
// handshake, dial tries again a few times, because unknown peers may briefly displace a connection.
func (w *World) dial(ctx context.Context, peer int) (Link, string, error) {
	addrs, err := w.addresses(ctx, peer)
	if err != nil {
		return nil, "", err
	}
	return w.dialAt(ctx, peer, addrs)
}

func (w *World) dialAt(ctx context.Context, peer int, addrs []string) (Link, string, error) {
	pause := 10 * time.Millisecond
	for attempt := 1; ; attempt++ {
		c, addr, err := w.dialAny(ctx, peer, addrs)
		if err == nil {
			return c, addr, nil
		}
		unreachable := errors.As(err, new(*connectError)) || errors.Is(err, syscall.ETIMEDOUT)
		if attempt == dialAttempts || unreachable || !sleep.For(ctx, pause) {
			return nil, "", err
		}
		pause *= 2
	}
}

func (w *World) addresses(ctx context.Context, peer int) ([]string, error) {
	addr, err := w.cfg.Bootstrap.Get(ctx, addrKey(w.cfg.Epoch, peer))
	if err != nil {
		return nil, fmt.Errorf("look up address: %w", err)
	}
	if len(addr) > maxAddr {
		return nil, fmt.Errorf("address is too long: %d bytes", len(addr))
	}
	return strings.Split(string(addr), ","), nil
}

// nextAddress is the delay before the next address is tried, while earlier attempts continue (RFC
// 8305).
const nextAddress = 250 * time.Millisecond

// dialAny returns the first established link that leads to the peer. An address may also belong to
// another process.
func (w *World) dialAny(ctx context.Context, peer int, addrs []string) (Link, string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		link Link
		addr string
		err  error
	}
	results := make(chan result)
	for i, addr := range addrs {
		go func() {
			if !sleep.For(ctx, time.Duration(i)*nextAddress) {
				results <- result{nil, addr, ctx.Err()}
				return
			}
			c, err := w.dialOnce(ctx, peer, addr)
			results <- result{c, addr, err}
		}()
	}
	var first result
	var errs []error
	for range addrs {
		r := <-results
		switch {
		case r.err != nil:
			errs = append(errs, r.err)
		case first.link != nil:
			r.link.Close()
		default:
			first = r
			cancel() // stops the other attempts
		}
	}
	if first.link != nil {
		return first.link, first.addr, nil
	}
	return nil, "", mostSpecific(errs)
}

// mostSpecific returns a handshake error if there is one, because it says more than a connection
// error. Otherwise it returns the first error of an address that the transport has tried.
func mostSpecific(errs []error) error {
	for _, err := range errs {
		if errors.Is(err, ErrHandshake) {
			return err
		}
	}
	tried := slices.IndexFunc(errs, func(err error) bool { return !errors.Is(err, errors.ErrUnsupported) })
	return errs[max(0, tried)]
}

// handshakeTime is longer for a link whose bytes may wait behind those of other links.
func (w *World) handshakeTime(c Link) time.Duration {
	if _, ok := c.(interface{ SharesStream() }); ok {
		return w.cfg.JoinTimeout
	}
	return w.cfg.HandshakeTimeout
}

func (w *World) dialOnce(ctx context.Context, peer int, addr string) (Link, error) {
	connecting, stop := context.WithTimeout(ctx, w.cfg.ConnectTimeout)
	c, err := w.cfg.Transport.Dial(connecting, addr)
	stop()
	if err != nil {
		return nil, &connectError{to: addr, err: err}
	}
	ctx, cancel := context.WithTimeout(ctx, w.handshakeTime(c))
	defer cancel()
	unhook := context.AfterFunc(ctx, func() { c.Close() })
	link, err := w.greet(ctx, peer, c)
	if !unhook() {
		err = ctx.Err()
	}
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("at %s: %w", addr, err)
	}
	return link, nil
}

// greet does the dialer's side of the handshake, and encrypts the link if necessary.
func (w *World) greet(ctx context.Context, peer int, c Link) (Link, error) {
	id, t, err := dialHandshake(ctx, c, w.cfg.Key, w.terms(peer), w.identity())
	if err != nil {
		return nil, err
	}
	if want := (identity{uint32(peer), id.member, w.cfg.Epoch, uint32(w.cfg.Size)}); id != want {
		return nil, fmt.Errorf("%w: unexpected answer from rank %d of %d, epoch %d", ErrHandshake, id.rank, id.size, id.epoch)
	}
	if w.encrypts(peer) {
		return w.encrypt(ctx, c, t, true)
	}
	return c, nil
}

// reception accepts the links of the higher ranks and rejects unknown peers.
type reception struct {
	world *World
	close func() // closes the listener
	later bool   // accepts the peers that Join has left out

	mu      sync.Mutex
	conns   []Link // by rank
	missing int
}

// run accepts links until all higher ranks are connected or ctx ends.
func (r *reception) run(ctx context.Context, ln Listener) error {
	if r.missing == 0 {
		return nil
	}
	stop := context.AfterFunc(ctx, r.close)
	defer stop()
	// Handshakes that are still pending at this point are from unknown peers.
	return r.result(ctx, r.world.accept(ctx, ln, r.admit))
}

// accept calls admit for each connection until the listener is closed. Then it cancels the contexts
// of pending calls, waits for these calls, and returns the listener's error. If there are too many
// pending calls, it cancels the oldest. A call may continue after its context ends.
func (w *World) accept(ctx context.Context, ln Listener, admit func(ctx context.Context, c Link)) error {
	var handshakes sync.WaitGroup
	defer handshakes.Wait()
	open, cancel := context.WithCancel(ctx)
	defer cancel()

	// All other ranks may dial all addresses at once. They must not displace each other: a dialer
	// that has finished its side of the handshake does not dial again.
	addresses := 1 + strings.Count(ln.Addr(), ",")
	pending := make([]context.CancelFunc, (w.cfg.Size-1)*addresses+spareHandshakes)
	for i := 0; ; i = (i + 1) % len(pending) {
		c, err := ln.Accept()
		if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, syscall.ECONNABORTED) {
			// Unknown peers may have used up all file descriptors. End the oldest handshake, then
			// try again.
			if pending[i] != nil {
				pending[i]()
			}
			sleep.For(ctx, time.Millisecond)
			continue
		}
		if err != nil {
			return err
		}
		if pending[i] != nil {
			pending[i]()
		}
		hctx, hcancel := context.WithCancel(open)
		pending[i] = hcancel
		handshakes.Go(func() {
			defer hcancel()
			admit(hctx, c)
		})
	}
}

// admit stores c if it belongs to a missing peer, and closes it otherwise.
func (r *reception) admit(ctx context.Context, c Link) {
	ctx, cancel := context.WithTimeout(ctx, r.world.handshakeTime(c))
	defer cancel()
	stop := context.AfterFunc(ctx, func() { c.Close() })
	w := r.world
	rank := 0
	t, err := acceptHandshake(ctx, c, w.cfg.Key, w.terms(w.cfg.Rank), w.identity(), func(id identity) error {
		// The peer must be a higher rank of this world. Join accepts only the peers that it
		// connects at once, and a later reception accepts only the others.
		if id.epoch != w.cfg.Epoch || id.size != uint32(w.cfg.Size) ||
			id.rank <= uint32(w.cfg.Rank) || id.rank >= id.size || w.meets(int(id.rank)) == r.later {
			return fmt.Errorf("%w: not a higher rank of this epoch", ErrHandshake)
		}
		rank = int(id.rank)
		return r.reserve(rank, c)
	})
	link := c
	if err == nil && w.encrypts(rank) {
		link, err = w.encrypt(ctx, c, t, false)
	}
	// From here on, the end of ctx must not close the link.
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		c.Close()
		if rank != 0 {
			r.forget(rank, c)
		}
		return
	}
	if r.later {
		w.links[rank].attach(link)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.conns[rank] = link
	r.missing--
	if r.missing == 0 {
		r.close()
	}
}

// reserve assigns the place of a rank to c.
func (r *reception) reserve(rank int, c Link) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.conns[rank] != nil {
		return fmt.Errorf("%w: rank %d is already connected", ErrHandshake, rank)
	}
	r.conns[rank] = c
	return nil
}

// forget releases the place of a rank if it is assigned to c.
func (r *reception) forget(rank int, c Link) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.conns[rank] == c {
		r.conns[rank] = nil
	}
}

// result returns nil if all ranks are connected. Otherwise it returns an error that names the
// missing ranks.
func (r *reception) result(ctx context.Context, err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.missing == 0 {
		return nil
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	var missing []int
	var names []string
	for rank := r.world.cfg.Rank + 1; rank < r.world.cfg.Size; rank++ {
		if r.conns[rank] == nil && r.world.meets(rank) {
			var b strings.Builder
			writeRank(&b, rank, r.world.Host(rank))
			missing, names = append(missing, rank), append(names, b.String())
		}
	}
	err = fmt.Errorf("%s did not connect: %w", strings.Join(names, ", "), err)
	if errors.Is(err, context.DeadlineExceeded) {
		return r.world.wrap(JoinWith, missing[0], 0, &alsoMissing{err, missing[1:]})
	}
	return err
}
