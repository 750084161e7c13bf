package raster

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/codec/samples"
	"halorun/kernels/dtype"
)

var _ = register(Format{
	Name: "npy", Title: ".npy", Extensions: []string{"npy"}, Data: true, order: 90,
	Reads: Decoding{
		Code: Code{Codec: "halorun/npy", Doc: "versions 1 to 3; shape (H, W) or (H, W, bands), also after dimensions of 1; " +
			"bool, all integers and floating point, in either byte order"},
		Bands: true, Scale: true, recognise: beginsWith(npyMagic), parse: parseNPY, describe: describeNPY,
	},
	Writes: Encoding{
		Code:  Code{Codec: "halorun/npy", Doc: "all types, any number of bands; byte for byte as numpy.save writes it"},
		Types: allTypes, AnyBands: true, Alpha: true, header: beginNPY,
	},
})

const npyMagic = "\x93NUMPY"

// npyHeader is the most bytes of a header that are read. NumPy itself accepts 10000.
const npyHeader = 64 << 10

func parseNPY(src *io.SectionReader, o Options) (*header, error) {
	a, err := readArray(src)
	if err != nil {
		return nil, err
	}
	return a.header(src, o, a.body)
}

func describeNPY(src *io.SectionReader, d *Description) error {
	a, err := readArray(src)
	if err != nil {
		return err
	}
	d.Type, d.Planar, d.Compression = a.descr, a.fortran, "none"
	if name, _ := typeName(a.descr); name != "" {
		d.Type = name
	}
	d.Height, d.Width, d.Bands, err = a.picture(false)
	return err
}

// readArray reads the header of a NumPy array, which is a Python dictionary (numpy.lib.format,
// versions 1 to 3).
func readArray(src *io.SectionReader) (*array, error) {
	var head [12]byte
	if _, err := src.ReadAt(head[:10], 0); err != nil {
		return nil, damaged("npy", err)
	}
	version, body := head[6], int64(10)
	n := int64(binary.LittleEndian.Uint16(head[8:]))
	switch version {
	case 1:
	case 2, 3:
		if _, err := src.ReadAt(head[:], 0); err != nil {
			return nil, damaged("npy", err)
		}
		n, body = int64(binary.LittleEndian.Uint32(head[8:])), 12
	default:
		return nil, fmt.Errorf("unsupported .npy version %d; supported: 1 to 3; save the array again with numpy.save", version)
	}
	if n > npyHeader {
		return nil, damaged("npy", fmt.Errorf("its header has %d bytes, more than the limit of %d", n, npyHeader))
	}
	text := make([]byte, n)
	if _, err := src.ReadAt(text, body); err != nil {
		return nil, damaged("npy", err)
	}
	a, err := parseArray(string(text))
	if err != nil {
		return nil, damaged("npy", err)
	}
	a.body = body + n
	return a, nil
}

// array is the content of a header.
type array struct {
	descr   string
	fortran bool
	shape   []int
	body    int64 // where the values begin
}

// header describes the picture in an array whose values begin at byte body.
func (a *array) header(src *io.SectionReader, o Options, body int64) (*header, error) {
	h := new(header)
	var bands int
	var err error
	h.Height, h.Width, bands, err = a.picture(len(o.Bands) > 0)
	switch {
	case err != nil:
		return nil, err
	case h.Height < 1 || h.Width < 1 || bands < 1:
		return nil, fmt.Errorf(".npy shape %s has no pixels", shapeText(a.shape))
	case bands > maxSamples:
		return nil, fmt.Errorf("unsupported .npy shape %s; a pixel can have at most %d bands", shapeText(a.shape), maxSamples)
	}
	if h.stored, err = a.layout(bands); err != nil {
		return nil, err
	}
	// Columns need as many bytes as rows.
	if err := h.setRows(body, src.Size()); err != nil {
		return nil, damaged("npy", err)
	}
	if a.fortran {
		h.setColumns(src, body)
	}
	return h, nil
}

