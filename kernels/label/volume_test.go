package label

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/rowbuf"
	"halorun/kernels/slabs"
)

// voxels is a volume, with the rank that has each number of its layout.
type voxels struct {
	slabs.Layout
	width  int
	values []byte
	owners []int
}

func newVoxels(l slabs.Layout, width int, value func(x, y, z int) byte, owner func(number int) int) voxels {
	v := voxels{Layout: l, width: width}
	for row := range l.Len() {
		v.owners = append(v.owners, owner(row))
		for x := range width {
			v.values = append(v.values, value(x, row%l.Height, row/l.Height))
		}
	}
	return v
}

// row returns the nearest row of the volume.
func (v voxels) row(z, y int) []byte {
	return v.values[(max(0, z)*v.Height+min(max(0, y), v.Height-1))*v.width:][:v.width]
}

// flood labels the volume voxel by voxel.
func (v voxels) flood(r Rule) (labels []uint32, count uint32) {
	labels, left := make([]uint32, len(v.values)), slices.Clone(v.values)
	steps := map[uint8]int{6: 1, 18: 2, 26: 3}[r.Voxels]
	var objects [][]int
	for first := range left {
		if left[first] == 0 {
			continue
		}
		object := []int{first}
		left[first] = 0
		for i := 0; i < len(object); i++ {
			for d := range 27 {
				dx, dy, dz := d%3-1, d/3%3-1, d/9-1
				x, y, z := object[i]%v.width+dx, object[i]/v.width%v.Height+dy, object[i]/v.width/v.Height+dz
				if dx*dx+dy*dy+dz*dz > steps || min(x, y, z) < 0 || x == v.width || y == v.Height || z == v.Depth {
					continue
				}
				at := (z*v.Height+y)*v.width + x
				if left[at] != 0 && (!r.ByValue || left[at] == v.values[first]) {
					left[at], object = 0, append(object, at)
				}
			}
		}
		objects = append(objects, object)
	}
	isOuter := func(at int) bool {
		x, y, z := at%v.width, at/v.width%v.Height, at/v.width/v.Height
		return min(x, y) == 0 || x == v.width-1 || y == v.Height-1 || (v.Depth > 1 && (z == 0 || z == v.Depth-1))
	}
	for _, object := range keptOf(r, objects, isOuter) {
		count++
		for _, at := range object {
			labels[at] = count
		}
	}
	return labels, count
}

// deal returns the Volume of each rank, which gets its rows in the given order, or else one after the other.
func (v voxels) deal(t testing.TB, r Rule, order []int, ranks int, memory int64, scratch func() (File, error)) (all []*Volume) {
	for _, rows := range runsOfRanks(v.owners, ranks) {
		one, err := NewVolume(r, v.width, v.Layout, rows, memory, scratch)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, one)
	}
	marker, marks := NewMarker(r, v.width, Samples{Bands: 1}), make([]byte, 3*v.width)[:r.MarkBytes(v.width)]
	var others [][]byte
	for number := range v.owners {
		if order != nil {
			number = order[number]
		}
		z, y := v.At(number)
		others = others[:0]
		for _, n := range r.Neighbours() {
			others = append(others, v.row(z+n.Z, y+n.Y))
		}
		marker.Mark(marks, v.row(z, y), others...)
		to := all[v.owners[number]]
		if err := to.Put(number, marks); err != nil {
			t.Fatal(err)
		}
		if order != nil && number%3 == 0 {
			back := make([]byte, len(marks))
			err := to.Local(number, back)
			if err != nil || !slices.Equal(back, marks) {
				t.Fatalf("row %d: %v, marks %x, want %x", number, err, back, marks)
			}
		}
	}
	return all
}

func (v voxels) check(t *testing.T, name string, r Rule, all []*Volume) {
	t.Helper()
	labels, count := v.flood(r)
	row, ofSpans := make([]uint32, v.width), make([]uint32, v.width)
	for number, rank := range v.owners {
		z, y := v.At(number)
		want := labels[(z*v.Height+y)*v.width:][:v.width]
		spans, err := all[rank].Spans(number, nil)
		fill(ofSpans, spans, func(label uint32) uint32 { return cmp.Or(label, math.MaxUint32) }) // no span may have the label 0
		err = errors.Join(err, all[rank].Row(number, rowbuf.Bytes(row)))
		if err != nil || !slices.Equal(row, want) || !slices.Equal(ofSpans, want) {
			t.Fatalf("%s, %+v, %+v, plane %d, row %d: %v\n%v, want\n%v", name, r, v.Layout, z, y, err, row, want)
		}
	}
	for rank, one := range all {
		one.Close()
		if one.Count() != count {
			t.Fatalf("%s, %+v: rank %d counts %d objects, want %d", name, r, rank, one.Count(), count)
		}
	}
}

