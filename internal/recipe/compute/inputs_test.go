package compute

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/storage/storagetest"
	"halorun/internal/testutil/testsample"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func random(t testing.TB) *rand.Rand { return rand.New(rand.NewPCG(testsample.Seed(t), 0)) }

// array is a stack of grey planes of uint8.
type array struct {
	times, depth, height, width int
	samples                     []byte
}

// painted returns an array with the samples of a function.
func painted(times, depth, height, width int, sample func(t, z, y, x int) byte) array {
	a := array{times, depth, height, width, make([]byte, times*depth*height*width)}
	for i := range a.samples {
		plane := i / (width * height)
		a.samples[i] = sample(plane/depth, plane%depth, i/width%height, i%width)
	}
	return a
}

func noise(rng *rand.Rand, times, depth, height, width int) array {
	return painted(times, depth, height, width, func(_, _, _, _ int) byte { return byte(rng.Uint32()) })
}

// at returns the sample that is nearest to a place.
func (a array) at(t, z, y, x int) byte {
	inside := func(i, size int) int { return min(max(i, 0), size-1) }
	plane := inside(t, a.times)*a.depth + inside(z, a.depth)
	return a.samples[(plane*a.height+inside(y, a.height))*a.width+inside(x, a.width)]
}

// like returns an array of the same size.
func (a array) like(sample func(t, z, y, x int) byte) array {
	return painted(a.times, a.depth, a.height, a.width, sample)
}

func (a array) planes() int { return a.times * a.depth }

func (a array) plane(n int) array {
	size := a.height * a.width
	return array{1, 1, a.height, a.width, a.samples[n*size:][:size]}
}

// file is an image in a store of its own. It counts the objects that are open.
type file struct {
	storagetest.Memory
	root  string
	fault *fault // of each Open and ReadAt; may be nil
	open  atomic.Int64
}

func (f *file) Open(ctx context.Context, name string) (storage.Object, error) {
	if err := f.fault.next(); err != nil {
		return nil, err
	}
	o, err := f.Memory.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	f.open.Add(1)
	return &object{Object: o, file: f}, nil
}

func (f *file) openRoot(ctx context.Context) (storage.File, error) {
	o, err := f.Open(ctx, f.root)
	if err != nil {
		return storage.File{}, err
	}
	return storage.File{Context: ctx, Object: storage.Linked(o, f, f.root)}, nil
}

type object struct {
	storage.Object
	file   *file
	failed atomic.Bool
}

func (o *object) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	if err := o.file.fault.next(); err != nil {
		o.failed.Store(true)
		return 0, err
	}
	return o.Object.ReadAt(context.WithoutCancel(ctx), at, bufs...) // like a local file
}

// Failure is for storage.Failure, since a parser may take a failed read for the end of the file.
func (o *object) Failure() error {
	if o.failed.Load() {
		return errBroken
	}
	return nil
}

func (o *object) Close() error {
	o.file.open.Add(-1)
	return o.Object.Close()
}

func fileWith(t testing.TB, name string, content []byte) *file {
	f := &file{root: "mem://images/" + name}
	storagetest.Put(t, &f.Memory, f.root, content)
	return f
}

const zarrFolder = "mem://images/in.zarr/"

// emptyZarr returns a Zarr with the size of the array, and without any chunk.
func (a array) emptyZarr(t testing.TB, depth, height, width int) *file {
	f := fileWith(t, "in.zarr/.zarray", fmt.Appendf(nil, `{"zarr_format": 2, "shape": [%d, %d, %d, %d], "chunks": [1, %d, %d, %d],
		"dtype": "|u1", "order": "C", "fill_value": 0, "filters": null, "compressor": null}`,
		a.times, a.depth, a.height, a.width, depth, height, width))
	storagetest.Put(t, &f.Memory, zarrFolder+".zattrs", []byte(`{"_ARRAY_DIMENSIONS": ["t", "z", "y", "x"]}`))
	return f
}

// blank returns a file of zeros that may be larger than any memory.
func blank(t testing.TB, times, depth, height, width int) *file {
	return array{times, depth, height, width, nil}.emptyZarr(t, 1, 256, 256)
}

// zarr stores the array in chunks of so many planes along z, rows and columns. Chunks of zeros are left out.
func (a array) zarr(t testing.TB, depth, height, width int) *file {
	f := a.emptyZarr(t, depth, height, width)
	deep, down, across := ceilDiv(a.depth, depth), ceilDiv(a.height, height), ceilDiv(a.width, width)
	for n := range a.times * deep * down * across {
		time, slab, row, column := n/across/down/deep, n/across/down%deep, n/across%down, n%across
		chunk := painted(1, depth, height, width, func(_, z, y, x int) byte {
			return a.at(time, slab*depth+z, row*height+y, column*width+x)
		})
		if slices.Max(chunk.samples) > 0 {
			storagetest.Put(t, &f.Memory, fmt.Sprintf("%s%d.%d.%d.%d", zarrFolder, time, slab, row, column), chunk.samples)
		}
	}
	return f
}

// tiff stores the array as a hyperstack of ImageJ, whose planes are pages without chunks.
func (a array) tiff(t testing.TB) *file {
	const text, long = 2, 4 // types of fields
	description := fmt.Sprintf("ImageJ=1.53t\nimages=%d\nslices=%d\nframes=%d\nhyperstack=true\n\x00", a.planes(), a.depth, a.times)
	le, size := binary.LittleEndian, a.height*a.width

	b := append([]byte("II*\x00\x00\x00\x00\x00"), description...)
	link, pixels := 4, len(b)
	b = append(b, a.samples...)
	for n := range a.planes() {
		fields := [][4]int{ // tag, type, count, value
			{256, long, 1, a.width}, {257, long, 1, a.height}, {258, long, 1, 8}, {259, long, 1, 1}, {262, long, 1, 1},
			{270, text, len(description), 8}, {273, long, 1, pixels + n*size}, {278, long, 1, a.height}, {279, long, 1, size},
		}
		le.PutUint32(b[link:], uint32(len(b)))
		b = le.AppendUint16(b, uint16(len(fields)))
		for _, f := range fields {
			b = le.AppendUint16(le.AppendUint16(b, uint16(f[0])), uint16(f[1]))
			b = le.AppendUint32(le.AppendUint32(b, uint32(f[2])), uint32(f[3]))
		}
		link, b = len(b), le.AppendUint32(b, 0)
	}
	return fileWith(t, "in.tif", b)
}

// netpbm returns the content of a PGM with the samples of one plane.
func (a array) netpbm() []byte {
	return fmt.Appendf(nil, "P5\n%d %d\n255\n%s", a.width, a.height, a.samples)
}

func (a array) pgm(t testing.TB) *file { return fileWith(t, "in.pgm", a.netpbm()) }

// files returns the array as pages, in flat chunks, and in chunks that planes share.
func (a array) files(t testing.TB, rng *rand.Rand) []*file {
	height, width := 8+rng.IntN(a.height), a.width/2+rng.IntN(a.width)
	return []*file{a.tiff(t), a.zarr(t, 1, height, width), a.zarr(t, 2+rng.IntN(2), height, width)}
}
