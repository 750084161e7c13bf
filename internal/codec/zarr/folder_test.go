package zarr

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"iter"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"halorun/internal/samples"
)

// errStore stands for a failure of a disk or a server.
var errStore = errors.New("the store has failed")

// folder is a store in memory. Its test fails if a file stays open.
type folder struct {
	files      map[string][]byte
	openErrors map[string]error
	readErrors map[string]error

	mu     sync.Mutex
	opened []string // also the missing files
	open   int
}

func newFolder(t *testing.T) *folder {
	f := &folder{files: map[string][]byte{}, openErrors: map[string]error{}, readErrors: map[string]error{}}
	t.Cleanup(func() {
		if f.open != 0 {
			t.Errorf("%d files were not closed", f.open)
		}
	})
	return f
}

// put adds a file of JSON. The fields of later objects replace those of earlier ones.
func (f *folder) put(name string, objects ...jsonObject) {
	all := jsonObject{}
	for _, o := range objects {
		maps.Copy(all, o)
	}

	text, err := json.Marshal(all)
	if err != nil {
		panic(err)
	}
	f.files[name] = text
}

// change replaces some fields in a file of JSON.
func (f *folder) change(name string, fields jsonObject) {
	var old jsonObject
	if err := json.Unmarshal(f.files[name], &old); err != nil {
		panic(err)
	}
	f.put(name, old, fields)
}

// putGroup adds a group of Zarr 3.
func (f *folder) putGroup(name string, attributes jsonObject) {
	f.put(path.Join(name, "zarr.json"), jsonObject{"zarr_format": 3, "node_type": "group", "attributes": attributes})
}

// putArray adds the metadata of an array of Zarr 3, by default one chunk of bytes.
func (f *folder) putArray(name string, shape []int, fields ...jsonObject) {
	usual := jsonObject{
		"zarr_format": 3, "node_type": "array", "shape": shape, "data_type": "uint8", "fill_value": 0, "codecs": []any{"bytes"},
		"chunk_grid": regular(shape...), "chunk_key_encoding": "default",
	}
	f.put(path.Join(name, "zarr.json"), append([]jsonObject{usual}, fields...)...)
}

// putArray2 is putArray for Zarr 2.
func (f *folder) putArray2(name string, shape []int, fields ...jsonObject) {
	usual := jsonObject{"zarr_format": 2, "shape": shape, "chunks": shape, "dtype": "|u1", "fill_value": 0, "order": "C"}
	f.put(path.Join(name, ".zarray"), append([]jsonObject{usual}, fields...)...)
}

func regular(chunk ...int) jsonObject { return named("regular", jsonObject{"chunk_shape": chunk}) }

// raw lets a test state a value as the text of JSON.
func raw(text string) json.RawMessage { return json.RawMessage(text) }

func section(content []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content)))
}

type failingReader struct{ err error }

func (r failingReader) ReadAt([]byte, int64) (int, error) { return 0, r.err }

type closer func()

func (c closer) Close() error {
	c()
	return nil
}

func (f *folder) openFile(name string) (File, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.opened = append(f.opened, name)
	if err := f.openErrors[name]; err != nil {
		return File{}, err
	}
	content, err := f.read(name)
	if err != nil {
		return File{}, err
	}

	f.open++
	file := File{SectionReader: section(content), Closer: closer(func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.open--
	})}
	if err := f.readErrors[name]; err != nil {
		file.SectionReader = io.NewSectionReader(failingReader{err}, 0, file.Size())
	}
	return file, nil
}

func (f *folder) read(name string) ([]byte, error) {
	content, ok := f.files[name]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return content, nil
}

// store returns the Zarr in a subfolder, or in the whole folder for "".
func (f *folder) store(root string) Store {
	s := Store{Open: func(name string) (File, error) { return f.openFile(path.Join(root, name)) }}
	s.List = func(below string) iter.Seq2[string, error] {
		prefix := strings.TrimPrefix(path.Join("/", root, below)+"/", "/")
		return func(yield func(string, error) bool) {
			for _, name := range slices.Sorted(maps.Keys(f.files)) {
				if rest, ok := strings.CutPrefix(name, strings.TrimPrefix(prefix, "/")); ok && !yield(rest, nil) {
					return
				}
			}
		}
	}

	for _, name := range slices.Backward(RootFiles) {
		if content, ok := f.files[path.Join(root, name)]; ok {
			s.Root, s.Name = section(content), path.Join(root, name)
		}
	}
	return s
}

// distant returns a store whose files each take a request.
func distant(s Store) Store {
	s.Remote = &Remote{Version: new(int), Expect: func(string) {}}
	return s
}

func failingList(err error) Lister {
	return func(string) iter.Seq2[string, error] {
		return func(yield func(string, error) bool) { yield("", err) }
	}
}

func first(t *testing.T, s Store) *Image {
	t.Helper()
	m, err := s.First()
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// deliver makes a plane give the stored values of some bands, from 1, or of all.
func deliver(t *testing.T, p *Plane, cacheBytes int, bands ...int) *Plane {
	t.Helper()
	m := p.image
	l := samples.Plain(m.Bands, 8*m.Size)
	l.Type, l.Big, l.Planar = m.Type, m.Big, !p.Interleaved

	step, err := samples.New(l, samples.Options{Bands: bands, Policy: samples.Policy{Depth: samples.StoredValue}})
	if err != nil {
		t.Fatal(err)
	}
	p.Deliver(step, cacheBytes)
	return p
}

// readBox returns the pixels of a box for each page of a plane.
func readBox(p *Plane, x, y, width, height int) (pages [][]byte, err error) {
	var dst [][][]byte
	rowBytes := width * p.step.PixelBytes()
	for range p.offsets {
		page := make([]byte, height*rowBytes)
		pages = append(pages, page)
		dst = append(dst, slices.Collect(slices.Chunk(page, rowBytes)))
	}
	return pages, p.ReadAreas(x, y, dst)
}

func readPage(t *testing.T, m *Image, level, page int) ([]byte, error) {
	t.Helper()
	p := deliver(t, m.Plane(level, page), 0)
	pages, err := readBox(p, 0, 0, p.Width, p.Height)
	return pages[0], err
}
