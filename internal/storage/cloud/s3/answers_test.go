package s3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
	"halorun/internal/testutil/testfacts"
)

// onLoopback names a server on loopback. Its tests open no connection to it.
const onLoopback = "AWS_ENDPOINT_URL=http://127.0.0.1:1 "

// nearby returns a service that repeats no request.
func nearby(t *testing.T, env string, handler http.HandlerFunc) *service {
	s := amazon(t, onLoopback+env, handler).(*service)
	s.client.Patience.Attempts = 1
	return s
}

func errorOf(_ any, err error) error { return err }

var (
	upload   = remote.Upload{Name: "s3://abc/k", ID: "m.i"}
	oneTiny  = []storage.Part{{Number: 1, Size: 8}}
	allNames = func(string) bool { return true }
)

// calls has each call of a service that sends requests.
var calls = map[string]func(context.Context, *service) error{
	"List": func(ctx context.Context, s *service) (err error) {
		for _, err = range s.List(ctx, "s3://abc/", false) {
		}
		return err
	},
	"Remove":     func(ctx context.Context, s *service) error { return s.Remove(ctx, "s3://abc/k") },
	"Remove all": func(ctx context.Context, s *service) error { return s.Remove(ctx, "s3://abc/k", "s3://abc/l") },
	"CheckWrite": func(ctx context.Context, s *service) error { return s.CheckWrite(ctx, "s3://abc") },
	"Begin":      func(ctx context.Context, s *service) error { return errorOf(s.Begin(ctx, "s3://abc/k", "")) },
	"Parts":      func(ctx context.Context, s *service) error { return errorOf(s.Parts(ctx, upload)) },
	"Complete":   func(ctx context.Context, s *service) error { return s.Complete(ctx, upload, oneTiny) },
	"Abort":      func(ctx context.Context, s *service) error { return s.Abort(ctx, upload) },
	"Purge":      func(ctx context.Context, s *service) error { return s.Purge(ctx, "s3://abc/", allNames) },
}

// acceptAll is accept, also for listings, removals and commits.
func acceptAll(w http.ResponseWriter, r *http.Request) {
	switch query := r.URL.Query(); {
	case query.Has("list-type"):
		fmt.Fprint(w, "<ListBucketResult/>")
	case query.Has("versions"):
		fmt.Fprint(w, "<ListVersionsResult><Version><Key>k</Key><VersionId>1</VersionId></Version></ListVersionsResult>")
	case query.Has("delete"):
		fmt.Fprint(w, "<DeleteResult/>")
	case query.Has("uploadId") && r.Method == http.MethodPost:
		fmt.Fprint(w, "<CompleteMultipartUploadResult/>")
	default:
		accept(w, r)
	}
}

// The first request asks for the region.
func TestEachFailedRequestIsReported(t *testing.T) {
	for what, call := range calls {
		for at, failed := 1, true; failed; at++ {
			requests := 0
			err := call(t.Context(), nearby(t, "AWS_REGION= AWS_REQUEST_PAYER=requester", func(w http.ResponseWriter, r *http.Request) {
				if requests++; requests > 1 && r.Header.Get("X-Amz-Request-Payer") == "" {
					t.Errorf("%s: nobody pays for request %d", what, requests)
				}
				if requests == at {
					w.WriteHeader(http.StatusServiceUnavailable)
				} else {
					acceptAll(w, r)
				}
			}))
			failed = requests >= at
			isTidying := what == "CheckWrite" && at == 3
			e, ok := errors.AsType[*web.Error](err)
			isNamed := ok && storage.Scheme(e.Name) == "s3"
			if (err != nil) != (failed && !isTidying) || (err != nil && !isNamed) {
				t.Errorf("%s, request %d: %v", what, at, err)
			}
		}
	}
}

