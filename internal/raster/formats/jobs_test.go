package formats_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/storage/storagetest"
	"halorun/ranks"
	"halorun/ranks/meter"
)

// convert runs a whole job with three ranks on a store, and returns the result.
func convert(t *testing.T, s storage.Store, in, out string, r recipe.Recipe) []byte {
	t.Helper()
	runJob(t, s, in, out, ranks.Job{Recipe: r})
	return storagetest.Get(t, s, out)
}

// runJob computes a job with three ranks, and commits its result.
func runJob(t *testing.T, s storage.Store, in, out string, job ranks.Job) {
	t.Helper()
	job.Read.MaxPixels, job.TileRows = 1<<20, 3
	if job.Format == "" {
		job.Format = raster.ByExtension(out).Name
	}
	target, err := s.Create(t.Context(), out, storage.Options{Folder: raster.FolderOf(job.OutputKind().Name)})
	if err != nil {
		t.Fatal(err)
	}
	job.Input, job.Output = ranks.File{Path: in, Store: s}, ranks.File{Name: out, Path: target.Draft(), Store: s}
	commtest.Run(t, 3, commtest.Options{Memory: true}, func(ctx context.Context, w *comm.World) error {
		r := ranks.New(time.Now(), meter.Probe{})
		defer r.Close()
		return r.Run(ctx, w, []byte("key"), job)
	})
	if err := target.Commit(t.Context(), false); err != nil {
		t.Fatal(err)
	}
}

// Jobs on the store in memory give the same bytes as on local files. Each reads the result of the one before.
func TestJobsInMemory(t *testing.T) {
	dir, memory, in := t.TempDir()+"/", new(storagetest.Memory), "in.ppm"
	first := append([]byte("P6 60 70 255\n"), bytes.Repeat([]byte("\x00\xff not a row"), 1050)...)
	storagetest.Put(t, memory, "in memory/"+in, first)
	storagetest.Put(t, local.Store{}, dir+in, first)
	for _, out := range []string{"a.png", "b.jpg", "c.tif", "zstd.tif", "d.gif", "e.bmp", "f.npy", "g.ppm"} {
		r := recipe.Recipe{Ops: []string{"rotate:angle=90", "blur:size=3", "equalize"}}
		if out == "zstd.tif" {
			r.Compression = "zstd"
		}
		if !bytes.Equal(convert(t, memory, "in memory/"+in, "in memory/"+out, r), convert(t, local.Store{}, dir+in, dir+out, r)) {
			t.Errorf("%s to %s: other bytes", in, out)
		}
		in = out
	}
}

// Each format that writes and reads a stack in one file returns its planes, at once and page by page.
func TestStacksReadBack(t *testing.T) {
	const begin = "DEMO\x03\x00\x02\x00\x01\x00" // 3 x 2 pixels with one band
	planes := []string{"abcdef", "ghijkl", "mnopqr"}
	stack := begin + "\x03\x00" + strings.Join(planes, "")
	all := raster.Options{StackOptions: raster.StackOptions{Planes: raster.AllPlanes}}
	for _, f := range raster.Formats() {
		if !f.Writes.Stacks() || f.Reads.Pages.Count == nil || f.Folder {
			continue
		}
		t.Run(f.Name, func(t *testing.T) {
			s, dir := local.Store{}, t.TempDir()+"/"
			storagetest.Put(t, s, dir+"in", []byte(stack))
			runJob(t, s, dir+"in", dir+"written", ranks.Job{Recipe: recipe.Recipe{Read: all, Format: f.Name}})
			if got := convert(t, s, dir+"written", dir+"all.demo", recipe.Recipe{Read: all}); string(got) != stack {
				t.Errorf("got %q, want %q", got, stack)
			}
			for i, plane := range planes {
				got := convert(t, s, dir+"written", dir+plane+".demo", recipe.Recipe{Read: raster.Options{Page: i + 1}})
				if want := begin + "\x01\x00" + plane; string(got) != want {
					t.Errorf("page %d: got %q, want %q", i+1, got, want)
				}
			}
		})
	}
}

// A format that one file has added is read and written, as a stack and page by page.
func TestToyFormat(t *testing.T) {
	const begin = "DEMO\x02\x00\x01\x00\x01\x00" // two pixels in one row, with one band
	s := new(storagetest.Memory)
	storagetest.Put(t, s, "in", []byte(begin+"\x03\x00abcdef"))
	for _, c := range []struct {
		read raster.Options
		want string
	}{
		{raster.Options{StackOptions: raster.StackOptions{Planes: raster.AllPlanes}}, begin + "\x03\x00badcfe"},
		{raster.Options{Page: 2}, begin + "\x01\x00dc"},
	} {
		if got := convert(t, s, "in", "out.demo", recipe.Recipe{Read: c.read, Ops: []string{"flip:axis=x"}}); string(got) != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}

	f, err := storage.Open(t.Context(), s, "in")
	if err != nil {
		t.Fatal(err)
	}
	if d, err := raster.Describe(f, ""); err != nil || d.Format != "demo" || d.Width != 2 || d.Pages != 3 {
		t.Errorf("%+v, %v", d, err)
	}
	if (raster.Output{Image: metadata.Image{Width: 1 << 16, Height: 1, Channels: 1}, Format: "demo"}).Check() == nil {
		t.Error("its limit is ignored")
	}
	if !slices.Contains(raster.OutputExtensions(), "demo") {
		t.Error("it is not listed")
	}
}

// The pieces of a kind of output that one file has added are written, committed and listed.
func TestToyKind(t *testing.T) {
	s, dir := local.Store{}, t.TempDir()+"/"
	storagetest.Put(t, s, dir+"in", []byte("P5 2 4 255\nabcdefgh"))
	storagetest.Put(t, s, dir+"table", nil)
	runJob(t, s, dir+"in", dir+"out.row", ranks.Job{Table: ranks.File{Name: "table", Path: dir + "table", Store: s}})

	table := storagetest.Get(t, s, dir+"table")
	for y, want := range []string{"ab", "cd", "ef", "gh"} {
		name := fmt.Sprintf("out_0_%d.row", y)
		if got := storagetest.Get(t, s, dir+name); string(got) != want {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
		if !bytes.Contains(table, fmt.Appendf(nil, "%s,0,%d,2,1,", name, y)) {
			t.Errorf("the table lacks %s: %q", name, table)
		}
	}
}
