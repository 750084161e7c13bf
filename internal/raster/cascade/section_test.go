package cascade

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/codec/pyramid"
	"halorun/internal/rowbuf"
	"halorun/internal/scratch"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Sections in any order, without those of empty space, give the pyramid of whole levels.
func TestSectionsAndEmptySpace(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func(least, most int) int { return rapid.IntRange(least, most).Draw(t, "n") }
		rng := rand.NewChaCha8([32]byte{byte(draw(0, 255))})
		s := pyramid.Samples{Type: []dtype.Type{dtype.Uint8, dtype.Uint16, dtype.Float32}[draw(0, 2)], Channels: draw(1, 4)}
		s.Alpha, s.Nodata = s.Channels > 1 && draw(0, 2) == 0, []dtype.Nodata{"", "", "0"}[draw(0, 2)]
		l := pyramid.Layout{Rounding: pyramid.Rounding(draw(0, 1)), Overlap: draw(0, 1), Pieces: 2}
		l.Chunk = pyramid.Size{Width: 2 * s.Grain() * draw(1, 2), Height: 2 * draw(2, 4)}
		shape := Shape{Section: l.Chunk.Width * draw(0, 2), Grain: s.Grain()}
		full := pyramid.Size{Width: max(1, l.Chunk.Width*draw(0, 9)+draw(-2, 2)), Height: draw(1, 40)}
		l.Levels = l.Rounding.Levels(full, []int{1, 8}[draw(0, 1)])
		shape.Layout = l
		p := Pyramid{plain{l}, shape, s, []pyramid.Filter{pyramid.Average, pyramid.Average, pyramid.Nearest, pyramid.Mode}[draw(0, 3)]}

		size, all := s.PixelBytes(), One(p)
		noise := func(pixels []byte) {
			rng.Read(pixels)
			for i := range len(pixels) / s.Type.Bytes() {
				v := float64(1 + pixels[i*s.Type.Bytes()]%255)
				if s.Alpha && i%s.Channels == s.Channels-1 {
					v = 255
				}
				s.Type.Set(pixels, i, v)
			}
			for range 2 { // few, so that their neighbours differ in arithmetic
				clear(pixels[draw(0, len(pixels)/size-1)*size:][:size])
			}
		}
		blank, image := make([]byte, 3*size), rowbuf.New(full.Height, full.Width*size)
		noise(blank)
		blank = blank[:size]
		areas := []kernels.Area{{Rows: kernels.Rows{Hi: full.Height}, Columns: kernels.Rows{Hi: full.Width}}}
		occupied := func(rows kernels.Rows) (columns []kernels.Rows) {
			for _, a := range areas {
				if a.Rows.Intersect(rows).Len() > 0 {
					columns = append(columns, a.Columns)
				}
			}
			return kernels.Merged(columns)
		}
		if draw(0, 2) > 0 {
			areas = nil
			for range draw(0, 3) {
				x, y := draw(0, full.Width-1), draw(0, full.Height-1)
				areas = append(areas, kernels.Area{Rows: kernels.Rows{Lo: y, Hi: draw(y+1, full.Height)}, Columns: kernels.Rows{Lo: x, Hi: draw(x+1, full.Width)}})
			}
			all.LeaveEmpty(occupied, blank)
		}
		for y, row := range image {
			copy(row, bytes.Repeat(blank, full.Width))
			for _, columns := range occupied(kernels.Rows{Lo: y, Hi: y + 1}) {
				noise(row[columns.Lo*size : columns.Hi*size])
			}
		}

		c := New(all, int64(draw(0, 2000)), scratch.InMemory)
		defer c.Close()
		thread, todo := c.NewThread(int64(draw(0, int(p.ChunkRowBytes())))), c.Missing(nil)
		c.Follow(todo)
		for _, i := range rand.New(rng).Perm(p.count(0)) {
			b, below := ChunkRow{Row: i}, ChunkRow{Row: i + p.Sections()}
			if !c.wants(b) {
				continue
			}
			thread.next = -1
			down, across := p.Needs(b), p.NeedsColumns(b)
			if below.Row < p.count(0) && c.wants(below) {
				down.Hi = p.Needs(below).Hi
			}
			for y := down.Lo; y < down.Hi; y++ {
				if _, err := thread.Put(t.Context(), 0, p.sectionOf(b)*full.Height+y, [][]byte{image[y][across.Lo*size : across.Hi*size]}); err != nil {
					t.Fatal(err)
				}
			}
		}
		got := make(map[string][]byte)
		for b := range c.All() {
			if err := c.Files(b, func(name string, content []byte) error {
				got[name] = bytes.Clone(content)
				return nil
			}); err != nil {
				t.Fatal(b, err)
			}
		}
		p.Section = 0
		if !maps.EqualFunc(got, wholeLevels(p, [][][]byte{image}), bytes.Equal) {
			t.Error("the chunks differ")
		}
		for _, k := range c.Keys() {
			if k.IsFragment() || c.IsEmpty(k.ChunkRow) {
				t.Errorf("item %v is left", k)
			}
		}
	})
}