func TestAnswersOfAnotherKindOfServerAreErrors(t *testing.T) {
	for what, call := range calls {
		for _, status := range []int{http.StatusOK, http.StatusMethodNotAllowed} {
			err := call(t.Context(), nearby(t, "", func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(status)
				fmt.Fprint(w, "<html></html>")
			}))
			needsNoBody := status == http.StatusOK && (what == "Remove" || what == "Abort")
			if (err == nil) != needsNoBody {
				t.Errorf("%s, status %d: %v", what, status, err)
			}
		}
	}
}

func TestGarbledListsAreRefused(t *testing.T) {
	part := func(number, size int) string {
		return fmt.Sprintf("<Part><PartNumber>%d</PartNumber><Size>%d</Size></Part>", number, size)
	}
	const truncated = "<IsTruncated>true</IsTruncated>"
	documents := map[string]string{"List": "ListBucketResult", "Parts": "ListPartsResult", "Purge": "ListVersionsResult"}
	for _, c := range []struct{ call, content string }{
		{"List", "<Contents><Key>k</Key><ETag>e</ETag><Size>-1</Size></Contents>"},
		{"List", "<Contents><Key>k</Key></Contents>"},
		{"List", "<EncodingType>url</EncodingType><Contents><Key>%</Key><ETag>e</ETag></Contents>"},
		{"Parts", part(1, 1) + part(1, 1)},
		{"Parts", part(maxParts+1, 1)},
		{"Parts", part(1, -1)},
		{"Parts", truncated},
		{"Parts", truncated + "<NextPartNumberMarker>10001</NextPartNumberMarker>"},
		{"Purge", truncated},
		{"Purge", "<Version><Key>k</Key></Version>"}, // its removal would be that of the object
	} {
		requests := 0
		err := calls[c.call](t.Context(), nearby(t, "", func(w http.ResponseWriter, _ *http.Request) {
			if requests++; requests == 1 {
				fmt.Fprintf(w, "<%s>%s</%[1]s>", documents[c.call], c.content)
			}
		}))
		if !testfacts.States(err, "AWS_ENDPOINT_URL") || requests != 1 {
			t.Errorf("%+v: %v after %d requests", c, err, requests)
		}
	}
}

func TestListingStopsOnRequestAndTakesFoldersWithoutETags(t *testing.T) {
	s := nearby(t, "", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "<ListBucketResult><Contents><Key>a/</Key></Contents><Contents><Key>b/</Key></Contents></ListBucketResult>")
	})
	for info, err := range s.List(t.Context(), "s3://abc/", false) {
		if info.Name != "s3://abc/a/" || err != nil {
			t.Error(info, err)
		}
		break // the loop panics if List goes on
	}
}

func TestRemovals(t *testing.T) {
	for _, c := range []struct {
		call        string
		batch, each string // the code with which these requests are refused
		want        error
		requests    string
	}{
		{call: "Remove", requests: "DELETE"},
		{call: "Remove", each: "NoSuchKey", requests: "DELETE"},
		{call: "Remove", each: "AccessDenied", want: fs.ErrPermission, requests: "DELETE HEAD"},
		{call: "Remove all", batch: "NotImplemented", requests: "POST DELETE DELETE"},
		{call: "Abort", each: "NoSuchUpload", requests: "DELETE"},
		{call: "Purge", batch: "NotImplemented", want: fs.ErrPermission, requests: "GET POST"},
	} {
		var requests []string
		s := nearby(t, "", func(w http.ResponseWriter, r *http.Request) {
			requests = append(requests, r.Method)
			if code := map[string]string{http.MethodPost: c.batch, http.MethodDelete: c.each}[r.Method]; code != "" {
				refuse(w, http.StatusBadRequest, code)
			} else {
				acceptAll(w, r)
			}
		})
		if err := calls[c.call](t.Context(), s); !errors.Is(err, c.want) || strings.Join(requests, " ") != c.requests {
			t.Errorf("%+v: %v after %q", c, err, requests)
		}

		requests = nil
		lost := errors.New("the claim is lost")
		err := calls[c.call](web.GuardDeletes(t.Context(), func() error { return lost }), s)
		if !errors.Is(err, lost) || slices.ContainsFunc(requests, func(method string) bool { return method != http.MethodGet }) {
			t.Errorf("%+v, guarded: %v after %q", c, err, requests)
		}
	}
}

