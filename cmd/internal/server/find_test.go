package server

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image/jpeg"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/testutil/testscene"
	"halorun/ranks/find/index"
	"halorun/ranks/find/index/indextest"
)

const oddName = "sub/a b&c+%#?ä.ppm"

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// scenes returns a folder with images, and its index. Image 0 of kind 0 has oddName.
func scenes(t testing.TB) (dir, path string) {
	t.Helper()
	dir, path = t.TempDir(), filepath.Join(t.TempDir(), "index")
	must(t, os.Mkdir(dir+"/sub", 0o700))
	for i := range 12 {
		must(t, os.WriteFile(fmt.Sprintf("%s/%d.ppm", dir, i), testscene.New(i/4, i%4).PPM(), 0o600))
	}
	must(t, os.Rename(dir+"/0.ppm", dir+"/"+oddName))
	indextest.Write(t, dir, path)
	return dir, path
}

// searching starts a server with the index at path, and logs in as ada.
func searching(t testing.TB, path string, change func(*Config)) *service {
	t.Helper()
	s := start(t, t.TempDir(), func(c *Config) {
		x, err := OpenIndex(path, c.Log)
		must(t, err)
		t.Cleanup(x.Close)
		c.Index, c.Tokens = x, twoClients(t)
		if change != nil {
			change(c)
		}
	})
	s.token = adasToken
	return s
}

func (s *service) matches(query string, body []byte, headers ...string) (all []matchView) {
	s.t.Helper()
	s.do("POST", "/v1/find?"+query, body, headers...).want(s.t, 200).json(s.t, &all)
	return all
}

func TestFind(t *testing.T) {
	t.Parallel()
	dir, path := scenes(t)
	query := testscene.New(0, 0).Changed(1.1, 0.1).PPM()

	t.Run("answers", func(t *testing.T) {
		s := searching(t, path, nil)
		s.do("GET", "/v1/session", nil).want(t, 200, `"index":true`)
		all := s.matches("", query)
		if len(all) != 12 || all[0].Image != oddName || !all[0].Copy || all[1].Copy {
			t.Fatal(all)
		}
		body, kind := form(t, [][2]string{{"top", "3"}}, query)
		upload := "top=3&upload=" + s.upload("q.ppm", query, len(query))
		for i, got := range [][]matchView{
			s.matches("", body, "Content-Type", kind), s.matches(upload, nil), s.matches(upload, nil), s.matches("min-score="+fmt.Sprint(all[2].Score), query),
		} {
			if !slices.Equal(got, all[:3]) {
				t.Errorf("request %d: %v", i, got)
			}
		}
		blank := []byte("P5 1 1 255 x")
		s.do("POST", "/v1/find", blank).want(t, 200, "[]")
		if got := s.matches("min-score=0", blank); len(got) != 12 {
			t.Errorf("with min-score: %v", got)
		}
	})

	t.Run("thumbnail below a base path", func(t *testing.T) {
		s := searching(t, path, func(c *Config) { c.BasePath = "/pictures" })
		all := s.matches("", query)
		link, based := strings.CutPrefix(all[0].Thumbnail, "/pictures")
		small := s.below("/pictures", "GET", link, nil).want(t, 200)
		if m, err := jpeg.DecodeConfig(bytes.NewReader(small.body)); !based || err != nil || max(m.Width, m.Height) != thumbnailSide {
			t.Errorf("%s: %v, %v", all[0].Thumbnail, m, err)
		}
		s.do("GET", link, nil, "If-None-Match", small.Header.Get("ETag")).want(t, 304)
	})

	t.Run("scores of the index", func(t *testing.T) {
		s := searching(t, path, nil)
		for format, op := range map[string]string{"jpeg": "resize:width=1203,height=811", "png": "gray"} {
			file, name := expectedResult(t, query, format, op), filepath.Join(t.TempDir(), "query")
			must(t, os.WriteFile(name, file, 0o600))
			want, err := s.search(indextest.Reduce(t, name, index.Samples{}), question{top: defaultTop})
			if got := s.matches("min-score=0", file); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s: %v, want %v, %v", format, got, want, err)
			}
		}
	})

	t.Run("mistakes", func(t *testing.T) {
		s := searching(t, path, nil)
		id := s.upload("q.ppm", query, len(query))
		for _, wrong := range []string{"top=0", "top=1001", "top=x", "top=1&top=2", "min-score=NaN", "min-score=2", "format=png", "page=0", "upload=" + id} {
			name, _, _ := strings.Cut(wrong, "=")
			s.do("POST", "/v1/find?"+wrong, query).want(t, 400, name)
		}
		s.do("POST", "/v1/find?min-score=x", query).want(t, 400, "min-score")
		s.do("POST", "/v1/find?min-score=-1", query).want(t, 400, "min-score")
		s.do("POST", "/v1/find?page=all", query).want(t, 400, "page")
		s.do("GET", "/v1/index/picture?name=1.ppm&x=%zz", nil).want(t, 400)
		two, kind := form(t, nil, query, query)
		s.do("POST", "/v1/find", two, "Content-Type", kind).want(t, 400)
		s.do("POST", "/v1/find", nil).want(t, 422)
		s.do("POST", "/v1/find", query[:len(query)/2]).want(t, 422)
		s.do("POST", "/v1/find?upload="+s.upload("half.ppm", query, 10), nil).want(t, 409)
		s.do("POST", "/v1/find", query, "Sec-Fetch-Site", "cross-site").want(t, 403)
		must(t, os.WriteFile(dir+"/later.ppm", query, 0o600))
		for _, name := range []string{"", "later.ppm", "sub", "sub/../1.ppm", dir + "/1.ppm"} {
			s.do("GET", "/v1/index/picture?name="+url.QueryEscape(name), nil).want(t, 404)
		}
		s.token = bobsToken
		s.do("POST", "/v1/find?upload="+id, nil).want(t, 400)
		s.token = ""
		plain := start(t, t.TempDir(), nil)
		for route, method := range map[string]string{"/v1/find": "POST", "/v1/index/picture?name=1.ppm": "GET", "/v1/index/thumbnail?name=1.ppm": "GET"} {
			s.do(method, route, nil).want(t, 401)
			plain.do(method, route, nil).want(t, 404, "index")
		}
	})

	t.Run("without ranks", func(t *testing.T) {
		for want, instead := range map[int]func(Image) error{500: writeResult, 503: func(Image) error { return ErrLater }} {
			s := searching(t, path, nil)
			s.ranks.instead = instead
			s.do("POST", "/v1/find", query).want(t, want)
		}
		searching(t, path, func(c *Config) { c.Limits.Requests = 0 }).do("POST", "/v1/find", query).want(t, 429)
	})

	t.Run("limits", func(t *testing.T) {
		for limit, change := range map[string]func(*Config){
			"bytes": func(c *Config) { c.Limits.Bytes = 100 }, "pixels": func(c *Config) { c.Limits.Pixels = 100 }, "work": func(c *Config) { c.Limits.Work = 1 },
		} {
			searching(t, path, change).do("POST", "/v1/find", query).want(t, 413, `"limit":"`+limit)
		}
	})
}

