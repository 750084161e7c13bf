package main

import "slices"

// smallSorters are sorting networks with the fewest exchanges (Knuth, The Art of Computer
// Programming, 5.3.4).
var smallSorters = map[int][][2]int{
	3: {{0, 2}, {0, 1}, {1, 2}},
	5: {{0, 3}, {1, 4}, {0, 2}, {1, 3}, {0, 1}, {2, 4}, {1, 2}, {3, 4}, {2, 3}},
	7: {{0, 6}, {2, 3}, {4, 5}, {0, 2}, {1, 4}, {3, 6}, {0, 1}, {2, 5}, {3, 4}, {1, 2}, {4, 6}, {2, 3}, {4, 5}, {1, 2}, {3, 4}, {5, 6}},
}

// networkStep makes out the lesser or the greater of the values a and b.
type networkStep struct {
	greater   bool
	a, b, out int
}

// network computes with minima and maxima alone. Its values are numbered. The first ones are its inputs:
// the samples of squareRows squares that lie one row apart, row by row. A row of a cube has the samples of
// all its planes.
type network struct {
	size, depth int
	steps       []networkStep
	known       map[networkStep]int // the results of steps, so that none is repeated
}

func newNetwork(size, depth int) *network {
	return &network{size: size, depth: depth, known: map[networkStep]int{}}
}

// length returns the number of samples in a row.
func (n *network) length() int { return n.size * n.depth }

func (n *network) inputs() int { return (n.size + squareRows - 1) * n.length() }

// pick returns the least or the greatest of some values.
func (n *network) pick(greater bool, values ...int) int {
	a := values[0]
	for _, b := range values[1:] {
		s := networkStep{greater: greater, a: min(a, b), b: max(a, b)}
		if _, ok := n.known[s]; !ok {
			n.known[s] = n.inputs() + len(n.steps)
			n.steps = append(n.steps, networkStep{greater, s.a, s.b, n.known[s]})
		}
		a = n.known[s]
	}
	return a
}

// merge is Batcher's odd-even merge of two sorted lists.
func (n *network) merge(a, b []int) []int {
	switch {
	case len(a) == 0 || len(b) == 0:
		return slices.Concat(a, b)
	case len(a) == 1 && len(b) == 1:
		return []int{n.pick(false, a[0], b[0]), n.pick(true, a[0], b[0])}
	}
	var halves [2][2][]int
	for i, list := range [][]int{a, b} {
		for j, v := range list {
			halves[j%2][i] = append(halves[j%2][i], v)
		}
	}
	even, odd := n.merge(halves[0][0], halves[0][1]), n.merge(halves[1][0], halves[1][1])
	all := []int{even[0]}
	for even = even[1:]; len(even) > 0 && len(odd) > 0; even, odd = even[1:], odd[1:] {
		all = append(all, n.merge(even[:1], odd[:1])...)
	}
	return slices.Concat(all, even, odd)
}

// row returns the inputs of a row.
func (n *network) row(y int) (values []int) {
	for x := range n.length() {
		values = append(values, y*n.length()+x)
	}
	return values
}

// sorted returns the sorted samples of the rows lo to hi. It splits them so that squares share the parts.
func (n *network) sorted(lo, hi int) []int {
	middle := (lo + hi) / 2
	switch {
	case hi-lo == 1:
		var all []int
		for values := range slices.Chunk(n.row(lo), n.size) {
			for _, e := range smallSorters[n.size] {
				a, b := values[e[0]], values[e[1]]
				values[e[0]], values[e[1]] = n.pick(false, a, b), n.pick(true, a, b)
			}
			all = n.merge(all, values)
		}
		return all
	case hi-lo == 6:
		middle = lo + 1 + lo%4
	}
	return n.merge(n.sorted(lo, middle), n.sorted(middle, hi))
}

// shared returns the rows that square y has in common with its partner, and its other row. Squares 0 and 1
// are partners, and so on.
func (n *network) shared(y int) (lo, hi, own int) {
	return y | 1, (y | 1) + n.size - 1, y + y%2*(n.size-1)
}

// median returns the median of square y. Only length+1 of the shared samples can be the median, and it is the
// middle one of these and the own row.
func (n *network) median(y int) int {
	lo, hi, own := n.shared(y)
	middle := n.size * n.length() / 2
	candidates := n.sorted(lo, hi)[middle-n.length() : middle+1]
	least := candidates[n.length()]
	for i, v := range n.sorted(own, own+1) {
		least = n.pick(false, least, n.pick(true, v, candidates[n.length()-1-i]))
	}
	return least
}

// greatest returns the maximum of square y, from the values that median has computed.
func (n *network) greatest(y int) int {
	of := func(row int) int { return n.sorted(row, row+1)[n.length()-1] }
	lo, hi, own := n.shared(y)
	var pairs []int
	for row := lo; row < hi; row += 2 {
		pairs = append(pairs, n.pick(true, of(row), of(row+1)))
	}
	return n.pick(true, append(pairs, of(own))...)
}

// needed returns the steps on which the results depend.
func (n *network) needed(results []int) (used []networkStep) {
	needed := make([]bool, n.inputs()+len(n.steps))
	for _, r := range results {
		needed[r] = true
	}
	for _, s := range slices.Backward(n.steps) {
		if needed[s.out] {
			needed[s.a], needed[s.b] = true, true
			used = append(used, s)
		}
	}
	slices.Reverse(used)
	return used
}
