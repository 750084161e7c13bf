package tiff

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"os"
	"slices"

	"halorun/internal/codec/metadata"
)

// Stack is a file of several pages, made from files of one page that this package has written.
//
// The samples of all pages come first and follow each other without gaps, which is how ImageJ reads them.
// The directories follow.
type Stack struct {
	Name  string   // of the file, for notices
	Pages []string // paths of the files
	// Source is the file of whose pages these are the results. It gives the axes, and may be nil.
	Source *io.SectionReader
	// Stored returns the page of Source, from 1, from which a page comes.
	Stored func(page int) int
	metadata.Changes
	Big bool // as in Output
}

// Write writes the stack to an empty file, and returns notices for the user.
func (s Stack) Write(ctx context.Context, to *os.File) (notices []string, err error) {
	source, described := readStackSource(s.Source), metadata.Stack{Changes: s.Changes}
	described.Source = source.description
	starts, stays := make([]int64, len(s.Pages)), make([]bool, len(s.Pages))
	at, directories, room := int64(pageBytes), 0, int64(0)
	if _, err := to.Seek(at, io.SeekStart); err != nil {
		return nil, err
	}
	err = s.each(ctx, func(i int, p *pageFile) error {
		page := source.page(s.Stored(i + 1))
		page.Directory, page.Form = directories, p.form()
		starts[i], stays[i] = at, described.Add(page, p.directories[0].text(tagDescription, maxTag))
		at, directories, room, s.Big = at+p.size-p.start, directories+len(p.directories), room+p.start, s.Big || p.big
		return p.copySamples(ctx, to)
	})
	if err != nil {
		return nil, err
	}
	var tags []metadata.Tag // of the first directory
	text, notices := described.Description()
	if notices = append(notices, metadata.NameNotices(s.Name, text)...); text != nil {
		tags = append(source.imageJTags(s), metadata.Tag{Number: tagDescription, Type: typeASCII, Count: uint64(len(text) + 1), Data: append(text, 0)})
	}
	for _, t := range tags {
		room += int64(len(t.Data)) + 32
	}
	w := &linker{to: to, at: (at + 7) &^ 7, big: s.Big || at+room+8 > math.MaxUint32}
	if err := w.begin(); err != nil {
		return nil, err
	}
	return notices, s.each(ctx, func(i int, p *pageFile) error {
		for _, d := range p.directories {
			n, err := d.moved(starts[i]-p.start, w.big)
			if err != nil {
				return err
			}
			if !stays[i] || tags != nil {
				n.tags = slices.DeleteFunc(n.tags, func(t metadata.Tag) bool { return t.Number == tagDescription })
			}
			n.tags, tags = append(n.tags, tags...), nil
			if err := w.add(n); err != nil {
				return err
			}
		}
		return nil
	})
}

// pageFile is an open file of Stack.Pages.
type pageFile struct {
	*file
	from        *os.File
	directories []*directory // of the page, and of its mask
	start       int64        // of the samples, which reach to the end of the file
}

func (s Stack) each(ctx context.Context, do func(int, *pageFile) error) error {
	for i, path := range s.Pages {
		from, err := os.Open(path)
		if err != nil {
			return err
		}
		p := &pageFile{from: from}
		if err = p.read(); err != nil {
			err = fmt.Errorf("read the result of page %d, %s: %w", i+1, path, err)
		} else if err = context.Cause(ctx); err == nil {
			err = do(i, p)
		}
		if from.Close(); err != nil {
			return err
		}
	}
	return nil
}

func (p *pageFile) read() error {
	st, err := p.from.Stat()
	if err != nil {
		return err
	}
	if p.file, err = openFile(p.from, st.Size()); err != nil {
		return err
	}
	var places []uint64
	if err := p.walk(func(at uint64, _ bool) bool { places = append(places, at); return true }); err != nil {
		return err
	}
	for _, at := range places {
		d, err := p.directoryAt(at)
		if err != nil {
			return err
		}
		p.directories = append(p.directories, d)
	}
	if len(places) == 0 {
		return errShort
	}
	offsets, err := p.directories[0].wholes(p.directories[0].entries[tagStripOffsets], maxSegments)
	if err == nil {
		p.start = int64(offsets[0])
	}
	return err
}

func (p *pageFile) form() metadata.PageForm {
	d := p.directories[0]
	l := d.layout()
	return metadata.PageForm{Width: d.pixels()[0], Height: d.pixels()[1], Bands: l.samples, Bits: l.bits, Format: int(l.format)}
}

// copySamples lets the kernel copy them, in parts so that the job can be stopped.
func (p *pageFile) copySamples(ctx context.Context, to *os.File) error {
	const part = 64 << 20
	_, err := p.from.Seek(p.start, io.SeekStart)
	for rest := p.size - p.start; rest > 0 && err == nil; rest -= part {
		if _, err = io.CopyN(to, p.from, min(rest, part)); err == nil {
			err = context.Cause(ctx)
		}
	}
	return err
}

// moved returns the directory for a file in which its strips lie by bytes later.
func (d *directory) moved(by int64, big bool) (*node, error) {
	var tables []metadata.Tag
	for number, by := range map[uint16]int64{tagStripOffsets: by, tagStripByteCounts: 0} {
		values, err := d.wholes(d.entries[number], maxSegments)
		if err != nil {
			return nil, err
		}
		t := emptyTable(number, len(values), big)
		for i, v := range values {
			putTable(t.Data, big, i, int64(v)+by)
		}
		tables = append(tables, t)
		delete(d.entries, number)
	}
	room := d.size
	n, err := d.node(0, &room)
	if err == nil {
		n.tags = append(n.tags, tables...)
	}
	return n, err
}

// linker writes directories one after the other, and links each to the one before.
type linker struct {
	to   io.WriterAt
	big  bool
	at   int64 // of the next directory
	link int64 // where its offset belongs
}

func (c *linker) begin() error {
	_, _, tail, _ := sizes(c.big)
	c.link = int64(tail)
	_, err := c.to.WriteAt(begin(c.big), 0)
	return err
}

func (c *linker) add(n *node) error {
	_, _, tail, _ := sizes(c.big)
	if _, err := c.to.WriteAt(binary.LittleEndian.AppendUint64(nil, uint64(c.at))[:tail], c.link); err != nil {
		return err
	}
	written, err := c.to.WriteAt(n.appendAt(nil, int(c.at), c.big, nil), c.at)
	c.link, c.at = c.at+int64(n.linkAt(c.big)), c.at+int64(written)
	return err
}
