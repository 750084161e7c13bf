package tiff

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"halorun/internal/codec/metadata"
)

// Image is a parsed TIFF. Do not change its fields. Its methods are safe for concurrent use.
type Image struct {
	Width, Height int
	Channels      int  // 1 or 3, as delivered; one more if Alpha
	Alpha         bool // the last sample of each pixel is alpha
	Depth         int  // bits per sample in the file
	Orientation   int  // as in EXIF, 1 to 8; ReadRows does not apply it
	Big           bool
	Compression   string // a name for people
	Meta          metadata.Metadata
	Notices       []string // for the user: what was changed or dropped
	Corrections   []string // name the reasons why earlier versions delivered other pixels

	// Levels has the width and height of the page and of its reduced copies, the largest first. Meta
	// describes the page, whichever level is read.
	Levels [][2]int
	// Downsample is the width and height of a pixel, in pixels of the page.
	Downsample [2]float64

	file    *file
	blocks  *blocks
	unpack  *unpacker
	convert *converter
	blank   *blank // nil unless Sparse
	mode    mode
	open    bool // rows are stored as they are delivered

	decoded atomic.Int64 // pixels

	mu      sync.Mutex      // protects the fields below, which only modeRows uses
	cursors map[int]*cursor // by column of cells
	row     int             // their row of cells
}

// mode says how strips and tiles are decoded.
type mode int

const (
	modeRaw   mode = iota // uncompressed: rows are read directly
	modeWhole             // small blocks are decoded completely
	modeRows              // large blocks are decoded row by row, from top to bottom
)

// wholeBytes is the largest size of a cell that is decoded completely, with its pixels.
const wholeBytes = 24 << 20

// sharedRows is the least number of rows of blocks for Options.Whole. Fewer are hardly worth the memory.
const sharedRows = 4

// Parse reads the directory of a picture, but not the samples. size is the size of the file. Parse
// allocates memory for the directory only after checking its size, and for the tables of blocks
// only if the blocks are not in ascending order.
func Parse(src io.ReaderAt, size int64, o Options) (*Image, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	f, err := openFile(src, size)
	if err != nil {
		return nil, damaged(err)
	}
	f.known = o.At
	p, err := f.pyramid(o.Page)
	if err != nil {
		return nil, err
	}
	var notices []string
	meta, orientation := p.metadata(&notices)
	m, err := p.image(o, orientation)
	if err != nil {
		return nil, err
	}
	m.Meta, m.Orientation, m.Notices = meta, orientation, append(m.Notices, notices...)
	if notice := f.endNotice(p.levels[0].at); notice != "" {
		m.Notices = append(m.Notices, notice)
	}
	return m, nil
}

