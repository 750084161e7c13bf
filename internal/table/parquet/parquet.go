// Package parquet writes a table as Apache Parquet. Only the launcher links it.
package parquet

import (
	"context"
	"encoding/binary"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress/zstd"

	"halorun/internal/table"
)

const (
	// groupBytes is the size of a row group before compression. The writer keeps one group in memory.
	groupBytes = 32 << 20
	// batchBytes is about how much is collected before the writer gets it.
	batchBytes = 64 << 10
)

// Write writes the table. All columns may have nulls, and a vector is a list. The bytes depend only on the columns
// and on the values.
func Write(ctx context.Context, to io.Writer, t *table.Table) error {
	// Version 1 of pages and the plain encoding are what every reader knows.
	options := []parquet.WriterOption{
		schemaOf(t.Columns), parquet.DataPageVersion(1), parquet.DefaultEncodingFor(parquet.ByteArray, &parquet.Plain),
		parquet.Compression(&zstd.Codec{Level: zstd.SpeedFastest}), parquet.WriteBufferSize(1 << 20),
	}
	for _, c := range t.Columns {
		if c.Length > 0 { // no query asks for the range of all elements
			options = append(options, parquet.SkipPageBounds(valid(c.Name), "list", "element"), parquet.SkipPageStatistics(valid(c.Name), "list", "element"))
		}
	}
	w := &writer{Writer: parquet.NewWriter(to, options...), columns: t.Columns, batch: make([][]parquet.Value, len(t.Columns))}
	if err := t.Each(ctx, w.add); err != nil {
		return err
	}
	if err := w.writeBatch(); err != nil {
		return err
	}
	return w.Close()
}

type writer struct {
	*parquet.Writer
	columns          []table.Column
	batch            [][]parquet.Value // by column
	inBatch, inGroup int               // bytes
	elements         []byte
}

// The definition levels of a value, and of an element of a list.
const (
	present   = 1
	inList    = 2
	continues = 1 // the repetition level of all elements but the first
)

func (w *writer) add(cells []table.Cell) error {
	for i, cell := range cells {
		var err error
		switch c := &w.columns[i]; {
		case len(cell.Bytes) == 0:
			w.batch[i] = append(w.batch[i], parquet.NullValue().Level(0, 0, i))
		case c.Length > 0:
			err = w.addVector(i, cell)
		default:
			var v parquet.Value
			v, err = valueOf(cell, c.Type)
			w.batch[i] = append(w.batch[i], v.Level(0, present, i))
			if c.Type == table.Text {
				w.inBatch += len(cell.Bytes)
			}
		}
		if err != nil {
			return err
		}
		w.inBatch += 8
	}
	if w.inBatch < batchBytes {
		return nil
	}
	return w.writeBatch()
}

func valueOf(cell table.Cell, t table.Type) (parquet.Value, error) {
	switch t {
	case table.Text:
		return parquet.ByteArrayValue([]byte(valid(table.TextOf(cell.Bytes)))), nil
	case table.Bool:
		return parquet.BooleanValue(string(cell.Bytes) == "true"), nil
	case table.Int64:
		v, err := strconv.ParseInt(string(cell.Bytes), 10, 64)
		return parquet.Int64Value(v), err
	case table.Uint64:
		v, err := strconv.ParseUint(string(cell.Bytes), 10, 64)
		return parquet.Int64Value(int64(v)), err
	}
	v, err := cell.Float()
	if t == table.Float32 {
		return parquet.FloatValue(float32(v)), err
	}
	return parquet.DoubleValue(v), err
}

func (w *writer) addVector(column int, cell table.Cell) (err error) {
	c, values := &w.columns[column], w.batch[column]
	if w.elements, err = cell.Elements(w.elements, c.Length); err != nil {
		return err
	}
	first := len(values)
	for element := range slices.Chunk(w.elements, cell.Type.Bytes()) {
		var v parquet.Value
		switch c.Type {
		case table.Float32:
			v = parquet.FloatValue(math.Float32frombits(binary.LittleEndian.Uint32(element)))
		case table.Float64:
			v = parquet.DoubleValue(cell.Type.Float(element))
		case table.Bool:
			v = parquet.BooleanValue(element[0] != 0)
		default:
			v = parquet.Int64Value(int64(binary.LittleEndian.Uint64(element)))
		}
		values = append(values, v.Level(continues, inList, column))
	}
	values[first] = values[first].Level(0, inList, column)
	w.batch[column], w.inBatch = values, w.inBatch+c.Length*c.Type.Bytes()
	return nil
}

func (w *writer) writeBatch() error {
	for i, column := range w.ColumnWriters() {
		if _, err := column.WriteRowValues(w.batch[i]); err != nil {
			return err
		}
		w.batch[i] = w.batch[i][:0]
	}
	w.inGroup, w.inBatch = w.inGroup+w.inBatch, 0
	if w.inGroup < groupBytes {
		return nil
	}
	w.inGroup = 0
	return w.Flush()
}

// valid returns a text as Parquet demands it. The name of a file need not be UTF-8.
func valid(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }

func schemaOf(columns []table.Column) *parquet.Schema {
	var root ordered
	for _, c := range columns {
		node := leafOf(c.Type)
		if c.Length > 0 {
			node = parquet.List(node)
		}
		root.fields = append(root.fields, parquet.Group{valid(c.Name): parquet.Optional(node)}.Fields()...)
	}
	return parquet.NewSchema("schema", root)
}

func leafOf(t table.Type) parquet.Node {
	switch t {
	case table.Text:
		return parquet.String()
	case table.Bool:
		return parquet.Leaf(parquet.BooleanType)
	case table.Int64:
		return parquet.Int(64)
	case table.Uint64:
		return parquet.Uint(64)
	case table.Float32:
		return parquet.Leaf(parquet.FloatType)
	}
	return parquet.Leaf(parquet.DoubleType)
}

// ordered is a group whose fields keep their order. A parquet.Group sorts them by name.
type ordered struct {
	parquet.Group
	fields []parquet.Field
}

func (o ordered) Fields() []parquet.Field { return o.fields }
