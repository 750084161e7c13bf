package azure

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
	"time"
	"unicode/utf16"

	"pgregory.net/rapid"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/testutil/testfacts"
)

// mock answers all requests in memory, so these tests open no connection.
type mock func(http.ResponseWriter, *http.Request)

func (m mock) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	m(w, r)
	answer := w.Result()
	answer.Request = r
	return answer, nil
}

func silent(t testing.TB) mock {
	return func(_ http.ResponseWriter, r *http.Request) { t.Errorf("a request to %s", r.URL.Host) }
}

// environment takes NAME=VALUE with spaces between them. A name that begins with _ lacks AZURE_STORAGE.
func environment(text string) func(string) string {
	values := map[string]string{}
	for field := range strings.FieldsSeq(text) {
		if field[0] == '_' {
			field = "AZURE_STORAGE" + field
		}
		name, value, _ := strings.Cut(field, "=")
		values[name] = value
	}
	return func(name string) string { return values[name] }
}

const (
	secret  = "c2VjcmV0"
	withKey = "_ACCOUNT=acct _KEY=" + secret
	withSAS = "_ACCOUNT=acct _SAS_TOKEN=?sp=rw&sig=" + secret
	public  = "https://acct.blob.core.windows.net/box/a"
)

func open(t testing.TB, transport http.RoundTripper, login, variables string) *service {
	t.Helper()
	s, err := newService(transport, login, environment(variables))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestCredentials(t *testing.T) {
	home := t.TempDir()
	config := "[core]\noutput = json\n[storage]\nconnection_string = AccountName=acct;AccountKey=" + secret + "\n"
	if err := os.CopyFS(home, fstest.MapFS{".azure/config": {Data: []byte(config)}, "config": {Data: []byte("[storage]\naccount = acct\n")}}); err != nil {
		t.Fatal(err)
	}
	const signed, token = "?se=", "?sp=rw&sig=" + secret
	for _, c := range []struct{ login, variables, want string }{
		{"", withKey, public + signed},
		{"instance-role", withKey, public + signed},
		{"", "_ACCOUNT_NAME=acct _ACCOUNT_KEY=" + secret, public + signed},
		{"", "_ACCOUNT=acct _ACCESS_KEY=" + secret, public + signed},
		{"", withSAS, public + token},
		{"anonymous", withKey, public},
		{"", withKey + " AZURE_NO_SIGN_REQUEST=YES", public},
		{"", withKey + " AZURE_NO_SIGN_REQUEST=NO", public + signed},
		{"", "_ACCOUNT=acct _ANON=true", public},
		{"", "_SERVICE_ENDPOINT=http://[::1]:1/acct/ _KEY=" + secret, "http://[::1]:1/acct/box/a" + signed},
		{"", "_CONNECTION_STRING=UseDevelopmentStorage=true", "http://127.0.0.1:10000/devstoreaccount1/box/a" + signed},
		{"", "_CONNECTION_STRING=AccountName=acct;EndpointSuffix=example;AccountKey=" + secret + ";", "https://acct.blob.example/box/a" + signed},
		{"", "_CONNECTION_STRING=BlobEndpoint=https://acct.blob.core.windows.net/;SharedAccessSignature=" + token[1:], public + token},
		{"", "HOME=" + home, public + signed},
		{"", "_ACCOUNT=acct HOME=" + home, public + signed},
		{"", "_KEY=" + secret + " AZURE_CONFIG_DIR=" + home, public + signed},
	} {
		g, err := open(t, silent(t), c.login, c.variables).Sign(t.Context(), remote.Need{Name: "az://box/a"})
		if renewed := strings.HasSuffix(c.want, signed); err != nil || renewed != (g.Life > 0) || !strings.HasPrefix(g.URL, c.want) || !renewed && g.URL != c.want {
			t.Errorf("%+v: %+v, %v", c, g, err)
		}
	}
	for variables, fact := range map[string]string{
		"":                              "--login",
		"_ACCOUNT=acct":                 "AZURE_STORAGE_KEY",
		"_ACCOUNT=other HOME=" + home:   "--login",
		"_KEY=" + secret:                "AZURE_STORAGE_ACCOUNT",
		withKey + "!":                   "Base64",
		"_ACCOUNT=" + secret:            "AZURE_STORAGE_ACCOUNT",
		withSAS + "#":                   "SAS",
		"_CONNECTION_STRING=" + secret:  "AZURE_STORAGE_CONNECTION_STRING",
		"AZURE_CLIENT_SECRET=" + secret: "AZURE_TENANT_ID",
		"_SERVICE_ENDPOINT=https://a/?sig=" + secret:         "AZURE_STORAGE_SERVICE_ENDPOINT",
		"_SERVICE_ENDPOINT=http://a _ACCESS_TOKEN=" + secret: "https",
	} {
		if _, err := newService(silent(t), "", environment(variables)); !testfacts.States(err, fact) || strings.Contains(err.Error(), secret) {
			t.Errorf("%s: %v", variables, err)
		}
	}
}

func TestNames(t *testing.T) {
	s := open(t, silent(t), "", withKey)
	for _, key := range []string{"a b+%2F?#&=é日本", "a//b", "/a", "a..b/..c", "a/"} {
		for _, container := range []string{"box", "acct.blob.core.windows.net/box"} {
			g, err := s.Sign(t.Context(), remote.Need{Name: "az://" + container + "/" + key, Write: true})
			u, _ := url.Parse(g.URL)
			if q := u.Query(); err != nil || u.Path != "/box/"+key || q.Get("sp") != "w" || q.Get("sr") != "b" || q.Get("spr") != "https" {
				t.Errorf("%q: %s, %v", key, g.URL, err)
			}
		}
	}
	for _, name := range []string{`box/a\b`, "box/a/../b", "box/./a", "box/a.", "box/a\nb", "box/\xff", "box/" + strings.Repeat("a", 1025),
		"box", "Box/a", "../a", "box?a/b", "other.blob.core.windows.net/box/a", "a@acct.blob.core.windows.net/box/a"} {
		if _, err := s.Sign(t.Context(), remote.Need{Name: "az://" + name}); !testfacts.States(err) {
			t.Errorf("%q: %v", name, err)
		}
	}
}

// Whatever the order of the account and the size of its pages, a listing is whole and sorted by bytes.
func TestListing(t *testing.T) {
	key := rapid.StringMatching(`[a.%+（😀-]{1,2}(/[a.（😀]{1,2}){0,2}`)
	rapid.Check(t, func(r *rapid.T) {
		hierarchical, shallow := rapid.Bool().Draw(r, "hierarchical"), rapid.Bool().Draw(r, "shallow")
		kinds := map[string]string{}
		var want []string
		for _, key := range rapid.SliceOfN(key, 0, 12).Draw(r, "keys") {
			key += "x"
			folder, _, nested := strings.Cut(key, "/")
			kind := "file"
			if nested && shallow {
				key, kind = folder+"/", "prefix"
			} else if nested && hierarchical {
				kinds[folder] = "directory"
			}
			kinds[key], want = kind, append(want, "az://box/in/"+key)
		}
		order := func(key string) []uint16 {
			if hierarchical {
				key = strings.ReplaceAll(key, "/", "\x00")
			}
			return utf16.Encode([]rune(key))
		}
		keys := slices.SortedFunc(maps.Keys(kinds), func(a, b string) int { return slices.Compare(order(a), order(b)) })
		pages := 0
		s := open(t, mock(func(w http.ResponseWriter, request *http.Request) {
			at, _ := strconv.Atoi(strings.Split(request.URL.Query().Get("marker"), "-")[0])
			end := min(len(keys), at+rapid.IntRange(min(pages/8, 1), 3).Draw(r, "page"))
			pages++
			fmt.Fprint(w, `<EnumerationResults ServiceEndpoint="x"><Blobs>`)
			for _, key := range keys[at:end] {
				name, kind := `<Name Encoded="true">`+url.QueryEscape("in/"+key)+"</Name>", ""
				if kinds[key] == "prefix" {
					fmt.Fprintf(w, "<BlobPrefix>%s</BlobPrefix>", name)
					continue
				} else if hierarchical {
					kind = "<ResourceType>" + kinds[key] + "</ResourceType>"
				}
				if kinds[key] == "file" && pages%2 == 0 { // for cutPlain
					name, kind = "<Name>in/"+key+"</Name>", kind+"<Last-Modified>Mon, 02 Jan 2006 15:04:05 GMT</Last-Modified>"
				}
				fmt.Fprintf(w, "<Blob>%s<Properties><Etag>0x1</Etag><Content-Length>3</Content-Length>%s</Properties></Blob>", name, kind)
			}
			fmt.Fprint(w, "</Blobs><NextMarker>")
			if end < len(keys) {
				fmt.Fprintf(w, "%d-%d", end, pages)
			}
			fmt.Fprint(w, "</NextMarker></EnumerationResults>")
		}), "", withKey)
		var got []string
		for info, err := range s.List(t.Context(), "az://box/in/", shallow) {
			if err != nil || (info.Tag == "") != strings.HasSuffix(info.Name, "/") {
				r.Fatal(info, err)
			}
			got = append(got, info.Name)
		}
		slices.Sort(want)
		if !slices.Equal(got, slices.Compact(want)) {
			r.Fatalf("got %q of %q", got, keys)
		}
	})
}

func TestListingYieldsItsFirstPageAtOnce(t *testing.T) {
	body := `<EnumerationResults><Blobs><Blob><Name>a/b</Name><Properties><Etag>1</Etag><Content-Length>0</Content-Length></Properties></Blob></Blobs><NextMarker>m</NextMarker></EnumerationResults>`
	requests := 0
	s := open(t, mock(func(w http.ResponseWriter, _ *http.Request) { requests++; fmt.Fprint(w, body) }), "", withKey)
	var last error
	for info, err := range s.List(t.Context(), "az://box", false) {
		last = err
		if err == nil && (info.Name != "az://box/a/b" || requests != 1) {
			t.Errorf("%s after %d requests", info.Name, requests)
		}
		body = "<html></html>"
	}
	if last == nil {
		t.Error("a web page counts as an empty listing")
	}
}

func TestRefusalsHaveOneLine(t *testing.T) {
	const withToken = "_ACCOUNT=acct _ACCESS_TOKEN=" + secret
	for _, c := range []struct {
		variables  string
		status     int
		code, fact string
	}{
		{withKey, 403, "AuthenticationFailed", "clock"},
		{withKey, 403, "KeyBasedAuthenticationNotPermitted", "--login"},
		{withKey, 404, "ContainerNotFound", "container"},
		{withKey, 412, "LeaseIdMissing", "lease"},
		{withSAS, 403, "AuthorizationPermissionMismatch", "rwdl"},
		{withSAS, 400, "Unheard", "Unheard"},
		{withToken, 403, "AuthorizationPermissionMismatch", "Storage Blob Data Contributor"},
		{"_ACCOUNT=acct _ANON=1", 404, "ResourceNotFound", "credentials"},
	} {
		s := open(t, mock(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Ms-Error-Code", c.code)
			w.WriteHeader(c.status)
		}), "", c.variables)
		const name = "az://box/a"
		for _, err := range []error{s.CheckWrite(t.Context(), name), s.Explain(remote.Need{Name: name, Write: true}, c.status, c.code)} {
			if !testfacts.States(err, name, c.fact) || errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), secret) {
				t.Errorf("%+v: %v", c, err)
			}
		}
	}
}

