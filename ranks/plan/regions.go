package plan

import (
	"math"
	"slices"
	"sort"

	"halorun/internal/regions"
	"halorun/internal/rowset"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// regionPlan gives each thread one share of a stack's rows, by their bytes. Shares consist of
// units: the smallest runs of rows that can be dealt out. A unit opens if it shares no chunk of
// INPUT with the unit before it. A border between shares moves to such a unit if that costs a
// thread at most a sixteenth of its share. Otherwise ranks send each other decoded rows.
func regionPlan(stage int, s kernels.Stage, j Job, need rowset.Set) Stage {
	threads := j.Ranks * j.Threads
	units := j.Regions[stage].UnitsFor(need, threads)
	p := Stage{TileRows: j.rows(stage, tilesize.Rows(s)), Runs: make([][]kernels.Rows, threads)}
	if j.Regions[stage].Cyclic && dealInTurn(p.Runs, units, j.weightsBefore(), j.Regions[stage].Turn()) {
		return p
	}

	before, opening := make([]float64, len(units)+1), []int{len(units)}
	for i, u := range slices.Backward(units) {
		if u.Opens {
			opening = append(opening, i)
		}
	}
	slices.Reverse(opening)
	for i, u := range units {
		before[i+1] = before[i] + float64(u.Bytes)
	}
	weights, all, first := j.weightsBefore(), before[len(units)], 0
	limits := newLimits(before, weights)
	for l := range threads {
		want := weights[l+1] / weights[threads] * all
		off := func(i int) float64 { return math.Abs(before[i] - want) }
		end := limits.clamp(l, first, nearest(len(before), off, sort.SearchFloat64s(before, want)))
		at, opens := slices.BinarySearch(opening, end)
		open := opening[nearest(len(opening), func(i int) float64 { return off(opening[i]) }, at)]
		if !opens && off(open) <= all/float64(threads)/16 {
			end = open
		}
		for ; first < end; first++ {
			p.Runs[l] = rowset.Set(p.Runs[l]).With(units[first].Rows)
		}
	}
	return p
}

// dealInTurn gives each segment of a video several threads, which take its frames in turn. So its
// encoder gets them in their order, as they are computed. It reports whether there are so many threads.
func dealInTurn(runs [][]kernels.Rows, segments []regions.Unit, weightsBefore []float64, height int) bool {
	const largestTeam = 16 // each of its threads also decodes the frames of the others
	var threads []int
	for l := range runs {
		if weightsBefore[l+1] > weightsBefore[l] {
			threads = append(threads, l)
		}
	}
	if len(threads) < 2*len(segments) {
		return false
	}
	for i, segment := range segments {
		team := threads[i*len(threads)/len(segments) : (i+1)*len(threads)/len(segments)]
		for n, frame := range rowset.Cut(rowset.Set{segment.Rows}, height) {
			l := team[n%min(len(team), largestTeam)]
			runs[l] = append(runs[l], frame)
		}
	}
	return true
}

// nearest returns i or i-1, whichever is below n and less far off.
func nearest(n int, off func(int) float64, i int) int {
	if i == n || i > 0 && off(i-1) < off(i) {
		return i - 1
	}
	return i
}

// ShareChunkRows returns by member the chunk rows of INPUT that it decodes, given the rows that each reads. Members
// share those that several read, in proportion to how much of them they read.
func ShareChunkRows(reads []rowset.Set, height int) []rowset.Set {
	touched, borders := make([]rowset.Set, len(reads)), []int{}
	for m, rows := range reads {
		for _, run := range rows {
			touched[m] = touched[m].With(kernels.Rows{Lo: run.Lo / height * height, Hi: (run.Hi + height - 1) / height * height})
		}
		for _, run := range touched[m] {
			borders = append(borders, run.Lo, run.Hi)
		}
	}
	borders = slices.Compact(slices.Sorted(slices.Values(borders)))
	of, between := make([]rowset.Set, len(reads)), make([][]int, max(1, len(borders))-1) // the readers from each border on
	for m, runs := range touched {
		for _, run := range runs {
			for i := sort.SearchInts(borders, run.Lo); borders[i] < run.Hi; i++ {
				between[i] = append(between[i], m)
			}
		}
	}
	for i, readers := range between {
		part := kernels.Rows{Lo: borders[i], Hi: borders[i+1]}
		if len(readers) == 1 {
			of[readers[0]] = of[readers[0]].With(part)
		} else if len(readers) > 1 {
			for _, row := range rowset.Cut(rowset.Set{part}, height) {
				m := decoder(reads, readers, row)
				of[m] = of[m].With(row)
			}
		}
	}
	return of
}

// decoder chooses one of the readers of a chunk row. One that reads only a halo of it is not chosen.
func decoder(reads []rowset.Set, readers []int, row kernels.Rows) int {
	counts, sum := make([]int, len(readers)), 0
	for i, m := range readers {
		counts[i] = reads[m].Within(row).Len()
	}
	most := slices.Max(counts)
	for i, n := range counts {
		if 4*n < most {
			counts[i] = 0
		}
		sum += counts[i]
	}
	_, place := math.Modf(float64(float64(row.Lo/row.Len()) * math.Phi)) // spreads successive chunk rows evenly
	at := int(place * float64(sum))
	for i, n := range counts {
		at -= n
		if at < 0 {
			return readers[i]
		}
	}
	return readers[len(readers)-1]
}
