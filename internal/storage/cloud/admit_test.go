package cloud

import (
	"errors"
	"io/fs"
	"net/url"
	"os"
	"strings"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/testutil/testfacts"
)

func newAccess() *Access { return New("", func(string) string { return "" }) }

func TestAdmit(t *testing.T) {
	t.Chdir(t.TempDir())
	os.Mkdir("gs:", 0o700)
	for name, want := range map[string]string{
		"a.png": "", "": "", "-": "", "a:b/c?.png": "", "gs://local/a.png": "", "/vsi.png": "",
		"az://abc": "", "az://$web/a b+%/../ü?.tif": "", "az://abc.blob.core.windows.net/def/a": "", "s3://My_Bucket.1//a#b": "",
		"S3://b/A":                              "s3://b/A",
		"HTTPS://u:K@Host:8/A%20b?sig=K#K ":     "https://host:8/A%20b",
		"http://[::1]?K":                        "http://[::1]/",
		"az://abc/" + strings.Repeat("ü", 1024): "",
	} {
		if want == "" {
			want = name
		}
		a := newAccess()
		for _, name := range []string{name, name, want} {
			if got, err := a.Admit(name); got != want || err != nil {
				t.Errorf("%s: %s, %v", name, got, err)
			}
		}
	}
}

func TestAdmitRefuses(t *testing.T) {
	const key = "0f1e2d"
	for _, name := range []string{
		"az://", "s3:///a", "az://ab/a", "az://Abc/a", "az://a--b/a", "az://abc@def.dfs.core.windows.net/a", "s3://../a", "s3://localhost:9000/b/a",
		"az://abc/a?sv=1&sig=" + key, "az://abc?sig=" + key, "s3://b/a?X-Amz-Signature=" + key, "s3://id:a/" + key + "@b/a",
		"s3://b/" + strings.Repeat("ü", 513), "s3://b/a\nb", "s3://b/\xff", "https://h/a?x\r" + key, "https://", "https://h:99999/a?" + key,
		"https://u:" + key + "/x@h/a", "abfs://c/a", "abfss://c@a.dfs.core.windows.net/a?sig=" + key, "wasbs://c@a/b", "gs://b/a", "s3a://b/a",
		"/vsis3/b/a", "/vsiaz/c/a", "/vsicurl/https://h/a?" + key, "/vsicurl?url=https%3A%2F%2Fh%3Fsig%3D" + key, "file:///a", "ftp://u:" + key + "@h/a",
		"az://" + strings.Repeat("a", 64), "s3://" + strings.Repeat("a", 256), "https://h:0/a", "az:box/a",
		"s3:/b/a", "s3:b/a", "s3://b/a?versionId=1", "https:/h/a?" + key, " https://h/a?" + key, `"s3://b/a"`,
	} {
		shown, err := newAccess().Admit(name)
		if err == nil || strings.Contains(shown+err.Error(), key) || strings.ContainsAny(err.Error(), "\r\n") || len(err.Error()) > 600 {
			t.Errorf("%q: %q, %v", name, shown, err)
		}
	}
	for _, second := range []string{"https://u:1@h/get?id=2", "https://u:2@h/other", "https://h/bare?id=1"} {
		a := newAccess()
		a.Admit("https://u:1@h/get?id=1")
		a.Admit("https://h/bare")
		if name, err := a.Admit(second); err == nil && !strings.Contains(name, "~") {
			t.Errorf("%s is confused with another URL", second)
		}
	}
}

func TestQueriesStayInTheirOrigin(t *testing.T) {
	const wide = "?sr=c&sig=W"
	a := newAccess()
	for _, name := range []string{
		"https://u:p@h/x/a.vrt?A", "https://h/x/b.zarr/?B", "https://h/x/public.tif", "https://blob/c/list.txt" + wide, "https://blob/c/listed.tif",
	} {
		if _, err := a.Admit(name); err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range map[string]string{
		"https://h/x/a.vrt": "https://u:p@h/x/a.vrt?A", "https://h/x/tiles/1.tif": "https://u:p@h/x/tiles/1.tif?A",
		"https://h/x/b.zarr/0/c/0": "https://u:p@h/x/b.zarr/0/c/0?B", "https://h/x/public.tif": "https://u:p@h/x/public.tif",
		"https://h/xy/a.tif": "https://u:p@h/xy/a.tif", "https://blob/c/listed.tif": "https://blob/c/listed.tif" + wide,
		"http://h/x/a.vrt": "", "https://h:8/x/a.vrt": "", "https://h.other/x/a.vrt": "", "https://other/c/a.tif": "",
		"https://other/a b+ü%2F%?#": "https://other/a%20b+%C3%BC%2F%25%3F%23",
	} {
		if want == "" {
			want = name
		}
		if g, err := a.web.Sign(t.Context(), remote.Need{Name: name}); g.URL != want || err != nil {
			t.Errorf("%s: %s, %v", name, g.URL, err)
		}
	}
	n := remote.Need{Name: "https://h/x/a.vrt", Write: true}
	if _, err := a.web.Sign(t.Context(), n); !errors.Is(err, errors.ErrUnsupported) {
		t.Error(err)
	}
	if !errors.Is(a.web.Explain(n, 404, ""), fs.ErrNotExist) || errors.Is(a.web.Explain(n, 403, ""), fs.ErrNotExist) {
		t.Error("only a missing object is an fs.ErrNotExist")
	}
}

func FuzzAdmit(f *testing.F) {
	f.Add("https://u:p@h:1/a b/%?x=y#z")
	f.Add("az://abc.blob.core.windows.net/def/a")
	f.Fuzz(func(t *testing.T, given string) {
		a := newAccess()
		name, err := a.Admit(given)
		if err != nil || !storage.IsWeb(name) {
			return
		}
		g, _ := a.web.Sign(t.Context(), remote.Need{Name: name})
		if _, err := url.Parse(g.URL); err != nil || storage.Public(name) != name {
			t.Errorf("%q: %q, %v", name, g.URL, err)
		}
	})
}

func TestOneNameForABlob(t *testing.T) {
	a := New("anonymous", func(name string) string {
		return map[string]string{"AZURE_STORAGE_ACCOUNT": "mine", "AZURE_STORAGE_SERVICE_ENDPOINT": "http://127.0.0.1:1/mine"}[name]
	})
	const other = "az://other.blob.core.windows.net/abc/in/"
	for name, want := range map[string]string{"az://mine.blob.core.windows.net/abc/in/": "az://abc/in/", other: other} {
		if got, err := a.Admit(name); got != want || err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestRefusedNamesGetTheirOwnRemedy(t *testing.T) {
	for name, fact := range map[string]string{
		"az://abc.blob.core.chinacloudapi.cn/box/a": "AZURE_STORAGE_SERVICE_ENDPOINT",
		"az://Box/a":    "AZURE_STORAGE_ACCOUNT",
		"s3://a.blob.:": "AWS_ENDPOINT_URL",
		` gs://b/a`:     "HMAC",
	} {
		if _, err := newAccess().Admit(name); !testfacts.States(err, fact) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestHasSecret(t *testing.T) {
	for given, want := range map[string]bool{
		"https://h/a?sig=1": true, "https://u:p@h/a": true, "HTTPS://H/a@b": false, "https://h/a#b": false, "S3://b/a?b": false,
	} {
		if admitted, err := newAccess().Admit(given); err != nil || HasSecret(given, admitted) != want {
			t.Errorf("%s: want %t: %v", given, want, err)
		}
	}
}
