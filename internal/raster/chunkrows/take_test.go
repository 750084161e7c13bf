package chunkrows

import (
	"errors"
	"image"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/rowbuf"
	"halorun/internal/scratch"
	"halorun/internal/shared"
	"halorun/internal/storage"
)

// tiled returns a source of one column of chunks, each of which is a chunk row of a Cache. It
// records the first row of each read.
func tiled(width, height int, reads *[]int) Source {
	src := Source{Grid: Grid{Width: width, Height: height}, PixelBytes: 1, Columns: Span{0, width}, Gap: 1}
	src.Read = func(_, top int, dst [][]byte) error {
		*reads = append(*reads, top)
		for y, row := range dst {
			row[width-1] = pixel(1, top+y)
		}
		return nil
	}
	return src
}

func hasRows(dst [][]byte, top int) bool {
	for y, row := range dst {
		if row[len(row)-1] != pixel(1, top+y) {
			return false
		}
	}
	return true
}

func TestRowsThatWereNotPlanned(t *testing.T) {
	for _, y := range []int{3, 9, 20} {
		src := tiled(4, 4, new([]int))
		src.Prefetch = func(image.Rectangle, *storage.Prefetch) {}
		if err := New(src, []Span{{4, 8}, {12, 16}}, 1<<20, nil).Take(y, rowbuf.New(1, 4)); err == nil {
			t.Errorf("row %d was given", y)
		}
	}
}

// The first chunk row takes all memory, so the second needs the scratch file.
func TestFailingScratchFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "scratch")
	for fault, flag := range map[string]int{"creating": 0, "writing": os.O_CREATE | os.O_RDONLY, "reading": os.O_CREATE | os.O_WRONLY} {
		os.Remove(name)
		c := New(tiled(4, 4, new([]int)), []Span{{0, 8}}, 0, func() (*os.File, error) { return os.OpenFile(name, flag, 0o600) })
		row := rowbuf.New(1, 4)
		if err := c.Take(0, row); err != nil {
			t.Fatal(err)
		}
		if err := c.Take(4, row); !errors.As(err, new(*scratch.Error)) {
			t.Errorf("the failure of %s became %v", fault, err)
		}
		c.Close(os.ErrClosed)
	}
}

// A chunk row is decoded into shared memory of its reader only if nobody else wants a part of it.
func TestSharedMemoryOfAReader(t *testing.T) {
	const width, height = shared.Least / 4, 4
	memory := shared.Get(width * height)
	defer shared.Put(memory)
	whole := Span{0, height}
	for name, takes := range map[string][]Span{
		"once": {whole}, "twice": {whole, whole}, "in halves": {{0, 2}, {2, 4}}, "after a row": {{1, 2}, whole},
	} {
		var reads []int
		src := tiled(width, height, &reads)
		src.Shared = true
		c := New(src, takes, 1<<20, nil)
		for _, rows := range takes {
			clear(memory)
			dst := rowbuf.In(memory, rows.Hi-rows.Lo, width)
			if err := c.Ranger(nil)(rows.Lo, dst); err != nil || !hasRows(dst, rows.Lo) {
				t.Errorf("%s: the rows %v are wrong: %v", name, rows, err)
			}
		}
		isKept, isShared := c.blocks != nil, shared.Joined([][]byte{memory}) != nil
		if len(reads) != 1 || isShared && isKept != (name != "once") {
			t.Errorf("%s: %d reads; kept: %v", name, len(reads), isKept)
		}
		c.Close(os.ErrClosed)
	}
}

// A reader requests each of its chunks once, but none that it skips or that only others want.
func TestReaderRequestsItsOwnChunks(t *testing.T) {
	var reads, requests []int
	src := tiled(4, 4, &reads)
	src.Prefetch = func(area image.Rectangle, _ *storage.Prefetch) { requests = append(requests, area.Min.Y) }
	own := []Span{{0, 8}, {12, 20}, {24, 28}}
	c := New(src, append(own[:3:3], Span{8, 12}, Span{20, 24}), 1<<20, nil)
	defer c.Close(os.ErrClosed)
	read := c.Reader(own)
	for _, y := range []int{4, 12, 16, 24} {
		dst := rowbuf.New(4, 4)
		if err := read(y, dst); err != nil || !hasRows(dst, y) {
			t.Fatalf("the rows from %d on are wrong: %v", y, err)
		}
	}
	if want := []int{4, 12, 16, 24}; !slices.Equal(requests, want) || !slices.Equal(reads, want) {
		t.Errorf("requests at %v, reads at %v", requests, reads)
	}
}

// The memory of a closed Cache may belong to another one, so nothing is decoded into it.
func TestClosingDuringARequest(t *testing.T) {
	var reads []int
	var c *Cache
	src := tiled(4, 4, &reads)
	src.Prefetch = func(image.Rectangle, *storage.Prefetch) { c.Close(os.ErrClosed) }
	c = New(src, []Span{{0, 8}}, 1<<20, nil)
	if err := c.Take(0, rowbuf.New(8, 4)); err != os.ErrClosed || reads != nil || c.blocks != nil {
		t.Errorf("reads at %v, %v", reads, err)
	}
}

// A Cache passes on its memory only when nothing decodes into it, and keeps its first error.
func TestClosingDuringDecoding(t *testing.T) {
	var c *Cache
	src := tiled(4, 4, nil)
	src.Read = func(int, int, [][]byte) error {
		c.Close(os.ErrClosed)
		if c.blocks == nil {
			t.Error("the memory was passed on while it was in use")
		}
		return os.ErrInvalid
	}
	c = New(src, []Span{{0, 4}}, 1<<20, nil)
	if err := c.Take(0, rowbuf.New(4, 4)); err != os.ErrClosed || c.blocks != nil {
		t.Errorf("%d blocks are left after %v", len(c.blocks), err)
	}
}
