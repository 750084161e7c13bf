package kernels

import (
	"math"

	"halorun/kernels/dtype"
)

// weights returns the weights of the four pixels around the origin in 1024ths: both upper ones, then
// both lower ones.
func (o origin) weights() [4]int {
	return [4]int{(32 - o.right) * (32 - o.down), o.right * (32 - o.down), (32 - o.right) * o.down, o.right * o.down}
}

// nearest returns which of the four pixels the origin lies on.
func (o origin) nearest() int { return o.right/16 + o.down/16*2 }

// warpWeights has the weights of each origin as shares, by its distances downwards and to the right.
var warpWeights = func() (all [32][32][4]float32) {
	for i := range 32 * 32 {
		for j, w := range (origin{right: i % 32, down: i / 32}).weights() {
			all[i/32][i%32][j] = float32(w) / 1024
		}
	}
	return all
}()

// weighedMean corrects the mean of four pixels that have alpha or missing samples, by the rules of
// layered. A warp reads areas instead of rows, so it cannot have layers.
type weighedMean[T sample] struct {
	extent[T]
	gap          dtype.Gap[T]
	alpha, holes bool
}

// newWeighedMean returns nil if all samples have the same weight.
func newWeighedMean[T sample](p Pixel) *weighedMean[T] {
	gap, holes := dtype.GapOf[T](p.Nodata)
	if !holes && !p.Alpha {
		return nil
	}
	return &weighedMean[T]{extentOf[T](), gap, p.Alpha, holes}
}

// touches reports whether a mean or one of its samples has the value for nodata. If one of these is NaN, so
// is the mean.
func (m *weighedMean[T]) touches(mean, upper, lower []T) bool {
	for i, v := range upper {
		if u := mean[i/2]; v == m.gap.Value || lower[i] == m.gap.Value || u == m.gap.Value || u != u {
			return true
		}
	}
	return false
}

func (m *weighedMean[T]) correct(mean, upper, lower []T, o origin) {
	n, opaque := len(mean), true
	alphas := [4]T{m.white, m.white, m.white, m.white}
	if m.alpha {
		alphas = [4]T{upper[n-1], upper[2*n-1], lower[n-1], lower[2*n-1]}
		mean, opaque = mean[:n-1], alphas == [4]T{m.white, m.white, m.white, m.white}
	}
	if opaque && !m.holes {
		return
	}
	for c := range mean {
		samples := [4]T{upper[c], upper[n+c], lower[c], lower[n+c]}
		complete := !m.holes || !(m.gap.Is(samples[0]) || m.gap.Is(samples[1]) || m.gap.Is(samples[2]) || m.gap.Is(samples[3]))
		if !complete && m.gap.Is(samples[o.nearest()]) {
			mean[c] = m.gap.Value
			continue
		}
		if !complete || !opaque {
			sum, weight := 0.0, 0.0
			for j, w := range o.weights() {
				if w := float64(w) * float64(m.weight(alphas[j])); w != 0 && (complete || !m.gap.Is(samples[j])) {
					sum, weight = sum+float64(w*float64(samples[j])), weight+w
				}
			}
			if weight > 0 {
				mean[c] = m.nearest(sum / weight)
			} else if !complete { // all are transparent: their colours do not matter, but stay
				mean[c] = samples[o.nearest()]
			}
		}
		if m.holes {
			mean[c] = m.gap.Valid(mean[c])
		}
	}
}

// Reference implements Op.
func (w *warp) Reference(in Planes) Planes {
	t := w.kind.Type
	missing, holes := w.kind.Nodata.In(t)
	isMissing := func(v float64) bool { return holes && (v == missing || v != v) }
	out := newPlanes(len(in), w.out.Height, w.out.Width)
	for c, plane := range out {
		plane.Apply(func(y, x int, _ float64) float64 {
			o := w.origin(x, y)
			at := func(c, j int) float64 {
				if x, y := o.x+j%2, o.y+j/2; x >= 0 && y >= 0 && x < w.in.Width && y < w.in.Height {
					return in[c].At(y, x)
				}
				return t.At(w.pixel, c)
			}
			if w.picks || o.x < -1 || o.y < -1 || o.x >= w.in.Width || o.y >= w.in.Height {
				return at(c, o.nearest())
			}
			plain, sum, weight, even, complete := float32(0), 0.0, 0.0, true, true
			for j, share := range o.weights() {
				v, alpha := at(c, j), t.White()
				plain += float32(float32(v) * (float32(share) / 1024))
				if w.kind.Alpha {
					alpha = at(len(in)-1, j)
				}
				even, complete = even && alpha == t.White(), complete && !isMissing(v)
				if alpha = float64(share) * alpha; alpha > 0 && !isMissing(v) {
					sum, weight = sum+float64(alpha*v), weight+alpha
				}
			}
			v := t.Nearest(float64(plain))
			if t == dtype.Uint8 {
				v = math.Floor(float64(plain) + 0.5)
			}
			switch {
			case w.kind.Alpha && c == len(in)-1:
				return v
			case isMissing(at(c, o.nearest())):
				return missing
			case even && complete:
			case weight > 0 && t.IsFloat():
				v = t.Nearest(sum / weight)
			case weight > 0:
				v = math.Floor(sum/weight + 0.5)
			case !complete:
				v = at(c, o.nearest())
			}
			if holes {
				sample := aligned(t.Bytes())
				gapsOf(w.kind, w.in).put(sample, 0, v)
				return t.At(sample, 0)
			}
			return v
		}, plane)
	}
	return out
}
