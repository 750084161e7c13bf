package storage_test

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/storagetest"
	"halorun/internal/testutil/testfacts"
)

// shelf is a store whose objects contain their own names. It notes what it is asked.
type shelf struct {
	mu                   sync.Mutex
	openError, readError error
	opened, admitted     []string
	closed               int
}

func (s *shelf) Open(_ context.Context, name string) (storage.Object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.opened = append(s.opened, name)
	if s.openError != nil {
		return nil, s.openError
	}
	return &book{s, name, s.readError}, nil
}

func (s *shelf) Admit(name string) (string, error) {
	if strings.Contains(name, "refused") {
		return "", fs.ErrInvalid
	}
	s.admitted = append(s.admitted, name)
	return name, nil
}

func (s *shelf) FilesOf(image string) ([]string, int64) { return []string{image + ".dat"}, 7 }

// root returns an object of the shelf whose links can be followed.
func (s *shelf) root(name string) storage.Object {
	return storage.Linked(&book{shelf: s, name: name}, s, name)
}

type book struct {
	shelf *shelf
	name  string
	err   error
}

func (b *book) Stat(context.Context) (storage.Info, error) { return storage.Info{Name: b.name}, nil }

func (b *book) ReadAt(_ context.Context, _ int64, bufs ...[]byte) (int, error) {
	return copy(bufs[0], b.name), b.err
}

func (b *book) Close() error {
	b.shelf.mu.Lock()
	defer b.shelf.mu.Unlock()
	b.shelf.closed++
	return nil
}

// readLink opens, reads and closes a linked object.
func readLink(t *testing.T, from storage.Object, link string) (string, error) {
	o, err := from.(storage.Linker).Link(t.Context(), link)
	if err != nil {
		return "", err
	}
	defer o.Close()
	b := make([]byte, 99)
	n, err := o.ReadAt(t.Context(), 0, b)
	return string(b[:n]), err
}

// A parser may ignore that it cannot read a file, and would then describe another image.
func TestRootAnswersForTheDisksOfItsFiles(t *testing.T) {
	for what, c := range map[string]struct {
		root                       string
		openError, readError, want error
	}{
		"opening fails":  {root: "/data/a.vrt", openError: syscall.EIO, want: syscall.EIO},
		"reading fails":  {root: "/data/a.vrt", readError: syscall.EIO, want: syscall.EIO},
		"a missing file": {root: "/data/a.vrt", openError: syscall.ENOENT},
		"not on a disk":  {root: "s3://b/a.vrt", openError: syscall.EIO},
	} {
		s := new(shelf)
		root := s.root(c.root)
		sibling, err := root.(storage.Linker).Link(t.Context(), "good.tif")
		must(t, err)

		s.openError, s.readError = c.openError, c.readError
		if _, err := readLink(t, sibling, "bad.tif"); err == nil {
			t.Errorf("%s: the link was read", what)
		}
		if err := storage.Failure(root); !errors.Is(err, c.want) || (err != nil && !testfacts.States(err, "bad.tif")) {
			t.Errorf("%s: the root has the failure %v", what, err)
		}
		if err := storage.Failure(sibling); err != nil {
			t.Errorf("%s: another file has the failure %v", what, err)
		}
		must(t, errors.Join(sibling.Close(), root.Close()))
	}
}

func TestLinksToAddressesAreOpenedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(shelf)
		root := s.root("s3://b/a.vrt")
		var own storage.Prefetch
		root.(storage.Linker).Expect(t.Context(), storage.Expected{Name: "a.vrt"}, &own)
		for _, c := range []struct {
			link            string
			openError, want error
			requests        int // so far
		}{
			{link: "a.vrt"},
			{link: "x.tif", requests: 1},
			{link: "./x.tif", requests: 1},
			{link: "gone.tif", openError: fs.ErrNotExist, want: fs.ErrNotExist, requests: 2},
			{link: "gone.tif", want: fs.ErrNotExist, requests: 2},
			{link: "y.tif", openError: syscall.ECONNRESET, want: syscall.ECONNRESET, requests: 3},
			{link: "y.tif", requests: 4},
			{link: "s3://other/x.tif", want: storage.ErrForeign, requests: 4},
			{link: "/etc/x.tif", want: storage.ErrForeign, requests: 4},
		} {
			s.openError = c.openError
			got, err := readLink(t, root, c.link)
			if !errors.Is(err, c.want) || (err == nil && got != "s3://b/"+strings.TrimPrefix(c.link, "./")) {
				t.Errorf("%+v: %q, %v", c, got, err)
			}
			synctest.Wait()
			if len(s.opened) != c.requests || s.closed > 0 {
				t.Errorf("%+v: %q were opened, and %d closed", c, s.opened, s.closed)
			}
		}

		held, err := root.(storage.Linker).Link(t.Context(), "x.tif")
		must(t, errors.Join(err, root.Close()))
		if s.closed != 2 {
			t.Errorf("%d objects were closed, want all but the one that is held", s.closed)
		}
		root.(storage.Linker).Expect(t.Context(), storage.Expected{Name: "z.tif"}, nil)
		if _, err := readLink(t, root, "z.tif"); !errors.Is(err, fs.ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
		must(t, held.Close())
		synctest.Wait()
		if s.closed != 3 || len(s.opened) != 4 {
			t.Errorf("at the end, %q were opened, and %d closed", s.opened, s.closed)
		}
	})
}

func TestSecretsOfALinkGoToTheAdmitter(t *testing.T) {
	s := new(shelf)
	root := s.root("https://host.test/a.vrt")
	defer root.Close()
	const link = "https://me:word@HOST.test/X.tif?sig=1"
	if got, err := readLink(t, root, link); got != "https://host.test/X.tif" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
	if _, err := readLink(t, root, "https://host.test/refused.tif"); !errors.Is(err, fs.ErrInvalid) {
		t.Errorf("a refused URL: %v", err)
	}
	if _, err := readLink(t, root, "relative.tif"); err != nil || !slices.Equal(s.admitted, []string{link}) {
		t.Errorf("%q were admitted: %v", s.admitted, err)
	}
}

func TestOnlyFilesFromTheWebConfineTheirLinks(t *testing.T) {
	for _, root := range roots {
		if got := storage.IsWithinOrigin(storage.Following(t.Context(), root)); got != strings.HasPrefix(root, "https:") {
			t.Errorf("%s: %t", root, got)
		}
	}
}

func TestLinksIn(t *testing.T) {
	files := new(storagetest.Memory)
	for _, name := range []string{"s3://b/a/0/0/1", "s3://b/a/0/2", "s3://b/a/01/3"} {
		storagetest.Put(t, files, name, nil)
	}
	linked := func(s storage.Opener, name string) storage.Object { return storage.Linked(new(book), s, name) }
	for what, c := range map[string]struct {
		from   storage.Object
		folder string
		want   []string
		err    error
	}{
		"a folder":       {from: linked(files, "s3://b/a/zarr.json"), folder: "0", want: []string{"0/1", "2"}},
		"another bucket": {from: linked(files, "s3://c/zarr.json"), folder: "s3://b/a", err: storage.ErrForeign},
		"the web":        {from: linked(files, "https://host.test/zarr.json"), folder: "0", err: errors.ErrUnsupported},
		"no listings":    {from: linked(new(shelf), "s3://b/a/zarr.json"), folder: "0", err: errors.ErrUnsupported},
		"an upload":      {from: new(book), folder: "0", err: errors.ErrUnsupported},
	} {
		var got []string
		var last error
		for name, err := range storage.LinksIn(t.Context(), c.from, c.folder, func(string, bool) bool { return true }) {
			if last = err; err == nil {
				got = append(got, name)
			}
		}
		if !slices.Equal(got, c.want) || !errors.Is(last, c.err) {
			t.Errorf("%s: %q, %v", what, got, last)
		}
	}
}

