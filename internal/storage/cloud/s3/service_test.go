package s3

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/testutil/testfacts"
)

// These tests have the answers in which Amazon differs from MinIO.

func amazon(t *testing.T, env string, handler http.HandlerFunc) remote.Service {
	s, err := mocked("", someKeys+"AWS_REGION=eu-west-1 "+env, handler)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, `<?xml version="1.0"?><Error><Code>%s</Code><Message>hush</Message></Error>`, code)
}

func TestKeysStayKeys(t *testing.T) {
	s := amazon(t, "", noRequests(t))
	for _, key := range []string{"a b", "a+b", "100%", "%2e%2e/a", "a?b=c#d", "../../a", "a//b", "/a", "./a", "写真/ü", "a\n", `a\b;c:*`} {
		g, err := s.Sign(t.Context(), remote.Need{Name: "s3://abc/" + key, Write: true, Upload: "m.i.d", Part: storage.Part{Number: 7}})
		u, _ := url.Parse(g.URL)
		if err != nil || u.Path != "/"+key || strings.ContainsAny(u.EscapedPath(), "+ ;:*") || u.Query().Get("uploadId") != "i.d" || u.Query().Get("partNumber") != "7" {
			t.Errorf("%q: %s, %v", key, g.URL, err)
		}
	}
}

func TestRegions(t *testing.T) {
	requests := 0
	moved := func(w http.ResponseWriter, r *http.Request) {
		requests++
		w.Header().Set(regionHeader, "ap-east-1")
		refuse(w, http.StatusMovedPermanently, "PermanentRedirect")
	}
	need, s := remote.Need{Name: "s3://abc/k"}, amazon(t, "AWS_REGION=", moved)
	for range 2 {
		g, err := s.Sign(t.Context(), need)
		if err != nil || !strings.HasPrefix(g.URL, "https://abc.s3.ap-east-1.") || !strings.Contains(g.URL, "%2Fap-east-1%2F") || requests != 1 {
			t.Error(g, err, requests)
		}
	}
	s = amazon(t, "", moved)
	for _, err := range []error{s.CheckWrite(t.Context(), need.Name), s.Explain(need, 301, ""), s.Explain(need, 400, "AuthorizationQueryParametersError")} {
		if !testfacts.States(err, need.Name, "ap-east-1") {
			t.Error(err)
		}
	}
}

func TestExplain(t *testing.T) {
	for _, c := range []struct {
		write      bool
		status     int
		code, fact string
		skew       time.Duration
		kind       error
	}{
		{status: 404, code: "NoSuchKey", kind: fs.ErrNotExist},
		{status: 404, code: "NoSuchBucket", fact: `"abc"`},
		{status: 403, code: "AccessDenied", fact: "s3:ListBucket", kind: fs.ErrPermission},
		{status: 403, code: "AccessDenied", fact: "clock", skew: -2 * time.Hour},
		{status: 403, code: "InvalidAccessKeyId", fact: "AWS_ACCESS_KEY_ID"},
		{status: 400, code: "ExpiredToken", fact: "token"},
		{write: true, status: 403, code: "AccessDenied", fact: "s3:PutObject", kind: fs.ErrPermission},
		{write: true, status: 400, code: "Unheard", fact: "Unheard"},
	} {
		s := amazon(t, "", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Date", time.Now().Add(c.skew).UTC().Format(http.TimeFormat))
		})
		err := s.Explain(remote.Need{Name: "s3://abc/k", Write: c.write}, c.status, c.code)
		if !testfacts.States(err, "s3://abc/k", c.fact) || c.kind != nil && !errors.Is(err, c.kind) || errors.Is(err, fs.ErrNotExist) != (c.kind == fs.ErrNotExist) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestListPages(t *testing.T) {
	object := func(key string) string { return "<Contents><Key>" + key + `</Key><ETag>"e"</ETag></Contents>` }
	next := func(token string) string {
		return "<IsTruncated>true</IsTruncated><NextContinuationToken>" + token + "</NextContinuationToken>"
	}
	const escaped = "<EncodingType>url</EncodingType>"
	for _, c := range []struct {
		pages map[string]string
		want  string
	}{
		{map[string]string{
			"":     next("a+/="),
			"a+/=": next("b") + escaped + object("p/a+b") + object("p/z%2B%01") + "<CommonPrefixes><Prefix>p/m%25/</Prefix></CommonPrefixes>",
			"b":    object("p/z+%41"),
		}, "p/a b|p/m%/|p/z+\x01|p/z+%41"},
		{map[string]string{"": next("a"), "a": next("a")}, "error"},
		{map[string]string{"": next("")}, "error"},
		{map[string]string{"": object("other")}, "error"},
		{map[string]string{"": "<Contents>"}, "error"},
	} {
		s := amazon(t, "", func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, "<ListBucketResult>%s</ListBucketResult>", c.pages[r.URL.Query().Get("continuation-token")])
		})
		var got []string
		for info, err := range s.List(t.Context(), "s3://abc/p/", true) {
			if err != nil {
				info.Name = "error"
			}
			got = append(got, strings.TrimPrefix(info.Name, "s3://abc/"))
		}
		if strings.Join(got, "|") != c.want {
			t.Errorf("%v: %q", c.pages, got)
		}
	}
}

func FuzzListing(f *testing.F) {
	f.Add(`<ListBucketResult><EncodingType>url</EncodingType><Contents><Key>p%2Fa</Key><ETag>e</ETag></Contents></ListBucketResult>`)
	f.Fuzz(func(t *testing.T, text string) {
		var page listing
		_ = xml.Unmarshal([]byte(text), &page)
		infos, _ := page.infos("s3://abc/p/")
		for _, info := range infos {
			if !strings.HasPrefix(info.Name, "s3://abc/p/") || info.Size < 0 {
				t.Error(info)
			}
		}
	})
}

