package remote_test

import (
	"bytes"
	"errors"
	"io/fs"
	"net/http"
	"path"
	"testing"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/remote/remotetest"
)

func TestKeptHeadersServeOnlyTheirVersion(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		launcher := s.launcher()
		contents := map[string]byte{}
		for i, c := range []struct {
			key      string
			replace  bool
			requests int
		}{{"a", true, 3}, {"a", false, 1}, {"b", true, 3}, {"a", true, 3}} {
			if c.replace {
				contents[c.key] = byte(i)
				s.Set(s.Address(c.key), bytes.Repeat([]byte{byte(i)}, 400_000))
			}
			before := s.Counts().Gets
			o, err := launcher.Open(t.Context(), s.Address(c.key))
			succeed(t, err)
			for _, at := range []int64{250_000, 350_000} {
				b := []byte{99}
				if _, err := o.ReadAt(t.Context(), at, b); err != nil || b[0] != contents[c.key] {
					t.Errorf("%+v: %v, %v", c, b, err)
				}
			}
			succeed(t, o.Close())
			if s.Counts().Gets-before != c.requests {
				t.Errorf("%+v: %d requests", c, s.Counts().Gets-before)
			}
		}
	})
}

func TestOldGrantIsRenewedBeforeItIsRefused(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		s.Set(s.Address("a"), make([]byte, 300_000))
		o, err := s.launcher().Open(t.Context(), s.Address("a"))
		succeed(t, err)
		defer o.Close()
		time.Sleep(s.Life * 2 / 3) // on the clock of synctest
		if _, err := o.ReadAt(t.Context(), 250_000, []byte{0}); err != nil || s.Counts().Signs != 2 {
			t.Errorf("%+v, %v", s.Counts(), err)
		}
	})
}

func TestRootOfAZarr(t *testing.T) {
	const zarr, page, denied, failing = "{}", "<html>", "denied", "failing"
	for what, c := range map[string]struct {
		name  string
		shape storage.Shape
		files objects
		want  string // follows the name
		fails bool
	}{
		"the first of two":       {name: "s3://b/a", files: objects{".zarray": zarr, ".zattrs": zarr}, want: "/.zarray"},
		"none":                   {name: "s3://b/a", shape: storage.RootInside},
		"a file":                 {name: "s3://b/a", shape: storage.OwnRoot, files: objects{"zarr.json": zarr}},
		"a root itself":          {name: "s3://b/a/.zattrs", files: objects{"zarr.json": zarr}},
		"a page for any path":    {name: "https://b/a", files: objects{"zarr.json": page, ".zarray": " " + zarr}, want: "/.zarray"},
		"hidden missing files":   {name: "https://b/a", files: objects{"zarr.json": denied, ".zarray": zarr}, want: "/.zarray"},
		"the first is unknown":   {name: "s3://b/a/", files: objects{".zarray": failing, ".zattrs": zarr}, fails: true},
		"a Zarr is denied":       {name: "s3://b/a", shape: storage.RootInside, files: objects{"zarr.json": denied}, fails: true},
		"a Zarr has no answer":   {name: "s3://b/a", shape: storage.RootInside, files: objects{"zarr.json": failing}, fails: true},
		"perhaps a file":         {name: "s3://b/a", files: objects{"zarr.json": failing}},
		"a folder is denied":     {name: "s3://b/a/", files: objects{"zarr.json": denied}},
		"a folder has no answer": {name: "s3://b/a/", files: objects{"zarr.json": failing}, fails: true},
	} {
		inScene(t, remotetest.S3, func(t *testing.T, s *scene) {
			for file, content := range c.files {
				s.Set(storage.Join(c.name, file), []byte(content))
			}
			s.intercept = func(w http.ResponseWriter, r *http.Request) bool {
				status := map[string]int{denied: http.StatusForbidden, failing: http.StatusTeapot}[c.files[path.Base(r.URL.Path)]]
				return status != 0 && refuse(w, status, "")
			}
			launcher, shape := s.launcher(), func(string) storage.Shape { return c.shape }
			if root, err := launcher.Root(t.Context(), c.name, shape); (err != nil) != c.fails || root != c.name+c.want {
				t.Errorf("%s: %s, %v", what, root, err)
			}
			if c.want == "" {
				return
			}

			before := s.Counts().Gets
			if root, err := launcher.Root(t.Context(), c.name, shape); err != nil || root != c.name+c.want || s.Counts().Gets > before {
				t.Errorf("%s, again: %s, %v", what, root, err)
			}
			if root, _ := launcher.Root(t.Context(), "s3://b/other", shape); root != "s3://b/other" {
				t.Errorf("%s: another name has the root %s", what, root)
			}
		})
	}
}

func TestIsMissingOnlyIfThatIsCertain(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		for n := int64(1); ; n++ {
			s.stepsLeft.Store(n)
			missing := s.launcher().IsMissing(t.Context(), s.Address("a"))
			if undisturbed := s.stepsLeft.Load() > 0; missing != undisturbed {
				t.Fatalf("step %d: missing is %t", n, missing)
			} else if undisturbed {
				return
			}
		}
	})
}

func TestListingsStopOnRequestAndSkipFolders(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		s.setAll(objects{"a//x": "1", "a/b/": "a folder with content", "a/c": "1"})
		for range s.launcher().List(t.Context(), s.Address("a")) {
			break // the loop panics if List goes on
		}
		for info, err := range s.launcher().Find(t.Context(), s.Address("a/b/"), func(string, bool) bool { return true }) {
			t.Errorf("found %+v, %v", info, err)
		}
	})
}

func TestEncodedObjectIsRefused(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		s.setAll(objects{"a": "compressed"})
		s.intercept = func(w http.ResponseWriter, _ *http.Request) bool {
			w.Header().Set("Content-Encoding", "gzip")
			return false
		}
		failWith(t, errors.ErrUnsupported, errorOf(s.launcher().Open(t.Context(), s.Address("a"))))
	})
}

func TestSpoolServesOnlyItsVersion(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		ctx, launcher, name := t.Context(), s.launcher(), s.Address("a")
		needed := func(storage.File) bool { return true }
		open := func() storage.Object {
			s.Set(name, make([]byte, 70_000))
			o, err := launcher.Open(ctx, name)
			succeed(t, err)
			t.Cleanup(func() { o.Close() })
			return o
		}
		former, present := open(), open()
		failWith(t, storage.ErrChanged, launcher.Spool(ctx, former, needed))
		succeed(t, launcher.Spool(ctx, present, needed))
		if launcher.Spooled(present) == nil || launcher.Spooled(former) != nil {
			t.Error("want a spool for the present version alone")
		}

		launcher = s.launcher()
		launcher.UseScratch(t.TempDir() + "/missing")
		failWith(t, fs.ErrNotExist, launcher.Spool(ctx, open(), needed))
	})
}
