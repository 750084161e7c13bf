package cascade

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/codec/pyramid"
	"halorun/internal/rowbuf"
	"halorun/internal/scratch"
	"halorun/kernels"
)

var errInjected = errors.New("injected")

// guarded is a container that asks before it encodes.
type guarded struct {
	banded
	before func() error
}

func (g guarded) Encode(dst []byte, sizes []uint32, at pyramid.Chunk, rows [][]byte) ([]byte, error) {
	if err := g.before(); err != nil {
		return dst, err
	}
	return g.banded.Encode(dst, sizes, at, rows)
}

func (g guarded) EncodeBand(chunk []byte, height, y int, rows [][]byte) ([]byte, error) {
	if err := g.before(); err != nil {
		return chunk, err
	}
	return g.banded.EncodeBand(chunk, height, y, rows)
}

// example is a small pyramid with its pixels.
type example struct {
	Pyramid
	bandRows int
	occupied kernels.Sparse // may be nil
	planes   [][][]byte
	resumed  bool // the chunks of level 0 exist, so that their rows are only reduced
}

// examples returns a pyramid of each kind.
func examples() map[string]*example {
	of := func(height int, edit func(*example)) *example {
		l := pyramid.Layout{Chunk: pyramid.Size{Width: 4, Height: 8}, Pieces: 2}
		l.Levels = l.Rounding.Levels(pyramid.Size{Width: 12, Height: height}, 4)
		e := &example{Pyramid: Pyramid{Shape: Shape{Layout: l}, Samples: pyramid.Samples{Channels: 1}, Filter: pyramid.Average}}
		e.bandRows = 4 // only some shapes can use bands
		edit(e)
		random := rand.NewChaCha8([32]byte{})
		for range e.Depth(0) {
			plane := rowbuf.New(height, 12)
			for y, row := range plane {
				if e.occupied == nil || e.occupied(kernels.Rows{Lo: y, Hi: y + 1}) != nil {
					random.Read(row[:5])
				}
			}
			e.planes = append(e.planes, plane)
		}
		return e
	}
	return map[string]*example{
		"flat":     of(17, func(e *example) { e.bandRows = 0 }),
		"bands":    of(17, func(*example) {}),
		"disjoint": of(17, func(e *example) { e.Disjoint = true }),
		"sections": of(16, func(e *example) { e.Section, e.Shape.Grain = 8, e.Samples.Grain() }),
		"volume": of(16, func(e *example) {
			e.Thick, e.Depths = 3, slices.Repeat([]int{2}, len(e.Levels))
			e.Depths[0] = 4
		}),
		"empty space": of(24, func(e *example) {
			e.occupied = func(rows kernels.Rows) []kernels.Rows {
				if rows.Lo >= 8 {
					return nil
				}
				return []kernels.Rows{{Hi: 5}}
			}
		}),
	}
}

// plan returns the Planes of the example. before is called whenever something is encoded.
func (e *example) plan(before func() error) *Planes {
	p := e.Pyramid
	container := guarded{banded{plain{e.Shape.Layout}, e.bandRows}, before}
	p.Container = container
	all := One(p)
	if e.Depths != nil {
		all = NewPlanes([]Pyramid{p}, nil, 4, [][]int{{0, 1, 2, 3}})
		all.Folder = container
	}
	if e.occupied != nil {
		all.LeaveEmpty(e.occupied, []byte{0})
	}
	return all
}

// files makes all chunks with one thread, which has so much memory, and returns their files.
func (e *example) files(ctx context.Context, c *Cascade, memory int64) (map[string][]byte, error) {
	defer c.Close()
	c.Follow(c.Missing(e.isDone))
	if err := e.put(ctx, c.NewThread(memory)); err != nil {
		return nil, err
	}
	return e.collect(c)
}

func (e *example) isDone(k Key) bool { return e.resumed && k.Level == 0 }

