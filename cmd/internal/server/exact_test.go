package server

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strconv"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
)

// drawn returns a PNG with noise that grows from top to bottom.
func drawn(t *testing.T, width, height, channels int, meta metadata.Metadata) []byte {
	t.Helper()
	random, samples := rand.New(rand.NewPCG(1, 2)), make([]byte, width*height*channels)
	for i := range samples {
		samples[i] = byte(i%channels*(i/channels%width) + random.IntN(4+60*i/len(samples)))
	}
	f, err := os.Create(t.TempDir() + "/in")
	if err != nil {
		t.Fatal(err)
	}
	w := raster.NewWriter(t.Context(), local.Of(f), raster.Output{
		Image:  metadata.Image{Width: width, Height: height, Channels: channels, Alpha: channels%2 == 0, Meta: meta},
		Format: "png",
	}, false)
	written := errors.Join(w.Begin(), w.WriteRows(0, slices.Collect(slices.Chunk(samples, width*channels))), w.Finish(), f.Close())
	b, err := os.ReadFile(f.Name())
	if err := errors.Join(written, err); err != nil {
		t.Fatal(err)
	}
	return b
}

// TestPreviewIsLikeResult checks the samples of exact previews, and the expected size.
func TestPreviewIsLikeResult(t *testing.T) {
	testsample.Slow(t)
	s := start(t, t.TempDir(), nil)
	in := drawn(t, 211, 170, 4, metadata.Metadata{})
	id := s.upload("a.png", in, len(in))
	const large = "op=resize:width=400%25&"
	for _, c := range []struct {
		query   string
		exact   bool
		percent int // by which the size may be wrong
	}{
		{"format=jpg&quality=3", true, 0}, {"format=jpg&keep-alpha=true&background=red", true, 0}, {"format=gif", true, 0},
		{"format=pgm", true, 0}, {"keep-alpha=true&op=trim", true, 0}, {"format=tif&compression=lzw", true, 0}, {"format=bmp", true, 0},
		{"op=gray&op=border:all=70,value=red", true, 0}, {"format=gif&keep-alpha=true", true, 0},
		{"op=blur", true, 0}, {"format=jpg", true, 0}, {"bands=1,2,3", true, 0},
		{"format=bmp&keep-alpha=true&background=red&op=border:all=70&op=otsu", true, 0},
		{"background=auto", true, 0}, {"keep-alpha=false", true, 0}, {"background=auto&format=jpg&quality=auto", true, 0},
		{"background=auto&format=bmp&op=border:all=70", true, 0}, {"depth=auto&format=jpg&op=trim&op=cast:type=uint16,to=100%25", true, 0},
		{"format=tif&compression=auto&channels=measurements", true, 0},
		{large + "format=jpg", true, 15}, {large + "format=png", true, 15}, {large + "format=gif", false, 40},
	} {
		shown := s.do("GET", "/v1/uploads/"+id+"/preview?zoom=1&area=64,51,77,45&"+c.query, nil).want(t, 200)
		result := s.do("POST", "/v1/convert?"+c.query, in).want(t, 200).body
		const samples = "/v1/convert?format=pam&keep-alpha=true"
		same := bytes.Equal(s.do("POST", samples, shown.body).want(t, 200).body, s.do("POST", samples+"&op=crop:x=64,y=51,width=77,height=45", result).body)
		if exact := shown.Header.Get("Halorun-Preview") == "exact"; exact != c.exact || exact && !same {
			t.Errorf("%s: called exact: %v, same samples: %v", c.query, exact, same)
		}
		if n, _ := strconv.Atoi(shown.Header.Get("Halorun-Expected-Bytes")); 100*max(n-len(result), len(result)-n) > c.percent*len(result) {
			t.Errorf("%s: expected %d bytes, got %d", c.query, n, len(result))
		}
	}
}

func TestPreviewNamesColours(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	colours := func(a answered) []any {
		path := t.TempDir() + "/in"
		if err := os.WriteFile(path, a.want(t, 200).body, 0o600); err != nil {
			t.Fatal(err)
		}
		o, _ := parseOrder(nil, s.Limits)
		e, err := o.inspect(t.Context(), path, "in", nil)
		if err != nil {
			t.Fatal(err)
		}
		return []any{e.image.Input.Meta.ICC, e.image.Input.Meta.Colours}
	}
	profile := slices.Concat([]byte{3: 132, 15: 0}, []byte("RGB "), make([]byte, 16), []byte("acsp"), make([]byte, 92))
	for _, meta := range []metadata.Metadata{{ICC: profile}, {Colours: []metadata.Chunk{{Kind: "cICP", Data: []byte{12, 13, 0, 1}}}}} {
		in := drawn(t, 300, 300, 3, meta)
		id := s.upload("a.png", in, len(in))
		for _, query := range []string{"format=png", "format=jpg", "format=ppm", "strip=true", "op=gray"} {
			want := colours(s.do("POST", "/v1/convert?"+query, in))
			for _, zoom := range []string{"1", "0.5"} {
				if got := colours(s.do("GET", "/v1/uploads/"+id+"/preview?zoom="+zoom+"&"+query, nil)); !reflect.DeepEqual(got, want) {
					t.Errorf("%s at zoom %s: %q, want %q", query, zoom, got, want)
				}
			}
		}
	}
}
