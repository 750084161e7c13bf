package find

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels/features"
)

// hit is a vector's position and its dot product with a query.
type hit struct {
	n   int
	dot int32
}

func (h hit) cosine() float64 { return min(1, float64(h.dot)/(codeUnit*codeUnit)) }

func compareHits(a, b hit) int { return cmp.Or(int(b.dot)-int(a.dot), a.n-b.n) }

// best keeps the k best hits. They must be added in the order of their positions.
type best struct {
	k     int
	hits  []hit
	worst int32 // no later hit with this product counts
}

func newBest(k int) *best { return &best{k: k, worst: math.MinInt32} }

// add adds the products of the vectors from first on.
func (b *best) add(first int, dots []int32) {
	for i, dot := range dots {
		if dot > b.worst {
			if b.hits = append(b.hits, hit{first + i, dot}); len(b.hits)/2 >= b.k {
				b.worst = b.sorted()[b.k-1].dot
			}
		}
	}
}

// sorted returns the hits, the best first. Ties go to the lower position.
func (b *best) sorted() []hit {
	slices.SortFunc(b.hits, compareHits)
	b.hits = b.hits[:min(len(b.hits), b.k)]
	return b.hits
}

// scanBlock is the number of Codes that stay in the cache while they are compared.
const scanBlock = 128

// scan compares a Code with those from first to end. It adds the products of the kinds to kinds, unless
// that is nil. For copies, the kind counts a little, too.
func scan(code, codes []int8, first, end int, kinds, copies *best) {
	var kindDots, copyDots [scanBlock]int32
	for ; first < end; first += scanBlock {
		n := min(scanBlock, end-first)
		features.Dots(kindDots[:n], code[:kindBytes], codes[first*CodeBytes:], CodeBytes)
		features.Dots(copyDots[:n], code[kindBytes:], codes[first*CodeBytes+kindBytes:], CodeBytes)
		for i, dot := range &kindDots {
			copyDots[i] += dot / 2
		}
		copies.add(first, copyDots[:n])
		if kinds != nil {
			kinds.add(first, kindDots[:n])
		}
	}
}

// ExactScan is an Indexer that compares a query with all vectors, which it keeps as bytes. All must have
// the length of the first; others are cut or filled with zeros.
type ExactScan struct {
	vectors columns
	ids     []any
}

func (s *ExactScan) bytesOf(v mat.Vector) []int8 {
	values, bytes := make([]float64, s.vectors.rows), make([]int8, s.vectors.rows)
	copy(values, mat.Col(nil, 0, v))
	round(bytes, withLength(values, math.MaxInt8), 1)
	return bytes
}

// Index implements Indexer.
func (s *ExactScan) Index(v mat.Vector, id any) {
	s.vectors.rows = cmp.Or(s.vectors.rows, v.Len())
	s.vectors.values, s.ids = append(s.vectors.values, s.bytesOf(v)...), append(s.ids, id)
}

// Search implements Indexer.
func (s *ExactScan) Search(q mat.Vector, k int) (nearest []Neighbour) {
	if k < 1 {
		return nil
	}
	dots, b := make([]int32, len(s.ids)), newBest(k)
	features.Dots(dots, s.bytesOf(q), s.vectors.values, s.vectors.rows)
	b.add(0, dots)
	for _, h := range b.sorted() {
		nearest = append(nearest, Neighbour{max(0, 1-float64(h.dot)/(math.MaxInt8*math.MaxInt8)), s.ids[h.n]})
	}
	return nearest
}