// The first Complete fails inside status 200. The second one works, but its answer is lost.
func TestCompleteOnABadDay(t *testing.T) {
	const count = 2500
	mark, completions := "", 0
	s := amazon(t, "", func(w http.ResponseWriter, r *http.Request) {
		switch query := r.URL.Query(); {
		case query.Has("uploads"):
			mark = r.Header.Get(markHeader)
			fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>i.d</UploadId></InitiateMultipartUploadResult>")
		case r.Method == http.MethodHead:
			w.Header().Set(markHeader, mark)
			w.Header().Set("Content-Length", strconv.Itoa(count*9))
		case completions == 2:
			refuse(w, http.StatusNotFound, "NoSuchUpload")
		case r.Method == http.MethodGet:
			after, _ := strconv.Atoi(query.Get("part-number-marker"))
			last := min(after+1000, count)
			fmt.Fprintf(w, "<ListPartsResult><IsTruncated>%t</IsTruncated><NextPartNumberMarker>%d</NextPartNumberMarker>", last < count, last)
			for n := after + 1; n <= last; n++ {
				fmt.Fprintf(w, "<Part><PartNumber>%d</PartNumber><ETag>e%[1]d</ETag><Size>9</Size></Part>", n)
			}
			fmt.Fprint(w, "</ListPartsResult>")
		default:
			if body, _ := io.ReadAll(r.Body); !strings.Contains(string(body), "<PartNumber>2500</PartNumber><ETag>e2500</ETag></Part>") {
				t.Errorf("%.200s", body)
			}
			refuse(w, []int{http.StatusOK, http.StatusBadGateway}[completions], "InternalError")
			completions++
		}
	})
	u := remote.Upload{Name: "s3://abc/k"}
	u.ID, _ = s.Begin(t.Context(), u.Name, "image/tiff")
	parts, err := s.Parts(t.Context(), u)
	if err != nil || len(parts) != count {
		t.Fatal(len(parts), err)
	}
	if err := s.Complete(t.Context(), u, []storage.Part{{Number: 1, Size: 8}}); !errors.Is(err, storage.ErrPartsLost) {
		t.Error("another size:", err)
	}
	if err := s.Complete(t.Context(), u, parts); err != nil || completions != 2 {
		t.Error(err, completions)
	}
	mark = "of another job"
	if err := s.Complete(t.Context(), u, parts); !errors.Is(err, storage.ErrPartsLost) {
		t.Error(err)
	}
}

// A listing may lack a part, or show an older one.
func TestCommitUsesTagsOfUploads(t *testing.T) {
	var body []byte
	s := amazon(t, "", func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			body, _ = io.ReadAll(r.Body)
			fmt.Fprint(w, "<CompleteMultipartUploadResult/>")
			return
		}
		fmt.Fprint(w, "<ListPartsResult>")
		for n := 1; n <= 3; n++ {
			fmt.Fprintf(w, "<Part><PartNumber>%d</PartNumber><ETag>listed%[1]d</ETag><Size>9</Size></Part>", n)
		}
		fmt.Fprint(w, "</ListPartsResult>")
	})
	u := remote.Upload{Name: "s3://abc/k", ID: "m.i", Tags: new(remote.Tags)}
	parts := []storage.Part{{Number: 1, Size: 9}, {Number: 2, Size: 9}, {Number: 3, Size: 9}, {Number: 4, Size: 9}}
	u.Tags.Add(parts[0], "sent1")
	u.Tags.Add(parts[2], "once")
	u.Tags.Add(parts[2], "twice")
	u.Tags.Add(parts[3], "sent4")
	err := s.Complete(t.Context(), u, parts)
	for _, tag := range []string{"sent1", "listed2", "listed3", "sent4"} {
		if err != nil || !strings.Contains(string(body), tag) {
			t.Errorf("no %s in %s; %v", tag, body, err)
		}
	}
}

func TestRemoveWhatABatchLeaves(t *testing.T) {
	var single []string
	batches := 0
	s := amazon(t, "", func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			single = append(single, r.URL.Path)
			return
		}
		batches++
		if r.Header.Get("Content-Md5") != "" {
			fmt.Fprint(w, "<DeleteResult><Error><Key>7</Key><Code>InternalError</Code></Error></DeleteResult>")
		}
	})
	names := []string{"s3://abc/a\x01"}
	for n := range 1001 {
		names = append(names, fmt.Sprint("s3://abc/", n))
	}
	if err := s.Remove(t.Context(), names...); err != nil || batches != 2 || !slices.Equal(single, []string{"/a\x01", "/7"}) {
		t.Error(err, batches, single)
	}
}

func TestOnlyTheRightToPut(t *testing.T) {
	s := amazon(t, "", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("uploads") {
			fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>i</UploadId></InitiateMultipartUploadResult>")
		} else {
			refuse(w, http.StatusForbidden, "AccessDenied")
		}
	})
	var warning error
	s.(*service).warn = func(format string, a ...any) { warning = fmt.Errorf(format, a...) }
	if err := s.CheckWrite(t.Context(), "s3://abc/k"); err != nil || !testfacts.States(warning, "s3://abc", "s3:AbortMultipartUpload") {
		t.Error(err, warning)
	}
	if _, err := s.Begin(t.Context(), "s3://abc/k", ""); !testfacts.States(err, "s3:ListMultipartUploadParts") {
		t.Error(err)
	}
}
