package server

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"hash/crc32"
	"net/url"
	"os"
	"path"
	"strings"
	"testing"

	"halorun/cmd/internal/server/store"
	"halorun/internal/recipe"
)

// A result is never taken for that of another input, however the two inputs arrive.
func TestLastByteOfAnInputCounts(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	fetch := func(j jobView) []byte { return s.do("GET", s.waitFor(j.ID).Images[0].Result, nil).want(t, 200).body }
	for name, result := range map[string]func(in []byte) []byte{
		"job": func(in []byte) []byte { return fetch(s.post("format=raw", in)) },
		"form": func(in []byte) []byte {
			body, kind := form(t, nil, in)
			return fetch(s.post("format=raw", body, "Content-Type", kind))
		},
		"upload":  func(in []byte) []byte { return fetch(s.post("format=raw&upload="+path.Base(s.uploadPath(in)), nil)) },
		"convert": func(in []byte) []byte { return s.resultOf("format=raw", in) },
		"preview": func(in []byte) []byte {
			return s.resultOf("format=raw", s.do("GET", s.uploadPath(in)+"/preview", nil).body)
		},
	} {
		for _, in := range [][]byte{tiny, twin} {
			if got, want := result(in), in[len(in)-8:]; !bytes.Equal(got, want) {
				t.Errorf("%s: %q, want %q", name, got, want)
			}
		}
	}
}

func TestETagCoversWhatChangesTheBytes(t *testing.T) {
	etag := func(query string, limits Limits, revisions recipe.Revisions) string {
		v, _ := url.ParseQuery(query)
		o, err := parseOrder(v, limits)
		must(t, err)
		tag, err := o.etag([]byte("sum"), o.Format, revisions)
		must(t, err)
		return tag
	}
	limits := DefaultLimits()
	seen := map[string]string{etag("", limits, recipe.Revisions{"png": 2}): "another revision"}
	for query := range strings.FieldsSeq(`strict=false format=png format=jpg format=jpg&quality=7 format=jpg&subsampling=444 format=tif
		format=tif&compression=lzw format=tif&block=16 format=tif&block=16&pyramid=true format=tif&page=all page=1 page=2 page=1-2 series=2
		op=flip op=blur:size=3 op=blur:size=5 op=flip&op=gray op=gray&op=flip bands=1 bands=2 scale=0,9 scale=0,8 depth=keep nodata=1
		keep-alpha=true background=red strip=true strip=true&profile=keep project=max channels=colours geometry=1x1x1`) {
		tag := etag(query, limits, nil)
		if other, used := seen[tag]; used {
			t.Errorf("%s has the ETag of %s", query, other)
		}
		seen[tag] = query
	}
	limits.Pixels--
	if seen[etag("format=png", limits, nil)] != "format=png" {
		t.Error("a limit changes the ETag")
	}
}

// The server does not decode the picture of an overlay, but that still counts for the ETag.
func TestOverlayCountsForTheETag(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	var results [][]byte
	for _, logo := range [][]byte{tiny, twin} {
		picture := base64.RawURLEncoding.EncodeToString(s.resultOf("format=png", logo))
		j := s.finishedJob("op="+url.QueryEscape("overlay:picture="+picture), []byte("P5 4 2 255 00000000"))
		results = append(results, s.do("GET", j.Images[0].Result, nil).want(t, 200).body)
	}
	if bytes.Equal(results[0], results[1]) {
		t.Error("two overlays have the same result")
	}
}

func TestIdempotencyKeyIsForOneRequest(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	send := func(key, name string, in []byte) answered {
		return s.do("POST", "/v1/jobs", in, "Idempotency-Key", key, "Content-Disposition", "attachment; filename="+name)
	}
	longest := strings.Repeat("k", store.MaxName)
	var j jobView
	send(longest, "a", tiny).want(t, 202).json(t, &j)
	send(longest, "a", twin).want(t, 422, j.ID)
	send(longest, "b", tiny).want(t, 422, j.ID)
	send(longest+"k", "a", tiny).want(t, 400)

	last := func(in []byte) answered {
		body, kind := form(t, nil, tiny, tiny, in)
		return s.do("POST", "/v1/jobs", body, "Idempotency-Key", "many", "Content-Type", kind)
	}
	var many jobView
	last(tiny).want(t, 202).json(t, &many)
	last(twin).want(t, 422, many.ID)

	s.waitFor(j.ID)
	s.waitFor(many.ID)
	s.wantEmpty("inputs")
	s.do("DELETE", "/v1/jobs/"+j.ID, nil).want(t, 204)
	send(longest, "a", twin).want(t, 202)
}

func TestResultOutlivesTheOneItReuses(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	first, second := s.finishedJob("format=raw", tiny), s.finishedJob("format=raw", tiny)
	s.do("DELETE", "/v1/jobs/"+first.ID, nil).want(t, 204)
	s.do("GET", second.Images[0].Result, nil).want(t, 200, "abcdefgh")

	must(t, os.Remove(s.resultFile(second)))
	s.do("POST", "/v1/convert?format=raw", tiny).want(t, 200, "abcdefgh")
	s.do("GET", s.finishedJob("format=raw", tiny).Images[0].Result, nil).want(t, 200, "abcdefgh")
	if n := len(s.ranks.did); n != 3 {
		t.Errorf("%d images were computed, want the first one and two for the lost result", n)
	}
}

// resultFile returns the path of a job's first result.
func (s *service) resultFile(j jobView) string {
	return s.Store.Result(s.Store.Job(j.ID).Images[0].End.Result)
}

func TestChecksumOfWhatHasArrived(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	const received = 15
	id := s.upload("a", tiny, received)
	path := "/v1/uploads/" + id + "/checksum?"
	for _, part := range [][2]int{{0, received}, {3, 9}, {received, received}} {
		want := fmt.Sprintf(`{"crc32":%d}`, crc32.ChecksumIEEE(tiny[part[0]:part[1]]))
		s.do("GET", fmt.Sprintf("%sfrom=%d&to=%d", path, part[0], part[1]), nil).want(t, 200, want)
	}
	for _, query := range []string{"from=x&to=1", "from=0&to=x", "from=-1&to=1", "from=2&to=1", "from=0&to=16"} {
		s.do("GET", path+query, nil).want(t, 400)
	}
	must(t, os.Truncate(s.Store.Uploads()+"/"+id, stretch+1))
	s.do("GET", fmt.Sprintf("%sfrom=0&to=%d", path, stretch+1), nil).want(t, 400)
}

func TestJobTakesAnImageBesideAnUpload(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	j := s.finishedJob("upload="+path.Base(s.uploadPath(twin)), tiny)
	if j.Done != 2 {
		t.Fatalf("%+v", j)
	}
	s.do("GET", j.Images[0].Result, nil).want(t, 200, "abcdefgh")
	s.do("GET", j.Images[1].Result, nil).want(t, 200, "abcdefgi")
}
