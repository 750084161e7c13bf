package jpeg

import (
	"bytes"
	"encoding/binary"
)

// tables holds the content of DQT, DHT and DRI segments.
type tables struct {
	quant    [4][64]uint16 // row by row
	hasQuant [4]bool
	dc, ac   [4]huffmanSpec
	restart  int // MCUs between restart markers; 0: there are none
	rules    *conditioning
}

func (t *tables) readQuant(body []byte) error {
	for len(body) > 0 {
		wide, number := body[0]>>4, body[0]&15
		if wide > 1 || number > 3 {
			return damaged("quantisation table %d has the unknown precision %d", number, wide)
		}
		body = body[1:]
		size := 64 << wide
		if len(body) < size {
			return damaged("a quantisation table is incomplete")
		}
		for k, to := range order {
			if wide == 1 {
				t.quant[number][to] = binary.BigEndian.Uint16(body[2*k:])
			} else {
				t.quant[number][to] = uint16(body[k])
			}
		}
		t.hasQuant[number] = true
		body = body[size:]
	}
	return nil
}

func (t *tables) readHuffman(body []byte) error {
	for len(body) > 16 {
		class, number := body[0]>>4, body[0]&15
		if class > 1 || number > 3 {
			return damaged("Huffman table %d has the unknown class %d", number, class)
		}
		s := huffmanSpec{defined: true}
		copy(s.counts[:], body[1:])
		body = body[17:]
		n := s.size()
		if n > 256 || n > len(body) {
			return damaged("a Huffman table has %d codes", n)
		}
		copy(s.symbols[:], body[:n])
		body = body[n:]
		if class == 0 {
			t.dc[number] = s
		} else {
			t.ac[number] = s
		}
	}
	if len(body) > 0 {
		return damaged("a Huffman table is incomplete")
	}
	return nil
}

// conditioning returns the content of DAC segments.
func (t *tables) conditioning() *conditioning {
	if t.rules == nil {
		return &usual
	}
	return t.rules
}

// define reads a segment that defines tables. It ignores all other segments.
func (t *tables) define(marker byte, body []byte) error {
	switch marker {
	case markerDQT:
		return t.readQuant(body)
	case markerDHT:
		return t.readHuffman(body)
	case markerDAC:
		rules := *t.conditioning() // a copy, because other streams use the original
		t.rules = &rules
		return rules.read(body)
	case markerDRI:
		if len(body) != 2 {
			return damaged("its restart interval has %d bytes, not 2", len(body))
		}
		t.restart = int(binary.BigEndian.Uint16(body))
	}
	return nil
}

// huffman returns a code of class 0 (DC) or 1 (AC). If the file does not define the code and
// standard is true, it returns that of annex K.3.
func (t *tables) huffman(class, number int, standard bool) *huffmanSpec {
	s := &[2]*[4]huffmanSpec{&t.dc, &t.ac}[class][number]
	if !s.defined && standard && number < 2 {
		return [2][2]*huffmanSpec{{&standardDCLuma, &standardDCChroma}, {&standardACLuma, &standardACChroma}}[class][number]
	}
	return s
}

// read reads the tables in a stream that contains nothing else.
func (t *tables) read(b []byte) error {
	in := &input{src: bytes.NewReader(b), size: int64(len(b))}
	for at := int64(0); at < in.size; {
		marker, next, err := in.marker(at)
		if err != nil {
			return err
		}
		at = next
		if marker == markerEOI {
			break
		}
		if hasNoBody(marker) {
			continue
		}
		body, next, err := in.segment(next, 1<<16)
		if err != nil {
			return err
		}
		at = next
		if isFrame(marker) || marker == markerSOS {
			return damaged("its tables contain an image")
		}
		if err := t.define(marker, body); err != nil {
			return err
		}
	}
	t.restart = 0 // each stream sets its own restart interval
	return nil
}
