package kernels

import (
	"fmt"
	"math"
	"sync"

	"halorun/kernels/dtype"
)

// byTable returns the op that replaces every sample v by the one nearest to f(v). Halves are rounded away
// from 0. f must depend on nothing but a.
func byTable(a Args, f func(v float64) float64) pointwise {
	t := a.Type()
	return byFunction(t, fmt.Sprintf("%p %v", f, a), func(v float64) float64 {
		if t.IsFloat() {
			return t.Nearest(f(v))
		}
		return t.Nearest(math.Round(f(v)))
	})
}

// byFunction returns the op that replaces every sample v by f(v), which must be a sample. Integers are looked
// up in a table. Functions with the same name are equal, unless it is "".
func byFunction(t dtype.Type, name string, f func(v float64) float64) pointwise {
	op := pointwise{pixel: func(out, in []float64) {
		for i, v := range in {
			out[i] = f(v)
		}
	}}
	switch t {
	case dtype.Uint8:
		var table [256]byte
		for v := range table {
			table[v] = byte(f(float64(v)))
		}
		op = op.writing(func(dst, src []byte, uncached bool) { lookUp(dst, src, &table, uncached) })
	case dtype.Float32:
		op.row = func(dst, src []byte) {
			to := typed[float32](dst)
			for i, v := range typed[float32](src) {
				to[i] = oneNaN(float32(f(float64(v))))
			}
		}
	default:
		table := sharedTable(name, sync.OnceValue(func() *wordTable { return newWordTable(t, f) }))
		op.row = func(dst, src []byte) { lookUpWords(typed[uint16](dst), typed[uint16](src), table()) }
	}
	return op
}

// wordTable has the results for the bits of uint16 or int16.
type wordTable [1 << 16]uint16

func newWordTable(t dtype.Type, f func(v float64) float64) *wordTable {
	table := new(wordTable)
	least, most := t.Range()
	for v := int(least); v <= int(most); v++ {
		table[uint16(v)] = uint16(int(f(float64(v))))
	}
	return table
}

// sharedTables has recent tables by name. A folder builds its chain for each picture, and a table takes
// longer than a small picture.
var sharedTables struct {
	sync.Mutex
	byName map[string]func() *wordTable
}

// sharedTable returns the table with a name, which is table if there is none yet.
func sharedTable(name string, table func() *wordTable) func() *wordTable {
	const most = 32
	if name == "" {
		return table
	}
	sharedTables.Lock()
	defer sharedTables.Unlock()
	if known := sharedTables.byName[name]; known != nil {
		return known
	}
	if len(sharedTables.byName)%most == 0 {
		sharedTables.byName = map[string]func() *wordTable{}
	}
	sharedTables.byName[name] = table
	return table
}

func lookUpWords(dst, src []uint16, table *wordTable) {
	for ; len(src) >= 4 && len(dst) >= 4; dst, src = dst[4:], src[4:] {
		dst[0], dst[1], dst[2], dst[3] = table[src[0]], table[src[1]], table[src[2]], table[src[3]]
	}
	for i, v := range src {
		dst[i] = table[v]
	}
}

// lookUp replaces every sample by its entry in the table.
func lookUp(dst, src []byte, table *[256]byte, uncached bool) {
	n := len(src)
	dst = dst[:n]
	switch {
	case path >= isaAVX512 && n >= 64:
		lookUpAVX512(&dst[0], &src[0], n, uncached, table)
	case path >= isaAVX2 && n >= 4*32:
		steps := steps(table)
		lookUpAVX2(&dst[0], &src[0], n, uncached, &steps)
	case path == isaNEON && n >= 16:
		lookUpNEON(&dst[0], &src[0], n, table)
	default:
		lookUpBytes(dst, src, table)
	}
}

func lookUpBytes(dst, src []byte, table *[256]byte) {
	for len(src) >= 8 && len(dst) >= 8 {
		dst[0], dst[1], dst[2], dst[3] = table[src[0]], table[src[1]], table[src[2]], table[src[3]]
		dst[4], dst[5], dst[6], dst[7] = table[src[4]], table[src[5]], table[src[6]], table[src[7]]
		dst, src = dst[8:], src[8:]
	}
	for i, v := range src {
		dst[i] = table[v]
	}
}

// steps converts the table for lookUpAVX2: each group of 16 entries is XORed with the group before
// it, except the first group of each half.
func steps(table *[256]byte) (t [256]byte) {
	const part = 2 * wordsz
	from, to := &table[0], &t[0]
	for i := 0; i < len(t); i += wordsz {
		v := load(from, i)
		if i%(len(t)/2) >= part {
			v ^= load(from, i-part)
		}
		store(to, i, v)
	}
	return t
}
