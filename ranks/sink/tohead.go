package sink

import (
	"context"
	"io"
	"math"
	"time"

	"halorun/comm"
	"halorun/internal/storage/head"
	"halorun/ranks/group"
)

// toHead is a stream of bytes in messages.
type toHead struct {
	ctx     context.Context
	group   *group.Group
	tag     comm.Tag
	portion head.Portion
	most    int // the limit for the bytes of a message
	held    []byte
	sent    int64
	spent   time.Duration
}

func (t *toHead) write(bufs ...[]byte) (err error) {
	for _, b := range bufs {
		for len(b) > 0 && err == nil {
			size := min(t.portion.Bytes(), t.most)
			n := min(len(b), size-len(t.held))
			t.held, b = append(t.held, b[:n]...), b[n:]
			if len(t.held) == size {
				err = t.flush()
			}
		}
	}
	return err
}

func (t *toHead) flush() error {
	if len(t.held) == 0 {
		return nil
	}
	defer t.portion.Time(len(t.held))()
	began := time.Now()
	err := t.group.SendAsked(t.ctx, t.group.Head, t.tag, t.held)
	t.sent, t.spent, t.held = t.sent+int64(len(t.held)), t.spent+time.Since(began), t.held[:0]
	return err
}

// fromMember is the other end of a toHead. An empty message ends it.
type fromMember struct {
	ctx   context.Context
	group *group.Group
	rank  int
	tag   comm.Tag
	rest  []byte
}

func (f *fromMember) Read(b []byte) (n int, err error) {
	if len(f.rest) == 0 {
		if f.rest, err = f.group.RecvBytes(f.ctx, f.rank, f.tag, math.MaxInt); err != nil {
			return 0, err
		}
	}
	if len(f.rest) == 0 {
		return 0, io.EOF
	}
	n = copy(b, f.rest)
	f.rest = f.rest[n:]
	return n, nil
}
