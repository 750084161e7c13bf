// Package pairwise has the type of NewLSHIndex's last parameter.
package pairwise

import "gonum.org/v1/gonum/mat"

type Comparer func(a, b mat.Vector) float64
