package source_test

import (
	"bytes"
	"image"
	"testing"

	"halorun/internal/raster/source"
	"halorun/internal/rowbuf"
)

func TestWritingToAPartChangesOnlyItsPixels(t *testing.T) {
	p := newPicture(t, 12, 9, 3)
	whole := source.BoxIn(p.samples, p.bounds(), p.bands)
	colour := []byte{1, 2, 3}

	random := newRandom(t)
	for range 50 {
		area := randomArea(random, p.bounds())
		filled := randomArea(random, area)
		copied := randomArea(random, area)
		box := source.BoxAt(area.Min.X, area.Min.Y, p.bands, rowbuf.New(area.Dy(), area.Dx()*p.bands), nil)

		box.Part(filled).Fill(colour)
		box.Part(copied).CopyFrom(whole)

		if box.Part(copied).Planes[1] != nil {
			t.Fatal("a part has rows for a plane that is not wanted")
		}
		for y := area.Min.Y; y < area.Max.Y; y++ {
			for x := area.Min.X; x < area.Max.X; x++ {
				want := []byte{0, 0, 0}
				if image.Pt(x, y).In(copied) {
					want = p.part(image.Rect(x, y, x+1, y+1))
				} else if image.Pt(x, y).In(filled) {
					want = colour
				}

				if got := box.Rows()[y-area.Min.Y][(x-area.Min.X)*p.bands:][:p.bands]; !bytes.Equal(got, want) {
					t.Fatalf("box %v, filled %v, copied %v: pixel %d,%d is %v, want %v", area, filled, copied, x, y, got, want)
				}
			}
		}
	}
}

func TestAssembleStopsAtTheFirstError(t *testing.T) {
	box, done := source.BorrowBox(image.Rect(0, 0, 40, 20), 1)
	defer done()

	calls := 0
	err := box.Assemble(tiles.Grid, func(source.Box) error {
		calls++
		return errCodec
	})

	if err != errCodec || calls != 1 {
		t.Errorf("got %v after %d calls", err, calls)
	}
}

func TestWithoutKeepsExactlyThePixelsOutsideTheHole(t *testing.T) {
	const side = 8
	all := image.Rect(0, 0, side, side)
	covering := func(areas []image.Rectangle, p image.Point) (n int) {
		for _, area := range areas {
			if p.In(area) {
				n++
			}
		}
		return n
	}

	random := newRandom(t)
	for range 200 {
		areas := []image.Rectangle{randomArea(random, all), randomArea(random, all)}
		hole := randomArea(random, all)

		rest := source.Without(areas, hole)

		for _, area := range rest {
			if area.Empty() {
				t.Fatalf("%v without %v has the empty area %v", areas, hole, area)
			}
		}
		for i := range side * side {
			p := image.Pt(i%side, i/side)
			want := covering(areas, p)
			if p.In(hole) {
				want = 0
			}

			if got := covering(rest, p); got != want {
				t.Fatalf("%v without %v covers %v %d times, want %d", areas, hole, p, got, want)
			}
		}
	}
}

func TestBorrowReturnsTheSizeWhateverWasRecycled(t *testing.T) {
	source.Recycle(nil)
	for _, n := range []int{0, 1, 64, 127, 100, 65, 128} {
		b := source.Borrow(n)
		if len(b) != n {
			t.Errorf("got %d bytes, want %d", len(b), n)
		}
		source.Recycle(b)
	}
}