// picture returns the shape as that of a picture. bands is as for dropOnes.
func (a *array) picture(bands bool) (height, width, samples int, err error) {
	a.dropOnes(bands)
	if s := append(slices.Clip(a.shape), 1); len(a.shape) == 2 || len(a.shape) == 3 {
		return s[0], s[1], s[2], nil
	}
	return 0, 0, 0, fmt.Errorf("unsupported .npy shape %s; supported: (height, width) and (height, width, bands); change the shape with numpy.reshape", shapeText(a.shape))
}

// dropOnes drops leading dimensions of 1, such as those of a batch, as long as the rest is a picture.
// A picture of one row keeps its shape: (1, width, bands).
func (a *array) dropOnes(bands bool) {
	for len(a.shape) > 3 && a.shape[0] == 1 {
		a.shape = a.shape[1:]
	}
	if s := a.shape; len(s) == 3 && s[0] == 1 && s[2] > 4 && !bands {
		a.shape = s[1:]
	}
}

// setColumns completes the header of an array in Fortran order. It has one plane for each band, in
// which column follows column. So it is read as a picture of columns, and then transposed.
func (h *header) setColumns(src *io.SectionReader, body int64) {
	h.Width, h.Height = h.Height, h.Width // as stored
	h.place, h.orientation, h.stored.Planar = nil, transposed, true
	row, all, bands := int64(h.Width)*int64(h.stored.Bits/8), int64(h.Height), h.stored.Bands
	h.deliver = func(s *samples.Step) error {
		read := s.Planes()
		h.random = func(y int, dst [][]byte) error {
			planes := make([][]byte, bands)
			for _, band := range read {
				planes[band] = make([]byte, row)
			}
			for i, d := range dst {
				for _, band := range read {
					if _, err := src.ReadAt(planes[band], body+(int64(band)*all+int64(y+i))*row); err != nil {
						return err
					}
				}
				s.Row(d, planes, 0, nil)
			}
			return nil
		}
		return nil
	}
}

// typeName returns the name and the bits of a type in NumPy's notation: byte order, letter, number of
// bytes. The name is "" for other text.
func typeName(descr string) (name string, bits int) {
	if len(descr) < 3 || !strings.Contains("|<>=", descr[:1]) {
		return "", 0
	}
	size, err := strconv.ParseUint(descr[2:], 10, 16)
	if err != nil {
		return "", 0
	}
	if name = map[byte]string{'u': "uint", 'i': "int", 'f': "float", 'c': "complex"}[descr[1]]; name != "" {
		name += fmt.Sprint(8 * size)
	}
	return cmp.Or(name, map[string]string{"b1": "bool"}[descr[1:]], "unknown"), 8 * int(size)
}

// layout describes the values as pixels of that many bands.
func (a *array) layout(bands int) (l samples.Layout, err error) {
	name, bits := typeName(a.descr)
	t, ok := dtype.Parse(cmp.Or(map[string]string{"bool": "uint8", "float16": "float32"}[name], name))
	if !ok {
		return l, fmt.Errorf("unsupported .npy type %.40q; supported: integers, floating point and bool; convert the array with numpy.astype", a.descr)
	}
	l = bandsOf(bands, bits)
	if l.Type, l.Big = t, a.descr[0] == '>'; name == "bool" {
		l.White, l.Stretched = 1, true
	}
	if l.NotRGB = l.NotRGB || t.IsFloat() || t.IsSigned(); t != dtype.Uint8 {
		l.NoRange = fmt.Errorf(".npy type %s needs option scale=MIN,MAX: MIN becomes black and MAX white", a.descr)
	}
	if l.NoColours != nil {
		l.NoColours = fmt.Errorf(".npy shape %s: %w", shapeText(a.shape), l.NoColours)
	}
	return l, nil
}

func shapeText(shape []int) string {
	text := make([]string, 0, 4)
	for _, n := range shape[:min(len(shape), 4)] {
		text = append(text, strconv.Itoa(n))
	}
	if len(shape) > 4 {
		text = append(text, "…")
	}
	if len(shape) == 1 {
		text = append(text, "")
	}
	return "(" + strings.TrimSuffix(strings.Join(text, ", "), " ") + ")"
}

