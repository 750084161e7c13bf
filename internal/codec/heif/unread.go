package heif

import (
	"io"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// unreadNotices tells of the frames of a film, and of images beside the main one.
func (m *Image) unreadNotices() notice.List {
	parts := map[int]bool{m.items.main: true}
	for _, it := range m.items.all {
		for _, id := range it.tiles {
			parts[id] = true
		}
	}
	images := 1
	for id, it := range m.items.all {
		if !parts[id] && !it.minor && len(it.of) == 0 && slices.Contains([]string{"hvc1", "av01", "grid", "iovl", "iden"}, it.kind) {
			images++
		}
	}
	return append(metadata.UnreadFrames(m.frames()), metadata.UnreadImages(images, "heif-convert extracts all")...)
}

// frames returns the number of samples in the first track, or 0.
func (m *Image) frames() int {
	f := boxAt(m.items.src, m.size, "moov", "trak", "mdia", "minf", "stbl", "stsz")
	f.take(8) // version, flags and the size of samples
	return int(f.u32())
}

// TrackSize returns the width and height of the first track of an MP4 or a like file, or zeros.
func TrackSize(src io.ReaderAt, size int64) (width, height int) {
	f := boxAt(src, size, "moov", "trak", "tkhd")
	if version, _ := f.version(); version == 1 {
		f.take(12) // its three times have 64 bits
	}
	f.take(72)
	return int(f.u32() >> 16), int(f.u32() >> 16)
}

// boxAt returns the beginning of the content of the first box with a path, or no bytes.
func boxAt(src io.ReaderAt, end int64, path ...string) *fields {
	for at, n := int64(0), 0; n < 1000 && at < end; n++ {
		b := make([]byte, min(128, end-at))
		got, _ := src.ReadAt(b, at) // f reports missing bytes
		f := &fields{b: b[:got]}
		size, kind := int64(f.u32()), string(f.take(4))
		if size == 1 {
			size = int64(f.number(8))
		}
		switch {
		case kind == path[0] && len(path) == 1:
			return f
		case kind == path[0]:
			at, path = at+int64(got-len(f.b)), path[1:]
		case f.err != nil || size < 8 || size > end-at:
			return new(fields)
		default:
			at += size
		}
	}
	return new(fields)
}
