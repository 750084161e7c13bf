package metadata

import (
	"bytes"
	"encoding/binary"
	"testing"
	"time"

	"halorun/internal/metadata/exif"
	"halorun/internal/testutil/testsample"
)

// entry is an entry of a directory for tests.
type entry struct {
	tag, kind uint16
	count     uint32
	value     uint32
}

// directoryOf appends a directory to b.
func directoryOf(order binary.AppendByteOrder, b []byte, next uint32, entries ...entry) []byte {
	b = order.AppendUint16(b, uint16(len(entries)))
	for _, e := range entries {
		b = order.AppendUint16(b, e.tag)
		b = order.AppendUint16(b, e.kind)
		b = order.AppendUint32(b, e.count)
		if e.kind == 3 && e.count == 1 {
			b = order.AppendUint16(order.AppendUint16(b, uint16(e.value)), 0)
		} else {
			b = order.AppendUint32(b, e.value)
		}
	}
	return order.AppendUint32(b, next)
}

// Offsets and sizes of the parts of sampleEXIF.
const (
	makerAt, makerBytes = 100, 40
	secondAt            = 140
	thumbnailAt         = 200
)

// sampleEXIF returns EXIF data with an orientation, a maker note and a thumbnail, followed by the
// bytes of after.
func sampleEXIF(order binary.AppendByteOrder, mark string, orientation uint32, after string) []byte {
	b := order.AppendUint32([]byte(mark), 8)
	b = directoryOf(order, b, secondAt, entry{271, 2, 4, 'H' | 'a'<<8}, entry{exif.TagOrientation, 3, 1, orientation}, entry{exif.TagExifIFD, 4, 1, 62})
	b = append(b, make([]byte, 62-len(b))...)
	b = directoryOf(order, b, 0, entry{0x9000, 7, 4, 0x30323330}, entry{0x927c, 7, makerBytes, makerAt})
	b = append(b, make([]byte, makerAt-len(b))...)
	b = append(b, bytes.Repeat([]byte("M"), makerBytes)...)
	b = directoryOf(order, b, 0, entry{259, 3, 1, 6}, entry{exif.TagOrientation, 3, 1, orientation}, entry{exif.TagThumbnail, 4, 1, thumbnailAt}, entry{exif.TagThumbnailBytes, 4, 1, 50})
	b = append(b, make([]byte, thumbnailAt-len(b))...)
	return append(append(b, bytes.Repeat([]byte("T"), 50)...), after...)
}

type appender interface {
	binary.ByteOrder
	binary.AppendByteOrder
}

var orders = map[string]appender{"II*\x00": binary.LittleEndian, "MM\x00*": binary.BigEndian}

func TestOrientation(t *testing.T) {
	for mark, order := range orders {
		for o := range uint32(10) {
			want := int(o)
			if o < 1 || o > 8 {
				want = 1
			}
			if got := orientation(sampleEXIF(order, mark, o, "")); got != want {
				t.Errorf("%q: orientation %d is read as %d", mark, o, got)
			}
		}
	}
	for _, b := range []string{"", "II*\x00", "MM\x00*\xff\xff\xff\xff", "II*\x00\x08\x00\x00\x00\xff\xff", "xx*\x00\x08\x00\x00\x00"} {
		if got := orientation([]byte(b)); got != 1 {
			t.Errorf("%q: orientation %d", b, got)
		}
	}
}

func TestSanitise(t *testing.T) {
	for mark, order := range orders {
		for _, after := range []string{"", "after the thumbnail"} {
			in := sampleEXIF(order, mark, 6, after)
			before := bytes.Clone(in)
			out, err := exif.Sanitise(in)
			if err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(in, before) {
				t.Error("what was given has changed")
			}
			// Only the orientation, the link to the second directory, and what the link leads to
			// may differ.
			want := bytes.Clone(before[:secondAt])
			copy(want[8+2+12+8:], order.AppendUint16(nil, 1))
			copy(want[8+2+3*12:], "\x00\x00\x00\x00")
			if !bytes.Equal(out[:secondAt], want) {
				t.Errorf("%q: other bytes before the thumbnail:\n%q\n%q", mark, out[:secondAt], want)
			}
			if bytes.ContainsAny(out[secondAt:thumbnailAt], "\x06") || bytes.Contains(out, []byte("T")) {
				t.Errorf("%q: the thumbnail or its directory is still there: %q", mark, out[secondAt:])
			}
			switch {
			case after == "" && len(out) != thumbnailAt:
				t.Errorf("%q: %d bytes; the thumbnail was not cut off", mark, len(out))
			case after != "" && (len(out) != len(in) || string(out[thumbnailAt+50:]) != after):
				t.Errorf("%q: the bytes after the thumbnail have moved or changed", mark)
			}
			if orientation(out) != 1 {
				t.Errorf("%q: orientation %d", mark, orientation(out))
			}
			if again, err := exif.Sanitise(out); err != nil || !bytes.Equal(again, out) {
				t.Errorf("%q: a second call changes the data again, %v", mark, err)
			}
		}
	}
}

