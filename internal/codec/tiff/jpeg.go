package tiff

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"

	"halorun/internal/codec/jpeg"
	"halorun/internal/metadata"
)

// jpegImage parses a strip or tile compressed as JPEG, which must have width×height pixels. Some
// programs give the last strip as many rows as the others; the additional rows are not delivered.
func (u *unpacker) jpegImage(src io.ReaderAt, size int64, width, height int) (*jpeg.Image, error) {
	ycc := u.photometric == colourYCbCr
	if u.old != nil {
		var err error
		if src, size, err = u.old.complete(src, size, width, height); err != nil {
			return nil, err
		}
		ycc = false // the converter knows the range and the coefficients
	}
	var begin [2]byte
	if n, err := src.ReadAt(begin[:], 0); n < 2 && err != io.EOF {
		return nil, err
	}
	if string(begin[:]) != "\xff\xd8" {
		return nil, errors.New("its JPEG data does not begin like a JPEG")
	}
	m, err := jpeg.ParseAbbreviated(src, size, u.tables, ycc)
	if err != nil {
		return nil, err
	}
	if u.old != nil {
		m.RepeatChroma()
	}
	if m.Width != width || m.Height < height || m.Channels != u.inBlock {
		return nil, fmt.Errorf("its JPEG data has %d×%d pixels with %d components, not %d×%d with %d", m.Width, m.Height, m.Channels, width, height, u.inBlock)
	}
	if n := m.Memory(); m.Keeps() && n > maxKept {
		return nil, fmt.Errorf("decoding its progressive JPEG data takes %d MiB, more than the limit of %d MiB per strip or tile; convert the file with tiffcp -c lzw", n>>20, maxKept>>20)
	}
	return m, nil
}

// JPEGFineness returns the fineness of the first strip or tile of a file. It is nil unless that is a readable JPEG.
func JPEGFineness(src io.ReaderAt, size int64) *metadata.Fineness {
	m, err := Parse(src, size, Options{})
	if err != nil || !isJPEG(m.unpack.compression) {
		return nil
	}
	at, n, err := m.blocks.place(0)
	if err != nil {
		return nil
	}
	block, err := m.unpack.jpegImage(io.NewSectionReader(m.file.src, at, n), n, m.unpack.blockW, m.blocks.stored(0))
	if err != nil {
		return nil
	}
	return block.Fineness()
}

// maxKept is the most memory for a strip or tile of progressive JPEG. The TIFF standard does not
// allow progressive JPEG, but libtiff reads it.
const maxKept = 256 << 20

// jpegBlock decodes the first rows of a strip or tile.
func (u *unpacker) jpegBlock(dst iter.Seq[[]byte], b *blocks, number int64, row int, s *unpackScratch) error {
	if err := u.load(b, number, row, s); err != nil {
		return err
	}
	r, err := u.newJPEGRows(bytes.NewReader(s.packed), int64(len(s.packed)), b.stored(row))
	if err != nil {
		return err
	}
	defer r.close()
	for row := range dst {
		if _, err := r.Read(row); err != nil {
			return err
		}
	}
	return nil
}

// jpegRows reads the rows of a strip or tile. Each call of Read must ask for exactly one row.
type jpegRows struct {
	unpack *unpacker
	image  *jpeg.Image
	stream *jpeg.Stream
	row    [1][]byte
}

func (u *unpacker) newJPEGRows(src io.ReaderAt, size int64, height int) (*jpegRows, error) {
	m, err := u.jpegImage(src, size, u.blockW, height)
	if err != nil {
		return nil, err
	}
	s, err := m.Stream()
	if err != nil {
		return nil, err
	}
	return &jpegRows{unpack: u, image: m, stream: s}, nil
}

func (r *jpegRows) Read(b []byte) (int, error) {
	r.row[0] = b
	if err := r.stream.ReadRows(r.row[:]); err != nil {
		return 0, err
	}
	if err := r.unpack.accept(r.image.Damage()); err != nil {
		return 0, err
	}
	return len(b), nil
}

func (r *jpegRows) close() { r.stream.Close() }

// accept records the damage of a strip or tile, or refuses it.
func (u *unpacker) accept(d jpeg.Damage) error {
	switch {
	case d == jpeg.Undamaged:
	case d < jpeg.Incomplete && u.old != nil: // old JPEG has no rule for what follows the coded data
	case d > u.tolerated:
		return d.Refusal(errors.New("its JPEG data is damaged"))
	default:
		u.damage.Note(d)
	}
	return nil
}

// Damage returns the worst damage in the strips and tiles of JPEG that have been read so far.
func (m *Image) Damage() jpeg.Damage { return m.unpack.damage.Load() }
