package raster

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/scratch"
	"halorun/kernels/dtype"
)

// For every type, any area of a projection is what sorting gives, also through a scratch file.
func TestProjectionEqualsSorting(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for trial := range 180 {
		kind, method := dtype.Type(trial%10), []string{ProjectMax, ProjectMean, ProjectMedian}[trial%3]
		in := Info{Width: 13, Height: 9, Channels: 2, Type: kind, Nodata: []dtype.Nodata{"", "5"}[trial/30%2]}
		p, size := &projection{method: method, out: in, gain: 1}, in.PixelBytes()
		pages, spread := make([][]byte, 2+rng.IntN(30)), 3+rng.IntN(100)
		for n := range pages {
			page := make([]byte, in.Width*in.Height*size)
			for i := range len(page) / kind.Bytes() {
				kind.Set(page, i, float64(4+rng.IntN(spread)))
				if rng.IntN(50) == 0 {
					kind.Set(page, i, math.NaN())
				} else if i%17 == 0 {
					kind.Set(page, i, 5)
				}
			}
			read := func(x, y int, dst [][]byte) error {
				for i, row := range dst {
					copy(row, page[((y+i)*in.Width+x)*size:])
				}
				return nil
			}
			pages[n], p.pages = page, append(p.pages, &Reader{info: in, access: access{chunks: &chunks{read: read}}})
		}
		p.chunks(Options{Scratch: scratch.InMemory})
		p.width, p.height, p.gathered = 1+rng.IntN(14), 1+rng.IntN(10), 1+rng.IntN(2*p.gathered+1)>>rng.IntN(6)
		x, y := rng.IntN(in.Width), rng.IntN(in.Height)
		width := in.Width - x
		got := make([]byte, width*(in.Height-y)*size)
		if err := p.read(x, y, slices.Collect(slices.Chunk(got, width*size))); err != nil {
			t.Fatal(err)
		}
		want := make([]byte, len(got))
		for i := range len(want) / kind.Bytes() {
			var all []float64
			sum := 0.0
			for _, page := range pages {
				if v := kind.At(page, (y+i/(2*width))*2*in.Width+2*x+i%(2*width)); in.Nodata == "" || v != 5 && v == v {
					all, sum = append(all, v), sum+v
				}
			}
			n, v := len(all), 5.0
			slices.Sort(all)
			if sum != sum {
				v = sum
			} else if n > 0 {
				v = map[string]float64{ProjectMax: all[n-1], ProjectMean: sum / float64(n), ProjectMedian: (all[n/2] + all[(n-1)/2]) / 2}[method]
				if kind.Nearest(v) == 5 && in.Nodata != "" {
					v = map[bool]float64{false: 6, true: float64(math.Nextafter32(5, 0))}[kind.IsFloat()]
				}
			}
			kind.Set(want, i, v)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%s of %d pages of %v with nodata %q:\n%v, want\n%v", method, len(pages), kind, in.Nodata, got, want)
		}
	}
}
