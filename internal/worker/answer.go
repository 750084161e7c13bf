package worker

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/codec/npy"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

const (
	maxBands     = 65535
	maxErrorText = 256 << 10 // bytes
)

// refusal is an answer that is not the result. Repeating the block would not help.
type refusal struct {
	text string
	// rest is the number of bytes of the answer that are still unread, or -1 if that is unknown.
	rest int64
}

func (r *refusal) Error() string { return cmp.Or(r.text, "returned an empty string") }

// readHeader reads the header of an answer. If the answer is a string, it returns that as a *refusal.
// Other errors than a *refusal are those of the stream.
func readHeader(r io.Reader) (*npy.Header, error) {
	// One read shows enough of a text to recognise it, and does not pass the end of any header.
	var first [48]byte
	n := 0
	for n < len(npy.Magic) {
		more, err := r.Read(first[n:])
		n += more
		if !strings.HasPrefix(npy.Magic, string(first[:min(n, len(npy.Magic))])) {
			return nil, strayOutput(first[:n])
		}
		if err != nil {
			return nil, err
		}
	}
	h, err := npy.Read(io.MultiReader(bytes.NewReader(first[:n]), r))
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, os.ErrDeadlineExceeded):
		return nil, err
	case err != nil:
		return nil, &refusal{fmt.Sprintf("returned an invalid .npy array: %v", err), -1}
	case len(h.Shape) == 0 && len(h.Descr) > 2 && strings.Contains("US", h.Descr[1:2]):
		return nil, readText(r, h.Descr)
	}
	return h, nil
}

func strayOutput(text []byte) error {
	return &refusal{fmt.Sprintf("wrote %q to stdout instead of a .npy array; write messages to stderr", text), -1}
}

// readText reads a string scalar, and returns it as a *refusal.
func readText(r io.Reader, descr string) error {
	n, err := strconv.ParseUint(descr[2:], 10, 32)
	if err != nil {
		return &refusal{fmt.Sprintf("returned the invalid type %.40q", descr), -1}
	}
	if descr[1] == 'U' {
		n *= 4
	}
	text := make([]byte, min(n, maxErrorText))
	if _, err := io.ReadFull(r, text); err != nil {
		return err
	}
	rest := int64(n) - int64(len(text))
	if descr[1] == 'U' {
		if descr[0] == '>' {
			swap(text, 4)
		}
		text = []byte(string(dtype.View[rune](text)))
	}
	return &refusal{strings.Trim(string(text), "\x00\n "), rest}
}

// narrowed has the types that results are converted to.
var narrowed = map[string]string{"bool": "uint8", "int64": "int32", "uint64": "uint32", "float16": "float32"}

// answer is the destination of the result of a block.
type answer struct {
	code   kernels.UserCode
	block  Block
	trial  bool
	result []byte

	Result       // that has arrived
	differs bool // as in Error
}

// maskType is the type of the array with Result.Mask, which the interpreter sends before a masked array.
const maskType = "|V1"

// readMask reads the mask if one comes, and then the header of the result.
func (a *answer) readMask(r io.Reader) (*npy.Header, error) {
	a.Result = Result{Ignored: a.Ignored}
	h, err := readHeader(r)
	if err != nil || a.code.Op != "python" || h.Descr != maskType || len(h.Shape) != 1 {
		return h, err
	}
	a.Masked, a.Mask = true, make([]byte, h.Shape[0])
	if _, err := io.ReadFull(r, a.Mask); err != nil {
		return nil, err
	}
	return readHeader(r)
}

// read reads the result. scratch is memory that it may use and replace.
func (a *answer) read(r io.Reader, scratch *[]byte) error {
	h, err := a.readMask(r)
	if err != nil {
		return err
	}
	name, bits := npy.TypeName(h.Descr)
	size := bits / 8
	total := float64(size)
	for _, n := range h.Shape {
		total *= float64(n)
	}
	if problem := a.check(h, name); problem != "" {
		if name == "" || name == "unknown" || total > 1<<40 {
			total = -1
		}
		return &refusal{problem, int64(total)}
	}
	if a.trial {
		_, err := io.CopyN(io.Discard, r, int64(total))
		return err
	}
	// The plain case is read straight into the result.
	samples := a.result
	if size != a.Type.Bytes() || h.Fortran {
		*scratch = slices.Grow((*scratch)[:0], int(total))
		samples = (*scratch)[:int(total)]
	}
	if _, err := io.ReadFull(r, samples); err != nil {
		return err
	}
	if h.Descr[0] == '>' {
		swap(samples, size)
	}
	if h.Fortran {
		rows := a.result
		if size != a.Type.Bytes() {
			rows = make([]byte, len(samples))
		}
		transpose(rows, samples, a.block.Height, a.block.Width, size)
		samples = rows
	}
	return narrow(a.result, samples, name)
}

