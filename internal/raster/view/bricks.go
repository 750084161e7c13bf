package view

import (
	"cmp"
	"context"
	"fmt"
	"image"
	"sync/atomic"

	"halorun/internal/lru"
	"halorun/internal/raster/source"
	"halorun/internal/scratch"
	"halorun/kernels/dtype"
)

// Bricks keeps what was decoded of an image, so that planes in any direction decode each chunk
// once. A volume is decoded in cells of whole chunks, when they are first needed. Each cell is cut
// into bricks, whose voxels follow each other. It is safe for concurrent use.
type Bricks struct {
	// Reserve returns a part of a scratch file, for the cells that exceed the memory.
	Reserve func(bytes int64, create scratch.Maker) (*scratch.File, int64, error)

	cells    lru.Cache[cellOfVolume, brickedCell]
	inMemory atomic.Int64
	unused   lru.Cache[string, dtype.Nodata] // by samples
}

type cellOfVolume struct {
	samples string
	volume  int // its first plane
	box     voxelBox
	brick   [3]int
}

type brickedCell struct {
	memory []byte // nil if it is in the file
	file   *scratch.File
	at     int64
}

// volumeCellBytes is the usual size of a cell.
const volumeCellBytes = 4 << 20

// volume reads the planes along z of one time and channel.
type volume struct {
	*Bricks
	from    source.Planes
	planes  []int
	request source.Request
	stored  *source.Header // of one of its planes
	samples string         // differs if the request gives other samples
	all     voxelBox
	cell    [3]int
	brick   [3]int
	counter source.Counter
}

// divide chooses the cells for some chunks, and bricks that are thin along an axis.
func (v *volume) divide(c source.Chunks, thin int) {
	h := v.stored
	v.samples = fmt.Sprint(h.Shape(), h.Step.Picked, h.Step.Gain, h.Step.Offset, h.Nodata)
	v.all.hi = [3]int{h.Width, h.Height, len(v.planes)}
	v.brick = [3]int{128, 32, 32}
	v.brick[thin] = 8

	width, height := min(cmp.Or(c.Width, h.Width), h.Width), min(cmp.Or(c.Height, 1), h.Height)
	if c.FromTop {
		width, height = h.Width, h.Height
	}
	voxels := volumeCellBytes / h.PixelBytes()
	depth := max(v.inLayer(v.planes), min(v.brick[2], voxels/width/height))
	depth -= depth % v.inLayer(v.planes)
	width = min(h.Width, width*max(1, voxels/depth/width/height))
	height = min(h.Height, height*max(1, voxels/depth/width/height))
	v.cell = [3]int{width, height, depth}
}

// inLayer returns how many of some planes share the chunks of the first.
func (v *volume) inLayer(planes []int) int {
	layer, n := v.from.Arranged().Layer, 1
	for layer != nil && !v.stored.Altered && n < len(planes) && layer[planes[n]] == layer[planes[0]] {
		n++
	}
	return n
}

// memory returns the most bytes of the cells that stay out of the scratch file.
func (v *volume) memory() int64 { return min(v.stored.Budget.Memory/4, 512<<20) }

// decode returns the voxels of a box, in borrowed memory.
func (v *volume) decode(box voxelBox) (voxels []byte, err error) {
	area, size := image.Rect(box.lo[0], box.lo[1], box.hi[0], box.hi[1]), v.stored.PixelBytes()
	voxels = source.Borrow(box.count() * size)
	for z := box.lo[2]; z < box.hi[2] && err == nil; {
		planes := v.planes[z:][:v.inLayer(v.planes[z:box.hi[2]])]
		into := source.Box{Rectangle: area, PixelBytes: size}
		for range planes {
			at := box.index(area.Min.X, area.Min.Y, z) * size
			into.Planes = append(into.Planes, source.BoxIn(voxels[at:], area, size).Rows())
			z++
		}
		err = cmp.Or(v.stored.File.Cancelled(), v.readPlanes(planes, into))
	}
	return voxels, err
}

