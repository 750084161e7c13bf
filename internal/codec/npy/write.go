package npy

import (
	"slices"
	"strings"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
)

// Plane is the pyramid.Container of a plane of an Array. A chunk is some whole rows.
type Plane struct {
	pyramid.Rows
	// Axes is the order of the dimensions, from t, c, z, y and x. Bands lie along c. Dimensions that it lacks are left
	// out if their length is 1. Otherwise t and z come first, and c last.
	Axes string
}

func (p Plane) rowBytes() int { return p.Width * p.Bands * p.Type.Bytes() }

func (p Plane) chunkRows() int { return p.Layout().Chunk.Height }

// separatesBands reports whether a chunk has band after band, as the file then needs them.
func (p Plane) separatesBands() bool {
	c := strings.IndexByte(p.Axes, 'c')
	return p.Bands > 1 && c >= 0 && c < strings.IndexByte(p.Axes, 'x')
}

// Encode implements pyramid.Container.
func (p Plane) Encode(dst []byte, sizes []uint32, c pyramid.Chunk, rows [][]byte) ([]byte, error) {
	if !p.separatesBands() {
		return p.Rows.Encode(dst, sizes, c, rows)
	}
	n, size := len(rows)*p.rowBytes(), p.Type.Bytes()
	sizes[0], dst = uint32(n), slices.Grow(dst, n)[:len(dst)+n]
	chunk := dst[len(dst)-n:]
	for y, row := range rows {
		for band := range p.Bands {
			copySamples(chunk[(band*len(rows)+y)*p.Width*size:], 1, row[band*size:], p.Bands, p.Width, size)
		}
	}
	return dst, nil
}

// Header implements pyramid.File, for an array of one plane.
func (p Plane) Header([][]uint32) ([]byte, error) { return p.Standalone().Header(), nil }

// Standalone returns the array that has only this plane.
func (p Plane) Standalone() *Array {
	return NewArray(p, metadata.Planes{Places: make(metadata.Places, 1)})
}

// The dimensions, in the order of the letters.
const (
	alongT = iota
	alongZ
	alongY
	alongX
	alongC
	letters = "tzyxc"
)

// box has a number for each of the letters.
type box [len(letters)]int

// Array is the pyramid.Framer of a file with all planes. Unless it is InOrder, its pieces must pass through Reorder.
type Array struct {
	Plane
	places metadata.Places
	order  []int // the dimensions of the file, the slowest first
	length box
}

// NewArray returns the array of planes that are all like p.
func NewArray(p Plane, planes metadata.Planes) *Array {
	a := &Array{Plane: p, places: planes.Places}
	a.length = box{max(1, planes.T.Size), max(1, planes.Z.Size), p.Height, p.Width, planes.Channels() * p.Bands}
	axes := p.Axes
	if axes == "" {
		axes = "yx"
	}
	for _, d := range []int{alongZ, alongT, alongC} {
		switch letter := letters[d : d+1]; {
		case a.length[d] == 1, strings.Contains(axes, letter):
		case d == alongC:
			axes += letter
		default:
			axes = letter + axes
		}
	}
	for _, letter := range axes {
		a.order = append(a.order, strings.IndexRune(letters, letter))
	}
	return a
}

// Order returns the letters of the dimensions, the slowest first.
func (a *Array) Order() (axes string) {
	for _, d := range a.order {
		axes += letters[d : d+1]
	}
	return axes
}

// Header returns the start of the file.
func (a *Array) Header() []byte {
	var shape []int
	for _, d := range a.order {
		shape = append(shape, a.length[d])
	}
	return BeginShape(a.Type, shape)
}

// Frame implements pyramid.Framer.
func (a *Array) Frame(func(int) [][]uint32) (pyramid.Frame, error) {
	return pyramid.Frame{Header: a.Header()}, nil
}

// strides returns the distances of neighbours, in samples, within a part of the array that has the given lengths.
func (a *Array) strides(length box) (stride box) {
	n := 1
	for _, d := range slices.Backward(a.order) {
		stride[d], n = n, n*length[d]
	}
	return stride
}

// InOrder reports whether the pieces, one after the other, are the rest of the file.
func (a *Array) InOrder() bool {
	stride := a.strides(a.length)
	bandsFollow := a.Bands <= 1 || stride[alongC] == 1
	pixelsFollow := a.Width <= 1 || stride[alongX] == a.Bands
	rowsFollow := a.Height <= 1 || stride[alongY] == a.Width*a.Bands
	if a.separatesBands() || !bandsFollow || !pixelsFollow || !rowsFollow {
		return false
	}
	for plane, at := range a.places {
		if at.T*stride[alongT]+at.Z*stride[alongZ]+at.C*a.Bands*stride[alongC] != plane*a.Height*a.Width*a.Bands {
			return false
		}
	}
	return true
}
