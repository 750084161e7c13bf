package kernels

import (
	"math"

	"halorun/internal/notice"
)

var _ = register(Definition{
	Name: "rotate", Order: 67, Label: "Rotate", Group: groupSize, Border: BorderNone, keeps: keepsUnits,
	Short:   "ANGLE",
	Summary: "turn clockwise by any angle",
	Doc:     "turns the image clockwise (rotate; warpAffine unless the angle is a multiple of 90)",
	Params: []Param{
		{Name: "angle", Label: "Angle", Kind: KindFloat, unit: "°", Default: 90, Min: -360, Max: 360, Usual: Range{-180, 180}, Step: 1, Doc: "degrees clockwise"},
		{Name: "expand", Label: "Show the whole image", Kind: KindBool, Doc: "enlarge the result so that it shows the whole image"},
		valueParam,
	},
	fills: func(a Args) bool { return math.Mod(a.Float("angle"), 90) != 0 },
	notice: func(a Args, _ operand) surprise {
		const straightening = 15 // degrees up to which people want the same frame
		angle := a.Float("angle")
		if !a["expand"].omitted || math.Mod(angle, 90) == 0 || math.Abs(angle) <= straightening {
			return surprise{}
		}
		return surprise{Notice: notice.Of("rotate: the corners of the image were cut off; expand=true keeps them")}
	},
	Build: func(a Args, _ int) ([]Op, error) {
		angle := a.Float("angle")
		if quarters := angle / 90; quarters == math.Trunc(quarters) {
			return []Op{moved(func(in Shape) ([]Op, error) {
				switch modulo(int(quarters), 4) {
				case 1:
					return []Op{newTurn(in, true, true, false)}, nil
				case 2:
					return []Op{newTurn(in, false, true, true)}, nil
				case 3:
					return []Op{newTurn(in, true, false, true)}, nil
				}
				return nil, nil
			})}, nil
		}
		return warped(a, false, func(in Shape) (Placement, Shape) { return rotation(in, angle, a.Bool("expand")) }), nil
	},
})

// rotation returns the matrix that turns an image around its middle, as getRotationMatrix2D does,
// and the shape of the result.
func rotation(in Shape, angle float64, expand bool) (Placement, Shape) {
	sin, cos := math.Sincos(-angle * (math.Pi / 180))
	x, y := float64(in.Width-1)/2, float64(in.Height-1)/2
	m := Placement{
		cos, sin, float64((1-cos)*x) - float64(sin*y),
		-sin, cos, float64(sin*x) + float64((1-cos)*y),
	}
	if !expand {
		return m, in
	}
	side := func(along, across int) int {
		const noise = 1e-6 // of a pixel, from rounding
		return int(math.Ceil(float64(float64(along)*math.Abs(cos)) + float64(float64(across)*math.Abs(sin)) - noise))
	}
	out := Shape{side(in.Width, in.Height), side(in.Height, in.Width), in.Channels}
	m[2] += float64(out.Width-in.Width) / 2
	m[5] += float64(out.Height-in.Height) / 2
	return m, out
}
