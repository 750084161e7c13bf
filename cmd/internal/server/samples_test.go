package server

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"image/png"
	"testing"
)

// ramp returns a PGM of 16 bits whose samples grow from 1000 at the left to 64,000 at the right.
func ramp() []byte {
	file := []byte("P5 64 16 65535\n")
	for i := range 64 * 16 {
		file = binary.BigEndian.AppendUint16(file, uint16(1000+i%64*1000))
	}
	return file
}

// TestDeepSamples checks that requests and previews compute with 16 bits, where a default is not that of 8 bits.
func TestDeepSamples(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	in := ramp()
	for query, dark := range map[string]int{"": 32, ":value=128": 0, ":value=25%25": 16} {
		got := s.do("POST", "/v1/convert?depth=keep&format=raw&op=threshold"+query, in).want(t, 200).body
		if want := bytes.Repeat(append(make([]byte, 2*dark), bytes.Repeat([]byte{255}, 2*(64-dark))...), 16); !bytes.Equal(got, want) {
			t.Errorf("threshold%s gives %v", query, got[:128])
		}
	}
	id := s.upload("a.pgm", in, len(in))
	for query, want := range map[string]string{"depth=keep": "1000,64000", "op=calc:expr=b1/1000&format=tif": "1,64"} {
		a := s.do("GET", "/v1/uploads/"+id+"/preview?"+query, nil).want(t, 200)
		if h := a.Header; h.Get("Halorun-Stretch") != want || h.Get("Halorun-Preview") != "approximate" || h.Get("Halorun-Samples") != "uint16" {
			t.Errorf("%s: %v", query, h)
		}
		m, err := jpeg.Decode(bytes.NewReader(a.body))
		must(t, err)
		if left, right := m.At(0, 0).(color.Gray).Y, m.At(63, 0).(color.Gray).Y; left > 2 || right < 253 {
			t.Errorf("%s: the preview goes from %d to %d", query, left, right)
		}
	}
	m, err := png.Decode(bytes.NewReader(s.do("GET", "/v1/uploads/"+id+"/preview?nodata=2000&format=tif", nil).want(t, 200).body))
	must(t, err)
	if got := fmt.Sprint(m.At(0, 0), m.At(1, 0).(color.NRGBA).A); got != "{0 0 0 255} 0" {
		t.Errorf("a valid and a missing pixel: %s", got)
	}
	_, err = jpeg.Decode(bytes.NewReader(s.do("GET", "/v1/uploads/"+id+"/thumbnail?depth=keep", nil).want(t, 200).body))
	must(t, err)
}

// TestPreviewOfMissingSamples checks that previews have the holes that calc and option scale respect.
func TestPreviewOfMissingSamples(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	tagged := s.do("POST", "/v1/convert?nodata=2000&format=tif", ramp()).want(t, 200).body
	id := s.upload("a.tif", tagged, len(tagged))
	preview := func(query string) image.Image {
		m, _, err := image.Decode(bytes.NewReader(s.do("GET", "/v1/uploads/"+id+"/preview?format=tif&area=0,0,64,16&zoom=1&"+query, nil).want(t, 200).body))
		must(t, err)
		return m
	}
	for query, missing := range map[string]bool{"op=calc:expr=b1": true, "op=calc:expr=b1&nodata=none": false} {
		if _, _, _, alpha := preview(query).At(1, 0).RGBA(); (alpha == 0) != missing {
			t.Errorf("%s: the pixel with the file's value has the alpha %d", query, alpha)
		}
	}
	// The scale gives 1 for both 2000 and 3000, so the valid sample moves on.
	if got := color.GrayModel.Convert(preview("scale=0,640000").At(2, 0)); got != (color.Gray{Y: 2}) {
		t.Errorf("the valid sample became %v", got)
	}
}
