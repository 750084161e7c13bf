// Package inflate decompresses deflate data (RFC 1951) in zlib's format (RFC 1950). A Decoder works
// from memory to memory, and a Reader on a stream. Both run the same code: it fetches input when it
// needs some, and can stop after any byte of output.
package inflate

import (
	"cmp"
	"errors"
	"io"
	"math/bits"
	"sync"
)

// The kinds of damage. Data that ends too early gives io.ErrUnexpectedEOF.
var (
	ErrHeader     = errors.New("its deflate data has an invalid header")
	ErrDictionary = errors.New("its deflate data needs a preset dictionary")
	ErrCode       = errors.New("its deflate data has an invalid code")
	ErrChecksum   = errors.New("the checksum of its deflate data is wrong")
	ErrLong       = errors.New("its deflate data is too long")
)

// errFull says that the output is full, but the data continues.
var errFull = errors.New("full")

// stage is what comes next in the data.
type stage int

const (
	streamHeader stage = iota
	blockHeader
	storedBytes
	codedBytes
)

// Decoder decodes one stream after the other. Its zero value is ready for use.
type Decoder struct {
	progress
	codes
}

// progress is the state of one stream.
type progress struct {
	input
	out      []byte // matches refer to out[:at]
	at       int
	stage    stage
	last     bool // no block follows the current one
	length   int  // bytes that remain of a match or of a stored block
	distance int  // of the match; not yet checked
	sum      uint32
	bare     bool // the data has neither header nor checksum
}

// Decode fills dst with the first bytes that src holds. If the data ends there, too, and has a
// checksum, that is verified. Other damage after these bytes is ignored.
func (d *Decoder) Decode(dst, src []byte) error {
	switch err := d.decodeBytes(dst, src, streamHeader); {
	case d.at == len(dst) && err != ErrChecksum:
		return nil
	case err == io.EOF:
		return io.ErrUnexpectedEOF
	default:
		return err
	}
}

// DecodeAll decodes data that must fill dst exactly, and end with its checksum. It is safe for concurrent use.
func DecodeAll(dst, src []byte) error { return decodeAll(dst, src, streamHeader) }

// DecodeBare decodes deflate data without zlib's header and checksum. The result must fill dst
// exactly.
func DecodeBare(dst, src []byte) error { return decodeAll(dst, src, blockHeader) }

var decoders = sync.Pool{New: func() any { return new(Decoder) }}

func decodeAll(dst, src []byte, first stage) error {
	d := decoders.Get().(*Decoder)
	defer decoders.Put(d)
	switch err := d.decodeBytes(dst, src, first); {
	case err == errFull:
		return ErrLong
	case err != io.EOF:
		return err
	case d.at < len(dst):
		return io.ErrUnexpectedEOF
	}
	return nil
}

func (d *Decoder) decodeBytes(dst, src []byte, first stage) error {
	d.progress = progress{in: src, err: io.EOF, out: dst, sum: 1, stage: first, bare: first != streamHeader}
	err := d.decode()
	d.in, d.out = nil, nil
	return err
}

// decode continues until it fails, returns errFull, or returns io.EOF after a correct checksum.
func (d *Decoder) decode() (err error) {
	from := d.at
	for err == nil && (d.stage != blockHeader || !d.last) {
		switch d.stage {
		case streamHeader:
			err = d.beginStream()
		case blockHeader:
			err = d.beginBlock()
		case storedBytes:
			err = d.stored()
		case codedBytes:
			err = d.coded()
		}
		err = d.unlessShort(err)
	}
	if d.bare {
		return cmp.Or(err, io.EOF)
	}
	d.sum = Adler(d.sum, d.out[from:d.at])
	if err != nil {
		return err
	}
	d.align()
	if bits.ReverseBytes32(uint32(d.take(32))) != d.sum {
		return d.unlessShort(ErrChecksum)
	}
	return d.unlessShort(io.EOF)
}

func (d *Decoder) beginStream() error {
	d.fill()
	switch method, flags := d.take(8), d.take(8); {
	case method&15 != 8 || method>>4 > 7 || (method<<8|flags)%31 != 0:
		return ErrHeader
	case flags&32 != 0:
		return ErrDictionary
	}
	d.stage = blockHeader
	return nil
}

func (d *Decoder) beginBlock() error {
	d.fill()
	d.last, d.stage = d.take(1) == 1, codedBytes
	switch d.take(2) {
	case 0:
		d.align()
		d.length, d.stage = d.take(16), storedBytes
		if d.length^d.take(16) == 0xffff {
			return nil
		}
	case 1:
		return d.useFixed()
	case 2:
		return d.readCodes(&d.input)
	}
	return ErrCode
}

func (d *Decoder) stored() error {
	n := d.bytes(d.out[d.at:min(d.at+d.length, len(d.out))])
	d.at += n
	d.length -= n
	if d.length > 0 {
		return errFull
	}
	d.stage = blockHeader
	return nil
}

// coded decodes up to the end of a block. It handles the single codes that bulk leaves.
func (d *Decoder) coded() error {
	for {
		if d.length == 0 {
			d.bulk()
		}
		if d.length > 0 {
			if err := d.match(); err != nil {
				return err
			}
			continue
		}
		d.fill()
		e := d.literals.find(d.acc, literalBits)
		if e&special == 0 && d.at == len(d.out) {
			return errFull
		}
		switch v := d.value(e); {
		case d.short() || e == invalid:
			return ErrCode
		case e&special != 0:
			d.stage = blockHeader
			return nil
		case e&literal != 0:
			d.out[d.at] = byte(v)
			d.at++
		default:
			d.length, d.distance = v, d.value(d.distances.find(d.acc, distanceBits))
		}
	}
}

// match copies as much of the current match as fits.
func (d *Decoder) match() error {
	if d.short() || d.distance == 0 || d.distance > d.at {
		return ErrCode
	}
	from, end := d.at-d.distance, min(d.at+d.length, len(d.out))
	d.length -= end - d.at
	for d.at < end {
		d.at += copy(d.out[d.at:end], d.out[from:d.at])
	}
	if d.length > 0 {
		return errFull
	}
	return nil
}
