package kernels_test

import (
	"fmt"
	"testing"

	"halorun/kernels"
)

// Each pixel has 10 degrees, and its sample is its longitude in tens, from 0 to 35.
func TestLongitudesWrap(t *testing.T) {
	for _, c := range []struct{ west, width, from, to, first, columns, notices int }{
		{0, 36, -1, 3, -1, 4, 0}, {0, 36, -4, -1, -4, 3, 0}, {-18, 36, 17, 19, 17, 2, 0}, {0, 36, -18, 19, -18, 36, 0},
		{-18, 37, 17, 21, 17, 4, 0}, {-18, 36, -20, 20, -18, 36, 0}, {0, 36, 2, 5, 2, 3, 0}, {0, 36, -1, 0, -1, 1, 0},
		{20, 10, -18, -10, -16, 6, 0}, {0, 35, -3, 2, 0, 2, 1}, {0, 10, -3, 2, 0, 2, 0},
	} {
		world := kernels.World{Width: c.width, Height: 1, Degrees: true, Map: kernels.Placement{10, 0, float64(10 * c.west), 0, -10, 10}}
		a, err := kernels.MustParse(fmt.Sprintf("crop:bbox=%d 0 %d 10", 10*c.from, 10*c.to)).Adapt(kernels.Canvas{Colours: 1, World: world})
		if err != nil {
			t.Fatal(c, err)
		}
		tens := func(first, n int) (row []byte) {
			for x := range n {
				row = append(row, byte((first+x+36)%36))
			}
			return row
		}
		stages, _ := a.Chain.Stages(kernels.Shape{Width: c.width, Height: 1, Channels: 1})
		row := make([]byte, stages[0].Out.Width)
		err = kernels.NewPipeline(stages[0], func(_ int, dst [][]byte) error {
			copy(dst[0], tens(c.west, c.width))
			return nil
		}).Run(kernels.Rows{Hi: 1}, [][]byte{row})
		if err != nil || string(row) != string(tens(c.first, c.columns)) || a.Result.World.Map[2] != float64(10*c.first) {
			t.Errorf("%v: %v at %v, %v", c, row, a.Result.World.Map, err)
		}
		if len(a.Notices) != c.notices || a.Wrapped != (c.first < c.west || c.first+c.columns > c.west+c.width) {
			t.Errorf("%v: %+v, %q", c, a.Adaptation, a.Notices)
		}
	}
}