func (v *volume) readPlanes(planes []int, into source.Box) (err error) {
	var s source.Source
	if len(planes) > 1 {
		s, err = v.from.(source.Layers).OpenLayer(planes, v.request)
	} else if s, err = v.from.Open(planes[0], v.request); err == nil {
		s = Upright(s)
	}
	if err != nil {
		return err
	}
	defer s.Close()
	if shape := s.Describe().Shape(); shape != v.stored.Shape() {
		return fmt.Errorf("the planes of a volume differ: page %d has %s instead of %s", planes[0]+1, shape, v.stored.Shape())
	}
	err = source.Checked(s, "").Read(into)
	v.counter.Add(s.Tally())
	return err
}

// brickAt returns how many voxels of a cell precede one of its bricks.
func brickAt(cell, brick voxelBox) int {
	c, b := cell.size(), brick.size()
	return (brick.lo[2]-cell.lo[2])*c[0]*c[1] + (brick.lo[1]-cell.lo[1])*c[0]*b[2] + (brick.lo[0]-cell.lo[0])*b[1]*b[2]
}

// load returns a cell, which it decodes the first time.
func (v *volume) load(cell voxelBox) (brickedCell, error) {
	return v.cells.Get(context.Background(), cellOfVolume{v.samples, v.planes[0], cell, v.brick}, 0, func() (kept brickedCell, _ int64, _ error) {
		voxels, err := v.decode(cell)
		defer source.Recycle(voxels)
		if err != nil {
			return kept, 0, err
		}
		bricks, size := source.Borrow(len(voxels)), v.stored.PixelBytes()
		for _, brick := range cell.parts(v.brick, cell) {
			copyVoxels(bricks[brickAt(cell, brick)*size:], brick, voxels, cell, size)
		}
		if v.inMemory.Add(int64(cap(bricks))) <= v.memory() {
			return brickedCell{memory: bricks}, 0, nil
		}

		defer source.Recycle(bricks)
		if kept.file, kept.at, err = v.Reserve(int64(len(bricks)), v.stored.Budget.Scratch); err == nil {
			_, err = kept.file.WriteAt(bricks, kept.at)
		}
		return kept, 0, err
	})
}

// gather fills the voxels of a box, but skips the cells and bricks that are not needed.
func (v *volume) gather(voxels []byte, box voxelBox, needed func(voxelBox) bool) error {
	size := v.stored.PixelBytes()
	buffer := source.Borrow(voxelBox{hi: v.brick}.intersect(voxelBox{hi: v.cell}).count() * size)
	defer source.Recycle(buffer)
	for _, cell := range v.all.parts(v.cell, box) {
		if !needed(cell.intersect(box)) {
			continue
		}
		kept, err := v.load(cell)
		if err != nil {
			return err
		}
		for _, brick := range cell.parts(v.brick, cell.intersect(box)) {
			part := brick.intersect(box)
			if !needed(part) {
				continue
			}
			at := (brickAt(cell, brick) + brick.index(brick.lo[0], brick.lo[1], part.lo[2])) * size
			brick.lo[2], brick.hi[2] = part.lo[2], part.hi[2]
			planes := buffer[:brick.count()*size]
			if kept.memory != nil {
				planes = kept.memory[at:]
			} else if _, err := kept.file.ReadAt(planes, kept.at+int64(at)); err != nil {
				return err
			}
			copyVoxels(voxels, box, planes, brick, size)
		}
	}
	return nil
}

// copyVoxels copies the voxels that two boxes share.
func copyVoxels(dst []byte, to voxelBox, src []byte, from voxelBox, voxelBytes int) {
	both := to.intersect(from)
	x, top := both.lo[0], both.lo[1]
	bytes, toRow, fromRow := both.size()[0]*voxelBytes, to.size()[0]*voxelBytes, from.size()[0]*voxelBytes
	for z := both.lo[2]; z < both.hi[2]; z++ {
		dst, src := dst[to.index(x, top, z)*voxelBytes:], src[from.index(x, top, z)*voxelBytes:]
		for y := range both.hi[1] - top {
			copy(dst[y*toRow:], src[y*fromRow:][:bytes])
		}
	}
}
