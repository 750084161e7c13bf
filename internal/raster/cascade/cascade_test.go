package cascade

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/codec/pyramid"
	"halorun/internal/rowbuf"
	"halorun/internal/scratch"
)

// plain is a folder whose files have the pixels of the chunks.
type plain struct{ layout pyramid.Layout }

func (p plain) Layout() pyramid.Layout                           { return p.layout }
func (plain) Name(b pyramid.Chunk, piece int) string             { return fmt.Sprint(b, piece) }
func (plain) Metadata(pyramid.ReadFile) ([]pyramid.Entry, error) { return nil, nil }

func (plain) Encode(dst []byte, sizes []uint32, _ pyramid.Chunk, rows [][]byte) ([]byte, error) {
	sizes[0], sizes[1] = 0, uint32(len(rows)*len(rows[0]))
	return append(dst, slices.Concat(rows...)...), nil
}

// banded is plain with the content in the first piece, band by band.
type banded struct {
	plain
	rows int
}

func (b banded) BandRows() int                        { return b.rows }
func (banded) Name(b pyramid.Chunk, piece int) string { return fmt.Sprint(b, 1-piece) }

func (b banded) Encode(dst []byte, sizes []uint32, at pyramid.Chunk, rows [][]byte) ([]byte, error) {
	defer slices.Reverse(sizes)
	return b.plain.Encode(dst, sizes, at, rows)
}

func (b banded) EncodeBand(chunk []byte, height, y int, rows [][]byte) ([]byte, error) {
	if len(chunk) != y*len(rows[0]) || len(rows) != min(b.rows, height-y) {
		return nil, fmt.Errorf("%d rows at row %d of %d, after %d bytes", len(rows), y, height, len(chunk))
	}
	return append(chunk, slices.Concat(rows...)...), nil
}

// wholeLevels returns the files of a pyramid whose levels are made one after the other.
func wholeLevels(p Pyramid, planes [][][]byte) map[string][]byte {
	files := make(map[string][]byte)
	for level, size := range p.Levels {
		if level > 0 {
			above, reducer := planes, p.ReducerOf(p.Samples, p.Filter, level-1, pyramid.Span{Hi: p.Levels[level].Width})
			planes = make([][][]byte, p.Depth(level))
			for z := range planes {
				planes[z] = rowbuf.New(size.Height, p.rowBytes(level))
				for y, row := range planes[z] {
					deep, down := p.SourcePlanes(level, one(z)), p.Rounding.Sources(one(y), len(above[0]))
					var src [][]byte
					for _, plane := range above[deep.Lo:deep.Hi] {
						src = append(src, plane[down.Lo:down.Hi]...)
					}
					reducer.RowOfPlane(row, z, y, src)
				}
			}
		}
		for z, rows := range planes {
			for y := range p.ChunkRows(level) {
				for x := range p.Across(level) {
					name := plain{}.Name(pyramid.Chunk{Level: level, Slab: p.SlabOf(z), Row: y, Column: x}, 1)
					down, across := p.Rows(level, y), p.Columns(level, x)
					for _, row := range rows[down.Lo:down.Hi] {
						files[name] = append(files[name], row[across.Lo*p.PixelBytes():across.Hi*p.PixelBytes()]...)
					}
				}
			}
		}
	}
	return files
}

