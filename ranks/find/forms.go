package find

import (
	"math"

	"gonum.org/v1/gonum/floats"

	"halorun/kernels/features"
)

// The forms of an image say which traits of its edges occur together, in each of 4 × 4 overlapping
// regions. This is second-order pooling (Carreira et al., ECCV 2012). It tells kinds apart better than
// VLAD does, and needs no vocabulary.
const (
	patches    = features.Grid - 2 // of 3 × 3 cells, in a row
	traitCount = 31
	pairCount  = traitCount * (traitCount + 1) / 2
	regions    = 4 // in a row
	formCount  = regions * regions * pairCount
)

// waves are the harmonics of a cell's directions that make traits, and how many of a patch's layouts
// each one gets. The gain makes the traits about equally large.
var waves = [...]struct {
	harmonic, layouts int
	phase, gain       float64
}{{0, 6, 0, 0.6}, {1, 3, 0, 0.9}, {1, 3, 0.25, 0.9}, {2, 6, 0, 1.1}, {2, 6, 0.25, 1.2}, {4, 3, 0, 1.6}, {4, 3, 0.25, 1.8}}

// layouts are weights for the cells of a patch: the mean, two slopes, a saddle and two ridges.
var layouts = [...][9]float64{
	{.24, .24, .24, .24, .24, .24, .24, .24, .24},
	{-.41, 0, .41, -.41, 0, .41, -.41, 0, .41},
	{-.41, -.41, -.41, 0, 0, 0, .41, .41, .41},
	{.7, 0, -.7, 0, 0, 0, -.7, 0, .7},
	{.35, -.7, .35, .35, -.7, .35, .35, -.7, .35},
	{.35, .35, .35, -.7, -.7, -.7, .35, .35, .35},
}

// cell is the gradients of a cell.
type cell struct {
	sum   float64
	waves [len(waves)]float64
}

type cells [features.Grid][features.Grid]cell

func cellsOf(f *features.Features) *cells {
	var weights [len(waves)][features.Directions]float64
	for i, w := range waves {
		for d := range features.Directions {
			weights[i][d] = w.gain / 16 * math.Cos(2*math.Pi*(float64(w.harmonic*d)/features.Directions-w.phase))
		}
	}
	all := new(cells)
	for y := range all {
		for x := range all[y] {
			roots := floatsOf(f.Gradients[y][x][:])
			all[y][x].sum = floats.Dot(roots, roots) / 256
			for i := range waves {
				all[y][x].waves[i] = floats.Dot(roots, weights[i][:])
			}
		}
	}
	return all
}

// traits describes a patch, whatever its contrast, unless it is nearly flat.
func (c *cells) traits(y, x int) (traits [traitCount]float64) {
	const faint, usual = 9 * 6, 1.15 // a patch's sum that is mostly noise; the usual first trait
	sum, t := 0.0, traits[:0]
	for i := range 9 {
		sum += c[y+i/3][x+i%3].sum
	}
	for w, wave := range waves {
		var v [9]float64
		for i := range v {
			v[i] = c[y+i/3][x+i%3].waves[w]
		}
		for l := range wave.layouts {
			t = append(t, floats.Dot(v[:], layouts[l][:]))
		}
	}
	floats.Scale(1/math.Sqrt(sum+faint), t)
	t[0] -= usual
	floats.Scale(1/math.Sqrt(floats.Dot(t, t)+0.4), t) // near 1, except for patches that say little
	traits[traitCount-1] = 0.16                        // its products are the traits themselves
	return traits
}

// formsOf returns the forms by region, and those of the whole image.
func formsOf(f *features.Features) (forms, whole []float64) {
	var share [patches][regions]float64 // the middle of the image counts most
	for p := range share {
		at := (float64(p)+1.5)/features.Grid - 0.5
		for r := range regions {
			off := at - (float64(r)-(regions-1)/2.0)*0.8/regions
			share[p][r] = math.Exp(-50*off*off - 4*at*at)
		}
	}
	c := cellsOf(f)
	forms, whole = make([]float64, formCount), make([]float64, pairCount)
	pairs, line := make([]float64, pairCount), make([]float64, regions*pairCount)
	for y := range patches {
		clear(line)
		for x := range patches {
			traits, rest := c.traits(y, x), pairs
			for i, trait := range traits {
				rest = rest[len(floats.ScaleTo(rest[:i+1], trait, traits[:i+1])):]
			}
			for r := range regions {
				addShare(line[r*pairCount:], share[x][r], pairs)
			}
		}
		for r := range regions {
			addShare(forms[r*len(line):], share[y][r], line)
		}
	}
	for r := range regions * regions {
		floats.Add(whole, forms[r*pairCount:][:pairCount])
	}
	return damped(forms), damped(whole)
}

// addShare adds a share of v to the first sums, unless it is too small to matter.
func addShare(sums []float64, share float64, v []float64) {
	if share > 0.03 {
		floats.AddScaled(sums[:len(v)], share, v)
	}
}

// damped raises the values to the power of 5/8, so that a repeated pattern does not outweigh the rest.
func damped(v []float64) []float64 {
	for i, x := range v {
		root := math.Sqrt(math.Abs(x))
		v[i] = math.Copysign(root*math.Sqrt(math.Sqrt(root)), x)
	}
	return v
}
