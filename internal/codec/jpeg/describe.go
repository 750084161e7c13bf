package jpeg

import (
	"bufio"
	"encoding/binary"
	"io"
)

// Description is what the frame header of a JPEG says.
type Description struct {
	Width, Height, Bits, Components int
	Process                         string // such as "progressive JPEG"
}

// Describe finds the frame header, also that of a JPEG which Parse refuses.
func Describe(src io.ReaderAt, size int64) (Description, error) {
	r := bufio.NewReader(io.NewSectionReader(src, 2, size))
	for {
		b, err := r.Peek(10)
		if err != nil {
			return Description{}, damaged("it has no frame header")
		}
		skip := 1 // a byte that belongs to nothing
		switch kind := b[1]; {
		case b[0] != 0xff || kind < markerSOF0 || kind == 0xff || kind >= 0xd0 && kind <= 0xd9: // these have no length
		case kind == markerSOF0 || kind < markerSOF0+16 && kind%4 != 0:
			process := [...]string{"JPEG", "JPEG", "progressive JPEG", "lossless JPEG"}[kind%4]
			return Description{int(binary.BigEndian.Uint16(b[7:])), int(binary.BigEndian.Uint16(b[5:])), int(b[4]), int(b[9]), process}, nil
		default:
			skip = 2 + int(binary.BigEndian.Uint16(b[2:]))
		}
		_, _ = r.Discard(skip) // Peek reports the end
	}
}
