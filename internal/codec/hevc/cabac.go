package hevc

import (
	"encoding/binary"
	"math/bits"
)

// Where the contexts of each syntax element begin.
const (
	ctxMergeOffsets   = 0
	ctxOffsetKind     = 1
	ctxSplitCoding    = 2
	ctxLossless       = 5
	ctxPartition      = 6
	ctxLikelyMode     = 7
	ctxChromaMode     = 8
	ctxSplitTransform = 9
	ctxCodedLuma      = 12
	ctxCodedChroma    = 14
	ctxQPDelta        = 19
	ctxSkipTransform  = 21
	ctxLastX          = 23
	ctxLastY          = 41
	ctxCodedGroup     = 59
	ctxSignificant    = 63
	ctxAbove1         = 105
	ctxAbove2         = 129
)

// initialContexts are tables 9-5 to 9-37 for intra slices.
var initialContexts = [...]uint8{
	ctxMergeOffsets: 153,
	ctxOffsetKind:   200,
	ctxSplitCoding:  139, 141, 157,
	ctxLossless:       154,
	ctxPartition:      184,
	ctxLikelyMode:     184,
	ctxChromaMode:     63,
	ctxSplitTransform: 153, 138, 138,
	ctxCodedLuma: 111, 141,
	ctxCodedChroma: 94, 138, 182, 154, 154,
	ctxQPDelta: 154, 154,
	ctxSkipTransform: 139, 139,
	ctxLastX: 110, 110, 124, 125, 140, 153, 125, 127, 140, 109, 111, 143, 127, 111, 79, 108, 123, 63,
	ctxLastY: 110, 110, 124, 125, 140, 153, 125, 127, 140, 109, 111, 143, 127, 111, 79, 108, 123, 63,
	ctxCodedGroup: 91, 171, 134, 141,
	ctxSignificant: 111, 111, 125, 110, 110, 94, 124, 108, 124, 107, 125, 141, 179, 153, 125, 107, 125, 141, 179, 153, 125,
	107, 125, 141, 179, 153, 125, 140, 139, 182, 182, 152, 136, 152, 136, 153, 136, 139, 111, 136, 139, 111,
	ctxAbove1: 140, 92, 137, 138, 140, 152, 138, 139, 153, 74, 149, 92, 139, 107, 122, 152, 140, 179, 166, 182, 140, 227, 122, 197,
	ctxAbove2: 138, 153, 136, 167, 152, 152,
}

// unlikelyRanges is the range of the less probable bit, by state and by quarter of the range (9.3.4.3.2).
var unlikelyRanges = [63][4]uint8{
	{128, 176, 208, 240}, {128, 167, 197, 227}, {128, 158, 187, 216}, {123, 150, 178, 205}, {116, 142, 169, 195},
	{111, 135, 160, 185}, {105, 128, 152, 175}, {100, 122, 144, 166}, {95, 116, 137, 158}, {90, 110, 130, 150},
	{85, 104, 123, 142}, {81, 99, 117, 135}, {77, 94, 111, 128}, {73, 89, 105, 122}, {69, 85, 100, 116},
	{66, 80, 95, 110}, {62, 76, 90, 104}, {59, 72, 86, 99}, {56, 69, 81, 94}, {53, 65, 77, 89}, {51, 62, 73, 85},
	{48, 59, 69, 80}, {46, 56, 66, 76}, {43, 53, 63, 72}, {41, 50, 59, 69}, {39, 48, 56, 65}, {37, 45, 54, 62},
	{35, 43, 51, 59}, {33, 41, 48, 56}, {32, 39, 46, 53}, {30, 37, 43, 50}, {29, 35, 41, 48}, {27, 33, 39, 45},
	{26, 31, 37, 43}, {24, 30, 35, 41}, {23, 28, 33, 39}, {22, 27, 32, 37}, {21, 26, 30, 35}, {20, 24, 29, 33},
	{19, 23, 27, 31}, {18, 22, 26, 30}, {17, 21, 25, 28}, {16, 20, 23, 27}, {15, 19, 22, 25}, {14, 18, 21, 24},
	{14, 17, 20, 23}, {13, 16, 19, 22}, {12, 15, 18, 21}, {12, 14, 17, 20}, {11, 14, 16, 19}, {11, 13, 15, 18},
	{10, 12, 15, 17}, {10, 12, 14, 16}, {9, 11, 13, 15}, {9, 11, 12, 14}, {8, 10, 12, 14}, {8, 9, 11, 13},
	{7, 9, 11, 12}, {7, 9, 10, 12}, {7, 8, 10, 11}, {6, 8, 9, 11}, {6, 7, 9, 10}, {6, 7, 8, 9},
}

