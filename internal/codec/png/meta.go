package png

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"

	"github.com/klauspost/compress/zlib"

	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// The most bytes of metadata that are read. Larger metadata is dropped.
const (
	maxProfile = metadata.MaxICC
	maxEXIF    = 4 << 20
	maxXMP     = metadata.MaxXMP
)

const xmpKeyword = "XML:com.adobe.xmp"

// collector gathers metadata. Only the first chunk of each kind counts.
type collector struct {
	w       *walker
	meta    metadata.Metadata
	notices notice.List
	seen    [5]bool
	text    []byte
	others  []string // the kinds in meta.Rest, so that repeated chunks skip Saw
}

// The kinds of metadata.
const (
	profileSeen = iota
	exifSeen
	xmpSeen
	resolutionSeen
	badTextSeen
)

// collect reads a chunk if it holds metadata. It returns only errors of reading the file.
func (m *collector) collect(c chunk) error {
	switch c.kind {
	case "iCCP":
		return m.once(profileSeen, "ICC profile", c, maxProfile, func(b []byte) (err error) {
			m.meta.ICC, err = profile(b)
			return err
		})
	case "eXIf":
		return m.once(exifSeen, "EXIF data", c, maxEXIF, func(b []byte) (err error) {
			m.meta.EXIF, err = exif(b)
			return err
		})
	case "pHYs":
		return m.once(resolutionSeen, "resolution", c, 9, func(b []byte) (err error) {
			m.meta.Resolution, err = resolution(b)
			return err
		})
	case "gAMA", "cHRM", "sRGB", "cICP":
		if c.n > 32 || len(m.meta.Colours) >= 4 {
			return nil
		}
		b, err := m.w.read(c)
		if err == nil {
			m.meta.Colours = append(m.meta.Colours, metadata.Chunk{Kind: c.kind, Data: bytes.Clone(b)})
		}
		return ignoreDamage(err)
	case "tEXt", "zTXt":
		return m.takeText(c)
	case "iTXt":
		// The one that begins with the keyword of XMP may be long.
		n := int64(len(xmpKeyword) + 1)
		if c.n < n {
			return m.takeText(c)
		}
		if m.text == nil {
			m.text = make([]byte, n)
		}
		at := m.w.at
		m.w.at = c.at
		begin, err := m.w.peek(n)
		m.w.at = at
		if err != nil {
			return err
		}
		if string(begin[:n]) != xmpKeyword+"\x00" {
			return m.takeText(c)
		}
		return m.once(xmpSeen, "XMP data", c, maxXMP, func(b []byte) (err error) {
			m.meta.XMP, err = xmp(b)
			return err
		})
	case "bKGD", "tIME", "sBIT", "hIST", "sPLT", "acTL", "fdAT", "iDOT", "vpAg", "caNv", "orNT": // bookkeeping, or frames
	default:
		if !slices.Contains(m.others, c.kind) && len(m.others) == len(m.meta.Rest) { // or the Rest is full
			m.others = append(m.others, c.kind)
			m.meta.Rest.SawUnread(c.kind, "PNG chunk %q", c.kind)
		}
	}
	return nil
}

// takeText reads a text. One notice tells of all that are left out.
func (m *collector) takeText(c chunk) error {
	if c.n <= maxText && len(m.meta.Texts) < metadata.MaxTexts {
		b, err := m.w.read(c)
		if err != nil {
			return ignoreDamage(err)
		}
		if t, ok := textOf(c.kind, b); ok && m.addText(t) {
			return nil
		}
	}
	if !m.seen[badTextSeen] {
		m.seen[badTextSeen] = true
		m.notices.AddDropped("PNG text dropped: it is damaged, or texts are too many or too long")
	}
	return nil
}

// ignoreDamage returns only errors of reading the file.
func ignoreDamage(err error) error {
	if damage := Damage(""); errors.As(err, &damage) {
		return nil
	}
	return err
}

