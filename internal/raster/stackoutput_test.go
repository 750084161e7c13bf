package raster

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"halorun/internal/codec/npy"
	"halorun/internal/metadata"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/kernels/dtype"
)

// along returns a series whose planes lie in the order t, c, z.
func along(times, channels, depths int) (s metadata.Series) {
	s.T.Size, s.Z.Size = times, depths
	for i := range times * channels * depths {
		s.Places = append(s.Places, metadata.Place{Z: i % depths, C: i / depths % channels, T: i / depths / channels})
	}
	return s
}

// stackOf returns the Output of some series. Each has one of the forms, or all have the only one.
func stackOf(forms []Output, series ...metadata.Series) Output {
	s := &OutputStack{Arrangement: &Arrangement{Series: series}, Forms: slices.Clone(forms)}
	for i := range series {
		for range series[i].Places {
			if len(series) > 1 {
				series[i].Of, s.Form = append(series[i].Of, s.Count), append(s.Form, i%len(forms))
			}
			s.Count++
		}
	}
	for i := range forms {
		s.Forms[i].Stacked, s.Forms[i].Scratch = true, temporary
	}
	o := s.Forms[0]
	o.Stack = s
	return o
}

// writeStack writes the planes that slope gives, and returns them.
func writeStack(t testing.TB, o Output, to storage.Writer) (planes [][]byte) {
	t.Helper()
	if err := o.Check(); err != nil {
		t.Fatal(err)
	}
	w, y := NewWriter(t.Context(), to, o, true), 0
	defer w.Abort()
	for plane := range o.Stack.Count {
		form := o.Stack.Forms[o.Stack.FormOf(plane)]
		planes = append(planes, slope(form, plane))
		if err := w.WriteRows(y, slices.Collect(slices.Chunk(planes[plane], form.Width*form.PixelBytes()))); err != nil {
			t.Fatal(err)
		}
		y += form.Height
	}
	if err := w.Finish(); err != nil {
		t.Fatal(err)
	}
	return planes
}

// stackFolder returns a new folder with the stack, and its planes.
func stackFolder(t *testing.T, o Output) (string, [][]byte) {
	t.Helper()
	folder := t.TempDir()
	to, err := local.Store{}.Write(t.Context(), folder)
	if err != nil {
		t.Fatal(err)
	}
	defer to.Close()
	return folder, writeStack(t, o, to)
}

// stackFile returns the bytes of a stack, and its planes.
func stackFile(t *testing.T, o Output) ([]byte, [][]byte) {
	t.Helper()
	path := save(t, t.TempDir()+"/stack", nil)
	to, err := local.Store{}.Write(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	defer to.Close()
	planes := writeStack(t, o, to)
	file, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return file, planes
}

// Series of different kinds become the images of OME-XML, and keep their samples in strips and in tiles.
func TestTIFFSeries(t *testing.T) {
	t.Parallel()
	for _, o := range []Output{{Format: "tiff"}, {
		Image:  metadata.Image{Nodata: "0", Mask: metadata.MaskIsNodata},
		Format: "tiff", Compression: "lzw",
	}, {Format: "ome-tiff"}} {
		o.Width, o.Height, o.Channels = 50, 9, 1
		other := o
		other.Width, other.Type = 40_000, dtype.Uint16
		whole := stackOf([]Output{o, other}, along(2, 1, 1), along(1, 1, 2))
		file, planes := stackFile(t, whole)
		path := save(t, t.TempDir()+"/a.tif", file)
		for plane, want := range planes {
			r := openFileWith(t, path, Options{Request: Request{MaxPixels: 1 << 20, Depth: DepthKeep}, Page: plane + 1})
			if !bytes.Equal(readAll(t, r).data, want) {
				t.Errorf("%+v: page %d has other samples", o, plane+1)
			}
		}
		if bytes.Count(file, []byte("<Image ")) != 2 || !bytes.Contains(file, []byte(`SizeT="2"`)) || !bytes.Contains(file, []byte(`SizeZ="2"`)) {
			t.Errorf("%+v: the description lacks a series", o)
		}
	}
}

func TestNPYInAnotherOrder(t *testing.T) {
	t.Parallel()
	o := stackOf([]Output{{Image: metadata.Image{Width: 2, Height: 1, Channels: 1}, Format: "npy"}}, along(1, 2, 1))
	file, planes := stackFile(t, o)
	if want := []byte{planes[0][0], planes[1][0], planes[0][1], planes[1][1]}; !bytes.Equal(file, append(npy.Begin(o.Type, 1, 2, 2), want...)) {
		t.Errorf("channels as planes: %q", file)
	}
	o = Output{Image: metadata.Image{Width: 2, Height: 1, Channels: 3}, Format: "npy", Axes: "cyx", Scratch: temporary}
	if file = written(t, o, []byte("abcABC")); !bytes.Equal(file, append(npy.Begin(o.Type, 3, 1, 2), "aAbBcC"...)) {
		t.Errorf("cyx: %q", file)
	}
	o.Axes = "zyxc"
	if o.InChunks() {
		t.Error("the usual order is not written in place")
	}
}

// Each plane lies where its series says, and a later job takes the folder for Halorun's own.
func TestZarrStacks(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"ome-zarr", "ome-zarr-0.4"} {
		form := Output{
			Image:  metadata.Image{Width: 20, Height: 9, Channels: 1, Type: dtype.Uint16},
			Format: format, Tiling: Tiling{Block: 16},
		}
		other := form
		other.Width, other.Type = 7, dtype.Float32
		plate := stackOf([]Output{form, other}, along(1, 1, 2), along(1, 1, 1))
		plate.Stack.Series[0].Path, plate.Stack.Series[1].Path = "A/1/0", "B/12/0"
		plate.Stack.Groups = []metadata.Group{{}}
		for _, c := range []struct {
			o     Output
			paths []string
		}{
			{stackOf([]Output{form}, along(2, 2, 2)), []string{""}},
			{stackOf([]Output{form, other}, along(2, 1, 1), along(1, 2, 1)), []string{"/0", "/1"}},
			{plate, []string{"/A/1/0", "/B/12/0"}},
		} {
			folder, planes := stackFolder(t, c.o)
			for i, series := range c.o.Stack.Series {
				for place, at := range series.Places {
					in, err := local.OpenInput(t.Context(), folder+c.paths[i])
					if err != nil {
						t.Fatal(err)
					}
					r, err := Open(in, "", Options{
						Request: Request{MaxPixels: 1 << 20, Depth: DepthKeep, Bands: []int{at.C + 1}},
						Page:    at.T*series.Z.Size + at.Z + 1,
					})
					if err != nil {
						t.Fatal(err)
					}
					if !bytes.Equal(readAll(t, r).data, planes[series.Plane(place)]) {
						t.Errorf("%s%s: other samples at %v", format, c.paths[i], at)
					}
					r.Close()
				}
			}
			checkOwned(t, folder, FolderOf(format))
		}
	}
}

