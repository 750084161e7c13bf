package direct

import (
	"encoding/binary"
	"errors"
	"io"
	"sync"

	"halorun/internal/rowbuf"
)

// frame is a kind in 1 byte, a number in 8, the length of the body in 4, and the body.
type frame []byte

// Kinds of frames. Only the first two have numbers, and only they take a connection.
const (
	kindData    = iota // a message, with its position: the bytes of all earlier data frames
	kindConfirm        // the position up to which Recv has returned data
	kindInvite         // an invitation as JSON
	kindOffer          // an offer as JSON
	kindOver           // the attempt to connect has failed, or its connection has ended
)

const (
	headBytes = 13
	maxBody   = 15 << 20 // with its heads, a frame must fit the 16 MiB of the control stream
	// Frames from bulk to pooled bytes carry pieces of files. Their memory is used again.
	bulk, pooled = 64 << 10, 129 << 10
)

var (
	errFrame = errors.New("invalid message between the launcher and a rank; use the same Halorun on all hosts")
	pool     = sync.Pool{New: func() any { return new([pooled]byte) }}
)

func (f frame) kind() byte     { return f[0] }
func (f frame) number() uint64 { return binary.BigEndian.Uint64(f[1:]) }
func (f frame) body() []byte   { return f[headBytes:] }
func (f frame) end() uint64    { return f.number() + uint64(len(f)) }

func allocate(body int) frame {
	n := headBytes + body
	if n < bulk || n > pooled {
		return make(frame, n)
	}
	return pool.Get().(*[pooled]byte)[:n]
}

func (f frame) free() {
	if cap(f) == pooled {
		pool.Put((*[pooled]byte)(f[:pooled]))
	}
}

func newFrame(kind byte, number uint64, body ...[]byte) frame {
	f := allocate(rowbuf.Length(body))
	f[0] = kind
	binary.BigEndian.PutUint64(f[1:], number)
	binary.BigEndian.PutUint32(f[9:], uint32(len(f.body())))
	rest := f.body()
	for _, part := range body {
		rest = rest[copy(rest, part):]
	}
	return f
}

func readFrame(r io.Reader) (frame, error) {
	var head [headBytes]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(head[9:])
	if n > maxBody {
		return nil, errFrame
	}
	f := allocate(int(n))
	copy(f, head[:])
	_, err := io.ReadFull(r, f.body())
	return f, err
}
