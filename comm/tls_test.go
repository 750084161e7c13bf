package comm_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/testutil/testfacts"
)

// tapped is a TCP transport that records everything a rank sends and receives, and may change what
// it receives.
type tapped struct {
	comm.TCP
	mu     sync.Mutex
	wire   bytes.Buffer
	change func(total int, b []byte) // modifies received bytes; total is the number of bytes before them
}

func (t *tapped) ListenFor(ctx context.Context, peers []netip.Addr) (comm.Listener, error) {
	ln, err := t.TCP.ListenFor(ctx, peers)
	return tappedListener{ln, t}, err
}

func (t *tapped) Dial(ctx context.Context, addr string) (comm.Link, error) {
	l, err := t.TCP.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return &tappedLink{Link: l, tap: t}, nil
}

type tappedListener struct {
	comm.Listener
	tap *tapped
}

func (l tappedListener) Accept() (comm.Link, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &tappedLink{Link: c, tap: l.tap}, nil
}

type tappedLink struct {
	comm.Link
	tap   *tapped
	total int
}

func (l *tappedLink) Read(p []byte) (int, error) {
	n, err := l.Link.Read(p)
	l.tap.mu.Lock()
	defer l.tap.mu.Unlock()
	l.tap.wire.Write(p[:n])
	if l.tap.change != nil {
		l.tap.change(l.total, p[:n])
	}
	l.total += n
	return n, err
}

func (l *tappedLink) WriteFrame(ctx context.Context, parts net.Buffers) error {
	l.tap.mu.Lock()
	for _, p := range parts {
		l.tap.wire.Write(p)
	}
	l.tap.mu.Unlock()
	return l.Link.WriteFrame(ctx, parts)
}

var known = bytes.Repeat([]byte("what nobody else may read "), 10000)

// exchange lets two ranks send known to each other, and returns their errors.
func exchange(hosts []string, noEncrypt bool, tap *tapped) []error {
	var timeout, handshake time.Duration
	if tap.change != nil { // a rank may wait for bytes that never come
		timeout, handshake = time.Second, 300*time.Millisecond
	}
	o := commtest.Options{Timeout: timeout, Config: func(c *comm.Config) {
		c.Hosts, c.Host, c.NoEncrypt = hosts, hosts[c.Rank], noEncrypt
		c.Transport, c.HandshakeTimeout = comm.TCP{Interface: "127.0.0.1"}, handshake
		if c.Rank == 1 {
			c.Transport = tap
		}
	}}
	return commtest.Each(2, o, func(ctx context.Context, w *comm.World) error {
		want := "tcp+tls"
		if noEncrypt || hosts[0] == hosts[1] {
			want = "tcp"
		}
		if w.Transport() != want {
			return fmt.Errorf("the transport is %s; want %s", w.Transport(), want)
		}
		peer := 1 - w.Rank()
		got := make([]byte, len(known))
		rows := [][]byte{known[:1], known[1:1000], known[1000:]}
		if _, err := w.Sendrecv(ctx, peer, 1, rows, peer, 1, [][]byte{got}); err != nil {
			return err
		}
		if !bytes.Equal(got, known) {
			return fmt.Errorf("received something else")
		}
		return nil
	})
}

// TestWire checks that data between hosts is unreadable, and that it is readable on the same host
// or without encryption.
func TestWire(t *testing.T) {
	for _, c := range []struct {
		hosts     []string
		noEncrypt bool
		readable  bool
	}{
		{[]string{"a", "b"}, false, false}, {[]string{"a", "b"}, true, true}, {[]string{"a", "a"}, false, true},
	} {
		tap := &tapped{TCP: comm.TCP{Interface: "127.0.0.1"}}
		tr := exchange(c.hosts, c.noEncrypt, tap)
		if tr[0] != nil || tr[1] != nil {
			t.Fatalf("%+v: %v", c, tr)
		}
		if c.hosts[0] == c.hosts[1] {
			continue // both ranks use the listener on loopback, which is not tapped
		}
		if readable := bytes.Contains(tap.wire.Bytes(), known[:100]); readable != c.readable {
			t.Errorf("%+v: readable is %v", c, readable)
		}
		if tap.wire.Len() < 2*len(known) {
			t.Errorf("%+v: only %d bytes were seen", c, tap.wire.Len())
		}
	}
}

// TestAlteredWire checks that a rank notices every change to the data on the wire.
func TestAlteredWire(t *testing.T) {
	t.Parallel()
	for _, at := range []int{10, 60, 300, 1500, 200000} {
		tap := &tapped{TCP: comm.TCP{Interface: "127.0.0.1"}}
		tap.change = func(total int, b []byte) {
			if i := at - total; i >= 0 && i < len(b) {
				b[i] ^= 1
			}
		}
		errs := exchange([]string{"a", "b"}, false, tap)
		if errs[1] == nil {
			t.Errorf("changed at %d: %v", at, errs)
		}
		for _, err := range errs {
			if err != nil && strings.Contains(err.Error(), "something else") {
				t.Errorf("changed at %d: %v", at, err)
			}
		}
	}
}

