package webp

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"

	"halorun/internal/files"
	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// Image is a parsed WebP: a still image, or a frame as an animation shows it.
type Image struct {
	Width, Height int
	Channels      int  // 3; one more if Alpha
	Alpha         bool // alpha is delivered, as the last sample of each pixel
	Frames        int
	Animation     metadata.Animation
	Notices       notice.List // for the user: what was changed or dropped
	Meta          metadata.Metadata

	src      io.ReaderAt
	animated bool
	frames   []frame // up to the one that is read
}

// frame is an image that is drawn over the one before it.
type frame struct {
	x, y, width, height int
	delay               int   // in milliseconds
	replace             bool  // transparent pixels replace those under them
	clear               bool  // the frame becomes transparent before the next one is drawn
	pixels, opacity     chunk // opacity is the alpha of a lossy image
	transparent         bool  // some pixels may be
}

// chunk is a part of the file.
type chunk struct {
	kind     string
	at, size int64 // of its data
}

// The kinds of chunks.
const (
	chunkLossy     = "VP8 "
	chunkLossless  = "VP8L"
	chunkAlpha     = "ALPH"
	chunkExtended  = "VP8X"
	chunkFrame     = "ANMF"
	chunkAnimation = "ANIM"
	chunkProfile   = "ICCP"
	chunkEXIF      = "EXIF"
	chunkXMP       = "XMP "
)

const (
	riffBytes      = 12 // of the header before the first chunk
	frameBytes     = 16 // of a frame's header
	extendedBytes  = 10
	animationBytes = 6
	maxChunks      = 1 << 18 // more than any animation has
)

// Parse finds the frames of a file. number is that of the frame to read, from 1; 0 means the first.
// With metadata.EveryFrame, the channels suit all frames.
func Parse(src io.ReaderAt, size int64, number int, withAlpha bool) (*Image, error) {
	m := &Image{src: src, Channels: 3}
	var head [riffBytes]byte
	if _, err := src.ReadAt(head[:], 0); err != nil {
		return nil, err
	}
	// Bytes after the RIFF do not belong to the image. Some programs write a size that is too large.
	end := min(size, 8+int64(binary.LittleEndian.Uint32(head[4:])))
	still, all, cut, err := m.chunks(end)
	if err != nil {
		return nil, err
	}
	if !m.animated {
		all = []frame{still}
		if still.pixels.kind == "" {
			return nil, errors.New("it has no image")
		}
		if m.Width > 0 && (m.Width != still.width || m.Height != still.height) {
			return nil, fmt.Errorf("it says both %d×%d and %d×%d pixels", m.Width, m.Height, still.width, still.height)
		}
		m.Width, m.Height = still.width, still.height
	}
	if m.Frames = len(all); m.Frames == 0 {
		return nil, errors.New("it has no complete frame")
	}
	if number > m.Frames {
		return nil, &metadata.NoFrameError{Frame: number, Frames: m.Frames}
	}
	m.Notices.Add(metadata.FrameNotices(number, m.Frames, cut && m.animated)...)
	for _, f := range all {
		m.Animation.Delays = append(m.Animation.Delays, f.delay)
	}
	if number == metadata.EveryFrame {
		number = m.Frames
	}
	m.frames = all[:max(1, number)]
	if !m.opaque() {
		m.Alpha = withAlpha
		if withAlpha {
			m.Channels++
		} else {
			m.Notices.Add(metadata.NoAlpha())
		}
	}
	return m, nil
}

// opaque reports whether no pixel can be transparent.
func (m *Image) opaque() bool {
	for i, f := range m.frames {
		if f.transparent && (i == 0 || f.replace) || f.clear && i < len(m.frames)-1 {
			return false
		}
	}
	return m.frames[0].width == m.Width && m.frames[0].height == m.Height
}

// chunks reads the headers of all chunks before end, and the metadata. cut says that the last chunk
// is incomplete.
func (m *Image) chunks(end int64) (still frame, all []frame, cut bool, err error) {
	at := int64(riffBytes)
	for range maxChunks {
		c, next, err := m.chunk(at, end)
		if err != nil || c.kind == "" {
			return still, all, err != nil, ignoreEnd(err)
		}
		complete := c.at+c.size <= end
		switch c.kind {
		case chunkExtended:
			err = m.extended(c)
		case chunkProfile:
			m.Meta.ICC, err = m.part(c, end, "ICC profile", metadata.MaxICC)
		case chunkEXIF:
			m.Meta.EXIF, err = m.part(c, end, "EXIF", metadata.MaxEXIF)
		case chunkXMP:
			m.Meta.XMP, err = m.part(c, end, "XMP", metadata.MaxXMP)
		case chunkAnimation:
			var b [animationBytes]byte
			_, _ = m.src.ReadAt(b[:], c.at) // a file that ends here has no frames
			m.animated, m.Animation.Plays = true, int(binary.LittleEndian.Uint16(b[4:]))
		case chunkFrame:
			if !complete {
				break
			}
			var f frame
			if f, err = m.frame(c); err == nil {
				all = append(all, f)
			}
		case chunkLossy, chunkLossless, chunkAlpha:
			if still.pixels.kind == "" {
				err = m.bitstream(&still, c)
			}
		default:
			m.Meta.Rest.SawUnread(c.kind, "WebP chunk %q", c.kind)
		}
		if err != nil {
			return still, all, false, err
		}
		if !complete {
			return still, all, true, nil
		}
		at = next
	}
	return still, all, false, fmt.Errorf("it has more than %d parts", maxChunks)
}

