package job_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/raster/view"
	"halorun/internal/storage"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/testutil/testfacts"
	"halorun/job"
	"halorun/job/member"
	"halorun/launcher"
	"halorun/launcher/roster"
)

// addGrey adds a PGM of a size, whose samples depend on the seed, to the folder and to the store. It returns them.
func (a *album) addGrey(name string, side, seed int) []byte {
	samples := make([]byte, side*side)
	for i := range samples {
		samples[i] = byte(i*i/97*seed + seed)
	}
	a.putBoth(name, append(fmt.Appendf(nil, "P5\n%d %[1]d\n255\n", side), samples...))
	return samples
}

func (a *album) putBoth(name string, content []byte) {
	a.put(name, content)
	a.Set(a.Address(name), content)
}

// addZarr adds an array of one chunk.
func (a *album) addZarr(name string, side int, samples []byte) {
	a.putBoth(name+"/.zarray", fmt.Appendf(nil, `{"zarr_format": 2, "shape": [%d, %[1]d], "chunks": [%[1]d, %[1]d], "dtype": "|u1",
		"compressor": null, "fill_value": null, "order": "C", "filters": null}`, side))
	a.putBoth(name+"/0.0", samples)
}

func greyVRT(side int, source string) []byte {
	return fmt.Appendf(nil, `<VRTDataset rasterXSize="%d" rasterYSize="%[1]d"><VRTRasterBand dataType="Byte" band="1"><SimpleSource>
		<SourceFilename relativeToVRT="1">%s</SourceFilename></SimpleSource></VRTRasterBand></VRTDataset>`, side, source)
}

func (a *album) path(name string) string { return filepath.Join(a.dir, name) }

// paired returns the change of options for a job that uses the partners p and q.
func paired(p, q string, change func(*job.Request)) func(*job.Request) {
	return func(o *job.Request) {
		o.Ops, o.Format = []string{"blur:size=3", "calc:expr=b1-p+2*q"}, "tiff"
		o.Read.With = []raster.With{{Name: "p", File: p, Shown: p}, {Name: "q", File: q, Shown: q}}
		if change != nil {
			change(o)
		}
	}
}

// one runs a job on one image, and returns OUTPUT.
func (a *album) one(in, p, q string, change func(*job.Request)) ([]byte, *job.Report, error) {
	report, err := a.run(in, a.path("out.tif"), paired(p, q, func(o *job.Request) {
		o.Many = nil
		if change != nil {
			change(o)
		}
	}))
	out, _ := os.ReadFile(a.path("out.tif"))
	os.Remove(a.path("out.tif"))
	return out, report, err
}

// INPUT and each partner may lie anywhere, in any container.
func TestPartnersAnywhere(t *testing.T) {
	a := newAlbum(t, remotetest.S3)
	a.addGrey("in.pgm", 60, 1)
	a.addZarr("p.zarr", 60, a.addGrey("p.pgm", 60, 2))
	a.addGrey("in-q.pgm", 60, 3)
	a.putBoth("q.vrt", greyVRT(60, "in-q.pgm"))
	want, _, err := a.one(a.path("in.pgm"), a.path("p.pgm"), a.path("{stem}-q.{ext}"), func(o *job.Request) { o.InProcess = true })
	if err != nil {
		t.Fatal(err)
	}
	stdin, err := os.Open(a.path("in.pgm"))
	if err != nil {
		t.Fatal(err)
	}
	defer stdin.Close()
	for _, names := range [][3]string{
		{a.Address("in.pgm"), a.path("p.zarr"), a.Address("q.vrt")},
		{a.path("in.pgm"), a.Address("p.zarr"), a.Address("{stem}-q.pgm")},
		{"-", a.Address("p.pgm"), a.path("q.vrt")},
	} {
		got, _, err := a.one(names[0], names[1], names[2], func(o *job.Request) {
			o.Stdin, o.Launch = stdin, launcher.Setup{Size: 2, Policy: roster.Policy{MaxRestarts: 1}}
			o.Inject = []member.Injection{{What: "kill", At: "compute", Rank: 1, Epoch: 1, Stage: member.AnyStage}}
		})
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%v: %v, or other bytes", names, err)
		}
	}
}

