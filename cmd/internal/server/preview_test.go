package server

import (
	"bytes"
	"image/jpeg"
	"image/png"
	"net/url"
	"strconv"
	"testing"
)

// TestPreview compares a part of a preview with the result of one rank, and checks what else the page
// needs.
func TestPreview(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	in := testImage(t, 3)
	id := s.upload("a.png", in, len(in))
	for _, ops := range [][]string{{"blur:size=5"}, {"rotate:angle=30", "edges"}, {"trim", "resize:width=200%"}, nil} {
		query := ""
		for _, op := range ops {
			query += "op=" + url.QueryEscape(op) + "&"
		}
		a := s.do("GET", "/v1/uploads/"+id+"/preview?"+query+"area=3,4,20,10&zoom=1", nil).want(t, 200)
		if a.Header.Get("Halorun-Preview") != "exact" || a.Header.Get("Halorun-Area") != "3,4,20,10" {
			t.Errorf("%v: %v", ops, a.Header)
		}
		var params [][2]string
		for _, op := range ops {
			params = append(params, [2]string{"op", op})
		}
		body, kind := form(t, params)
		if b := s.do("POST", "/v1/uploads/"+id+"/preview?area=3,4,20,10&zoom=1", body, "Content-Type", kind).want(t, 200); !bytes.Equal(a.body, b.body) {
			t.Errorf("%v: a form gives another preview", ops)
		}
		got, err := png.Decode(bytes.NewReader(a.body))
		if err != nil {
			t.Fatal(err)
		}
		want, err := png.Decode(bytes.NewReader(expectedResult(t, in, "png", ops...)))
		if err != nil {
			t.Fatal(err)
		}
		if size := strconv.Itoa(want.Bounds().Dx()) + "x" + strconv.Itoa(want.Bounds().Dy()); a.Header.Get("Halorun-Size") != size {
			t.Errorf("%v: the result has %s pixels, not %s", ops, size, a.Header.Get("Halorun-Size"))
		}
		for y := range 10 {
			for x := range 20 {
				if got.At(x, y) != want.At(x+3, y+4) {
					t.Fatalf("%v: pixel %d,%d is %v, not %v", ops, x, y, got.At(x, y), want.At(x+3, y+4))
				}
			}
		}
		s.do("GET", "/v1/uploads/"+id+"/size?"+query, nil).want(t, 200, `"width":40,"height":30,"result":{"width":`+strconv.Itoa(want.Bounds().Dx())+`,`)
	}
	if n := len(s.ranks.did); n != 1 || !s.ranks.did[0].Preview {
		t.Errorf("the picture was decoded %d times", n)
	}
	s.do("DELETE", "/v1/uploads/"+id, nil, "Tus-Resumable", tusVersion).want(t, 204)
	s.do("GET", "/v1/uploads/"+id+"/preview", nil).want(t, 404)
}

// Channels change how a preview is shown, and the page can ask which bands there are.
func TestPreviewShowsChannels(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	in := testImage(t, 3)
	path := "/v1/uploads/" + s.upload("a.png", in, len(in)) + "/preview?"
	plain := s.do("GET", path, nil).want(t, 200).body
	for show, same := range map[string]bool{"usual": true, "1:ff0000:0:255,2:00ff00:0:255,3:0000ff:0:255": true, "2:magma": false} {
		a := s.do("GET", path+"show="+show, nil).want(t, 200)
		if bytes.Equal(a.body, plain) != same || (a.Header.Get("Halorun-Preview") == "exact") != same {
			t.Errorf("%s: %v", show, a.Header)
		}
	}
	s.do("GET", path+"describe=true", nil).want(t, 200, `"rgb":true`, `"like_input":true`, `"counts":[`)
	s.do("GET", path+"describe=true&op=gray&op=components&format=tif", nil).want(t, 200, `"labels":true`, `"like_input":false`)
	s.do("GET", path+"show=4:magma", nil).want(t, 400, "band 4")
	s.do("GET", path+"show=1:red", nil).want(t, 400, "parameter show")
}

func TestPreviewMistakes(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	in := testImage(t, 3)
	id := s.upload("a.png", in, len(in))
	for query, fact := range map[string]string{
		"op=blurr": "blur", "op=crop:x=50": "40 pixels wide", "area=1,2,3": "parameter area", "area=50,0,9,9": "outside", "zoom=0": "parameter zoom", "fit=9": "parameter fit", "colour=1": "colour", "with=a=a.png": "opens no file",
		"area=0,0,9,9,9": "parameter area", "area=x,0,9,9": "parameter area", "area=0,0,9,0": "parameter area", "fit=9x0": "parameter fit",
		"zoom=1e999": "parameter zoom",
	} {
		s.do("GET", "/v1/uploads/"+id+"/preview?"+query, nil).want(t, 400, fact)
	}
	body, kind := form(t, nil, in)
	s.do("POST", "/v1/uploads/"+id+"/preview", body, "Content-Type", kind).want(t, 400, "no image")
	s.do("POST", "/v1/uploads/"+id+"/preview", in).want(t, 400, "no image")
	s.do("GET", "/v1/uploads/"+s.upload("b.png", in, 100)+"/preview", nil).want(t, 409, "100 of")
	s.do("GET", "/v1/uploads/"+s.upload("c.txt", []byte("no picture at all"), 17)+"/preview", nil).want(t, 422, "c.txt")
	damaged := append(bytes.Clone(in[:len(in)/2]), make([]byte, len(in)/2)...)
	s.do("GET", "/v1/uploads/"+s.upload("d.png", damaged, len(damaged))+"/preview", nil).want(t, 422, "d.png")
}

func TestThumbnails(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	in := testImage(t, 3)
	id := s.upload("a.png", in, len(in))
	var j struct{ ID string }
	s.do("POST", "/v1/jobs?op=invert&upload="+id, nil).want(t, 202).json(t, &j)
	s.waitFor(j.ID)
	for _, path := range []string{"/v1/uploads/" + id, "/v1/jobs/" + j.ID + "/pictures/0"} {
		m, err := jpeg.Decode(bytes.NewReader(s.do("GET", path+"/thumbnail", nil).want(t, 200).body))
		if err != nil || m.Bounds().Dx() != 40 || m.Bounds().Dy() != 30 {
			t.Errorf("%s: %v, %v", path, m, err)
		}
	}
	s.do("GET", "/v1/uploads/"+s.upload("b.txt", []byte("no image"), 8)+"/thumbnail", nil).want(t, 422, "b.txt")
}

func TestExample(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	a := s.do("GET", "/v1/ops/edges/example", nil).want(t, 200)
	s.do("GET", "/v1/ops/edges/example", nil, "If-None-Match", a.Header.Get("ETag")).want(t, 304)
	s.do("GET", "/v1/ops/cut/example", nil).want(t, 404, "cut")
}

// FuzzView checks that a view is either refused or has numbers that mean something.
func FuzzView(f *testing.F) {
	f.Add("0,0,1200,800", "0.31", "")
	f.Add("1e9,-5,NaN,Inf", "Inf", "160x160")
	f.Fuzz(func(t *testing.T, area, zoom, fit string) {
		v, err := parseView(url.Values{"area": {area}, "zoom": {zoom}, "fit": {fit}})
		if err != nil {
			if len(mistake(err).Error()) > 300 {
				t.Errorf("long message: %v", err)
			}
			return
		}
		if area != "" && v.Area.Empty() || zoom != "" && !(v.Zoom > 0) || fit != "" && min(v.Fit[0], v.Fit[1]) < 1 {
			t.Errorf("%q, %q, %q were accepted: %+v", area, zoom, fit, v)
		}
	})
}
