package server

import (
	"bytes"
	"testing"
)

// TestConvert checks the bytes and headers of /v1/convert.
func TestConvert(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	in := testImage(t, 1)
	for _, c := range []struct {
		query, format, kind, name string
		ops                       []string
	}{
		{"op=blur:size=5&op=edges&format=png", "png", "image/png", `filename=picture.png`, []string{"blur:size=5", "edges"}},
		{"format=jpg", "jpeg", "image/jpeg", `filename=picture.jpg`, nil},
		{"", "png", "image/png", `filename=picture.png`, nil},
		{"op=trim&format=pgm", "pgm", "application/octet-stream", `filename=picture.pgm`, []string{"trim"}},
	} {
		a := s.do("POST", "/v1/convert?"+c.query, in).want(t, 200)
		if want := expectedResult(t, in, c.format, c.ops...); !bytes.Equal(a.body, want) {
			t.Errorf("%s: %d bytes, want %d", c.query, len(a.body), len(want))
		}
		if a.Header.Get("Content-Type") != c.kind || a.Header.Get("Content-Disposition") != "attachment; "+c.name {
			t.Errorf("%s: headers %v", c.query, a.Header)
		}
		tag := a.Header.Get("ETag")
		before := len(s.ranks.did)
		s.do("POST", "/v1/convert?"+c.query, in, "If-None-Match", tag).want(t, 304)
		if len(s.ranks.did) != before {
			t.Errorf("%s: computed again for a client that has the result", c.query)
		}
		if other := s.do("POST", "/v1/convert?"+c.query, testImage(t, 2)).want(t, 200).Header.Get("ETag"); other == tag {
			t.Errorf("%s: two pictures have the ETag %s", c.query, tag)
		}
	}
}
