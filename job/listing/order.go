package listing

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/lazy"
)

const digits = "0123456789"

// dateCounter matches a #counter# that is a day or a month beside a year, or the time of a day.
var dateCounter = lazy.Regexp(`\D(19|20)\d\d[-_.](\d\d?[-_.])?#\d{1,3}#|#\d\d?#[-_.](\d\d?[-_.])?(19|20)\d\d\D|\d{4}/\d\d/#\d\d#|\d\dT#`)

// findGap finds the first gap if sorted names differ in one counter, at least half of whose steps
// are the smallest. It returns the index of the name before it and the usual step, or a step of 0.
// Dates and times are not counters.
func findGap(names []string) (after, step int) {
	before := names[0]
	for !strings.HasPrefix(names[len(names)-1], before) {
		before = before[:len(before)-1]
	}
	before = strings.TrimRight(before, digits)
	suffix := strings.TrimLeft(names[0][len(before):], digits)
	var steps []int
	last := 0
	for _, name := range names {
		n, err := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(name, before), suffix))
		if err != nil {
			return 0, 0
		}
		steps, last = append(steps, n-last), n
	}
	first, steps := steps[0], steps[1:]
	dated := dateCounter().MatchString(before + "#" + strings.TrimSuffix(names[0][len(before):], suffix) + "#" + suffix)
	likeTimestampsOrYears := first >= 100000 || first >= 1900 && last < 2100
	if len(steps) == 0 || dated || likeTimestampsOrYears {
		return 0, 0
	}
	sorted := slices.Sorted(slices.Values(steps))
	step = sorted[(len(steps)-1)/2]
	gap := slices.IndexFunc(steps, func(n int) bool { return n >= 2*step })
	if gap < 0 || step < 1 || step > sorted[0] {
		return 0, 0
	}
	return gap, step
}

// CompareNaturally sorts names like Compare, but numbers in them by their values: 2 before 10.
func CompareNaturally(a, b string) int {
	x, y := a, b
	for x != "" && y != "" {
		restX, restY := strings.TrimLeft(x, digits), strings.TrimLeft(y, digits)
		order := 0
		if len(restX) < len(x) && len(restY) < len(y) {
			m, n := strings.TrimLeft(x[:len(x)-len(restX)], "0"), strings.TrimLeft(y[:len(y)-len(restY)], "0")
			order = cmp.Or(len(m)-len(n), strings.Compare(m, n))
		} else {
			restX, restY, order = x[1:], y[1:], Compare(x[:1], y[:1])
		}
		if order != 0 {
			return order
		}
		x, y = restX, restY
	}
	return cmp.Or(len(x)-len(y), strings.Compare(a, b))
}
