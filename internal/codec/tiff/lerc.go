package tiff

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"halorun/internal/notice"
)

// lerc decodes a blob of LERC (Esri, LERC Byte Stream Specification). The samples of a pixel are its
// values in depth. Versions 3 to 6 of the codec are read; TIFFs have version 4.
type lerc struct {
	b             []byte // what is left
	version       int
	size          int // of the blob, in bytes
	width, height int
	depth         int
	valid         int // number of pixels
	side          int // of a block
	kind          int // of the samples
	tolerance     float64
	least, most   float64
	mask          []byte // one bit a pixel, nil: all are valid, or none
	tops          []float64
	values        []float64 // depth·width·height, the samples of a pixel together
	codes         []lercCode
}

// Types of samples.
const (
	lercChar = iota
	lercByte
	lercShort
	lercUShort
	lercInt
	lercUInt
	lercFloat
	lercDouble
)

var lercSizes = [...]int{1, 1, 2, 2, 4, 4, 4, 8}

var errLERC = errors.New("its LERC data is damaged")

// take returns the next n bytes.
func (l *lerc) take(n int) ([]byte, error) {
	if n < 0 || n > len(l.b) {
		return nil, io.ErrUnexpectedEOF
	}
	b := l.b[:n:n]
	l.b = l.b[n:]
	return b, nil
}

// number reads a value of a type.
func (l *lerc) number(kind int) (float64, error) {
	b, err := l.take(lercSizes[kind])
	if err != nil {
		return 0, err
	}
	le := binary.LittleEndian
	switch kind {
	case lercChar:
		return float64(int8(b[0])), nil
	case lercByte:
		return float64(b[0]), nil
	case lercShort:
		return float64(int16(le.Uint16(b))), nil
	case lercUShort:
		return float64(le.Uint16(b)), nil
	case lercInt:
		return float64(int32(le.Uint32(b))), nil
	case lercUInt:
		return float64(le.Uint32(b)), nil
	case lercFloat:
		return float64(math.Float32frombits(le.Uint32(b))), nil
	}
	return math.Float64frombits(le.Uint64(b)), nil
}

// decodeLERC decodes the first blob in b, which has width×height pixels. before is the mask of the
// blob that precedes it, or nil.
func decodeLERC(b []byte, width, height int, before []byte) (*lerc, error) {
	l := &lerc{b: b}
	if err := l.readHeader(); err != nil {
		return nil, err
	}
	if l.width != width || l.height < height {
		return nil, fmt.Errorf("its LERC data has %d×%d pixels, not %d×%d", l.width, l.height, width, height)
	}
	l.values = make([]float64, l.width*l.height*l.depth)
	if err := l.readMask(before); err != nil || l.valid == 0 {
		return l, err
	}
	return l, l.readValues()
}

func (l *lerc) readHeader() error {
	le := binary.LittleEndian
	b := l.b
	if bytes.HasPrefix(b, []byte("CntZImage ")) { // libtiff never writes it
		return notice.Errorf("unsupported LERC1 data; supported: Lerc2; option reader=gdal opens it; convert the file with gdal_translate -co COMPRESS=DEFLATE")
	}
	if len(b) < 10 || string(b[:6]) != "Lerc2 " {
		return notice.Errorf("unsupported LERC data; supported: Lerc2; option reader=gdal opens it; convert the file with gdal_translate -co COMPRESS=DEFLATE")
	}
	if l.version = int(le.Uint32(b[6:])); l.version < 3 || l.version > 6 {
		return notice.Errorf("unsupported version %d of LERC; supported: 3 to 6; option reader=gdal opens it; convert the file with gdal_translate -co COMPRESS=DEFLATE", l.version)
	}
	names := []*int{nil, &l.height, &l.width, &l.depth, &l.valid, &l.side, &l.size, &l.kind} // nil: checksum
	l.depth = 1
	at := 10
	for i, to := range names {
		if i == 3 && l.version < 4 {
			continue
		}
		if len(b) < at+4 {
			return io.ErrUnexpectedEOF
		}
		if to != nil {
			*to = int(int32(le.Uint32(b[at:])))
		}
		at += 4
	}
	if l.version >= 6 {
		at += 8 // more blobs, and flags
	}
	l.b = b[min(at, len(b)):]
	for _, to := range []*float64{&l.tolerance, &l.least, &l.most} {
		v, err := l.number(lercDouble)
		if err != nil {
			return err
		}
		*to = v
	}
	if l.version >= 6 {
		if _, err := l.take(16); err != nil {
			return err
		}
	}
	pixels, ok := product(int64(max(l.width, 0)), int64(max(l.height, 0)))
	sizeFits := ok && pixels != 0 && 1 <= l.depth && l.depth <= 1<<12 && pixels*int64(l.depth) <= maxLERC
	countFits := 0 <= l.valid && int64(l.valid) <= pixels
	knownType := 0 <= l.kind && l.kind <= lercDouble
	if !sizeFits || !countFits || !knownType || l.side < 1 {
		return errLERC
	}
	return nil
}

