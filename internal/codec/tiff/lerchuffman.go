package tiff

import (
	"encoding/binary"
	"io"
)

// lercBits reads bits from words of 32 bits, beginning with the highest.
type lercBits struct {
	b  []byte
	at int // in bits
}

func (r *lercBits) bit() (int, error) {
	word := r.at / 32 * 4
	if word+4 > len(r.b) {
		return 0, io.ErrUnexpectedEOF
	}
	v := binary.LittleEndian.Uint32(r.b[word:]) >> (31 - r.at%32) & 1
	r.at++
	return int(v), nil
}

// lercCode is a node of the tree of Huffman codes. next are the indices of the nodes below it, or
// 0.
type lercCode struct {
	next  [2]int
	value int // -1: it is no leaf
}

// readCodes reads the codes of differences or samples.
func (l *lerc) readCodes() error {
	var head [4]int // version, number of symbols, first, and after the last
	for i := range head {
		v, err := l.number(lercInt)
		if err != nil {
			return err
		}
		head[i] = int(v)
	}
	first, end := head[2], head[3]
	if head[1] < 1 || head[1] > 1<<15 || first < 0 || end <= first || end-first > head[1] {
		return errLERC
	}
	lengths, err := l.readWholes(end - first)
	if err != nil || len(lengths) != end-first {
		return errLERC
	}
	l.codes = []lercCode{{value: -1}}
	bits := &lercBits{b: l.b}
	for i, n := range lengths {
		if n > 32 {
			return errLERC
		}
		if n == 0 {
			continue
		}
		node := 0
		for range n {
			b, err := bits.bit()
			if err != nil {
				return err
			}
			if l.codes[node].next[b] == 0 {
				l.codes = append(l.codes, lercCode{value: -1})
				l.codes[node].next[b] = len(l.codes) - 1
			}
			node = l.codes[node].next[b]
		}
		l.codes[node].value = (first + i) % head[1]
	}
	_, err = l.take((bits.at + 31) / 32 * 4)
	return err
}

// readHuffman reads samples of 8 bits: themselves, or the differences from their neighbours.
func (l *lerc) readHuffman(differences bool) error {
	if err := l.readCodes(); err != nil {
		return err
	}
	bits := &lercBits{b: l.b}
	symbol := func() (int, error) {
		node := 0
		for l.codes[node].value < 0 {
			b, err := bits.bit()
			if err != nil {
				return 0, err
			}
			if node = l.codes[node].next[b]; node == 0 {
				return 0, errLERC
			}
		}
		return l.codes[node].value, nil
	}
	put := func(at int, v byte) {
		l.values[at] = float64(v)
		if l.kind == lercChar {
			l.values[at] = float64(int8(v))
		}
	}
	sign := 0 // the symbols of signed samples begin at -128
	if l.kind == lercChar {
		sign = 128
	}
	if !differences {
		return l.each(0, 0, l.width, l.height, func(i int) error {
			for s := range l.depth {
				v, err := symbol()
				if err != nil {
					return err
				}
				put(i*l.depth+s, byte(v-sign))
			}
			return nil
		})
	}
	for s := range l.depth {
		last := byte(0)
		err := l.each(0, 0, l.width, l.height, func(i int) error {
			v, err := symbol()
			if err != nil {
				return err
			}
			if (i%l.width == 0 || !l.has(i-1)) && i >= l.width && l.has(i-l.width) {
				last = byte(int(l.values[(i-l.width)*l.depth+s]))
			}
			last += byte(v - sign)
			put(i*l.depth+s, last)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
