package kernels

import (
	"iter"

	"halorun/internal/rowbuf"
)

// This file has what filters along z share.

// sizeZParam is the parameter of filters whose windows have no weights.
func sizeZParam(most float64) Param {
	return Param{
		Name: "size-z", Label: "Planes", Kind: KindInt, Default: 1, Min: 1, Max: most, Odd: true, Usual: Range{1, 9}, Step: 2, optional: true,
		Doc: "planes of the window along z; 1 takes each plane by itself",
	}
}

func hasSizeZ(a Args) bool { return a.Int("size-z") != 1 }

// reachZ has the methods of a Volumetric that reads so many planes on each side.
type reachZ int

func (r reachZ) OutPlanes(planes int) (int, error) { return planes, nil }
func (r reachZ) InPlanes(z, _ int) Rows            { return Rows{z, z + 1}.Grow(int(r)) }
func (r reachZ) depth() int                        { return 2*int(r) + 1 }

// windowOf returns some planes of a volume, which may lie outside it.
func windowOf[P any](volume []P, planes Rows, border Border) (window []P) {
	for z := planes.Lo; z < planes.Hi; z++ {
		window = append(window, volume[border.At(z, len(volume))])
	}
	return window
}

// planeWindow is the input of a call of ApplyPlanes, for an op that reads as many rows above as below.
type planeWindow struct {
	planes [][][]byte
	first  int      // the number of their first row
	column [][]byte // one row of each plane
}

func (w *planeWindow) set(src [][][]byte, out Rows) {
	w.planes, w.first = src, out.Lo-(len(src[0])-out.Len())/2
}

// middle returns row y of the middle plane.
func (w *planeWindow) middle(y int) []byte { return w.planes[len(w.planes)/2][y-w.first] }

// reader returns the Reader whose rows combine makes from the same row of all planes.
func (w *planeWindow) reader(combine func(dst []byte, planes [][]byte)) Reader {
	return func(y int, dst [][]byte) error {
		for i, row := range dst {
			w.column = w.column[:0]
			for _, plane := range w.planes {
				w.column = append(w.column, plane[y+i-w.first])
			}
			combine(row, w.column)
		}
		return nil
	}
}

// planeCache keeps what an applier derives from each plane of its input, for the calls that follow.
type planeCache struct {
	held map[int][][]byte
	free [][][]byte
	next int // the plane after the latest result
	out  Rows
}

// begin starts a call of ApplyPlanes that needs no plane before first.
func (c *planeCache) begin(z int, out Rows, first int) {
	if z != c.next || out != c.out {
		*c = planeCache{held: make(map[int][][]byte), out: out}
	}
	c.next = z + 1
	for k, rows := range c.held {
		if k < first {
			c.free = append(c.free, rows)
			delete(c.held, k)
		}
	}
}

// plane returns the rows for plane z, which have a shape. It calls fill unless it has them.
func (c *planeCache) plane(z int, s Shape, fill func(dst [][]byte)) [][]byte {
	if c.held[z] != nil {
		return c.held[z]
	}
	if len(c.free) == 0 {
		c.free = append(c.free, makeRows(s))
	}
	c.held[z], c.free = c.free[0], c.free[1:]
	fill(c.held[z])
	return c.held[z]
}

// copyAlpha gives a row the alpha of another, if pixels have any.
func (p Pixel) copyAlpha(dst, src []byte, s Shape) {
	if p.Alpha {
		at := s.Channels - p.Type.Bytes()
		rowbuf.CopyParts(dst[at:], s.Channels, src[at:], s.Channels, p.Type.Bytes(), s.Width)
	}
}

// referenceOfPicks is the reference of an op that picks one of the valid samples in a cuboid around each sample. Alpha and
// missing samples stay. The border rule is replicate.
func referenceOfPicks(in []Planes, r rectangle, reach reachZ, p Pixel, pick func(samples []float64) float64) []Planes {
	missing, isMissing := holesOf(p)
	var samples []float64
	return eachVoxel(in, p, func(z, band, y, x int) float64 {
		if isMissing(in[z][band].At(y, x)) {
			return missing
		}
		samples = samples[:0]
		for v := range cuboidAt(windowOf(in, reach.InPlanes(z, 0), BorderReplicate), band, y, x, r) {
			if !isMissing(v) {
				samples = append(samples, v)
			}
		}
		return pick(samples)
	})
}

// cuboidAt yields the samples of a rectangle in each plane.
func cuboidAt(planes []Planes, band, y, x int, r rectangle) iter.Seq[float64] {
	h, w := planes[0][0].Dims()
	return func(yield func(float64) bool) {
		for _, plane := range planes {
			for i := y - r.height/2; i <= y+r.height/2; i++ {
				for j := x - r.width/2; j <= x+r.width/2; j++ {
					if !yield(plane[band].At(BorderReplicate.At(i, h), BorderReplicate.At(j, w))) {
						return
					}
				}
			}
		}
	}
}

// eachVoxel returns the volume with the alpha of in, and with the given colours.
func eachVoxel(in []Planes, p Pixel, colour func(z, band, y, x int) float64) (out []Planes) {
	h, w := in[0][0].Dims()
	for z := range in {
		out = append(out, newPlanes(len(in[z]), h, w))
		for band, plane := range out[z] {
			plane.Apply(func(y, x int, v float64) float64 {
				if p.Alpha && band == len(in[z])-1 {
					return v
				}
				return colour(z, band, y, x)
			}, in[z][band])
		}
	}
	return out
}
