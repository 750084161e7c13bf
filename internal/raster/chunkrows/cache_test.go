package chunkrows

import (
	"cmp"
	"errors"
	"fmt"
	"image"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sync/errgroup"
	"pgregory.net/rapid"

	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/kernels"
)

func pixel(x, y int) byte { return byte(x + 29*y) }

// TestLaws checks the laws of the package, for readers at any distance from each other.
func TestLaws(t *testing.T) {
	dir := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		draw := func(least, most int) int { return rapid.IntRange(least, most).Draw(t, "n") }
		// Large pixels give few of them several slabs and pieces.
		src := Source{PixelBytes: 1 << (3 * draw(2, 5)), Columns: Span{draw(0, 5), draw(6, 24)}}
		if draw(0, 3) > 0 {
			src.Grid = Grid{Width: draw(1, 9), Height: draw(1, 12)}
			src.Left, src.Top = draw(0, src.Width-1), draw(0, src.Height-1)
		}
		chunk := func(x, y int) [2]int {
			return [2]int{(x + src.Left) / max(1, src.Width), (y + src.Top) / max(1, src.Height)}
		}
		readers, needed := make([][]Span, draw(1, 3)), make(map[int]bool)
		for i := range readers {
			for y := draw(0, 9); y < 20; y += draw(0, 14) {
				rows := Span{y, y + draw(1, 6)}
				for readers[i] = append(readers[i], rows); y < rows.Hi; y++ {
					needed[chunk(0, y)[1]] = true
				}
			}
		}
		// Sparse readers need one column of each row, and only its chunk may be decoded.
		slope, sparse := draw(0, 3), src.Any() && draw(0, 1) == 1
		column := func(y int) int { return y * slope % (src.Columns.Hi - src.Columns.Lo) }
		isSpared := func(b [2]int) bool {
			for y := range 60 {
				if chunk(src.Columns.Lo+column(y), y) == b {
					return false
				}
			}
			return sparse
		}
		var mu sync.Mutex
		decoded, calls, next := make(map[[2]int]int), 0, 0
		src.Read = func(left, top int, dst [][]byte) error {
			mu.Lock()
			defer mu.Unlock()
			calls++
			for y, row := range dst {
				for x := range len(row) / src.PixelBytes {
					b := chunk(left+x, top+y)
					if cmp.Or(decoded[b], calls) != calls || !needed[b[1]] || isSpared(b) || !src.Any() && top < next {
						return fmt.Errorf("block %v is decoded again, out of order or without need", b)
					}
					decoded[b], row[x*src.PixelBytes] = calls, pixel(left+x, top+y)
				}
			}
			next = top + len(dst)
			return nil
		}
		c := New(src, slices.Concat(readers...), int64(draw(0, 4))*src.ChunkRowBytes(), func() (*os.File, error) {
			f, err := os.CreateTemp(dir, "")
			if err == nil {
				err = os.Remove(f.Name())
			}
			return f, err
		})
		defer c.Close(os.ErrClosed)
		if sparse {
			c.Only(func(rows kernels.Rows) (all []kernels.Rows) {
				for y := rows.Lo; y < rows.Hi; y++ {
					all = append(all, kernels.Rows{Lo: column(y), Hi: column(y) + 1})
				}
				return kernels.Merged(all)
			})
		}
		budget, step := c.budget, draw(1, 3)
		var g errgroup.Group
		if !src.Any() {
			g.Go(c.Ahead())
		}
		for _, wanted := range readers {
			g.Go(func() error {
				read, all := c.Reader(wanted), slices.Collect(slices.Chunk(make([]byte, 6*c.rowBytes), c.rowBytes))
				for _, rows := range wanted {
					rows.Lo = min(rows.Lo+step-1, rows.Hi-1) // some are left out
					dst := all[:rows.Hi-rows.Lo]
					if err := read(rows.Lo, dst); err != nil {
						return err
					}
					for y, row := range dst {
						for x := range len(row) / src.PixelBytes {
							if row[x*src.PixelBytes] != pixel(src.Columns.Lo+x, rows.Lo+y) && (!sparse || x == column(rows.Lo+y)) {
								return fmt.Errorf("row %d is wrong", rows.Lo+y)
							}
						}
					}
				}
				return nil
			})
		}
		if err := g.Wait(); err != nil {
			t.Fatal(err)
		}
		if c.budget < 0 || len(c.free)+c.budget != budget || slices.ContainsFunc(c.chunkRows, func(b chunkRow) bool { return b.spilled }) {
			t.Errorf("%d of %d slabs were allocated, %d were freed, or a band is still in the file", budget-c.budget, budget, len(c.free))
		}
		if c.Take(readers[0][0].Lo, [][]byte{nil}) == nil {
			t.Error("a row was given more often than planned")
		}
	})
}

// Readers that wait for rows get the decoder's error, or the reason for closing.
func TestWaitingEnds(t *testing.T) {
	bad := errors.New("bad")
	src := Source{PixelBytes: 1, Columns: Span{0, 9}, Read: func(int, int, [][]byte) error { return bad }}
	for _, closes := range []bool{false, true} {
		c := New(src, []Span{{0, 1}}, 0, nil)
		decode := c.Ahead()
		if closes {
			go c.Close(bad)
		} else {
			go decode()
		}
		if err := c.Take(0, [][]byte{make([]byte, 9)}); err != bad {
			t.Error(err)
		}
	}
}

// A chunk row that stays in the scratch file for one row does not keep the space of the others.
func TestSpaceOfHalo(t *testing.T) {
	const side = 2048
	src := Source{Grid: Grid{Width: side, Height: side}, PixelBytes: 1, Columns: Span{0, 2 * side}}
	src.Read = func(_, top int, dst [][]byte) error {
		for y, row := range dst {
			row[0] = pixel(0, top+y)
		}
		return nil
	}
	file, err := scratch.InMemory()
	c := New(src, []Span{{0, 2 * side}, {1, 2}}, 0, func() (*os.File, error) { return file, err })
	defer c.Close(os.ErrClosed)
	row := [][]byte{make([]byte, 2*side)}
	for y := 0; y <= side && err == nil; y++ {
		err = c.Take(y, row)
	}
	var st syscall.Stat_t
	if err = errors.Join(err, syscall.Fstat(int(file.Fd()), &st), c.Take(1, row)); err != nil || row[0][0] != pixel(0, 1) || st.Blocks*512 > src.ChunkRowBytes()*3/2 {
		t.Errorf("%d bytes for bands of %d; %v", st.Blocks*512, src.ChunkRowBytes(), err)
	}
}

// The chunks of a neighbour's halo are requested together, although no reader is near them.
func TestHaloIsPrefetched(t *testing.T) {
	var prefetched, read image.Rectangle
	src := Source{Grid: Grid{Width: 16, Height: 16}, PixelBytes: 1, Columns: Span{0, 64}, Gap: 1}
	src.Prefetch = func(area image.Rectangle, _ *storage.Prefetch) { prefetched = prefetched.Union(area) }
	src.Read = func(x, y int, dst [][]byte) error {
		read = read.Union(image.Rect(x, y, x+len(dst[0]), y+len(dst)))
		return nil
	}
	c := New(src, []Span{{0, 160}}, 1<<20, nil)
	if err := c.Take(143, [][]byte{make([]byte, 64), make([]byte, 64)}); err != nil {
		t.Fatal(err)
	}
	if read.Empty() || prefetched != read {
		t.Errorf("prefetched %v, read %v", prefetched, read)
	}
}
