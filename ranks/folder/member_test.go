package folder_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/ranks"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
	"halorun/ranks/meter"
)

// image writes a PPM or PGM with blobs and noise.
func image(t testing.TB, path string, width, height, channels int, seed uint64) {
	t.Helper()
	rng := rand.New(rand.NewPCG(seed, 1))
	pix := make([]byte, width*height*channels)
	for i := range pix {
		x, y := i/channels%width, i/channels/width
		pix[i] = byte(min(255, (x*x/7+y*y/5+(x^y)*3)%256/2+rng.IntN(40)))
	}
	header := fmt.Sprintf("P%d\n%d %d\n255\n", map[int]int{1: 5, 3: 6}[channels], width, height)
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, append([]byte(header), pix...), 0o666); err != nil {
		t.Fatal(err)
	}
}

var journalID = journal.ID{7}

var key = []byte("a key for all ranks of the test.")

// isolated runs a job for one image on one rank and returns its output.
func isolated(t testing.TB, in, format string, ops []string) []byte {
	t.Helper()
	return isolatedWith(t, in, recipe.Recipe{Ops: ops, Format: format, Quality: 90, Read: raster.Options{Request: raster.Request{MaxPixels: 1 << 30}}})
}

func isolatedWith(t testing.TB, in string, r recipe.Recipe) []byte {
	t.Helper()
	out := filepath.Join(t.TempDir(), "out")
	if err := os.WriteFile(out, nil, 0o666); err != nil {
		t.Fatal(err)
	}
	job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Output: ranks.File{Name: out, Path: out}, Recipe: r}
	f, err := local.Open(t.Context(), in)
	if err == nil {
		defer f.Close()
		_, job.Findings, err = job.Inspect(t.Context(), f) // for trim
	}
	if err != nil {
		t.Fatal(err)
	}
	commtest.Run(t, 1, commtest.Options{Memory: true}, func(ctx context.Context, w *comm.World) error {
		r := ranks.New(time.Now(), meter.Probe{})
		defer r.Close()
		return r.Run(ctx, w, key, job)
	})
	b, err := os.ReadFile(out)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// photos is a folder of images with the expected results.
type photos struct {
	dir      string
	ops      []string
	outputs  map[string][]byte // expected outputs by name
	failures []string          // names of inputs that must fail

	poison map[string]int64          // number of pixels by base name, for images that end their rank
	tasks  map[string]*recipe.Recipe // by name, for images with their own task
}

// poisoned returns the same folder, but the given images end their rank.
func (p *photos) poisoned(pixels map[string]int64) *photos {
	other := *p
	other.outputs, other.failures, other.poison = maps.Clone(p.outputs), slices.Clone(p.failures), make(map[string]int64)
	for name, n := range pixels {
		delete(other.outputs, name)
		other.failures = append(other.failures, name)
		other.poison[filepath.Base(name)] = n
	}
	slices.Sort(other.failures)
	return &other
}

// newPhotos makes images of many sizes and formats, two of them bad.
func newPhotos(t testing.TB, ops ...string) *photos {
	p := &photos{dir: t.TempDir(), ops: ops, outputs: make(map[string][]byte)}
	for i, s := range []struct{ w, h, c int }{{67, 90, 3}, {64, 5, 3}, {1, 130, 1}, {131, 1, 3}, {40, 71, 1}, {300, 200, 3}, {9, 9, 3}, {33, 20, 3}, {2, 2, 3}} {
		name := fmt.Sprintf("%s%c.%s", []string{"", "sub/", "sub/deep er/"}[i%3], 'a'+i, map[int]string{1: "pgm", 3: "ppm"}[s.c])
		in := filepath.Join(p.dir, name)
		image(t, in, s.w, s.h, s.c, uint64(i))
		format := map[int]string{1: "pgm", 3: "ppm"}[s.c]
		p.outputs[name] = isolated(t, in, format, ops)
		if i%2 == 0 { // and as a PNG, which is decoded as a whole
			name = strings.TrimSuffix(name, filepath.Ext(name)) + "2.png"
			if err := os.WriteFile(filepath.Join(p.dir, name), isolated(t, in, "png", []string{"blur:size=1"}), 0o666); err != nil {
				t.Fatal(err)
			}
			p.outputs[name] = isolated(t, filepath.Join(p.dir, name), "png", ops)
		}
	}
	for name, text := range map[string]string{"bad.ppm": "P6\n10 10\n255\ntoo short", "sub/bad.jpg": "no picture"} {
		if err := os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
		p.failures = append(p.failures, name)
	}
	slices.Sort(p.failures)
	return p
}

// setup is one way to run a job. It must not change the outputs.
type setup struct {
	size, head, threads, hosts int
	large                      int64 // pixels
	onlyHeadReads              bool  // only the Dispatcher and the head can open the files
}

