package tiff

import (
	"bytes"
	"io"
	"math"
	"reflect"
	"slices"

	grid "halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// PageWriter is the container of a page of a stack: Tiles or Strips.
type PageWriter interface {
	grid.Container
	omeForm() metadata.OMEForm
	// mayNeedBig reports whether the page alone would be a BigTIFF, whatever its pieces.
	mayNeedBig() bool
	// directories returns the directories without tables, by level: those of the image or of each band,
	// then those of the mask. The metadata has no effect on what they say about the samples.
	directories(m metadata.Metadata, big bool) [][]*node
	// tables returns the offsets and sizes for each directory of a level, whose pieces begin at the given offset.
	tables(pieces []uint32, at int64, big bool) [][]metadata.Tag
}

// Framer implements pyramid.Framer for a TIFF of several pages: once all pieces (encoded strips or
// tiles) have their sizes, it makes the header before them and the directories after them. A plane
// is a page of the output, from 0.
//
// The full-size samples of all pages come first and without gaps, which is how ImageJ reads them.
// The reduced levels and the directories follow. Levels are in SubIFDs, because readers cannot tell
// to which of several pages an overview in the chain belongs.
type Framer struct {
	Name  string // of the file, for notices
	Count int
	Page  func(plane int) PageWriter
	Meta  func(plane int) (metadata.Metadata, error)
	// Source is the input TIFF, whose description gives the axes. It may be nil.
	Source *io.SectionReader
	Stored []int // the page of Source, from 1, for each plane
	metadata.Changes
	Big bool // write a BigTIFF even if a TIFF would be enough

	// OME says that the file gets OME-XML. The pages have the Flavour OME, unless Translates is set.
	OME, Translates bool
	// From has the stored channel, from 0, of each band of pages that are Banded; -1 if it has none.
	From []int
	// Series says where the planes lie. Without Source, a plain file gets OME-XML, too.
	Series []metadata.Series
}

// framing is the state of a call of Frame.
type framing struct {
	Framer
	sizes func(plane int) [][]uint32
	pages []framedPage
	end   int64          // of the last piece
	text  []byte         // the description of the file
	tags  []metadata.Tag // further ones for the first directory
}

type framedPage struct {
	meta          *metadata.Metadata // neighbours share it if they can
	full, reduced int64              // the offsets of the full size, and of the other levels
	stays         bool               // the page keeps its own description, which names no axes
}

// Frame implements pyramid.Framer.
func (f Framer) Frame(pieces func(plane int) [][]uint32) (frame grid.Frame, err error) {
	s := &framing{Framer: f, sizes: pieces, pages: make([]framedPage, f.Count)}
	s.place()
	if frame.Notices, err = s.describe(); err != nil {
		return frame, err
	}
	big := s.Big || s.end > math.MaxUint32
	frame.Trailer = s.trailer(big)
	if !big && s.end+int64(len(frame.Trailer)) > math.MaxUint32 {
		big = true
		frame.Trailer = s.trailer(big)
	}
	_, _, link, _ := sizes(big)
	frame.Header = pad(begin(big), pageBytes)
	putTable(frame.Header[link:], big, 0, int64(aligned(int(s.end))))
	return frame, nil
}

// place finds the offsets of all pages.
func (s *framing) place() {
	full, reduced := int64(pageBytes), int64(0)
	for i := range s.pages {
		s.pages[i].full, s.pages[i].reduced, s.Big = full, reduced, s.Big || s.Page(i).mayNeedBig()
		levels := s.sizes(i)
		full += grid.Sum(levels[0])
		for _, pieces := range levels[1:] {
			reduced += grid.Sum(pieces)
		}
	}
	for i := range s.pages {
		s.pages[i].reduced += full
	}
	s.end = full + reduced
}

// describe gets the metadata of all pages, and makes the description of the file.
func (s *framing) describe() (notices notice.List, err error) {
	source := readStackSource(s.Source)
	described := metadata.Stack{Source: source.description, Changes: s.Changes, OME: s.OME}
	if s.Source == nil || len(s.Series) == 1 && (s.OME || source.isImageJ()) { // pages with levels have OME-XML instead of ImageJ's
		described.Series = s.Series
	}
	var given, meta *metadata.Metadata
	var own, listed []byte // the description that the page has, and that for the file
	chain, directories, getsOME := 0, 0, false
	for i := range s.pages {
		m, err := s.Meta(i)
		if err != nil {
			return nil, err
		}
		if i == 0 { // axes that nobody has named are not worth a new description
			isNewStack := s.Source == nil && s.Series != nil && s.Count > 1
			getsOME = isNewStack && !s.OME && (!s.Series[0].Guessed || m.IsPlane())
		}
		p := s.Page(i)
		if i == 0 || p != s.Page(i-1) || !reflect.DeepEqual(m, *given) {
			copied := m
			given, meta = &m, &copied
			translate := s.Translates || getsOME && !m.IsOME()
			if translate {
				meta.Resolution = m.OMEResolution()
			}
			all := p.directories(*meta, false)
			own, chain = all[0][0].description(), len(all)
			listed = own
			if translate {
				listed = m.OMEXML(p.omeForm())
				notices.Add(m.OMENotices()...)
			}
		}
		page := metadata.StackPage{Stored: i}
		if s.Source != nil {
			page = source.page(s.Stored[i])
		}
		form := p.omeForm()
		page.Directory, page.BandPages = directories, form.BandPages
		page.Form = metadata.PageForm{Width: form.Width, Height: form.Height, Bands: form.Bands, Type: form.Type}
		page.KeepsText = !metadata.DescribesAxes(own)
		described.Add(page, listed)
		s.pages[i].meta, s.pages[i].stays, directories = meta, page.KeepsText, directories+chain
	}
	var lost notice.List
	s.text, lost = described.Description()
	notices.Add(lost...)
	if s.text != nil && !described.OME {
		s.tags = source.imageJTags(s.Stored, s.channels(source), s.Changes)
	}
	return append(notices, metadata.NameNotices(s.Name, s.text)...), nil
}

// channels returns the channel of the source for each directory of a page that is Banded, or nil if one has none.
func (s *framing) channels(source stackSource) []int {
	form := s.Page(0).omeForm()
	if !s.Banded || form.Bands > 1 && !form.BandPages || slices.Contains(s.From, -1) || source.page(1).StoredBands > 1 {
		return nil
	}
	return s.From
}

// description returns nil if the directory has none.
func (n *node) description() []byte {
	if i := slices.IndexFunc(n.tags, func(t metadata.Tag) bool { return t.Number == tagDescription }); i >= 0 {
		return bytes.TrimRight(n.tags[i].Data, "\x00")
	}
	return nil
}

// trailer returns all directories, each linked to the one before.
func (s *framing) trailer(big bool) []byte {
	b, link := make([]byte, aligned(int(s.end))-int(s.end)), -1
	var bare [][]*node
	for i, page := range s.pages {
		if i == 0 || page.meta != s.pages[i-1].meta {
			bare = s.Page(i).directories(*page.meta, big)
		}
		for _, n := range s.chain(i, bare, big) {
			if link >= 0 {
				putTable(b[link:], big, 0, s.end+int64(len(b)))
			}
			link = len(b) + n.linkAt(big)
			b = n.appendAt(b, int(s.end), big, nil)
		}
	}
	return b
}

// chain returns those directories of a page that are in the file's chain, with the others below them. bare is what
// PageWriter.directories has returned.
func (s *framing) chain(i int, bare [][]*node, big bool) (chain []*node) {
	p, page, pieces := s.Page(i), s.pages[i], s.sizes(i)
	all := make([][]*node, len(bare))
	for j := range all {
		all[j] = make([]*node, len(pieces))
	}
	at := page.reduced
	for level := range slices.Backward(pieces) {
		if level == 0 {
			at = page.full
		}
		for j, tables := range p.tables(pieces[level], at, big) {
			all[j][level] = &node{tags: slices.Concat(bare[j][level].tags, tables), subs: bare[j][level].subs}
		}
		at += grid.Sum(pieces[level])
	}
	var overviews []*node
	for _, levels := range all {
		chain = append(chain, levels[0])
		if !page.stays {
			levels[0].dropDescription()
		}
		if s.OME {
			levels[0].below = levels[1:]
		} else {
			overviews = append(overviews, levels[1:]...)
		}
	}
	if i == 0 {
		chain[0].describe(s.text)
		chain[0].tags = append(chain[0].tags, s.tags...)
	}
	if s.Count == 1 || s.OME {
		return append(chain, overviews...)
	}
	sizes := p.Layout().Levels
	for level, n := range all[0][1:] {
		n.dropDescription()
		if i == 0 {
			n.describe(metadata.OfLevel(s.text, [2]int{sizes[0].Width, sizes[0].Height}, [2]int{sizes[level+1].Width, sizes[level+1].Height}))
		}
	}
	chain[0].below = overviews
	return chain
}