// The head reads few planes back, however many there are.
func TestWindowsOfALongStack(t *testing.T) {
	t.Parallel()
	var reads atomic.Int64
	o := stackOf([]Output{{Image: metadata.Image{Width: 2, Height: 2, Channels: 1, Type: dtype.Uint16}, Format: "ome-zarr"}}, along(100, 2, 100))
	_, err := o.Planes().Folder.Metadata(func(string) ([]byte, error) {
		reads.Add(1)
		return nil, fs.ErrNotExist
	})
	if err != nil || reads.Load() != 2*32 {
		t.Errorf("%d files were read: %v", reads.Load(), err)
	}
}

// Arrays that other programs have added to a Zarr are not taken for a plate or a series.
func TestAddedArraysAreForeign(t *testing.T) {
	t.Parallel()
	how, array := FolderOf("ome-zarr"), func() []byte { return []byte(`{"node_type": "array"}`) }
	for _, name := range []string{"labels/", "Mask/.zarray", "Mask/zarr.json", "A/1/.zarray", "A/1/0/labels/", "0/labels/.zarray", "OME/notes.txt"} {
		if how.Owns(name) && how.Added(name, array) == "" {
			t.Errorf("%s would be replaced", name)
		}
	}
}

func checkOwned(t *testing.T, folder string, how *storage.Folder) {
	t.Helper()
	_ = fs.WalkDir(os.DirFS(folder), ".", func(name string, e fs.DirEntry, _ error) error {
		content, _ := os.ReadFile(folder + "/" + name) // a folder has none
		if e.IsDir() {
			name += "/"
		}
		if name != "./" && name != storage.MarkFile && (!how.Owns(name) || how.Added(name, func() []byte { return content }) != "") {
			t.Errorf("%s is taken for another program's", name)
		}
		return nil
	})
}

func TestStacksThatAreNoArrays(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"ome-zarr", "npy"} {
		form := Output{Image: metadata.Image{Width: 4, Height: 3, Channels: 1}, Format: format}
		for want, change := range map[string]func(*OutputStack){
			"page 2 has 5×3 pixels, and page 1 has 4×3": func(s *OutputStack) { s.Forms[1].Width++ },
			"page 2: the planes of":                     func(s *OutputStack) { s.Forms[1].Type = dtype.Int16 },
			"why; choose one plane":                     func(s *OutputStack) { s.Series, s.NoAxes = nil, "why" },
		} {
			o := stackOf([]Output{form, form}, along(1, 1, 2))
			o.Stack.Form = []int{0, 1}
			change(o.Stack)
			if err := o.Check(); !errors.Is(err, ErrStack) || !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s: %v, not %s", format, err, want)
			}
		}
	}
}
