package jpeg

import (
	"encoding/binary"
	"io"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/rowbuf"
)

// Writer writes a file from its segments.
type Writer struct {
	e *Encoder
	w io.Writer
}

// NewWriter returns a writer of the file to w.
func (e *Encoder) NewWriter(w io.Writer) *Writer { return &Writer{e, w} }

// Begin writes the part of the file before the first segment.
func (w *Writer) Begin() error {
	_, err := w.w.Write(w.e.header())
	return err
}

// WriteSegment writes the next segment, as returned by Encode.
func (w *Writer) WriteSegment(b []byte) error {
	_, err := w.w.Write(b)
	return err
}

// Finish writes the part of the file after the last segment.
func (w *Writer) Finish() error {
	_, err := w.w.Write([]byte{0xff, markerEOI})
	return err
}

const maxBody = 65533 // most bytes in the body of a segment

const maxICC = maxBody - len(signatureICC) - 2

func appendSegment(b []byte, marker byte, parts ...[]byte) []byte {
	n := 2 + rowbuf.Length(parts)
	b = append(b, 0xff, marker, byte(n>>8), byte(n))
	return rowbuf.Append(b, parts)
}

// newHeader returns the part of the file before the data of the scan, in the same order as libjpeg.
func (e *Encoder) newHeader() []byte {
	b := appendSegment([]byte{0xff, markerSOI}, markerAPP0, []byte(signatureJFIF+"\x01\x01"), density(e.o.Meta.Resolution), []byte{0, 0})
	return e.appendScan(e.appendCodes(e.appendFrame(e.appendQuants(e.appendMeta(b)))))
}

func (e *Encoder) appendQuants(b []byte) []byte {
	for i := range min(e.o.Channels, 2) {
		body := []byte{byte(i)}
		for _, at := range order {
			body = append(body, byte(e.quant[i][at]))
		}
		b = appendSegment(b, markerDQT, body)
	}
	return b
}

func (e *Encoder) appendFrame(b []byte) []byte {
	size := []byte{8, byte(e.o.Height >> 8), byte(e.o.Height), byte(e.o.Width >> 8), byte(e.o.Width), byte(e.o.Channels)}
	components := []byte{1, byte(e.h<<4 | e.v), 0, 2, 0x11, 1, 3, 0x11, 1}
	return appendSegment(b, markerSOF0, size, components[:3*e.o.Channels])
}

func (e *Encoder) appendCodes(b []byte) []byte {
	for i, specs := range [][2]*huffmanSpec{{&standardDCLuma, &standardACLuma}, {&standardDCChroma, &standardACChroma}}[:min(e.o.Channels, 2)] {
		for class, s := range specs {
			b = appendSegment(b, markerDHT, []byte{byte(class<<4 | i)}, s.counts[:], s.symbols[:s.size()])
		}
	}
	return b
}

func (e *Encoder) appendScan(b []byte) []byte {
	b = appendSegment(b, markerDRI, []byte{byte(e.mcusX >> 8), byte(e.mcusX)})
	return appendSegment(b, markerSOS, []byte{byte(e.o.Channels), 1, 0, 2, 0x11, 3, 0x11}[:1+2*e.o.Channels], []byte{0, 63, 0})
}

// Tables returns the stream of tables that AppendAbbreviated leaves out.
func (e *Encoder) Tables() []byte {
	return append(e.appendCodes(e.appendQuants([]byte{0xff, markerSOI})), 0xff, markerEOI)
}

// Subsampling returns how many columns and rows of luma share their chroma.
func (e *Encoder) Subsampling() (across, down int) { return e.h, e.v }

// AppendAbbreviated appends the encoded rows from y on, for an image without tables and metadata,
// such as a tile of a TIFF.
func (e *Encoder) AppendAbbreviated(dst []byte, y int, rows [][]byte) ([]byte, error) {
	if y == 0 {
		dst = e.appendScan(e.appendFrame(append(dst, 0xff, markerSOI)))
	}
	return e.appendSegments(dst, y, rows)
}

// Append appends the part of the file that has the whole segments from row y on.
func (e *Encoder) Append(dst []byte, y int, rows [][]byte) ([]byte, error) {
	if y == 0 {
		dst = append(dst, e.header()...)
	}
	return e.appendSegments(dst, y, rows)
}

func (e *Encoder) appendSegments(dst []byte, y int, rows [][]byte) (_ []byte, err error) {
	for segment := range slices.Chunk(rows, e.SegmentRows()) {
		if dst, err = e.Encode(dst, y, segment); err != nil {
			return nil, err
		}
		y += len(segment)
	}
	if y == e.o.Height {
		dst = append(dst, 0xff, markerEOI)
	}
	return dst, nil
}

// density returns the unit and the two numbers of a JFIF segment.
func density(r *metadata.Resolution) []byte {
	unit, x, y := byte(0), uint16(1), uint16(1)
	if r != nil {
		if u, across, down, ok := r.JFIF(); ok {
			unit, x, y = u, across, down
		}
	}
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16([]byte{unit}, x), y)
}

func (e *Encoder) appendMeta(b []byte) []byte {
	m := &e.o.Meta
	if len(m.EXIF) > 0 && len(m.EXIF)+len(signatureEXIF) <= maxBody {
		b = appendSegment(b, markerAPP1, []byte(signatureEXIF), m.EXIF)
	}
	if len(m.XMP) > 0 && len(m.XMP)+len(signatureXMP) <= maxBody {
		b = appendSegment(b, markerAPP1, []byte(signatureXMP), m.XMP)
	}
	if n := len(m.IPTC); n > 0 && n <= maxBody-26 {
		b = appendSegment(b, markerAPP13, []byte(signaturePhotoshop), metadata.PhotoshopIPTC(m.IPTC))
	}
	for _, t := range m.Texts {
		if t.Keyword == metadata.Comment && len(t.Text) <= maxBody {
			b = appendSegment(b, markerCOM, []byte(t.Text))
		}
	}
	parts := ceil(len(m.ICC), maxICC)
	if parts > 255 {
		return b
	}
	for i := range parts {
		part := m.ICC[i*maxICC : min((i+1)*maxICC, len(m.ICC))]
		b = appendSegment(b, markerAPP2, []byte(signatureICC), []byte{byte(i + 1), byte(parts)}, part)
	}
	return b
}
