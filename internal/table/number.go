package table

import (
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"
)

// AppendInt is a faster strconv.AppendInt for the usual cells.
func AppendInt(b []byte, v int64) []byte {
	if uint64(v) >= 1e8 {
		return strconv.AppendInt(b, v, 10)
	}
	digits := eightDigits(uint64(v))
	zeros := min(bits.TrailingZeros64(digits)/8, 7)
	return binary.LittleEndian.AppendUint64(b, (digits|zeroDigits)>>(8*zeros))[:len(b)+8-zeros]
}

// zeroDigits turns the result of eightDigits into text.
const zeroDigits = 0x3030303030303030

// eightDigits returns a decimal digit in each byte, with the first one in the lowest. It divides the parts of one word:
// into 2 numbers of 4 digits, then 4 of 2, then 8 of 1.
func eightDigits(x uint64) uint64 {
	x = x/1e4 | x%1e4<<32
	hundreds := x * 10486 >> 20 & 0x7f0000007f
	x = hundreds | (x-100*hundreds)<<16
	tens := x * 103 >> 10 & 0xf000f000f000f
	return tens | (x-10*tens)<<8
}

// AppendFloat appends the shortest text without exponent that gives a float of 32 or 64 bits again. NaN has no text.
func AppendFloat(b []byte, v float64, bits int) []byte {
	switch size := math.Abs(v); {
	case size < 1<<53 && v == float64(int64(v)):
		return AppendInt(b, int64(v))
	case size < 1<<53 && size > 0.5 && bits == 64:
		if v < 0 {
			b = append(b, '-')
		}
		return appendFraction(b, size)
	case math.IsNaN(v):
		return b
	case math.IsInf(v, 1):
		return append(b, "inf"...)
	case math.IsInf(v, -1):
		return append(b, "-inf"...)
	}
	return strconv.AppendFloat(b, v, 'f', -1, bits)
}

var powersOfTen = [...]uint64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16}

// appendFraction is a faster strconv.AppendFloat for a number above 0.5 that is not whole. It counts in the decimal place
// in which neighbouring floats are from 1 to 10 apart. So at most one multiple of 10 gives the same float again, and
// is then the shortest text. Otherwise the nearest count is. All products are exact.
func appendFraction(b []byte, v float64) []byte {
	u := math.Float64bits(v)
	digits, point := u&(1<<52-1)|1<<52, (1075-u>>52)&63 // v is digits ÷ 2^point
	places := point*1233>>12 + 1                        // 1233 ÷ 2^12 is about log10(2)
	one, gap := uint64(1)<<point, powersOfTen[places]   // a count and the distance of floats, in the unit of rest
	hi, lo := bits.Mul64(digits&(one-1), gap)
	count, rest := hi<<(64-point)|lo>>point, lo&(one-1)

	tens := count / 10 * 10
	beyond := (count-tens)<<point + rest
	count += (rest + one/2 - 1 + count&1) >> point // a tie goes to the even digit
	if 2*beyond < gap {
		count = tens
	}
	if 2*(10*one-beyond) < gap {
		count = tens + 10
	}

	count *= powersOfTen[16-places]
	first, second := eightDigits(count/1e8), eightDigits(count%1e8)
	zeros := bits.LeadingZeros64(second) / 8
	if second == 0 {
		zeros += bits.LeadingZeros64(first) / 8
	}
	b = append(AppendInt(b, int64(digits>>point)), '.')
	b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, first|zeroDigits), second|zeroDigits)
	return b[:len(b)-zeros]
}
