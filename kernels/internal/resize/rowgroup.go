package resize

// rowGroup has rows of the result, and those of the input. It is full, or has one of each.
type rowGroup = [2][groupRows]*byte

// groupRows is the number of rows for which the assembly loads each weight once.
const groupRows = 4

// eachGroup calls do with the rows from y on that are used; nil: all are.
func eachGroup(dst, src [][]byte, y int, used []bool, do func(dst, src [groupRows][]byte, n int)) {
	var to, from [groupRows][]byte
	n := 0
	for i := UsedFrom(0, len(dst), y, used); i < len(dst); i = UsedFrom(i+1, len(dst), y, used) {
		to[n], from[n] = dst[i], src[i]
		n++
		if n == groupRows {
			do(to, from, n)
			n = 0
		}
	}
	for i := range n {
		to[0], from[0] = to[i], from[i]
		do(to, from, 1)
	}
}

func groupOf(dst, src [][]byte) (g rowGroup) {
	for i := range dst {
		g[0][i], g[1][i] = &dst[i][0], &src[i][0]
	}
	return g
}

// UsedFrom returns the first index from i on for which used[y+index] is true, or n if there is none
// below n. A nil slice accepts all rows.
func UsedFrom(i, n, y int, used []bool) int {
	for used != nil && i < n && !used[y+i] {
		i++
	}
	return i
}
