package view

import (
	"math"

	"halorun/internal/raster/source"
	"halorun/internal/scratch"
	"halorun/kernels/orient"
)

// rotation turns an image of orientation 3 to 8. It reads the stored image in strips, which go
// into a scratch file if there are several. For orientations 5 to 8, a strip is stored by columns,
// so that its part of several adjacent columns is one contiguous piece.
type rotation struct {
	from                    source.Source // the stored image
	orientation             int
	width, height, channels int // as stored
}

// rotate returns the view that a rotation gives.
func rotate(from source.Source) source.Source {
	h, cost := *from.Describe(), from.Chunks()
	t := &rotation{from: from, orientation: h.Orientation, width: h.Width, height: h.Height, channels: h.PixelBytes()}
	turnHeader(&h, h.Orientation)
	h.Budget = new(*h.Budget)
	decode := cost.MustFit.AtLeast(cost.LargeMemory())
	all := decode.Plus(source.Need{Full: t.fullMemory(), Least: t.leastMemory()})
	stream := h.Streamed(all.AtLeast(cost.Memory), all, func(b source.Budget) (source.Stream, error) { return t.stream(decode, b) })
	return overSource(stream, from)
}

const (
	leastPiece = 16 << 10 // smallest piece of a strip that is read at once
	bestPiece  = 1 << 20  // size of a piece if there is enough memory
	groupRows  = 16       // rows that are read and transposed at a time,
	groupBytes = 4 << 20  // or fewer, if they exceed this size
)

// bytes returns the size of the image.
func (t *rotation) bytes() int64 { return int64(t.width) * int64(t.height) * int64(t.channels) }

// group returns how many rows are read and transposed at a time.
func (t *rotation) group() int {
	return min(groupRows, max(1, groupBytes/(t.width*t.channels)), t.height)
}

// groupBuffer returns the size of the buffer for a group of rows. Only transposing needs one.
func (t *rotation) groupBuffer() int64 {
	if !source.Transposes(t.orientation) {
		return 0
	}
	return int64(t.group()) * int64(t.width) * int64(t.channels)
}

// fullMemory returns how many bytes turning takes without a scratch file.
func (t *rotation) fullMemory() int64 { return t.bytes() + t.groupBuffer() }

// leastMemory returns how many bytes turning takes with a scratch file.
func (t *rotation) leastMemory() int64 { return t.groupBuffer() + t.strip(leastPiece) }

// strip returns how large a strip must be so that pieces of the given size are read. If a strip
// holds 1/k of the rows, the buffer also holds 1/k of the columns, and a piece is where both cross.
func (t *rotation) strip(piece int64) int64 {
	n := max(piece, int64(t.width)*int64(t.channels))
	if source.Transposes(t.orientation) {
		n = max(int64(t.width), int64(t.height)) * int64(t.channels)
		n = max(n, int64(math.Sqrt(float64(piece)*float64(t.bytes())))+1)
	}
	return min(n, t.bytes())
}

// split divides the memory between decoding and turning.
func (t *rotation) split(decode source.Need, memory int64) (forDecoding, forTurning int64) {
	if rest := memory - t.fullMemory(); rest >= decode.Full {
		return rest, t.fullMemory()
	}
	best := t.groupBuffer() + t.strip(bestPiece)
	if rest := memory - decode.Full; rest >= t.leastMemory() {
		forTurning = min(rest, best)
	} else {
		forTurning = min(max(memory/2, t.leastMemory()), best, max(memory-decode.Least, t.leastMemory()))
	}
	return memory - forTurning, forTurning
}

// stream returns a stream that turns the image when the first row is read.
func (t *rotation) stream(decode source.Need, r source.Budget) (source.Stream, error) {
	memory, own := t.split(decode, r.Memory)
	*t.from.Describe().Budget = source.Budget{Memory: memory, Scratch: r.Scratch}
	s := &turned{rotation: t}
	rowBytes := int64(t.width) * int64(t.channels)
	s.rows = int(min(int64(t.height), max(1, (own-t.groupBuffer())/rowBytes)))
	size := int64(s.rows) * rowBytes
	if source.Transposes(t.orientation) && s.rows < t.height {
		columnBytes := int64(t.height) * int64(t.channels)
		s.columns = int(min(int64(t.width), max(1, (own-t.groupBuffer())/columnBytes)))
		size = max(size, int64(s.columns)*columnBytes)
	}
	if s.rows < t.height {
		var err error
		if s.file, err = scratch.New(r.Scratch); err != nil {
			return nil, err
		}
	}
	s.buf = make([]byte, size)
	return s, nil
}

// turned is the stream of an image that a rotation turns.
type turned struct {
	*rotation
	file    *scratch.File // nil if there is only one strip
	rows    int           // per strip
	columns int           // read at once from all strips
	buf     []byte        // a strip; later some columns of all strips
	begun   bool          // the strips were read
	next    int           // the next row to deliver
	strip   int           // the strip in buf
	first   int           // the first column in buf
	held    int           // number of columns in buf
}

