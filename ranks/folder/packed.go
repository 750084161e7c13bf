package folder

import (
	"bytes"
	"encoding/binary"
	"reflect"

	"halorun/internal/raster"
)

// packedEntries holds entries in their order, in about 40 bytes each. With its ticket, an entry
// takes 600.
type packedEntries struct {
	count int
	// bytes has the fields in which most entries differ. A text has only what follows the beginning
	// that it shares with that of the entry before it.
	bytes          bytes.Buffer
	pushed, popped [4]string
	// runs has the other fields, once for all neighbours that share them.
	runs []entryRun
}

type entryRun struct {
	rest  *Entry
	count int
}

func (p *packedEntries) push(e Entry) {
	b := p.bytes.AvailableBuffer()
	for _, number := range []int64{int64(e.N), int64(e.Page), e.Size, e.ModTime, int64(e.Inode), int64(e.Polygon.Number)} {
		b = binary.AppendVarint(b, number)
	}
	for i, text := range []string{e.In, e.Out, e.Tag, e.Polygon.Name} {
		shared := 0
		for shared < min(len(text), len(p.pushed[i])) && text[shared] == p.pushed[i][shared] {
			shared++
		}
		b = binary.AppendVarint(b, int64(shared))
		b = binary.AppendVarint(b, int64(len(text)-shared))
		b = append(b, text[shared:]...)
		p.pushed[i] = text
	}
	p.bytes.Write(b)

	e.N, e.Page, e.Size, e.ModTime, e.Inode = 0, 0, 0, 0, 0
	e.In, e.Out, e.Tag, e.Polygon = "", "", "", raster.Polygon{}
	if p.count == 0 || !reflect.DeepEqual(&e, p.runs[len(p.runs)-1].rest) {
		p.runs = append(p.runs, entryRun{rest: &e})
	}
	p.runs[len(p.runs)-1].count++
	p.count++
}

// pop removes the first entry, which must exist.
func (p *packedEntries) pop() *Entry {
	run := &p.runs[0]
	e := *run.rest
	if run.count--; run.count == 0 {
		run.rest, p.runs = nil, p.runs[1:]
	}
	p.count--

	next := func() int64 {
		number, _ := binary.ReadVarint(&p.bytes) // push has written it
		return number
	}
	e.N, e.Page, e.Size, e.ModTime, e.Inode = int(next()), int(next()), next(), next(), uint64(next())
	e.Polygon.Number = int(next())
	for i, before := range p.popped {
		shared, more := next(), next()
		p.popped[i] = before[:shared] + string(p.bytes.Next(int(more)))
	}
	e.In, e.Out, e.Tag, e.Polygon.Name = p.popped[0], p.popped[1], p.popped[2], p.popped[3]
	return &e
}
