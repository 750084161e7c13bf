package heif

import (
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
	path := []string{"moov", "trak", "mdia", "minf", "stbl", "stsz"}
	for at, n := int64(0), 0; n < 1000 && at < m.size; n++ {
		var b [28]byte
		got, _ := m.items.src.ReadAt(b[:min(int64(len(b)), m.size-at)], at) // f reports missing bytes
		f := fields{b: b[:got]}
		size, kind := int64(f.u32()), string(f.take(4))
		if size == 1 {
			size = int64(f.number(8))
		}
		switch {
		case kind == path[0] && len(path) == 1:
			f.take(8) // version, flags and the size of samples
			return int(f.u32())
		case kind == path[0]:
			at, path = at+int64(got-len(f.b)), path[1:]
		case f.err != nil || size < 8 || size > m.size-at:
			return 0
		default:
			at += size
		}
	}
	return 0
}
