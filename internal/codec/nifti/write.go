package nifti

import (
	"cmp"
	"math"
	"slices"

	"halorun/internal/metadata"
)

// Bytes returns the beginning of a little-endian file, up to its samples. It has version 2 only if the sizes need
// that. Place may be any place. Version, Big, Body and Rest are not used.
func (h *Header) Bytes() []byte {
	sizes := []float64{0, float64(h.Width), float64(h.Height), float64(h.Z.Size), float64(h.T.Size), float64(h.Components), 1, 1}
	sizes[0] = float64(max(2, h.Place.Dimensions))
	for i := 3; i < len(sizes); i++ {
		if sizes[i] > 1 {
			sizes[0] = max(sizes[0], float64(i))
		}
	}
	var k block
	if slices.Max(sizes) > math.MaxInt16 {
		k.version = 1
	}
	k.b = make([]byte, headerBytes[k.version]+4)
	copy(k.b[magicAt[k.version]:], magic[k.version])
	k.set(sizeField, float64(headerBytes[k.version]))
	k.set(voxOffset, float64(len(k.b)))
	k.set(dim, sizes...)

	for code, own := range datatypes {
		if own == (voxel{h.Type, h.Bands}) {
			k.set(datatype, code, float64(8*h.Type.Bytes()*h.Bands))
		}
	}
	k.set(scaling, h.Scale, h.Offset)
	if h.Components > 1 {
		k.set(intentCode, intentVector)
	} else if h.Labels {
		k.set(intentCode, intentLabels)
	}
	h.writeAxes(k)
	return k.b
}

// AssumesOrientation reports whether Bytes states an orientation that the image lacks.
func (h *Header) AssumesOrientation() bool {
	k := block{b: make([]byte, headerBytes[0])}
	h.writeAxes(k)
	return (h.Place.InSpace() || h.Z.Size > 1) && h.Place.World == 0 && k.get(formCodes, 1) != 0
}

// writeAxes writes the steps and their units, the sform, and the qform. Sheared voxels get one only if they had one, which ITK needs.
func (h *Header) writeAxes(k block) {
	image := metadata.Image{Place: h.Place, Z: h.Z}
	if image.PixelSize() == nil || image.Transform() != nil || h.Place.Nominal {
		image.Place = metadata.AffineOf(metadata.Identity, "", "")
	}
	unit := image.Place.Unit
	if perMM := (metadata.Axis{Step: 1, Unit: unit}).StepIn("mm"); !slices.Contains(lengths, unit) && perMM > 0 {
		unit = map[bool]string{true: "µm", false: "mm"}[perMM < 1]
	}
	m := image.Voxels(unit)
	step := metadata.Vector{m.Column(0).Length(), m.Column(1).Length(), m.Column(2).Length()}

	t := h.T
	if seconds := map[string]float64{"ns": 1e-9, "min": 60, "h": 3600, "d": 86400}[t.Unit]; seconds > 0 {
		t = metadata.Axis{Step: t.Step * seconds, Origin: t.Origin * seconds, Unit: "s"}
	}
	if t.Step == 0 {
		t = metadata.Axis{Step: 1}
	}
	handed := math.Copysign(1, m.Determinant())
	k.set(pixdim, handed, step[0], step[1], step[2], t.Step, 1, 1, 1)
	k.set(timeOffset, t.Origin)
	k.set(units, float64(max(0, slices.Index(lengths, unit))+8*max(0, slices.Index(times, t.Unit))))
	stillUnknown := h.Place.InSpace() && h.Place.World == 0 && nearly(m, h.centred(step))
	if h.Unoriented || stillUnknown {
		return
	}

	code := float64(cmp.Or(h.Place.World, aligned))
	k.set(sform, slices.Concat(m[0][:], m[1][:], m[2][:])...)
	k.set(formCodes, 0, code)
	if h.Place.Shear() == 1 || h.Place.HasQform {
		rotation := m.Directions().Scaled(1, 1, handed)
		if h.Place.Shear() != 1 {
			x := rotation.Column(0)
			z := x.Cross(rotation.Column(1))
			y := z.Cross(x)
			rotation = metadata.Matrix{{x[0], y[0], z[0]}, {x[1], y[1], z[1]}, {x[2], y[2], z[2]}}.Directions()
		}
		k.set(formCodes, code)
		k.set(quaternion, append(quaternionOf(rotation), m[0][3], m[1][3], m[2][3])...)
	}
}

// quaternionOf returns b, c and d of a rotation, by Shepperd's method.
func quaternionOf(r metadata.Matrix) []float64 {
	// These are four times the products of a, b, c and d with each other. The row with the greatest square is the most exact.
	var products [4][4]float64
	products[0][0] = 1 + r[0][0] + r[1][1] + r[2][2]
	best := 0
	for i := range r {
		next, last := (i+1)%3, (i+2)%3
		turn, mixed := r[last][next]-r[next][last], r[i][next]+r[next][i]
		products[0][i+1], products[i+1][0] = turn, turn
		products[i+1][next+1], products[next+1][i+1] = mixed, mixed
		products[i+1][i+1] = 1 + r[i][i] - r[next][next] - r[last][last]
		if products[i+1][i+1] > products[best][best] {
			best = i + 1
		}
	}
	q := products[best]
	norm := 2 * math.Sqrt(q[best])
	if q[0] < 0 {
		norm = -norm
	}
	return []float64{q[1] / norm, q[2] / norm, q[3] / norm}
}
