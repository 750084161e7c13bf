package tiff

import (
	"slices"

	"halorun/internal/samples"
)

// MaxGroup4Width is the most pixels in a row that is written with Group 4. Parse would take a wider blank page for damaged.
const MaxGroup4Width = faxExpansion

// faxWriter encodes rows as ITU-T T.6 (Group 4).
type faxWriter struct {
	*faxTables
	out  []byte
	free int // bits in the last byte of out
}

// appendGroup4 appends a strip or tile.
func (o Output) appendGroup4(dst []byte, rows [][]byte) ([]byte, error) {
	if o.Palette != nil && o.Bilevel[1] != 1 {
		return dst, samples.ErrNotBilevel
	}
	w := faxWriter{faxTables: faxCodes(), out: dst}
	end := []int{o.Width, o.Width, o.Width}
	above, changes := slices.Clone(end), []int(nil)
	for _, row := range rows {
		current := o.Bilevel[0]
		for x, v := range row {
			if v == current {
				continue
			}
			changes, current = append(changes, x), v
			if v != o.Bilevel[len(changes)%2] {
				return dst, samples.ErrNotBilevel
			}
		}
		changes = append(changes, end...)
		w.row(changes, above, o.Width)
		above, changes = changes, above[:0]
	}
	const endOfBlock = "000000000001000000000001"
	w.put(endOfBlock)
	return w.out, nil
}

// row encodes a row by the columns where its colour changes, and those of the row above it. Both lists end with
// the width three times. The names are those of T.6; a[i] is a1, and b[j] is b1.
func (w *faxWriter) row(a, b []int, width int) {
	i, next := 0, 0
	for a0 := -1; a0 < width; {
		for b[next] <= a0 {
			next++
		}
		j := next + (next+i)%2
		switch shift := a[i] - b[j]; {
		case b[j+1] < a[i]:
			w.put(w.modeWords[faxPass])
			a0 = b[j+1]
		case max(shift, -shift) <= 3:
			w.put(w.modeWords[faxVertical+shift])
			a0, i = a[i], i+1
		default:
			w.put(w.modeWords[faxHorizontal])
			w.run(i%2, a[i]-max(a0, 0))
			w.run(1-i%2, a[i+1]-a[i])
			a0, i = a[i+1], i+2
		}
	}
}

func (w *faxWriter) run(colour, pixels int) {
	for pixels >= 64 {
		n := min(pixels/64, len(w.makeUps[colour]))
		w.put(w.makeUps[colour][n-1])
		pixels -= 64 * n
	}
	w.put(w.ends[colour][pixels])
}

func (w *faxWriter) put(word string) {
	for _, digit := range []byte(word) {
		if w.free == 0 {
			w.out, w.free = append(w.out, 0), 8
		}
		w.free--
		w.out[len(w.out)-1] |= (digit - '0') << w.free
	}
}