// Each source of tokens leads to one delegation key, which is renewed before any grant would outlive it.
func TestTokens(t *testing.T) {
	bin := t.TempDir()
	az := func(script string) {
		if err := os.WriteFile(filepath.Join(bin, "az"), []byte("#!/bin/sh\n"+script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	az(`echo '{"accessToken": "granted", "expires_on": 4102444800}'`)
	t.Setenv("PATH", bin)
	t.Setenv("IDENTITY_ENDPOINT", "http://127.0.0.1:1/token")
	t.Setenv("IDENTITY_HEADER", "header")
	const authority = "https://127.0.0.1:1/"
	const principal = "_ACCOUNT=acct AZURE_AUTHORITY_HOST=" + authority + " AZURE_TENANT_ID=tenant AZURE_CLIENT_ID=client AZURE_CLIENT_SECRET="
	keys := 0
	azure := mock(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "openid-configuration"):
			fmt.Fprintf(w, `{"token_endpoint": "%[1]s/token", "authorization_endpoint": "%[1]s/authorize", "issuer": "%[1]s/v2.0"}`, authority+"tenant")
		case strings.HasSuffix(r.URL.Path, "/token") && r.FormValue("client_secret") == "wrong":
			http.Error(w, `{"error": "invalid_client", "error_description": "AADSTS7000215: Invalid client secret provided.\r\nTrace"}`, http.StatusUnauthorized)
		case strings.HasSuffix(r.URL.Path, "/token"):
			fmt.Fprint(w, `{"access_token": "granted", "expires_in": 36000, "token_type": "Bearer"}`)
		case r.URL.Query().Get("comp") == "userdelegationkey" && r.Header.Get("Authorization") == "Bearer granted":
			keys++
			var period struct{ Start, Expiry string }
			xml.NewDecoder(r.Body).Decode(&period)
			fmt.Fprintf(w, "<UserDelegationKey><SignedStart>%s</SignedStart><SignedExpiry>%s</SignedExpiry><Value>%s</Value></UserDelegationKey>", period.Start, period.Expiry, secret)
		default:
			t.Errorf("a request to %s", r.URL)
		}
	})
	need := remote.Need{Name: "az://box/a"}
	for login, variables := range map[string]string{"azure-cli": withKey, "managed-identity": withKey, "": principal + secret} {
		s, now := open(t, azure, login, variables), time.Now()
		s.now, keys = func() time.Time { return now }, 0
		for range 20 {
			g, err := s.Sign(t.Context(), need)
			u, _ := url.Parse(g.URL)
			if q := u.Query(); err != nil || q.Get("ske") < q.Get("se") || q.Get("se") < stamp(now.Add(g.Life)) || q.Get("sp") != "r" {
				t.Fatalf("%s: %s, %v", login, g.URL, err)
			}
			now = now.Add(time.Hour)
		}
		if keys != 2 {
			t.Errorf("%s: %d keys in 20 hours", login, keys)
		}
	}
	az("echo 'ERROR: no account' >&2; echo more >&2; exit 1")
	if _, err := open(t, azure, "azure-cli", withKey).Sign(t.Context(), need); !testfacts.States(err, "az login") {
		t.Error(err)
	}
	if _, err := open(t, azure, "", principal+"wrong").Sign(t.Context(), need); !testfacts.States(err, "AADSTS7000215") {
		t.Error(err)
	}
}

func TestBlockIDs(t *testing.T) {
	upload := newUploadID()
	for _, p := range []storage.Part{begun, {Number: 1, Size: 1}, {Number: limits.Count, Size: limits.Most}} {
		if b := (block{upload, p}); parseBlock(b.id()) != b || len(b.id()) != 48 {
			t.Errorf("%v has the ID %s", b, b.id())
		}
	}
}

func FuzzParsers(f *testing.F) {
	f.Add("AccountName=acct;AccountKey=" + secret)
	f.Add("BlobEndpoint=http://a/b;SharedAccessSignature=sig=a")
	f.Add(block{newUploadID(), begun}.id())
	f.Fuzz(func(t *testing.T, text string) {
		if b := parseBlock(text); b != (block{}) && parseBlock(b.id()) != b {
			t.Errorf("block %v", b)
		}
		s, err := newService(silent(t), "", func(name string) string { return map[string]string{"AZURE_STORAGE_CONNECTION_STRING": text}[name] })
		if err == nil {
			_, err = s.Sign(t.Context(), remote.Need{Name: "az://box/a"})
		}
		if err != nil && !testfacts.States(err) {
			t.Error(err)
		}
	})
}
