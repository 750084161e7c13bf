package ebcot

// Contexts 0 to 8 decide whether a sample becomes significant. These are the first of each other kind.
const (
	signContext    = 9
	refineContext  = 14
	runContext     = 17
	uniformContext = 18
)

// zeroIndex packs the 3 × 3 bits around a position into the columns left, right and middle.
func zeroIndex(significant uint64, at int) uint64 {
	w := significant >> ((at - 7) & 63) & square
	return (w | w>>9) & 511
}

// zeroContexts is table D.1, by band and zeroIndex.
var zeroContexts = func() (contexts [4][512]uint8) {
	for i := range 512 {
		bit := func(n int) uint8 { return uint8(i >> n & 1) }
		h, v, d := bit(1)+bit(4), bit(6)+bit(8), bit(0)+bit(2)+bit(3)+bit(5)
		contexts[LL][i] = directedContext(h, v, d)
		contexts[LH][i] = directedContext(h, v, d)
		contexts[HL][i] = directedContext(v, h, d)
		contexts[HH][i] = diagonalContext(h+v, d)
	}
	return contexts
}()

func directedContext(along, against, diagonal uint8) uint8 {
	switch {
	case along == 2:
		return 8
	case along == 1 && against > 0:
		return 7
	case along == 1:
		return 5 + min(diagonal, 1)
	case against > 0:
		return 2 + against
	}
	return min(diagonal, 2)
}

func diagonalContext(straight, diagonal uint8) uint8 {
	switch {
	case diagonal >= 3:
		return 8
	case diagonal == 2:
		return 6 + min(straight, 1)
	}
	return 3*diagonal + min(straight, 2)
}

// signIndex packs two bits for each of four neighbours: left at bit 1, right at 3, above at 6 and below at 8.
func signIndex(significant, negative uint64, at int) uint64 {
	const cross = 1<<1 | 1<<6 | 1<<8 | 1<<13
	w := significant>>((at-7)&63)&cross | negative>>((at-7)&63)&cross<<1
	return (w | w>>10) & 1023
}

// signContexts returns table D.3 by signIndex: twice the context, plus 1 if the decision is inverted.
func signContexts() (contexts [1024]uint8) {
	for i := range contexts {
		sign := func(n int) int { return i >> n & 1 * (1 - i>>n&2) }
		h, v := max(-1, min(sign(1)+sign(3), 1)), max(-1, min(sign(6)+sign(8), 1))
		n := 3*h + v
		contexts[i] = uint8(2 * (signContext + max(n, -n)))
		if n < 0 {
			contexts[i]++
		}
	}
	return contexts
}
