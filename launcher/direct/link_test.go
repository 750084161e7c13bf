package direct

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"halorun/comm"
	"halorun/internal/testutil/testsample"
)

// stream is an end of a control stream.
type stream struct {
	ctx     context.Context
	in, out chan []byte
	bytes   *atomic.Int64
}

func (s stream) Send(ctx context.Context, b []byte) error {
	s.bytes.Add(int64(len(b)))
	select {
	case s.out <- bytes.Clone(b):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s stream) Recv(context.Context) ([]byte, error) {
	select {
	case b := <-s.in:
		return b, nil
	case <-s.ctx.Done():
		return nil, io.EOF
	}
}

var loopback = comm.TCP{Interface: "127.0.0.1"}

type dialer func(ctx context.Context, addr string) (comm.Link, error)

type network struct {
	comm.TCP
	dial dialer
}

func (n network) Dial(ctx context.Context, addr string) (comm.Link, error) { return n.dial(ctx, addr) }

// ends returns both ends of a link, and the number of bytes on its control stream.
func ends(t *testing.T, dial dialer) (launcher, rank *Link, slow *atomic.Int64) {
	x, y, slow := make(chan []byte, 4), make(chan []byte, 4), new(atomic.Int64)
	world := comm.Config{Host: "b", Hosts: []string{"a", "b"}, Transport: loopback}
	return toRank(stream{t.Context(), x, y, slow}, network{loopback, dial}), ToLauncher(stream{t.Context(), y, x, slow}, world), slow
}

// connect invites without pauses until both ends have a connection.
func connect(launcher, rank *Link) {
	has := func(l *Link) bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.conn != nil
	}
	for ; !has(launcher) || !has(rank); time.Sleep(time.Millisecond) { // polling, because a Link does not announce its connection
		launcher.inviteIfDue(launcher.due)
	}
}

// exchange checks the law with more than a window in both directions.
func exchange(t *testing.T, a, b *Link) {
	const messages = 100
	message := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, i%4*50_000) }
	var all sync.WaitGroup
	for _, l := range []*Link{a, b} {
		all.Go(func() {
			for i := range messages {
				if err := l.Send(t.Context(), message(i)); err != nil {
					t.Error(err)
				}
			}
		})
		all.Go(func() {
			for i := range messages {
				if got, err := l.Recv(t.Context()); err != nil || !bytes.Equal(got, message(i)) {
					t.Errorf("message %d has %d bytes, %v", i, len(got), err)
				}
			}
		})
	}
	all.Wait()
}

// cut is a connection that loses what is on its way after some bytes. The other end sees nothing.
type cut struct {
	comm.Link
	left int
}

func (c *cut) Read(p []byte) (int, error) {
	n, err := c.Link.Read(p)
	c.left -= n
	if c.left < 0 {
		return 0, io.ErrUnexpectedEOF
	}
	return n, err
}

// Close only ends pending calls.
func (c *cut) Close() error { return c.Link.(net.Conn).SetDeadline(time.Unix(1, 0)) }

func TestBrokenConnectionsLoseNothing(t *testing.T) {
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 1))
	var healed atomic.Bool
	launcher, rank, slow := ends(t, func(ctx context.Context, addr string) (comm.Link, error) {
		c, err := loopback.Dial(ctx, addr)
		if err != nil || healed.Load() {
			return c, err
		}
		return &cut{c, 10_000 + rng.IntN(2*window)}, nil
	})
	for range 5 {
		connect(launcher, rank)
		exchange(t, launcher, rank)
	}
	healed.Store(true)
	connect(launcher, rank)
	before := slow.Load()
	exchange(t, launcher, rank)
	if n := slow.Load() - before; n > 0 {
		t.Errorf("%d bytes took the control stream beside a connection", n)
	}
}

func TestSilentPort(t *testing.T) {
	offered := make(chan string, 100)
	launcher, rank, _ := ends(t, func(ctx context.Context, addr string) (comm.Link, error) {
		offered <- addr
		<-ctx.Done()
		return nil, ctx.Err()
	})
	exchange(t, launcher, rank)
	addr := <-offered
	if _, err := (comm.Pair{Key: make([]byte, 32)}).Dial(t.Context(), loopback, addr); err == nil {
		t.Error("the rank accepts a wrong key")
	}
	defer rank.SparePort()()
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	ln.Close()
	exchange(t, launcher, rank)
}

func FuzzFrame(f *testing.F) {
	f.Add([]byte(newFrame(kindData, 0, []byte("a"))))
	f.Fuzz(func(t *testing.T, b []byte) {
		if got, err := readFrame(bytes.NewReader(b)); err == nil && !bytes.HasPrefix(b, newFrame(got.kind(), got.number(), got.body())) {
			t.Errorf("read %x from %x", got, b)
		}
	})
}

func TestOversizedMessageIsRefused(t *testing.T) {
	launcher, rank, _ := ends(t, loopback.Dial)
	if launcher.Send(t.Context(), make([]byte, maxBody+1)) == nil {
		t.Fatal("no error")
	}
	exchange(t, launcher, rank)
}
