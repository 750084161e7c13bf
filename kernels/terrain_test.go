package kernels

import (
	"math"
	"testing"

	"pgregory.net/rapid"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

// An inclined plane has the same slope and shade at every pixel, also at the edges, however its map is turned or mirrored.
func TestTerrainOfPlanes(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		m := drawMap(r)
		angle, downhill := rapid.Float64Range(0, 60).Draw(r, "angle"), rapid.Float64Range(0, 360).Draw(r, "downhill")
		east, north := math.Sincos(downhill * radian)
		in := typedImage{Shape: Shape{4, 3, 4}, Pixel: Pixel{Type: dtype.Float32}}
		for y := range in.Height {
			in.rows = append(in.rows, vec.Aligned(in.RowBytes()))
			for x := range in.Width {
				way := east*(m[0]*float64(x)+m[1]*float64(y)) + north*(m[3]*float64(x)+m[4]*float64(y))
				dtype.Float32.Set(in.rows[y], x, -way*math.Tan(angle*radian))
			}
		}
		lit := math.Sqrt(0.5) * (math.Cos(angle*radian) + math.Sin(angle*radian)*math.Cos((315-downhill)*radian))
		for op, want := range map[string]float64{"slope": angle, "hillshade": 1 + 254*max(0, lit)} {
			stages, err := in.inWorld(m, op)
			if err != nil {
				r.Fatal(err)
			}
			out := in.through(t, 1, stages...)
			for i := range in.Width * in.Height {
				got := out.Type.At(out.rows[i/in.Width], i%in.Width)
				if math.Abs(got-want) > 0.51 || op == "slope" && math.Abs(got-want) > 0.01 {
					r.Fatalf("%s: pixel %d is %v instead of %v", op, i, got, want)
				}
			}
		}
	})
}