// A job that is refused names the partner, and has changed no file.
func TestWrongPartners(t *testing.T) {
	a := newAlbum(t, remotetest.S3)
	a.addZarr("p.zarr", 20, a.addGrey("in/a.pgm", 20, 1))
	a.put("text", []byte("hello"))
	in, good := a.path("in/a.pgm"), a.path("p.zarr")
	for partner, facts := range map[string]string{
		a.path("gone.pgm"): "partner p= gone.pgm exist", a.Address("gone.pgm"): "partner p= gone.pgm", a.path("in"): "partner p= folder",
		a.path("text"): "partner p= text format", os.DevNull: "partner p= device", a.path("{stems}"): "{stems} {stem}", a.path("{page}"): "{page} page=N",
	} {
		if _, _, err := a.one(in, partner, good, nil); !testfacts.States(err, strings.Fields(facts)...) {
			t.Errorf("%s: %v", partner, err)
		}
		if _, err := a.run(a.path("in"), a.path("out"), paired(partner, good, nil)); !testfacts.States(err, strings.Fields(facts)...) || a.files(a.path("out"))["failed.tsv"] != "" {
			t.Errorf("%s, in a folder: %v", partner, err)
		}
	}
	a.addGrey("old/a.tif", 20, 2)
	for out, partner := range map[string]string{a.path("old"): a.path("old/{stem}.tif"), a.Address("old"): a.Address("old/{stem}.tif")} {
		if _, err := a.run(a.path("in"), out, paired(good, partner, nil)); !testfacts.States(err, "overwrite", "a.tif") {
			t.Errorf("%s: %v", out, err)
		}
		_, err := a.run(in, out+"/a.tif", paired(good, partner, func(o *job.Request) { o.Many = nil }))
		if !testfacts.States(err, "replace", "partner q=") {
			t.Errorf("%s/a.tif: %v", out, err)
		}
	}
}

// Partners open no way from an image to further files.
func TestPartnersKeepImagesConfined(t *testing.T) {
	a := newAlbum(t, remotetest.S3)
	a.addGrey("p.pgm", 20, 1)
	p := a.path("p.pgm")
	a.putBoth("in/a.tif", greyVRT(20, p))
	if _, _, err := a.one(a.Address("in/a.tif"), p, p, nil); !errors.Is(err, storage.ErrForeign) {
		t.Errorf("a VRT in a store: %v", err)
	}
	a.addGrey("in/b.pgm", 20, 2)
	a.addGrey("own/a.tif", 20, 3)
	a.put("own/b.tif", greyVRT(20, p))
	_, _ = a.run(a.path("in"), a.path("out"), paired(p, a.path("own/{stem}.tif"), nil))
	if out := a.files(a.path("out")); len(out) != 1 || strings.Count(out["failed.tsv"], "VRT") < 2 {
		t.Errorf("VRTs with the names of TIFFs: %d files; %s", len(out), out["failed.tsv"])
	}
}

// rewrite replaces a file, and keeps its modification time.
func (a *album) rewrite(name string, write func()) {
	st, err := os.Stat(a.path(name))
	if err == nil {
		write()
		err = os.Chtimes(a.path(name), st.ModTime(), st.ModTime())
	}
	if err != nil {
		a.t.Fatal(err)
	}
}

// Tiles of other partners never mix.
func TestResumeWithPartners(t *testing.T) {
	a := newAlbum(t, remotetest.S3)
	a.addGrey("in.pgm", 200, 1)
	a.addGrey("p.pgm", 200, 2)
	chunk := a.addGrey("q.pgm", 200, 3)
	a.addZarr("q.zarr", 200, chunk)
	in, p, q := a.path("in.pgm"), a.path("p.pgm"), a.Address("q.zarr")
	want, _, _ := a.one(in, p, q, func(o *job.Request) { o.Compression = "none" })
	if _, report, err := a.one(in, p, q, func(o *job.Request) {
		o.Compression = "none"
		o.TileRows, o.Inject = 8, []member.Injection{{What: "kill", Rank: member.AnyRank, At: "gather", Stage: member.AnyStage, Tile: 20}}
	}); !report.Resumable {
		t.Fatal(err)
	}
	resume := func(o *job.Request) { o.TileRows, o.Checkpoint.Resume, o.Compression = 8, true, "none" }
	if _, _, err := a.one(in, q, p, resume); !errors.As(err, new(*job.Changed)) {
		t.Errorf("swapped partners: %v", err)
	}
	if _, _, err := a.one(in, p, q, func(o *job.Request) { o.Checkpoint.Resume, o.Read.WithFilter = true, view.FilterArea }); !errors.As(err, new(*job.Changed)) {
		t.Errorf("another filter: %v", err)
	}
	a.rewrite("p.pgm", func() { a.addGrey("p.pgm", 200, 4) })
	if _, _, err := a.one(in, p, q, resume); job.Status(err) != job.StatusInput || !testfacts.States(err, "partner p=", "changed") {
		t.Errorf("other content: %v", err)
	}
	a.rewrite("p.pgm", func() { a.addGrey("p.pgm", 200, 2) })
	a.Set(q+"/1.0", chunk)
	if _, _, err := a.one(in, p, q, resume); !testfacts.States(err, "partner q=", "changed") {
		t.Errorf("another chunk: %v", err)
	}
	if err := a.Launcher().Remove(t.Context(), q+"/1.0"); err != nil {
		t.Fatal(err)
	}
	if got, report, err := a.one(in, p, q, resume); err != nil || !bytes.Equal(got, want) || report.Ranks[0].TilesRestored == 0 {
		t.Errorf("%v, other bytes, or no restored tile", err)
	}
}