// The labels are those of a flood fill for any layout, ranks, threads and memory, also after a Resolve that has failed.
func TestVolumeEqualsFlood(t *testing.T) {
	dir := t.TempDir()
	for seed := range uint64(400) {
		rng := rand.New(rand.NewPCG(seed, 3))
		r := Rule{Voxels: []uint8{6, 18, 26}[rng.IntN(3)], ByValue: rng.IntN(2) == 0}
		r.MinArea, r.MaxArea = uint64(rng.IntN(2)*rng.IntN(9)), uint64(rng.IntN(2)*rng.IntN(60))
		r.DropsEdge, r.Largest = rng.IntN(3) == 0, rng.IntN(2)*rng.IntN(9)
		l := slabs.Layout{Depth: 1 + rng.IntN(9), Height: 1 + rng.IntN(14)}
		l.Thick, l.Step = 1+rng.IntN(l.Depth), 1+rng.IntN(l.Height)
		width := []int{1, 2, 4, 7, 9, 20, 63, 64, 65, 131}[rng.IntN(10)]
		if seed%80 == 1 { // a summary has several messages
			width = 3000
		}
		density, values := math.Pow(rng.Float64()*1.05, 2), 1+rng.IntN(3)
		ranks, tile, owner := 1+rng.IntN(5), 1+rng.IntN(1+rng.IntN(l.Len())), 0
		v := newVoxels(l, width, func(int, int, int) byte {
			if rng.Float64() >= density {
				return 0
			}
			return 1 << (7 * rng.IntN(values) % 8)
		}, func(number int) int {
			if number%tile == 0 {
				owner = rng.IntN(ranks)
			}
			return owner
		})
		var scratch func() (File, error)
		if seed%7 == 1 {
			scratch = scratchIn(dir)
		}
		var order []int
		if rng.IntN(2) == 0 {
			order = rng.Perm(l.Len())
		}
		memory := int64(rng.IntN(20000))
		all := v.deal(t, r, order, ranks, memory, scratch)
		resolve(t, all, 1+rng.IntN(3), int64(1+rng.IntN(20)))
		_, errs := resolve(t, all, 1+rng.IntN(3), 0)
		if errors.Join(errs...) != nil {
			t.Fatal(seed, errs)
		}
		for _, one := range all {
			most := max(memory, one.ownBytes())
			if scratch != nil && one.Bytes() > most {
				t.Errorf("seed %d: %d bytes in memory, want at most %d", seed, one.Bytes(), most)
			}
		}
		v.check(t, fmt.Sprint("seed ", seed), r, all)
	}
}

func checkerboard(x, y, z int) byte { return byte(x+y+z) & 1 }

// Rank 0 gets only the two rows of each plane at the border between the ranks. A turn has several pieces in a plane, and
// a forest has more pages than it caches.
func TestOnlyFacesOfAVolumeTravel(t *testing.T) {
	l, r := slabs.Layout{Depth: 6, Height: 180, Thick: 6, Step: 90}, Rule{Voxels: 6, MaxArea: 1}
	v := newVoxels(l, 1500, checkerboard, func(number int) int { return 2 * number / l.Len() })
	all := v.deal(t, r, nil, 2, 0, scratchIn(t.TempDir()))
	n, errs := resolve(t, all, 1, 0)
	if errors.Join(errs...) != nil || n.bytes.Load() > int64(32*l.Depth*v.width) {
		t.Errorf("%v, %d bytes", errs, n.bytes.Load())
	}
	v.check(t, "checkerboard", r, all)
}

func TestErrorsOfVolumes(t *testing.T) {
	l, r := slabs.Layout{Depth: 2, Height: 2, Thick: 2, Step: 1}, Rule{Voxels: 6}
	v := newVoxels(l, 5, checkerboard, func(number int) int { return number / 2 })
	mostObjects = 9
	_, errs := resolve(t, v.deal(t, r, nil, 2, 0, nil), 1, 0)
	mostObjects = math.MaxUint32
	if !errors.Is(errs[0], ErrTooMany) || !errors.Is(errs[1], ErrTooMany) {
		t.Errorf("10 objects: %v", errs)
	}
	if v.deal(t, r, nil, 2, 0, nil)[0].Resolve(t.Context(), 1, nil) == nil {
		t.Error("half of the rows: no error")
	}
	clear(v.owners)
	one := v.deal(t, r, nil, 1, 0, scratchIn(t.TempDir()))[0]
	one.Close()
	if one.Local(0, make([]byte, 20)) == nil || one.Resolve(t.Context(), 1, nil) == nil {
		t.Error("a closed scratch file: no error")
	}
}

func BenchmarkVolume(b *testing.B) {
	const width = 2048
	l, rng := slabs.Layout{Depth: 64, Height: 256, Thick: 64, Step: 64}, rand.New(rand.NewPCG(3, 4))
	for name, value := range map[string]func(x, y, z int) byte{
		"balls": func(x, y, z int) byte {
			dx, dy, dz := (x+z/24*7)%24-12, (y+x/24*5)%24-12, (z+x/24*11)%24-12
			return byte(min(1, max(0, 30+(x/24*7+y/24*13)%60-dx*dx-dy*dy-dz*dz)))
		},
		"noise": func(int, int, int) byte { return byte(rng.IntN(8) / 7) },
	} {
		v := newVoxels(l, width, value, func(int) int { return 0 })
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(v.values)))
			for row := make([]byte, 4*width); b.Loop(); {
				one := v.deal(b, Rule{Voxels: 26}, nil, 1, 2<<20, scratchIn(b.TempDir()))[0]
				err := one.Resolve(b.Context(), 1, nil)
				for number := 0; number < l.Len() && err == nil; number++ {
					err = one.Row(number, row)
				}
				one.Close()
				if err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
