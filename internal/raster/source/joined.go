package source

import (
	"sort"

	"halorun/internal/metadata"
	"halorun/internal/raster/chunkrows"
)

// Joined describes the one tall image that has the rows of all planes of a stack, for a caller to whom their order
// does not matter. Chunks stay whole, so some rows belong to no plane. Narrow planes do not fill their rows.
type Joined struct {
	*StackInfo
	Channel  metadata.Numbers // of each plane, along c
	Channels int
}

// Stacked places the planes of a stack without a Strip below each other. It returns the first row of each and the end,
// and chunk rows that are as high as the highest ones of any plane, so that no chunk is decoded more than twice.
func (j *Joined) Stacked() (tops []int, grid chunkrows.Grid) {
	for _, f := range j.Forms {
		grid.Width = max(grid.Width, f.Info.Width)
		grid.Height = max(grid.Height, min(f.Reading.Chunks.Height, f.Info.Height))
	}
	tops, step := []int{0}, max(1, grid.Height)
	for plane := range j.Count {
		tops = append(tops, tops[plane]+(j.Forms[j.FormOf(plane)].Info.Height+step-1)/step*step)
	}
	if grid.Height == 0 {
		grid.Width = 0
	}
	return tops, grid
}

// Rows returns a function that gives for a row of the image the channel and the width of its plane, or a width of 0.
func (j *Joined) Rows() func(y int) (channel, width int) {
	tops, _ := j.Stacked()
	at := func(number int) (plane, y int) {
		plane = sort.SearchInts(tops, number+1) - 1
		return plane, number - tops[plane]
	}
	if n := j.Numbering(); n != nil {
		at = n.At
	}
	return func(number int) (channel, width int) {
		plane, y := at(number)
		in := &j.Forms[j.FormOf(plane)].Info
		if y >= in.Height {
			return 0, 0
		}
		return j.Channel[plane], in.Width
	}
}
