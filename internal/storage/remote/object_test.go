package remote

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/web"
	"halorun/internal/storage/web/webtest"
)

// site is a web server with one file, and the Service for it. Its fields say what it lacks.
type site struct {
	Service
	etag                              string // a format for the version, or ""
	noTime, noRanges, noLength, naive bool   // naive ignores conditions
	longest                           int    // range that it sends
	spooled                           bool   // is what should follow

	url     string
	content atomic.Pointer[[]byte]
	version atomic.Int64
	signed  atomic.Int64 // the number of the last signature
	revoked atomic.Int64 // and of the last one that is refused
}

func sites() map[string]*site {
	return map[string]*site{
		"usual":              {etag: `"%d"`},
		"naive":              {etag: `"%d"`, naive: true},
		"short ranges":       {etag: `"%d"`, longest: 30_000},
		"weak ETag":          {etag: `W/"%d"`},
		"bare ETag":          {etag: `%d`},
		"no ETag":            {},
		"no version":         {noTime: true, spooled: true},
		"no ranges":          {etag: `"%d"`, noRanges: true, spooled: true},
		"no ranges, no ETag": {noRanges: true, spooled: true},
		"nothing":            {noRanges: true, noTime: true, noLength: true, spooled: true},
	}
}

func (s *site) Sign(context.Context, Need) (Grant, error) {
	return Grant{URL: fmt.Sprint(s.url, "/?", s.signed.Add(1)), Life: time.Hour}, nil
}

func (s *site) Explain(_ Need, status int, _ string) error {
	if status == http.StatusNotFound {
		return fs.ErrNotExist
	}
	return fmt.Errorf("status %d", status)
}

func (s *site) put(size int) []byte {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{byte(s.version.Add(1))}).Read(b)
	s.content.Store(&b)
	return b
}

func (s *site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	content, modified := s.content.Load(), time.Time{}
	if n, _ := strconv.ParseInt(r.URL.RawQuery, 10, 64); n <= s.revoked.Load() {
		w.WriteHeader(http.StatusForbidden)
		return
	} else if content == nil {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	if s.etag != "" {
		w.Header().Set("Etag", fmt.Sprintf(s.etag, s.version.Load()))
	}
	if !s.noTime {
		modified = time.Unix(1e9+s.version.Load(), 0)
	}
	var from, to int
	if _, err := fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-%d", &from, &to); s.longest > 0 && (err != nil || to-from > s.longest) {
		r.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", from, from+s.longest))
	}
	if s.naive {
		r.Header.Del("If-Match")
	}
	if s.noRanges {
		r.Header.Del("Range")
	}
	if s.noLength {
		w.Write(*content)
		return
	}
	http.ServeContent(w, r, "a.tif", modified, bytes.NewReader(*content))
}

// store returns a new Store that reads from the site.
func (s *site) store() *Store {
	return New(webtest.Client(), func(context.Context, string) (Service, error) { return s, nil })
}

const siteFile = "http://site.test/a.tif"

func TestReadsOnBadDays(t *testing.T) {
	for name, s := range sites() {
		s.url = (&webtest.Server{Handler: s, Seed: 1, Rate: 0.3}).Start(t)
		for _, size := range []int{0, 100_000} {
			want, store, random := s.put(size), s.store(), rand.New(rand.NewPCG(1, uint64(size)))
			got, info, err := store.Get(t.Context(), siteFile, int64(size))
			if err != nil || !bytes.Equal(got, want) || info.Size != int64(size) || info.Tag == "" {
				t.Fatalf("%s, %d: Get: %+v, %v", name, size, info, err)
			}
			if _, _, err := store.Get(t.Context(), siteFile, int64(size)-1); size > 0 && !errors.Is(err, web.ErrTooLarge) {
				t.Errorf("%s, %d: %v", name, size, err)
			}
			if described, err := s.store().Describe(t.Context(), siteFile); described != info || err != nil {
				t.Errorf("%s, %d: Describe: %+v, %v", name, size, described, err)
			}
			opened, err := store.Open(t.Context(), siteFile)
			if err != nil {
				t.Fatalf("%s, %d: %v", name, size, err)
			}
			for _, o := range []storage.Object{opened, s.store().OpenKnown(info)} {
				if stat, _ := o.Stat(t.Context()); stat != info {
					t.Errorf("%s, %d: Stat: %+v", name, size, stat)
				}
				for range 3 {
					at, b := random.IntN(size+2), make([]byte, random.IntN(size+2))
					n, err := o.ReadAt(t.Context(), int64(at), b[:len(b)/3], nil, b[len(b)/3:])
					if !bytes.Equal(b[:n], want[min(at, size):min(at+len(b), size)]) || (err == io.EOF) != (n < len(b)) || err != nil && err != io.EOF {
						t.Fatalf("%s, %d: %d bytes at %d: %d, %v", name, size, len(b), at, n, err)
					}
				}
				o.Close()
			}
		}
	}
}