// TestLaws checks that any items and the chunk rows that are then missing give the pyramid of whole levels.
func TestLaws(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func(least, most int) int { return rapid.IntRange(least, most).Draw(t, "n") }
		full, rng := pyramid.Size{Width: draw(1, 30), Height: draw(1, 150)}, rand.NewChaCha8([32]byte{byte(draw(0, 255))})
		l := pyramid.Layout{Rounding: pyramid.Rounding(draw(0, 1)), Chunk: pyramid.Size{Width: draw(3, 9), Height: 2 * draw(2, 5)}, Overlap: draw(0, 1), Pieces: 2}
		deep := draw(0, 1) == 1
		if deep {
			full.Width, full.Height = full.Width/3+1, full.Height/4+1
		}
		l.Levels = l.Rounding.Levels(full, []int{1, 8, 200}[draw(0, 2)])
		if deep {
			l.Thick, l.Depths = draw(1, 5), []int{draw(2, 15)}
			for i := range len(l.Levels) - 1 {
				l.Depths = append(l.Depths, []int{pyramid.Down.Half(l.Depths[i]), l.Depths[i]}[draw(0, 3)/3])
			}
		}
		p := Pyramid{plain{l}, Shape{Layout: l, Disjoint: !deep && draw(0, 1) == 0}, pyramid.Samples{Channels: draw(1, 3)}, pyramid.Average}
		if draw(0, 2) > 0 && !deep {
			p.Container = banded{plain{l}, draw(4, 6)}
		}
		planes, volume := make([][][]byte, l.Depth(0)), make([]int, l.Depth(0))
		for z := range planes {
			planes[z], volume[z] = rowbuf.New(full.Height, p.rowBytes(0)), z
			rng.Read(rowbuf.Join(planes[z]))
		}
		all := One(p)
		if deep {
			all = NewPlanes([]Pyramid{p}, nil, len(volume), [][]int{volume})
			all.Folder = plain{l}
		}

		c := New(all, int64(draw(0, 2000)), scratch.InMemory)
		defer c.Close()
		thread := c.NewThread(int64(draw(0, 1))*p.ChunkRowBytes() + int64(draw(0, int(p.ChunkRowBytes()))))
		for round := draw(0, 3); round >= 0; round-- {
			have := make(map[Key]bool)
			for _, k := range c.Keys() {
				have[k] = true
			}
			todo := c.Missing(func(k Key) bool { return have[k] })
			c.Follow(todo)
			for b := range c.All() {
				var err error
				switch need := p.Needs(b); {
				case !todo.Wants(b) || round > 0 && draw(0, 4) == 0:
				case b.Level > 0:
					err = thread.Make(t.Context(), b)
				default:
					if deep { // a turn may have several chunk rows
						_, row := p.split(b)
						need.Hi = p.Needs(ChunkRow{Row: min(row+draw(0, 3), p.ChunkRows(0)-1)}).Hi
						thread.next = -1
					} else if thread.chunkRow == b && thread.next > need.Lo && thread.next <= need.Hi {
						need.Lo = thread.next
					}
					for _, z := range c.Slab(p.PlanesOf(b).Lo) {
						for y, step := need.Lo, draw(1, 12); y < need.Hi && err == nil; y += step {
							_, err = thread.Put(t.Context(), z, y, planes[z][y:min(y+step, need.Hi)])
						}
					}
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			for _, k := range slices.SortedFunc(slices.Values(c.Keys()), func(a, b Key) int { return bytes.Compare(fmt.Append(nil, a), fmt.Append(nil, b)) }) {
				if round > 0 && draw(0, 5) == 0 {
					c.Drop(k)
				} else if round == 0 && k.IsFragment() {
					t.Errorf("fragment %v is left", k)
				}
			}
		}
		want := wholeLevels(p, planes)
		for b := range c.All() {
			if err := c.Files(b, func(name string, content []byte) error {
				if !bytes.Equal(content, want[name]) {
					t.Errorf("block %s differs", name)
				}
				delete(want, name)
				return nil
			}); err != nil {
				t.Fatal(b, err)
			}
		}
		if len(want) > 0 {
			t.Errorf("%d blocks are missing", len(want))
		}
	})
}

// A thread that goes down an image holds at most one more chunk row in fragments.
func TestFragmentsAreFew(t *testing.T) {
	l := pyramid.Layout{Chunk: pyramid.Size{Width: 64, Height: 64}, Overlap: 1, Pieces: 2}
	l.Levels = l.Rounding.Levels(pyramid.Size{Width: 255, Height: 8191}, 1)
	c := New(One(Pyramid{plain{l}, Shape{Layout: l}, pyramid.Samples{Channels: 1}, pyramid.Nearest}), 1<<30, nil)
	c.Follow(c.Missing(nil))
	thread := c.NewThread(c.ChunkRowBytes())
	for y := range l.Levels[0].Height {
		if made, err := thread.Put(t.Context(), 0, y, [][]byte{make([]byte, 255)}); err != nil {
			t.Fatal(err)
		} else if !made {
			continue
		}
		var held int64
		for _, k := range slices.DeleteFunc(c.Keys(), func(k Key) bool { return !k.IsFragment() }) {
			held += int64(c.Of(0).RowsOf(k).Len() * c.Of(0).rowBytes(k.Level))
		}
		if held > c.ChunkRowBytes() {
			t.Fatalf("after row %d, fragments have %d bytes, and a band %d", y, held, c.ChunkRowBytes())
		}
	}
}

// file is an item in a checkpoint.
type file struct {
	Key
	all map[Key]bool
}

func (f file) Pages() Pages { return nil }
func (f file) Remove()      { delete(f.all, f.Key) }

// A checkpoint loses a fragment only after it has what was made from it, even if that is used up during Save.
func TestSaveKeepsWork(t *testing.T) {
	c, checkpoint := New(new(Planes), 1<<10, nil), make(map[Key]bool)
	put := func(row int) Key {
		k := Key{ChunkRow{0, 1, row}, 0}
		if err := c.Put(k, func(yield func([]byte, error) bool) { yield([]byte{1}, nil) }); err != nil {
			t.Fatal(err)
		}
		return k
	}
	meanwhile := func(Key) {}
	save := func() {
		if err := c.Save(func(k Key, _ Pages) (Saved, error) {
			meanwhile(k)
			checkpoint[k] = true
			return file{k, checkpoint}, nil
		}); err != nil {
			t.Fatal(err)
		}
	}
	first := put(0)
	save()
	a, b := put(1), put(2)
	c.Drop(first)
	var made Key
	meanwhile = func(k Key) {
		made, meanwhile = put(3), func(Key) {}
		c.Drop(map[Key]Key{a: b, b: a}[k])
	}
	save()
	if checkpoint[first] || !checkpoint[made] {
		t.Errorf("the checkpoint has %v", checkpoint)
	}
}