// ignoreEnd returns err unless it says that the file has ended.
func ignoreEnd(err error) error {
	if files.IsEOF(err) {
		return nil
	}
	return err
}

// chunk reads the header of the chunk at an offset. Without a chunk, its kind is empty.
func (m *Image) chunk(at, end int64) (c chunk, next int64, err error) {
	if at == end {
		return c, at, nil
	}
	if at+8 > end {
		return c, at, io.ErrUnexpectedEOF
	}
	var b [8]byte
	if _, err := m.src.ReadAt(b[:], at); err != nil {
		return c, at, err
	}
	c = chunk{string(b[:4]), at + 8, int64(binary.LittleEndian.Uint32(b[4:]))}
	return c, min(end, c.at+c.size+c.size&1), nil // chunks have an even number of bytes
}

// part reads a chunk of metadata. It drops an incomplete or oversized one with a notice.
func (m *Image) part(c chunk, end int64, name string, most int64) ([]byte, error) {
	switch {
	case c.at+c.size > end:
		m.Notices.AddDropped("%s dropped: the file is cut short", name)
		return nil, nil
	case c.size > most:
		m.Notices.Add(metadata.TooLarge(name, c.size, most))
		return nil, nil
	case c.size == 0:
		return nil, nil
	}
	b := make([]byte, c.size)
	_, err := m.src.ReadAt(b, c.at)
	return b, err
}

func u24(b []byte) int { return int(b[0]) | int(b[1])<<8 | int(b[2])<<16 }

// extended reads the size of the canvas.
func (m *Image) extended(c chunk) error {
	var b [extendedBytes]byte
	if c.size < extendedBytes {
		return fmt.Errorf("its header has %d bytes", c.size)
	}
	_, err := m.src.ReadAt(b[:], c.at)
	m.animated = b[0]&2 != 0
	m.Width, m.Height = u24(b[4:])+1, u24(b[7:])+1
	return err
}

// frame reads the header of a frame, and those of the chunks in it.
func (m *Image) frame(c chunk) (f frame, err error) {
	var b [frameBytes]byte
	if c.size < frameBytes {
		return f, fmt.Errorf("a frame has %d bytes", c.size)
	}
	if _, err := m.src.ReadAt(b[:], c.at); err != nil {
		return f, err
	}
	f = frame{x: 2 * u24(b[0:]), y: 2 * u24(b[3:]), delay: u24(b[12:]), replace: b[15]&2 != 0, clear: b[15]&1 != 0}
	width, height := u24(b[6:])+1, u24(b[9:])+1
	end := c.at + c.size
	for at := c.at + frameBytes; f.pixels.kind == ""; {
		part, next, err := m.chunk(at, end)
		if err != nil {
			return f, err
		}
		switch part.kind {
		case "":
			return f, errors.New("a frame has no image")
		case chunkLossy, chunkLossless, chunkAlpha:
			if part.at+part.size > end {
				return f, io.ErrUnexpectedEOF
			}
			if err := m.bitstream(&f, part); err != nil {
				return f, err
			}
		}
		at = next
	}
	switch {
	case f.width != width || f.height != height:
		return f, fmt.Errorf("a frame says both %d×%d and %d×%d pixels", width, height, f.width, f.height)
	case f.x+width > m.Width || f.y+height > m.Height:
		return f, errors.New("a frame lies outside the image")
	}
	return f, nil
}

// bitstream reads the size from the header of a compressed image.
func (m *Image) bitstream(f *frame, c chunk) error {
	if c.kind == chunkAlpha {
		f.opacity = c
		return nil
	}
	var b [10]byte
	if c.size < int64(len(b)) {
		return fmt.Errorf("its image has %d bytes", c.size)
	}
	if _, err := m.src.ReadAt(b[:], c.at); err != nil {
		return err
	}
	f.pixels = c
	if c.kind == chunkLossless {
		size := binary.LittleEndian.Uint32(b[1:])
		f.width, f.height, f.transparent = int(size&0x3fff)+1, int(size>>14&0x3fff)+1, size>>28&1 != 0
		return nil
	}
	f.width, f.height = int(binary.LittleEndian.Uint16(b[6:])&0x3fff), int(binary.LittleEndian.Uint16(b[8:])&0x3fff)
	f.transparent = f.opacity.kind != ""
	return nil
}

// Compression names the coding of the first frame: VP8, or VP8L if it is lossless.
func (m *Image) Compression() string { return strings.TrimSpace(m.frames[0].pixels.kind) }