var errTooLong = errors.New("too long")

// once reads the data of the first chunk of each kind, unless it is too long.
func (m *collector) once(kind int, name string, c chunk, most int64, take func(b []byte) error) error {
	if m.seen[kind] {
		return nil
	}
	m.seen[kind] = true
	if c.n > most {
		m.notices.AddDropped("%s dropped: larger than the limit", name)
		return nil
	}
	b, err := m.w.read(c)
	var damage Damage
	if err != nil && !errors.As(err, &damage) {
		return err
	}
	if err == nil {
		err = take(b)
	}
	switch err {
	case nil:
	case errTooLong:
		m.notices.AddDropped("%s dropped: larger than the limit", name)
	default:
		m.notices.AddDropped("%s dropped: it is damaged", name)
	}
	return nil
}

var errDamaged = errors.New("damaged")

// profile reads an ICC profile. A name precedes it, and its header gives its length.
func profile(b []byte) ([]byte, error) {
	name := bytes.IndexByte(b, 0)
	if name < 1 || name > 79 || len(b) < name+2 || b[name+1] != 0 {
		return nil, errDamaged
	}
	z, err := zlib.NewReader(bytes.NewReader(b[name+2:]))
	if err != nil {
		return nil, err
	}
	var begin [128]byte
	if _, err := io.ReadFull(z, begin[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(begin[:])
	switch {
	case n < uint32(len(begin)) || string(begin[36:40]) != "acsp":
		return nil, errDamaged
	case n > maxProfile:
		return nil, errTooLong
	}
	whole := make([]byte, n)
	copy(whole, begin[:])
	if _, err := io.ReadFull(z, whole[len(begin):]); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(z, begin[:1]); err != io.EOF { // the end also verifies the checksum
		return nil, errDamaged
	}
	return whole, nil
}

// exif reads EXIF data. Some programs leave the identifier of JPEG segments in front.
func exif(b []byte) ([]byte, error) {
	b = bytes.TrimPrefix(b, []byte("Exif\x00\x00"))
	if !isTIFF(b) {
		return nil, errDamaged
	}
	return b, nil
}

// xmp reads the XMP packet after the keyword.
func xmp(b []byte) ([]byte, error) {
	b = b[len(xmpKeyword)+1:]
	if len(b) < 2 {
		return nil, errDamaged
	}
	compressed, method := b[0], b[1]
	b = b[2:]
	for range 2 { // a language and a translated keyword
		_, after, ok := bytes.Cut(b, []byte{0})
		if !ok {
			return nil, errDamaged
		}
		b = after
	}
	switch {
	case compressed == 0:
		return b, nil
	case compressed == 1 && method == 0:
		z, err := zlib.NewReader(bytes.NewReader(b))
		if err != nil {
			return nil, err
		}
		// The first pass measures the length. A growing buffer would take several times the memory.
		n, err := io.Copy(io.Discard, io.LimitReader(z, maxXMP+1))
		if err == nil && n > maxXMP {
			err = errTooLong
		}
		if err != nil {
			return nil, err
		}
		if err := z.(zlib.Resetter).Reset(bytes.NewReader(b), nil); err != nil {
			return nil, err
		}
		text := make([]byte, n)
		_, err = io.ReadFull(z, text)
		return text, err
	}
	return nil, errDamaged
}

func resolution(b []byte) (*metadata.Resolution, error) {
	if len(b) != 9 || b[8] > 1 {
		return nil, errDamaged
	}
	r := metadata.FromPHYs(binary.BigEndian.Uint32(b), binary.BigEndian.Uint32(b[4:]), b[8])
	if r == nil {
		return nil, errDamaged
	}
	return r, nil
}

// isTIFF reports whether EXIF data begins like a TIFF, as it must.
func isTIFF(b []byte) bool {
	return bytes.HasPrefix(b, []byte("II*\x00")) || bytes.HasPrefix(b, []byte("MM\x00*"))
}
