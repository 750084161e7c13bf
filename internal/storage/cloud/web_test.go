package cloud

import (
	"errors"
	"io/fs"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"

	"halorun/internal/storage/remote"
	"halorun/internal/testutil/testfacts"
)

func TestURLsThatDifferInTheirQuery(t *testing.T) {
	w, names := newWebService(), make(map[string]string)
	for _, base := range []string{"http://h.test/", "http://h.test/~a.b/get", "http://h.test/a.ome.tif", "http://h.test/a.zarr/"} {
		w.admit(base + "?secret=3") // as the first pass over a list does
		for _, query := range []string{"?secret=1", "?secret=2", "?secret=3", "?secret=2"} {
			name, err := w.admit(base + query)
			if err != nil || strings.Contains(name, "secret") || path.Ext(name) != path.Ext(base) {
				t.Fatalf("%s%s is called %s: %v", base, query, name, err)
			}
			if name == base {
				t.Errorf("the name of %s%s depends on the order", base, query)
			}
			names[name] = base + query
		}
	}
	if len(names) != 12 {
		t.Errorf("names: %q", names)
	}
	for name, url := range names {
		if grant, err := w.Sign(t.Context(), remote.Need{Name: name}); err != nil || grant.URL != url {
			t.Errorf("%s leads to %s, want %s: %v", name, grant.URL, url, err)
		}
	}
}

func TestOnlyAWideSignatureServesOtherFolders(t *testing.T) {
	for query, isWide := range map[string]bool{
		"sr=c&sig=1": true, "sr=d&sig=1": true, "srt=o&sig=1": true, "sr=b&sig=1": false, "sr=c": false,
	} {
		w := newWebService()
		w.admit("http://h.test/x/a?" + query)
		w.admit("http://h.test/z/a?sr=c&sig=later")
		if g, _ := w.Sign(t.Context(), remote.Need{Name: "http://h.test/y/a"}); strings.HasSuffix(g.URL, "?"+query) != isWide {
			t.Errorf("%s: %s", query, g.URL)
		}
	}
}

func TestWhatARefusalOnTheWebMeans(t *testing.T) {
	for _, c := range []struct {
		url    string
		status int
		fact   string
		kind   error
	}{
		{"http://h.test/a", 410, "410", fs.ErrNotExist},
		{"http://h.test/a", 401, "s3://", fs.ErrPermission},
		{"http://h.test/a?sig=hush", 403, "403", fs.ErrPermission},
		{"http://me:hush@h.test/a", 401, "401", fs.ErrPermission},
		{"http://h.test/a?sig=hush&se=2001-02-03", 403, "2001-02-03", fs.ErrPermission},
		{"http://h.test/a?sig=hush&se=2001-02-03", 400, "400", nil},
	} {
		w := newWebService()
		name, _ := w.admit(c.url)
		err := w.Explain(remote.Need{Name: name}, c.status, "")
		isOtherKind := func(kind error) bool { return errors.Is(err, kind) != (kind == c.kind) }
		if !testfacts.States(err, name, c.fact) || slices.ContainsFunc([]error{fs.ErrNotExist, fs.ErrPermission}, isOtherKind) {
			t.Errorf("%+v: %v", c, err)
		}
		if strings.Contains(c.url, "hush") && (strings.Contains(err.Error(), "hush") || strings.Contains(err.Error(), "s3://")) {
			t.Errorf("%+v shows its secret, or the remedy for a URL without one: %v", c, err)
		}
	}
}

// unreachable is a transport that fails the test.
type unreachable struct{ t *testing.T }

func (u unreachable) RoundTrip(r *http.Request) (*http.Response, error) {
	u.t.Fatalf("%s was sent", r.URL)
	return nil, nil
}

// Each service lacks its credentials, so none of them sends a request.
func TestEachSchemeHasItsService(t *testing.T) {
	const loopback = "http://127.0.0.1:1"
	a := New("", func(name string) string {
		return map[string]string{"AWS_ENDPOINT_URL": loopback, "AZURE_STORAGE_SERVICE_ENDPOINT": loopback + "/acct"}[name]
	})
	a.Remote.Client().Transport = unreachable{t}
	for name, fact := range map[string]string{
		"s3://abc/a": "AWS_ACCESS_KEY_ID", "az://abc/a": "AZURE_STORAGE_KEY", loopback + "/a": "az://",
	} {
		if err := a.Remove(t.Context(), name); !testfacts.States(err, fact) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := a.web.Remove(t.Context()); err != nil {
		t.Error(err)
	}
}
