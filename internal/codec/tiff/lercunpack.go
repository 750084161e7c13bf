package tiff

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math"

	"github.com/klauspost/compress/zlib"
)

// unpackLERC decodes the first rows of a strip or tile of full bytes, until dst is full. A blob has
// one mask, so libtiff writes a blob for each band if the bands have NaNs at different places.
func (u *unpacker) unpackLERC(dst, packed []byte, full int) error {
	const headerBytes = 128
	packed, err := u.unwrapLERC(packed, 2*full+u.inBlock*headerBytes+64<<10)
	if err != nil {
		return err
	}
	rows := len(dst) / (u.blockW * u.inBlock * u.bits / 8)
	var mask []byte
	for band := 0; ; band++ {
		l, err := decodeLERC(packed, u.blockW, rows, mask)
		if err != nil {
			return err
		}
		isFloat := l.kind >= lercFloat
		oneBand := isFloat && l.depth == 1
		hasAlpha := l.kind == lercByte && l.depth == u.inBlock-1
		allBands := band == 0 && (l.depth == u.inBlock || hasAlpha)
		if !oneBand && !allBands || lercSizes[l.kind] != u.bits/8 || isFloat != (u.format == sampleFloat) {
			return fmt.Errorf("its LERC data has %d samples of type %d, not %d of %d bits", l.depth, l.kind, u.inBlock, u.bits)
		}
		l.store(dst, band, u.inBlock)
		if hasAlpha {
			l.storeAlpha(dst)
		}
		if allBands || band == u.inBlock-1 {
			return nil
		}
		if l.size <= 0 || l.size >= len(packed) {
			return fmt.Errorf("its LERC data has %d of %d bands", band+1, u.inBlock)
		}
		packed, mask = packed[l.size:], l.mask
	}
}

// unwrapLERC undoes the compression around LERC, which gives no more than most bytes.
func (u *unpacker) unwrapLERC(packed []byte, most int) ([]byte, error) {
	switch u.around {
	case compressDeflate:
		z, err := zlib.NewReader(bytes.NewReader(packed))
		if err != nil {
			return nil, err
		}
		return io.ReadAll(io.LimitReader(z, int64(most)))
	case compressZstd:
		return u.zstd.DecodeAll(packed, make([]byte, 0, most))
	}
	return packed, nil
}

// store writes the samples as the file would hold them without compression: into pixels of so many
// bands, from the first one given. libtiff stores NaN as missing pixels. It compresses the bytes of
// the file as if they were little-endian numbers, also if the file is big-endian.
func (l *lerc) store(dst []byte, first, bands int) {
	size := lercSizes[l.kind]
	for i := range len(dst) / (bands * size) {
		for s := range l.depth {
			v := l.values[i*l.depth+s]
			if l.kind >= lercFloat && !l.has(i) {
				v = math.Float64frombits(0x7ff8 << 48) // the NaN of libtiff
			}
			to := dst[(i*bands+first+s)*size:]
			switch {
			case size == 1:
				to[0] = byte(int(v))
			case size == 2:
				binary.LittleEndian.PutUint16(to, uint16(int(v)))
			case l.kind == lercFloat:
				binary.LittleEndian.PutUint32(to, math.Float32bits(float32(v)))
			case size == 4:
				binary.LittleEndian.PutUint32(to, uint32(int64(v)))
			default:
				binary.LittleEndian.PutUint64(to, math.Float64bits(v))
			}
		}
	}
}

// storeAlpha writes the mask after the bytes of each pixel. libtiff stores alpha in this way if it is
// only 0 or 255.
func (l *lerc) storeAlpha(dst []byte) {
	for i := range len(dst) / (l.depth + 1) {
		alpha := byte(0)
		if l.has(i) {
			alpha = 255
		}
		dst[i*(l.depth+1)+l.depth] = alpha
	}
}
