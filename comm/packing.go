package comm

import (
	"bufio"
	"bytes"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/zstd"
)

// Between hosts, long frames are compressed while that saves more time on the link than it takes:
//
//	receiver: how long do payloads take? ── pace frame ──► sender: compress, or else wait longer before the next try

const (
	leastPacked = 16 << 10  // bytes of a frame that is timed and compressed
	paceBytes   = 128 << 10 // over which the receiver measures
	fastPace    = 4 << 10   // nanoseconds for a KiB, on a link of 2 Gbit/s
	// packingGain is how many times as long the saved bytes must take on the link. The sender has other links and other work.
	packingGain  = 4
	mostSkipped  = 64
	mostEncoders = 2       // each keeps a frame in memory, and can fill a slow link
	sampleBytes  = 4 << 10 // of a frame, which must shrink before the rest is tried
)

// packing is the state of one link.
type packing struct {
	// The goroutine that reads has these.
	began    time.Time // of the present payload
	took     time.Duration
	bytes    int
	reported uint64
	unpacks  bool // the present frame comes from memory

	pace atomic.Uint64 // nanoseconds for a KiB, as the peer has reported

	// The holder of the token for writing has these.
	skip, skipped int // frames
}

func (s *packing) backOff() { s.skip, s.skipped = min(2*s.skip+1, mostSkipped), 0 }

// packer is shared by the links of a World. The zero value is ready.
type packer struct {
	once    sync.Once
	encoder *zstd.Encoder
	decoder *zstd.Decoder
	buffers sync.Pool
}

func (p *packer) buffer() *[]byte {
	p.once.Do(func() { // the options are valid
		p.encoder, _ = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(maxFrame),
			zstd.WithAllLitEntropyCompression(true), zstd.WithEncoderCRC(false), zstd.WithLowerEncoderMem(true),
			zstd.WithEncoderConcurrency(mostEncoders))
		p.decoder, _ = zstd.NewReader(nil, zstd.WithDecoderMaxMemory(2*maxFrame))
		p.buffers.New = func() any { return new([]byte) }
	})
	return p.buffers.Get().(*[]byte)
}

// pack returns a frame that contains the given one, or nil. The caller holds the token for writing, and returns a result to
// packer.buffers.
func (l *link) pack(h header, payload [][]byte) *[]byte {
	s, p := &l.packing, &l.world.packer
	pace := s.pace.Load()
	if h.length < leastPacked || pace < fastPace {
		return nil
	}
	if s.skipped < s.skip {
		s.skipped++
		return nil
	}

	began, plain, packed := time.Now(), p.buffer(), p.buffer()
	defer p.buffers.Put(plain)
	last := payload[len(payload)-1]
	if sample := last[:min(len(last), sampleBytes)]; len(sample) == sampleBytes {
		if *packed = p.encoder.EncodeAll(sample, (*packed)[:0]); len(*packed) > sampleBytes*15/16 {
			s.backOff()
			p.buffers.Put(packed)
			return nil
		}
	}
	*plain = append((*plain)[:0], l.appendHeader(make([]byte, 0, headerSize), h)...)
	for _, b := range payload {
		*plain = append(*plain, b...)
	}
	*packed = p.encoder.EncodeAll(*plain, (*packed)[:0])

	saved := int(h.length) - len(*packed)
	if saved > int(h.length)/16 && time.Duration(pace)*time.Duration(saved>>10) > packingGain*time.Since(began) {
		s.skip /= 2
	} else {
		s.backOff()
	}
	if saved <= 0 {
		p.buffers.Put(packed)
		return nil
	}
	return packed
}

// unpack processes the frame in the payload of a packed one.
func (l *link) unpack(payload []byte) (served bool, err error) {
	p := &l.world.packer
	plain := p.buffer()
	defer p.buffers.Put(plain)
	if *plain, err = p.decoder.DecodeAll(payload, (*plain)[:0]); err != nil || len(*plain) < headerSize {
		return false, fmt.Errorf("%w: it cannot be decompressed", errFrame)
	}
	if h, err := parseHeader(*plain); err != nil || h.kind == kindPacked || len(*plain) != headerSize+int(h.length) {
		return false, fmt.Errorf("%w: its compressed content is no frame", errFrame)
	}

	wire := l.in
	defer func() { l.in, l.packing.unpacks = wire, false }()
	l.packing.unpacks = true
	l.in = bufio.NewReaderSize(bytes.NewReader(*plain), headerSize)
	return l.continueFrame()
}

// timePayload notes that a payload has arrived, and tells the peer if the pace has changed much.
func (l *link) timePayload(length uint32) {
	s, w := &l.packing, l.world
	if length < leastPacked || s.unpacks || w.cfg.Hosts == nil || w.Host(l.peer) == w.Host(w.Rank()) {
		return
	}
	s.took, s.bytes = s.took+time.Since(s.began), s.bytes+int(length)
	if s.bytes < paceBytes {
		return
	}

	pace := min(uint64(s.took)/uint64(s.bytes>>10), maxMessage)
	s.took, s.bytes = s.took/2, s.bytes/2
	if slower := max(pace, s.reported); slower >= fastPace && slower > 2*min(pace, s.reported) {
		s.reported = pace
		l.mu.Lock()
		defer l.mu.Unlock()
		l.reply(header{kind: kindPace, size: pace})
	}
}
