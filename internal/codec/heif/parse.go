package heif

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// Image is the image of a file.
type Image struct {
	Codec         string // heic or avif
	Width, Height int    // as the decoder delivers it
	Orientation   int    // how it must be turned then, as in EXIF. The decoder of HEICs turns them itself.
	Alpha         bool
	Multiplied    bool // the decoder delivers colours that are multiplied by alpha
	Depth         int  // bits per sample
	Crop          image
	Notices       notice.List
	Meta          metadata.Metadata

	size  int64 // of the file
	items items
	brand string // the major one
}

// image is a part of an image.
type image struct{ X, Y, Width, Height int }

// maxMeta is the most bytes of the box with all descriptions. That of an image of a gigapixel in small
// tiles has 1 MiB.
const maxMeta = 16 << 20

// Format returns heic or avif if a file begins so, and otherwise "".
func Format(begin []byte) string {
	if len(begin) < 12 || string(begin[4:8]) != "ftyp" {
		return ""
	}
	switch string(begin[8:12]) {
	case "avif", "avis":
		return "avif"
	case "heic", "heix", "heim", "heis", "hevc", "hevx", "mif1", "mif2", "msf1", "miaf":
		return "heic" // perhaps an AVIF, as its main item says
	}
	return ""
}

// Parse reads everything except the pixels.
func Parse(src io.ReaderAt, size int64) (*Image, error) {
	m := &Image{Orientation: 1, Depth: 8, size: size}
	m.items = items{src: src, all: make(map[int]*item)}
	meta, err := m.findMeta()
	if err != nil {
		return nil, err
	}
	if err := m.items.parse(meta); err != nil {
		return nil, err
	}
	main := m.items.all[m.items.main]
	if main == nil {
		return nil, errors.New("it has no image")
	}
	if err := m.identify(main); err != nil {
		return nil, err
	}
	if err := m.arrange(main); err != nil {
		return nil, err
	}
	m.Alpha = m.opacity() != 0
	m.Notices.Add(m.unreadNotices()...)
	m.Multiplied = m.Alpha && main.multiplied && m.Codec == "avif" // HEICs stay as libheif gives them
	m.readMeta(main)
	return m, nil
}

// opacity returns the number of the item with alpha, or 0.
func (m *Image) opacity() int {
	for id, it := range m.items.all {
		if it.isAlpha && slices.Contains(it.of, m.items.main) {
			return id
		}
	}
	return 0
}

// findMeta returns the boxes that describe the items.
func (m *Image) findMeta() ([]box, error) {
	for at, n := int64(0), 0; n < 1000 && at < m.size; n++ {
		var b [16]byte
		got, err := m.items.src.ReadAt(b[:min(16, m.size-at)], at)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		if got < 8 {
			return nil, errShort
		}
		if at == 0 {
			m.brand = string(b[8:12])
		}
		size, head := int64(binary.BigEndian.Uint32(b[:])), int64(8)
		switch size {
		case 0:
			size = m.size - at
		case 1:
			size, head = int64(binary.BigEndian.Uint64(b[8:])), 16
		}
		if size < head || size > m.size-at {
			return nil, errShort
		}
		if string(b[4:8]) == "meta" {
			if size > maxMeta || size < head+4 {
				return nil, fmt.Errorf("its description has %d bytes", size)
			}
			data := make([]byte, size-head-4) // without version and flags
			if _, err := m.items.src.ReadAt(data, at+head+4); err != nil {
				return nil, err
			}
			return boxes(data, at+head+4)
		}
		at += size
	}
	return nil, errors.New("it has no image, perhaps only a video")
}

// identify finds out how the main item is compressed. An image of tiles is compressed as they are.
func (m *Image) identify(main *item) error {
	kind := main.kind
	if kind == "grid" || kind == "iovl" || kind == "iden" || kind == "tmap" {
		for _, it := range m.items.all {
			if it.kind == "hvc1" || it.kind == "av01" {
				kind = it.kind
				break
			}
		}
	}
	switch kind {
	case "hvc1":
		m.Codec = "heic"
	case "av01":
		m.Codec = "avif"
	default:
		return &UnknownError{kind}
	}
	return nil
}

// UnknownError says that no decoder reads such an image.
type UnknownError struct{ Kind string }

