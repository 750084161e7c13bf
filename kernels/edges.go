package kernels

import (
	"math"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/canny"
	"halorun/kernels/internal/vec"
)

var _ = register(Definition{
	Name: "edges", Order: 2, Label: "Edge detection", Group: groupFilters, Aliases: []string{"ed", "canny"}, Border: BorderReplicate, Global: true, eachBand: true,
	Summary: "find thin edges (Canny)",
	Doc:     "converts colours to grey, then finds edges; weak edges count only if they are connected to a strong one (Canny)",
	Params: []Param{
		{Name: "low", Label: "Weak edges", Kind: KindFloat, level: spanLevel, Default: 100, Min: -1e6, Max: 1e6, Usual: Range{0, 500}, Step: 5, Doc: "gradients above this value are weak edges"},
		{Name: "high", Label: "Strong edges", Kind: KindFloat, level: spanLevel, Default: 200, Min: -1e6, Max: 1e6, Usual: Range{0, 1000}, Step: 5, Doc: "gradients above this value are strong edges"},
		{Name: "l2", Label: "Exact gradients", Kind: KindBool, Default: 0, Doc: "compute gradients as √(dx²+dy²) instead of |dx|+|dy|"},
	},
	Build: func(a Args, channels int) ([]Op, error) {
		return inGray(a, channels, cannyOp{canny.NewDetector(a.Type(), a.Float("low"), a.Float("high"), a.Bool("l2"))}), nil
	},
})

// cannyOp is the Global whose Apply labels pixels, and whose Decision is the hysteresis.
type cannyOp struct{ canny.Detector }

func (c cannyOp) outType(dtype.Type) dtype.Type { return dtype.Uint8 }
func (c cannyOp) OutShape(in Shape) Shape       { return Shape{in.Width, in.Height, 1} }
func (c cannyOp) InRows(out Rows) Rows          { return out.Grow(2) }
func (c cannyOp) beside() int                   { return 2 }
func (c cannyOp) Border() Border                { return BorderReplicate }
func (c cannyOp) keepsRows() int                { return 3 * (2*4 + 4) } // gradients, as magnitudes and directions

// DecisionBytes implements Global.
func (c cannyOp) DecisionBytes(in Shape) int64 {
	return newHysteresis(in.Width, []Rows{{0, in.Height}}).Bytes()
}

// Decide implements Global with a hysteresis.
func (c cannyOp) Decide(in Shape, runs []Rows, room Room) (Decision, error) {
	h := newHysteresis(in.Width, runs)
	if room.holds(h.Bytes()) {
		h.allocate()
		return h, nil
	}
	return newHysteresisFile(in.Width, runs, room)
}

func (c cannyOp) Bind(in Shape) Applier {
	return fastPath{c.NewApplier(vec.Shape(in))}
}

// Reference returns the edges after hysteresis, computed pixel by pixel. It is a single function,
// so that it can be compared with OpenCV's documentation of Canny from top to bottom.
func (c cannyOp) Reference(in Planes) Planes {
	h, w := in[0].Dims()
	at := func(y, x int) float64 { return in[0].At(BorderReplicate.At(y, h), BorderReplicate.At(x, w)) }
	gradient := func(y, x int) (dx, dy float64) { // in float32, which is exact for integers
		var across, down [3]float32
		for i := range 3 {
			across[i] = float32(at(y+i-1, x+1) - at(y+i-1, x-1))
			down[i] = float32(at(y+1, x+i-1) - at(y-1, x+i-1))
		}
		return float64(across[0]+across[2]+float32(2*across[1])) + 0*at(y, x), float64(down[0] + down[2] + float32(2*down[1]))
	}
	magnitude := func(y, x int) float64 {
		if y < 0 || y >= h || x < 0 || x >= w {
			return 0
		}
		return c.Magnitude(gradient(y, x))
	}
	// thin reports whether the gradient is a maximum along its direction, in sectors of 45°.
	thin := func(y, x int, m float64) bool {
		dx, dy := gradient(y, x)
		ax, ay := math.Abs(dx), math.Abs(dy)
		switch {
		case ay*(1<<15) < ax*canny.Tan225:
			return m > magnitude(y, x-1) && m >= magnitude(y, x+1)
		case ay*(1<<15) > ax*(canny.Tan225+1<<16):
			return m > magnitude(y-1, x) && m >= magnitude(y+1, x)
		case (dx < 0) != (dy < 0):
			return m > magnitude(y-1, x+1) && m > magnitude(y+1, x-1)
		default:
			return m > magnitude(y-1, x-1) && m > magnitude(y+1, x+1)
		}
	}
	out := newPlanes(1, h, w)
	candidate := make([]bool, h*w)
	type pixel struct{ y, x int }
	var todo []pixel
	for y := range h {
		for x := range w {
			m := magnitude(y, x)
			if m <= c.Low || !thin(y, x, m) {
				continue
			}
			candidate[y*w+x] = true
			if m > c.High {
				out[0].Set(y, x, 255)
				todo = append(todo, pixel{y, x})
			}
		}
	}
	for len(todo) > 0 {
		p := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		for y := max(0, p.y-1); y < min(h, p.y+2); y++ {
			for x := max(0, p.x-1); x < min(w, p.x+2); x++ {
				if candidate[y*w+x] && out[0].At(y, x) == 0 {
					out[0].Set(y, x, 255)
					todo = append(todo, pixel{y, x})
				}
			}
		}
	}
	return out
}
