package pyramid

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"halorun/kernels/dtype"
)

// A voxel is the average, the mode or the middle one of all that it covers, rounded once.
func TestVoxelsEqualTheirDefinition(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		s := Samples{Type: []dtype.Type{dtype.Uint8, dtype.Uint16, dtype.Float32, dtype.Uint32}[rng.IntN(4)], Channels: 1 + rng.IntN(2)}
		s.Alpha, s.Nodata = s.Channels == 2 && rng.IntN(2) == 0, []dtype.Nodata{"", "0"}[rng.IntN(2)]
		filter, from, depth := []Filter{Average, Average, Mode, Nearest}[rng.IntN(4)], Size{2 + rng.IntN(40), 2 + rng.IntN(4)}, 2+rng.IntN(4)
		l := Layout{Levels: []Size{from, {from.Width / 2, from.Height / 2}}, Depths: []int{depth, depth / 2}}
		z, y := rng.IntN(depth/2), rng.IntN(from.Height/2)
		planes, rows := l.SourcePlanes(1, Span{Lo: z, Hi: z + 1}), Down.Sources(Span{Lo: y, Hi: y + 1}, from.Height)
		src := slices.Collect(slices.Chunk(make([]byte, planes.Len()*rows.Len()*from.Width*s.PixelBytes()), from.Width*s.PixelBytes()))
		for _, row := range src {
			for i := range from.Width * s.Channels {
				s.Type.Set(row, i, float64(rng.IntN(4)*83))
			}
		}
		got := make([]byte, from.Width/2*s.PixelBytes())
		l.ReducerOf(s, filter, 0, Span{Lo: 0, Hi: l.Levels[1].Width}).RowOfPlane(got, z, y, src)
		for x := range from.Width / 2 {
			var sum, total float64
			counts, columns := make(map[float64]int), Down.Sources(Span{Lo: x, Hi: x + 1}, from.Width)
			for j, row := range src {
				for i := columns.Lo; i < columns.Hi; i++ {
					v := s.Type.At(row, i*s.Channels)
					w := float64(covered(Down, depth, z, planes.Lo+j/rows.Len()) * covered(Down, from.Height, y, rows.Lo+j%rows.Len()) * covered(Down, from.Width, x, i))
					if s.Alpha {
						w *= s.Type.At(row, i*s.Channels+1)
					}
					if w > 0 && (v != 0 || s.Nodata == "") {
						sum, total, counts[v] = sum+w*v, total+w, counts[v]+1
					}
				}
			}
			v, right := s.Type.At(got, x*s.Channels), true
			switch {
			case filter == Nearest:
				right = v == s.Type.At(src[planes.Len()/3*rows.Len()+rows.Len()/3], (columns.Lo+columns.Len()/3)*s.Channels)
			case total == 0:
				right = v == 0 || v != v
			case filter == Mode:
				for _, n := range counts {
					right = right && counts[v] >= n
				}
			case s.Type.IsFloat():
				right = math.Abs(v-sum/total) < 1e-4
			default:
				right = v == math.Floor(sum/total+0.5)
			}
			if !right {
				t.Fatalf("%+v, %s of %v × %d: voxel (%d, %d, %d) is %v, from %v with the average %v", s, filter, from, depth, z, y, x, v, counts, sum/total)
			}
		}
	})
}
