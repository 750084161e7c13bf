package jpeg

import (
	"bytes"
	"fmt"
	"io"
	"sync/atomic"

	"halorun/internal/codec/icc"
	"halorun/internal/metadata"
	"halorun/internal/metadata/xmp"
	"halorun/internal/notice"
)

// Image is a parsed JPEG. Its image data has not been read.
type Image struct {
	Width, Height int
	Channels      int // 1 for grey, 3 for RGB; ParseAbbreviated may return others
	Depth         int // bits per sample, always 8
	Orientation   int // as in EXIF, 1 to 8; ReadRows does not apply it
	Meta          metadata.Metadata
	Notices       notice.List // for the user: what was dropped

	InkProfile []byte   // the ICC profile of a CMYK image; it does not hold for the rows
	Inks       icc.Inks // converts CMYK if it is set before rows are read; nil: a plain formula

	src     io.ReaderAt
	size    int64
	frame   *frame
	tables  tables // as defined before the first scan
	first   *scan
	colour  colourSpace
	index   index
	inAreas bool // see InAreas
	listed  bool // the header lists further images

	tolerance tolerance
	idle      idle
	shared    atomic.Pointer[shared]
}

// LibjpegMaxSide is the longest side that libjpeg opens. The format allows 65,535 pixels.
const LibjpegMaxSide = 65500

// expansion is the largest number of pixels that one byte of a file can hold: one bit per block of
// 64.
const expansion = 8 * 64

// maxLost is how many pixels an image may have whose file is too short for them. They are grey.
const maxLost = 1 << 26

// colourSpace says what the components are.
type colourSpace int

const (
	grey colourSpace = iota
	yCbCr
	rgb
	cmyk // inverted, as Adobe stores it
	ycck
	rawComponents // components are delivered unchanged
)

// Parse parses the header of a file, up to the first scan. It never allocates more than the file
// holds. Errors say that the file is damaged or unsupported, except for errors of reading src.
func Parse(src io.ReaderAt, size int64) (*Image, error) {
	m := &Image{src: src, size: size, Depth: 8}
	m.tolerance.most = Incomplete
	if err := m.parse(); err != nil {
		return nil, err
	}
	return m, nil
}

func (m *Image) parse() error {
	in := &input{src: m.src, size: m.size}
	if b, err := in.bytes(0, 2); err != nil {
		return err
	} else if b[0] != 0xff || b[1] != markerSOI {
		return damaged("it does not begin like a JPEG")
	}
	meta := collector{adobe: -1}
	for at := int64(2); ; {
		marker, next, err := in.marker(at)
		if err != nil {
			return err
		}
		if hasNoBody(marker) {
			at = next
			continue
		}
		if marker == markerEOI {
			return damaged("it has no image data")
		}
		most := 1 << 16
		if skipped(marker) {
			most = 32 // enough for a signature
		}
		body, next, err := in.segment(next, most)
		if err != nil {
			return err
		}
		switch {
		case isFrame(marker):
			if m.frame != nil {
				return damaged("it has a second frame header")
			}
			if m.frame, err = readFrame(marker, body); err != nil {
				return err
			}
		case marker == markerSOS:
			if err := m.readFirstScan(body, next); err != nil {
				return err
			}
			if in.endsWithMask() {
				meta.meta.Rest.Saw("GDAL's mask")
			}
			m.finish(meta)
			if in.junk {
				return m.tolerance.accept(Untidy, errJunk)
			}
			return nil
		case isApplication(marker), marker == markerCOM:
			meta.take(marker, body)
		default:
			if err := m.tables.define(marker, body); err != nil {
				return err
			}
		}
		at = next
	}
}

// readFirstScan parses the first scan header. data is the offset of the data after it.
func (m *Image) readFirstScan(body []byte, data int64) error {
	if m.frame == nil {
		return damaged("it has no frame header before the image data")
	}
	var err error
	if m.first, err = readScan(m.frame, body); err != nil {
		return err
	}
	m.first.data, m.first.restart = data, m.tables.restart
	if pixels := int64(m.frame.width) * int64(m.frame.height); pixels > maxLost && pixels/expansion > m.size {
		return damaged("its header says %d×%d pixels, which do not fit into its %d bytes", m.frame.width, m.frame.height, m.size)
	}
	return nil
}

