package nifti

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"

	"halorun/internal/metadata"
	"halorun/internal/portable"
)

// ErrUnsupported matches the errors of Parse about files that are not damaged.
var ErrUnsupported = errors.New("unsupported NIfTI")

// Parse reads the header at the beginning of a file.
func Parse(begin []byte) (*Header, error) {
	k, ok := blockOf(begin)
	end := headerBytes[k.version] + 4
	switch {
	case !ok || len(begin) < end-4:
		return nil, io.ErrUnexpectedEOF
	case string(begin[magicAt[k.version]:][:4]) != magic[k.version][:4]:
		return nil, fmt.Errorf("%w: it is the .hdr of a pair or of Analyze; 'nib-convert' of nibabel makes a .nii of it", ErrUnsupported)
	case len(begin) < end:
		return nil, io.ErrUnexpectedEOF
	}
	own, ok := datatypes[k.get(datatype, 0)]
	if !ok {
		return nil, fmt.Errorf("%w: its datatype is %v; supported: integers, float32, float64, RGB and RGBA", ErrUnsupported, k.get(datatype, 0))
	}
	body := cmp.Or(k.get(voxOffset, 0), float64(end))
	if !(body >= float64(end) && body < 1<<40) {
		return nil, fmt.Errorf("its header says that the samples begin at byte %v", body)
	}

	h := &Header{Version: k.version + 1, Type: own.Type, Bands: own.bands, Big: k.big, Scale: 1, Body: int64(body)}
	if err := h.readSizes(k); err != nil {
		return nil, err
	}
	h.readPlace(k)
	if step := k.decimal(pixdim, 4); k.get(dim, 0) > 3 && step > 0 && portable.IsFinite(step+k.get(timeOffset, 0)) {
		h.T.Step, h.T.Origin = step, k.decimal(timeOffset, 0)
		h.T.Unit = times[int(k.get(units, 0))>>3&7]
	}
	if scale, offset := k.get(scaling, 0), k.get(scaling, 1); scale != 0 && portable.IsFinite(scale) && h.Bands == 1 {
		if !portable.IsFinite(offset) {
			return nil, fmt.Errorf("its scl_inter is %v", offset)
		}
		h.Scale, h.Offset = scale, offset
	}
	h.Labels = k.get(intentCode, 0) == intentLabels
	h.readRest(k)
	return h, nil
}

func (h *Header) readSizes(k block) error {
	count := k.get(dim, 0)
	if count < 1 || count > 7 {
		return fmt.Errorf("its header says that it has %v dimensions", count)
	}
	sizes, voxels := [8]int{1, 1, 1, 1, 1, 1, 1, 1}, 1.0
	for i := 1; i <= int(count); i++ {
		size := k.get(dim, i)
		sizes[i], voxels = int(size), voxels*size
		if size < 1 || size > math.MaxInt32 || voxels > 1<<56 {
			return fmt.Errorf("its header says that dimension %d has the size %.0f", i, size)
		}
	}
	if sizes[6]*sizes[7] > 1 {
		return fmt.Errorf("%w: it has %v dimensions; supported: x, y, z, t and channels", ErrUnsupported, count)
	}
	h.Width, h.Height, h.Z.Size, h.T.Size, h.Components = sizes[1], sizes[2], sizes[3], sizes[4], sizes[5]

	h.Place.Dimensions = min(3, int(count))
	if sizes[int(count)] == 1 {
		h.Place.Dimensions = int(count)
	}
	return nil
}

// readPlace takes the sform, or else the qform, or else the steps alone.
func (h *Header) readPlace(k block) {
	var step metadata.Vector
	var bySform metadata.Matrix
	for row := range step {
		step[row] = math.Abs(k.decimal(pixdim, row+1))
		if !(step[row] > 1e-30 && step[row] < 1e30) {
			step[row] = 1
		}
		for i := range bySform[row] {
			bySform[row][i] = k.decimal(sform, 4*row+i)
		}
	}

	place := metadata.Affine{Matrix: h.centred(step), Dimensions: h.Place.Dimensions}
	place.Unit = cmp.Or(lengths[int(k.get(units, 0))&7], "mm") // as ITK assumes
	for i, m := range []metadata.Matrix{k.qform(step), bySform} {
		switch code := int(k.get(formCodes, i)); {
		case code == 0:
		case !m.Valid():
			h.Rest.Saw("an invalid %cform", "qs"[i])
		default:
			if place.World != 0 && !nearly(m, place.Matrix) {
				h.Rest.Saw("a qform that differs from the sform")
				place.HasQform = true
			}
			place.Matrix, place.World = m, code
		}
	}
	h.SetPlace(place)
}

// nearly reports whether two matrices differ only as much as a quaternion of single precision explains.
func nearly(a, b metadata.Matrix) bool {
	most := 1e-3 * (a.Column(0).Length() + a.Column(2).Length())
	for i := range 12 {
		if math.Abs(a[i/4][i%4]-b[i/4][i%4]) > most {
			return false
		}
	}
	return true
}

// qform returns the matrix of the quaternion.
func (k block) qform(step metadata.Vector) (m metadata.Matrix) {
	v := metadata.Vector{k.get(quaternion, 0), k.get(quaternion, 1), k.get(quaternion, 2)}
	square := 1 - v.Dot(v)
	if square < 3.6e-7 { // the rounding of a half turn
		square = 0
	}
	a, twice := math.Sqrt(square), 2/(square+v.Dot(v))
	for i := range m {
		next, last := (i+1)%3, (i+2)%3
		m[i][i] = 1 - float64(twice*(float64(v[next]*v[next])+float64(v[last]*v[last])))
		m[i][next] = twice * (float64(v[i]*v[next]) - float64(a*v[last]))
		m[i][last] = twice * (float64(v[i]*v[last]) + float64(a*v[next]))
		m[i][3] = k.decimal(quaternion, 3+i)
	}
	if k.get(pixdim, 0) < 0 {
		step[2] = -step[2]
	}
	return m.Scaled(step[:]...)
}

// readRest names what no field of the Header holds.
func (h *Header) readRest(k block) {
	intent := k.get(intentCode, 0)
	hasByte := func(at ...int) bool { return k.b[at[k.version]] != 0 }
	for _, part := range []struct {
		name   string
		stated bool
	}{
		{"NIfTI extensions", hasByte(348, 540) && h.Body > int64(headerBytes[k.version]+4)},
		{"descrip", hasByte(148, 240)},
		{"aux_file", hasByte(228, 320)},
		{"the intent", hasByte(328, 508) || (intent != 0 && !h.Labels && intent != intentVector)},
		{"the order and timing of slices", hasByte(39, 524) || k.get(sliceDuration, 0) != 0},
		{"cal_min and cal_max", k.get(displayRange, 0) != k.get(displayRange, 1)},
		{"the unit of the fourth axis", h.T.Size > 1 && int(k.get(units, 0))&32 != 0},
	} {
		if part.stated {
			h.Rest.Saw("%s", part.name)
		}
	}
}