func TestFilesOfAsksTheStore(t *testing.T) {
	names, bytes := storage.FilesOf(storage.Lend(new(shelf).root("/a")), "/a")
	if !slices.Equal(names, []string{"/a.dat"}) || bytes != 7 {
		t.Errorf("%q, %d bytes", names, bytes)
	}
	for _, o := range []storage.Object{new(book), storage.Linked(new(book), new(absent), "/a")} {
		if names, bytes := storage.FilesOf(o, "/a"); names != nil || bytes != 0 {
			t.Errorf("without a Bundler: %q, %d bytes", names, bytes)
		}
	}
}

func TestAbsoluteUsesTheFolderOfTheJob(t *testing.T) {
	t.Chdir("/")
	inJob := storage.LinkedIn("/job", new(book), nil, "a.vrt")
	for _, c := range []struct {
		from       storage.Object
		name, want string
	}{
		{inJob, "x.tif", "/job/x.tif"},
		{inJob, "/x.tif", "/x.tif"},
		{new(book), "/x.tif", "/x.tif"},
		{new(book), "x.tif", "/x.tif"},
	} {
		if got, err := storage.Absolute(c.from, c.name); storage.Clean(got) != c.want || err != nil {
			t.Errorf("%s: %q, %v; want %s", c.name, got, err, c.want)
		}
	}
}

// loader is a shelf that loads whole objects of 100,000 bytes in a second.
type loader struct{ shelf }

func (l *loader) Load(ctx context.Context, name string, _ int64) (storage.Object, error) {
	time.Sleep(time.Second) // on the clock of synctest
	o, err := l.Open(ctx, name)
	return sized{o}, err
}

type sized struct{ storage.Object }

func (sized) Stat(context.Context) (storage.Info, error) { return storage.Info{Size: 100_000}, nil }

func TestLoadedChunksAreCountedAndFreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(loader)
		root := storage.Linked(&book{shelf: &s.shelf}, s, "s3://b/zarr.json")
		defer root.Close()
		var v storage.Prefetch
		expect := func(name string) (bytes int64) {
			before := v.Bytes()
			root.(storage.Linker).Expect(t.Context(), storage.Expected{Name: name, Most: 1e6, Raw: 400_000}, &v)
			return v.Bytes() - before
		}
		raw, again, foreign := expect("0"), expect("0"), expect("s3://other/0")
		if raw != 400_000 || again > 10_000 || foreign > 0 || !v.Late() {
			t.Errorf("a chunk counts for %d bytes, again for %d, and a foreign one for %d; late: %t", raw, again, foreign, v.Late())
		}
		if _, err := readLink(t, root, "0"); err != nil || len(s.opened) != 1 || s.closed > 0 {
			t.Errorf("%q were opened, and %d closed: %v", s.opened, s.closed, err)
		}
		if bytes := expect("1"); bytes != 100_000 {
			t.Errorf("the next chunk counts for %d bytes, and not for as many as the first had", bytes)
		}

		synctest.Wait()
		v.End()                 // the second chunk is on its way
		time.Sleep(time.Minute) // on synctest's clock
		synctest.Wait()
		if s.closed != 2 {
			t.Errorf("%d of 2 chunks were closed", s.closed)
		}
	})
}

func TestLoadOpensUnlessItCanLoad(t *testing.T) {
	for _, c := range []struct {
		store storage.Opener
		most  int64
	}{{new(loader), 0}, {new(shelf), 9}} {
		if o, err := storage.Load(t.Context(), c.store, "a", c.most); err != nil || o.(*book).name != "a" {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

type mappable struct{ storage.Object }

func (mappable) Map() ([]byte, error) { return nil, nil }

func TestLinkedObjectIsAMapperOnlyIfItWas(t *testing.T) {
	for o, want := range map[storage.Object]bool{mappable{}: true, new(book): false} {
		if _, ok := storage.Linked(o, nil, "a").(storage.Mapper); ok != want {
			t.Errorf("%T: %t", o, ok)
		}
	}
}
