package heif

import "slices"

// turns has for each orientation, from 1 on, where the axes go: x′ = a·x + b·y, y′ = c·x + d·y.
var turns = [][4]int{{1, 0, 0, 1}, {-1, 0, 0, 1}, {-1, 0, 0, -1}, {1, 0, 0, -1}, {0, 1, 1, 0}, {0, -1, 1, 0}, {0, -1, -1, 0}, {0, 1, -1, 0}}

// after returns the orientation that turns an image like first and then like second.
func after(first, second int) int {
	a, b := turns[first-1], turns[second-1]
	return 1 + slices.Index(turns, [4]int{
		b[0]*a[0] + b[1]*a[2], b[0]*a[1] + b[1]*a[3],
		b[2]*a[0] + b[3]*a[2], b[2]*a[1] + b[3]*a[3],
	})
}