// put gives all rows to a thread.
func (e *example) put(ctx context.Context, thread *Thread) error {
	height := e.Levels[0].Height
	for z, plane := range e.planes {
		for section := range e.Sections() {
			columns := e.NeedsColumns(e.InSection(section, 0))
			for y, row := range plane {
				if _, err := thread.Put(ctx, z, section*height+y, [][]byte{row[columns.Lo:columns.Hi]}); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// collect returns the files of all chunks that were missing.
func (e *example) collect(c *Cascade) (map[string][]byte, error) {
	files := make(map[string][]byte)
	for b := range c.All() {
		if e.isDone(b.Chunks()) {
			continue
		}
		if err := c.Files(b, func(name string, content []byte) error {
			files[name] = bytes.Clone(content)
			return nil
		}); err != nil {
			return nil, err
		}
	}
	return files, nil
}

func (e *example) isRight(files map[string][]byte) bool {
	whole := e.Pyramid
	whole.Section = 0
	want := wholeLevels(whole, e.planes)
	if e.resumed {
		whole.Levels = whole.Levels[:1]
		for name := range wholeLevels(whole, e.planes) {
			delete(want, name)
		}
	}
	return maps.EqualFunc(files, want, bytes.Equal)
}

func succeed() error { return nil }

// Whichever chunk cannot be encoded, the pyramid fails with that error.
func TestEachFailureOfEncoding(t *testing.T) {
	for name, e := range examples() {
		for failing := 1; ; failing++ {
			calls := 0
			all := e.plan(func() error {
				if calls++; calls == failing {
					return errInjected
				}
				return nil
			})
			files, err := e.files(t.Context(), New(all, 1<<20, nil), 1<<20)
			if calls < failing {
				if err != nil || !e.isRight(files) {
					t.Errorf("%s has other files: %v", name, err)
				}
				break
			}
			if err != errInjected {
				t.Errorf("%s: the failure of call %d became %v", name, failing, err)
			}
		}

		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := e.files(ended, New(e.plan(succeed), 1<<20, nil), 1<<20); err != context.Canceled {
			t.Errorf("%s goes on after its context has ended: %v", name, err)
		}
	}
}

// Whichever scratch file cannot be created, written or read, the pyramid fails or is right.
func TestEachFailureOfAScratchFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "scratch")
	faults := map[string]scratch.Maker{
		"creating": func() (*os.File, error) { return nil, errInjected },
		"writing":  func() (*os.File, error) { return os.OpenFile(name, os.O_CREATE|os.O_RDONLY, 0o600) },
		"reading":  func() (*os.File, error) { return os.OpenFile(name, os.O_CREATE|os.O_WRONLY, 0o600) },
	}
	all := examples()
	for kind, e := range examples() {
		e.resumed, all["resumed "+kind] = true, e
	}
	for kind, e := range all {
		for fault, broken := range faults {
			// These are the bytes for items and for the thread.
			for _, memory := range [][2]int64{{0, 1 << 20}, {100, 1 << 20}, {1 << 20, 0}, {1 << 20, 84}, {1 << 20, 96}, {1 << 20, 300}} {
				for failing := 1; ; failing++ {
					created := 0
					c := New(e.plan(succeed), memory[0], func() (*os.File, error) {
						if created++; created == failing {
							return broken()
						}
						return scratch.InMemory()
					})
					files, err := e.files(t.Context(), c, memory[1])
					if !errors.As(err, new(*scratch.Error)) && (err != nil || !e.isRight(files)) {
						t.Errorf("%s with %v bytes, failure of %s file %d: other files, or %v", kind, memory, fault, failing, err)
					}
					if created < failing {
						break
					}
				}
			}
		}
	}
}

// A chunk row that could not be encoded is not announced, so no checkpoint counts on it.
func TestFailedChunkRowIsNotFresh(t *testing.T) {
	for name, e := range examples() {
		for failing, calls := 1, 1; calls >= failing-1; failing++ {
			calls = 0
			c := New(e.plan(func() error {
				if calls++; calls == failing {
					return errInjected
				}
				return nil
			}), 1<<20, nil)
			c.Follow(c.Missing(nil))
			_ = e.put(t.Context(), c.NewThread(1<<20)) // TestEachFailureOfEncoding checks the error
			for _, b := range c.Fresh() {
				if !slices.Contains(c.Keys(), b.Chunks()) {
					t.Errorf("%s: after the failure of call %d, %v is fresh but missing", name, failing, b)
				}
			}
			c.Close()
		}
	}
}

// A smaller level may be the first to need the scratch file of a sheet. If only the first attempt
// to create it fails, later rows find room, but the pyramid must not go on without the lost ones.
func TestLateFailureOfASheet(t *testing.T) {
	for name, e := range examples() {
		for last, calls := 1, 1; calls >= last-1; last++ {
			for _, memory := range []int{0, 6, 12, 18, 24, 30, 36, 42} {
				var thread *Thread
				failed := false
				calls = 0
				c := New(e.plan(func() error {
					if calls++; calls == last {
						thread.sheet.budget = memory // from the next chunk row on
					}
					return nil
				}), 1<<20, func() (*os.File, error) {
					if failed {
						return scratch.InMemory()
					}
					failed = true
					return nil, errInjected
				})
				c.Follow(c.Missing(nil))
				thread = c.NewThread(1 << 20)
				if err := e.put(t.Context(), thread); errors.Is(err, errInjected) != failed {
					t.Errorf("%s with %d bytes after call %d: %v", name, memory, last, err)
				}
				c.Close()
			}
		}
	}
}

// The keys of a checkpoint are checked with Has, so it must accept exactly those of the pyramid.
func TestHasOnlyItsOwnItems(t *testing.T) {
	for name, e := range examples() {
		all, want := e.plan(succeed), make(map[Key]bool)
		for plane := range all.Count() {
			want[TableOf(plane)] = true
		}
		for b := range all.All() {
			for _, k := range append(all.Of(0).Fragments(b), b.Chunks()) {
				want[k] = !all.IsEmpty(b)
			}
		}
		for plane := -1; plane <= all.Count(); plane++ {
			for level := -1; level <= len(e.Levels); level++ {
				for row := -1; row < 5; row++ {
					for from := segment; from < e.count(min(max(level, 1), len(e.Levels))-1); from++ {
						if k := (Key{ChunkRow{plane, level, row}, from}); all.Has(k) != want[k] {
							t.Errorf("%s has %v: %v", name, k, !want[k])
						}
					}
				}
			}
		}
	}
}

// The planes of a slab must bring the same rows, in their order.
func TestRowsOutOfTurn(t *testing.T) {
	e := examples()["volume"]
	type rows struct{ plane, lo, hi int }
	for name, turn := range map[string][]rows{
		"a plane is skipped":   {{0, 0, 8}, {2, 0, 8}},
		"other rows":           {{0, 0, 16}, {1, 8, 16}},
		"more rows":            {{0, 0, 8}, {1, 0, 9}},
		"a plane lacks a part": {{0, 0, 8}, {1, 0, 7}, {2, 0, 8}},
	} {
		c := New(e.plan(succeed), 1<<20, nil)
		c.Follow(c.Missing(nil))
		thread := c.NewThread(1 << 20)
		for i, r := range turn {
			if _, err := thread.Put(t.Context(), r.plane, r.lo, e.planes[r.plane][r.lo:r.hi]); (err != nil) != (i == len(turn)-1) {
				t.Errorf("%s: %+v: %v", name, r, err)
			}
		}
	}
}

// Rows of another section do not continue the latest ones, even if they have the next number.
func TestSectionsInTurns(t *testing.T) {
	e := examples()["sections"]
	c := New(e.plan(succeed), 1<<20, nil)
	c.Follow(c.Missing(nil))
	thread := c.NewThread(1 << 20)
	for row := range 2 {
		b := e.InSection(row, row)
		columns := e.NeedsColumns(b)
		for y := 8 * row; y < 8*(row+1); y++ {
			if _, err := thread.Put(t.Context(), 0, 16*row+y, [][]byte{e.planes[0][y][columns.Lo:columns.Hi]}); err != nil {
				t.Fatal(err)
			}
		}
		if fresh := c.Fresh(); !slices.Equal(fresh, []ChunkRow{b}) {
			t.Errorf("%v were made instead of %v", fresh, b)
		}
	}
}

// described is a container whose chunks say all that it was told.
type described struct {
	plain
	name string
}

func (d described) Encode(dst []byte, sizes []uint32, at pyramid.Chunk, rows [][]byte) ([]byte, error) {
	if !d.layout.Distinct {
		at = pyramid.Chunk{Level: at.Level}
	}
	return fmt.Append(dst, d.name, at, len(rows), rows[0]), nil
}

// A constant chunk comes from the cache only if encoding it would give the same bytes.
func TestConstantChunksAreNotMixed(t *testing.T) {
	var cache constants
	for _, name := range []string{"a", "b", "distinct"} {
		e := examples()["volume"]
		e.Levels[0], e.Depths[1], e.Distinct = pyramid.Size{Width: 10, Height: 20}, 3, name == "distinct"
		p := &Pyramid{described{plain{e.Shape.Layout}, name}, e.Shape, e.Samples, e.Filter}
		for _, at := range []pyramid.Chunk{{}, {Column: 1}, {Column: 2}, {Row: 2}, {Slab: 1}, {Level: 1}} {
			for pixel := range byte(2) {
				row := bytes.Repeat([]byte{pixel}, p.Columns(at.Level, at.Column).Len())
				rows := p.Slab(at.Level, at.Slab).Len() * p.Rows(at.Level, at.Row).Len()
				want, _ := p.Encode(nil, nil, at, slices.Repeat([][]byte{row}, rows))
				if got, err := cache.encode(p, at, []byte{pixel}); err != nil || !bytes.Equal(got.bytes, want) {
					t.Errorf("%s, %v; want %s", got.bytes, err, want)
				}
			}
		}
	}
}

func TestWideEmptySpace(t *testing.T) {
	const side, across = 512, 6 // a page has four chunks
	l := pyramid.Layout{Chunk: pyramid.Size{Width: side, Height: side}, Pieces: 2}
	l.Levels = []pyramid.Size{{Width: across * side, Height: side}}
	failure := errInjected
	container := guarded{banded{plain{l}, 0}, func() error { return failure }}
	all := One(Pyramid{container, Shape{Layout: l}, pyramid.Samples{Channels: 1}, pyramid.Nearest})
	all.LeaveEmpty(func(kernels.Rows) []kernels.Rows { return nil }, []byte{7})
	c := New(all, 0, nil)
	if err := c.Bytes(ChunkRow{}, func([]byte) error { return nil }); err != errInjected {
		t.Errorf("a failure of encoding became %v", err)
	}

	failure = nil
	var sizes []int
	err := c.Bytes(ChunkRow{}, func(page []byte) error {
		sizes = append(sizes, bytes.Count(page, []byte{7}))
		return nil
	})
	if err != nil || !slices.Equal(sizes, []int{pageBytes, across*side*side - pageBytes}) {
		t.Errorf("pages of %v bytes, %v", sizes, err)
	}
	if err := c.Bytes(ChunkRow{}, func([]byte) error { return io.ErrShortWrite }); err != io.ErrShortWrite {
		t.Errorf("a failure of writing became %v", err)
	}
}

// An item appears whole or not at all, and stays until it is saved.
func TestFailuresOfItems(t *testing.T) {
	noScratch := func() (*os.File, error) { return nil, errInjected }
	all := examples()["flat"].plan(succeed)
	all.Segments = []int{0, 1}
	c, k := New(all, 10, noScratch), ChunkRow{}.Chunks()
	writing := func(n int, then error) func(io.Writer) error {
		return func(w io.Writer) error {
			for range 2 {
				if _, err := w.Write(make([]byte, n)); err != nil {
					return err
				}
			}
			return then
		}
	}
	for name, fill := range map[string]func(io.Writer) error{
		"the writer": writing(1, errInjected), "the last page": writing(10, nil), "the first page": writing(1<<17, nil),
	} {
		if err := c.Fill(k, fill); !errors.Is(err, errInjected) || c.Keys() != nil {
			t.Errorf("after the failure of %s: %v, %v", name, c.Keys(), err)
		}
	}
	if err := c.Files(k.ChunkRow, nil); err != ErrGone {
		t.Errorf("the files of a missing item: %v", err)
	}
	if err := c.Bytes(k.ChunkRow, nil); err != ErrGone {
		t.Errorf("the bytes of a missing item: %v", err)
	}

	if err := c.Fill(k, writing(1, nil)); err != nil {
		t.Fatal(err)
	}
	if err := c.Files(k.ChunkRow, nil); err == nil {
		t.Error("an item without its table has files")
	}
	if err := c.KeepSegment(kernels.Rows{Hi: 1}, make([]byte, 99)); !errors.Is(err, errInjected) || !slices.Equal(c.Keys(), []Key{k}) {
		t.Errorf("after the failure of a segment: %v, %v", c.Keys(), err)
	}
	writes := 0
	refuse := func(Key, Pages) (Saved, error) {
		writes++
		return nil, errInjected
	}
	for _, save := range []func(func(Key, Pages) (Saved, error)) error{c.Save, c.SaveChunks, c.Save} {
		if err := save(refuse); err != errInjected {
			t.Errorf("the failure of write %d became %v", writes, err)
		}
	}
}

// listing is a file whose header is empty.
type listing struct{ plain }

func (listing) Header([][]uint32) ([]byte, error) { return nil, nil }

func TestFrameNeedsAllSizes(t *testing.T) {
	p := examples()["flat"].Pyramid
	p.Container = listing{}
	all := One(p)
	for missing := range all.All() {
		if _, err := all.Frame(func(b ChunkRow) ([]uint32, error) {
			if b == missing {
				return nil, ErrGone
			}
			return nil, nil
		}); err != ErrGone {
			t.Errorf("without %v: %v", missing, err)
		}
	}
}

// A stack may have flat planes beside its volumes.
func TestFlatPlaneBesideAVolume(t *testing.T) {
	forms := []Pyramid{examples()["volume"].Pyramid, examples()["flat"].Pyramid}
	all := NewPlanes(forms, []int{0, 0, 0, 0, 1}, 5, [][]int{{0, 1, 2, 3}})
	if slab, b := all.Slab(4), all.ChunkRowOf(4, 0, 1); !slices.Equal(slab, []int{4}) || b != (ChunkRow{4, 0, 1}) {
		t.Errorf("it has the slab %v, and the chunk row %v", slab, b)
	}
}
