package gif

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/samples"
)

// Image is a frame of a parsed GIF, as an animation shows it.
type Image struct {
	Width, Height int
	Channels      int  // 1 if all colours are grey, otherwise 3; one more if Alpha
	Alpha         bool // alpha is delivered, as the last sample of each pixel
	Frames        int
	Animation     metadata.Animation
	Meta          metadata.Metadata // has only the Rest
	Notices       notice.List       // for the user: what was changed or dropped

	src    io.ReaderAt
	table  []byte // the global colours, three bytes each
	back   [3]byte
	frames []frame // up to the one that is read
}

// frame is an image that is drawn over the one before it.
type frame struct {
	from, to            int64 // where its descriptor begins, and its data ends
	x, y, width, height int
	dispose             byte
	delay               int    // in milliseconds
	transparent         int    // index of the transparent colour, or -1
	table               []byte // its own colours; may be nil
}

// What happens to a frame before the next one is drawn.
const (
	disposeKeep    = 1
	disposeClear   = 2
	disposeRestore = 3
)

// Blocks of a GIF.
const (
	blockExtension = 0x21
	blockImage     = 0x2c
	blockEnd       = 0x3b

	graphicControl = 0xf9
	comment        = 0xfe
	application    = 0xff

	loops = "NETSCAPE2.0" // the application whose extension counts repetitions
)

const (
	screenBytes     = 13 // of the header, up to the global colours
	descriptorBytes = 10
	hasColours      = 0x80
	tick            = 10 // the unit of delays, in milliseconds
)

