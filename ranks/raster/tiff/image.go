package tiff

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"halorun/ranks/raster/metadata"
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

	file    *file
	blocks  *blocks
	unpack  *unpacker
	convert *converter
	mode    mode
	limit   int64 // of the cache, in bytes
	open    bool  // rows are stored as they are delivered

	once   sync.Once
	shared *reader // used by ReadRows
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

// cacheBytes is the default of Options.Cache.
const cacheBytes = 32 << 20

// Codec is the name of this package in reports.
const Codec = "halorun/tiff"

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
	at, err := f.page(o.Page)
	if err != nil {
		if errors.As(err, new(*PagesError)) || errors.As(err, new(*missingPageError)) {
			return nil, err // the file is not damaged
		}
		return nil, damaged(err)
	}
	d, err := f.directoryAt(at)
	if err != nil {
		return nil, damaged(err)
	}
	m, err := d.image(o)
	if err != nil {
		return nil, err
	}
	if notice := f.endNotice(at); notice != "" {
		m.Notices = append(m.Notices, notice)
	}
	return m, nil
}

// layout is what a directory says about the storage of pixels.
type layout struct {
	compression uint64
	photometric uint64
	samples     int // per pixel
	bits        int // per sample
	format      uint64
	predictor   uint64
	planar      bool // each sample is stored in its own plane
	extra       []uint64
	sameBits    bool
	cmyk        bool       // the first inks are cyan, magenta, yellow and black
	chroma      subsampled // of YCbCr without JPEG
	fax         faxKind
	lossless    bool   // of old JPEG
	logLuv      bool   // SGI LogL or LogLuv; the other fields describe the decoded samples
	around      uint64 // the compression around LERC
	reversed    bool
}

func (d *directory) layout() layout {
	l := layout{
		compression: d.number(tagCompression, compressNone),
		photometric: d.number(tagPhotometric, blackIsZero),
		samples:     int(min(d.number(tagSamples, 1), 1<<16)),
		bits:        int(min(d.number(tagBits, 1), 1<<16)),
		format:      d.number(tagSampleFormat, sampleUnsigned),
		predictor:   d.number(tagPredictor, 1),
		planar:      d.number(tagPlanar, 1) == 2,
		extra:       d.list(tagExtraSamples, 1<<16),
		reversed:    d.number(tagFillOrder, 1) == 2,
		sameBits:    true,
	}
	l.fax = faxKind{compression: l.compression, mixed: d.number(tagFaxOptions, 0)&1 != 0}
	l.cmyk = d.number(tagInkSet, 1) == 1 || d.namesCMYK()
	if vs := d.list(tagLERC, 16); l.compression == compressLERC && len(vs) > 1 {
		l.around = map[uint64]uint64{0: compressNone, 1: compressDeflate, 2: compressZstd}[vs[1]]
	} else {
		l.around = compressNone
	}
	l.chroma = subsampled{1, 1}
	if l.compression == compressOldJPEG {
		d.completeOld(&l)
	}
	if l.photometric == colourYCbCr && !isJPEG(l.compression) {
		l.chroma = subsampled{2, 2}
		if vs := d.list(tagYCbCrSubsampling, 1<<16); len(vs) >= 2 {
			l.chroma = subsampled{int(min(vs[0], 5)), int(min(vs[1], 5))}
		}
	}
	first := func(vs []uint64) []uint64 { return vs[:min(len(vs), l.samples)] } // some files have one too many
	for _, b := range first(d.list(tagBits, 1<<16)) {
		l.sameBits = l.sameBits && b == uint64(l.bits)
	}
	for _, f := range first(d.list(tagSampleFormat, 1<<16)) {
		l.sameBits = l.sameBits && (f == l.format || l.lab()) // some files call only a and b signed
	}
	if l.format == sampleUndefined || l.lab() && l.format == sampleSigned {
		l.format = sampleUnsigned
	}
	l.planar = l.planar && l.samples > 1
	if l.compression == compressLogLuv {
		l.completeLogLuv()
	}
	if l.logLuv || l.compression == compressNone || l.compression == compressPackBits || isJPEG(l.compression) || isFax(l.compression) || l.compression == compressLERC || l.compression == compressWebP {
		l.predictor = 1 // libtiff ignores predictors for these compressions
	}
	return l
}

