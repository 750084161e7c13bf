package raster

import (
	"fmt"
	"slices"
	"sort"

	"halorun/internal/codec/metadata"
	"halorun/internal/raster/chunkrows"
)

// Joined describes the one tall picture that has the rows of all planes of a stack, for a caller to whom their order
// does not matter. Chunks stay whole, so some rows belong to no plane. Narrow planes do not fill their rows.
type Joined struct {
	*StackInfo
	Channel  metadata.Numbers // of each plane, along c
	Channels int
}

// mostJoinedBands leaves a histogram of a few bins for each sample that package stats searches.
const mostJoinedBands = 1 << 14

// joinedRows numbers the rows of a Joined as its Strip does, and otherwise plane by plane.
type joinedRows struct {
	*StackInfo
	strip *Numbering     // may be nil
	grid  chunkrows.Grid // of the tall picture
	tops  []int          // without a strip: the first number of each plane, and the end
}

func (j *Joined) numbers() *joinedRows {
	n := &joinedRows{StackInfo: j.StackInfo, strip: j.Numbering(), tops: []int{0}}
	if n.strip != nil {
		n.grid = n.strip.Tall()
		return n
	}
	// A chunk row is as high as the highest one of any plane, so no chunk is decoded more than twice.
	for _, f := range j.Forms {
		n.grid.Width = max(n.grid.Width, f.Info.Width)
		n.grid.Height = max(n.grid.Height, min(f.Reading.Chunks.Height, f.Info.Height))
	}
	step := max(1, n.grid.Height)
	for plane := range j.Count {
		n.tops = append(n.tops, n.tops[plane]+(n.info(plane).Height+step-1)/step*step)
	}
	if n.grid.Height == 0 {
		n.grid.Width = 0
	}
	return n
}

func (n *joinedRows) info(plane int) *Info { return &n.Forms[n.FormOf(plane)].Info }

func (n *joinedRows) height() int {
	switch s := n.strip; {
	case s == nil:
		return n.tops[n.Count]
	case s.layers == nil:
		return n.Count * s.Down * s.Height
	default:
		return len(s.layers) * s.Down * s.Depth * s.Height
	}
}

// at returns the row of a plane that a number stands for. It is beyond the plane's height if the number is unused.
func (n *joinedRows) at(number int) (plane, y int) {
	s := n.strip
	if s == nil {
		plane = sort.SearchInts(n.tops, number+1) - 1
		return plane, number - n.tops[plane]
	}
	chunkRow, place := number/s.Height/s.Depth, number/s.Height%s.Depth
	layer, y := chunkRow/s.Down, chunkRow%s.Down*s.Height+number%s.Height
	switch {
	case s.layers == nil:
		return layer, y
	case place < len(s.layers[layer]):
		return s.layers[layer][place], y
	}
	return 0, s.Down * s.Height
}

// Rows returns a function that gives for a row of the picture the channel and the width of its plane, or a width of 0.
func (j *Joined) Rows() func(y int) (channel, width int) {
	n := j.numbers()
	return func(number int) (channel, width int) {
		plane, y := n.at(number)
		if y >= n.info(plane).Height {
			return 0, 0
		}
		return j.Channel[plane], n.info(plane).Width
	}
}

// join returns the Reader of the Joined for the stack whose first plane r reads.
func (r *Reader) join() (*Reader, error) {
	s, info, direct := r.stack, r.info, true
	for _, f := range s.Forms {
		pages := fmt.Sprintf("pages %d and %d", s.Page(0), s.Page(f.Plane))
		if f.Info.Type != info.Type || f.Info.Channels != info.Channels {
			return nil, fmt.Errorf("%s differ in type or bands (%d of %v, %d of %v); choose pages that are alike with option page=N or option page=N-M",
				pages, info.Channels, info.Type, f.Info.Channels, f.Info.Type)
		}
		if f.Info.Nodata != info.Nodata {
			return nil, fmt.Errorf("%s differ in nodata; name one value with option nodata=V", pages)
		}
		info.Width, direct = max(info.Width, f.Info.Width), direct && f.Reading.Direct
	}
	j := &Joined{StackInfo: s.StackInfo, Channel: channelsOf(s.source)}
	j.Channels = slices.Max(j.Channel) + 1
	if j.Channels*info.Channels > mostJoinedBands {
		return nil, fmt.Errorf("its channels have more than %d bands together; choose one page with option page=N", mostJoinedBands)
	}
	n := j.numbers()
	t := &tall{Stack: s, Numbering: n.strip, info: s.Forms[0].Info}
	b := &chunks{Grid: n.grid, packed: s.Forms[0].Reading.Packed, inOrder: !direct && n.strip == nil}
	if n.strip != nil {
		b.read, b.work = t.read, n.strip.Work
		if s.prefetches {
			b.prefetch = t.prefetch
		}
	} else {
		s.options.byPlane = true
		b.read = func(x, y int, dst [][]byte) error { return n.read(t, y, dst) }
		for _, f := range s.Forms {
			b.work = max(b.work, f.Reading.Least)
		}
	}
	info.Stack, info.Joined, info.Height, info.Full, info.Meta = nil, j, n.height(), [2]int{}, metadata.Metadata{}
	h := &header{Info: info}
	h.setChunks(b)
	return &Reader{
		name: r.name, file: r.file, root: r, manyFiles: r.manyFiles, size: r.size, info: info, access: h.access, budget: r.budget, memory: h.takes,
		damage: r.Damage, decoded: r.Decoded, close: t.close,
	}, nil
}

// read reads whole rows of a stack without a Strip.
func (n *joinedRows) read(t *tall, number int, dst [][]byte) error {
	for len(dst) > 0 {
		plane, y := n.at(number)
		in, count := n.info(plane), min(len(dst), n.tops[plane+1]-number)
		var rows [][]byte
		for _, row := range dst[:max(0, min(count, in.Height-y))] {
			rows = append(rows, row[:in.Width*in.PixelBytes()])
		}
		if err := t.with(plane, func(r *Reader) error { return r.ReadRows(y, rows) }); err != nil {
			return err
		}
		number, dst = number+count, dst[count:]
	}
	return nil
}

// channelsOf returns where each plane lies along c. A range of pages keeps the channels of the whole stack.
func channelsOf(source planeSource) metadata.Numbers {
	channels := make(metadata.Numbers, source.arrangement().Count)
	if part, ok := source.(*subset); ok {
		all := channelsOf(part.source)
		for i, plane := range part.planes {
			channels[i] = all[plane]
		}
		return channels
	}
	for _, series := range source.arrangement().Series {
		for i, at := range series.Places {
			channels[series.Plane(i)] = at.C
		}
	}
	return channels
}
