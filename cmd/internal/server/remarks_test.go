package server

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/internal/server/store"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/recipe"
)

func noticesIn(t *testing.T, h http.Header) (all []string) {
	t.Helper()
	if text := h.Get("Halorun-Notices"); text != "" {
		if err := json.Unmarshal([]byte(text), &all); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// TestRemarks checks that all ways to a result say the same, also if the result is reused after a restart.
func TestRemarks(t *testing.T) {
	placed := drawn(t, 20, 20, 3, metadata.Metadata{Texts: []metadata.Text{{Keyword: "Comment", Text: "48.2082, 16.3738"}}})
	for _, c := range []struct {
		in          []byte
		query, fact string
		position    bool
	}{
		{drawn(t, 20, 20, 4, metadata.Metadata{}), "bands=1,2,3", "parameter keep-alpha", false},
		{[]byte("P5 1 1 65535 ab"), "format=bmp", "parameter scale", false},
		{tiny, "format=png&subsampling=420", "parameter subsampling", false},
		{placed, "op=trim", "", true},
		{placed, "strip=gps", "coordinates", false},
		{placed, "format=ppm", "dropped", false},
	} {
		check := func(way string, notices []string, position bool) {
			if len(notices) != min(1, len(c.fact)) || !strings.Contains(fmt.Sprint(notices), c.fact) || position != c.position {
				t.Errorf("%s, %s: notices %q, position %v", c.query, way, notices, position)
			}
		}
		dir := t.TempDir()
		var jobs []string
		for range 2 {
			s := start(t, dir, nil)
			answers := []answered{s.do("POST", "/v1/convert?"+c.query, c.in), s.do("GET", "/v1/uploads/"+s.upload("a", c.in, len(c.in))+"/preview?"+c.query, nil)}
			var j jobView
			s.do("POST", "/v1/jobs?"+c.query, c.in).want(t, 202).json(t, &j)
			jobs = append(jobs, j.ID)
			for _, id := range jobs {
				p := s.waitFor(id).Images[0]
				check("job", p.Notices, *p.HasPosition)
				answers = append(answers, s.do("GET", p.Result, nil))
			}
			for _, a := range answers {
				check(a.Request.URL.Path, noticesIn(t, a.want(t, 200).Header), a.Header.Get("Halorun-Position") == "true")
			}
			s.end()
		}
	}
}

func FuzzNoticesHeader(f *testing.F) {
	f.Add("3×4 \"😀\"\\\r\n\xff", uint8(200))
	f.Add(strings.Repeat("😀", 999), uint8(1))
	f.Fuzz(func(t *testing.T, text string, n uint8) {
		var all []string
		for i := range n {
			all = append(all, fmt.Sprint(i, strings.ToValidUTF8(text, "")))
		}
		h, r := http.Header{}, (&estimate{image: new(recipe.Image)}).remarks(notice.Plain(all...))
		setRemarks(h, r)
		got := h.Get("Halorun-Notices")
		if len(got) > store.MaxNotices || strings.ContainsFunc(got, func(c rune) bool { return c < ' ' || c > '~' }) || !slices.Equal(noticesIn(t, h), r.Notices) {
			t.Errorf("%q became %q", r.Notices, got)
		}
	})
}

func TestRemedyIsForClients(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	s.ranks.before = func(_ context.Context, p Image) error {
		return &ImageError{p.Name, notice.Quote(p.Input) + " and /var/tmp/x fail; raise option memory, or use option scale, or all with option update=all; run 'make install'; use --fast"}
	}
	for query, fact := range map[string]string{
		"op=flip": "parameter scale", "op=blurr": "/v1/ops", "op=conv:kernel=none": "rows like", "op=overlay:picture=x": "overlay", "op=conv:kernel=@a": "conv",
	} {
		a := s.do("POST", "/v1/convert?"+query, testImage(t, 1))
		a.want(t, max(400, a.StatusCode), fact)
		for _, word := range []string{s.Store.Dir(), "/var", "option", "memory", "=all", "make", "--", "halorun", "@FILE"} {
			if bytes.Contains(a.body, []byte(word)) {
				t.Errorf("%s has %q", a.body, word)
			}
		}
	}
}

// A client gets only the remedies that a request can follow.
func TestRemediesForClients(t *testing.T) {
	lost := notice.Of("lost")
	for _, c := range []struct {
		notice notice.Notice
		want   string
	}{
		{lost.Use("scale=auto", "{} helps"), "lost; parameter scale=auto helps"},
		{lost.Use("reader=gdal", "{} helps"), "lost"},
		{lost.Advise("run 'halorun info'"), "lost"},
		{lost.Advise("write a TIFF"), "lost; write a TIFF"},
	} {
		if got := noticeForClient(c.notice); got != c.want {
			t.Errorf("%+v became %q", c.notice, got)
		}
	}
}

func TestRemarksAreSaidOnceAndWithWhatClientsCanDo(t *testing.T) {
	long := strings.Repeat("x", maxNotice)
	if r := (&estimate{image: new(recipe.Image)}).remarks(notice.Plain(long+"a", long+"b")); len(r.Notices) != 1 {
		t.Errorf("%d equal notices", len(r.Notices))
	}
	for _, name := range []string{"memory", "max-pixels", "scratch"} {
		if text := asParameter(name, false); strings.Contains(text, "parameter") {
			t.Errorf("clients cannot set %s", text)
		}
	}
	for _, s := range recipe.Settings() {
		_, err := parseOrder(url.Values{s.Name: {"?"}}, DefaultLimits())
		if known := err == nil || err.Error() != unknownParameter(s.Name).Error(); isParameter(s.Name) && !known {
			t.Errorf("remedies name %s, which requests cannot have", s.Name)
		}
	}
}
