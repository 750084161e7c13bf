package tiff

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// Image is a parsed TIFF. Do not change its fields. After Deliver, its methods are safe for concurrent use.
type Image struct {
	Width, Height int
	Stored        samples.Layout
	Channels      int // bytes of a pixel, after Deliver
	Depth         int // bits per sample in the file
	Orientation   int // as in EXIF, 1 to 8; ReadArea does not apply it
	Big           bool
	Compression   string // a name for people
	Kind          metadata.Kind
	Array         bool    // tifffile has written it from an array without named axes
	White         float64 // as in metadata.Image, if a tag states it
	Meta          metadata.Metadata
	Notices       notice.List // for the user: what was changed or dropped
	Corrections   []string    // name the reasons why earlier versions delivered other pixels

	// Levels has the width and height of the page and of its reduced copies, the largest first. Meta
	// describes the page, whichever level is read.
	Levels [][2]int
	// Downsample is the width and height of a pixel, in pixels of the page.
	Downsample [2]float64

	file    *file
	blocks  *blocks
	unpack  *unpacker
	pyramid *pyramid
	level   level
	options Options
	blank   [][]byte // 8 decoded pixels of each plane where blocks are not stored; nil unless Sparse

	step   *samples.Step
	planes []int  // that the step reads
	mask   *Image // nil unless the step uses it
	mode   mode
	open   bool // rows are stored as they are delivered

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

// Parse reads the directory of an image, but not the samples. size is the size of the file. Parse
// allocates memory for the directory only after checking its size, and for the tables of blocks
// only if the blocks are not in ascending order.
func Parse(src io.ReaderAt, size int64, o Options) (*Image, error) {
	if o.Page < 0 {
		return nil, fmt.Errorf("invalid page %d; the first page is 1", o.Page)
	}
	f, err := openFile(src, size)
	if err != nil {
		return nil, damaged(err)
	}
	p, err := f.pyramid(o.Page)
	if err != nil {
		return nil, err
	}
	return p.parse(o)
}

func (p *pyramid) parse(o Options) (*Image, error) {
	var notices notice.List
	meta, orientation := p.metadata(&notices)
	m, err := p.image(o, orientation)
	if err != nil {
		return nil, err
	}
	m.Meta, m.Orientation, m.Notices = meta, orientation, append(m.Notices, notices...)
	page := p.levels[0]
	m.White = page.white()
	if m.Stored.Bands > 1 && metadata.CallsBandsChannels(page.common.head()) {
		m.Kind = metadata.Channels
	}
	m.Array = metadata.LacksAxes(page.common.head())
	var corrections []string
	m.Meta, corrections = meta.WithImageJ(page.common.head(), m.Stored.Bands)
	m.Corrections = append(m.Corrections, corrections...)
	if page.bare() {
		return m, nil
	}
	if page.hasBrokenLink(page.at) {
		m.Notices.Addf("the link to the next page is damaged; later pages are missing, if there were any")
	}
	return m, nil
}

func (p *pyramid) image(o Options, orientation int) (*Image, error) {
	d, sizes, err := p.choose(o, orientation)
	if err != nil {
		return nil, err
	}
	m, err := p.open(d, o)
	if err != nil {
		return nil, err
	}
	m.Levels, m.Notices = sizes, slices.Concat(p.notices, p.levels[0].volume().notices(o.Page))
	m.Stored.Masked = p.maskOf(d) != nil
	m.Stored.Nodata = respelled(p.nodata())
	m.Stored.Intensities = m.Stored.Palette != nil && d.common.stacked()
	return m, nil
}

// nodata returns the text of GDAL's value for missing samples, or "".
func (p *pyramid) nodata() string {
	text := strings.Trim(string(p.levels[0].text(tagGDALNoData, headBytes)), " \t\r\n\x00")
	return strings.Replace(text, "-nan", "nan", 1) // as C prints some NaNs
}

// respelled converts the text of GDAL's nodata tag, with one spelling each for infinity and NaN.
func respelled(text string) dtype.Nodata {
	sign := text[:len(text)-len(strings.TrimLeft(text, "+-"))]
	begins := func(start string) bool { return strings.HasPrefix(strings.ToLower(text[len(sign):]), start) }
	switch { // as C libraries print these values, above all Microsoft's
	case begins("1.#inf"):
		return dtype.Nodata(sign + "inf")
	case slices.ContainsFunc([]string{"nan", "1.#qnan", "1.#snan", "1.#ind"}, begins):
		return "nan"
	}
	return dtype.Nodata(text)
}

// open prepares the decoding of a level or a mask.
func (p *pyramid) open(d level, o Options) (m *Image, err error) {
	l := d.layout()
	for _, tag := range []uint16{tagWidth, tagHeight, tagOrientation} {
		d.number(tag, 0) // reports the damage that the search for levels ignores
	}
	if d.err != nil {
		return nil, damaged(d.err)
	}
	if err := l.supported(); err != nil {
		return nil, err
	}
	m = &Image{
		Width: d.shown[0], Height: d.shown[1], Downsample: d.downsample, pyramid: p, level: d, options: o,
		Depth: l.depth(), Big: d.big, Compression: schemes[l.compression].name, file: d.file,
	}
	planes, inBlock := l.planes()
	if m.blocks, err = d.layOut(planes, inBlock*l.bits); err != nil {
		return nil, damaged(err)
	}
	m.blocks.volume = d.volume()
	m.blocks.volume.chosen = p.slice
	if d.untaggedFax() {
		m.Corrections = append(m.Corrections, "white of faxes")
	}
	if d.isRGBOfTifffile(l) {
		m.Corrections = append(m.Corrections, "RGB of JPEG 2000")
	}
	if l.planar && m.blocks.volume.layers > 1 {
		m.Corrections = append(m.Corrections, "planes of volumes")
	}
	if l.compression == compressLERC && l.format == sampleFloat && inBlock == 2 { // more bands were refused
		m.Corrections = append(m.Corrections, "second band of LERC")
	}
	expansion := schemes[l.compression].expansion
	m.blocks.packed = l.compression != compressNone || l.chroma.some()
	if l.chroma.some() {
		expansion *= 3 // a pixel of three samples may be stored as little more than one
	}
	background := p.background(d.directory, l, p.nodata())
	m.blocks.sparse = background != nil
	m.blocks.announce(o.Expect)
	if err := m.blocks.check(expansion); err != nil {
		return nil, damaged(err)
	}
	if l.compression == compressLERC && m.blocks.blockBytes() > maxLERC*int64(l.bits/8) {
		return nil, fmt.Errorf("unsupported TIFF with LERC strips or tiles of %d×%d pixels; make them smaller with gdal_translate -co TILED=YES", m.blocks.blockW, m.blocks.blockH)
	}
	if isFax(l.compression) && m.blocks.blockW > maxFaxWidth {
		return nil, fmt.Errorf("unsupported TIFF with fax compression of %d pixels a row; the maximum is %d", m.blocks.blockW, maxFaxWidth)
	}
	if m.Stored, err = d.samples(l); err != nil {
		return nil, damaged(err)
	}
	if m.Stored.Model != nil && l.lab() && o.SRGB {
		m.Stored.Model = d.labConverter(l).forSRGB().row
		m.Corrections = append(m.Corrections, "white of Lab")
	}
	if m.Sparse() {
		m.blank = m.newBlank(background)
	}
	if m.unpack, err = d.unpacker(l, inBlock, m.blocks.blockW, expansion, o.Tolerated); err != nil {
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
	return m, nil
}

// Deliver sets the step that converts decoded rows, and completes the notices. It must be called once,
// before rows are read. Planes that the step does not read are never decoded.
func (m *Image) Deliver(step *samples.Step) (err error) {
	l, b := m.unpack.layout, m.blocks
	m.step, m.planes, m.Channels = step, step.Planes(), step.PixelBytes()
	raw := l.compression == compressNone && !l.reversed
	wholeRows := !l.planar && b.across == 1 && b.blockW == m.Width
	m.mode, m.open = m.chooseMode(l), raw && wholeRows && step.Copies()
	switch {
	case m.mode == modeRows && m.rowsMemory() > rowsBytes:
		return fmt.Errorf("unsupported TIFF with %d large tiles side by side, each with %d×%d pixels; make the tiles smaller with tiffcp -t -w 256 -l 256",
			b.across, b.blockW, b.blockH)
	case l.logLuv && step.Converted && step.Type == m.Stored.Type:
		return notice.Errorf("option scale does not work with SGI LogLuv; leave it out")
	case l.lab() && !step.Chosen:
		m.Notices.Add(notice.Of("CIE Lab became RGB of 8 bits").Use("bands=1,2,3", "{} reads the stored numbers"))
	case l.logLuv:
		m.Notices.Addf("LogLuv reduced to 8 bits: a luminance of 1 or more became white")
	}
	if m.Sparse() && step.Nodata != "" { // other jobs keep the 0 that they have always read for Microsoft's spellings
		m.blank = m.newBlank(m.pyramid.background(m.level.directory, l, string(m.Stored.Nodata)))
	}
	var bands []int
	if step.Chosen {
		bands = step.Picked
	}
	m.Notices.Add(m.pyramid.channelNotices(l, bands)...)
	if m.Stored.Masked { // the step says what becomes of it
		m.Notices = m.Notices.Without(notice.MaskDropped)
	}
	if step.UsesMask() {
		m.mask, err = m.openMask()
	}
	return err
}

// rowsBytes is the most memory for decoding large tiles side by side.
const rowsBytes = 1 << 30

func (m *Image) chooseMode(l layout) mode {
	switch cell := m.cellBytes() + m.pixelBytes(); {
	case l.compression == compressNone && !l.chroma.some():
		return modeRaw
	case cell <= wholeBytes || l.compression == compressLERC || l.compression == compressWebP || isJPEG2000(l.compression) || int64(m.blocks.blockH) == 1:
		return modeWhole
	case cell <= m.options.Whole && m.blocks.down >= sharedRows:
		return modeWhole
	case l.planar && m.Sparse(): // a cursor needs all planes
		return modeWhole
	case len(m.planes) > 4 && cell <= min(m.rowsMemory(), rowsBytes): // each plane would need its own decoders
		return modeWhole
	}
	return modeRows
}

// blockBytes returns the decoded size of a block.
func (b *blocks) blockBytes() int64 { return b.rowBytes * int64(b.blockH) }

// cellBytes returns the decoded size of those blocks of a cell that are read.
func (m *Image) cellBytes() int64 { return int64(len(m.planes)) * m.blocks.blockBytes() }

// pixelBytes returns the size of the pixels of a cell, as they are delivered.
func (m *Image) pixelBytes() int64 {
	return int64(min(m.blocks.blockW, m.Width)) * int64(min(m.blocks.blockH, m.Height)) * int64(m.Channels)
}