// check notes the type and the bands of a result, and returns what is wrong with it, or "".
func (a *answer) check(h *npy.Header, name string) string {
	b, s := a.block, h.Shape
	t, ok := dtype.Parse(cmp.Or(narrowed[name], name))
	if !ok {
		if name == "" || name == "unknown" {
			name = fmt.Sprintf("%.40q", h.Descr)
		}
		return fmt.Sprintf("returned an array of type %s; return bool, integers, or floating point of at most 64 bits", name)
	}
	if len(s) < 2 || len(s) > 3 || s[0] != b.Height || s[1] != b.Width {
		return fmt.Sprintf("returned shape %s instead of (%d, %d) or (%[2]d, %[3]d, bands)%s", npy.ShapeText(s), b.Height, b.Width, a.hint(s))
	}
	a.Type, a.Bands, a.Bool = t, append(slices.Clip(s), 1)[2], name == "bool"
	switch {
	case a.Bands < 1 || a.Bands > maxBands:
		return fmt.Sprintf("returned shape %s; a result has 1 to %d bands", npy.ShapeText(s), maxBands)
	case !a.trial && (t != a.code.Type || a.Bands != a.code.Bands):
		a.differs = true
		if name != t.String() {
			name += " (stored as " + t.String() + ")"
		}
		return fmt.Sprintf("returned %s with bands=%d instead of %s with bands=%d; every block must have the type and the bands "+
			"of the trial call, or those of type= and bands=", name, a.Bands, a.code.Type, a.code.Bands)
	}
	return ""
}

// hint names the likely reason for a wrong shape.
func (a *answer) hint(s []int) string {
	h, w, halo := a.block.Height, a.block.Width, a.code.Halo
	switch {
	case len(s) < 2:
	case halo > 0 && s[0] == h-2*halo && s[1] == w-2*halo:
		return "; keep the halo, Halorun cuts it off"
	case len(s) == 3 && s[1] == h && s[2] == w:
		return "; put the bands last, as numpy.moveaxis(result, 0, -1) does"
	case len(s) > 3 && s[0] == 1:
		return "; remove the axis of the batch, as result[0] does"
	}
	return "; keep the height and the width of the block"
}

// swap reverses the byte order of samples.
func swap(samples []byte, size int) {
	for ; size > 1 && len(samples) >= size; samples = samples[size:] {
		slices.Reverse(samples[:size])
	}
}

// transpose copies samples from Fortran order to C order.
func transpose(dst, src []byte, height, width, size int) {
	pixel := len(src) / (height * width)
	for band := 0; band < pixel; band += size {
		for x := range width {
			for y := range height {
				copy(dst[(y*width+x)*pixel+band:], src[:size])
				src = src[size:]
			}
		}
	}
}

// narrow converts samples of the named type, if it is in narrowed. Otherwise src is dst.
func narrow(dst, src []byte, name string) error {
	switch name {
	case "bool":
		for i, v := range src {
			dst[i] = min(v, 1)
		}
	case "int64":
		return fit[int64, int32](dst, src)
	case "uint64":
		return fit[uint64, uint32](dst, src)
	case "float16":
		for i, v := range dtype.View[uint16](src) {
			binary.LittleEndian.PutUint32(dst[4*i:], widen(v))
		}
	}
	return nil
}

func fit[From int64 | uint64, To int32 | uint32](dst, src []byte) error {
	to := dtype.View[To](dst)
	for i, v := range dtype.View[From](src) {
		to[i] = To(v)
		if From(To(v)) != v {
			return &refusal{text: fmt.Sprintf("returned the %T value %d, which does not fit into %T; "+
				"return smaller values, or float64", v, v, To(0))}
		}
	}
	return nil
}

// widen returns the bits of the float32 that equals a float16.
func widen(half uint16) uint32 {
	sign, rest := uint32(half&0x8000)<<16, uint32(half&0x7fff)<<13
	if half&0x7c00 == 0x7c00 { // infinity or NaN
		return sign | 0x7f800000 | rest
	}
	return sign | math.Float32bits(math.Float32frombits(rest)*0x1p112) // the exponents' biases differ by 112
}
