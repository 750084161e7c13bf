package view

import (
	"fmt"
	"slices"
	"sort"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
)

// mostJoinedBands leaves a histogram of a few bins for each sample that package stats searches.
const mostJoinedBands = 1 << 14

// Join returns all planes of the stack as one tall plane, whose header has a source.Joined. channel
// gives the position of each plane along c. Unless there is an error, the result owns first, the
// source of the first plane.
func (s Stack) Join(first source.Source, channel metadata.Numbers) (source.Source, error) {
	h := new(*first.Describe())
	var cost source.Chunks // without a Strip
	for _, f := range s.Forms {
		pages := fmt.Sprintf("pages %d and %d", s.Page(0), s.Page(f.Plane))
		if f.Info.Type != h.Type || f.Info.Channels != h.Channels {
			return nil, notice.Errorf("%s differ in type or bands (%d of %v, %d of %v); choose pages that are alike with option page=N or option page=N-M",
				pages, h.Channels, h.Type, f.Info.Channels, f.Info.Type)
		}
		if f.Info.Nodata != h.Nodata {
			return nil, notice.Errorf("%s differ in nodata; name one value with option nodata=V", pages)
		}
		h.Width = max(h.Width, f.Info.Width)
		cost.Work, cost.FromTop = max(cost.Work, f.Reading.Least), cost.FromTop || !f.Reading.Direct
	}
	j := &source.Joined{StackInfo: s.StackInfo, Channel: channel}
	j.Channels = slices.Max(j.Channel) + 1
	if j.Channels*h.Channels > mostJoinedBands {
		return nil, notice.Errorf("its channels have more than %d bands together; choose one page with option page=N", mostJoinedBands)
	}
	h.Stack, h.Joined = nil, j
	h.Full = [2]int{}
	h.Meta, h.Stripped = metadata.Metadata{}, metadata.StripNothing
	t := &tall{s, s.Numbering(), newRecent(keptOpen, s.Plane)}
	var d *source.Decoder
	if t.Numbering != nil {
		d = t.decoder(h)
	} else {
		d = t.stacked(h, cost)
	}
	d.Cost.Packed = s.Forms[0].Reading.Packed
	return source.OnClose(overSource(d, first), t.planes.close), nil
}

// stacked returns the joined planes of a stack without a Strip.
func (t *tall) stacked(h *source.Header, cost source.Chunks) *source.Decoder {
	tops, grid := h.Joined.Stacked()
	h.Height, cost.Grid = tops[t.Count], grid
	return h.Decoder(cost, func(b source.Box) (err error) {
		for plane := sort.SearchInts(tops, b.Min.Y+1) - 1; err == nil && tops[plane] < b.Max.Y; plane++ {
			err = t.readPlane(plane, tops[plane], b)
		}
		return err
	})
}