// A thumbnail whose extent covers other data does not clear that data.
func TestThumbnailOverOtherData(t *testing.T) {
	order := binary.LittleEndian
	b := sampleEXIF(order, "II*\x00", 3, "")
	thumbnail := secondAt + 2 + 2*12
	order.PutUint32(b[thumbnail+8:], 0)
	order.PutUint32(b[thumbnail+12+8:], 1<<31)
	out, err := exif.Sanitise(b)
	if err != nil {
		t.Fatal(err)
	}
	if note := out[makerAt : makerAt+makerBytes]; string(note) != string(bytes.Repeat([]byte("M"), makerBytes)) {
		t.Errorf("the maker note is %q", note)
	}
	if len(out) != secondAt || orientation(out) != 1 {
		t.Errorf("%d bytes, orientation %d", len(out), orientation(out))
	}
}

func TestSanitiseRefuses(t *testing.T) {
	for _, b := range []string{"", "II", "II*\x00", "II*\x00\x08\x00\x00", "II*\x00\x08\x00\x00\x00", "II*\x00\x00\x00\x00\x00\x00\x00\x00", "II*\x00\xff\xff\xff\xff\x00\x00", "II*\x00\x08\x00\x00\x00\x01\x00",
		"JFIF is something else", "MM*\x00\x00\x00\x00\x08\x00\x00"} {
		if out, err := exif.Sanitise([]byte(b)); err == nil || out != nil {
			t.Errorf("%q passes as %q", b, out)
		}
	}
	// Data that ends with the directory is common, and so is JPEG's identifier in front.
	for _, b := range []string{"II*\x00\x08\x00\x00\x00\x00\x00", "Exif\x00\x00MM\x00*\x00\x00\x00\x08\x00\x00\x00\x00\x00\x00"} {
		if _, err := exif.Sanitise([]byte(b)); err != nil {
			t.Errorf("%q: %v", b, err)
		}
	}
}

// Loops between directories and very long directories do not take much time.
func TestSanitiseHostile(t *testing.T) {
	le := binary.LittleEndian
	loop := directoryOf(le, le.AppendUint32([]byte("II*\x00"), 8), 8, entry{exif.TagExifIFD, 4, 1, 8}, entry{exif.TagSubIFDs, 4, 1 << 31, 8})
	huge := le.AppendUint32([]byte("II*\x00"), 8)
	var entries []entry
	for i := range uint32(1<<16 - 1) {
		entries = append(entries, entry{[]uint16{exif.TagStripOffsets, exif.TagStripByteCounts, exif.TagExifIFD, exif.TagGPSIFD}[i%4], 4, 1 << 30, i * 13})
	}
	huge = directoryOf(le, huge, 8, entries...)
	for name, b := range map[string][]byte{"loop": loop, "huge": huge} {
		start := testsample.ProcessorTime(t)
		if out, err := exif.Sanitise(b); err != nil || len(out) > len(b) {
			t.Errorf("%s: %v", name, err)
		}
		if took := testsample.ProcessorTime(t) - start; took > 5*time.Second {
			t.Errorf("%s: it took %v", name, took)
		}
	}
}

func FuzzEXIF(f *testing.F) {
	for mark, order := range orders {
		f.Add(sampleEXIF(order, mark, 6, ""))
		f.Add(sampleEXIF(order, mark, 8, "after"))
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		before := bytes.Clone(in)
		out, err := exif.Sanitise(in)
		if !bytes.Equal(in, before) {
			t.Fatal("what was given has changed")
		}
		if err != nil {
			if out != nil {
				t.Error("Sanitise returned both an error and data")
			}
			return
		}
		if len(out) > len(in) || orientation(out) != 1 {
			t.Errorf("%d bytes of %d, orientation %d", len(out), len(in), orientation(out))
		}
		if _, err := exif.Sanitise(out); err != nil {
			t.Errorf("the result is refused: %v", err)
		}
	})
}

// orientation returns the orientation of an image that has only EXIF data.
func orientation(data []byte) int { return Metadata{EXIF: data}.Orientation() }
