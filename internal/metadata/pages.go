package metadata

import (
	"cmp"
	"fmt"

	"halorun/internal/notice"
)

// Level describes an image or a reduced copy of it. Without strips or tiles, the size of a block is 0.
type Level struct {
	Width       int    `json:"width"`
	Height      int    `json:"height"`
	Tiled       bool   `json:"tiled"`
	BlockWidth  int    `json:"block_width"`
	BlockHeight int    `json:"block_height"`
	Compression string `json:"compression"`
	// Depth and BlockDepth count planes along z. Only the levels of a Zarr with that axis have them.
	Depth      int `json:"depth,omitempty"`
	BlockDepth int `json:"block_depth,omitempty"`
}

// PagesError says that a file has several pages, but no page was chosen.
type PagesError struct {
	Pages  int    // 0 for 1000 or more
	Format string // "" for TIFF
}

func (e *PagesError) Error() string { return e.Words().String() }

func (e *PagesError) Words() notice.Text {
	var among notice.Text
	if e.Pages > 0 {
		among = notice.Textf(" from 1 to %d", e.Pages)
	}
	return notice.Textf("%s; choose one%s with option page=N, or all with option page=all", e.Count(), among)
}

// Count says how many pages there are.
func (e *PagesError) Count() string {
	if e.Pages == 0 {
		return "the TIFF has 1000 pages or more"
	}
	return fmt.Sprintf("the %s has %d pages", cmp.Or(e.Format, "TIFF"), e.Pages)
}