func (e *UnknownError) Error() string {
	return fmt.Sprintf("unsupported HEIF with an image of type %q; supported: HEIC and AVIF", e.Kind)
}

// arrange reads the size of the image, and how it is cropped and turned.
func (m *Image) arrange(main *item) error {
	f := fields{b: main.trait("ispe")}
	f.version()
	width, height := f.u32(), f.u32()
	if f.err != nil || width < 1 || height < 1 || width > 1<<20 || height > 1<<20 {
		return fmt.Errorf("its header says %d×%d pixels", width, height)
	}
	m.Width, m.Height = int(width), int(height)
	m.Crop = image{0, 0, m.Width, m.Height}
	for _, p := range main.traits {
		f := fields{b: p.data}
		turn := 1
		switch p.kind {
		case "clap":
			m.crop(&f)
		case "irot":
			turn = [...]int{1, 8, 3, 6}[f.u8()&3] // counter-clockwise
		case "imir":
			turn = [...]int{4, 2}[f.u8()&1]
		case "pixi":
			f.version()
			if f.u8() > 0 {
				m.Depth = f.u8()
			}
		}
		m.Orientation = after(m.Orientation, turn)
	}
	m.Width, m.Height = m.Crop.Width, m.Crop.Height
	if m.Codec == "heic" {
		if m.Orientation > 4 {
			m.Width, m.Height = m.Height, m.Width
		}
		m.Orientation = 1
	}
	return nil
}

// crop reads a clean aperture: its size, and the distance of its centre from that of the image.
func (m *Image) crop(f *fields) {
	var v [4]float64
	for i := range v {
		n, d := int32(f.u32()), int32(f.u32())
		if d <= 0 {
			return
		}
		v[i] = float64(n) / float64(d)
	}
	place := func(size int, clean, offset float64) (from, n int) {
		n = int(clean + 0.5)
		from = int(offset + (float64(size)-clean)/2)
		return from, n
	}
	var c image
	c.X, c.Width = place(m.Width, v[0], v[2])
	c.Y, c.Height = place(m.Height, v[1], v[3])
	inside := c.X >= 0 && c.Y >= 0 && c.X+c.Width <= m.Width && c.Y+c.Height <= m.Height
	if inside && c.Width > 0 && c.Height > 0 {
		m.Crop = c
	}
}

// readColours reads the profile. Without one, codes of H.273 may name other colours than those of sRGB.
func (m *Image) readColours(traits []box) {
	const unspecified = 2 // lower codes are those of sRGB, or reserved
	for _, p := range traits {
		if p.kind != "colr" || len(p.data) < 8 {
			continue
		}
		switch kind, primaries, transfer := string(p.data[:4]), p.data[5], p.data[7]; {
		case kind == "prof" || kind == "rICC":
			m.Meta.ICC, m.Meta.Colours = bytes.Clone(p.data[4:]), nil
			return
		case kind == "nclx" && primaries > unspecified:
			m.Meta.Colours = []metadata.Chunk{{Kind: "cICP", Data: []byte{primaries, transfer, 0, 1}}}
		}
	}
}

// readMeta reads the metadata of the main item.
func (m *Image) readMeta(main *item) {
	m.readColours(main.traits)
	for _, it := range m.items.all {
		to, most := &m.Meta.EXIF, uint64(metadata.MaxEXIF)
		switch {
		case !slices.Contains(it.of, m.items.main):
			continue
		case it.mime == "application/rdf+xml":
			to, most = &m.Meta.XMP, metadata.MaxXMP
		case it.kind == "mime":
			m.Meta.Rest.Saw("metadata of the type %.40q", it.mime)
			continue
		case it.kind != "Exif": // such as the thumbnail, or what a phone keeps for its own editor
			continue
		}
		b, err := m.items.read(it, most)
		if err != nil {
			m.Notices.AddDropped("metadata dropped: it is damaged or too large")
			continue
		}
		if it.kind == "Exif" { // the first 4 bytes say where it begins
			f := fields{b: b}
			f.take(int(f.u32()))
			b = bytes.TrimPrefix(f.b, []byte("Exif\x00\x00"))
		}
		if *to == nil && len(b) > 0 {
			*to = bytes.Clone(b)
		}
	}
}
