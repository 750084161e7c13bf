package azure

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
	"halorun/internal/testutil/testfacts"
)

// configurations returns a folder with folders for AZURE_CONFIG_DIR.
func configurations(t *testing.T) string {
	dir, file := t.TempDir(), func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	if err := os.CopyFS(dir, fstest.MapFS{
		"key/config":      file("[storage]\nservice_endpoint = https://127.0.0.1:1/acct\nkey = " + secret),
		"broken/config":   file("[storage\nkey = " + secret),
		"large/config":    file(strings.Repeat("#", 1<<20+1)),
		"folder/config/a": file(""),
	}); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestWrongLoginsAreRefusedWithoutTheirSecrets(t *testing.T) {
	dir := configurations(t)
	const principal = onLoopback + "AZURE_AUTHORITY_HOST=https://127.0.0.1:1/ AZURE_TENANT_ID=tenant "
	for _, c := range []struct{ variables, fact string }{
		{"_SERVICE_ENDPOINT=ftp://127.0.0.1/acct _KEY=" + secret, "AZURE_STORAGE_SERVICE_ENDPOINT"},
		{"_SERVICE_ENDPOINT=https:///acct _KEY=" + secret, "AZURE_STORAGE_SERVICE_ENDPOINT"},
		{"_SERVICE_ENDPOINT=https://[127.0.0.1/acct _KEY=" + secret, "AZURE_STORAGE_SERVICE_ENDPOINT"},
		{"_SERVICE_ENDPOINT=https://me:" + secret + "@127.0.0.1/acct _KEY=" + secret, "AZURE_STORAGE_SERVICE_ENDPOINT"},
		{onLoopback + "_SAS_TOKEN=" + secret, "SAS"},
		{onLoopback + "_SAS_TOKEN=sig=" + secret + "&a=%", "SAS"},
		{onLoopback + "_SAS_TOKEN=sig=" + secret + "\x01", "SAS"},
		{onLoopback + "_SAS_TOKEN=sig=" + secret + "”", "SAS"},
		{"_SAS_TOKEN=sig=" + secret, "AZURE_STORAGE_ACCOUNT"},
		{"_CONNECTION_STRING=AccountKey=" + secret, "AccountName"},
		{principal + "AZURE_CLIENT_SECRET=" + secret, "AZURE_CLIENT_ID"},
		{principal + "AZURE_FEDERATED_TOKEN_FILE=/token", "AZURE_TENANT_ID"},
		{principal + "AZURE_CLIENT_ID=client AZURE_CLIENT_CERTIFICATE_PATH=$DIR/missing.pem", "missing.pem"},
		{principal + "AZURE_CLIENT_ID=client AZURE_CLIENT_CERTIFICATE_PATH=$DIR/key/config", "key/config"},
		{onLoopback + "AZURE_CONFIG_DIR=$DIR/missing", "--login"},
		{onLoopback + "AZURE_CONFIG_DIR=$DIR/broken", "broken/config"},
		{onLoopback + "AZURE_CONFIG_DIR=$DIR/large", "1 MiB"},
		{onLoopback + "AZURE_CONFIG_DIR=$DIR/folder", "folder/config"},
	} {
		t.Chdir(dir)
		_, err := newService(silent(t), "", environment(strings.ReplaceAll(c.variables, "$DIR/", "")))
		if !testfacts.States(err, c.fact) || strings.Contains(err.Error(), secret) {
			t.Errorf("%s: %v", c.variables, err)
		}
	}
}

func TestTokenOfTheVariablesBeatsTheConfiguredKey(t *testing.T) {
	t.Chdir(configurations(t))
	s := open(t, silent(t), "", "_SAS_TOKEN=sig=own AZURE_CONFIG_DIR=key")
	if g, err := s.Sign(t.Context(), remote.Need{Name: "az://box/a"}); err != nil || g.URL != "https://127.0.0.1:1/acct/box/a?sig=own" {
		t.Errorf("%s, %v", g.URL, err)
	}
}

func TestWhatARefusalMeans(t *testing.T) {
	const (
		anonymous = onLoopback + "_ANON=1"
		sas       = onLoopback + "_SAS_TOKEN=sig=" + secret
		token     = onLoopback + "_ACCESS_TOKEN=" + secret
	)
	for _, c := range []struct {
		variables  string
		status     int
		code, fact string
		kind       error
	}{
		{anonymous, 404, "BlobNotFound", "", fs.ErrNotExist},
		{anonymous, 401, "NoAuthenticationInformation", "credentials", fs.ErrPermission},
		{anonymous, 409, "PublicAccessNotPermitted", "credentials", fs.ErrPermission},
		{loopbackKey, 404, "", "", fs.ErrNotExist},
		{loopbackKey, 404, "PathNotFound", "", fs.ErrNotExist},
		{loopbackKey, 404, "Unheard", "Unheard", nil},
		{loopbackKey, 400, "", "400", nil},
		{loopbackKey, 403, "AuthorizationFailure", "firewall", fs.ErrPermission},
		{sas + "&se=2001-02-03", 403, "AuthenticationFailed", "2001-02-03", fs.ErrPermission},
		{sas, 403, "AuthenticationFailed", "expiry", fs.ErrPermission},
		{token, 401, "InvalidAuthenticationInfo", "tenant", fs.ErrPermission},
		{token, 403, "AuthorizationPermissionMismatch", "Storage Blob Data Reader", fs.ErrPermission},
	} {
		err := open(t, silent(t), "", c.variables).Explain(remote.Need{Name: "az://box/a"}, c.status, c.code)
		isOtherKind := func(kind error) bool { return errors.Is(err, kind) != (kind == c.kind) }
		if !testfacts.States(err, c.fact) || slices.ContainsFunc([]error{fs.ErrNotExist, fs.ErrPermission}, isOtherKind) {
			t.Errorf("%+v: %v", c, err)
		}
	}

	s := open(t, mock(func(w http.ResponseWriter, _ *http.Request) { complain(w, 403, "AuthorizationPermissionMismatch") }), "", token)
	if _, err := s.Sign(t.Context(), remote.Need{Name: "az://box/a"}); !testfacts.States(err, "user delegation key") {
		t.Errorf("without the right to sign: %v", err)
	}
}

func TestUnansweredRequestIsNamedByItsAddress(t *testing.T) {
	client := web.New()
	client.Transport, client.Patience.Attempts = new(refusing), 1
	var last error
	for _, last = range open(t, client, "", onLoopback+"_SAS_TOKEN=sig="+secret).List(t.Context(), "az://box/a", false) {
	}
	if e, ok := errors.AsType[*web.Error](last); !ok || e.Name != "az://box/a" || strings.Contains(last.Error(), secret) {
		t.Error(last)
	}
}

func TestFlawedListings(t *testing.T) {
	blob := func(name, properties string) string {
		return "<Blob><Name>" + name + "</Name><Properties>" + properties + "</Properties></Blob>"
	}
	const tag, size = "<Etag>1</Etag>", "<Content-Length>0</Content-Length>"
	for _, c := range []struct{ entries, marker, want string }{
		{blob("in/a", tag+size) + "<BlobPrefix><Name>in/b/</Name></BlobPrefix>", "", "in/a in/b/"},
		{blob("other", tag+size) + "<BlobPrefix><Name>other/</Name></BlobPrefix>" + blob("in/a", tag+size), "", "in/a"},
		{blob("in/a", tag+size), "again", "in/a error"},
		{blob("in/a", size), "", "error"},
		{blob("in/a", tag), "", "error"},
		{blob("in/a", tag+"<Content-Length>-1</Content-Length>"), "", "error"},
		{"<Blob><Name>in/a</Name></Blob>", "", "error"},
	} {
		pages := 0
		s := open(t, mock(func(w http.ResponseWriter, _ *http.Request) {
			if pages++; pages > 2 {
				c.marker = ""
			}
			fmt.Fprintf(w, "<EnumerationResults><Blobs>%s</Blobs><NextMarker>%s</NextMarker></EnumerationResults>", c.entries, c.marker)
		}), "", loopbackKey)
		var got []string
		for info, err := range s.List(t.Context(), "az://box/in/", strings.Contains(c.entries, "BlobPrefix")) {
			if err != nil {
				info.Name = "error"
			}
			got = append(got, strings.TrimPrefix(info.Name, "az://box/"))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %q", c.entries, got)
		}
		for range s.List(t.Context(), "az://box/in/", true) {
			break // the loop panics if List goes on
		}
	}
}
