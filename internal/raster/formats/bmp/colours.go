package bmp

import (
	"encoding/binary"
	"io"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
)

// readColours reads the colour space from head, a header of version 4 or 5.
func (m *bmp) readColours(src *io.SectionReader, head []byte, o source.Request) error {
	if len(head) < 108 {
		return nil
	}
	switch kind := string(head[56:60]); { // the letters are stored backwards
	case kind == "DEBM" && len(head) >= 124:
		at, size := 14+int64(binary.LittleEndian.Uint32(head[112:])), int64(binary.LittleEndian.Uint32(head[116:]))
		if size == 0 || size > metadata.MaxICC || at+size > src.Size() {
			m.Notices.AddDropped("ICC profile dropped: it is incomplete or too large")
			return nil
		}
		m.Meta.ICC = make([]byte, size)
		if _, err := src.ReadAt(m.Meta.ICC, at); err != nil {
			return source.Damaged("bmp", err)
		}
	case kind == "KNIL":
		m.Notices.AddDropped("ICC profile dropped: the BMP only names its file")
	case kind == "\x00\x00\x00\x00" && o.SRGB:
		m.Meta.Colours = calibration(head[60:108])
	}
	carried := o.Policy.Holds.Profile > 0
	if m.Meta.Colours != nil || m.Meta.ICC != nil && (o.SRGB || carried) {
		m.Corrections = append(m.Corrections, "profile of BMP")
	}
	return nil
}

// calibration converts the XYZ of red, green and blue and their three gammas to the chunks of a PNG. It
// returns nil if the fields are unset, as in most files. White is that of sRGB.
func calibration(b []byte) []metadata.Chunk {
	field := func(i int) uint64 { return uint64(binary.LittleEndian.Uint32(b[4*i:])) }
	put := binary.BigEndian.AppendUint32
	const one = 100000
	chrm := put(put(nil, 31270), 32900)
	for i := range 3 {
		sum := field(3*i) + field(3*i+1) + field(3*i+2)
		if sum == 0 || field(9+i) < 1<<16 {
			return nil
		}
		chrm = put(put(chrm, uint32((field(3*i)*one+sum/2)/sum)), uint32((field(3*i+1)*one+sum/2)/sum))
	}
	return []metadata.Chunk{{Kind: "gAMA", Data: put(nil, uint32(one<<16/field(10)))}, {Kind: "cHRM", Data: chrm}}
}
