// Package nifti reads and writes the headers of NIfTI 1 and 2, as nifti1.h and nifti2.h define them. Where those leave
// a choice, it follows nibabel.
//
// The samples follow the header: x is the fastest axis, and then come y, z, t and the channels.
package nifti

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"strconv"

	"halorun/internal/metadata"
	"halorun/kernels/dtype"
)

// Header describes a file.
type Header struct {
	Version int // 1 or 2
	Width   int
	Height  int
	// Z and T have their sizes. Place is that of the first plane.
	metadata.Axes
	Components int // along the fifth dimension

	Type          dtype.Type
	Bands         int // of a voxel: 1, or 3 for RGB and 4 for RGBA
	Big           bool
	Scale, Offset float64
	Labels        bool
	Unoriented    bool // Bytes writes neither an sform nor a qform

	Body int64 // where the samples begin
	Rest metadata.Rest
}

// The size of the header and its mark, by version from 0. Four bytes follow it, which announce extensions.
var (
	headerBytes = [2]int{348, 540}
	magicAt     = [2]int{344, 4}
	magic       = [2]string{"n+1\x00", "n+2\x00\r\n\x1a\n"}
)

// MostHeaderBytes is how many bytes Parse needs at most.
const MostHeaderBytes = 544

// field says where numbers lie in each version. A kind is the size of an integer, or one of these.
type field [2]struct{ at, kind int }

const single, double = -4, -8

var (
	sizeField     = field{{0, 4}, {0, 4}}
	dim           = field{{40, 2}, {16, 8}}
	intentCode    = field{{68, 2}, {504, 4}}
	datatype      = field{{70, 2}, {12, 2}} // and bitpix
	pixdim        = field{{76, single}, {104, double}}
	voxOffset     = field{{108, single}, {168, 8}}
	scaling       = field{{112, single}, {176, double}} // scl_slope and scl_inter
	units         = field{{123, 1}, {500, 4}}
	displayRange  = field{{124, single}, {192, double}}
	sliceDuration = field{{132, single}, {208, double}}
	timeOffset    = field{{136, single}, {216, double}}
	formCodes     = field{{252, 2}, {344, 4}}           // of qform and sform
	quaternion    = field{{256, single}, {352, double}} // b, c and d, and then the origin
	sform         = field{{280, single}, {400, double}}
)

// Values of intentCode and formCodes.
const (
	intentLabels, intentVector = 1002, 1007
	aligned                    = 2
)

// voxel is what a value of datatype stands for.
type voxel struct {
	dtype.Type
	bands int
}

var datatypes = map[float64]voxel{
	2: {dtype.Uint8, 1}, 4: {dtype.Int16, 1}, 8: {dtype.Int32, 1}, 16: {dtype.Float32, 1}, 64: {dtype.Float64, 1},
	128: {dtype.Uint8, 3}, 256: {dtype.Int8, 1}, 512: {dtype.Uint16, 1}, 768: {dtype.Uint32, 1},
	1024: {dtype.Int64, 1}, 1280: {dtype.Uint64, 1}, 2304: {dtype.Uint8, 4},
}

// The lowest three bits of units choose among the lengths, and the next three among the times.
var (
	lengths = []string{"", "m", "mm", "µm", 7: ""}
	times   = []string{"", "s", "ms", "µs", 7: ""}
)

// block has the bytes of a header.
type block struct {
	b       []byte
	version int // from 0
	big     bool
}

// blockOf finds the version and the byte order in the first four bytes.
func blockOf(b []byte) (_ block, ok bool) {
	for version, size := range headerBytes {
		for _, big := range []bool{false, true} {
			if k := (block{b, version, big}); len(b) >= 4 && k.get(sizeField, 0) == float64(size) {
				return k, true
			}
		}
	}
	return block{}, false
}

// Recognise reports whether a file begins like a NIfTI.
func Recognise(begin []byte) bool {
	_, ok := blockOf(begin)
	return ok
}

func (k block) bytesOf(f field, i int) []byte {
	own := f[k.version]
	size := max(own.kind, -own.kind)
	return k.b[own.at+i*size:][:size]
}

// get returns number i of a field.
func (k block) get(f field, i int) float64 {
	b := bytes.Clone(k.bytesOf(f, i))
	if k.big {
		slices.Reverse(b)
	}
	bits := binary.LittleEndian.Uint64(append(b, make([]byte, 8)...))
	switch f[k.version].kind {
	case single:
		return float64(math.Float32frombits(uint32(bits)))
	case double:
		return math.Float64frombits(bits)
	}
	return float64(bits)
}

// decimal is get for a number that people have chosen: the single precision of 0.7 gives 0.7.
func (k block) decimal(f field, i int) float64 {
	bits := 8 * len(k.bytesOf(f, i))
	v, _ := strconv.ParseFloat(strconv.FormatFloat(k.get(f, i), 'g', -1, bits), 64)
	return v
}

// set writes the first numbers of a field, little-endian.
func (k block) set(f field, values ...float64) {
	for i, v := range values {
		bits := uint64(int64(v))
		switch f[k.version].kind {
		case single:
			bits = uint64(math.Float32bits(float32(v)))
		case double:
			bits = math.Float64bits(v)
		}
		copy(k.bytesOf(f, i), binary.LittleEndian.AppendUint64(nil, bits))
	}
}

// Planes returns the number of planes.
func (h *Header) Planes() int { return h.Z.Size * h.T.Size * h.Components }

// RowBytes returns the size of a row.
func (h *Header) RowBytes() int { return h.Width * h.Bands * h.Type.Bytes() }

// PlaneAt returns where a plane begins in the file. For Planes, it is the size of the file.
func (h *Header) PlaneAt(plane int) int64 { return h.Body + int64(plane*h.Height*h.RowBytes()) }

// centred returns the matrix that nibabel assumes for a file without sform and qform.
func (h *Header) centred(step metadata.Vector) (m metadata.Matrix) {
	step[0] = -step[0]
	for i, size := range []int{h.Width, h.Height, h.Z.Size} {
		m[i][i], m[i][3] = step[i], -step[i]*float64(size-1)/2
	}
	return m
}
