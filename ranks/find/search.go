package find

import (
	"cmp"
	"math"
	"runtime"
	"slices"

	"gonum.org/v1/gonum/floats"

	"halorun/kernels/features"
)

// Collection is a list of images that can be searched. Its methods are safe for concurrent use.
type Collection struct {
	Model *Model
	Codes []int8 // CodeBytes for each image
	// Detail returns the detail of image n. Several goroutines may call it.
	Detail func(n int) (features.Detail, error)
}

// Len returns the number of images.
func (c *Collection) Len() int { return len(c.Codes) / CodeBytes }

func (c *Collection) code(n int) []int8 { return c.Codes[n*CodeBytes:][:CodeBytes] }

// Match is an image that was found.
type Match struct {
	N     int     // its position in the Collection
	Score float64 // from 0 to 1; above CopyScore for a copy
}

// CopyScore is the highest score of an image that is only similar.
const CopyScore = 0.9

const (
	checked   = 50  // images whose Detail a query reads
	shortlist = 400 // images that a query compares with each other
)

// IfSimilar can replace the least score. Search then returns images of any score, or none if even the
// best one is no more similar than by chance.
const IfSimilar = -1

// Search returns up to top images whose scores reach least, the best first: copies of the query, and
// then similar images. Scores have four decimals, so that a printed one works as the least score.
func (c *Collection) Search(query *features.Features, top int, least float64) ([]Match, error) {
	matches, similar, err := c.search(query, top)
	if err != nil || !similar && least == IfSimilar {
		return nil, err
	}
	for i := range matches {
		matches[i].Score = math.Round(matches[i].Score*1e4) / 1e4
	}
	return slices.DeleteFunc(matches, func(m Match) bool { return m.Score < least }), nil
}

func (c *Collection) search(query *features.Features, top int) (matches []Match, similar bool, err error) {
	code, explained := c.Model.code(query)
	kinds, likely := c.scan(code, max(top, shortlist))
	if matches, err = c.copies(&query.Detail, code, likely); err != nil || len(kinds) == 0 {
		return nil, false, err
	}
	copies := len(matches)
	for _, m := range c.byNeighbours(code, kinds) {
		if !slices.ContainsFunc(matches[:copies], func(copy Match) bool { return copy.N == m.N }) {
			matches = append(matches, Match{m.N, CopyScore * min(max(m.Score, 0), 1)})
		}
	}
	return matches[:min(len(matches), max(top, 0))], copies > 0 || kinds[0].cosine() > byChance(query, explained), nil
}

// byChance returns the cosine that an image reaches with unrelated ones. It is high for an image that
// is blank or the same everywhere, like noise, since that resembles many backgrounds.
// It is also high if the topics explain little of the image, as in a small collection.
func byChance(f *features.Features, explained float64) float64 {
	const side, parts = features.MiniatureSide, 4
	var means [parts * parts]float64
	for i, v := range f.Miniature {
		means[i/side*parts/side*parts+i%side*parts/side] += float64(v) * parts * parts / (side * side)
	}
	if len(f.Keypoints) < 8 || floats.Max(means[:])-floats.Min(means[:]) < 24 {
		return 0.9
	}
	return max(0.3, 0.1/max(explained, tiny))
}

// scan returns the k images of the nearest kinds, and the most likely copies.
func (c *Collection) scan(code []int8, k int) (kinds, copies []hit) {
	parts := make([][2]*best, min(runtime.GOMAXPROCS(0), 1+c.Len()>>14))
	each(len(parts), func(i int) {
		parts[i] = [2]*best{newBest(k), newBest(shortlist)}
		scan(code, c.Codes, i*c.Len()/len(parts), (i+1)*c.Len()/len(parts), parts[i][0], parts[i][1])
	})
	all := parts[0]
	for _, part := range parts[1:] {
		for i, b := range part {
			all[i].hits = append(all[i].hits, b.hits...)
		}
	}
	return all[0].sorted(), all[1].sorted()
}

// copies checks the most likely copies of an image. Each copy makes the images near it more likely.
func (c *Collection) copies(query *features.Detail, code []int8, likely []hit) (found []Match, err error) {
	for range min(checked, len(likely)) {
		n := likely[0].n
		likely = likely[1:]
		detail, err := c.Detail(n)
		if err != nil {
			return nil, err
		}
		same := sameness(&detail, query)
		if same == 0 {
			continue
		}
		// The Codes also know the colours.
		apart := dot(code, code) + dot(c.code(n), c.code(n)) - 2*dot(code, c.code(n))
		same *= 1 - 0.03*apart/(codeUnit*codeUnit)
		found = append(found, Match{n, CopyScore + (1-CopyScore)*same})
		for i, h := range likely {
			likely[i].dot += int32(dot(c.code(n), c.code(h.n))) / 2
		}
		slices.SortFunc(likely, compareHits)
	}
	slices.SortFunc(found, compareMatches)
	return found, nil
}

func compareMatches(a, b Match) int { return cmp.Or(cmp.Compare(b.Score, a.Score), a.N-b.N) }

// byNeighbours orders the first hits again, after the query and each of them have been moved towards
// their neighbours: images of a kind share neighbours even where they differ. Scores are cosines.
func (c *Collection) byNeighbours(code []int8, hits []hit) []Match {
	near := &columns{rows: kindBytes}
	for _, h := range hits[:min(len(hits), shortlist)] {
		near.values = append(near.values, c.code(h.n)[:kindBytes]...)
	}
	_, n := near.Dims()
	query, matches := towardsNeighbours(code[:kindBytes], near), make([]Match, n, len(hits))
	for i := range matches {
		matches[i] = Match{hits[i].n, floats.Dot(query, towardsNeighbours(near.column(i), near))}
	}
	slices.SortFunc(matches, compareMatches)
	for _, h := range hits[n:] {
		matches = append(matches, Match{h.n, min(h.cosine(), matches[n-1].Score)})
	}
	return matches
}

// towardsNeighbours returns the direction of a kind plus its nearest others. Copies add nothing new, and
// are left out.
func towardsNeighbours(kind []int8, others *columns) []float64 {
	const neighbours, pull, same = 6, 0.6, 0.9
	_, n := others.Dims()
	dots, nearest, sum := make([]int32, n), newBest(neighbours), floatsOf(kind)
	features.Dots(dots, kind, others.values, others.rows)
	for i, dot := range dots {
		if dot > same*codeUnit*codeUnit {
			dots[i] = 0
		}
	}
	nearest.add(0, dots)
	for _, h := range nearest.sorted() {
		weight := pull * max(0, h.cosine())
		for i, v := range others.column(h.n) {
			sum[i] += weight * float64(v)
		}
	}
	return withLength(sum, 1)
}
