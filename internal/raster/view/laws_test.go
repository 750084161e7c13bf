package view

import (
	"fmt"
	"image"
	"math/rand/v2"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/raster/source/sourcetest"
	"halorun/internal/samples"
	"halorun/internal/scratch"
	"halorun/kernels"
	"halorun/kernels/dtype"
	methods "halorun/kernels/projection"
)

// overCube is a view whose tally counts the chunks that its cube has decoded.
type overCube struct {
	source.Source
	cube *cube
}

func (v overCube) Tally() source.Tally { return source.Tally{Decoded: v.cube.chunks.Load()} }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// noise returns the same two times of six planes for each call. Its layers have the given extent.
func noise(deepT, deepZ int) *cube {
	c := newCube(source.Info{Image: metadata.Image{Width: 37, Height: 23, Channels: 1, Type: dtype.Uint16, Nodata: "5"}}, 2, 6, deepT, deepZ)
	random := rand.NewChaCha8([32]byte{})
	for _, plane := range c.planes {
		_, _ = random.Read(plane)
	}
	return c
}

// Each view obeys the laws of sources, and decodes each chunk under it once.
func TestLaws(t *testing.T) {
	o := source.Request{Depth: samples.Keep, Limits: source.Limits{Scratch: scratch.InMemory}}
	plane := func(c *cube, n int) source.Source { return must(c.Open(n, o)) }
	layer := func(from source.Planes, planes ...int) source.Source {
		return must(from.(source.Layers).OpenLayer(planes, o))
	}
	// A view has some planes, and needs so many planes or layers of a cube whose layers have two times of three planes.
	check := func(name string, planes, needs int, open func(*cube) source.Source) {
		t.Run(name, func(t *testing.T) {
			var cubes []*cube
			sourcetest.Laws(t, planes, func() source.Source {
				c := noise(2, 3)
				cubes = append(cubes, c)
				return overCube{open(c), c}
			})
			const chunks = 10 * 12
			if got := cubes[0].chunks.Load(); got != int64(needs*chunks) {
				t.Errorf("%d chunks were decoded instead of %d", got, needs*chunks)
			}
		})
	}
	for orientation := 2; orientation <= 8; orientation++ {
		check(fmt.Sprint("orientation ", orientation), 1, 1, func(c *cube) source.Source {
			s := plane(c, 0)
			s.Describe().Orientation = orientation
			return Upright(s)
		})
	}
	for _, method := range methods.Names() {
		needs := 2
		if method == methods.First { // its first layer has all samples
			needs = 1
		}
		check(method, 2, needs, func(c *cube) source.Source { return layer(must(Project(c, method, "z")), 0, 1) })
	}
	for _, filter := range []string{FilterNearest, FilterLinear, FilterArea} {
		for _, size := range []image.Point{{37, 23}, {555, 345}, {24, 15}} {
			check(fmt.Sprint(filter, size), 1, 1, func(c *cube) source.Source {
				a := Alignment{Filter: filter, Budget: o.Budget(), Open: func(int) (source.Source, error) { return c.Open(0, o) }}
				return must(a.Onto(Grid{Width: size.X, Height: size.Y}))
			})
		}
	}
	check("pages", 2, 1, func(c *cube) source.Source {
		pages, _, _ := Pages(c, 2, 5, Times{})
		return layer(pages, 2, 3)
	})
	check("series", 1, 1, func(c *cube) source.Source {
		c.Series = []metadata.Series{{Planes: metadata.AlongZ(1), Of: []int{0}}, {Planes: metadata.AlongZ(2), Of: []int{3, 4}}}
		return must(must(Series(c, 1)).Open(1, o))
	})
	check("channels", 1, 6, func(c *cube) source.Source {
		c.Layer = nil
		for i, at := range c.Series[0].Places {
			c.Series[0].Places[i] = metadata.Place{T: at.T, C: at.Z}
		}
		return must(ChannelsAsBands(c, nil, nil).Open(1, o))
	})
	check("sRGB", 1, 1, func(c *cube) source.Source {
		c.in.Type, c.in.Nodata = dtype.Uint8, ""
		c.in.Meta.Colours = []metadata.Chunk{{Kind: "gAMA", Data: []byte{0, 1, 0, 0}}}
		return must(SRGB(plane(c, 0))).(*inSRGB)
	})
	check("mask", 1, 1, func(c *cube) source.Source { return Mask(plane(c, 0)) })
	check("partners", 1, 3, func(c *cube) source.Source {
		return WithPartners(plane(c, 0), []string{"a", "b"}, []source.Source{plane(c, 1), plane(c, 2)})
	})
	check("layers with partners", 3, 3, func(c *cube) source.Source {
		own := layer(c, 0, 1, 2)
		partner := must(Concat([][]int{{2}, {3, 4}}, func(planes []int) (source.Source, error) { return c.OpenLayer(planes, o) }))
		return Interleave([]source.Source{own, partner}, kernels.Partners{{Pixel: kernels.Pixel{Type: dtype.Uint16}, Bands: 1}}, own.Chunks().Grid)
	})
	stack := func(c *cube, strip *source.Strip) Stack {
		return Stack{
			StackInfo: &source.StackInfo{Arrangement: c.Arranged(), Forms: []source.Form{{Info: c.in, Reading: source.ReadingOf(plane(c, 0)), Strip: strip}}},
			Plane:     func(n int) (source.Source, error) { return c.Open(n, o) },
			Layer:     func(planes []int) (source.Source, error) { return c.OpenLayer(planes, o) },
		}
	}
	check("tall", 1, 2, func(c *cube) source.Source {
		s := stack(c, &source.Strip{Grid: chunkrows.Grid{Width: 4, Height: 2}, Depth: 6, Down: 12})
		return s.Tall(s.Numbering())
	})
	check("joined", 1, 12, func(c *cube) source.Source { return must(stack(c, nil).Join(plane(c, 0), ChannelsOf(c))) })
}
