package compute

import (
	"bytes"
	"slices"
	"testing"

	"halorun/kernels"
)

// A reference computes a chain sample by sample.
type reference struct {
	ops string
	of  func(array) array
}

func inverted(a array) array {
	return a.like(func(t, z, y, x int) byte { return 255 - a.at(t, z, y, x) })
}

func upsideDown(a array) array {
	return a.like(func(t, z, y, x int) byte { return a.at(t, z, a.height-1-y, x) })
}

func reversed(a array) array {
	return a.like(func(t, z, y, x int) byte { return a.at(t, a.depth-1-z, y, x) })
}

// dilated returns the maximum of 3 by 3 pixels in so many planes.
func dilated(a array, planes int) array {
	return a.like(func(t, z, y, x int) (most byte) {
		for i := range 9 * planes {
			most = max(most, a.at(t, z+i/9-planes/2, y+i/3%3-1, x+i%3-1))
		}
		return most
	})
}

func projected(a array) array {
	return painted(a.times, 1, a.height, a.width, func(t, _, y, x int) (most byte) {
		for z := range a.depth {
			most = max(most, a.at(t, z, y, x))
		}
		return most
	})
}

// withNeighbours returns what code makes of each frame with halo-t=1.
func withNeighbours(a array) array {
	return a.like(func(t, z, y, x int) byte {
		frame := func(t int) byte { return a.at(kernels.BorderReflect101.At(t, a.times), z, y, x) }
		return 255 - frame(t-1) - 3*frame(t) - 5*frame(t+1)
	})
}

var planeReferences = []reference{
	{"", func(a array) array { return a }},
	{"invert dilate:size=3", func(a array) array { return dilated(inverted(a), 1) }},
	{"dilate:size=3 flip:axis=y", func(a array) array { return upsideDown(dilated(a, 1)) }},
	{"crop:x=3,y=5", func(a array) array {
		return painted(a.times, a.depth, a.height-5, a.width-3, func(t, z, y, x int) byte { return a.at(t, z, y+5, x+3) })
	}},
	{"dilate:size=3 exec:command=a,block=16,halo=2 dilate:size=3", func(a array) array { return dilated(inverted(dilated(a, 1)), 1) }},
	{"exec:command=a,block=whole,batch-images=4", inverted},
}

var stackReferences = []reference{
	{"dilate:size=3,size-z=3", func(a array) array { return dilated(a, 3) }},
	{"invert dilate:size=3,size-z=5 invert dilate:size=3,size-z=3", func(a array) array {
		return dilated(inverted(dilated(inverted(a), 5)), 3)
	}},
	{"invert flip:axis=z", func(a array) array { return reversed(inverted(a)) }},
	{"invert project:method=max", func(a array) array { return projected(inverted(a)) }},
	{"flip:axis=y dilate:size=3,size-z=3", func(a array) array { return dilated(upsideDown(a), 3) }},
	{"invert project:method=first", func(a array) array {
		return painted(a.times, 1, a.height, a.width, inverted(a).at)
	}},
	{"border:top=80,bottom=0,left=0,right=0,value=0 flip:axis=z", func(a array) array {
		a = reversed(a)
		return painted(a.times, a.depth, 80+a.height, a.width, func(t, z, y, x int) byte {
			if y < 80 {
				return 0
			}
			return a.at(t, z, y-80, x)
		})
	}},
	{"exec:command=a,block=whole,batch-images=3 flip:axis=y exec:command=b,halo-t=1", func(a array) array {
		return withNeighbours(upsideDown(inverted(a)))
	}},
	{"crop:z=1", func(a array) array {
		return painted(a.times, a.depth-1, a.height, a.width, func(t, z, y, x int) byte { return a.at(t, z+1, y, x) })
	}},
	{"exec:command=a,block=16 dilate:size=3,size-z=3", func(a array) array { return dilated(inverted(a), 3) }},
	{"exec:command=a,block=16,halo=1,block-z=2,halo-z=1", inverted},
	{"dilate:size=3,size-z=3 exec:command=a,block=16,block-z=2 flip:axis=z", func(a array) array {
		return reversed(inverted(dilated(a, 3)))
	}},
	{"invert exec:command=a,block=16,halo-t=1", func(a array) array { return withNeighbours(inverted(a)) }},
	{"exec:command=a,halo-t=1 exec:command=b,block=whole,batch-images=3,halo-t=1", func(a array) array {
		return withNeighbours(withNeighbours(a))
	}},
}

