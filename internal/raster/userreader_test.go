package raster_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
	"halorun/internal/worker"
)

// The file's text is a Python expression for the shape, the axes and the chunks. The array refuses parts of chunks.
const countingReader = `import numpy
class Array:
    def __getitem__(self, box):
        for s, chunk, size, axis in zip(box, self.chunks, self.shape, self.axes):
            assert axis not in "yx" or s.start % chunk == 0 and (s.stop % chunk == 0 or s.stop == size), box
        return self.values[box]
def load(name):
    a = Array()
    sizes, a.axes, chunks = eval(open(name).read())
    a.shape, a.chunks, a.dtype = [sizes[x] for x in a.axes], [chunks[x] for x in a.axes], numpy.dtype(">u2")
    values = numpy.arange(numpy.prod(a.shape)).astype(a.dtype).reshape([sizes[x] for x in "zyxc"])
    a.values = values.transpose(["zyxc".index(x) for x in a.axes])
    return a
`

// Any part of any plane has the array's samples, however its axes are ordered and its chunks are cut.
func TestReaderGivesTheArray(t *testing.T) {
	testsample.Need(t, "python:numpy")
	const python, depth, height, width, bands = "/usr/bin/python3", 3, 70, 1100, 5
	t.Cleanup(worker.StopReaders)
	reader := &worker.Reader{Name: "@/counting.py", Source: []byte(countingReader), Python: python}
	for _, axes := range []string{"zyxc", "czyx", "xzcy"} {
		path := filepath.Join(t.TempDir(), axes)
		text := fmt.Sprintf("dict(z=%d, y=%d, x=%d, c=%d), %q, dict(z=2, y=30, x=500, c=2)", depth, height, width, bands, axes)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		for z := range depth {
			f, err := local.Open(t.Context(), path)
			if err != nil {
				t.Fatal(err)
			}
			chosen := []int{5, 1, 2, 4}
			r, err := raster.Open(f, path, raster.Options{
				Request: raster.Request{MaxPixels: 1 << 30, Bands: chosen, Depth: raster.DepthKeep},
				Reader:  reader, Page: z + 1,
			})
			if err != nil {
				t.Fatal(err)
			}
			const left, top, columns = 990, 58, 20 // across the corner of four cells
			rows := make([][]byte, 4)
			for i := range rows {
				rows[i] = make([]byte, columns*r.Info().PixelBytes())
			}
			if err := r.ReadPart(left, top, rows); err != nil {
				t.Fatal(err)
			}
			for i, row := range rows {
				var want []byte
				for x := left; x < left+columns; x++ {
					for _, band := range chosen {
						v := ((z*height+top+i)*width+x)*bands + band - 1
						want = append(want, byte(v), byte(v>>8))
					}
				}
				if !bytes.Equal(row, want) {
					t.Fatalf("axes %s, plane %d, row %d: got %v, want %v", axes, z, top+i, row, want)
				}
			}
			r.Close()
		}
	}
}

// The file's text has the attributes of an array whose samples are all masked, or none.
const attributesReader = `import numpy
class Array:
    shape, axes, dtype, masked = (3, 2, 2), "cyx", "u2", False
    def __getitem__(self, box):
        return numpy.ma.array(numpy.ones(self.shape, self.dtype), mask=self.masked)[box]
def load(name):
    return type("Changed", (Array,), eval(f"dict({open(name).read()})"))()
`

// What does not fit the array is refused, or dropped with a notice.
func TestReaderLosesNothingSilently(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Cleanup(worker.StopReaders)
	reader := &worker.Reader{Name: "@/attributes.py", Source: []byte(attributesReader), Python: "/usr/bin/python3"}
	read := func(attributes string) (notices []string, first byte, _ error) {
		path := filepath.Join(t.TempDir(), "array")
		if err := os.WriteFile(path, []byte(attributes), 0o600); err != nil {
			t.Fatal(err)
		}
		f, err := local.Open(t.Context(), path)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		r, err := raster.Open(f, path, raster.Options{
			Request: raster.Request{MaxPixels: 1 << 62, Depth: raster.DepthKeep},
			Reader:  reader, Page: 1,
		})
		if err != nil {
			return nil, 0, err
		}
		defer r.Close()
		pixel := make([]byte, r.Info().PixelBytes())
		err = r.ReadPart(0, 0, [][]byte{pixel})
		return r.Info().Notices.Lines(), pixel[0], err
	}
	for attributes, c := range map[string]struct {
		refusal string
		notices []string
		first   byte
	}{
		`scale=[1, 2, 3], channels=list("abc")`:             {first: 1},
		`axes="tyx", scale=[2, 2, 2], channels=[""] * 3`:    {first: 1},
		`axes="tyx", scale=[1, 2, 3]`:                       {refusal: "scale 3 axes"},
		`axes="tyx", offset=[0, 0, 5]`:                      {refusal: "offset 3 axes"},
		`axes="tyx", band_units=["m", "m", "K"]`:            {first: 1, notices: []string{"band_units 3"}},
		`channels=["a", "b"]`:                               {first: 1, notices: []string{"channels 2 3"}},
		`shape=(4, 2**30, 2**30), chunks=(4, 2**30, 2**30)`: {refusal: "chunks 1073741824"},
		`masked=True`:           {refusal: "masked nodata"},
		`masked=True, nodata=7`: {first: 7},
	} {
		notices, first, err := read(attributes)
		refused := testfacts.States(err, strings.Fields(c.refusal)...)
		if c.refusal != "" && !refused || c.refusal == "" && (err != nil || first != c.first || !testfacts.StateEach(notices, c.notices...)) {
			t.Errorf("%s: sample %d, notices %q, error %v", attributes, first, notices, err)
		}
	}
}