// maxDims is NumPy's limit on the dimensions of an array.
const maxDims = 64

// parseArray parses a Python dictionary with the three keys of a header.
func parseArray(text string) (*array, error) {
	p := &literal{text}
	a := new(array)
	seen := make(map[string]bool)
	if !p.accept("{") {
		return nil, errors.New("its header is not a dictionary")
	}
	for !p.accept("}") {
		key, ok := p.quoted()
		if !ok || !p.accept(":") || seen[key] {
			return nil, p.wrong()
		}
		seen[key] = true
		switch key {
		case "descr":
			if a.descr, ok = p.quoted(); !ok && p.accept("[") {
				return nil, errors.New("its values are records; only numbers are supported")
			}
		case "fortran_order":
			a.fortran = p.accept("True")
			ok = a.fortran || p.accept("False")
		case "shape":
			a.shape, ok = p.tuple()
		default:
			return nil, fmt.Errorf("its header has the unknown key %.20q", key)
		}
		if !ok || !p.accept(",") && !strings.HasPrefix(p.rest, "}") {
			return nil, p.wrong()
		}
	}
	if p.rest != "" || len(seen) != 3 {
		return nil, p.wrong()
	}
	return a, nil
}

// literal is the unread rest of a Python literal.
type literal struct{ rest string }

func (p *literal) wrong() error { return fmt.Errorf("its header has a syntax error at %.20q", p.rest) }

// accept skips a word and the white space around it, and reports whether the word came next.
func (p *literal) accept(word string) bool {
	rest, ok := strings.CutPrefix(strings.TrimLeft(p.rest, " \t\r\n"), word)
	if ok {
		p.rest = strings.TrimLeft(rest, " \t\r\n")
	}
	return ok
}

// quoted reads a string. Strings with escapes are refused: no key and no type has any.
func (p *literal) quoted() (string, bool) {
	for _, mark := range []string{"'", `"`} {
		if p.accept(mark) {
			s, rest, ok := strings.Cut(p.rest, mark)
			p.rest = rest
			p.accept("")
			return s, ok && !strings.Contains(s, `\`)
		}
	}
	return "", false
}

// tuple reads integers in parentheses. Python 2 wrote some of them with the suffix L.
func (p *literal) tuple() (ns []int, ok bool) {
	if !p.accept("(") {
		return nil, false
	}
	for !p.accept(")") {
		end := 0
		for end < len(p.rest) && p.rest[end] >= '0' && p.rest[end] <= '9' {
			end++
		}
		n, err := strconv.ParseInt(p.rest[:end], 10, 64)
		if err != nil || n > maxSide || len(ns) == maxDims {
			return nil, false
		}
		ns = append(ns, int(n))
		p.rest = p.rest[end:]
		p.accept("L")
		p.accept("")
		if !p.accept(",") && !strings.HasPrefix(p.rest, ")") {
			return nil, false
		}
	}
	return ns, true
}

// beginNPY returns the same header as numpy.save: version 1, padded to a multiple of 64 bytes.
func beginNPY(o Output) ([]byte, bool) {
	shape := fmt.Sprintf("(%d, %d)", o.Height, o.Width)
	if o.Channels > 1 {
		shape = fmt.Sprintf("(%d, %d, %d)", o.Height, o.Width, o.Channels)
	}
	order := '<'
	if o.Type.Bytes() == 1 {
		order = '|'
	}
	text := fmt.Sprintf("{'descr': '%c%c%d', 'fortran_order': False, 'shape': %s, }", order, o.Type.String()[0], o.Type.Bytes(), shape)
	// NumPy reserves 21 digits for the length of the first axis, so that arrays can grow in place.
	text += strings.Repeat(" ", 21-len(strconv.Itoa(o.Height)))
	const before, align = len(npyMagic) + 4, 64
	total := (before+len(text)+1)/align*align + align // NumPy adds 64 spaces if no padding is needed
	header := append([]byte(npyMagic), 1, 0)
	header = binary.LittleEndian.AppendUint16(header, uint16(total-before))
	header = fmt.Appendf(header, "%-*s\n", total-before-1, text)
	return header, true
}