func TestPlaneEqualsReference(t *testing.T) {
	rng := random(t)
	for _, r := range planeReferences {
		a := noise(rng, 1, 1, 6+rng.IntN(150), 4+rng.IntN(40))
		for _, f := range []*file{a.pgm(t), a.zarr(t, 1, 1+rng.IntN(40), 4+rng.IntN(40))} {
			if got := (job{ops: r.ops}).run(t, f); !bytes.Equal(got.samples(), r.of(a).samples) {
				t.Errorf("%s on %s: wrong samples", r.ops, f.root)
			}
		}
	}
}

// Neither the chunks of INPUT nor the height of tiles nor the memory of the thread changes a sample.
func TestStackEqualsReference(t *testing.T) {
	t.Parallel()
	rng := random(t)
	for _, r := range slices.Concat(planeReferences, stackReferences) {
		a := noise(rng, 2+rng.IntN(2), 2+rng.IntN(4), 6+rng.IntN(90), 4+rng.IntN(20))
		want := r.of(a).samples
		for i, f := range a.files(t, rng) {
			o := job{ops: r.ops}.open(t, f)
			thread := o.thread()
			thread.TileRows, thread.Memory = rng.IntN(20), rng.Int64N(2)

			if !bytes.Equal(o.run(t, thread).samples(), want) {
				t.Errorf("%s on file %d: wrong samples with tiles of %d rows and memory %d", r.ops, i, thread.TileRows, thread.Memory)
			}
		}
	}
}

func TestStackEqualsItsPlanes(t *testing.T) {
	rng := random(t)
	for _, ops := range []string{"equalize", "blur:size=5 otsu components", "rotate:angle=90 resize:width=60%", "rotate:angle=20"} {
		a, j := noise(rng, 2, 3, 6+rng.IntN(90), 8+rng.IntN(20)), job{ops: ops}
		var want []byte
		for n := range a.planes() {
			want = append(want, j.run(t, a.plane(n).pgm(t)).samples()...)
		}

		for i, f := range a.files(t, rng) {
			if !bytes.Equal(j.run(t, f).samples(), want) {
				t.Errorf("%s on file %d: wrong samples", ops, i)
			}
		}
	}
}

// A histogram does not depend on where the samples lie, so a volume gives the same as its planes one below the other.
func TestHistogramOfVolume(t *testing.T) {
	rng := random(t)
	a := dilated(noise(rng, 2, 4, 6+rng.IntN(90), 11), 1)
	tall := array{a.times, 1, a.depth * a.height, a.width, a.samples}
	want := job{ops: "equalize"}.run(t, tall.tiff(t))

	for i, f := range a.files(t, rng) {
		if !(job{ops: "equalize:over=volume"}).run(t, f).equals(want) {
			t.Errorf("file %d: wrong samples", i)
		}
	}
}

// spot returns a plane of zeros, except for a square that ends at column 256.
func spot() array {
	return painted(1, 1, 128, 384, func(_, _, y, x int) byte {
		if y/16 == 3 && x/16 == 15 {
			return byte(x ^ y)
		}
		return 0
	})
}

// Chunks that INPUT does not store count as zeros.
func TestEmptySpace(t *testing.T) {
	a := spot()
	o := job{ops: "dilate:size=3 invert"}.open(t, a.zarr(t, 1, 32, 32))
	if o.Occupied == nil {
		t.Error("the empty space was not found")
	}
	if !bytes.Equal(o.run(t, o.thread()).samples(), inverted(dilated(a, 1)).samples) {
		t.Error("wrong samples")
	}
}

func TestProgressRisesToOne(t *testing.T) {
	f := noise(random(t), 2, 3, 150, 9).zarr(t, 2, 32, 9)
	for _, j := range []job{
		{ops: "invert"}, {ops: "equalize otsu", settings: "page=1"}, {ops: "equalize"}, {ops: "dilate:size-z=3"}, {ops: "otsu:over=volume"},
	} {
		o, latest := j.open(t, f), 0.0
		thread := o.thread()
		thread.Progress = func(done float64) {
			if done < latest {
				t.Errorf("%s: progress fell from %v to %v", j.ops, latest, done)
			}
			latest = done
		}

		o.run(t, thread)
		if latest != 1 {
			t.Errorf("%s: progress ended at %v", j.ops, latest)
		}
	}
}
