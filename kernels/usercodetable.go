package kernels

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"

	"halorun/internal/rowbuf"
)

// ReturnsRows reports whether the chain's result is a table.
func (c Chain) ReturnsRows() bool { return slices.ContainsFunc(c, Call.returnsRows) }

func (c Call) returnsRows() bool { return c.Def.RunsCode && c.Args.Text("returns") == ReturnsRows }

func checkRows(a Args) error {
	if a.Text("type") != "auto" || a.Int("bands") > 0 || a.Text("nodata") != "" {
		return errors.New("returns=rows gives a table; leave out type, bands and nodata")
	}
	return nil
}

// ReturnsRows reports whether the stage's decision is a *BlockRows.
func (s Stage) ReturnsRows() bool {
	_, ok := s.last().(blockRows)
	return ok
}

// blockRows is the Global after a Grid whose code returns rows of a table.
type blockRows struct{ keep }

// rowsMemory is how much of the results waits in memory. They are read only once, for which a file is quick enough.
const rowsMemory = 1 << 20

// longestRows is the size beyond which a result is kept in parts, which fit into messages.
const longestRows = 16 << 20

// DecisionBytes implements Global.
func (blockRows) DecisionBytes(Shape) int64 { return 2 * rowsMemory }

// Decide implements Global.
func (blockRows) Decide(_ Shape, _ []Rows, room Room) (Decision, error) {
	return &BlockRows{create: room.Scratch}, nil
}

// BlockRows is the FromBlocks that keeps the results of blocks as they are. It has no rows of pixels.
type BlockRows struct {
	create func() (Scratch, error) // may be nil
	file   Scratch                 // has the first bytes; may be nil
	size   int64                   // of the file
	rest   []byte
}

// PutBlock implements FromBlocks.
func (d *BlockRows) PutBlock(block int, result []byte) error {
	for part := range slices.Chunk(result, longestRows) {
		d.rest = binary.AppendUvarint(binary.AppendUvarint(d.rest, uint64(block)), uint64(len(part)))
		d.rest = append(d.rest, part...)
	}
	if len(d.rest) < rowsMemory || d.create == nil {
		return nil
	}
	if d.file == nil {
		file, err := d.create()
		if err != nil {
			return err
		}
		d.file = file
	}
	_, err := d.file.WriteAt(d.rest, d.size)
	d.size, d.rest = d.size+int64(len(d.rest)), d.rest[:0]
	return err
}

// Results returns a function that gives one result after the other, and then io.EOF. It leaves out empty ones, and gives
// very long ones in parts. A result is valid until the next call.
func (d *BlockRows) Results() func() (block int, result []byte, err error) {
	buffered := int(min(d.size+int64(len(d.rest)), 64<<10))
	from := bufio.NewReaderSize(io.MultiReader(io.NewSectionReader(d.file, 0, d.size), bytes.NewReader(d.rest)), buffered)
	var result []byte
	return func() (int, []byte, error) {
		block, err := binary.ReadUvarint(from)
		if err != nil {
			return 0, nil, err
		}
		size, err := binary.ReadUvarint(from)
		if err == nil {
			result = rowbuf.Resized(result, int(size))
			_, err = io.ReadFull(from, result)
		}
		return int(block), result, err
	}
}

var errNoPixels = errors.New("a table has no rows of pixels")

// Put, Local and Row implement Decision, and always fail.
func (*BlockRows) Put(int, []byte) error   { return errNoPixels }
func (*BlockRows) Local(int, []byte) error { return errNoPixels }
func (*BlockRows) Row(int, []byte) error   { return errNoPixels }

// Resolve implements Decision.
func (*BlockRows) Resolve(Peers) error { return nil }

// Bytes implements Decision.
func (d *BlockRows) Bytes() int64 { return int64(cap(d.rest)) }

// Close implements Decision.
func (d *BlockRows) Close() {
	if d.file != nil {
		d.file.Close()
		d.file = nil
	}
}
