package heif

import (
	"bytes"
	"testing"
)

// TestDraftLevelOfFullHeader uses the start of a stream that SVT-AV1 1.4.1 wrote for 8064×6048 pixels.
func TestDraftLevelOfFullHeader(t *testing.T) {
	const stream = "\x12\x00\x0a\x0c\x00\x00\x00\xa3\x33\xef\xf7\x9f\x3e\xfe\x40\x10"
	one := items{all: map[int]*item{1: {kind: "av01", parts: []extent{{0, uint64(len(stream))}}}}}
	for n := range len(stream) + 1 {
		got, want := []byte(stream[:n]), []byte(stream[:n])
		if n == len(stream) {
			want[7] = anyLevel<<3 | 3
		}
		one.replaceDraftLevels(got)
		if !bytes.Equal(got, want) {
			t.Errorf("%d bytes became %x, want %x", n, got, want)
		}
	}
}