// TestWaysAreTriedInTurn checks that further addresses are tried if one leads nowhere or to an
// unknown process.
func TestWaysAreTriedInTurn(t *testing.T) {
	t.Parallel()
	stranger, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer stranger.Close()
	go func() {
		for {
			c, err := stranger.Accept()
			if err != nil {
				return
			}
			go func() { // sends something other than a handshake
				defer c.Close()
				_, _ = c.Write(bytes.Repeat([]byte("220 welcome\r\n"), 20))
				_, _ = io.Copy(io.Discard, c)
			}()
		}
	}()
	closed := refusing(t)
	for _, before := range []string{stranger.Addr().String(), closed, ""} {
		o := commtest.Options{Config: func(c *comm.Config) {
			c.NoEncrypt = false
			c.Bootstrap = &gate{Bootstrap: c.Bootstrap, addr: make(chan string, 9), lie: func(addr string) string {
				return strings.TrimPrefix(before+","+addr, ",")
			}}
		}}
		commtest.Run(t, 3, o, func(ctx context.Context, w *comm.World) error { return everyCollective(ctx, w, 1000) })
	}
	// If no address works, the error names both ranks, the address and the cause.
	o := commtest.Options{Config: func(c *comm.Config) {
		c.Bootstrap = &gate{Bootstrap: c.Bootstrap, addr: make(chan string, 9), lie: func(string) string { return closed }}
	}, Timeout: 3 * time.Second}
	err = commtest.Each(2, o, func(context.Context, *comm.World) error { return nil })[1]
	if !testfacts.States(err, "host1", "host0", closed) || !concerns(err, 0) || !errors.Is(err, syscall.ECONNREFUSED) {
		t.Error(err)
	}
}

// refusing returns an address that refuses connections: the near end of a connection, which keeps
// its port from all others. For a socket that is only bound, macOS would drop the packets.
func refusing(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })

	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}} // an unbound socket shares its port
	conn, err := dialer.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn.LocalAddr().String()
}

// misled is a Bootstrap in which the addresses of rank 0 start with one of rank 1.
type misled struct{ comm.Bootstrap }

func (m misled) Get(ctx context.Context, key string) ([]byte, error) {
	b, err := m.Bootstrap.Get(ctx, key)
	if err != nil || key != "comm.addr.1.0" {
		return b, err
	}
	other, err := m.Bootstrap.Get(ctx, "comm.addr.1.1")
	return fmt.Appendf(nil, "%s,%s", other, b), err
}

// TestAddressOfAnotherRank checks that a rank rejects a dialer that expects another rank.
func TestAddressOfAnotherRank(t *testing.T) {
	t.Parallel()
	for _, clear := range []bool{false, true} {
		commtest.Run(t, 3, commtest.Options{Config: func(c *comm.Config) {
			c.NoEncrypt = clear
			if c.Rank == 2 {
				c.Bootstrap = misled{c.Bootstrap}
			}
		}}, func(ctx context.Context, w *comm.World) error { return everyCollective(ctx, w, 1000) })
	}
}

// TestDisagreementOnEncryption checks that ranks with different encryption settings do not connect,
// and get an error at once.
func TestDisagreementOnEncryption(t *testing.T) {
	t.Parallel()
	began := time.Now()
	errs := commtest.Each(2, commtest.Options{Timeout: 3 * time.Second, Config: func(c *comm.Config) { c.NoEncrypt = c.Rank == 0 }},
		func(context.Context, *comm.World) error { return nil })
	if errs[1] == nil || !strings.Contains(errs[1].Error(), "option no-encrypt") || time.Since(began) > 10*time.Second {
		t.Errorf("%v after %v", errs, time.Since(began))
	}
}

// TestProbeAmongStrangers checks that silent connections of unknown peers do not disturb Probe.
func TestProbeAmongStrangers(t *testing.T) {
	board := commtest.NewBootstrap(2)
	addr := make(chan string, 9)
	crowded := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		defer close(crowded)
		at := <-addr
		for range 200 {
			c, err := net.Dial("tcp", at)
			if err != nil {
				t.Error(err)
				return
			}
			t.Cleanup(func() { c.Close() })
		}
	})
	for rank := range 2 {
		wg.Go(func() {
			cfg := comm.Config{
				Rank: rank, Size: 2, Member: uint32(rank), Epoch: 1, Host: fmt.Sprint(rank), Hosts: []string{"0", "1"}, Key: []byte("0123456789abcdef"),
				Bootstrap: &gate{Bootstrap: board, addr: addr, open: crowded, last: rank == 1}, Transport: comm.TCP{Interface: "127.0.0.1"},
			}
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			ways, err := comm.Probe(ctx, cfg)
			if err != nil || len(ways) != 1 || ways[0].Err != "" || ways[0].RoundTrip <= 0 || ways[0].BytesPerSecond <= 0 || ways[0].To != 1-rank {
				t.Errorf("rank %d: %+v, %v", rank, ways, err)
			}
		})
	}
	wg.Wait()
}
