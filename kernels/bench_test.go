package kernels

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// BenchmarkStage runs the first stage of a chain as a rank does: 64 rows at a time, from memory.
func BenchmarkStage(b *testing.B) {
	ops := []string{"blur:size=5", "blur:size=101"}
	for _, d := range computed() {
		ops = append(ops, d.Call())
	}
	for _, op := range ops {
		for _, width := range []int{4096, 16384} {
			b.Run(fmt.Sprintf("%s/%d", op, width), func(b *testing.B) {
				const height = 256
				shape := Shape{width, 1 << 16, 3}
				rng := rand.New(rand.NewPCG(1, 2))
				rows := make([][]byte, height)
				for y := range rows {
					rows[y] = make([]byte, shape.RowBytes())
					for x := range rows[y] {
						rows[y][x] = byte(128 + 80*((x/90+y/40)%2) - 40 + rng.IntN(17))
					}
				}
				stages := stagesOf(b, []string{op}, shape)
				p := NewPipeline(stages[0], func(y int, dst [][]byte) error {
					for i := range dst {
						copy(dst[i], rows[(y+i)%height])
					}
					return nil
				})
				const tile = 64
				out := makeRows(Shape{stages[0].Out.Width, tile, stages[0].Out.Channels})
				b.SetBytes(int64(tile * shape.RowBytes()))
				y := 1 << 10
				last := stages[0].Out.Height - tile
				for b.Loop() {
					if err := p.Run(Rows{y, y + tile}, out); err != nil {
						b.Fatal(err)
					}
					y += tile
					if y > last {
						y = 0
					}
				}
				b.ReportMetric(float64(b.N)*tile*float64(width)/1e6/b.Elapsed().Seconds(), "Mpx/s")
			})
		}
	}
}
