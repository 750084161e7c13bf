package stitch

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func someVolume(r *rand.Rand, most int) image {
	return newVolume(1+r.IntN(most), 1+r.IntN(most), 1+r.IntN(most))
}

func (p image) addNoise(r *rand.Rand, density float64, values uint32) {
	for i := range p.pixels {
		if r.Float64() < density {
			p.pixels[i] = 1 + r.Uint32N(values)
		}
	}
}

func TestSmallObjectsAreThoseOfTheWholeVolume(t *testing.T) {
	r := rand.New(rand.NewPCG(10, 10))
	for range 60 {
		in, side, depth := someVolume(r, 24), 1+r.IntN(4), 1+r.IntN(4)
		for object := range uint32(r.IntN(150)) { // of scattered voxels
			x, y, z := r.IntN(in.width), r.IntN(in.height), r.IntN(in.planes())
			in.each(cuboid{box{x, y, x + side, y + side}, z, z + depth}, func(i, _ int) {
				if r.IntN(3) == 0 {
					in.pixels[i] = object
				}
			})
		}
		g := in.cubes([]int{3, 7, 12, 64}[r.IntN(4)], side, []int{1, 3, 11, 64}[r.IntN(4)], depth)
		got, counts := job(t, r, in, g, shuffled)
		if !slices.Equal(got.pixels, in.numbered().pixels) || counts != (Counts{}) {
			t.Fatalf("%+v: other objects, or counts %+v", g, counts)
		}
	}
}

// Sparse voxels are often connected only across an edge or a corner of blocks.
func TestComponentsOfAnySizeAreThoseOfTheWholeVolume(t *testing.T) {
	r := rand.New(rand.NewPCG(11, 11))
	for range 60 {
		in, axes := someVolume(r, 14), 1+r.IntN(3)
		in.addNoise(r, 0.05+0.4*r.Float64(), 1+r.Uint32N(2))
		g := in.cubes(2+r.IntN(10), 1+r.IntN(3), 1+r.IntN(10), 1+r.IntN(3))
		got, counts := job(t, r, in, g, func(b image, _ int) image { return b.components(axes) })
		if !slices.Equal(got.pixels, in.components(axes).pixels) || counts.Disputed != 0 {
			t.Fatalf("%+v: other objects, or counts %+v", g, counts)
		}
	}
}

func TestObjectsEndAtSkippedBlocksAndAtSeamsWithoutHalo(t *testing.T) {
	r := rand.New(rand.NewPCG(12, 12))
	for range 40 {
		in := someVolume(r, 14)
		in.addNoise(r, 0.7, 1)
		g := in.cubes(3+r.IntN(6), r.IntN(2), 1+r.IntN(6), r.IntN(2))
		want, skipped := in.empty(), make([]bool, g.across()*g.down()*g.deep())
		for number := range skipped {
			core, group := g.core(number), uint32(1) // blocks of a group have halos between them
			if g.Halo == 0 {
				group += uint32(number % (g.across() * g.down()))
			}
			if g.HaloZ == 0 {
				group += uint32(core.front) << 16
			}
			// A halo could connect objects through a skipped block, so it is empty.
			skipped[number] = r.IntN(4) == 0
			if skipped[number] {
				in.fillAll(core, 0)
			}
			in.each(core, func(i, _ int) { want.pixels[i] = in.pixels[i] * group })
		}
		got, _ := job(t, r, in, g, func(b image, number int) image {
			if skipped[number] {
				return image{}
			}
			return b.components(1)
		})
		if !slices.Equal(got.pixels, want.components(1).pixels) {
			t.Fatalf("%+v: other objects", g)
		}
	}
}

func TestCountsAlongZ(t *testing.T) {
	in := newVolume(4, 4, 20)
	in.fillAll(cuboid{box{0, 0, 2, 2}, 2, 18}, 1)
	in.fillAll(cuboid{box{2, 2, 4, 4}, 9, 12}, 2)
	got, counts := job(t, rand.New(rand.NewPCG(13, 13)), in, in.cubes(4, 0, 10, 4), func(b image, number int) image {
		if number == 1 {
			b.fillAll(cuboid{box{2, 2, 4, 4}, 0, b.planes()}, 0)
		}
		return b
	})
	in.fillAll(cuboid{box{2, 2, 4, 4}, 10, 12}, 0)
	if !slices.Equal(got.pixels, in.pixels) || counts != (Counts{Large: 1, Disputed: 1}) {
		t.Errorf("%d objects, %+v", slices.Max(got.pixels), counts)
	}
}
