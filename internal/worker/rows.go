package worker

import (
	"slices"

	"halorun/kernels/dtype"
)

// encodeVector returns Result.Rows for the vector that a program has answered with.
func encodeVector(_ dtype.Type, samples []byte) []byte { return slices.Clone(samples) }
