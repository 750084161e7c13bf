package comm_test

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
)

// paced is a Transport whose dialled links take some time for each byte that they read, and count those.
type paced struct {
	comm.Transport
	perByte time.Duration
	read    *atomic.Int64
}

type pacedLink struct {
	comm.Link
	paced
}

func (p paced) Dial(ctx context.Context, addr string) (comm.Link, error) {
	l, err := p.Transport.Dial(ctx, addr)
	return pacedLink{l, p}, err
}

func (l pacedLink) Read(b []byte) (int, error) {
	n, err := l.Link.Read(b[:min(len(b), 1500)])
	l.read.Add(int64(n))
	time.Sleep(time.Duration(n) * l.perByte) // in fake time
	return n, err
}

func TestOnlySlowLinksCompress(t *testing.T) {
	const size, messages = 300 << 10, 20
	rows, noise := bytes.Repeat([]byte("abc"), size/3), make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(noise)
	for name, c := range map[string]struct {
		perByte time.Duration
		message []byte
		shrinks bool
	}{"slow": {80, rows, true}, "fast": {1, rows, false}, "slow, with noise": {80, noise, false}} {
		synctest.Test(t, func(t *testing.T) {
			var read atomic.Int64
			options := commtest.Options{Memory: true, Config: func(cfg *comm.Config) { cfg.Transport = paced{cfg.Transport, c.perByte, &read} }}
			commtest.Run(t, 2, options, func(ctx context.Context, w *comm.World) error {
				got := make([]byte, size)
				for range messages {
					_, err := w.Sendrecv(ctx, 1-w.Rank(), 1, [][]byte{c.message}, 1-w.Rank(), 1, [][]byte{got})
					if err != nil || !bytes.Equal(got, c.message) {
						return errors.Join(err, errors.New("other bytes"))
					}
				}
				return nil
			})
			if got := read.Load(); (got < size*messages/4) != c.shrinks || got > size*(messages+1) {
				t.Errorf("%s: %d bytes have become %d", name, size*messages, got)
			}
		})
	}
}