// completeOld guesses, as libtiff does, what a picture of old JPEG does not say, or says wrongly:
// its colours are YCbCr.
func (d *directory) completeOld(l *layout) {
	if l.photometric == colourRGB || !d.has(tagPhotometric) {
		l.photometric = colourYCbCr
	}
	if !d.has(tagBits) {
		l.bits = 8
	}
	if !d.has(tagSamples) && l.photometric == colourYCbCr {
		l.samples = 3
	}
	l.lossless = d.number(tagJPEGProcess, 1) != 1
}

// namesCMYK reports whether the names of a picture's inks begin with those of CMYK.
func (d *directory) namesCMYK() bool {
	t, ok, err := d.tag(tagInkNames)
	return ok && err == nil && bytes.HasPrefix(bytes.ToLower(t.Data), []byte("cyan\x00magenta\x00yellow\x00black\x00"))
}

// lab reports whether the colours are CIE L*a*b*.
func (l layout) lab() bool { return l.photometric == colourCIELab || l.photometric == colourICCLab }

func (d *directory) image(o Options) (*Image, error) {
	l := d.layout()
	if d.err != nil {
		return nil, damaged(d.err)
	}
	if err := l.supported(o); err != nil {
		return nil, err
	}
	m := &Image{
		Width: int(min(d.number(tagWidth, 0), 1<<40)), Height: int(min(d.number(tagHeight, 0), 1<<40)),
		Depth: l.bits, Orientation: 1, Big: d.big, Compression: compressionNames[l.compression], file: d.file, limit: o.Cache,
	}
	if v := d.number(tagOrientation, 1); v >= 1 && v <= 8 {
		m.Orientation = int(v)
	}
	if d.err != nil {
		return nil, damaged(d.err)
	}
	planes, inBlock := 1, l.samples
	if l.planar {
		planes, inBlock = l.samples, 1
	}
	var err error
	if m.blocks, err = d.layOut(m.Width, m.Height, planes, inBlock*l.bits); err != nil {
		return nil, damaged(err)
	}
	expansion := expansions[l.compression]
	m.blocks.packed = l.compression != compressNone || l.chroma.some()
	if l.chroma.some() {
		expansion *= 3 // a pixel of three samples may be stored as little more than one
	}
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
	m.mode, m.open = m.chooseMode(l), l.compression == compressNone && m.convert.copies && !l.reversed && m.blocks.across == 1 && m.blocks.blockW == m.Width
	if m.mode == modeRows && m.rowsMemory() > rowsBytes {
		return nil, fmt.Errorf("unsupported TIFF with %d large tiles side by side, each with %d×%d pixels; make the tiles smaller with tiffcp -t -w 256 -l 256",
			m.blocks.across, m.blocks.blockW, m.blocks.blockH)
	}
	if m.limit == 0 {
		m.limit = cacheBytes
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
	m.Meta = d.metadata(&m.Notices)
	if _, ok := d.entries[tagOrientation]; !ok {
		m.Orientation = m.Meta.Orientation()
	}
	return m, nil
}

// rowsBytes is the most memory for decoding large tiles side by side.
const rowsBytes = 1 << 30

func (m *Image) chooseMode(l layout) mode {
	switch cell := m.blocks.cellBytes() + m.pixelBytes(); {
	case l.compression == compressNone && !l.chroma.some():
		return modeRaw
	case cell <= wholeBytes || l.compression == compressLERC || l.compression == compressWebP || int64(m.blocks.blockH) == 1:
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

// chooseBands is the advice in errors about bands.
const chooseBands = "choose one band for grey, or three for red, green and blue, with option bands"

// supported returns an error for unsupported variants. The error says what is supported and how to
// convert the file. It is one long table of cases because each case relies on those before it.
func (l layout) supported(o Options) error {
	colours := map[uint64]int{whiteIsZero: 1, blackIsZero: 1, colourMap: 1, colourRGB: 3, colourYCbCr: 3, colourInks: 4, colourCIELab: 3, colourICCLab: 3}[l.photometric]
	switch {
	case l.compression == compressLogLuv24 || l.compression == compressLogLuv && !l.logLuv:
		return errors.New("unsupported TIFF with SGI LogLuv of 24 bits or in an unusual layout; convert the file with tiff2rgba")
	case l.logLuv && o.Scale != nil:
		return errors.New("option scale does not work with SGI LogLuv; leave it out")
	case expansions[l.compression] == 0:
		return fmt.Errorf("unsupported TIFF compression %s; supported: none, LZW, deflate, zstd, PackBits, LZMA, LERC, WebP, JPEG, LogLuv and fax; convert the file with tiffcp -c lzw", compressionName(l.compression))
	case l.around == 0 || l.compression == compressLERC && (l.bits%8 != 0 || l.bits == 64 && l.format != sampleFloat):
		return fmt.Errorf("unsupported TIFF with LERC of %d bits; supported: 8, 16 and 32 bits and floating point, also with deflate or zstd; convert the file with gdal_translate -co COMPRESS=DEFLATE", l.bits)
	case isFax(l.compression) && (l.bits != 1 || l.samples != 1 && !l.planar):
		return fmt.Errorf("unsupported TIFF with fax compression of %d samples of %d bits; supported: one sample of 1 bit", l.samples, l.bits)
	case l.compression == compressWebP && (l.bits != 8 || l.format != sampleUnsigned || l.planar || l.samples != 3 && l.samples != 4):
		return fmt.Errorf("unsupported TIFF with WebP of %d samples of %d bits; supported: 3 and 4 samples of 8 bits; convert the file with tiffcp -c lzw", l.samples, l.bits)
	case l.samples < 1 || l.samples > 1<<12:
		return fmt.Errorf("unsupported TIFF with %d samples per pixel; supported: 1 to %d", l.samples, 1<<12)
	case !l.sameBits:
		return errors.New("unsupported TIFF with bands of different types; convert all bands to one type with gdal_translate -ot")
	case !l.chroma.valid():
		return errors.New("unsupported TIFF with YCbCr colours; supported: chroma of 1/1, 1/2 or 1/4 of the width and height; convert the file to RGB with tiff2rgba")
	case l.photometric == colourYCbCr && (l.bits != 8 || l.format != sampleUnsigned || l.samples < 3):
		return fmt.Errorf("unsupported TIFF with YCbCr colours in %d samples of %d bits; supported: 3 samples of 8 bits; convert the file to RGB with tiff2rgba", l.samples, l.bits)
	case l.chroma.some() && (l.samples != 3 || l.predictor != 1):
		return errors.New("unsupported TIFF with YCbCr colours that have a predictor or alpha; convert the file to RGB with tiff2rgba")
	case l.photometric == colourYCbCr && l.planar && (isJPEG(l.compression) || l.chroma.some()):
		return errors.New("unsupported TIFF with YCbCr colours in separate planes; convert the file to RGB with tiff2rgba")
	case l.lossless || l.compression == compressOldJPEG && l.planar:
		return errors.New("unsupported TIFF with old JPEG that is lossless or in separate planes; convert the file with tiff2rgba")
	case isJPEG(l.compression) && l.bits != 8:
		return fmt.Errorf("unsupported TIFF with JPEG of %d bits per sample; supported: 8; convert the file with gdal_translate -co NBITS=16", l.bits)
	case isJPEG(l.compression) && !l.planar && l.samples != 1 && l.samples != 3 && l.samples != 4:
		return fmt.Errorf("unsupported TIFF with JPEG of %d samples per pixel; supported: 1, 3 and 4; convert the file with tiffcp -c lzw", l.samples)
	case l.format == sampleUnsigned && (l.bits < 1 || l.bits > 16 && l.bits != 32 && l.bits != 64):
		return fmt.Errorf("unsupported TIFF with %d bits per sample; supported: 1 to 16, 32 and 64; convert the file with gdal_translate -co NBITS=32", l.bits)
	case l.format == sampleSigned && !slices.Contains([]int{8, 16, 32, 64}, l.bits):
		return fmt.Errorf("unsupported TIFF with signed samples of %d bits; supported: 8, 16, 32 and 64; convert the file with gdal_translate -ot Int32", l.bits)
	case l.format == sampleFloat && l.bits != 32 && l.bits != 64:
		return fmt.Errorf("unsupported TIFF with floating-point samples of %d bits; supported: 32 and 64, with option scale; convert the file with gdal_translate -ot Float32", l.bits)
	case l.format > sampleFloat:
		return fmt.Errorf("unsupported TIFF sample format %d; supported: integers and floating point; convert the file with gdal_translate -ot Float32", l.format)
	case l.predictor == 2 && l.bits%8 != 0 || l.predictor == 3 && l.format != sampleFloat || l.predictor < 1 || l.predictor > 3:
		return fmt.Errorf("unsupported TIFF predictor %d for samples of %d bits; save the picture again without a predictor", l.predictor, l.bits)
	case l.photometric == colourMap && l.bits > 8 && l.bits != 16:
		return fmt.Errorf("unsupported TIFF palette for %d bits; supported: 1 to 8 and 16 bits; convert the file with gdal_translate -expand rgb", l.bits)
	case l.photometric == colourMap && (o.Bands != nil || o.Scale != nil):
		return errors.New("option bands and option scale do not work with a TIFF palette; leave them out")
	case o.Bands != nil && slices.Max(o.Bands) > l.samples:
		return fmt.Errorf("there is no band %d; the picture has %d", slices.Max(o.Bands), l.samples)
	case l.format == sampleFloat && o.Scale == nil:
		return errors.New("TIFF with floating-point samples needs option scale=MIN,MAX: MIN becomes black and MAX white")
	case l.format == sampleSigned && o.Scale == nil:
		return errors.New("TIFF with signed samples needs option scale=MIN,MAX: MIN becomes black and MAX white")
	case l.bits > 16 && o.Scale == nil:
		return fmt.Errorf("TIFF with %d bits per sample needs option scale=MIN,MAX: MIN becomes black and MAX white", l.bits)
	case o.Bands != nil:
		return nil
	case colours == 0:
		return fmt.Errorf("unsupported TIFF photometric interpretation %d; supported: grey, RGB, palettes, CMYK, YCbCr and CIE Lab; convert the file to RGB with tiff2rgba, or %s", l.photometric, chooseBands)
	case l.photometric == colourInks && (l.bits != 8 && l.bits != 16 || l.samples < 4 || !l.cmyk || o.Scale != nil):
		return fmt.Errorf("unsupported TIFF with %d inks of %d bits; supported: CMYK with 8 or 16 bits, without option scale; otherwise %s", l.samples, l.bits, chooseBands)
	case (l.lab() || l.photometric == colourYCbCr && l.compression != compressJPEG) && o.Scale != nil:
		return errors.New("option scale works with the colours of this TIFF only if option bands chooses some of them")
	case l.lab() && l.bits != 8 && l.bits != 16:
		return fmt.Errorf("unsupported TIFF with CIE Lab colours of %d bits; supported: 8 and 16; otherwise %s", l.bits, chooseBands)
	case l.samples < colours:
		return fmt.Errorf("TIFF with only %d samples per pixel, but photometric interpretation %d needs %d; read one band as grey with option bands=1", l.samples, l.photometric, colours)
	case l.photometric == colourInks || l.photometric == colourMap && l.samples == 2:
		return nil
	case l.samples > colours+1 || l.samples == 2 && len(l.extra) > 0 && !l.alpha(): // ExtraSamples says that band 2 is data
		return fmt.Errorf("the TIFF has %d bands; %s", l.samples, chooseBands)
	}
	return nil
}

// alpha reports whether the first sample after the colours is marked as alpha.
func (l layout) alpha() bool { return len(l.extra) > 0 && (l.extra[0] == 1 || l.extra[0] == 2) }

var compressionNames = map[uint64]string{
	compressNone: "none", compressLZW: "LZW", compressJPEG: "JPEG", compressDeflate: "deflate", compressOldDeflate: "deflate",
	compressPackBits: "PackBits", compressZstd: "zstd",
	compressFaxRuns: "CCITT RLE", compressFaxWords: "CCITT RLE", compressFax3: "CCITT T.4", compressFax4: "CCITT T.6", compressOldJPEG: "old JPEG", 34712: "JPEG 2000", compressLERC: "LERC", compressLogLuv: "SGI LogLuv", compressLZMA: "LZMA",
	compressWebP: "WebP", 50002: "JPEG XL",
}

func compressionName(c uint64) string {
	if name, ok := compressionNames[c]; ok {
		return fmt.Sprintf("%d (%s)", c, name)
	}
	return fmt.Sprint(c)
}
