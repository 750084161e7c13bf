package source

import (
	"fmt"
	"math"

	"halorun/internal/notice"
	"halorun/internal/scratch"
)

// Limits has the memory that reading a plane may take.
type Limits struct {
	Memory int64 `json:"memory,omitempty"` // most bytes that decoding may take; 0: no limit
	// Block is the size in bytes up to which large strips and tiles are decoded at once, and so in any order.
	Block int64 `json:"-"`
	// Spare replaces Memory for an image that needs more even with a scratch file.
	Spare int64 `json:"-"`
	// Scratch creates the files for what exceeds Memory. If it is nil, images that need more are refused.
	Scratch scratch.Maker `json:"-"`
}

// Budget limits the bytes that decoding may use.
type Budget struct {
	Memory  int64         // bytes
	Scratch scratch.Maker // stores what exceeds memory; nil: nothing may exceed it
}

// Budget returns the limits that the options set.
func (o Limits) Budget() Budget {
	b := Budget{Memory: o.Memory, Scratch: o.Scratch}
	if b.Memory == 0 {
		b.Memory = math.MaxInt64
	}
	return b
}

// Need is the memory in bytes that decoding an image takes.
type Need struct {
	Full  int64 // without a scratch file
	Least int64 // with one
}

// Plus returns the memory of two things that are kept side by side.
func (n Need) Plus(other Need) Need { return Need{n.Full + other.Full, n.Least + other.Least} }

// AtLeast returns the greater of each number.
func (n Need) AtLeast(other Need) Need {
	return Need{max(n.Full, other.Full), max(n.Least, other.Least)}
}

// uncheckedBytes is the most memory of a stream that is never compared with Request.Memory, because
// it keeps only some rows.
const uncheckedBytes = 64 << 20

// Check returns an error if the budget is too small.
func (n Need) Check(b Budget, width, height int) error {
	bytes := n.Least
	if b.Scratch == nil {
		bytes = n.Full
	}
	if bytes <= b.Memory {
		return nil
	}
	return notice.Errorf("decoding %d×%d pixels takes %s of memory, more than the limit of %s; raise option memory, or convert the image to PPM or uncompressed TIFF, which need almost none",
		width, height, Mebibytes(bytes, true), Mebibytes(b.Memory, false))
}

// Mebibytes formats a number of bytes for people, rounded up or down.
func Mebibytes(n int64, up bool) string {
	if n < 1<<20 {
		return fmt.Sprintf("%d bytes", n)
	}
	if up && n < math.MaxInt64-1<<20 {
		n += 1<<20 - 1
	}
	return fmt.Sprintf("%d MiB", n>>20)
}

// MostForChunk returns the most memory for one chunk whose size no file vouches for.
func (o Limits) MostForChunk() int64 {
	const most = 16 << 30
	return min(max(o.Budget().Memory, o.Spare, uncheckedBytes), most)
}

// AsksLeast reports whether the caller wants to know the least memory, and sets the limit later.
func (o Limits) AsksLeast() bool { return o.Memory == math.MaxInt64 }
