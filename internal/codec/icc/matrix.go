package icc

// matrix has 3×3 numbers, row by row. Products are rounded before they are added, so that all
// processors agree.
type matrix [9]float64

func (m matrix) times(v [3]float64) (product [3]float64) {
	for i, factor := range m {
		product[i/3] += float64(factor * v[i%3])
	}
	return product
}

func (m matrix) determinant() (sum float64) {
	for i := range 3 {
		j, k := (i+1)%3, (i+2)%3
		sum += float64(m[i]*m[3+j]*m[6+k]) - float64(m[i]*m[3+k]*m[6+j])
	}
	return sum
}

// solve returns the x for which m times x is v, by Cramer's rule.
func (m matrix) solve(v [3]float64) (x [3]float64) {
	for i := range x {
		with := m
		with[i], with[3+i], with[6+i] = v[0], v[1], v[2]
		x[i] = with.determinant() / m.determinant()
	}
	return x
}
