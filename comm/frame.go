package comm

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/zeebo/xxh3"
)

// A link carries frames: a header of fixed size, followed by payload bytes in eager, RTS,
// data and packed frames. Numbers are little-endian.
//
//	 0  magic   u32     16  tag     u32     32  size  u64
//	 4  kind    u32     20  length  u32     40  sum   u64 (xxh3 of bytes 0–39)
//	 8  epoch   u32     24  id      u64
//	12  source  u32
const (
	frameMagic = 0x314e5248 // "HRN1"
	headerSize = 48
	sumOffset  = 40

	// maxFrame limits the payload of a frame in bytes, and so the time that a control frame waits
	// while data is sent.
	maxFrame = 1 << 20
	// maxMessage limits the size in bytes that a peer may announce.
	maxMessage = 1 << 42
)

type kind uint32

const (
	kindEager     kind = iota + 1 // a whole message: size == length
	kindRTS                       // request to send: message id has size bytes; the payload is its lead
	kindCTS                       // clear to send: the receiver has a buffer for size bytes of message id
	kindData                      // length bytes of message id, at offset size
	kindCredit                    // size bytes of the eager window are free again
	kindBye                       // the sender has closed its world; no more messages follow
	kindByeAck                    // everything up to the bye frame has been read
	kindWithdrawn                 // answers a CTS: message id will not be sent
	kindPace                      // size nanoseconds is how long a KiB of payload has taken to arrive
	kindPacked                    // the payload is another frame, compressed
	kindEnd
)

type header struct {
	kind   kind
	epoch  uint32
	source uint32
	tag    Tag
	length uint32 // of the payload that follows
	id     uint64 // counts announced messages; its upper half is the signature of a collective call
	size   uint64
}

// cost returns the bytes of the window that an eager or RTS frame occupies until its message is
// received.
func (h header) cost() int {
	if h.kind == kindRTS && h.length == 0 {
		return 0
	}
	return headerSize + int(h.length)
}

// leadFor returns how many bytes of an RTS frame's payload count for a receive that wants the given
// bytes. A lead never completes a receive, because the sender may have withdrawn its message.
func (h header) leadFor(want uint64) uint64 {
	if want <= uint64(h.length) {
		return 0
	}
	return uint64(h.length)
}

var errFrame = errors.New("damaged frame")

// put writes the header to b, which must have at least headerSize bytes.
func (h header) put(b []byte) {
	_ = b[headerSize-1]
	le := binary.LittleEndian
	le.PutUint32(b[0:], frameMagic)
	le.PutUint32(b[4:], uint32(h.kind))
	le.PutUint32(b[8:], h.epoch)
	le.PutUint32(b[12:], h.source)
	le.PutUint32(b[16:], uint32(h.tag))
	le.PutUint32(b[20:], h.length)
	le.PutUint64(b[24:], h.id)
	le.PutUint64(b[32:], h.size)
	le.PutUint64(b[sumOffset:], xxh3.Hash(b[:sumOffset]))
}

// parseHeader reads a header from headerSize bytes. It checks the limits of all lengths, so that
// the caller can rely on them.
func parseHeader(b []byte) (header, error) {
	_ = b[headerSize-1]
	le := binary.LittleEndian
	if m := le.Uint32(b); m != frameMagic {
		return header{}, fmt.Errorf("%w: magic %#x", errFrame, m)
	}
	if le.Uint64(b[sumOffset:]) != xxh3.Hash(b[:sumOffset]) {
		return header{}, fmt.Errorf("%w: header checksum", errFrame)
	}
	h := header{
		kind:   kind(le.Uint32(b[4:])),
		epoch:  le.Uint32(b[8:]),
		source: le.Uint32(b[12:]),
		tag:    Tag(le.Uint32(b[16:])),
		length: le.Uint32(b[20:]),
		id:     le.Uint64(b[24:]),
		size:   le.Uint64(b[32:]),
	}
	switch {
	case h.kind == 0 || h.kind >= kindEnd:
		return header{}, fmt.Errorf("%w: kind %d", errFrame, h.kind)
	case h.length > maxFrame || h.size > maxMessage:
		return header{}, fmt.Errorf("%w: length %d, size %d", errFrame, h.length, h.size)
	case h.kind == kindEager && h.size != uint64(h.length):
		return header{}, fmt.Errorf("%w: eager size %d, length %d", errFrame, h.size, h.length)
	case h.kind == kindRTS && h.size < uint64(h.length):
		return header{}, fmt.Errorf("%w: lead of %d bytes for size %d", errFrame, h.length, h.size)
	case h.kind != kindEager && h.kind != kindRTS && h.kind != kindData && h.kind != kindPacked && h.length != 0:
		return header{}, fmt.Errorf("%w: payload of %d bytes on a control frame", errFrame, h.length)
	}
	return h, nil
}