func (s *turned) ReadRows(dst [][]byte) error {
	if !s.begun {
		s.begun = true
		if err := s.readStrips(); err != nil {
			return err
		}
	}
	for _, d := range dst {
		var err error
		if source.Transposes(s.orientation) {
			err = s.copyColumn(d, s.next)
		} else {
			err = s.copyRow(d, s.height-1-s.next)
		}
		if err != nil {
			return err
		}
		s.next++
	}
	return nil
}

// readStrips reads the stored image.
func (s *turned) readStrips() error {
	read, done := s.from.Read, func() {}
	if s.from.Chunks().Any() {
		read, done = source.Downward(s.from, s.from.Describe().Bounds(), 0)
	}
	defer done()
	n := s.width * s.channels
	lines := make([][]byte, s.group())
	var group []byte
	if source.Transposes(s.orientation) {
		group = make([]byte, s.groupBuffer())
	}
	for y := 0; y < s.height; y += s.rows {
		s.strip = y / s.rows
		rows := s.stripRows(s.strip)
		strip := s.buf[:rows*n]
		for at := 0; at < rows; {
			to := strip[at*n:]
			if group != nil {
				to = group
			}
			some := min(len(lines), rows-at)
			for i := range some {
				lines[i] = to[i*n : (i+1)*n]
			}
			if err := read(source.BoxAt(0, y+at, s.channels, lines[:some])); err != nil {
				return err
			}
			if group != nil {
				s.transpose(strip, lines[:some], rows, at)
			}
			at += some
		}
		if s.file == nil {
			continue
		}
		if _, err := s.file.WriteAt(strip, int64(y)*int64(n)); err != nil {
			return err
		}
	}
	return nil
}

// bottomFirst reports whether the last stored row becomes the left column.
func (t *rotation) bottomFirst() bool { return t.orientation == 6 || t.orientation == 7 }

// transpose writes a group of rows, of which the first is row at of the strip, into the strip,
// which is stored by columns and has the given number of rows. If bottomFirst, each column is
// stored from its last row to its first.
func (s *turned) transpose(strip []byte, group [][]byte, rows, at int) {
	if s.bottomFirst() {
		at = rows - at - len(group)
	}
	var columns [1024][]byte
	var parts [groupRows][]byte
	for x := 0; x < s.width; x += len(columns) {
		n := min(len(columns), s.width-x)
		for i := range n {
			columns[i] = strip[((x+i)*rows+at)*s.channels:]
		}
		for i, row := range group {
			parts[i] = row[x*s.channels:]
		}
		orient.Transpose(columns[:n], parts[:len(group)], s.channels, s.bottomFirst(), false)
	}
}

// copyColumn copies a stored column into dst, as row y of the upright image.
func (s *turned) copyColumn(dst []byte, y int) error {
	x := y
	if s.orientation > 6 {
		x = s.width - 1 - y
	}
	if s.file == nil {
		n := s.height * s.channels
		copy(dst, s.buf[x*n:][:n])
		return nil
	}
	if x < s.first || x >= s.first+s.held {
		if err := s.readColumns(x); err != nil {
			return err
		}
	}
	strips := (s.height-1)/s.rows + 1
	for i := range strips {
		if s.bottomFirst() {
			i = strips - 1 - i
		}
		n := s.stripRows(i) * s.channels
		at := s.held*i*s.rows*s.channels + (x-s.first)*n
		dst = dst[copy(dst, s.buf[at:at+n]):]
	}
	return nil
}

// stripRows returns how many rows a strip has.
func (s *turned) stripRows(strip int) int { return min(s.rows, s.height-strip*s.rows) }

// readColumns reads column x and the columns shown after it, from all strips.
func (s *turned) readColumns(x int) error {
	s.first, s.held = x, min(s.columns, s.width-x)
	if s.orientation > 6 { // columns are shown from right to left
		s.held = min(s.columns, x+1)
		s.first = x + 1 - s.held
	}
	at := 0
	for y := 0; y < s.height; y += s.rows {
		rows := s.stripRows(y / s.rows)
		n := s.held * rows * s.channels
		if _, err := s.file.ReadAt(s.buf[at:at+n], (int64(y)*int64(s.width)+int64(s.first)*int64(rows))*int64(s.channels)); err != nil {
			return err
		}
		at += n
	}
	return nil
}

// copyRow copies row y of the stored image into dst. Rows are requested from the last to the
// first.
func (s *turned) copyRow(dst []byte, y int) error {
	n := s.width * s.channels
	if strip := y / s.rows; strip != s.strip {
		s.strip = strip
		if _, err := s.file.ReadAt(s.buf[:s.rows*n], int64(strip)*int64(s.rows)*int64(n)); err != nil {
			return err
		}
	}
	copy(dst, s.buf[y%s.rows*n:][:n])
	if s.orientation == 3 {
		orient.Reverse(dst[:n], s.channels)
	}
	return nil
}

func (s *turned) Close() error {
	s.file.Close()
	s.buf = nil
	return nil
}
