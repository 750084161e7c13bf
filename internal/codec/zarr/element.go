package zarr

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// Element is the type of the values in an array.
type Element struct {
	Name string     // such as uint16, float16 or bool
	Type dtype.Type // holds each value exactly
	Size int        // in bytes
	Big  bool       // big-endian
}

// encode returns the stored bytes of a fill value.
func (e Element) encode(value json.RawMessage) ([]byte, error) {
	text := strings.Trim(string(value), `"`)
	text = cmp.Or(map[string]string{"": "0", "null": "0", "false": "0", "true": "1"}[text], text)
	bits, err := e.bitsOf(text)
	if err != nil {
		return nil, fmt.Errorf("the fill value %.40q is not of type %s", text, e.Name)
	}
	b := binary.LittleEndian.AppendUint64(nil, bits)[:e.Size]
	if e.Big {
		slices.Reverse(b)
	}
	return b, nil
}

func (e Element) bitsOf(text string) (uint64, error) {
	if hex, ok := strings.CutPrefix(text, "0x"); ok {
		return strconv.ParseUint(hex, 16, 8*e.Size)
	}
	v, err := strconv.ParseFloat(text, 64)
	if strings.ContainsAny(text, ".eE") && err == nil { // some programs write integers in this way
		text = strconv.FormatFloat(v, 'f', -1, 64)
	}
	if v != v {
		v = math.Float64frombits(0x7ff8 << 48) // NumPy's NaN
	}
	switch {
	case e.Name == "float16":
		bits, _ := samples.NearestHalf(v)
		return uint64(bits), err
	case e.Type == dtype.Float32:
		return uint64(math.Float32bits(float32(v))), err
	case e.Type == dtype.Float64:
		return math.Float64bits(v), err
	case e.Type.IsSigned():
		n, err := strconv.ParseInt(text, 10, 8*e.Size)
		return uint64(n), err
	}
	return strconv.ParseUint(text, 10, 8*e.Size)
}

const signCorrection = "sign of samples in Zarr"

// applyUnsigned applies netCDF's attribute _Unsigned to integers, and reports whether that changes the type. It must be called
// after the fill values were encoded, since these have the stored type.
func (e *Element) applyUnsigned(n *node) bool {
	name := map[string]string{"true": "u" + e.Name, "false": e.Name[1:]}[n.Attributes.lowerText("_Unsigned")]
	t, ok := dtype.Parse(name)
	if ok {
		e.Name, e.Type = name, t
	}
	return ok
}