func TestNoRequestHitsTheBucketOrObjectInstead(t *testing.T) {
	ctx, s := t.Context(), nearby(t, "", noRequests(t))
	for i, err := range []error{
		s.Remove(ctx, "s3://abc/k", "s3://abc/"), s.Remove(ctx, "s3://abc/k", "s3://abc/"+strings.Repeat("k", maxKey+1)),
		s.Abort(ctx, remote.Upload{Name: "s3://abc", ID: "m.i"}), s.Remove(ctx, "s3://a@b/k"),
	} {
		if err == nil {
			t.Errorf("call %d succeeds", i)
		}
	}
	if _, err := s.Sign(ctx, remote.Need{Name: "s3://abc"}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("reading a bucket: %v", err)
	}
	for _, n := range []remote.Need{{Upload: "no dot"}, {Upload: "m."}, {Probe: true}} {
		n.Name, n.Write = "s3://abc/k", true
		g, err := s.Sign(ctx, n)
		if u, _ := url.Parse(g.URL); err != nil || u.Query().Get("uploadId") == "" {
			t.Errorf("%+v may write the object: %s, %v", n, g.URL, err)
		}
	}
}

// The upload is gone, and the object says whether it was completed.
func TestOnlyTheOwnObjectProvesACommit(t *testing.T) {
	for _, c := range []struct {
		id, mark, size string
		status         int
		want           error
	}{
		{"m.i", "m", "8", http.StatusOK, nil},
		{"m.i", "other", "8", http.StatusOK, storage.ErrPartsLost},
		{"m.i", "m", "9", http.StatusOK, storage.ErrPartsLost},
		{".i", "", "8", http.StatusOK, storage.ErrPartsLost},
		{"m.i", "m", "8", http.StatusNotFound, storage.ErrPartsLost},
		{"m.i", "m", "8", http.StatusForbidden, storage.ErrPartsLost},
		{"m.i", "m", "8", http.StatusServiceUnavailable, new(web.Error)},
	} {
		err := nearby(t, "", func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodHead {
				refuse(w, http.StatusNotFound, "NoSuchUpload")
				return
			}
			w.Header().Set(markHeader, c.mark)
			w.Header().Set("Content-Length", c.size)
			w.WriteHeader(c.status)
		}).Complete(t.Context(), remote.Upload{Name: upload.Name, ID: c.id}, oneTiny)
		_, isUnknown := c.want.(*web.Error)
		if _, ok := errors.AsType[*web.Error](err); ok != isUnknown || (!ok && !errors.Is(err, c.want)) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// The server lists parts of 8, 9 and 1 bytes, and refuses the commit.
func TestUploadIsAbortedOnlyForUnequalParts(t *testing.T) {
	first, second, last := storage.Part{Number: 1, Size: 8}, storage.Part{Number: 2, Size: 9}, storage.Part{Number: 3, Size: 1}
	for _, c := range []struct {
		parts     []storage.Part
		tag, code string // of the first part, and of the refusal
		want      bool
	}{
		{[]storage.Part{first, second}, `"e"`, "InvalidPart", true},
		{[]storage.Part{second, first, last}, "e", "InvalidPart", true},
		{[]storage.Part{first, last}, "e", "InvalidPart", false},
		{[]storage.Part{first, second}, "unlisted", "InvalidPart", false},
		{[]storage.Part{first, second}, "e", "Unheard", false},
	} {
		u, aborted := upload, false
		u.Tags = new(remote.Tags)
		u.Tags.Add(first, c.tag)
		err := nearby(t, "", func(w http.ResponseWriter, r *http.Request) {
			if aborted = aborted || r.Method == http.MethodDelete; r.Method == http.MethodPost {
				refuse(w, http.StatusBadRequest, c.code)
			} else {
				accept(w, r)
			}
		}).Complete(t.Context(), u, c.parts)
		if err == nil || aborted != c.want {
			t.Errorf("%+v: aborted: %t, %v", c, aborted, err)
		}
	}
}

func TestWhatARefusalMeans(t *testing.T) {
	const anonymous = "AWS_NO_SIGN_REQUEST=1"
	for _, c := range []struct {
		env        string
		write      bool
		status     int
		code, fact string
		kind       error
	}{
		{status: 404, kind: fs.ErrNotExist},
		{status: 404, write: true, fact: "404"},
		{status: 404, code: "Unheard", fact: "Unheard"},
		{status: 403, fact: "s3:GetObject", kind: fs.ErrPermission},
		{status: 400, code: "InvalidBucketName", fact: "63"},
		{status: 301, fact: "AWS_REGION"},
		{status: 400, code: "MissingFields", fact: "AWS_REGION"},
		{status: 403, code: "RequestTimeTooSkewed", fact: "clock"},
		{status: 400, code: "KMS.DisabledException", fact: keyVariable},
		{status: 403, code: "SignatureDoesNotMatch", fact: "AWS_SECRET_ACCESS_KEY"},
		{status: 403, code: "InvalidObjectState", fact: "archived"},
		{status: 400, code: "KeyTooLongError", fact: `"//"`},
		{status: 400, code: "Signature=hush"},
		{env: anonymous, status: 403, code: "AccessDenied", fact: "public", kind: fs.ErrPermission},
		{env: anonymous, status: 403, write: true, code: "AccessDenied", fact: "anonymous", kind: fs.ErrPermission},
		{env: anonymous, status: 403, code: "InvalidAccessKeyId"},
		{env: anonymous, status: 403, code: "SignatureDoesNotMatch"},
		{env: anonymous, status: 400, code: "ExpiredToken"},
	} {
		err := nearby(t, c.env, accept).Explain(remote.Need{Name: "s3://abc/k", Write: c.write}, c.status, c.code)
		isOtherKind := func(kind error) bool { return errors.Is(err, kind) != (kind == c.kind) }
		if !testfacts.States(err, c.fact) || slices.ContainsFunc([]error{fs.ErrNotExist, fs.ErrPermission}, isOtherKind) {
			t.Errorf("%+v: %v", c, err)
		}
		if strings.Contains(fmt.Sprint(err), "hush") {
			t.Errorf("%+v shows a secret: %v", c, err)
		}
	}
}

// The region becomes a part of a host's name, which then gets the signature.
func TestOnlyAWordIsFollowedAsARegion(t *testing.T) {
	for region, want := range map[string]int{"eu-north-1": 2, "a/b": 1, strings.Repeat("a", 65): 1, "": 1} {
		for _, status := range []int{http.StatusMovedPermanently, http.StatusBadRequest} {
			requests := 0
			err := nearby(t, "", func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodDelete {
					requests++
				}
				w.Header().Set(regionHeader, region)
				w.WriteHeader(status)
			}).Remove(t.Context(), "s3://abc/k")
			if err == nil || requests != want {
				t.Errorf("%q, status %d: %v after %d requests", region, status, err, requests)
			}
		}
	}
}