// onWrite is called for each message.
type onWrite func()

func (f onWrite) Write(b []byte) (int, error) {
	f()
	return len(b), nil
}

// A partner that changes after the launcher has opened it fails the job.
func TestPartnerChangesDuringJob(t *testing.T) {
	a := newAlbum(t, remotetest.S3)
	a.addGrey("in.pgm", 20, 1)
	a.addGrey("p.pgm", 20, 2)
	p := a.path("p.pgm")
	out, _, err := a.one(a.path("in.pgm"), p, p, func(o *job.Request) {
		o.Log = slog.New(slog.NewTextHandler(onWrite(func() { a.rewrite("p.pgm", func() { a.addGrey("p.pgm", 20, 3) }) }), &slog.HandlerOptions{Level: slog.LevelWarn}))
		o.Checkpoint.Resume = true // which says that it finds no checkpoint
	})
	if out != nil || !errors.Is(err, storage.ErrChanged) || !testfacts.States(err, "partner p=") {
		t.Errorf("%d bytes, %v", len(out), err)
	}
}

// Each image of a folder is as if it were alone, and an update does those whose partner has changed.
func TestFolderWithPartners(t *testing.T) {
	for _, stored := range []bool{false, true} {
		t.Run(fmt.Sprint(stored), func(t *testing.T) {
			a := newAlbum(t, remotetest.Blob)
			at := a.path
			if stored {
				at = a.Address
			}
			sides := map[string]int{"a": 30, "b {n}": 30, "sub/a": 30, "large": 120, "lonely": 30}
			for name, side := range sides {
				a.addGrey("in/"+name+".pgm", side, len(name))
				if name != "lonely" {
					a.addGrey("dark/"+name+".pgm", side, 1+len(name))
				}
			}
			a.addGrey("flat.pgm", 30, 9)
			update := func(done, failed int) map[string]string {
				t.Helper()
				report, err := a.run(at("in"), a.path("out"), paired(at("flat.pgm"), at("dark/{dir}/{name}"), func(o *job.Request) { o.Many.Update = true }))
				if p := report.Images; p == nil || p.Done != done || p.Failed != failed {
					t.Fatalf("%v: %+v, want %d done and %d failed; %s", err, p, done, failed, a.files(a.path("out"))["failed.tsv"])
				}
				return a.files(a.path("out"))
			}
			if list := update(4, 1)["failed.tsv"]; !strings.Contains(list, at("dark/lonely.pgm")) {
				t.Errorf("failed.tsv: %s", list)
			}
			a.addGrey("dark/lonely.pgm", 30, 5)
			a.rewrite("dark/sub/a.pgm", func() { a.addGrey("dark/sub/a.pgm", 30, 7) })
			a.addGrey("dark/large.pgm", 120, 7)
			got, want := update(3, 0), make(map[string]string)
			for name := range sides {
				out, _, _ := a.one(a.path("in/"+name+".pgm"), a.path("flat.pgm"), a.path("dark/"+filepath.Dir(name)+"/{name}"), func(o *job.Request) { o.InProcess = true })
				want[name+".tif"] = string(out)
			}
			if !maps.Equal(got, want) {
				t.Error("the outputs differ from those of single jobs")
			}
			update(0, 0)
			a.addGrey("flat.pgm", 60, 8)
			update(5, 0)
		})
	}
}
