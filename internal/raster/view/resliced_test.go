package view_test

import (
	"bytes"
	"image"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/samples"
	"halorun/internal/scratch"
	"halorun/kernels/dtype"
)

// noiseVolume counts the voxels that are decoded.
type noiseVolume struct {
	source.Arrangement
	size    [3]int
	t       dtype.Type
	voxels  []byte // two bands
	decoded int
}

func newNoiseVolume(r *rand.Rand, t dtype.Type) *noiseVolume {
	v := &noiseVolume{size: [3]int{1 + r.IntN(150), 1 + r.IntN(40), 1 + r.IntN(40)}, t: t}
	v.voxels = make([]byte, v.size[0]*v.size[1]*v.size[2]*2*t.Bytes())
	for i := range len(v.voxels) / t.Bytes() {
		t.Set(v.voxels, i, float64(r.IntN(128)))
	}
	planes := metadata.Planes{Z: metadata.Axis{Size: v.size[2]}}
	for z := range v.size[2] {
		planes.Places = append(planes.Places, metadata.Place{Z: z})
	}
	v.Count, v.Series = v.size[2], []metadata.Series{{Planes: planes}}
	return v
}

func (v *noiseVolume) Open(z int, o source.Request) (source.Source, error) {
	layout := samples.Plain(2, 8*v.t.Bytes())
	layout.Type = v.t
	h := source.NewHeader(v.size[0], v.size[1], layout)
	h.Deliver = func(*samples.Step) (source.Source, error) {
		return h.Decoder(source.Chunks{Grid: chunkrows.Grid{Width: 50, Height: 7}}, func(b source.Box) error {
			v.decoded += b.Dx() * b.Dy()
			b.CopyFrom(source.BoxIn(v.voxels[z*len(v.voxels)/v.Count:], h.Bounds(), b.PixelBytes))
			return nil
		}), nil
	}
	return h.Open(o)
}

// at is the reference for one sample.
func (v *noiseVolume) at(p metadata.Vector, band int, filter string) (sum float64) {
	for k := range p {
		if p[k] < -0.5 || p[k] >= float64(v.size[k])-0.5 {
			return 0
		}
		if filter == view.FilterNearest {
			p[k] = math.Floor(p[k] + 0.5)
		}
	}
	for corner := range 8 {
		weight, index := 1.0, 0
		for k := 2; k >= 0; k-- {
			i := math.Floor(p[k]) + float64(corner>>k&1)
			weight *= 1 - math.Abs(p[k]-i)
			index = index*v.size[k] + min(max(int(i), 0), v.size[k]-1)
		}
		sum += weight * v.t.At(v.voxels, 2*index+band)
	}
	return sum
}

func TestReslicedLaws(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for i := range 30 {
		from := newNoiseVolume(r, dtype.All()[i%10])
		filter := []string{view.FilterLinear, view.FilterNearest, view.FilterArea}[i/10]
		grid := view.VoxelGrid{Size: [3]int{23, 19, 5}}
		for k, major := range r.Perm(3) {
			for axis := range 3 {
				if axis == major || i%3 > 0 {
					grid.On[k][axis] = r.NormFloat64() * float64(from.size[k]) / 30
				}
			}
			grid.On[k][3] = float64(from.size[k])/2.3 - grid.On.At(metadata.Vector{11, 9, 2})[k]
		}

		whole := readResliced(t, from, grid, filter, 0, chunkrows.Grid{Width: 23, Height: 19})
		if parts := readResliced(t, from, grid, filter, 1, chunkrows.Grid{Width: 9, Height: 4}); !bytes.Equal(parts, whole) {
			t.Fatalf("case %d: small boxes from a scratch file differ from whole planes", i)
		}
		for n := 0; filter != view.FilterArea && n < len(whole)/from.t.Bytes(); n++ {
			index := metadata.Vector{float64(n / 2 % 23), float64(n / 2 / 23 % 19), float64(n / 2 / 23 / 19)}
			got, want := from.t.At(whole, n), from.at(grid.On.At(index), n%2, filter)
			if math.Abs(got-want) > math.Abs(from.t.Nearest(want)-want)+1e-4 {
				t.Fatalf("case %d: voxel %v is %v, want %v", i, index, got, want)
			}
		}
	}
}

// readResliced reads all planes in parts, and checks that no voxel is decoded twice.
func readResliced(t *testing.T, from *noiseVolume, grid view.VoxelGrid, filter string, memory int64, parts chunkrows.Grid) (all []byte) {
	file, err := scratch.New(scratch.In(t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var end atomic.Int64
	bricks := &view.Bricks{Reserve: func(n int64, _ scratch.Maker) (*scratch.File, int64, error) {
		return file, end.Add(n) - n, nil
	}}
	v := (&view.Resliced{VoxelGrid: grid, From: from, Filter: filter, Bricks: bricks}).Arrange()
	from.decoded = 0
	for z := range v.Arranged().Count {
		s, err := v.Open(z, source.Request{Depth: samples.Keep, Limits: source.Limits{Memory: memory}})
		if err != nil {
			t.Fatal(err)
		}
		box, _ := source.BorrowBox(image.Rect(0, 0, grid.Size[0], grid.Size[1]), s.Describe().PixelBytes())
		if err := box.Assemble(parts, s.Read); err != nil {
			t.Fatal(err)
		}
		all = append(all, bytes.Join(box.Rows(), nil)...)
	}
	if voxels := from.size[0] * from.size[1] * from.size[2]; from.decoded > voxels {
		t.Errorf("%d of %d voxels were decoded", from.decoded, voxels)
	}
	if spilled := end.Load() > 0; spilled != (memory > 0) {
		t.Errorf("with a memory of %d, the scratch file was used: %v", memory, spilled)
	}
	return all
}
