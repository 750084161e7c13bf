package links

import (
	"encoding/binary"
	"iter"
	"path"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/zeebo/xxh3"
)

// mostNameBytes limits Set.Present, which must fit into one message. Only a sparse array with tens of millions of
// scattered chunks needs more.
const mostNameBytes = 8 << 20

// nameList collects names for Set.Present. Each is stored as the length of what it shares with the one before, the length
// of the rest, and the rest. The names of a full grid repeat, so compression leaves next to nothing of them.
type nameList struct {
	last  string
	bytes []byte
}

func (l *nameList) add(name string) {
	shared := 0
	for shared < min(len(name), len(l.last)) && name[shared] == l.last[shared] {
		shared++
	}
	l.bytes = binary.AppendUvarint(binary.AppendUvarint(l.bytes, uint64(shared)), uint64(len(name)-shared))
	l.bytes, l.last = append(l.bytes, name[shared:]...), name
}

// Neither fails with these options.
var (
	packer = sync.OnceValues(func() (*zstd.Encoder, error) {
		return zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true))
	})
	unpacker = sync.OnceValues(func() (*zstd.Decoder, error) { return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1)) })
)

// pack returns Set.Present.
func (l *nameList) pack() []byte {
	if l.bytes == nil {
		return nil
	}
	e, _ := packer()
	if packed := e.EncodeAll(l.bytes, nil); len(packed) <= mostNameBytes {
		return packed
	}
	return nil
}

// nameSet has a bit for each name. Neighbours in a grid share an entry, so a million chunks take about 3 MB.
type nameSet map[uint64]uint64

// namesIn yields the names in a result of pack.
func namesIn(packed []byte) iter.Seq[string] {
	return func(yield func(string) bool) {
		if packed == nil {
			return
		}
		d, _ := unpacker()
		b, _ := d.DecodeAll(packed, nil) // the launcher has made it
		for name := ""; len(b) > 0; {
			shared, n := binary.Uvarint(b)
			rest, m := binary.Uvarint(b[n:])
			name, b = name[:shared]+string(b[n+m:][:rest]), b[n+m+int(rest):]
			if !yield(name) {
				return
			}
		}
	}
}

// unpackNames reads the result of pack.
func unpackNames(packed []byte) nameSet {
	set := make(nameSet)
	for name := range namesIn(packed) {
		key, bit := placeOf(name)
		set[key] |= bit
	}
	return set
}

func (s nameSet) has(name string) bool {
	key, bit := placeOf(name)
	return s[key]&bit != 0
}

// placeOf returns the entry and the bit of a name in a nameSet. The last digits of the name's last
// three numbers give two bits each, which choose the bit. The rest is hashed for the key. So up to
// 4×4×4 neighbouring chunks share an entry.
func placeOf(name string) (key, bit uint64) {
	b := []byte(path.Clean(name))
	isDigit := func(i int) bool { return i < len(b) && b[i] >= '0' && b[i] <= '9' }
	for i, numbers := len(b)-1, 0; i >= 0 && numbers < 3; i-- {
		if isDigit(i) && !isDigit(i+1) {
			bit, b[i] = bit<<2|uint64(b[i]&3), b[i]&^3
			numbers++
		}
	}
	return xxh3.Hash(b), 1 << bit
}
