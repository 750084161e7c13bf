package remote

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/storage/web"
)

// reply is an answer without a network. Its headers are separated by "|".
type reply struct {
	status        int
	headers, body string
	length        int64 // if it is not that of the body
}

// replies answers requests with a range in one way, and all others in another.
type replies struct{ ranged, whole reply }

func (both replies) RoundTrip(request *http.Request) (*http.Response, error) {
	r := both.whole
	if request.Header.Get("Range") != "" {
		r = both.ranged
	}
	header := http.Header{}
	for line := range strings.SplitSeq(r.headers, "|") {
		key, value, _ := strings.Cut(line, ": ")
		header.Set(key, value)
	}
	length := cmp.Or(r.length, int64(len(r.body)))
	return &http.Response{StatusCode: r.status, Header: header, ContentLength: length, Body: io.NopCloser(strings.NewReader(r.body))}, nil
}

func (both replies) store() *Store {
	s := (&site{url: "http://127.0.0.1:1"}).store()
	s.client.Transport, s.client.Patience.Attempts = both, 1
	return s
}

const (
	tagged = `Etag: "v"|`
	dated  = "Last-Modified: Mon, 02 Jan 2006 15:04:05 GMT|"
	digits = "0123456789"
)

func part(headers, contentRange, body string) reply {
	return reply{status: http.StatusPartialContent, headers: headers + "Content-Range: " + contentRange, body: body}
}

func entire(headers, body string) reply {
	return reply{status: http.StatusOK, headers: headers, body: body}
}

// errFlawed stands for any *web.Error.
var errFlawed = errors.New("the answer is flawed")

func isOutcome(err, want error) bool {
	_, flawed := errors.AsType[*web.Error](err)
	return errors.Is(err, want) || (flawed && want == errFlawed)
}

// The request is for the bytes 2 to 5 of version "v", which has ten digits.
func TestWrongAnswersGiveNoWrongBytes(t *testing.T) {
	for what, c := range map[string]struct {
		replies
		want error
	}{
		"right":             {replies{ranged: part(tagged, "bytes 2-5/10", "2345")}, nil},
		"no version":        {replies{ranged: part("", "bytes 2-5/10", "2345")}, nil},
		"no size":           {replies{ranged: part(tagged, "bytes 2-5/*", "2345")}, nil},
		"a longer range":    {replies{ranged: part(tagged, "bytes 2-9/10", "23456789")}, nil},
		"another version":   {replies{ranged: part(`Etag: "w"|`, "bytes 2-5/10", "abcd")}, storage.ErrChanged},
		"another size":      {replies{ranged: part(tagged, "bytes 2-5/11", "abcd")}, storage.ErrChanged},
		"an earlier range":  {replies{ranged: part(tagged, "bytes 0-5/10", "012345")}, errFlawed},
		"a later range":     {replies{ranged: part(tagged, "bytes 3-6/10", "3456")}, errFlawed},
		"no range":          {replies{ranged: part(tagged, "", "0123")}, errFlawed},
		"a short body":      {replies{ranged: part(tagged, "bytes 2-5/10", "234")}, errFlawed},
		"an empty body":     {replies{ranged: part(tagged, "bytes 2-5/10", "")}, errFlawed},
		"no content":        {replies{ranged: reply{status: http.StatusNoContent, headers: tagged}}, errFlawed},
		"all of it":         {replies{entire(tagged, digits), entire(tagged, digits)}, nil},
		"all, then another": {replies{entire(tagged, digits), entire(`Etag: "w"`, "abcdefghij")}, storage.ErrChanged},
		"all, then longer":  {replies{entire(tagged, digits), entire(tagged, "abcdefghijk")}, storage.ErrChanged},
		"all, then gone":    {replies{entire(tagged, digits), reply{status: http.StatusGone}}, storage.ErrChanged},
		"all, then its end": {replies{entire(tagged, digits), part(tagged, "bytes 1-9/10", "123456789?")}, errFlawed},
		"all, then a start": {replies{entire(tagged, digits), part(tagged, "bytes 0-3/10", "0123??????")}, errFlawed},
		"all, then nothing": {replies{entire(tagged, digits), reply{status: http.StatusNoContent}}, errFlawed},
		"all, then too few": {replies{entire(tagged, digits), reply{http.StatusOK, tagged, "012345678", 10}}, errFlawed},
	} {
		o := c.store().newObject(storage.Info{Name: siteFile, Size: 10, Version: storage.Version{Tag: "v"}})
		b := make([]byte, 4)
		if _, err := o.ReadAt(t.Context(), 2, b); !isOutcome(err, c.want) || (err == nil && string(b) != "2345") {
			t.Errorf("%s: %q, %v", what, b, err)
		}
		o.Close()
	}
}

