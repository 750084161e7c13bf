package raster

import (
	"fmt"
	"math"

	"halorun/internal/scratch"
)

// budget limits the bytes that decoding may use.
type budget struct {
	memory  int64         // bytes
	scratch scratch.Maker // stores what exceeds memory; nil: nothing may exceed it
}

// budget returns the limits that the options set.
func (o Options) budget() budget {
	b := budget{memory: o.Memory, scratch: o.Scratch}
	if b.memory == 0 {
		b.memory = math.MaxInt64
	}
	return b
}

// need is the memory in bytes that decoding a picture takes.
type need struct {
	memory      int64 // without a scratch file
	leastMemory int64 // with one
}

// uncheckedBytes is the most memory of a stream that is never compared with Options.Memory, because
// it keeps only some rows.
const uncheckedBytes = 64 << 20

// needOf returns the memory that the stream of a codec takes. Such a stream may keep much of the
// picture, and can use a scratch file for it.
func needOf(m interface {
	Keeps() bool
	Memory() int64
	Least() int64
}) need {
	if n := m.Memory(); m.Keeps() || n > uncheckedBytes {
		return need{n, m.Least()}
	}
	return need{}
}

// check returns an error if the budget is too small.
func (n need) check(b budget, width, height int) error {
	bytes := n.leastMemory
	if b.scratch == nil {
		bytes = n.memory
	}
	if bytes <= b.memory {
		return nil
	}
	return fmt.Errorf("decoding %d×%d pixels takes %s of memory, more than the limit of %s; raise option memory, or convert the image to PPM or uncompressed TIFF, which need almost none",
		width, height, mebibytes(bytes, true), mebibytes(b.memory, false))
}

// mebibytes formats a number of bytes for people, rounded up or down.
func mebibytes(n int64, up bool) string {
	if n < 1<<20 {
		return fmt.Sprintf("%d bytes", n)
	}
	if up && n < math.MaxInt64-1<<20 {
		n += 1<<20 - 1
	}
	return fmt.Sprintf("%d MiB", n>>20)
}

// mostForChunk returns the most memory for one chunk whose size no file vouches for.
func (o Options) mostForChunk() int64 {
	const most = 16 << 30
	return min(max(o.budget().memory, o.Spare, uncheckedBytes), most)
}