// Parse finds the frames of a file. number is that of the frame to read, from 1; 0 means the first.
// With metadata.EveryFrame, the channels suit all frames.
func Parse(src io.ReaderAt, size int64, number int, withAlpha bool) (*Image, error) {
	m := &Image{src: src}
	p := &parser{Reader: bufio.NewReaderSize(io.NewSectionReader(src, 0, size), 64<<10), plays: 1}
	head, err := p.take(screenBytes)
	if err != nil {
		return nil, err
	}
	m.Width, m.Height = int(binary.LittleEndian.Uint16(head[6:])), int(binary.LittleEndian.Uint16(head[8:]))
	if head[10]&hasColours != 0 {
		if m.table, err = p.take(tableBytes(head[10])); err != nil {
			return nil, err
		}
		if at := 3 * int(head[11]); at < len(m.table) {
			m.back = [3]byte(m.table[at:])
		}
	}
	all, err := p.frames()
	if m.Frames = len(all); m.Frames == 0 {
		return nil, errors.Join(errors.New("it has no complete frame"), err)
	}
	if number > m.Frames {
		return nil, &metadata.NoFrameError{Frame: number, Frames: m.Frames}
	}
	m.Meta = p.meta
	m.Notices = metadata.FrameNotices(number, m.Frames, err != nil)
	m.Animation.Plays = p.plays
	for _, f := range all {
		m.Animation.Delays = append(m.Animation.Delays, f.delay)
	}
	if number == metadata.EveryFrame {
		number = m.Frames
	}
	m.frames = all[:max(1, number)]
	first := m.frames[0]
	m.Width, m.Height = max(m.Width, first.x+first.width), max(m.Height, first.y+first.height)
	m.Channels = 3
	coloured := slices.ContainsFunc(m.frames, func(f frame) bool { return !isGrey(f.table) })
	if !coloured && isGrey(m.table) && isGrey(m.back[:]) {
		m.Channels = 1
	}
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

// Indexed describes the rows of Indexes. ok is false unless the image is the first frame and nothing else.
func (m *Image) Indexed() (l samples.Layout, ok bool) {
	f, table := m.frames[0], m.table
	if f.table != nil {
		table = f.table
	}
	l = samples.Bytes(1, false)
	for c := range slices.Chunk(table, 3) {
		l.Palette = append(l.Palette, metadata.Opaque([3]byte(c)))
	}
	l.GreyPalette, l.ClearPalette = m.Channels < 3, m.Alpha
	if m.Alpha && f.transparent >= 0 && f.transparent < len(l.Palette) {
		l.Palette[f.transparent].A = 0
	}
	return l, len(m.frames) == 1 && table != nil && f.width == m.Width && f.height == m.Height
}

// opaque reports whether no pixel can be transparent.
func (m *Image) opaque() bool {
	first, last := m.frames[0], m.frames[:len(m.frames)-1]
	for _, f := range last {
		if f.dispose == disposeClear {
			return false
		}
	}
	return first.transparent < 0 && first.x == 0 && first.y == 0 && first.width == m.Width && first.height == m.Height
}

func isGrey(table []byte) bool {
	for i := 0; i+2 < len(table); i += 3 {
		if table[i] != table[i+1] || table[i] != table[i+2] {
			return false
		}
	}
	return true
}

func tableBytes(flags byte) int { return 3 << (flags&7 + 1) }

// parser reads blocks in order.
type parser struct {
	*bufio.Reader
	at    int64
	meta  metadata.Metadata
	plays int
}

func (p *parser) take(n int) ([]byte, error) {
	b := make([]byte, n)
	_, err := io.ReadFull(p, b)
	p.at += int64(n)
	return b, err
}

// skip skips the parts of a block, of up to 255 bytes each, and returns the first two.
func (p *parser) skip() (first, second []byte, err error) {
	for {
		n, err := p.take(1)
		if err != nil || n[0] == 0 {
			return first, second, err
		}
		b, err := p.take(int(n[0]))
		if err != nil {
			return nil, nil, err
		}
		if first == nil {
			first = b
		} else if second == nil {
			second = b
		}
	}
}

// frames returns all complete frames.
func (p *parser) frames() (all []frame, err error) {
	control := frame{transparent: -1} // what holds for the next frame
	for {
		begin := p.at
		kind, err := p.take(1)
		if errors.Is(err, io.EOF) || err == nil && kind[0] == blockEnd {
			return all, nil // some programs leave out the end
		}
		if err != nil {
			return all, err
		}
		switch kind[0] {
		case blockExtension:
			err = p.extension(&control)
		case blockImage:
			f := control
			f.from = begin
			if err = p.frame(&f); err == nil {
				all, control = append(all, f), frame{transparent: -1}
			}
		default:
			err = fmt.Errorf("unknown block %#x at byte %d", kind[0], begin)
		}
		if err != nil {
			return all, err
		}
	}
}

// extension reads an extension. A graphic control describes the next frame.
func (p *parser) extension(next *frame) error {
	label, err := p.take(1)
	if err != nil {
		return err
	}
	b, more, err := p.skip()
	if err != nil {
		return err
	}
	if label[0] == graphicControl && len(b) >= 4 {
		*next = frame{dispose: b[0] >> 2 & 7, delay: tick * int(binary.LittleEndian.Uint16(b[1:])), transparent: -1}
		if b[0]&1 != 0 {
			next.transparent = int(b[3])
		}
	} else if label[0] == comment {
		p.meta.Rest.Saw("comment")
	} else if !slices.Contains([]string{loops, "ANIMEXTS1.0", "ImageMagick"}, string(b)) { // the last has a gamma
		p.meta.Rest.Saw("GIF extension %.11q", b)
	} else if len(more) == 3 && more[0] == 1 {
		if p.plays = int(binary.LittleEndian.Uint16(more[1:])); p.plays > 0 {
			p.plays++ // a GIF counts the repetitions
		}
	}
	return nil
}

// frame reads the descriptor of a frame, and skips its data.
func (p *parser) frame(f *frame) error {
	b, err := p.take(descriptorBytes - 1)
	if err != nil {
		return err
	}
	for i, to := range []*int{&f.x, &f.y, &f.width, &f.height} {
		*to = int(binary.LittleEndian.Uint16(b[2*i:]))
	}
	if b[8]&hasColours != 0 {
		if f.table, err = p.take(tableBytes(b[8])); err != nil {
			return err
		}
	}
	if _, err := p.take(1); err != nil { // the size of the first codes
		return err
	}
	_, _, err = p.skip()
	f.to = p.at
	return err
}