func (p *pyramid) image(o Options, orientation int) (*Image, error) {
	d, sizes, err := p.choose(o, orientation)
	if err != nil {
		return nil, err
	}
	l := d.layout()
	for _, tag := range []uint16{tagWidth, tagHeight, tagOrientation} {
		d.number(tag, 0) // reports the damage that the search for levels ignores
	}
	if d.err != nil {
		return nil, damaged(d.err)
	}
	if err := l.supported(o); err != nil {
		return nil, err
	}
	m := &Image{
		Width: d.shown[0], Height: d.shown[1], Levels: sizes, Downsample: d.downsample, Notices: p.notices,
		Depth: l.bits, Big: d.big, Compression: schemes[l.compression].name, file: d.file,
	}
	planes, inBlock := l.planes()
	if m.blocks, err = d.layOut(planes, inBlock*l.bits); err != nil {
		return nil, damaged(err)
	}
	m.blocks.volume = d.volume()
	m.blocks.volume.chosen = p.slice
	m.Notices = slices.Concat(m.Notices, p.levels[0].volume().notices(o.Page), p.channelNotices(l, o.Bands))
	if d.untaggedFax() {
		m.Corrections = append(m.Corrections, "white of faxes")
	}
	if l.planar && m.blocks.volume.layers > 1 {
		m.Corrections = append(m.Corrections, "planes of volumes")
	}
	expansion := schemes[l.compression].expansion
	m.blocks.packed = l.compression != compressNone || l.chroma.some()
	if l.chroma.some() {
		expansion *= 3 // a pixel of three samples may be stored as little more than one
	}
	background := p.background(l)
	m.blocks.sparse = background != nil
	if err := m.blocks.check(expansion); err != nil {
		return nil, damaged(err)
	}
	if l.compression == compressLERC && m.blocks.cellBytes() > maxLERC*int64(l.bits/8) {
		return nil, fmt.Errorf("unsupported TIFF with LERC strips or tiles of %d×%d pixels; make them smaller with gdal_translate -co TILED=YES", m.blocks.blockW, m.blocks.blockH)
	}
	if isFax(l.compression) && m.blocks.blockW > maxFaxWidth {
		return nil, fmt.Errorf("unsupported TIFF with fax compression of %d pixels a row; the maximum is %d", m.blocks.blockW, maxFaxWidth)
	}
	if m.convert, err = d.converter(l, o, m.blocks.blockW); err != nil {
		return nil, damaged(err)
	}
	m.Channels, m.Alpha = m.convert.channels, m.convert.mixer != nil && m.convert.mixer.Keep
	if m.Sparse() {
		m.blank = m.newBlank(background)
	}
	if m.unpack, err = d.unpacker(l, inBlock, m.blocks.blockW, expansion, o.Strict); err != nil {
		return nil, damaged(err)
	}
	if d.err != nil {
		return nil, damaged(d.err)
	}
	if old := m.unpack.old; old != nil && m.blocks.cells() == 1 {
		// Some programs give the strip fewer bytes than the header.
		if _, n, err := m.blocks.place(0); err == nil && n < old.n {
			m.blocks.only = [2]int64{old.at, old.n}
		}
	}
	m.mode, m.open = m.chooseMode(l, o.Whole), l.compression == compressNone && m.convert.copies && !l.reversed && m.blocks.across == 1 && m.blocks.blockW == m.Width
	if m.mode == modeRows && m.rowsMemory() > rowsBytes {
		return nil, fmt.Errorf("unsupported TIFF with %d large tiles side by side, each with %d×%d pixels; make the tiles smaller with tiffcp -t -w 256 -l 256",
			m.blocks.across, m.blocks.blockW, m.blocks.blockH)
	}
	switch {
	case o.Scale != nil || l.photometric == colourMap:
	case l.logLuv:
		m.Notices = append(m.Notices, logLuvNotice)
	case l.bits == 16:
		m.Notices = append(m.Notices, metadata.Reduced)
	case l.bits > 8:
		m.Notices = append(m.Notices, fmt.Sprintf("%d bits reduced to 8: 0 to %d became 0 to 255; option scale chooses another range", l.bits, 1<<l.bits-1))
	}
	if m.convert.notice != "" {
		m.Notices = append(m.Notices, m.convert.notice)
	}
	return m, nil
}

// rowsBytes is the most memory for decoding large tiles side by side.
const rowsBytes = 1 << 30

func (m *Image) chooseMode(l layout, whole int64) mode {
	switch cell := m.blocks.cellBytes() + m.pixelBytes(); {
	case l.compression == compressNone && !l.chroma.some():
		return modeRaw
	case cell <= wholeBytes || l.compression == compressLERC || l.compression == compressWebP || int64(m.blocks.blockH) == 1:
		return modeWhole
	case cell <= whole && m.blocks.down >= sharedRows:
		return modeWhole
	case l.planar && m.Sparse(): // a cursor needs all planes
		return modeWhole
	}
	return modeRows
}

// cellBytes returns the decoded size of the blocks of a cell.
func (b *blocks) cellBytes() int64 { return int64(b.planes) * b.rowBytes * int64(b.blockH) }

// pixelBytes returns the size of the pixels of a cell, as they are delivered.
func (m *Image) pixelBytes() int64 {
	return int64(min(m.blocks.blockW, m.Width)) * int64(min(m.blocks.blockH, m.Height)) * int64(m.Channels)
}
