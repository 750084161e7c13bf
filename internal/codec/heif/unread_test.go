package heif

import (
	"bytes"
	"testing"

	"halorun/internal/testutil/testfacts"
)

func TestUnreadImagesHaveNotices(t *testing.T) {
	file := pack("stsz", make([]byte, 11), []byte{7})
	for _, kind := range []string{"stbl", "minf", "mdia", "trak", "moov"} {
		file = pack(kind, pack("free"), file)
	}
	m := Image{size: int64(len(file)), items: items{src: bytes.NewReader(file), main: 1, all: map[int]*item{
		1: {kind: "grid", tiles: []int{2}}, 2: {kind: "hvc1"}, 3: {kind: "hvc1", minor: true}, 4: {kind: "hvc1", of: []int{1}}, 5: {kind: "hvc1"},
	}}}
	if got := m.unreadNotices(); !testfacts.StateEach(got.Lines(), "7 frames", "2 images") {
		t.Errorf("%q", got)
	}
}