func TestEncryptionIsGuessedOnlyAfterAPlainDenial(t *testing.T) {
	const chosen = encryptionVariable + "=aws:kms:dsse " + keyVariable + "=key"
	whole := remote.Need{Name: "s3://abc/k", Write: true}
	for what, c := range map[string]struct {
		env, code string
		need      remote.Need
		attempts  int // to begin an upload: by Adapt, and then by CheckWrite
	}{
		"an object":    {need: whole, code: "AccessDenied", attempts: 3 + 1},
		"a part":       {need: remote.Need{Name: whole.Name, Write: true, Upload: "m.i"}, code: "AccessDenied", attempts: 3},
		"a read":       {need: remote.Need{Name: whole.Name}, code: "AccessDenied", attempts: 3},
		"another code": {need: whole, code: "Unheard", attempts: 3},
		"anonymous":    {env: "AWS_NO_SIGN_REQUEST=1", need: whole, code: "AccessDenied", attempts: 1},
		"chosen":       {env: chosen, need: whole, code: "AccessDenied", attempts: 1},
	} {
		var kinds []string
		s := nearby(t, c.env, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("encryption") {
				fmt.Fprint(w, "<C><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>")
				fmt.Fprint(w, "</ApplyServerSideEncryptionByDefault></Rule></C>")
				return
			} else if r.Method == http.MethodPost {
				kinds = append(kinds, r.Header.Get("X-Amz-Server-Side-Encryption"))
			}
			refuse(w, http.StatusForbidden, "AccessDenied")
		})
		adapted := s.Adapt(t.Context(), c.need, http.StatusForbidden, c.code)
		err := s.CheckWrite(t.Context(), whole.Name)
		if adapted || !errors.Is(err, fs.ErrPermission) || len(kinds) != c.attempts || kinds[0] != variables(c.env)(encryptionVariable) {
			t.Errorf("%s: %t, %v after %q", what, adapted, err, kinds)
		}
	}
}

func TestEarlierGrantsDoNotChangeTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, changes := remote.Need{Name: "s3://abc/k"}, []func(*service){}
		const env = "AWS_REQUEST_PAYER=requester"
		used, former := nearby(t, env, noRequests(t)), ""
		change := func(do func(*service)) { changes = append(changes, do); do(used) }
		for i, step := range []func(){
			func() {},
			func() { n.Name = "s3://abc/l" },
			func() { n.Name = "s3://def/l" },
			func() { n.IfMatch = `"e"` },
			func() { n.Write = true },
			func() { time.Sleep(time.Second) }, // on the clock of synctest
			func() { change(func(s *service) { s.keys.current.SecretAccessKey = "renewed" }) },
			func() { change(func(s *service) { s.moved.Store("def", "eu-north-1") }) },
			func() { change(func(s *service) { s.demanded.Store("s3://def", encryption{kind: "AES256"}) }) },
			func() { n.Upload = "m.i" },
			func() { n.Part.Number = 2 },
		} {
			step()
			fresh := nearby(t, env, noRequests(t))
			for _, do := range changes {
				do(fresh)
			}
			got, err := used.Sign(t.Context(), n)
			want, _ := fresh.Sign(t.Context(), n)
			if err != nil || got.URL != want.URL || got.URL == former || !strings.Contains(got.URL, "x-amz-request-payer=requester") {
				t.Errorf("step %d: %s, %v", i, got.URL, err)
			}
			former = got.URL
		}
	})
}

func TestFlawedProfilesAndVariables(t *testing.T) {
	dir, file := t.TempDir(), func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text), Mode: 0o777} }
	if err := os.CopyFS(dir, fstest.MapFS{
		"bin/aws": file("#!/bin/sh\n"),
		"config":  file("[profile sso]\nsso_session = a\n[profile text]\ncredential_process = echo hush\n"),
		"keys":    file("[own]\n\naws_access_key_id = own\n;aws_access_key_id: old\naws_secret_access_key = hush\n"),
	}); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	const own = "AWS_SHARED_CREDENTIALS_FILE=keys AWS_PROFILE=own "
	for env, fact := range map[string]string{ // "" if it works
		own:                                               "",
		own + "AWS_CONFIG_FILE=missing":                   "",
		own + "AWS_CONFIG_FILE=keys/config":               "",
		own + "AWS_CONFIG_FILE=bin":                       "bin",
		own + "AWS_CONFIG_FILE=\x00":                      "\x00",
		someKeys + "AWS_SHARED_CREDENTIALS_FILE=bin":      "bin",
		"FSSPEC_S3_ANON=true":                             "",
		"AWS_SECRET_ACCESS_KEY=hush":                      "AWS_ACCESS_KEY_ID",
		"AWS_CONFIG_FILE=config AWS_PROFILE=text":         "JSON",
		"AWS_CONFIG_FILE=config AWS_PROFILE=sso PATH=bin": "PATH",

		someKeys + encryptionVariable + "=rot13":                          encryptionVariable,
		someKeys + encryptionVariable + "=AES256":                         "",
		someKeys + encryptionVariable + "=AES256 " + keyVariable + "=key": keyVariable,
		someKeys + "AWS_ENDPOINT_URL=http://127.0.0.1:1/?hush":            "AWS_ENDPOINT_URL",
		someKeys + "AWS_ENDPOINT_URL= AWS_S3_ENDPOINT=http://127.0.0.1:1": "",
	} {
		var g remote.Grant
		s, err := mocked("", onLoopback+"AWS_REGION=r "+env, noRequests(t))
		if err == nil {
			g, err = s.Sign(t.Context(), remote.Need{Name: "s3://abc/k"})
		}
		if fact == "" && (err != nil || !strings.HasPrefix(g.URL, "http://127.0.0.1:1/abc/k")) {
			t.Errorf("%s: %s, %v", env, g.URL, err)
		}
		if fact != "" && (!testfacts.States(err, fact) || strings.Contains(err.Error(), "hush")) {
			t.Errorf("%s: %v", env, err)
		}
	}
}

