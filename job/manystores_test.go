package job_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/web"
	"halorun/job"
	"halorun/job/listing"
	"halorun/job/member"
	"halorun/launcher"
	"halorun/launcher/roster"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
)

// album has the same images in a folder and below a prefix.
type album struct {
	*remotetest.Server
	t   *testing.T
	dir string
}

func newAlbum(t *testing.T, f remotetest.Flavour, names ...string) *album {
	t.Parallel()
	a := &album{remotetest.New(t, f), t, t.TempDir()}
	a.PageSize = 4
	for i, name := range names {
		side := 20 + i
		if strings.HasPrefix(name, "large") {
			side = 150
		}
		a.add(name, side)
	}
	return a
}

func (a *album) add(name string, side int) {
	content, err := os.ReadFile(image(a.t, side, side))
	path := filepath.Join(a.dir, "in", name)
	if err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, content, 0o666)); err != nil {
		a.t.Fatal(err)
	}
	a.Set(a.Address("in/"+name), content)
}

func (a *album) run(in, out string, change func(*job.Request)) (*job.Report, error) {
	o := job.Request{
		Input: in, Output: out, Store: anywhere.Store{Remote: a.Launcher()}, Many: &job.Many{End: '\n', Dir: a.dir}, Options: ranks.Options{Split: 10_000},
		Recipe: recipe.Recipe{Ops: []string{"invert"}}, Launch: launcher.Setup{Size: 1},
		Checkpoint: job.Checkpoint{Mode: checkpoint.All, Root: filepath.Join(a.dir, "jobs")},
	}
	if change != nil {
		change(&o)
	}
	return job.Run(a.t.Context(), o)
}

// files returns the contents of what is not hidden in a folder or below a prefix.
func (a *album) files(folder string) map[string]string {
	all := make(map[string]string)
	for _, address := range a.Names() {
		if name, ok := strings.CutPrefix(address, folder+"/"); ok && name[0] != '.' {
			content, _, _ := a.Object(address)
			all[name] = string(content)
		}
	}
	_ = fs.WalkDir(os.DirFS(folder), ".", func(name string, _ fs.DirEntry, _ error) error {
		if content, err := os.ReadFile(filepath.Join(folder, name)); err == nil && name[0] != '.' {
			all[name] = string(content)
		}
		return nil
	})
	return all
}

// Outputs have the names and bytes of a local job, also if a rank is lost, and the launcher moves no image.
func TestStoreIsFolder(t *testing.T) {
	for format, flavour := range map[string]remotetest.Flavour{"png": remotetest.S3, "dzi": remotetest.Blob} {
		t.Run(format, func(t *testing.T) {
			a := newAlbum(t, flavour, "a.jpg", "a.png", "b c+%2F/ü.ppm", "b.ppm", "large.ppm")
			local, out := filepath.Join(a.dir, "out"), a.Address("in/out")
			if _, err := a.run(filepath.Join(a.dir, "in"), local, func(o *job.Request) { o.Format = format }); err != nil {
				t.Fatal(err)
			}
			a.Set(out+"/failed.tsv", []byte("of an earlier job"))
			_, err := a.run(a.Address("in"), out+"/", func(o *job.Request) {
				o.Format, o.Launch = format, launcher.Setup{Size: 2, Policy: roster.Policy{MaxRestarts: 3}}
				o.Inject = []member.Injection{{What: "kill", At: "write", Rank: 1, Epoch: 1, Stage: member.AnyStage}}
			})
			if got, want := a.files(out), a.files(local); err != nil || !maps.Equal(got, want) || a.Uploads() > 0 {
				t.Errorf("%v: %d files instead of %d, or other ones; %d uploads; %s", err, len(got), len(want), a.Uploads(), got["failed.tsv"])
			}
		})
	}
}

// A sync of the journal does not look for OUTPUT on the disk.
func TestStoreNeedsNoSync(t *testing.T) {
	a := newAlbum(t, remotetest.S3, "a.ppm", "b.ppm", "c.ppm", "large.ppm")
	var warnings strings.Builder
	_, err := a.run(a.Address("in"), a.Address("out/"), func(o *job.Request) {
		o.Checkpoint.Mode, o.Checkpoint.Every = checkpoint.Every, 1
		o.Log = slog.New(slog.NewTextHandler(&warnings, &slog.HandlerOptions{Level: slog.LevelWarn}))
	})
	if err != nil || warnings.Len() > 0 {
		t.Errorf("%v; %s", err, &warnings)
	}
}

// The last page of the listing comes only after the first output.
func TestWorkBeginsWithFirstPage(t *testing.T) {
	a := newAlbum(t, remotetest.S3, "1.ppm", "2.ppm", "3.ppm", "4.ppm", "5.ppm")
	put := make(chan struct{})
	wrote := sync.OnceFunc(func() { close(put) })
	a.Wrap(func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			next.ServeHTTP(w, r)
			if r.Method == http.MethodPut {
				wrote()
			}
		})
	})
	service := heldListing{a.Service(), a.Address("in/5.ppm"), put}
	report, err := a.run(a.Address("in/"), a.Address("out"), func(o *job.Request) {
		o.Store.Remote = remote.New(web.New(), func(context.Context, string) (remote.Service, error) { return service, nil })
	})
	// One more request looks for an old failed.tsv.
	if c := a.Counts(); err != nil || report.Images.Done != 5 || c.Gets != 5+1 || c.Puts != 5 {
		t.Errorf("%v, %+v, %+v", err, report.Images, c)
	}
}

// heldListing is a Service whose listings wait before one object.
type heldListing struct {
	remote.Service
	before string
	until  chan struct{}
}

