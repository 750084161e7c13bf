package worker

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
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
	maxVector    = 1 << 24   // numbers
	maxErrorText = 256 << 10 // bytes
)

// refusal is an answer that is not the result. Repeating the call would not help.
type refusal struct {
	text string
	// rest is the number of bytes of the answer that are still unread, or -1 if that is unknown.
	rest int64
}

func (r *refusal) Error() string { return cmp.Or(r.text, "returned an empty string") }

// readHeader reads the header of an answer. If the answer is a string, it returns that as a *refusal.
// Other errors than a *refusal are those of the stream.
func readHeader(r *bufio.Reader) (*npy.Header, error) {
	// A text is recognised at its first wrong byte, since no more may come.
	for n := 1; n <= len(npy.Magic); n++ {
		first, err := r.Peek(n)
		if err != nil {
			return nil, err
		}
		if string(first) != npy.Magic[:n] {
			return nil, strayOutput(r)
		}
	}
	h, err := npy.Read(r)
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

func strayOutput(r *bufio.Reader) error {
	text, _ := r.Peek(min(r.Buffered(), 48))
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

// answer is the destination of the results of a call.
type answer struct {
	code    kernels.UserCode
	blocks  []Block
	trial   bool
	results [][]byte
	ignored []string // the partners that the function does not take
	memory  exchangeMemory

	returned []Result // for each block
	differs  bool     // see Error.Differs
}

// where names the blocks in messages.
func (a *answer) where() string {
	first, last := a.blocks[0], a.blocks[len(a.blocks)-1]
	switch {
	case a.trial:
		return fmt.Sprintf(", trial block at %v", first.Corner())
	case len(a.blocks) == 1:
		return fmt.Sprintf(", block at %v", first.Corner())
	case a.code.Images > 0:
		return fmt.Sprintf(", batch of %d images", len(a.blocks))
	}
	return fmt.Sprintf(", %d blocks from %v to %v", len(a.blocks), first.Corner(), last.Corner())
}

// whereInJob names the place of the call with its image and page, for a job that may have many
// images.
func (a *answer) whereInJob() string {
	b := a.blocks[0]
	if b.Page > 0 {
		return fmt.Sprintf("%s of %s, page %d", a.where(), b.Name, b.Page)
	}
	return a.where() + " of " + b.Name
}

// batchAxis returns the lengths of the axes before those of a block.
func (a *answer) batchAxis() []int {
	if a.code.Batch == 0 {
		return nil
	}
	return []int{len(a.blocks)}
}

// shape returns the dimensions of the call's arrays, without bands.
func (a *answer) shape() []int {
	b := a.blocks[0]
	depth := max(b.Depth, a.code.Frames)
	if depth == 0 {
		return append(a.batchAxis(), b.Height, b.Width)
	}
	return append(a.batchAxis(), depth, b.Height/depth, b.Width)
}

// resultShape returns the dimensions that the answer must have, without bands.
func (a *answer) resultShape() []int {
	s := a.shape()
	if a.code.Zoom != "" {
		copy(s[len(s)-2:], a.blocks[0].Zoomed[:])
	}
	if a.code.Frames > 0 {
		return slices.Delete(s, len(s)-3, len(s)-2)
	}
	return s
}

// withoutFrames returns the shape of an answer without its axis t, which the code may have kept, and
// the length of that axis, or 1.
func (a *answer) withoutFrames(s []int) ([]int, int) {
	t, want := len(a.batchAxis()), a.resultShape()
	if a.code.Frames == 0 || len(s) < t+3 || s[t] != a.code.Frames {
		return s, 1
	}
	// A block may have as many rows as frames.
	if len(s) == t+3 && slices.Equal(s[:t+2], want) {
		bands := cmp.Or(a.code.Bands, a.blocks[0].Bands)
		if bands > 1 || !slices.Equal(s[t+1:], want[t:]) {
			return s, 1
		}
	}
	return slices.Concat(s[:t], s[t+1:]), s[t]
}

// cutBits returns n bits of a Result.Mask, from the given one on.
func cutBits(mask []byte, first, n int) []byte {
	part := make([]byte, (n+7)/8)
	for i := range n {
		part[i/8] |= mask[(first+i)/8] >> ((first + i) % 8) & 1 << (i % 8)
	}
	return part
}

// bytesType is the type of the arrays in which the interpreter sends Result.Mask and Result.Rows.
const bytesType = "|V1"

// readBytes reads the bytes for each block, if they come next. h is the header that has been read.
func (a *answer) readBytes(r *bufio.Reader, h *npy.Header) (all [][]byte, err error) {
	for a.code.Op == "python" && h.Descr == bytesType && len(h.Shape) == 1 {
		b := make([]byte, h.Shape[0])
		if _, err := io.ReadFull(r, b); err != nil {
			return nil, err
		}
		if all = append(all, b); len(all) == len(a.blocks) {
			return all, nil
		}
		if h, err = readHeader(r); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// read reads the results. scratch is memory that it may use and replace.
func (a *answer) read(r *bufio.Reader, scratch *[]byte) error {
	a.returned = slices.Repeat([]Result{{Bands: 1, Ignored: a.ignored}}, len(a.blocks))
	h, err := readHeader(r)
	if err != nil {
		return err
	}
	extras, err := a.readBytes(r, h)
	switch {
	case err != nil:
		return err
	case extras == nil:
	case a.code.Returns == kernels.ReturnsRows:
		for i, rows := range extras {
			a.returned[i].Rows = rows
		}
		return nil
	default:
		for i, mask := range extras {
			a.returned[i].Masked, a.returned[i].Mask = true, mask
		}
		if h, err = readHeader(r); err != nil {
			return err
		}
	}
	return a.readArray(r, h, scratch)
}

// readArray reads the samples of all blocks.
func (a *answer) readArray(r io.Reader, h *npy.Header, scratch *[]byte) error {
	name, bits := npy.TypeName(h.Descr)
	size := bits / 8
	total := float64(size)
	for _, n := range h.Shape {
		total *= float64(n)
	}
	inMemory := a.memory.result(int(min(total, 1<<60)))
	rest, rows := &io.LimitedReader{R: r, N: int64(total) - int64(len(inMemory))}, a.code.Returns == kernels.ReturnsRows
	if problem := a.check(h, name); problem != "" {
		if name == "" || name == "unknown" || total > 1<<40 {
			rest.N = -1
		}
		return &refusal{problem, rest.N}
	}
	if a.trial && !rows {
		_, err := io.CopyN(io.Discard, rest, rest.N)
		return err
	}
	r = rest
	if inMemory != nil {
		r = bytes.NewReader(inMemory) // bytes that are in their place are not moved
	}
	if h.Fortran {
		all := make([]byte, rest.N)
		if _, err := io.ReadFull(rest, all); err != nil {
			return err
		}
		r = bytes.NewReader(transpose(all, h.Shape, size))
	}
	each := int(total) / len(a.blocks)
	_, frames := a.withoutFrames(h.Shape)
	for i, b := range a.blocks {
		var samples []byte
		switch {
		case !rows && len(a.results[i]) == each: // the plain case is read straight into the result
			samples = a.results[i]
		case inMemory != nil:
			samples = inMemory[i*each:][:each]
		default:
			*scratch = slices.Grow((*scratch)[:0], each)[:each]
			samples = *scratch
		}
		if _, err := io.ReadFull(r, samples); err != nil {
			return err
		}
		one := each / frames
		samples = samples[frames/2*one:][:one]
		if frames > 1 && len(a.results[i]) == one { // convert expects the plain case in its place
			copy(a.results[i], samples)
			samples = a.results[i]
		}
		if mask := a.returned[i].Mask; frames > 1 && len(mask) > 0 {
			a.returned[i].Mask = cutBits(mask, frames/2*one/size, one/size)
		}
		if h.Descr[0] == '>' {
			swap(samples, size)
		}
		if err := a.convert(i, samples, name); err != nil {
			if len(a.blocks) > 1 {
				err = fmt.Errorf("block at %v: %w", b.Corner(), err)
			}
			return &refusal{err.Error(), rest.N}
		}
	}
	return nil
}

// convert makes the result of block i from samples of the named type.
func (a *answer) convert(i int, samples []byte, name string) error {
	switch a.code.Returns {
	case kernels.ReturnsPixels:
		return narrow(a.results[i], samples, name)
	case kernels.ReturnsLabels:
		return asLabels(a.results[i], samples, name)
	}
	t, kept := dtype.Parse(name)
	if !kept {
		t, _ = dtype.Parse(narrowed[name])
		converted := make([]byte, len(samples)*map[string]int{"bool": 1, "float16": 2}[name])
		_ = narrow(converted, samples, name) // every value fits
		samples = converted
	}
	a.returned[i].Rows = encodeVector(a.code, t, samples)
	return nil
}

// check notes the type and the bands of the results, and returns what is wrong with them, or "".
func (a *answer) check(h *npy.Header, name string) string {
	t, ok := dtype.Parse(cmp.Or(narrowed[name], name))
	if !ok {
		if name == "" || name == "unknown" {
			name = fmt.Sprintf("%.40q", h.Descr)
		}
		return fmt.Sprintf("returned an array of type %s; return bool, integers, or floating point of at most 64 bits", name)
	}
	if a.code.Returns == kernels.ReturnsRows {
		return a.checkVectors(h.Shape)
	}
	s, _ := a.withoutFrames(h.Shape)
	want, labels := a.resultShape(), a.code.Returns == kernels.ReturnsLabels
	y := len(want) - 2 // the axis of the height
	hasAxes := (len(s) == y+2 || len(s) == y+3) && slices.Equal(s[:y], want[:y])
	resized := hasAxes && !slices.Equal(s[y:y+2], want[y:])

	size := ""
	if resized && a.mayResize(s) {
		size = fmt.Sprintf("%dx%d", s[y+1], s[y])
	} else if resized || !hasAxes {
		a.differs = resized && !a.trial && a.code.Block == 0
		shapes := npy.ShapeText(want)
		if !labels {
			shapes += " or " + strings.TrimSuffix(shapes, ")") + ", bands)"
		}
		return fmt.Sprintf("returned shape %s instead of %s; %s", npy.ShapeText(h.Shape), shapes, a.hint(s))
	}
	bands := append(slices.Clip(s), 1)[len(want)]
	switch {
	case labels && bands != 1:
		return fmt.Sprintf("returned shape %s instead of %s; with returns=labels, return one band with a number for each object", npy.ShapeText(s), npy.ShapeText(want))
	case labels:
		t = dtype.Uint32
	case bands < 1 || bands > maxBands:
		return fmt.Sprintf("returned shape %s; a result has 1 to %d bands", npy.ShapeText(s), maxBands)
	case !a.trial && (t != a.code.Type || bands != a.code.Bands):
		a.differs = true
		if name != t.String() {
			name += " (stored as " + t.String() + ")"
		}
		return fmt.Sprintf("returned %s with bands=%d instead of %s with bands=%d; every block must have the type and the bands "+
			"of the trial call, or those of type= and bands=", name, bands, a.code.Type, a.code.Bands)
	}
	for i := range a.returned {
		r := &a.returned[i]
		r.Type, r.Bands, r.Bool = t, bands, name == "bool" && !labels
		r.Size = size
	}
	return ""
}

// checkVectors says what is wrong with the shape of a program's rows, or returns "".
func (a *answer) checkVectors(s []int) string {
	axis, want := a.batchAxis(), "(k,)"
	if axis != nil {
		want = fmt.Sprintf("(%d, k)", len(a.blocks))
	}
	if len(s) != len(axis)+1 || !slices.Equal(s[:len(axis)], axis) || s[len(axis)] > maxVector {
		return fmt.Sprintf("returned shape %s instead of %s; with returns=rows, a program answers with a vector of at most %d numbers for each block",
			npy.ShapeText(s), want, maxVector)
	}
	return ""
}

// mayResize reports whether a trial call may take a shape of another height and width.
func (a *answer) mayResize(s []int) bool {
	isWhole := a.code.Block == 0 && a.code.Halo == 0 && a.code.Zoom == ""
	return a.trial && isWhole && !slices.Contains(s, 0) && !a.hasBandsFirst(s[len(a.batchAxis()):])
}

// hasBandsFirst reports whether the shape of a block's result looks like that of a tensor of
// PyTorch.
func (a *answer) hasBandsFirst(s []int) bool {
	const fewBands = 4
	want := a.resultShape()[len(a.batchAxis()):]
	if len(s) != len(want)+1 {
		return false
	}
	return slices.Equal(s[1:], want) || (s[0] <= fewBands && s[len(want)] > max(fewBands, a.blocks[0].Bands+1))
}

// hint names the likely reason for a wrong shape.
func (a *answer) hint(s []int) string {
	want, batch := a.resultShape()[len(a.batchAxis()):], a.code.Batch > 0
	sides, n := "the height and the width", len(want)
	width := a.blocks[0].Width
	halo := a.code.Halo * want[n-1] / width
	inner := []int{want[n-2] - 2*halo, want[n-1] - 2*halo}
	if n == 3 {
		sides, inner = "the depth, "+sides, slices.Insert(inner, 0, want[0]-2*a.code.HaloZ)
	}
	if batch {
		if len(s) == 0 || s[0] != len(a.blocks) {
			return "in a batch, return a result for each block, along the first axis"
		}
		s = s[1:]
	}

	switch {
	case len(s) < n:
		return "keep " + sides + " of the block, or write a table with returns=rows"
	case slices.Contains(s, 0):
		return "return at least one pixel"
	case !slices.Equal(inner, want) && slices.Equal(s[:n], inner):
		return "keep the halo, Halorun cuts it off"
	case a.code.Frames > 0 && len(s) > n && slices.Equal(s[1:n+1], want):
		return "with halo-t, return the result of the middle frame, with the bands last"
	case a.hasBandsFirst(s):
		return fmt.Sprintf("put the bands last, as numpy.moveaxis(result, %d, -1) does", len(a.batchAxis()))
	case len(s) > n+1 && s[0] == 1 && !batch:
		return "remove the axis of the batch, as result[0] does"
	case len(s) > n+1, n == 3 && s[0] != want[0]:
		return "keep " + sides + " of the block; zoom= changes only the height and the width"
	case a.code.Block == 0 && a.code.Halo == 0:
		return fmt.Sprintf("give the size with zoom=%dx%d or a factor; without zoom it must be that of the trial call, "+
			"or that of the block if type= and bands= are given", s[n-1], s[n-2])
	}

	zoom := "N"
	if got := s[n-1]; got > width && got%width == 0 {
		zoom = strconv.Itoa(got / width)
	} else if got < width && 2*got <= width+1 {
		zoom = fmt.Sprint("1/", (width+got/2)/got)
	}
	return "use zoom=" + zoom + " if each block grows or shrinks by a whole factor, or block=whole without halo and zoom for any size"
}