// check compares the outputs with the expected ones, and checks that the journal records every
// image once.
func (p *photos) check(t testing.TB, out string, log *os.File) {
	t.Helper()
	got := make(map[string]bool)
	err := filepath.WalkDir(out, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		name, err := filepath.Rel(out, path)
		if strings.HasPrefix(name, folder.TempName("")) {
			if !strings.Contains(name, "mark-") {
				t.Errorf("temporary file %s was not removed", name)
			}
			return err
		}
		got[name] = true
		b, err := os.ReadFile(path)
		if want, ok := p.outputs[name]; !ok || !bytes.Equal(b, want) {
			t.Errorf("%s: content differs from that of a job for this picture alone", name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range slices.Sorted(maps.Keys(p.outputs)) {
		if !got[name] {
			t.Errorf("output %s is missing", name)
		}
	}
	times := make(map[string]int)
	var failures []string
	r := journal.NewReader(log, journalID)
	for {
		one, err := folder.Next(r)
		if err != nil {
			t.Fatal(err)
		}
		if one == nil {
			break
		}
		if one.State != folder.Done && one.State != folder.Failed {
			continue
		}
		times[one.In]++
		if one.State == folder.Failed {
			name, _ := filepath.Rel(p.dir, one.In)
			failures = append(failures, name)
			kind := folder.BadData
			if p.poison[filepath.Base(name)] > 0 {
				kind = folder.RankLost
			}
			if one.Kind != kind || one.Reason == "" {
				t.Errorf("%+v", one)
			}
		}
	}
	for in, n := range times {
		if n > 1 {
			t.Errorf("%s is recorded %d times", in, n)
		}
	}
	if len(times) != len(p.outputs)+len(p.failures) {
		t.Errorf("%d pictures are recorded, want %d", len(times), len(p.outputs)+len(p.failures))
	}
	slices.Sort(failures)
	if !slices.Equal(failures, p.failures) {
		t.Errorf("failed pictures: %q, want %q", failures, p.failures)
	}
}

func journalFile(t testing.TB) *os.File {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "journal"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

// TestSameBytes checks the law of folders: an image's output is the same as that of a job for this
// image alone, whichever rank computes it.
func TestSameBytes(t *testing.T) {
	testsample.SlowIfRacing(t)
	t.Parallel()
	p := newPhotos(t, "blur:size=5", "edges:low=20,high=60")
	var all []setup
	for n := 1; n <= 4; n++ {
		for head := range n + 1 {
			for i, large := range []int64{folder.DefaultLarge, 1000, 0} {
				all = append(all, setup{size: n, head: head, threads: 1 + (n+head)%3, hosts: 1 + (head+i)%3, large: large, onlyHeadReads: (n+head+i)%2 == 0})
			}
		}
	}
	features := func(s setup) []string {
		return []string{fmt.Sprint(s.size, s.head), fmt.Sprint(s.large, s.onlyHeadReads)}
	}
	for _, s := range testsample.Cover(t, all, features) {
		t.Run(fmt.Sprintf("%+v", s), func(t *testing.T) {
			t.Parallel()
			out, log := t.TempDir(), journalFile(t)
			a := p.begin(t, s, out, log, nil)
			if s.large == folder.DefaultLarge { // otherwise large images begin after all others
				a.dispatcher.End()
			} else {
				time.AfterFunc(10*time.Millisecond, a.dispatcher.End)
			}
			if err := a.run(); err != nil {
				t.Fatal(err)
			}
			p.check(t, out, log)
		})
	}
}

// TestOwnTasks checks that images of one shape do not share what their tasks do.
func TestOwnTasks(t *testing.T) {
	t.Parallel()
	p := &photos{dir: t.TempDir(), ops: []string{"invert"}, outputs: make(map[string][]byte), tasks: make(map[string]*recipe.Recipe)}
	for i, ops := range [][]string{nil, {"blur:size=3"}, {"blur:size=5"}, {"resize:width=20"}, {"blur:size=3", "invert"}, {}} {
		name := fmt.Sprintf("%c.ppm", 'a'+i)
		in := filepath.Join(p.dir, name)
		image(t, in, 60, 40, 3, 1)
		if ops == nil {
			p.outputs[name] = isolated(t, in, "ppm", p.ops)
			continue
		}
		p.tasks[name] = &recipe.Recipe{Read: raster.Options{Request: raster.Request{MaxPixels: 1 << 30}}, Ops: ops, Quality: 90}
		p.outputs[name] = isolated(t, in, "ppm", ops)
	}
	for _, large := range []int64{folder.DefaultLarge, 1000} {
		out, log := t.TempDir(), journalFile(t)
		a := p.begin(t, setup{size: 2, threads: 1, large: large}, out, log, nil)
		a.dispatcher.End()
		if err := a.run(); err != nil {
			t.Fatal(err)
		}
		p.check(t, out, log)
	}
}
