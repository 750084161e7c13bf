package links

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/head"
	"halorun/internal/storage/head/headtest"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
)

const (
	array         = `{"zarr_format": 2, "shape": [8, 800], "chunks": [4, 4], "dtype": "|u1", "compressor": null, "fill_value": 0, "order": "C", "filters": null}`
	rows, columns = 2, 200
)

var then = time.Unix(1e9, 0)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t testing.TB, path string, content []byte, at time.Time) {
	t.Helper()
	must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, content, 0o666), os.Chtimes(path, at, at)))
}

// newZarr writes the same files at each call. Some chunks are missing, and one is large.
func newZarr(t testing.TB, columns int) (dir string, chunks map[string][]byte) {
	dir, chunks = t.TempDir()+"/", make(map[string][]byte)
	write(t, dir+".zarray", []byte(array), then)
	random := rand.NewChaCha8([32]byte{})
	for i := range rows * columns {
		name, b := fmt.Sprintf("%d/%d", i/columns, i%columns), make([]byte, i%50)
		if i == 1 {
			b = make([]byte, 3<<19)
		}
		random.Read(b)
		if i%7 != 6 {
			write(t, dir+name, b, then)
			chunks[name] = b
		}
	}
	return dir, chunks
}

func survey(t testing.TB, root string) *Set {
	t.Helper()
	s, err := Survey(t.Context(), local.Store{}, root)
	if s == nil {
		t.Fatal("no references: ", err)
	}
	return s
}

// headOf serves the files of an image on this host. It keeps none of them.
func headOf(t *testing.T, s *Set) Head {
	client, _ := headtest.Serve(t, s.Offer(local.Store{}))
	return Head{Store: head.Dial(client), Fail: func(err error) { t.Error(err) }}
}

// otherHost has the folder own under the name of the head's folder. Its files are of another machine.
type otherHost struct {
	local.Store
	head, own string
}

func (h otherHost) Open(ctx context.Context, name string) (storage.Object, error) {
	o, err := h.Store.Open(ctx, h.own+strings.TrimPrefix(name, h.head))
	return otherMachine{o}, err
}

type otherMachine struct{ storage.Object }

func (o otherMachine) Stat(ctx context.Context) (storage.Info, error) {
	info, err := o.Object.Stat(ctx)
	info.Boot = "another"
	return info, err
}

