package png

import (
	"bufio"
	"io"

	"halorun/internal/scratch"
)

// evenRows stores the passes of an interlaced image that contain its even rows. The last pass
// contains the odd rows. It comes last in the file, so its rows are delivered directly.
type evenRows struct {
	passes   []evenPass
	channels int
	part     []byte // buffer for a row of a pass

	file *scratch.File // holds the passes; nil: they are in memory
}

// evenPass is a stored pass, and how far it has been read.
type evenPass struct {
	pass
	from   *bufio.Reader // if the pass is in a file
	memory []byte
}

const (
	holdBuffer = 256 << 10 // buffer for writing the scratch file
	passBuffer = 128 << 10 // buffer for reading each pass from the scratch file
)

// evenPasses returns the passes that contain the even rows.
func evenPasses(passes []pass) []pass {
	if passes[len(passes)-1].y == 1 {
		return passes[:len(passes)-1]
	}
	return passes
}

// size returns the size of a pass in bytes, as it is delivered.
func (p pass) size(channels int) int64 { return int64(p.width) * int64(channels) * int64(p.height) }

// evenBytes returns how much memory the even rows take.
func (m *Image) evenBytes() (n int64) {
	if !m.interlaced {
		return 0
	}
	for _, p := range evenPasses(m.passes()) {
		n += p.size(m.Channels)
	}
	return n + int64(m.Width)*int64(m.Channels)
}

// spillBytes returns how much memory the even rows take if they are in a scratch file.
func (m *Image) spillBytes() int64 {
	if !m.interlaced {
		return 0
	}
	return holdBuffer + 6*passBuffer + int64(m.Width)*int64(m.Channels)
}

// newEvenRows returns storage for the even rows: in a scratch file if file is not nil, and
// otherwise in memory.
func newEvenRows(m *Image, passes []pass, file scratch.Maker) (h *evenRows, err error) {
	h = &evenRows{channels: m.Channels}
	for _, p := range evenPasses(passes) {
		h.passes = append(h.passes, evenPass{pass: p})
	}
	if file != nil {
		if h.file, err = scratch.New(file); err != nil {
			return nil, err
		}
	}
	return h, nil
}

// readEvenRows reads the passes that contain the even rows.
func (s *Stream) readEvenRows() error {
	h := s.evenRows
	h.part = make([]byte, s.m.Width*h.channels)
	var (
		to     *bufio.Writer
		memory []byte
	)
	if h.file != nil {
		to = bufio.NewWriterSize(io.NewOffsetWriter(h.file, 0), holdBuffer)
	} else {
		memory = make([]byte, s.m.evenBytes()-int64(len(h.part)))
	}
	at := int64(0)
	for i := range h.passes {
		p := &h.passes[i]
		size := p.size(h.channels)
		if h.file == nil {
			p.memory = memory[at : at+size]
		}
		for y := range p.height {
			row, pass, err := s.next()
			if err != nil {
				return err
			}
			if pass != i {
				return Damage("an interlaced pass has the wrong size")
			}
			n := p.width * h.channels
			if h.file == nil {
				s.m.deliver(p.memory[y*n:(y+1)*n], row)
				continue
			}
			s.m.deliver(h.part[:n], row)
			if _, err := to.Write(h.part[:n]); err != nil {
				return err
			}
		}
		if h.file != nil {
			p.from = bufio.NewReaderSize(io.NewSectionReader(h.file, at, size), passBuffer)
		}
		at += size
	}
	if h.file == nil {
		return nil
	}
	return to.Flush()
}

// merge assembles row y from the passes. y must be the next even row.
func (h *evenRows) merge(dst []byte, y int) error {
	for i := range h.passes {
		p := &h.passes[i]
		if y < p.y || (y-p.y)%p.stepY != 0 {
			continue
		}
		n := p.width * h.channels
		part := h.part[:n]
		if h.file == nil {
			part, p.memory = p.memory[:n], p.memory[n:]
		} else if _, err := io.ReadFull(p.from, part); err != nil {
			return err
		}
		p.spread(dst, part, h.channels)
	}
	return nil
}

// spread copies the pixels of a row of a pass to their columns.
func (p *pass) spread(dst, part []byte, channels int) {
	dst = dst[p.x*channels:]
	switch step := p.stepX * channels; {
	case step == channels:
		copy(dst, part)
	case channels == 1:
		for x, v := range part {
			dst[x*step] = v
		}
	case channels != 3:
		for ; len(part) >= channels; part = part[channels:] {
			copy(dst, part[:channels])
			dst = dst[min(step, len(dst)):]
		}
	default:
		for ; len(part) >= 3; part = part[3:] {
			dst[0], dst[1], dst[2] = part[0], part[1], part[2]
			dst = dst[min(step, len(dst)):]
		}
	}
}

// close frees the storage.
func (h *evenRows) close() {
	if h != nil {
		h.file.Close()
		h.passes = nil
	}
}
