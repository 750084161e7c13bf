package tiff

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"testing"
)

// segments splits a JPEG stream of cjpeg into its segments, by marker, and its coded data.
func segments(b []byte) (found map[byte][][]byte, data []byte) {
	found = make(map[byte][][]byte)
	for b = b[2:]; ; {
		marker, n := b[1], int(binary.BigEndian.Uint16(b[2:]))+2
		found[marker] = append(found[marker], b[4:n])
		b = b[n:]
		if marker == jpegSOS {
			return found, b[:len(b)-2]
		}
	}
}

// oldImage returns an image of old JPEG. Its strips hold only coded data; the tables are in the
// file at the places that its tags name. Standard tables are the same for all strips.
func oldImage(t testing.TB, rows int, sampling [2]int) []byte {
	p := &testImage{width: 61, height: 47, samples: 3, bits: 8, photometric: colourYCbCr, compression: compressJPEG, rows: rows}
	p.sample = func(x, y, s int) uint64 { return (uint64(x*x/9+y*(5-s)) + hash(x, y, s, 5)) & 255 }
	var tables map[byte][][]byte
	p.jpeg = func(rows [][]byte) []byte {
		var data []byte
		tables, data = segments(cjpeg(t, rows, "-quality", "85", "-sample", fmt.Sprintf("%dx%d", sampling[0], sampling[1])))
		return data
	}
	b := p.file()
	at := int(binary.LittleEndian.Uint32(b[4:]))
	places := make(map[byte]uint64) // of each table, by class and number
	var extra []byte
	for marker, class := range map[byte]byte{jpegDQT: 0x20, jpegDHT: 0} {
		for _, table := range tables[marker] {
			places[class|table[0]] = uint64(at + len(extra))
			extra = append(extra, table[1:]...)
		}
	}
	places3 := func(class byte) []uint64 { return []uint64{places[class], places[class|1], places[class|1]} }
	fields := []field{
		set(tagCompression, compressOldJPEG), {tagYCbCrSubsampling, typeShort, []uint64{uint64(sampling[0]), uint64(sampling[1])}},
		set(tagJPEGProcess, 1), {tagJPEGQuants, typeLong, places3(0x20)}, {tagJPEGDCs, typeLong, places3(0)}, {tagJPEGACs, typeLong, places3(0x10)},
	}
	d, err := (&file{src: bytes.NewReader(b), size: int64(len(b)), order: p.order}).directoryAt(uint64(at))
	if err != nil {
		t.Fatal(err)
	}
	for tag, e := range d.entries {
		if tag == tagCompression {
			continue
		}
		vs, err := d.wholes(e, 1<<10)
		if err != nil {
			t.Fatal(err)
		}
		fields = append(fields, field{tag, e.kind, vs})
	}
	return p.directory(append(b[:at:at], extra...), fields, 4, 0)
}

// Old JPEG is read with the same samples as by libtiff.
func TestReadsOldJPEG(t *testing.T) {
	t.Parallel()
	for _, sampling := range [][2]int{{1, 1}, {2, 1}, {2, 2}} {
		for _, rows := range []int{47, 16} {
			path := writeFile(t, "old.tif", oldImage(t, rows, sampling))
			m, got := readPath(t, path, Options{})
			if err := equalRows(got, opened(t, path, m.Channels, "tiff2rgba", "-c", "none")); err != nil {
				t.Errorf("%v, %d rows a strip: %v", sampling, rows, err)
			}
			if err := equalRows(streamed(t, m), got); err != nil {
				t.Errorf("%v, %d rows a strip, row by row: %v", sampling, rows, err)
			}
		}
	}
}