func TestVersionsAreNeverMixed(t *testing.T) {
	const size = 100_000
	for name, s := range sites() {
		server := &webtest.Server{Handler: s}
		s.url = server.Start(t)
		want, store, b := s.put(size), s.store(), make([]byte, size)
		o, err := store.open(t.Context(), siteFile)
		if err != nil || (store.Spooled(o) != nil) != s.spooled {
			t.Fatalf("%s: %v", name, err)
		}
		info, _ := o.Stat(t.Context())
		for _, change := range []func(){func() { s.put(size) }, func() { s.put(10) }, func() { s.content.Store(nil) }} {
			change()
			if _, err := s.store().OpenKnown(info).ReadAt(t.Context(), 50, b[:10]); !errors.Is(err, storage.ErrChanged) {
				t.Errorf("%s: %v", name, err)
			}
			if _, err := o.ReadAt(t.Context(), 0, b); s.spooled && (err != nil || !bytes.Equal(b, want)) || !s.spooled && !errors.Is(err, storage.ErrChanged) {
				t.Errorf("%s: %v", name, err)
			}
		}
		o.Close()
		requests := len(server.Log())
		if _, err := store.Open(t.Context(), siteFile); s.spooled && (err != nil || len(server.Log()) > requests) || !s.spooled && !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: the second Open: %v", name, err)
		}
	}
}

func TestDescribeSeesPastASpool(t *testing.T) {
	for _, name := range []string{"usual", "no ranges"} {
		s := sites()[name]
		s.url = (&webtest.Server{Handler: s}).Start(t)
		s.put(100_000)
		store := s.store()
		o, err := store.Open(t.Context(), siteFile)
		if err != nil || store.Spool(t.Context(), o, func(storage.File) bool { return true }) != nil {
			t.Fatal(name, err)
		}
		old, _ := o.Stat(t.Context())
		for _, changed := range []bool{false, true} {
			if now, err := store.Describe(t.Context(), siteFile); err != nil || (now != old) != changed {
				t.Errorf("%s: %+v, %v", name, now, err)
			}
			s.put(100_000)
		}
		o.Close()
	}
}

func TestRangesStayWithinTheOrigin(t *testing.T) {
	s := sites()["usual"]
	s.put(1 << 20)
	other := &webtest.Server{Handler: s}
	elsewhere := other.Start(t)
	s.url = (&webtest.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.Header.Get("Range"), "bytes=0-") {
			s.ServeHTTP(w, r)
		} else {
			http.Redirect(w, r, elsewhere+"/?1", http.StatusFound)
		}
	})}).Start(t)
	o, err := s.store().Open(storage.WithinOrigin(t.Context()), siteFile)
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	if _, err := o.ReadAt(t.Context(), 1<<19, make([]byte, 1)); err == nil || len(other.Log()) > 0 {
		t.Errorf("%d requests to another origin: %v", len(other.Log()), err)
	}
}

func TestBrokenBodiesContinue(t *testing.T) {
	s := sites()["usual"]
	server := &webtest.Server{Handler: s, Choose: func(n int, _ *http.Request) webtest.Fault {
		if n < 15 { // more than the attempts without progress
			return webtest.ShortBody
		} else if n == 17 {
			s.put(1 << 18)
		} else if n == 16 {
			return webtest.ShortBody
		}
		return webtest.None
	}}
	s.url = server.Start(t)
	want, store := s.put(1<<18), s.store()
	if got, _, err := store.Get(t.Context(), siteFile, 1<<20); err != nil || !bytes.Equal(got, want) || store.Counts().BytesRead != 1<<18 {
		t.Errorf("%+v, %v", store.Counts(), err)
	}
	if got, _, err := store.Get(t.Context(), siteFile, 1<<20); err != nil && !errors.Is(err, storage.ErrChanged) || err == nil && !bytes.Equal(got, *s.content.Load()) {
		t.Errorf("two versions are mixed: %v", err)
	}
}

func TestRefusedSignatureIsRenewedOnce(t *testing.T) {
	s := sites()["usual"]
	s.url = (&webtest.Server{Handler: s}).Start(t)
	s.put(1 << 18)
	o, err := s.store().open(t.Context(), siteFile)
	if err != nil {
		t.Fatal(err)
	}
	for i, revoked := range []int64{0, 1, 100} {
		s.revoked.Store(revoked)
		if _, err := o.ReadAt(t.Context(), 1<<17, make([]byte, 1)); (err != nil) != (i == 2) || s.signed.Load() != int64(i+1) {
			t.Errorf("%d signatures, %v", s.signed.Load(), err)
		}
	}
}

func FuzzContentRange(f *testing.F) {
	f.Add("bytes 0-9/10")
	f.Add("bytes 5-9223372036854775807/*")
	f.Fuzz(func(t *testing.T, header string) {
		if from, to, size, ok := parseRange(header); ok && (from < 0 || to <= from || size != -1 && size < to) {
			t.Error(from, to, size)
		}
	})
}
