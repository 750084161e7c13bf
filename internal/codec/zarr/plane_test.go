package zarr

import (
	"bytes"
	"errors"
	"image"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
)

// example is a random array, stored and opened.
type example struct {
	form
	values values
	folder *folder
	store  Store
	image  *Image
}

func eachExample(t *testing.T, n int, check func(e example, r *rand.Rand)) {
	rounds, r := testsample.Rounds(t, n)
	for range rounds {
		e := example{form: randomForm(r), folder: newFolder(t)}
		e.values = e.randomValues(r)
		e.write(e.folder, e.values)

		e.store = oneOf(r, e.folder.store(""), distant(e.folder.store("")))
		e.image = first(t, e.store)
		check(e, r)
	}
}

func randomBox(r *rand.Rand, p *Plane) (x, y, width, height int) {
	x, y = r.IntN(p.Width), r.IntN(p.Height)
	return x, y, 1 + r.IntN(p.Width-x), 1 + r.IntN(p.Height-y)
}

func (o form) randomBands(r *rand.Rand) []int {
	all := o.allBands()
	return oneOf(r, all, permuted(all, r.Perm(len(all)))[:1+r.IntN(len(all))])
}

func TestAnyBoxHasTheStoredValues(t *testing.T) {
	eachExample(t, 300, func(e example, r *rand.Rand) {
		if want := e.size('t') * e.size('z'); e.image.Pages() != want {
			t.Fatalf("%+v: %d pages, want %d", e.form, e.image.Pages(), want)
		}

		bands, cacheBytes := e.randomBands(r), oneOf(r, 0, 2000, 1<<20)
		for page := range e.image.Pages() {
			p := deliver(t, e.image.Plane(0, page), cacheBytes, bands...)
			x, y, width, height := randomBox(r, p)

			got, err := readBox(p, x, y, width, height)
			if want := e.box(e.values, page, x, y, width, height, bands); err != nil || !bytes.Equal(got[0], want) {
				t.Fatalf("%+v: page %d, bands %v at %d,%d: got %v, %v; want %v", e.form, page, bands, x, y, got[0], err, want)
			}
		}
	})
}

func TestLayersHaveTheValuesOfTheirPages(t *testing.T) {
	eachExample(t, 150, func(e example, r *rand.Rand) {
		layers, pagesOf := e.image.Layers(0, 1<<30), map[int][]int{}
		for page := range e.image.Pages() {
			pagesOf[layers.Of(page)] = append(pagesOf[layers.Of(page)], page)
		}

		for layer := range len(pagesOf) {
			pages, bands := pagesOf[layer], e.randomBands(r)
			pages = pages[r.IntN(len(pages)):]
			p := deliver(t, e.image.Layer(0, pages), 0, bands...)
			x, y, width, height := randomBox(r, p)

			got, err := readBox(p, x, y, width, height)
			for i, page := range pages {
				if err != nil || !bytes.Equal(got[i], e.box(e.values, page, x, y, width, height, bands)) {
					t.Fatalf("%+v: page %d of %v differs: %v", e.form, page, pages, err)
				}
			}
		}
	})
}

func TestLocateNamesTheFilesThatReadingOpens(t *testing.T) {
	eachExample(t, 150, func(e example, r *rand.Rand) {
		p := deliver(t, e.image.Plane(0, r.IntN(e.image.Pages())), 0, e.randomBands(r)...)
		x, y, width, height := randomBox(r, p)

		var located []string
		for _, needed := range p.Locate(image.Rect(x, y, x+width, y+height)) {
			located = append(located, needed.Name)
			size := int64(len(e.folder.files[needed.Name]))
			if needed.Ranges == nil {
				if needed.Most < size {
					t.Fatalf("%+v: %s has %d bytes, more than the bound %d", e.form, needed.Name, size, needed.Most)
				}
				continue
			}
			for range needed.Ranges {
				break // a caller may stop early
			}
			for at, n := range needed.Ranges {
				if at < 0 || at+n > size {
					t.Fatalf("%+v: %d bytes at %d lie outside %s", e.form, n, at, needed.Name)
				}
			}
		}

		e.folder.opened = nil
		if _, err := readBox(p, x, y, width, height); err != nil {
			t.Fatal(err)
		}
		opened := slices.Compact(slices.Sorted(slices.Values(e.folder.opened)))
		slices.Sort(located)
		if !slices.Equal(located, opened) {
			t.Fatalf("%+v: located %v, but opened %v", e.form, located, opened)
		}
	})
}

