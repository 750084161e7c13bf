package kernels

import (
	"slices"

	"halorun/kernels/dtype"
)

// medianCube is medianFilter for size × size × depth samples.
type medianCube struct {
	medianFilter
	depth int
}

func (m medianCube) OutPlanes(planes int) (int, error) { return planes, nil }
func (m medianCube) InPlanes(z, _ int) Rows            { return Rows{z, z + 1}.Grow(m.depth / 2) }
func (m medianCube) Bind(in Shape) Applier             { return onePlane{m, in} }
func (m medianCube) Reference(in Planes) Planes        { return m.ReferencePlanes([]Planes{in})[0] }

// BindPlanes implements Volumetric.
func (m medianCube) BindPlanes(in Shape, _ int) PlanesApplier {
	return byType(m.pixel.Type, newSortedCube[uint8], newSortedCube[uint16], newSortedCube[int16], newSortedCube[float32])(m, in)
}

type sortedCube[T sample] struct {
	medianCube
	in Shape
}

func newSortedCube[T sample](m medianCube, in Shape) PlanesApplier { return sortedCube[T]{m, in} }

// ApplyPlanes implements PlanesApplier.
func (c sortedCube[T]) ApplyPlanes(dst [][]byte, src [][][]byte, _ int, _ Rows) {
	bands := c.in.Channels / c.pixel.Type.Bytes()
	var all []T
	for y, row := range dst {
		out := dtype.View[T](row)
		for i := range out {
			all = all[:0]
			for _, plane := range src {
				for _, from := range plane[y : y+c.size] {
					for x := i/bands - c.size/2; x <= i/bands+c.size/2; x++ {
						all = append(all, dtype.View[T](from)[BorderReplicate.At(x, c.in.Width)*bands+i%bands])
					}
				}
			}
			slices.Sort(all)
			out[i] = all[len(all)/2]
		}
	}
}

// ReferencePlanes implements Volumetric.
func (m medianCube) ReferencePlanes(in []Planes) (out []Planes) {
	h, w := in[0][0].Dims()
	for z := range in {
		out = append(out, newPlanes(len(in[z]), h, w))
		for band, plane := range out[z] {
			plane.Apply(func(y, x int, _ float64) float64 {
				var all []float64
				for k := z - m.depth/2; k <= z+m.depth/2; k++ {
					for i := y - m.size/2; i <= y+m.size/2; i++ {
						for j := x - m.size/2; j <= x+m.size/2; j++ {
							all = append(all, in[BorderReplicate.At(k, len(in))][band].At(BorderReplicate.At(i, h), BorderReplicate.At(j, w)))
						}
					}
				}
				slices.Sort(all)
				return all[len(all)/2]
			}, plane)
		}
	}
	return out
}
