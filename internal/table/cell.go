package table

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"math"
	"strconv"
	"strings"
)

// ErrDamaged means that lines do not have the form that this package gives them.
var ErrDamaged = errors.New("the rows of the table are damaged")

// The first bytes of cells that are not numbers.
const (
	textMark  = '\''
	bytesMark = '['
)

// AppendText appends a cell of the type Text.
func AppendText(b []byte, text string) []byte { return appendEscaped(append(b, textMark), text) }

// TextOf returns the text of a cell that is not empty. A property may have numbers among its texts.
func TextOf(cell []byte) string { return unescaped(strings.TrimPrefix(string(cell), string(textMark))) }

var (
	escaper   = strings.NewReplacer("%", "%25", ",", "%2C", "\n", "%0A")
	unescaper = strings.NewReplacer("%25", "%", "%2C", ",", "%0A", "\n")
)

func appendEscaped(b []byte, text string) []byte { return append(b, escaper.Replace(text)...) }

func unescaped(text string) string {
	if !strings.Contains(text, "%") {
		return text
	}
	return unescaper.Replace(text)
}

// AppendVector appends a cell with little-endian elements.
func AppendVector(b, elements []byte) []byte {
	return base64.RawStdEncoding.AppendEncode(append(b, bytesMark), elements)
}

// bytesOf appends what AppendVector has encoded. Python pads it.
func bytesOf(dst, cell []byte) ([]byte, error) {
	for len(cell) > 1 && cell[len(cell)-1] == '=' {
		cell = cell[:len(cell)-1]
	}
	dst, err := base64.RawStdEncoding.AppendDecode(dst, cell[1:])
	if err != nil {
		return nil, ErrDamaged
	}
	return dst, nil
}

// Cell is a cell of a row.
type Cell struct {
	Bytes []byte // empty for null
	Type  Type   // in the row's own header, which may be narrower than the table's
}

// Float returns a number of any type. A Float32 keeps its exact value.
func (c Cell) Float() (float64, error) {
	bits := 64
	if c.Type == Float32 {
		bits = 32
	}
	v, err := strconv.ParseFloat(string(c.Bytes), bits)
	if err != nil && !errors.Is(err, strconv.ErrRange) {
		return 0, ErrDamaged
	}
	return v, nil
}

// Elements returns the bytes of a vector that has the given length, in the memory of buffer.
func (c Cell) Elements(buffer []byte, length int) ([]byte, error) {
	elements, err := bytesOf(buffer[:0], c.Bytes)
	if len(elements) != length*c.Type.Bytes() {
		return nil, ErrDamaged
	}
	return elements, err
}

// Float returns the first of some elements, which are numbers.
func (t Type) Float(elements []byte) float64 {
	if t == Float32 {
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(elements)))
	}
	v := binary.LittleEndian.Uint64(elements)
	switch t {
	case Int64:
		return float64(int64(v))
	case Uint64:
		return float64(v)
	}
	return math.Float64frombits(v)
}

// appendElement appends the first of some elements as a cell.
func (t Type) appendElement(b, elements []byte) []byte {
	switch t {
	case Bool:
		return strconv.AppendBool(b, elements[0] != 0)
	case Int64:
		return strconv.AppendInt(b, int64(binary.LittleEndian.Uint64(elements)), 10)
	case Uint64:
		return strconv.AppendUint(b, binary.LittleEndian.Uint64(elements), 10)
	}
	return AppendFloat(b, t.Float(elements), 8*t.Bytes())
}