func TestChangesAreNoticed(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(dir string){
		"0/2":     func(dir string) { write(t, dir+"0/2", []byte("ab"), then.Add(1)) },
		"longer":  func(dir string) { write(t, dir+"0/2", []byte("abc"), then) },
		"older":   func(dir string) { write(t, dir+"0/2", []byte("ab"), then.Add(-1)) },
		"added":   func(dir string) { write(t, dir+"1/2", nil, then) },
		"removed": func(dir string) { must(t, os.Remove(dir+"1/0")) },
		"renamed": func(dir string) { must(t, os.Rename(dir+"1/1", dir+"1/2")) },
		"linked":  func(dir string) { must(t, os.Symlink("1", dir+"2")) },
	} {
		dir, _ := newZarr(t, 4)
		s := survey(t, dir+".zarray")
		for _, other := range []string{"job.log", ".DS_Store", ".halorun-draft/0"} {
			write(t, dir+other, nil, time.Now())
		}
		must(t, s.Check(t.Context(), local.Store{}))
		change(dir)
		want := ErrChanged
		if name == "removed" {
			want = storage.ErrUnseen
		}
		if err := s.Check(t.Context(), local.Store{}); !errors.Is(err, want) || name == "0/2" && !testfacts.States(err, name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestCopiesAreNotHere(t *testing.T) {
	t.Parallel()
	dir, _ := newZarr(t, 4)
	copied, _ := newZarr(t, 4)
	must(t, os.Symlink("..", dir+"0/9")) // a loop
	s, other := survey(t, dir+".zarray"), survey(t, copied+".zarray")
	if !s.IsHere(t.Context(), local.Store{}) {
		t.Error("the head's own files do not count")
	}
	must(t, os.Remove(dir+"0/9"))
	if s = survey(t, s.Root); s.Sum != other.Sum {
		t.Error("a copy has another Sum")
	}
	other.Exact = s.Exact
	if other.IsHere(t.Context(), local.Store{}) {
		t.Error("a copy counts as the original")
	}
}

func readAll(ctx context.Context, root storage.File, name string) ([]byte, error) {
	o, err := root.Object.(storage.Linker).Link(ctx, name)
	if err != nil {
		return nil, err
	}
	defer o.Close()
	return io.ReadAll(io.NewSectionReader(storage.File{Context: ctx, Object: o}, 0, 1<<40))
}

// counted counts the requests that open files.
type counted struct {
	head.Conn
	questions int
}

func (c *counted) Send(ctx context.Context, bufs ...[]byte) error {
	if bytes.Contains(bytes.Join(bufs, nil), []byte(`"Files"`)) {
		c.questions++
	}
	return c.Conn.Send(ctx, bufs...)
}

// Whatever a host has under their names, it reads the head's files, with few questions. Good copies are not sent.
func TestFetchGivesTheHeadsFiles(t *testing.T) {
	t.Parallel()
	dir, chunks := newZarr(t, columns)
	s := survey(t, dir+".zarray")
	copies, _ := newZarr(t, columns)
	write(t, copies+"0/2", []byte("ab"), then)  // differs only in content
	write(t, copies+"0/6", []byte("old"), then) // the head lacks it
	must(t, os.Remove(copies+"0/3"))
	for _, own := range []string{"/nowhere/", copies} {
		client, server := headtest.Serve(t, s.Offer(local.Store{}))
		opens := &counted{Conn: client}
		root, err := s.Fetch(t.Context(), otherHost{head: dir, own: own}, Head{Store: head.Dial(opens), Budget: 64 << 10, Fail: func(err error) { t.Error(err) }})
		must(t, err)
		for i := range rows * columns {
			name := fmt.Sprintf("%d/%d", i/columns, i%columns)
			got, err := readAll(t.Context(), root, name)
			if want, exists := chunks[name]; !bytes.Equal(got, want) || exists && err != nil || !exists && !errors.Is(err, fs.ErrNotExist) {
				t.Fatalf("with %s: chunk %s has %d bytes, want %d; %v", own, name, len(got), len(want), err)
			}
		}
		questions, sent := opens.questions, server.Bytes.Load()
		if questions > rows*columns/20 || own == copies && sent > 128<<10 {
			t.Errorf("with %s: %d questions, and %d bytes in answers", own, questions, sent)
		}
	}
}

// A name outside the image is an error, but not that of a missing file, which would stand for the fill value.
func TestOnlyTheImagesFiles(t *testing.T) {
	t.Parallel()
	dir, _ := newZarr(t, 1)
	write(t, dir+"../7", []byte("private"), then)
	write(t, dir+"notes.txt", []byte("private"), then)
	s := survey(t, dir+".zarray")
	here, err := s.Open(t.Context(), local.Store{})
	must(t, err)
	defer here.Close()
	far, err := s.Fetch(t.Context(), otherHost{own: "/nowhere"}, headOf(t, s))
	must(t, err)
	for _, root := range []storage.File{here, far} {
		for _, name := range []string{"../7", "0/../../7", filepath.Clean(dir + "../7"), "notes.txt", ""} {
			if b, err := readAll(t.Context(), root, name); err == nil || errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%q: %q, %v", name, b, err)
			}
		}
	}
	must(t, os.RemoveAll(dir))
	for _, root := range []storage.File{here, far} {
		if _, err := readAll(t.Context(), root, "0/0"); err == nil || errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the chunks of a Zarr that has vanished: %v", err)
		}
	}
}

func TestRightOf(t *testing.T) {
	for name, want := range map[string]string{
		"a_1.zarr/0/c/3/9": "a_1.zarr/0/c/3/10", "0.2.7": "0.2.8", "a_files/12/9_4.jpeg": "a_files/12/10_4.jpeg", "0/zarr.json": "", "a_b": "", "": "", "a_/": "",
	} {
		if got := rightOf(name); got != want {
			t.Errorf("%q: %q, want %q", name, got, want)
		}
	}
}

func FuzzNames(f *testing.F) {
	dir, _ := newZarr(f, 1)
	s := survey(f, dir+".zarray")
	f.Add("0/0")
	f.Add("0/../../9_4.jpeg")
	f.Fuzz(func(t *testing.T, name string) {
		rightOf(name)
		if o, err := s.Offer(local.Store{}).Open(t.Context(), dir+name); err == nil {
			o.Close()
			if !strings.HasPrefix(filepath.Clean(dir+name), dir) {
				t.Errorf("%q is offered", name)
			}
		}
	})
}

// closedFolder cannot list the folder 1/77. Modes of files would not stop a test that runs as root.
type closedFolder struct{ local.Store }

func (closedFolder) Find(_ context.Context, folder string, _ func(string, bool) bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		yield(storage.Info{}, &fs.PathError{Op: "open", Path: folder + "1/77", Err: fs.ErrPermission})
	}
}

func TestAnUnreadableFolderOfChunksIsNamed(t *testing.T) {
	dir, _ := newZarr(t, 1)
	_, err := Survey(t.Context(), closedFolder{}, dir+".zarray")
	err = &raster.InputError{Name: "cells.zarr", Err: err}
	if !errors.Is(err, fs.ErrPermission) || !testfacts.States(err, "1/77") {
		t.Errorf("got %v", err)
	}
}
