package tiff

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"os"

	"halorun/internal/codec/metadata"
	"halorun/kernels/dtype"
)

// Stack is a file of several pages, made from files of one page that this package has written.
//
// The samples of all pages come first and follow each other without gaps, which is how ImageJ reads them.
// Their levels and the directories follow. Levels are in SubIFDs, because readers cannot tell to which of
// several pages an overview in the chain belongs.
type Stack struct {
	Name  string   // of the file, for notices
	Pages []string // paths of the files
	// Source is the file of whose pages these are the results. It gives the axes, and may be nil.
	Source *io.SectionReader
	// Stored returns the page of Source, from 1, from which a page comes.
	Stored func(page int) int
	metadata.Changes
	Big bool // as in Output

	// OME says that the pages have the Flavour OME. The file then always gets OME-XML.
	OME bool
	// Planes says where the pages lie, if Source is not a TIFF.
	Planes metadata.Planes
}

// Write writes the stack to an empty file, and returns notices for the user.
func (s Stack) Write(ctx context.Context, to *os.File) (notices []string, err error) {
	source := readStackSource(s.Source)
	described := metadata.Stack{Source: source.description, Changes: s.Changes, OME: s.OME}
	if source.first != nil && (s.OME || source.isImageJ()) { // pages with levels have OME-XML instead of ImageJ's description
		s.Planes = s.sourcePlanes()
	}
	if len(s.Planes.Places) > 0 {
		described.Series = []metadata.Series{{Planes: s.Planes}}
	}
	var stored []int
	moves, stays := make([]struct{ full, reduced int64 }, len(s.Pages)), make([]bool, len(s.Pages))
	at, directories, room, levels := int64(pageBytes), 0, int64(0), false
	if _, err := to.Seek(at, io.SeekStart); err != nil {
		return nil, err
	}
	err = s.each(ctx, func(i int, p *pageFile) error {
		page := source.page(s.Stored(i + 1))
		page.Directory, page.Form = directories, p.form()
		if s.OME {
			page.Apart, page.Form.Bands = len(p.chain) > 1, page.Form.Bands*len(p.chain)
		}
		own := p.chain[0].text(tagDescription, maxTag)
		described.Add(page, own)
		moves[i].full, stays[i], stored = at-p.full, !metadata.DescribesAxes(own), append(stored, s.Stored(i+1))
		at, directories, room, s.Big = at+p.size-p.full, directories+len(p.chain), room+p.start, s.Big || p.big
		levels = levels || p.start < p.full
		return p.copySamples(ctx, to, p.full, p.size)
	})
	if err == nil && levels {
		err = s.each(ctx, func(i int, p *pageFile) error {
			moves[i].reduced, at, room = at-p.start, at+p.full-p.start, room+p.start // SubIFDs take more room
			return p.copySamples(ctx, to, p.start, p.full)
		})
	}
	if err != nil {
		return nil, err
	}
	var tags []metadata.Tag // of the first directory
	text, notices := described.Description()
	notices = append(notices, metadata.NameNotices(s.Name, text)...)
	if text != nil && !described.OME {
		tags = source.imageJTags(stored, s.Changes)
	}
	if text != nil {
		room += int64(len(text)) + 33
	}
	for _, t := range tags {
		room += int64(len(t.Data)) + 32
	}
	w := &linker{to: to, at: (at + 7) &^ 7, big: s.Big || at+room+8 > math.MaxUint32}
	if err := w.begin(); err != nil {
		return nil, err
	}
	return notices, s.each(ctx, func(i int, p *pageFile) error {
		for j, d := range p.chain {
			by := moves[i].full
			if d.reduced() {
				by = moves[i].reduced
			}
			n, err := d.moved(by, w.big)
			if err != nil {
				return err
			}
			for _, below := range p.below[j] {
				level, err := below.moved(moves[i].reduced, w.big)
				if err != nil {
					return err
				}
				level.dropDescription()
				if below.peek(tagNewSubfileType, 0)&subfileMask == 0 && !s.OME {
					level.describe(metadata.OfLevel(text, d.pixels(), below.pixels()))
				}
				n.below = append(n.below, level)
			}
			if !stays[i] && !d.reduced() {
				n.dropDescription()
			}
			n.describe(text)
			n.tags, tags, text = append(n.tags, tags...), nil, nil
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
	from  *os.File
	chain []*directory   // of the page and its mask, or of its channels
	below [][]*directory // the levels of each
	// The samples of the levels begin at start. Those of the full size begin at full, and reach to the end.
	start, full int64
}

func (s Stack) each(ctx context.Context, do func(int, *pageFile) error) error {
	for i, path := range s.Pages {
		from, err := os.Open(path)
		if err != nil {
			return err
		}
		p := &pageFile{from: from}
		if err = p.read(len(s.Pages) > 1); err != nil {
			err = fmt.Errorf("read the result of page %d, %s: %w", i+1, path, err)
		} else if err = context.Cause(ctx); err == nil {
			err = do(i, p)
		}
		from.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// read finds the directories. With lower, it puts overviews below their page.
func (p *pageFile) read(lower bool) error {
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
	if len(places) == 0 {
		return errShort
	}
	var all []*directory
	for i, at := range places {
		d, err := p.directoryAt(at)
		if err != nil {
			return err
		}
		below := d.subIFDs()
		all = append(append(all, d), below...)
		if lower && i > 0 && d.reduced() {
			p.below[0] = append(p.below[0], d)
		} else {
			p.chain, p.below = append(p.chain, d), append(p.below, below)
		}
	}
	p.start = p.size
	for i, d := range all {
		offsets, err := d.wholes(d.entries[d.tables()[0]], maxSegments)
		if err != nil {
			return err
		}
		p.start = min(p.start, int64(offsets[0]))
		if i == 0 {
			p.full = int64(offsets[0])
		}
	}
	return nil
}

func (d *directory) reduced() bool { return d.peek(tagNewSubfileType, 0)&subfileReduced != 0 }

// tables returns the tags with the offsets and the sizes of strips or tiles.
func (d *directory) tables() [2]uint16 {
	if d.tiled() {
		return [2]uint16{tagTileOffsets, tagTileByteCounts}
	}
	return [2]uint16{tagStripOffsets, tagStripByteCounts}
}

func (p *pageFile) form() metadata.PageForm {
	d := p.chain[0]
	l := d.layout()
	return metadata.PageForm{Width: d.pixels()[0], Height: d.pixels()[1], Bands: l.samples, Type: dtype.Type(l.bits + int(l.format))}
}

// copySamples lets the kernel copy them, in parts so that the job can be stopped.
func (p *pageFile) copySamples(ctx context.Context, to *os.File, from, end int64) error {
	const part = 64 << 20
	_, err := p.from.Seek(from, io.SeekStart)
	for rest := end - from; rest > 0 && err == nil; rest -= part {
		if _, err = io.CopyN(to, p.from, min(rest, part)); err == nil {
			err = context.Cause(ctx)
		}
	}
	return err
}

// moved returns the directory for a file in which its strips or tiles lie by bytes later.
func (d *directory) moved(by int64, big bool) (*node, error) {
	var tables []metadata.Tag
	for number, by := range map[uint16]int64{d.tables()[0]: by, d.tables()[1]: 0} {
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
