package kernels

import (
	"halorun/kernels/dtype"
)

// planeSums computes each plane as a weighted sum of planes. Missing samples are left out, and colours are weighted by
// their alpha. The weights then must not be negative.
type planeSums[T sample] struct {
	pixel   Pixel
	bands   int // with alpha
	weights func(z int) []float32
	row     []byte
	sums    []float32 // the samples of row
	totals  []float32 // of the weights that count
}

func newPlaneSums(in Shape, p Pixel, weights func(z int) []float32) PlanesApplier {
	return byType(p.Type, planeSumsOf[uint8], planeSumsOf[uint16], planeSumsOf[int16], planeSumsOf[float32])(in, p, weights)
}

func planeSumsOf[T sample](in Shape, p Pixel, weights func(z int) []float32) PlanesApplier {
	bands := in.Channels / sizeOf[T]()
	row := make([]byte, in.Width*bands*4)
	return &planeSums[T]{p, bands, weights, row, typed[float32](row), make([]float32, in.Width*bands)}
}

// ApplyPlanes implements PlanesApplier.
func (p *planeSums[T]) ApplyPlanes(dst [][]byte, src [][][]byte, z int, _ Rows) {
	weights := p.weights(z)
	gap, holes := dtype.GapOf[T](p.pixel.Nodata)
	for y, row := range dst {
		clear(p.sums)
		clear(p.totals)
		for k, w := range weights {
			if from := dtype.View[T](src[k][y]); w != 0 && (holes || p.pixel.Alpha) {
				p.addValid(from, w, gap, holes)
			} else if w != 0 {
				for i, v := range from[:len(p.sums)] {
					p.sums[i] += float32(w * float32(v))
				}
			}
		}
		for i := 0; (holes || p.pixel.Alpha) && i < len(p.sums); i++ {
			if p.totals[i] > 0 {
				p.sums[i] /= p.totals[i]
			}
		}
		dtype.Convert(row, p.pixel.Type, p.row, dtype.Float32, 1, 0)
		for i, out := 0, dtype.View[T](row); holes && i < len(out); i++ {
			out[i] = gap.Valid(out[i])
			if p.totals[i] == 0 {
				out[i] = gap.Value
			}
		}
	}
}

func (p *planeSums[T]) addValid(from []T, weight float32, gap dtype.Gap[T], holes bool) {
	for i, v := range from {
		w, last := weight, i-i%p.bands+p.bands-1
		if p.pixel.Alpha && i != last {
			w = float32(w * float32(from[last]))
		}
		if w != 0 && !(holes && gap.Is(v)) {
			p.sums[i] += float32(w * float32(v))
			p.totals[i] += w
		}
	}
}

// referenceOfSums is planeSums for one plane of the result.
func referenceOfSums(in []Planes, weights []float32, p Pixel) Planes {
	height, width := in[0][0].Dims()
	out, last := newPlanes(len(in[0]), height, width), len(in[0])-1
	missing, isMissing := holesOf(p)
	_, holes := p.Nodata.In(p.Type)
	for band, plane := range out {
		plane.Apply(func(y, x int, _ float64) float64 {
			sum, total := 0.0, 0.0
			for k, weight := range weights {
				v, w := in[k][band].At(y, x), float64(weight)
				if p.Alpha && band != last {
					w *= in[k][last].At(y, x)
				}
				if w != 0 && !isMissing(v) {
					sum, total = sum+w*v, total+w
				}
			}
			switch {
			case total == 0 && holes:
				return missing
			case total != 0 && (holes || p.Alpha):
				sum /= total
			}
			return byType(p.Type, validResult[uint8], validResult[uint16], validResult[int16], validResult[float32])(p.Nodata, p.Type.Nearest(sum))
		}, plane)
	}
	return out
}