// lenient reports whether invalid codes are accepted.
func (m *Image) lenient() bool { return m.tolerance.most >= Incomplete }

// skipped reports whether the parser needs at most the signature of a segment.
func skipped(marker byte) bool {
	switch marker {
	case markerAPP0, markerAPP1, markerAPP2, markerAPP13, markerAPP14, markerCOM, markerDQT, markerDHT, markerDAC, markerDRI, markerSOS:
		return false
	}
	return !isFrame(marker)
}

func (m *Image) finish(meta collector) {
	m.Width, m.Height = m.frame.width, m.frame.height
	m.Channels = 3
	switch comps := m.frame.comps; len(comps) {
	case 1:
		m.Channels, m.colour = 1, grey
	case 3:
		m.colour = yCbCr
		namedRGB := comps[0].id == 'R' && comps[1].id == 'G' && comps[2].id == 'B'
		if !meta.jfif && (meta.adobe == 0 || meta.adobe < 0 && namedRGB) {
			m.colour = rgb
		}
	case 4:
		m.colour = cmyk
		if meta.adobe > 0 {
			m.colour = ycck
		}
	}
	profile, bad := meta.profile()
	if bad {
		m.Notices.AddDropped("ICC profile dropped: it is incomplete")
	}
	m.listed = meta.images > 1
	hasGainMap := meta.images == 2 && (meta.gainMap || xmp.HasGainMap(meta.meta.XMP) || bytes.Contains(meta.meta.EXIF, []byte("Apple iOS")))
	if hasGainMap {
		meta.meta.Rest.Saw(xmp.GainMap)
	} else {
		m.Notices.Add(metadata.UnreadImages(meta.images, "exiftool extracts the other images of an MPO")...)
	}
	if meta.moreXMP && !hasGainMap { // phones keep their data for HDR there
		m.Notices.AddDropped("extended XMP dropped: only the first XMP segment is carried")
	}
	meta.meta.ReadPhotoshop(meta.blocks)
	m.Meta, m.Orientation = meta.meta, meta.meta.Orientation()
	if m.CMYK() {
		m.InkProfile = profile
	} else {
		m.Meta.ICC = profile
	}
}

// Followed reports whether another JPEG follows that the header does not list, as in Motion JPEG. It looks only as far
// as a frame of a video reaches. The data of a scan cannot contain the start of a JPEG.
func (m *Image) Followed() bool {
	const start, mostPixels, mostBytes = "\xff\xd8\xff", 1 << 24, 1 << 24
	if m.listed || m.frame.width*m.frame.height > mostPixels {
		return false
	}
	b := make([]byte, min(m.size, 32<<10))
	for at := m.first.data; at < min(m.size, mostBytes); at += int64(len(b) - len(start)) {
		n, _ := m.src.ReadAt(b, at) // decoding reports errors
		if bytes.Contains(b[:n], []byte(start)) {
			return true
		}
	}
	return false
}

// CMYK reports whether the rows are converted from four inks.
func (m *Image) CMYK() bool { return m.colour == cmyk || m.colour == ycck }

// Shrink makes the image smaller: both sides become 1/by as long, rounded up. by is 1, 2, 4 or 8.
// Every pixel is the mean of those that it replaces, with the same rounding as in libjpeg. Shrink
// must be called before all methods that read rows or return a need of memory.
func (m *Image) Shrink(by int) error {
	if by != 1 && by != 2 && by != 4 && by != 8 {
		return fmt.Errorf("a JPEG can be read at 1/1, 1/2, 1/4 and 1/8 of its size, not at 1/%d", by)
	}
	m.frame.scale(8 / by)
	m.Width, m.Height = ceil(m.frame.width, by), ceil(m.frame.height, by)
	return nil
}
