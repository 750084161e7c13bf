package kernels

import (
	"math/bits"

	"halorun/kernels/dtype"
)

// SortsAcross reports whether SortAcross is faster for a type than selecting the median of each column.
func SortsAcross(t dtype.Type, rows int) bool { return t.Computes() && path >= isaAVX2 && rows <= 1024 }

// SortAcross sorts each column of samples, so that rows[0] gets the least. A NaN spreads to its whole column. The rows
// and spare have the same length, which is not 0, and may change places. The type must be one that Computes.
//
// The network is Batcher's merge exchange (Knuth, volume 3, algorithm 5.2.2M).
func SortAcross(t dtype.Type, rows [][]byte, spare []byte) {
	least, greatest, pair := extremeOf(t, false), extremeOf(t, true), make([]*byte, 2)
	top := 1 << bits.Len(uint(len(rows)-1)) / 2
	for p := top; p > 0; p /= 2 {
		for q, r, d := top, 0, p; q >= p; q, r, d = q/2, p, q-p {
			for i := range len(rows) - d {
				if i&p != r {
					continue
				}
				pair[0], pair[1] = &rows[i+d][0], &rows[i][0]
				least.ofRows(&spare[0], pair, len(spare))
				greatest.ofRows(pair[0], pair, len(spare))
				rows[i], spare = spare, rows[i]
			}
		}
	}
}
