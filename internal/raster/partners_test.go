package raster

import (
	"bytes"
	"compress/zlib"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"halorun/internal/rowbuf"
	"halorun/internal/scratch"
)

// zarrVolume is a Zarr of uint8 with the axes t, z, y and x, whose samples are a function of their place.
type zarrVolume struct {
	name         string
	shape, chunk [4]int
}

func (v zarrVolume) sample(t, z, y, x int) byte {
	return byte(int(v.name[1]) + 101*t + 37*z + 11*y + x)
}

// put returns the size of its chunks.
func (v zarrVolume) put(s *linkedFiles) (size int) {
	list := func(n [4]int) string { return strings.ReplaceAll(fmt.Sprint(n), " ", ",") }
	s.files[v.name+"/.zarray"] = plainZarr(`"compressor": {"id": "zlib"}, "shape": ` + list(v.shape) + `, "chunks": ` + list(v.chunk)).files["a/.zarray"]
	s.files[v.name+"/.zattrs"] = []byte(`{"_ARRAY_DIMENSIONS": ["t", "z", "y", "x"]}`)
	c, all := v.chunk, map[string][]byte{}
	for n := range v.shape[0] * v.shape[1] * v.shape[2] * v.shape[3] {
		t, z, y, x := n/v.shape[3]/v.shape[2]/v.shape[1], n/v.shape[3]/v.shape[2]%v.shape[1], n/v.shape[3]%v.shape[2], n%v.shape[3]
		name := fmt.Sprintf("%s/%d.%d.%d.%d", v.name, t/c[0], z/c[1], y/c[2], x/c[3])
		if all[name] == nil {
			all[name] = make([]byte, c[0]*c[1]*c[2]*c[3])
		}
		all[name][((t%c[0]*c[1]+z%c[1])*c[2]+y%c[2])*c[3]+x%c[3]] = v.sample(t, z, y, x)
	}
	packer, _ := zlib.NewWriterLevel(nil, zlib.NoCompression) // the level is valid
	for name, samples := range all {
		var packed bytes.Buffer
		packer.Reset(&packed)
		_, _ = packer.Write(samples) // a Buffer has no errors
		packer.Close()
		s.files[name], size = packed.Bytes(), size+packed.Len()
	}
	return size
}

// Each plane gets the partner's plane with the same place, whatever their chunks and the range of pages. A plane that
// is read by itself has the same pixels as one that is read with its layer.
func TestPartnersOfStacks(t *testing.T) {
	t.Parallel()
	for seed := range uint64(40) {
		rng := rand.New(rand.NewPCG(seed, 51))
		chunk := func() [4]int { return [4]int{1 + rng.IntN(2), 1 + rng.IntN(3), 3 + rng.IntN(9), 3 + rng.IntN(9)} }
		in := zarrVolume{"/in", [4]int{1 + rng.IntN(2), 2 + rng.IntN(3), 11, 13}, chunk()}
		other := zarrVolume{"/other", in.shape, chunk()}
		for axis := range 2 {
			other.shape[axis] = []int{1, in.shape[axis]}[rng.IntN(2)]
		}
		s := &linkedFiles{files: map[string][]byte{}}
		in.put(s)
		other.put(s)
		o := Options{
			Request:      Request{MaxPixels: 1 << 20},
			StackOptions: StackOptions{Planes: MainPlanes}, PartnerOptions: PartnerOptions{With: []With{{Name: "p", File: "/other/.zarray", Shown: "other"}}},
		}
		if seed%2 == 1 { // leaves no room for a cache of chunks
			o.Memory, o.Spare, o.Scratch = 1<<10, 1<<30, scratch.InMemory
		}
		first, count := 0, in.shape[0]*in.shape[1]
		if count > 2 && rng.IntN(2) == 0 {
			first = 1 + rng.IntN(count-2)
			o.Page, o.LastPage = first+1, count
		}
		s.open.Add(1) // the root
		r, err := Open(s.root("/in"), "in", o)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		var want, alone, together []string
		for plane := first; plane < count; plane++ {
			at, z := plane/in.shape[1], plane%in.shape[1]
			rows := rowbuf.New(11, 2*13)
			p, err := r.Stack().Plane(plane - first)
			if err == nil {
				err = p.ReadRows(0, rows)
				p.Close()
			}
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			for y, row := range rows {
				var pixels []byte
				for x := range 13 {
					pixels = append(pixels, in.sample(at, z, y, x), other.sample(at%other.shape[0], z%other.shape[1], y, x))
				}
				want, alone = append(want, string(pixels)), append(alone, string(row))
			}
		}
		err = r.Stack().eachRow(func(row []byte) { together = append(together, string(bytes.Clone(row))) })
		r.Close()
		if !slices.Equal(alone, want) || err != nil || !slices.Equal(slices.Sorted(slices.Values(together)), slices.Sorted(slices.Values(want))) {
			t.Errorf("seed %d: %v with %v: other pixels, or %v", seed, in, other, err)
		}
		if s.open.Load() != 0 {
			t.Errorf("seed %d: %d files are still open", seed, s.open.Load())
		}
	}
}

// A pass over a stack reads each chunk of its partner once, also if one plane serves all.
func TestPartnersAreDecodedOnce(t *testing.T) {
	t.Parallel()
	shape, deep, flat := [4]int{1, 6, 40, 40}, [4]int{1, 3, 16, 16}, [4]int{1, 1, 24, 10}
	for _, c := range [][3][4]int{
		{deep, shape, deep}, {deep, shape, flat}, {flat, shape, deep}, {deep, shape, {1, 4, 10, 24}}, {deep, {1, 1, 40, 40}, flat},
	} {
		in, other := zarrVolume{"/in", shape, c[0]}, zarrVolume{"/other", c[1], c[2]}
		s := &linkedFiles{files: map[string][]byte{}}
		size := in.put(s) + other.put(s)
		r, err := Open(s.root("/in"), "in", Options{
			Request:      Request{MaxPixels: 1 << 20},
			StackOptions: StackOptions{Planes: MainPlanes}, PartnerOptions: PartnerOptions{With: []With{{Name: "p", File: "/other/.zarray", Shown: "other"}}},
		})
		if err != nil {
			t.Fatal(err)
		}
		before := s.bytes.Load()
		err = r.Stack().eachRow(func([]byte) {})
		r.Close()
		if read := s.bytes.Load() - before; err != nil || int(read) > size {
			t.Errorf("%v: %v; %d bytes were read, and the chunks have %d", c, err, read, size)
		}
	}
}

func TestPartnersWithOtherAxes(t *testing.T) {
	t.Parallel()
	s, chunk := &linkedFiles{files: map[string][]byte{}}, [4]int{1, 1, 4, 4}
	zarrVolume{"/in", [4]int{2, 3, 4, 4}, chunk}.put(s)
	zarrVolume{"/other", [4]int{3, 2, 4, 4}, chunk}.put(s)
	_, err := Open(s.root("/in"), "in", Options{
		Request:      Request{MaxPixels: 1 << 20},
		StackOptions: StackOptions{Planes: MainPlanes}, PartnerOptions: PartnerOptions{With: []With{{Name: "p", File: "/other/.zarray", Shown: "other"}}},
	})
	if want := "p=other: it has 6 planes (t, c, z: 3, 1, 2), but INPUT has 6 planes (t, c, z: 2, 1, 3)"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}
