package server

import (
	"bytes"
	"encoding/binary"
	"image/gif"
	"image/jpeg"
	"testing"

	"halorun/internal/codec/tiff"
)

// pagesOf returns a TIFF with pages of 2 × 2 pixels.
func pagesOf(pages int) []byte { return growingPages(pages, 0) }

// growingPages returns a TIFF in which each page is wider than the one before it.
func growingPages(pages, by int) []byte {
	le, samples := binary.LittleEndian, 4+2*pages*by
	b := append(le.AppendUint32([]byte("II*\x00"), uint32(8+samples)), bytes.Repeat([]byte("ab"), samples/2)...)
	for page := range pages {
		width := uint32(2 + page*by)
		entries := [][2]uint32{{256, width}, {257, 2}, {258, 8}, {262, 1}, {273, 8}, {279, 2 * width}}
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
	all := s.do("GET", j.Images[0].Result, nil).want(t, 200)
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

	frames := s.do("POST", "/v1/convert?page=all&format=gif", in).want(t, 200)
	again := s.do("POST", "/v1/convert?page=all", frames.body).want(t, 200)
	if g, err := gif.DecodeAll(bytes.NewReader(again.body)); err != nil || len(g.Image) != 12 {
		t.Errorf("%+v, %v", g, err)
	}

	if plain := s.resultOf("", in); !bytes.Equal(plain, all.body) {
		t.Error("a plain request does not keep all pages")
	}
	s.do("POST", "/v1/convert", pagesOf(13)).want(t, 413, "48 pixels")
	s.do("POST", "/v1/convert?format=gif", in).want(t, 422, "parameter page=all")
	s.do("POST", "/v1/convert?page=all&format=png", in).want(t, 400, "format=tif")
	s.do("POST", "/v1/convert?page=all", pagesOf(13)).want(t, 413, "48 pixels")
	s.do("POST", "/v1/convert?project=max", pagesOf(13)).want(t, 413, "48 pixels")
	s.do("POST", "/v1/convert?page=2-3&format=png", in).want(t, 400, "page=2-3")
	for _, p := range s.ranks.did {
		if p.Job != "" && p.Time != 12*s.Limits.Time {
			t.Errorf("12 pages have the time limit %v", p.Time)
		}
	}
}

func TestStacksOfOtherKinds(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	var j jobView
	s.do("POST", "/v1/jobs?page=2-5&format=npy", pagesOf(12)).want(t, 202).json(t, &j)
	j = s.waitFor(j.ID)
	array := s.do("GET", j.Images[0].Result, nil).want(t, 200, "(4, 2, 2)").body
	small := s.do("GET", j.Images[0].Result+"/thumbnail", nil).want(t, 200).body
	if c, err := jpeg.DecodeConfig(bytes.NewReader(small)); err != nil || c.Width != c.Height {
		t.Errorf("the thumbnail does not show a plane: %+v, %v", c, err)
	}
	s.do("POST", "/v1/convert?axes=tyx&project=t:median", array).want(t, 200, "(2, 2)")

	odd := growingPages(maxForms+1, 1)
	s.do("POST", "/v1/convert?page=all", odd).want(t, 413, "different sizes")
	s.do("POST", "/v1/convert?page=1-3&format=npy", odd).want(t, 422, "page 2")
	sizeOf := "/v1/uploads/" + s.upload("a.tif", odd, len(odd)) + "/size?"
	s.do("GET", sizeOf+"page=all&format=npy", nil).want(t, 200)
	s.do("GET", sizeOf+"check=true&page=1-3&format=npy", nil).want(t, 422, "page 2")
	s.do("GET", sizeOf+"check=true&page=1-3&format=jpg", nil).want(t, 400, "parameter page")
	s.do("GET", sizeOf+"check=true&page=1-3&format=tif", nil).want(t, 200)
}