// afterUnlikely is the state that follows the less probable bit.
var afterUnlikely = [63]uint8{
	0, 0, 1, 2, 2, 4, 4, 5, 6, 7, 8, 9, 9, 11, 11, 12, 13, 13, 15, 15, 16, 16, 18, 18, 19, 19, 21, 21, 22, 22, 23, 24,
	24, 25, 26, 26, 27, 27, 28, 29, 29, 30, 30, 30, 31, 32, 32, 33, 33, 33, 34, 34, 35, 35, 35, 36, 36, 36, 37, 37, 37, 38, 38,
}

// A context has its four unlikelyRanges in the low bytes. Above them is twice its state, plus the
// more probable bit. So a bit needs no lookup that depends on the previous bit's range.
type context uint64

func contextOf(state, likely uint8) context {
	return context(binary.LittleEndian.Uint32(unlikelyRanges[state][:])) | context(2*state+likely)<<32
}

// transitions has the contexts that follow the more and the less probable bit.
var transitions = func() (t [256][2]context) {
	for i := range uint8(2 * len(afterUnlikely)) {
		state, likely := i/2, i&1
		t[i][0] = contextOf(min(state+1, 62), likely)
		if state == 0 {
			likely ^= 1
		}
		t[i][1] = contextOf(afterUnlikely[state], likely)
	}
	return t
}()

// contexts has an entry for each uint8, which saves checks of bounds.
type contexts [256]context

// reset initializes the contexts (9.3.2.2).
func (c *contexts) reset(qp int) {
	for i, v := range initialContexts {
		slope, offset := int(v>>4)*5-45, int(v&15)<<3-16
		if s := uint8(min(max(slope*max(qp, 0)>>4+offset, 1), 126)); s < 64 {
			c[i] = contextOf(63-s, 0)
		} else {
			c[i] = contextOf(s-64, 1)
		}
	}
}

// cabac is the arithmetic decoder (9.3.4.3).
type cabac struct {
	span     uint64 // the range, from 256 to 510
	value    uint64 // the offset in the range, followed by the spare bits
	spare    uint64 // at least 16 between calls
	data     []byte
	at       int // in data; zeros follow its end
	contexts contexts
}

// start begins a stream, and reports whether its first bits are valid.
func (c *cabac) start(data []byte) bool {
	c.span, c.value, c.spare, c.data, c.at = 510, 0, 0, data, 0
	c.refill()
	c.spare -= 9
	return c.value>>c.spare < c.span
}

func (c *cabac) refill() {
	var next [4]byte
	if c.at+4 <= len(c.data) {
		next = [4]byte(c.data[c.at:])
	} else if c.at < len(c.data) {
		copy(next[:], c.data[c.at:])
	}
	c.value = c.value<<32 | uint64(binary.BigEndian.Uint32(next[:]))
	c.spare += 32
	c.at += 4
}

// bit decodes a bit with a context. It does not branch on the bit, which processors cannot predict.
func (c *cabac) bit(ctx int) int {
	state := c.contexts[uint8(ctx)]
	unlikely := uint64(uint8(state >> (c.span >> 3 & 24)))
	span := c.span - unlikely
	limit := span << (c.spare & 63)
	isUnlikely := uint64(int64(limit-1-c.value) >> 63)
	c.value -= limit & isUnlikely
	span ^= (span ^ unlikely) & isUnlikely
	c.contexts[uint8(ctx)] = transitions[uint8(state>>32)][isUnlikely&1]
	shift := uint64(9 - bits.Len32(uint32(span)))
	c.span = span << (shift & 63)
	c.spare -= shift
	if c.spare < 16 {
		c.refill()
	}
	return int((uint64(state>>32) ^ isUnlikely) & 1)
}

// peek returns the next 16 bits without context. Decoding such bits is a long division.
func (c *cabac) peek() uint32 { return uint32(c.value>>((c.spare-16)&63)) / uint32(c.span) }

// take consumes and returns the first n of the bits that peek has returned.
func (c *cabac) take(peeked uint32, n int) int {
	v := uint64(peeked >> ((16 - n) & 31))
	c.spare -= uint64(n)
	c.value -= v * c.span << (c.spare & 63)
	if c.spare < 16 {
		c.refill()
	}
	return int(v)
}

// plain decodes up to 16 bits without context.
func (c *cabac) plain(n int) int { return c.take(c.peek(), n) }

// unary counts ones without context, up to a zero or to the most.
func (c *cabac) unary(most int) (n int) {
	for n < most && c.plain(1) == 1 {
		n++
	}
	return n
}

// ends decodes the bit that says whether the stream ends.
func (c *cabac) ends() bool {
	c.span -= 2
	if c.value >= c.span<<c.spare {
		return true
	}
	if c.span < 256 {
		c.span *= 2
		c.spare--
		if c.spare < 16 {
			c.refill()
		}
	}
	return false
}

// unread returns how many bytes follow the end of the stream. It is negative if some were missing.
func (c *cabac) unread() int { return len(c.data) - c.at + int(c.spare/8) }
