package hevc

// scaling has the factors of coefficients, by the size of the block from 4 to 32, and by plane.
// Planes 3 to 5 are those of films.
type scaling [4][6]factors

// factors are a matrix of at most 8×8, which larger blocks stretch.
type factors struct {
	matrix [64]uint8 // rows of 8
	first  uint8     // replaces the factor of the first coefficient
}

// usualFactors is table 7-6 for intra blocks, in diagonal order.
var usualFactors = [64]uint8{
	16, 16, 16, 16, 16, 16, 16, 16, 16, 16, 17, 16, 17, 16, 17, 18, 17, 18, 18, 17, 18, 21, 19, 20, 21, 20, 19, 21, 24, 22, 22, 24,
	24, 22, 22, 24, 25, 25, 27, 30, 27, 25, 25, 29, 31, 35, 35, 31, 29, 36, 41, 44, 41, 36, 47, 54, 54, 47, 65, 70, 65, 88, 88, 115,
}

// parseScaling reads the factors (7.3.4), or returns the usual ones if none are given.
func parseScaling(f *fields, given bool) *scaling {
	s := new(scaling)
	for size := range s {
		order, step := scans[diagonal][min(2+size, 3)], 1+size/3*2
		for plane := 0; plane < 6; plane += step {
			m := &s[size][plane]
			if given && f.flag() {
				factor := 8
				if size > 1 {
					factor += f.signed(247)
					f.require(factor > 0)
					m.first = uint8(factor)
				}
				for _, p := range order {
					factor += f.signed(128)
					m.matrix[8*p.y+p.x] = uint8(factor)
				}
				if size <= 1 {
					m.first = m.matrix[0]
				}
				continue
			}
			if given {
				if back := f.number(plane / step); back > 0 {
					*m = s[size][plane-back*step]
					continue
				}
			}
			m.first = 16
			for i, p := range order {
				m.matrix[8*p.y+p.x] = usualFactors[i*min(size, 1)]
			}
		}
	}
	return s
}
