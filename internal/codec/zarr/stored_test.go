package zarr

import (
	"bytes"
	"fmt"
	"image"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestPagesHaveOnlyTheFillValueOutsideTheStoredAreas(t *testing.T) {
	eachExample(t, 150, func(e example, r *rand.Rand) {
		page := r.IntN(e.image.Pages())
		areas, known := e.image.Plane(0, page).Stored(e.store.List)
		if !known && e.store.Remote == nil {
			t.Fatalf("%+v: the areas of a small local array are unknown", e.form)
		}

		fill := bytes.Repeat(e.Type.Sample(fillValue), e.size('c'))
		for at := range indexes([]int{e.size('x'), e.size('y')}) {
			covered := !known || slices.ContainsFunc(areas, image.Pt(at[0], at[1]).In)
			if !covered && !bytes.Equal(e.box(e.values, page, at[0], at[1], 1, 1, e.allBands()), fill) {
				t.Fatalf("%+v: pixel %v of page %d lies outside %v", e.form, at, page, areas)
			}
		}
	})
}

// shardedFolder returns 4×8 bytes in two shards of four chunks.
func shardedFolder(t *testing.T) *folder {
	o := form{Version: 3, Axes: "yx", Shape: []int{4, 8}, Chunk: []int{4, 4}, Order: []int{0, 1}, Separator: "/", Keys: "default"}
	o.Inner, o.InnerOrder = []int{2, 2}, []int{0, 1}

	f := newFolder(t)
	o.write(f, values{o.Shape, func([]int) []byte { return []byte{1} }})
	return f
}

func TestStoredAreasAreUnknownOnAnyDoubt(t *testing.T) {
	for name, spoil := range map[string]func(f *folder, s *Store){
		"a failed listing":           func(_ *folder, s *Store) { s.List = failingList(errStore) },
		"a listing without metadata": func(f *folder, _ *Store) { delete(f.files, "zarr.json") },
		"a shard without its index":  func(f *folder, _ *Store) { f.files["c/0/1"] = []byte{1} },
		"a foreign file":             func(f *folder, _ *Store) { f.files["notes.txt"] = nil },
		"a shard beyond the array":   func(f *folder, _ *Store) { f.files["c/0/2"] = f.files["c/0/0"] },
		"a number with a leading 0":  func(f *folder, _ *Store) { f.files["c/0/01"] = f.files["c/0/0"] },
		"a negative number":          func(f *folder, _ *Store) { f.files["c/0/-1"] = f.files["c/0/0"] },
	} {
		f := shardedFolder(t)
		s := f.store("")
		p := first(t, s).Plane(0, 0)
		spoil(f, &s)

		if areas, known := p.Stored(s.List); known {
			t.Errorf("%s: got the areas %v", name, areas)
		}
	}
}

func TestLargeArraysAreListedOnlyIfChunksAreMissing(t *testing.T) {
	const side = 32
	f := newFolder(t)
	f.putArray("", []int{side, side}, jsonObject{"chunk_grid": regular(1, 1)})
	f.files["c/3/5"] = []byte{1}
	s := distant(f.store(""))
	p := first(t, s).Plane(0, 0)

	if areas, known := p.Stored(s.List); !known || !slices.Equal(areas, []image.Rectangle{image.Rect(5, 3, 6, 4)}) {
		t.Errorf("one chunk: got %v, %t", areas, known)
	}

	for at := range indexes([]int{side, side}) {
		f.files[fmt.Sprintf("c/%d/%d", at[0], at[1])] = []byte{1}
	}
	if _, known := p.Stored(s.List); known {
		t.Error("a complete array was listed")
	}
}
