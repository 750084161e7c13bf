package server

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tus/tusd/v2/pkg/filestore"
	"github.com/tus/tusd/v2/pkg/handler"
)

// asAda starts a server for two clients, and logs in as ada.
func asAda(t *testing.T) *service {
	t.Helper()
	s := startDirect(t, t.TempDir(), func(c *Config) { c.Tokens = twoClients(t) })
	s.token = adasToken
	return s
}

// No route that names a job or an upload shows or changes that of another client.
func TestEveryRouteChecksTheOwner(t *testing.T) {
	s := asAda(t)
	j, upload := s.finishedJob("", tiny), s.uploadPath(tiny)
	s.do("POST", j.Images[0].Result+"/link", nil).want(t, 201)
	state := func() string {
		return string(s.do("GET", "/v1/jobs/"+j.ID, nil).want(t, 200).body) + string(s.do("GET", "/v1/uploads", nil).body)
	}
	before := state()

	s.token = bobsToken
	names := strings.NewReplacer("{job}", j.ID, "{picture}", "0", "{upload}", path.Base(upload))
	for pattern := range s.routes(nil) {
		if method, path, _ := strings.Cut(names.Replace(pattern), " "); names.Replace(pattern) != pattern {
			body, kind := form(t, nil)
			if method == "PATCH" {
				body, kind = nil, "application/offset+octet-stream"
			}
			s.do(method, path, body, "Content-Type", kind, "Tus-Resumable", tusVersion, "Upload-Offset", "0").want(t, 404)
		}
	}
	own := "/v1/jobs/" + s.finishedJob("", twin).ID + "/results.zip?also="
	s.do("GET", own+j.ID, nil).want(t, 404)
	wantInZip(t, s.do("GET", own+s.finishedJob("format=png", twin).ID, nil).want(t, 200).body, "picture.pnm", "picture.png")

	s.token = adasToken
	if after := state(); after != before {
		t.Errorf("ada had %s, and now has %s", before, after)
	}
}

func TestClientsHaveTheirOwnKeysAndSettings(t *testing.T) {
	s := asAda(t)
	first := s.post("", tiny, "Idempotency-Key", "k")
	s.do("PUT", "/v1/settings/k", []byte("1")).want(t, 204)

	s.token = bobsToken
	second := s.post("", tiny, "Idempotency-Key", "k")
	if second.ID == first.ID {
		t.Error("bob gets ada's job")
	}
	if again := s.post("", tiny, "Idempotency-Key", "k"); again.ID != second.ID {
		t.Errorf("bob's key leads to job %s, want %s", again.ID, second.ID)
	}
	s.do("DELETE", "/v1/settings/k", nil).want(t, 204)

	s.token = adasToken
	s.do("GET", "/v1/settings", nil).want(t, 200, `"k":1`)
}

// A description of an upload is not used if it lies outside the folder of uploads, even if the path
// to it is as long as an ID.
func TestUploadIDIsNoPath(t *testing.T) {
	s := asAda(t)
	for _, id := range []string{"../work/" + strings.Repeat("a", 18), "a/../../work/" + strings.Repeat("b", 13), "short"} {
		file := filepath.Join(s.Store.Uploads(), id)
		info, err := json.Marshal(handler.FileInfo{
			ID: id, Size: int64(len(tiny)), MetaData: handler.MetaData{ownerKey: "ada"},
			Storage: map[string]string{filestore.StorageKeyPath: file},
		})
		must(t, err)
		must(t, os.WriteFile(file+".info", info, 0o600))
		must(t, os.WriteFile(file, tiny, 0o600))
		s.do("POST", "/v1/jobs?upload="+id, nil).want(t, 400)
	}
}

func TestOtherUsersCannotReadTheDataFolder(t *testing.T) {
	s := asAda(t)
	s.ranks.instead = func(Image) error { return ErrLater } // so that the input stays
	s.uploadPath(tiny)
	s.post("", tiny)
	must(t, filepath.Walk(s.Store.Dir(), func(path string, info fs.FileInfo, err error) error {
		if err == nil && path != s.Store.Dir() && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has the mode %v", path, info.Mode())
		}
		return err
	}))
}

func TestOpenPathsLeadNowhereElse(t *testing.T) {
	s := asAda(t)
	s.token = ""
	ask := func(method, path string, headers ...string) int {
		return s.unchecked(method, path, nil, headers...).Code
	}
	for path, want := range map[string]int{
		"/page/../v1/jobs": 404, "/links/../v1/jobs": 404, "/page/..%2Fv1%2Fjobs": 404, "/page/..%2Fpage.go": 404,
		"/pages": 401, "/linksx": 401, "/healthz/x": 401, "/v1/session/x": 401, "/v1/jobs?token=" + adasToken: 401,
	} {
		if got := ask("GET", path); got != want {
			t.Errorf("%s has the status %d, want %d", path, got, want)
		}
	}
	for _, path := range []string{"/", "/page/x", "/links/x", "/v1/openapi.json", "/metrics", "/healthz/x"} {
		if got := ask("GET", path, "Host", "elsewhere.example"); got != 421 {
			t.Errorf("%s on another host has the status %d", path, got)
		}
	}

	// The guard lets a POST to the session through, so that must stay a POST.
	s.do("POST", "/v1/session", nil, "X-HTTP-Method-Override", "GET").want(t, 400)
	if a := s.do("GET", "/v1/jobs", nil, "Authorization", "Basic "+adasToken).want(t, 401); a.Header.Get("WWW-Authenticate") == "" {
		t.Error("the client does not learn how to log in")
	}
	s.do("GET", "/v1/jobs", nil, "Authorization", "bearer  "+adasToken).want(t, 200)
	s.do("POST", "/v1/session", bytes.Repeat([]byte(" "), maxLogin+1)).want(t, 413)
}

func TestCookieWorksOnlyInTimeAndFromThisSite(t *testing.T) {
	s := asAda(t)
	s.token = ""
	cookie := func(end time.Time) string { return sessionCookie + "=" + s.Tokens[0].session(end.Unix()) }
	s.do("GET", "/v1/jobs", nil, "Cookie", cookie(time.Now().Add(-time.Second))).want(t, 401)

	valid := cookie(time.Now().Add(time.Hour))
	for _, request := range []string{"PUT /v1/settings/k", "DELETE /v1/settings/k", "DELETE /v1/session"} {
		method, path, _ := strings.Cut(request, " ")
		s.do(method, path, []byte("1"), "Cookie", valid, "Origin", "http://elsewhere.example").want(t, 403)
		s.do(method, path, []byte("1"), "Cookie", valid, "Origin", s.url).want(t, 204)
	}

	given := s.logIn(adasToken).Value
	if _, ok := s.Tokens.clientOfSession(given, time.Now().Add(sessionTime+time.Second)); ok {
		t.Error("the session outlasts its cookie")
	}
}