func (s heldListing) List(ctx context.Context, prefix string, shallow bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		for info, err := range s.Service.List(ctx, prefix, shallow) {
			if info.Name == s.before {
				select {
				case <-s.until:
				case <-ctx.Done():
				}
			}
			if !yield(info, err) {
				return
			}
		}
	}
}

// A refusal ends the job. The resumed job computes only what is missing or has changed, by the tags.
func TestResumeAfterOutage(t *testing.T) {
	a := newAlbum(t, remotetest.S3, "a.ppm", "b.ppm", "c.ppm", "large.ppm")
	var down atomic.Bool
	down.Store(true)
	a.Wrap(func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if down.Load() && strings.HasSuffix(r.URL.Path, "out/large.ppm") {
				w.WriteHeader(http.StatusForbidden)
			} else {
				next.ServeHTTP(w, r)
			}
		})
	})
	in, out := "@"+filepath.Join(a.dir, "list"), a.Address("out")
	list := fmt.Sprintf("%s\r\nin/b.ppm\n%s\n%s\n", a.Address("in/a.ppm"), a.Address("in/c.ppm"), a.Address("in/large.ppm"))
	a.Set(a.Address("list"), []byte(list))
	change := func(o *job.Request) { o.Many.List, o.Checkpoint.Resume = a.Address("list"), !down.Load() }
	report, err := a.run(in, out, change)
	if err == nil || errors.As(err, new(*job.ImagesFailed)) || !report.Resumable {
		t.Fatalf("%v, %+v", err, report.Images)
	}
	down.Store(false)
	a.add("a.ppm", 30)
	report, err = a.run(in, out, change)
	if err != nil || *report.Images != (job.ImagesReport{Done: 2, Resumed: 2}) || a.Uploads() > 0 || len(a.files(out)) != 4 {
		t.Errorf("%v, %+v, %d uploads", err, report.Images, a.Uploads())
	}
}

// Keys stay as they are in a store. Those that would leave a local OUTPUT fail alone.
func TestOddKeys(t *testing.T) {
	a := newAlbum(t, remotetest.S3, "good.ppm")
	content, _, _ := a.Object(a.Address("in/good.ppm"))
	for _, key := range []string{"../up.ppm", "/root.ppm", "a//b.ppm", "tab\t.ppm"} {
		a.Set(a.Address("in/"+key), content)
	}
	if _, err := a.run(a.Address("in"), a.Address("out"), nil); err != nil || len(a.Names()) != 10 {
		t.Errorf("%v: %q", err, a.Names())
	}
	for _, name := range a.Names()[:5] {
		if _, _, ok := a.Object(strings.Replace(name, "/in/", "/out/", 1)); !ok {
			t.Errorf("no output for %q", name)
		}
	}
	report, _ := a.run(a.Address("in"), filepath.Join(a.dir, "out"), nil)
	if _, err := os.Stat(filepath.Join(a.dir, "up.ppm")); err == nil || *report.Images != (job.ImagesReport{Done: 3, Failed: 2}) {
		t.Errorf("%v, %+v", err, report.Images)
	}
}

func TestReadOnlyOutput(t *testing.T) {
	a := newAlbum(t, remotetest.Blob, "a.ppm")
	a.ReadOnly = true
	if _, err := a.run(a.Address("in"), a.Address("out"), nil); !errors.Is(err, fs.ErrPermission) || a.Counts().Gets > 0 {
		t.Errorf("%v, %+v", err, a.Counts())
	}
}

// A small job in this process writes the bytes of a local one. GIF stands for WebP, which needs halorun-codec:
// the head writes both in order.
func TestInProcessToStore(t *testing.T) {
	a := newAlbum(t, remotetest.S3, "a.ppm")
	for _, format := range []string{"ppm", "png", "gif", "cog"} {
		local, address := filepath.Join(a.dir, format), a.Address(format)
		for _, out := range []string{local, address} {
			if _, err := a.run(a.Address("in/a.ppm"), out, func(o *job.Request) {
				o.Many, o.InProcess, o.Format, o.Checkpoint = nil, true, format, job.Checkpoint{}
			}); err != nil {
				t.Fatal(err)
			}
		}
		want, _ := os.ReadFile(local)
		if got, _, _ := a.Object(address); len(got) == 0 || string(got) != string(want) || a.Uploads() > 0 {
			t.Errorf("%s: %d bytes instead of %d, or other ones; %d uploads", format, len(got), len(want), a.Uploads())
		}
	}
}

// Groups and their partners give the same outputs from a store as from a folder.
func TestGroupsInStore(t *testing.T) {
	a := newAlbum(t, remotetest.S3)
	for i := range 8 {
		a.add(fmt.Sprintf("%c_%c%d.ppm", 'a'+i/4, "xy"[i/2%2], i%2), 20+130*(i/4))
	}
	for out, in := range map[string]string{a.dir + "/disk": a.dir + "/in/", a.dir + "/store": a.Address("in/")} {
		_, err := a.run(in+"{w}_x{z}.ppm", out, func(o *job.Request) {
			o.Groups, o.Read.Along = listing.ParseGrouping(o.Input, ""), "z"
			o.Format, o.Ops = "npy", []string{"calc:expr=b1+p[1]"}
			o.Read.With = []raster.With{{Name: "p", File: in + "{w}_y{z}.ppm", Shown: "{w}_y{z}.ppm"}}
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if disk := a.files(a.dir + "/disk"); len(disk) != 2 || !maps.Equal(disk, a.files(a.dir+"/store")) {
		t.Errorf("the %d outputs differ", len(disk))
	}
}