func TestFlatArraysHaveTheStoredValues(t *testing.T) {
	rounds, r := testsample.Rounds(t, 100)
	for range rounds {
		o, fortran := randomForm(r), r.IntN(2) == 0
		v, order := o.randomValues(r), firstNumbers(len(o.Shape))
		if fortran {
			slices.Reverse(order)
		}

		const header = 16
		file := append(make([]byte, header), v.transposed(order).bytes(o.Big)...)
		m, err := Flat(bytes.NewReader(file), header, Element{o.Type.String(), o.Type, o.Type.Bytes(), o.Big}, o.Shape, fortran, o.Axes)
		if err != nil {
			t.Fatal(err)
		}

		page := r.IntN(m.Pages())
		want := o.box(v, page, 0, 0, o.size('x'), o.size('y'), o.allBands())
		if got, err := readPage(t, m, 0, page); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("%+v, Fortran order %t: page %d differs: %v", o, fortran, page, err)
		}
		if at, ok := m.Plane(0, page).Contiguous(); ok && !o.Big && !bytes.HasPrefix(file[at:], want) {
			t.Fatalf("%+v, Fortran order %t: page %d does not lie at byte %d", o, fortran, page, at)
		}
	}
}

// readAll returns the first error in any page.
func (e example) readAll(t *testing.T) error {
	for page := range e.image.Pages() {
		if _, err := readPage(t, e.image, 0, page); err != nil {
			return err
		}
	}
	return nil
}

// firstChunkFile returns the file with the first value, which is never the fill value.
func (e example) firstChunkFile() string {
	names := slices.Sorted(maps.Keys(e.folder.files))
	return names[slices.IndexFunc(names, func(name string) bool { return !slices.Contains(RootFiles, name) })]
}

// A chunk that the store cannot deliver is not a missing chunk.
func TestErrorsOfTheStoreReachTheReader(t *testing.T) {
	eachExample(t, 100, func(e example, r *rand.Rand) {
		name := e.firstChunkFile()
		oneOf(r, e.folder.openErrors, e.folder.readErrors)[name] = errStore

		err := e.readAll(t)
		if !errors.Is(err, errStore) || !testfacts.States(err, name) {
			t.Fatalf("%+v: got %v, want the store's error about %s", e.form, err, name)
		}
	})
}

func TestChecksumsRevealAnyChangedBit(t *testing.T) {
	eachExample(t, 200, func(e example, r *rand.Rand) {
		if !e.SumAfter || (e.Inner != nil && !e.IndexSum) {
			return
		}
		name := e.firstChunkFile()
		file := e.folder.files[name]
		file[r.IntN(len(file))] ^= 1 << r.IntN(8)

		if err := e.readAll(t); !testfacts.States(err, name) {
			t.Fatalf("%+v: got %v, want an error about %s", e.form, err, name)
		}
	})
}

func TestBoxesOutsideTheImageAreRefused(t *testing.T) {
	f := newFolder(t)
	f.putArray("", []int{4, 6})
	p := deliver(t, first(t, f.store("")).Plane(0, 0), 0)

	for _, corner := range []image.Point{{-1, 0}, {0, -1}, {5, 0}, {0, 3}} {
		if _, err := readBox(p, corner.X, corner.Y, 2, 2); !testfacts.States(err, "6×4") {
			t.Errorf("2×2 pixels at %v: got %v, want an error with the size of the image", corner, err)
		}
	}
	if err := p.ReadAreas(0, 0, [][][]byte{nil}); err != nil {
		t.Errorf("reading no page: %v", err)
	}
}

func TestKeptChunksOfADistantZarrAreNotRequestedAgain(t *testing.T) {
	f := newFolder(t)
	f.putArray("", []int{2, 1, 1}, codecs("bytes", "gzip"), jsonObject{"dimension_names": []string{"z", "y", "x"}})
	f.files["c/0/0/0"] = compressed("gzip", []byte{1, 2})
	m := first(t, distant(f.store("")))
	if _, err := readBox(deliver(t, m.Plane(0, 0), 1<<20), 0, 0, 1, 1); err != nil {
		t.Fatal(err)
	}

	f.openErrors["c/0/0/0"] = errStore
	second := deliver(t, m.Plane(0, 1), 1<<20)
	if needed := second.Locate(image.Rect(0, 0, 1, 1)); needed != nil {
		t.Errorf("the second page needs %+v", needed)
	}
	if got, err := readBox(second, 0, 0, 1, 1); err != nil || got[0][0] != 2 {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestJoinedAreasAreWholeChunksOfOneShard(t *testing.T) {
	for _, shard := range [][]int{{2, 4}, {6, 8}, {4, 2048}} {
		f := newFolder(t)
		f.putArray("", []int{5000, 5000}, shards(codecs("bytes", "gzip")), jsonObject{"chunk_grid": regular(shard...)})

		width, height := deliver(t, first(t, f.store("")).Plane(0, 0), 0).Joined()
		if width <= 2 || width%2 != 0 || height%2 != 0 || shard[1]%width != 0 || shard[0]%height != 0 {
			t.Errorf("shards of shape %v with chunks of 2×2: got areas of %d×%d", shard, width, height)
		}
	}
}
