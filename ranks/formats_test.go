package ranks_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/testutil/testsample"
	"halorun/ranks"
)

// inputs writes one image of 41×66 pixels in several formats. Some are converted row by row;
// others can only be read from top to bottom.
func inputs(t *testing.T, dir string) map[string]raster.Options {
	t.Helper()
	const width, height = 41, 66
	sample := func(x, y, c int) byte { return byte((x*x/7 + y*y/5 + (x^y)*3 + 40*c) % 256) }
	var text, alpha, wide, floats, raw bytes.Buffer
	for y := range height {
		for x := range width {
			for c := range 3 {
				v := sample(x, y, c)
				fmt.Fprintln(&text, v)
				alpha.WriteByte(v)
				wide.Write([]byte{v, byte(x)})
				floats.Write(binary.LittleEndian.AppendUint32(nil, math.Float32bits(float32(v)/2)))
				raw.Write([]byte{v})
			}
			alpha.WriteByte(byte(y))
			raw.Write([]byte{1, 2})
		}
	}
	dict := fmt.Sprintf("{'descr': '<f4', 'fortran_order': False, 'shape': (%d, %d, 3)}", height, width)
	files := map[string]struct {
		header  string
		body    []byte
		options raster.Options
	}{
		"in.p3":    {fmt.Sprintf("P3 %d %d 255\n", width, height), text.Bytes(), raster.Options{}},
		"alpha.p7": {fmt.Sprintf("P7\nWIDTH %d\nHEIGHT %d\nDEPTH 4\nMAXVAL 255\nTUPLTYPE RGB_ALPHA\nENDHDR\n", width, height), alpha.Bytes(), raster.Options{}},
		"in.p6":    {fmt.Sprintf("P6 %d %d 65535\n", width, height), wide.Bytes(), raster.Options{}},
		"in.npy":   {"\x93NUMPY\x01\x00" + string(binary.LittleEndian.AppendUint16(nil, uint16(len(dict)))) + dict, floats.Bytes(), raster.Options{Request: raster.Request{Scale: &raster.Scale{Min: 0, Max: 127.5}}}},
		"in.raw": {"before", raw.Bytes(), raster.Options{
			Request:  raster.Request{Bands: []int{1, 2, 3}},
			Geometry: &raster.Geometry{Width: width, Height: height, Channels: 5, Offset: 6},
		}},
	}
	options := make(map[string]raster.Options)
	for name, f := range files {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, append([]byte(f.header), f.body...), 0o666); err != nil {
			t.Fatal(err)
		}
		options[path] = f.options
	}
	return options
}

// TestFormats checks the law of the same bytes for formats that consist of a header and
// uncompressed rows, and for inputs that differ only in their sample format.
func TestFormats(t *testing.T) {
	testsample.SlowIfRacing(t)
	t.Parallel()
	setups := []setup{{size: 1}, {size: 3, tileRows: 7}, {size: 4, tileRows: 1, private: true, head: 4}, {size: 2, threads: 3, hosts: 1}, {size: 5, head: 2, hosts: 1}}
	ops := []string{"edges:low=20,high=60", "blur:size=5"}
	colour := []string{"blur:size=9"}
	all, step := inputs(t, t.TempDir()), len(setups)
	turn := int(testsample.Seed(t) % 1000)
	for f, format := range []string{"pam", "npy", "raw", "rgb", "gray"} {
		for c, ops := range [][]string{ops, colour} {
			t.Run(fmt.Sprint(format, ops), func(t *testing.T) {
				t.Parallel()
				var want []byte
				// Each result comes from all inputs and all setups. Their pairs take turns.
				for i, in := range slices.Sorted(maps.Keys(all)) {
					job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: ops, Format: format, Read: all[in]}}
					job.Read.Depth, job.Read.Bands = raster.Depth8, []int{1, 2, 3}
					for k, s := range setups {
						if (turn+f+c+i+k)%step != 0 {
							continue
						}
						got := run(t, job, s)
						if want == nil {
							want = got
						}
						if !bytes.Equal(got, want) {
							t.Errorf("%s, %+v: the file differs", filepath.Base(in), s)
						}
					}
				}
			})
		}
	}
}