func TestFirstAnswerChoosesTheVersion(t *testing.T) {
	const blob = "az://box/a"
	everything := func(headers string) replies { return replies{entire(headers, digits), entire(headers, digits)} }
	for what, c := range map[string]struct {
		name string
		replies
		tag  string // its start
		want error
	}{
		"an ETag":             {siteFile, everything(tagged), "v", nil},
		"a long ETag":         {siteFile, everything(dated + `Etag: "` + strings.Repeat("v", 257) + `"`), tagOfTime, nil},
		"an ETag with spaces": {siteFile, everything(dated + `Etag: "v w"`), tagOfTime, nil},
		"an empty ETag":       {siteFile, everything(dated + `Etag: ""`), tagOfTime, nil},
		"all in a range":      {siteFile, replies{ranged: part("", "bytes 0-9/10", digits)}, tagOfContent, nil},
		"an ETag in UTF-8":    {siteFile, everything(dated + `Etag: "ü"`), tagOfTime, nil},
		"a time, but no size": {siteFile, replies{ranged: reply{http.StatusOK, dated, digits, -1}}, tagOfContent, nil},
		"an ETag, no size":    {siteFile, replies{ranged: reply{http.StatusOK, tagged, digits, -1}}, "v", nil},
		"a range, no size":    {siteFile, replies{part(tagged, "bytes 0-0/*", "0"), entire(tagged, digits)}, "v", nil},
		"only the end":        {siteFile, replies{part("", "bytes 5-9/10", "56789"), entire("", digits)}, tagOfContent, nil},
		"a blob":              {blob, everything("Etag: v"), "v", nil},
		"a blob, no ETag":     {blob, everything(dated), "", errFlawed},
		"a directory":         {blob, replies{ranged: entire(tagged+"X-Ms-Resource-Type: directory", "")}, "", fs.ErrNotExist},
		"a folder":            {blob, replies{ranged: entire(tagged+"X-Ms-Meta-Hdi_isfolder: true", "")}, "", fs.ErrNotExist},
		"a marked blob":       {blob, everything(tagged + "X-Ms-Meta-Hdi_isfolder: true"), "v", nil},
	} {
		info, err := c.store().Describe(t.Context(), c.name)
		if !isOutcome(err, c.want) || (err == nil && (info.Size != 10 || !strings.HasPrefix(info.Tag, c.tag))) {
			t.Errorf("%s: %+v, %v", what, info, err)
		}
	}
}

func TestInvalidContentRanges(t *testing.T) {
	for _, header := range []string{"", "bytes 0-/10", "bytes -1-5/10", "bytes 5-4/10", "bytes 0-10/10", "bytes 0-9/x", "items 0-9/10"} {
		if from, to, size, ok := parseRange(header); ok {
			t.Errorf("%q has the bytes %d to %d of %d", header, from, to, size)
		}
	}
}

func TestEdgesOfAnObject(t *testing.T) {
	s := replies{entire(tagged, digits), entire(tagged, digits)}.store()
	o, err := s.open(t.Context(), "az://box/a")
	if err != nil || s.Spooled(o) != nil {
		t.Fatalf("want a small blob in memory: %v", err)
	}
	if n, err := o.ReadAt(t.Context(), 8, make([]byte, 3)); n != 2 || err != io.EOF || s.Counts().Requests != 1 {
		t.Errorf("at the end: %d bytes, %v, %+v", n, err, s.Counts())
	}
	if _, err := o.ReadAt(t.Context(), -1, []byte{0}); !errors.Is(err, fs.ErrInvalid) {
		t.Errorf("before the start: %v", err)
	}
}

func TestOnlyAFewIdleSpoolsStay(t *testing.T) {
	s := replies{entire("", digits), entire("", digits)}.store()
	var opened []*object
	for i := range idleSpools + 2 {
		o, err := s.open(t.Context(), fmt.Sprint(siteFile, i))
		if err != nil {
			t.Fatal(err)
		}
		if opened = append(opened, o); i == 0 { // the first spool keeps one of two users
			o, _ = s.open(t.Context(), o.info.Name)
		}
		o.Close()
		o.Close()
	}
	defer opened[0].Close()
	for i, o := range opened {
		if stays := s.Spooled(o) != nil; stays != (i != 1) {
			t.Errorf("spool %d stays: %t", i, stays)
		}
	}
	if _, err := opened[2].ReadAt(t.Context(), 0, []byte{0}); !errors.Is(err, fs.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}

	before := s.Counts().Requests
	if info, err := s.Describe(t.Context(), opened[0].info.Name); err != nil || info != opened[0].info || s.Counts().Requests > before {
		t.Errorf("an object without an ETag is downloaded again: %+v, %v", info, err)
	}
}

// A web server may give the same ETag to several files.
func TestKeptHeadersServeOnlyTheirObject(t *testing.T) {
	var h headers
	a := storage.Info{Name: "a", Version: storage.Version{Tag: "v"}}
	for range 2 {
		h.keep(a, []storage.Piece{{Bytes: []byte{1}}, {}, {}})
	}
	if h.find(a) == nil || h.find(storage.Info{Name: "b", Version: a.Version}) != nil || h.bytes != 1 {
		t.Errorf("%+v", h.all)
	}
}
