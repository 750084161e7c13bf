package raster

import (
	"path/filepath"
	"testing"

	"halorun/internal/codec/deepzoom"
	"halorun/internal/raster/source"
	"halorun/internal/raster/source/sourcetest"
	"halorun/internal/samples"
	"halorun/internal/scratch"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/internal/worker"
)

// checkLaws checks the source of an image, and returns its format.
func checkLaws(t *testing.T, name string, open func(*testing.T) *Reader) (format string) {
	t.Run(name, func(t *testing.T) {
		sourcetest.Laws(t, 1, func() source.Source {
			r := open(t)
			format = r.Info().Format
			return r.source
		})
		r := open(t)
		in := r.Info()
		err := r.EachRow(func([]byte) {})
		if pixels := int64(in.Width * in.Height * (1 + len(in.With))); err != nil || r.Decoded() > pixels && !Named(format).Links() {
			t.Errorf("%d pixels were decoded of %d: %v", r.Decoded(), pixels, err)
		}
	})
	return format
}

// opened returns a function that takes the results of Open.
func opened(t *testing.T) func(*Reader, error) *Reader {
	return func(r *Reader, err error) *Reader {
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { r.Close() })
		return r
	}
}

// The source of each format obeys the laws, with and without a step. HEIC and AVIF need another program.
func TestLawsOfFormats(t *testing.T) {
	p, dir, paths := draw(150, 131, 3, 1), t.TempDir(), map[string]Options{}
	for _, f := range fixtures(t) {
		paths[f.path()] = Options{}
	}
	for _, f := range Formats() {
		if f.Reads.Parse != nil && !f.Folder && !f.Writes.NeedsProgram() && p.output(f.Name).Check() == nil {
			paths[save(t, filepath.Join(dir, "a."+f.Name), write(t, p, f.Name, false, atOnce(p)))] = p.options(f.Name)
		}
	}
	paths[save(t, filepath.Join(dir, "a.pfm"), append([]byte("Pf 50 49 -1\n"), p.data...))] = Options{}
	paths[save(t, filepath.Join(dir, "f.npy"), npyOf("{'descr': '|u1', 'fortran_order': True, 'shape': (131, 150, 3)}", p.data))] = Options{}
	if !testsample.Quick() {
		addFilesOfTools(t, dir, paths)
	}
	tiled := p.output("dzi")
	tiled.Block = 32
	pyramid, _ := writtenFiles(t, tiled)
	zarrs, cases := goldenZarrs(t)

	seen := map[string]bool{}
	for _, depth := range []string{DepthKeep, DepthFloat} {
		for path, o := range paths {
			o.MaxPixels, o.Depth = 1<<24, depth
			seen[checkLaws(t, filepath.Base(path), func(t *testing.T) *Reader { return openWithSidecar(t, path, o) })] = true
		}
		o := Options{Request: Request{MaxPixels: 1 << 24, Depth: depth}, Page: 1}
		for name := range cases {
			seen[checkLaws(t, name, func(t *testing.T) *Reader { return opened(t)(Open(zarrs.root(name), name, o)) })] = true
		}
		seen[checkLaws(t, "dzi", func(t *testing.T) *Reader { return opened(t)(Open(pyramid.root("a/"+deepzoom.Description), "a", o)) })] = true
	}

	for path, o := range paths {
		o.MaxPixels, o.Depth = 1<<24, DepthKeep
		checkFaults(t, local.Store{}, path, o)
	}
	o := Options{Request: Request{MaxPixels: 1 << 24, Depth: DepthKeep}, Page: 1}
	for name := range cases {
		root, _ := zarrs.root(name).Stat()
		checkFaults(t, zarrs, root.Name, o)
	}
	checkFaults(t, pyramid, "a/"+deepzoom.Description, o)

	for _, f := range append(Formats(), readerFormat()) {
		if f.Reads.Codec != "" && !f.Reads.NeedsProgram() && !seen[f.Name] && !testsample.Quick() {
			t.Errorf("no file has the format %s", f.Name)
		}
	}
}

// addFilesOfTools adds the formats that only GDAL writes, and one that only Python reads. dir has a.tiff.
func addFilesOfTools(t *testing.T, dir string, paths map[string]Options) {
	testsample.Need(t, "python:numpy", "gdal_translate", "gdalbuildvrt")
	gdalTool(t, dir, "gdal_translate", "-a_ullr", "0", "131", "150", "0", "-co", "BLOCKXSIZE=64", "-co", "BLOCKYSIZE=64", "a.tiff", "a.jp2")
	gdalTool(t, dir, "gdal_translate", "-a_ullr", "90", "99", "390", "-163", "-a_nodata", "9", "-of", "COG", "-co", "BLOCKSIZE=128", "a.tiff", "b.tif")
	gdalTool(t, dir, "gdalbuildvrt", "-resolution", "highest", "nearest.vrt", "a.jp2", "b.tif")
	gdalTool(t, dir, "gdalbuildvrt", "-r", "cubic", "cubic.vrt", "nearest.vrt", "b.tif")
	for name, level := range map[string]int{"a.jp2": 0, "b.tif": 1, "nearest.vrt": 0, "cubic.vrt": 0} {
		paths[filepath.Join(dir, name)] = Options{Request: Request{Copy: source.Copy{Level: level}}}
	}
	python := &worker.Reader{Name: "@/a.py", Source: []byte("from numpy import load"), Python: "/usr/bin/python3"}
	t.Cleanup(worker.StopReaders)
	paths[save(t, filepath.Join(dir, "wide"), arrayOf("|u1", "(70, 8300)", draw(8300, 70, 1, 2).data))] = Options{Reader: python}
}

// Views over files that are read from their tops obey the laws, too.
func TestLawsOfLists(t *testing.T) {
	t.Parallel()
	s, names := &linkedFiles{files: map[string][]byte{}}, []string{"/a.png", "/b.jpeg", "/c.pgm"}
	for i, name := range names {
		p := draw(60, 50, 1, uint64(i))
		s.files[name] = write(t, p, name[3:], false, atOnce(p))
	}
	for name, o := range map[string]Options{
		"bands":    {StackOptions: StackOptions{Along: "c"}},
		"median":   {StackOptions: StackOptions{Along: "z"}, Request: Request{Project: "median"}},
		"partners": {StackOptions: StackOptions{Along: "c"}, PartnerOptions: PartnerOptions{With: []With{{Name: "a", File: names[0]}}}},
	} {
		checkLaws(t, name, func(t *testing.T) *Reader { return opened(t)(s.stackOf(names, o)) })
		o.MaxPixels, o.Policy.Depth, o.Planes, o.Scratch = 1<<20, samples.KeepDepth, MainPlanes, scratch.InMemory
		checkFaults(t, s, ListName, o)
	}
}
