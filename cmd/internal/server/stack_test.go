package server

import (
	"bytes"
	"encoding/binary"
	"testing"

	"halorun/internal/codec/tiff"
)

// pagesOf returns a TIFF with pages of 2 × 2 pixels.
func pagesOf(pages int) []byte {
	le := binary.LittleEndian
	b := []byte("II*\x00\x0c\x00\x00\x00abcd")
	for range pages {
		entries := [][2]uint32{{256, 2}, {257, 2}, {258, 8}, {262, 1}, {273, 8}, {279, 4}}
		b = le.AppendUint16(b, uint16(len(entries)))
		for _, e := range entries {
			b = le.AppendUint32(le.AppendUint32(le.AppendUint32(b, e[0]|4<<16), 1), e[1])
		}
		b = le.AppendUint32(b, uint32(len(b)+4))
	}
	clear(b[len(b)-4:])
	return b
}

func TestStacks(t *testing.T) {
	s := start(t, t.TempDir(), func(c *Config) { c.Limits.Pixels = 48 })
	in := pagesOf(12)
	var j jobView
	s.do("POST", "/v1/jobs?page=all", in).want(t, 202).json(t, &j)
	if j = s.waitFor(j.ID); j.Done != 1 || j.Order != "page=all" {
		t.Fatalf("%+v", j)
	}
	all := s.do("GET", j.Pictures[0].Result, nil).want(t, 200)
	if d, err := tiff.Describe(bytes.NewReader(all.body), int64(len(all.body))); err != nil || d.Pages != 12 {
		t.Errorf("%+v, %v", d, err)
	}
	if first := s.do("POST", "/v1/convert?page=1&depth=keep", in).want(t, 200); first.Header.Get("ETag") == all.Header.Get("ETag") {
		t.Error("the stack has the ETag of its first page")
	}
	id := s.upload("a.tif", in, len(in))
	for _, view := range []string{"size", "preview", "thumbnail"} {
		for _, query := range []string{"page=all", "project=max"} {
			s.do("GET", "/v1/uploads/"+id+"/"+view+"?"+query, nil).want(t, 200)
		}
	}

	s.do("POST", "/v1/convert", in).want(t, 422, "parameter page=all")
	s.do("POST", "/v1/convert?page=all&format=png", in).want(t, 400, "format=tif")
	s.do("POST", "/v1/convert?page=all", pagesOf(13)).want(t, 413, "48 pixels")
	s.do("POST", "/v1/convert?project=max", pagesOf(13)).want(t, 413, "48 pixels")
}