// twoPages returns a TIFF whose directory is repeated.
func twoPages(t testing.TB) []byte {
	b, order := expectedResult(t, testImage(t, 1), "tiff"), binary.LittleEndian
	first := int(order.Uint32(b[4:]))
	next, second := first+2+12*int(order.Uint16(b[first:])), len(b)
	b = append(b, b[first:next+4]...)
	order.PutUint32(b[next:], uint32(second))
	return b
}

// TestFindAfterUpdate replaces the index by one in which the images have other numbers.
func TestFindAfterUpdate(t *testing.T) {
	t.Parallel()
	dir, path := scenes(t)
	s := searching(t, path, nil)
	kept, added := testscene.New(0, 0).PPM(), testscene.New(5, 0).PPM()
	link := s.matches("", kept)[0].Original
	check := func(when string) {
		t.Helper()
		if got := s.matches("", added); len(got) == 0 || got[0].Image != "z.ppm" {
			t.Errorf("%s: %v", when, got)
		}
		if !bytes.Equal(s.do("GET", link, nil).want(t, 200).body, kept) {
			t.Errorf("%s: %s leads to another picture", when, link)
		}
	}
	must(t, os.Remove(dir+"/1.ppm"))
	s.do("GET", "/v1/index/thumbnail?name=1.ppm", nil).want(t, 404, "1.ppm", "update")
	must(t, os.WriteFile(dir+"/z.ppm", added, 0o600))
	must(t, os.WriteFile(dir+"/z.tif", twoPages(t), 0o600))
	indextest.Write(t, dir, path)
	check("after an update")
	s.do("GET", "/v1/index/thumbnail?name=z.tif", nil).want(t, 200)
	must(t, os.Remove(path))
	check("without the file")
	must(t, os.WriteFile(path, []byte("damaged"), 0o600))
	check("with a damaged file")

	must(t, os.WriteFile(dir+"/2.ppm", []byte("no longer a picture"), 0o600))
	s.do("GET", "/v1/index/picture?name=2.ppm", nil).want(t, 404)
}

func TestFindWithBands(t *testing.T) {
	t.Parallel()
	dir, path := t.TempDir(), filepath.Join(t.TempDir(), "index")
	five := []byte("P7\nWIDTH 2\nHEIGHT 1\nDEPTH 5\nMAXVAL 255\nENDHDR\n0123456789")
	must(t, os.WriteFile(dir+"/a.pam", five, 0o600))
	indextest.WriteWith(t, dir, path, index.Samples{Bands: []int{5}, Scale: &raster.Scale{Max: 99}})
	s := searching(t, path, nil)
	s.matches("", testImage(t, 1))
	found := s.matches("min-score=0", five)[0]
	s.do("GET", found.Thumbnail, nil).want(t, 200)
	for kind, begin := range map[string]string{"image/gif": "GIF89a", "image/webp": "RIFF0000WEBPVP8 "} {
		must(t, os.WriteFile(dir+"/a.pam", []byte(begin), 0o600))
		if got := s.do("GET", found.Original, nil).want(t, 200).Header.Get("Content-Type"); got != kind {
			t.Errorf("%s is sent as %s", kind, got)
		}
	}
}

// A thumbnail depends on the bands and the scale of the index, and so does its ETag.
func TestThumbnailAfterAnIndexWithOtherSamples(t *testing.T) {
	dir, path := t.TempDir(), filepath.Join(t.TempDir(), "index")
	must(t, os.WriteFile(dir+"/a.ppm", []byte("P6 1 1 255 abc"), 0o600))
	indextest.Write(t, dir, path)
	s := searching(t, path, nil)
	const thumbnail = "/v1/index/thumbnail?name=a.ppm"
	tags := s.do("GET", thumbnail, nil).want(t, 200).Header.Get("ETag")
	s.do("GET", thumbnail, nil, "If-None-Match", tags).want(t, 304)
	if len(s.ranks.did) != 1 {
		t.Error("the thumbnail was computed for a client that has it")
	}
	for _, samples := range []index.Samples{{Bands: []int{2}}, {Scale: &raster.Scale{Max: 99}}} {
		indextest.WriteWith(t, dir, path, samples)
		tags += ", " + s.do("GET", thumbnail, nil, "If-None-Match", tags).want(t, 200).Header.Get("ETag")
	}
}