// maxLERC is the most samples in a strip or tile. Each takes 8 bytes of memory while it is decoded.
const maxLERC = 16 << 20

// readMask reads which pixels are valid. Runs of equal bytes are stored as repetitions. A mask that
// equals the one before it is not stored.
func (l *lerc) readMask(before []byte) error {
	size, err := l.number(lercInt)
	if err != nil || l.valid == 0 || l.valid == l.width*l.height {
		return err
	}
	n := (l.width*l.height + 7) / 8
	if size == 0 && len(before) == n {
		l.mask = before
		return nil
	}
	b, err := l.take(int(size))
	if err != nil {
		return err
	}
	for len(l.mask) < n {
		if len(b) < 3 {
			return errLERC
		}
		count := int(int16(binary.LittleEndian.Uint16(b)))
		b = b[2:]
		switch {
		case count <= 0 && count > math.MinInt16 && len(l.mask)-count <= n:
			for range -count {
				l.mask = append(l.mask, b[0])
			}
			b = b[1:]
		case count > 0 && count <= len(b) && len(l.mask)+count <= n:
			l.mask = append(l.mask, b[:count]...)
			b = b[count:]
		default:
			return errLERC
		}
	}
	return nil
}

// has reports whether a pixel is valid.
func (l *lerc) has(i int) bool {
	return l.valid > 0 && (l.mask == nil || l.mask[i>>3]<<(i&7)&0x80 != 0)
}

func (l *lerc) readValues() error {
	constant := make([]float64, l.depth)
	for i := range constant {
		constant[i] = l.least
	}
	if l.least == l.most {
		l.fill(constant)
		return nil
	}
	l.tops = make([]float64, l.depth)
	for i := range l.tops {
		l.tops[i] = l.most
	}
	if l.version >= 4 {
		for _, to := range [][]float64{constant, l.tops} {
			for i := range to {
				v, err := l.number(l.kind)
				if err != nil {
					return err
				}
				to[i] = v
			}
		}
		if slices.Equal(constant, l.tops) {
			l.fill(constant)
			return nil
		}
	}
	whole, err := l.number(lercByte)
	switch {
	case err != nil:
		return err
	case whole == 1:
		return l.readRaw(0, 0, l.width, l.height, 0, l.depth)
	case l.kind <= lercByte && l.tolerance == 0.5 || l.version >= 6 && l.kind >= lercFloat && l.tolerance == 0:
		mode, err := l.number(lercByte)
		if err != nil {
			return err
		}
		switch mode {
		case 0:
		case 1, 2:
			return l.readHuffman(mode == 1)
		default:
			return notice.Errorf("unsupported LERC data of lossless floating point; option reader=gdal opens it; convert the file with gdal_translate -co COMPRESS=DEFLATE")
		}
	}
	return l.readBlocks()
}

// fill gives all valid pixels the same samples.
func (l *lerc) fill(pixel []float64) {
	for i := range l.width * l.height {
		if l.has(i) {
			copy(l.values[i*l.depth:], pixel)
		}
	}
}

// readRaw reads the samples from to to-1 of all valid pixels in a rectangle.
func (l *lerc) readRaw(x0, y0, x1, y1, from, to int) error {
	return l.each(x0, y0, x1, y1, func(i int) error {
		for s := from; s < to; s++ {
			v, err := l.number(l.kind)
			if err != nil {
				return err
			}
			l.values[i*l.depth+s] = v
		}
		return nil
	})
}

// each calls do with the index of each valid pixel in a rectangle.
func (l *lerc) each(x0, y0, x1, y1 int, do func(i int) error) error {
	for y := y0; y < y1; y++ {
		for i := y*l.width + x0; i < y*l.width+x1; i++ {
			if l.has(i) {
				if err := do(i); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
