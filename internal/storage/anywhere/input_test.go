package anywhere_test

import (
	"errors"
	"io/fs"
	"net/http"
	"path"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/storagetest"
)

func TestLoadedObjectIsLikeAnOpenedOne(t *testing.T) {
	server, content := remotetest.New(t, remotetest.S3), []byte("0123456789abcdef")
	s := anywhere.Store{Remote: server.Launcher()}
	for _, name := range []string{t.TempDir() + "/a", server.Address("a")} {
		if _, err := s.Load(t.Context(), name, 99); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s is missing: %v", name, err)
		}
		must(t, s.Save(t.Context(), name, content, storage.SaveOptions{}))
		for _, most := range []int64{15, 16} {
			o, err := s.Load(t.Context(), name, most)
			must(t, err)
			storagetest.Ranges(t, o, content)
			must(t, o.Close())
		}
	}
}

func TestOpenInputFindsTheRootOfAZarr(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	s, inside := anywhere.Store{Remote: server.Launcher()}, func(string) storage.Shape { return storage.RootInside }
	for _, folder := range []string{t.TempDir(), server.Address("a.zarr")} {
		must(t, s.Save(t.Context(), folder+"/.zarray", []byte("{}"), storage.SaveOptions{}))
		f, err := s.OpenInput(t.Context(), folder, inside)
		must(t, err)
		if info, err := f.Stat(); err != nil || info.Name != folder+"/.zarray" {
			t.Errorf("%s: %+v, %v", folder, info, err)
		}
		if _, ok := f.Object.(storage.Linker); !ok {
			t.Errorf("%s: its links cannot be followed", folder)
		}
		must(t, f.Close())
	}

	server.Set(server.Address("b.zarr"), []byte("an object with the name of the folder"))
	server.Wrap(func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if path.Ext(r.URL.Path) != ".zarr" {
				w.WriteHeader(http.StatusBadRequest)
				return
			}
			h.ServeHTTP(w, r)
		})
	})
	if _, err := s.OpenInput(t.Context(), server.Address("b.zarr"), inside); err == nil {
		t.Error("a Zarr whose root is unknown was opened")
	}
}

// A server uses the zero Store.
func TestZeroStoreOpensNoAddress(t *testing.T) {
	t.Chdir(t.TempDir())
	var s anywhere.Store
	const name = "s3://bucket/a"
	if _, err := s.Load(t.Context(), name, 9); !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
	if has, err := s.HasKeys(t.Context(), name); has || !errors.Is(err, errors.ErrUnsupported) {
		t.Error(has, err)
	}
	if s.AbortUploads(t.Context(), []string{name}, nil) == nil {
		t.Error("an upload counts as aborted")
	}
	must(t, s.Remove(t.Context()), s.AbortUploads(t.Context(), []string{"path"}, nil))
}

func TestAdmitNeverReturnsASecret(t *testing.T) {
	const url = "https://me:word@host.test/a?sig=1"
	launcher := remotetest.New(t, remotetest.S3).Launcher()
	for _, s := range []anywhere.Store{{}, {Remote: launcher}} {
		if got, err := s.Admit(url); got != "https://host.test/a" || err != nil {
			t.Errorf("%q, %v", got, err)
		}
	}
	launcher.Admit = func(string) (string, error) { return "admitted", nil }
	for name, want := range map[string]string{url: "admitted", "/a": "/a"} {
		if got, err := (anywhere.Store{Remote: launcher}).Admit(name); got != want || err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}