func TestProfilesSkipBlankLinesAndComments(t *testing.T) {
	sections, err := parseSections([]byte("[a]\n\nkey = 1\n;key = 2\n#key = 3\n"))
	if section := sections["a"]; len(section) != 1 || section["key"] != "1" {
		t.Error(section, err)
	}
}

func TestProfilesKeepValuesAsWritten(t *testing.T) {
	text := "\ufeff[profile  \"a b\"]\r\nSecret = x#y;z\\\r\nquoted: \"q\"\r\nempty =\r\ns3 =\r\n  Endpoint_URL = http://h:9/?a=b\r\nregion = r\r\n"
	want := map[string]string{"secret": `x#y;z\`, "quoted": `"q"`, "s3.endpoint_url": "http://h:9/?a=b", "region": "r"}
	if sections, err := parseSections([]byte(text)); !maps.Equal(sections["profile a b"], want) {
		t.Error(sections, err)
	}
	indented, err := parseSections([]byte("[a]\n  s3 =\n    b = c\n  region = r"))
	if !maps.Equal(indented["a"], map[string]string{"s3.b": "c", "region": "r"}) {
		t.Error(indented, err)
	}
	if _, err := parseSections([]byte("[hush")); err == nil || strings.Contains(err.Error(), "hush") {
		t.Errorf("an open section gives %v", err)
	}
}

func TestCallWithoutKeysSendsNothing(t *testing.T) {
	s := nearby(t, "", noRequests(t))
	s.keys = &keyring{fetch: func(context.Context) (keys, error) { return keys{}, fs.ErrClosed }}
	for what, call := range calls {
		if err := call(t.Context(), s); !errors.Is(err, fs.ErrClosed) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestGuessedEncryptionShowsTheRealObstacle(t *testing.T) {
	for status, fact := range map[int]string{http.StatusForbidden: "kms:Encrypt", http.StatusServiceUnavailable: "503"} {
		err := nearby(t, "", func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("X-Amz-Server-Side-Encryption") == "" {
				refuse(w, http.StatusForbidden, "AccessDenied")
				return
			}
			w.WriteHeader(status)
			fmt.Fprint(w, "<Error><Code>AccessDenied</Code><Message>kms:Encrypt</Message></Error>")
		}).CheckWrite(t.Context(), "s3://abc/k")
		if !testfacts.States(err, fact) {
			t.Errorf("status %d: %v", status, err)
		}
	}
}

func TestLargestFileOfProfiles(t *testing.T) {
	path := t.TempDir() + "/config"
	for _, size := range []int64{maxProfileFile, maxProfileFile + 1} {
		if err := os.WriteFile(path, bytes.Repeat([]byte("#"), int(size)), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := readSections(variables(""), path); (err != nil) != (size > maxProfileFile) {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}
