package ranks_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/machine"
	"halorun/internal/rankstats"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage"
	"halorun/internal/testutil/testsample"
	"halorun/ranks"
	"halorun/ranks/meter"
)

// testImage writes a PPM or PGM of random blobs and noise, with smooth parts and with straight and
// winding edges.
func testImage(t testing.TB, path string, width, height, channels int, seed uint64) {
	t.Helper()
	rng := rand.New(rand.NewPCG(seed, 1))
	pix := make([]byte, width*height*channels)
	for i := range pix {
		x, y := i/channels%width, i/channels/width
		v := (x*x/7 + y*y/5 + (x^y)*3) % 256
		if (x/9+y/13)%3 == 0 {
			v = 40 * (i % channels)
		}
		pix[i] = byte(min(255, v/2+rng.IntN(40)))
	}
	header := fmt.Sprintf("P%d\n%d %d\n255\n", map[int]int{1: 5, 3: 6}[channels], width, height)
	if err := os.WriteFile(path, append([]byte(header), pix...), 0o666); err != nil {
		t.Fatal(err)
	}
}

// setup is one way to run a job. It must not change the bytes of OUTPUT.
type setup struct {
	size, threads, tileRows int
	head                    int                 // if equal to size, the head does not compute
	private                 bool                // only the head can open the files
	hosts                   int                 // number of hosts; 0: one per member
	tight                   bool                // little memory, so that data goes to scratch files
	stream                  bool                // OUTPUT is written in order, as a pipe is
	eager                   bool                // any idle thread causes a new plan; otherwise none does
	reports                 []*rankstats.Report // gets those of the members, unless nil
	ends                    *atomic.Int64       // unless nil, ranks connect on demand, and this counts the ends of their connections
}

// member is the part of a setup that differs between members.
type member struct {
	host  string
	job   func(ranks.Job) ranks.Job // changes the job of this member
	probe meter.Probe
}

// run runs the job on ranks that are goroutines and returns the content of OUTPUT.
func run(t testing.TB, job ranks.Job, s setup) []byte {
	t.Helper()
	return runWorld(t, job, s, func(m int) member {
		host := m
		if s.hosts > 0 {
			host %= s.hosts
		}
		return member{host: fmt.Sprint(host), probe: meter.Probe{Turn: 1}, job: func(job ranks.Job) ranks.Job {
			if s.private && m != s.head {
				job.Input.Path, job.Output.Path = "/nowhere", "/nowhere"
			}
			return job
		}}
	})
}

func gain(eager bool) time.Duration {
	if eager {
		return -1
	}
	return time.Hour
}

// decoded returns the decoded pixels of all members.
func (s setup) decoded() (n int64) {
	for _, r := range s.reports {
		n += r.DecodedPixels
	}
	return n
}

// members returns the number of members in the setup's world.
func (s setup) members() int { return max(s.size, s.head+1) }

func runWorld(t testing.TB, job ranks.Job, s setup, of func(m int) member) []byte {
	t.Helper()
	job.TileRows, job.Threads, job.Read.MaxPixels, job.Quality = s.tileRows, s.threads, 1<<30, 90
	job.Caller.Workers = cmp.Or[compute.Workers](job.Caller.Workers, new(mirror))
	if s.tight {
		job.Memory = 1
	}
	job.Output = emptyOutput(t, job.Format)
	if job.Cuts() {
		job.Output.Path = t.TempDir()
	}
	out := job.Output.Path
	if s.stream {
		var err error
		if job.Output.FD, err = syscall.Open(out, syscall.O_WRONLY|syscall.O_CLOEXEC, 0); err != nil { // the head closes it
			t.Fatal(err)
		}
	}
	job.Ranks, job.Head = s.size, s.head
	key := []byte("a key for all ranks of the test.")
	var all []member
	var hosts []string
	for m := range s.members() {
		all = append(all, of(m))
		hosts = append(hosts, all[m].host)
	}
	options := commtest.Options{Memory: true, Config: func(c *comm.Config) {
		c.Host, c.Hosts, c.Sparse, c.Hub = hosts[c.Rank], hosts, s.ends != nil, s.head
	}}
	commtest.Run(t, len(all), options, func(ctx context.Context, w *comm.World) error {
		self := all[w.Rank()]
		self.probe.Gain = cmp.Or(self.probe.Gain, gain(s.eager))
		report, err := ranks.RunProbed(ctx, w, key, self.job(job), time.Now(), self.probe)
		if s.ends != nil {
			s.ends.Add(int64(w.Connections()))
		}
		if s.reports != nil {
			s.reports[w.Rank()] = report
		}
		return err
	})
	return content(t, out)
}

// emptyOutput returns the draft of an OUTPUT.
func emptyOutput(t testing.TB, format string) ranks.File {
	t.Helper()
	path := t.TempDir()
	if !raster.Named(format).Folder {
		path = filepath.Join(path, "out."+format)
		if err := os.WriteFile(path, nil, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	return ranks.File{Name: path, Path: path}
}

// content returns the bytes of a file, or the names and bytes of all files of a draft.
func content(t testing.TB, path string) (all []byte) {
	t.Helper()
	if err := filepath.WalkDir(path, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || storage.LeftOut(strings.TrimPrefix(name, path+"/")) {
			return err
		}
		b, err := os.ReadFile(name)
		all = append(append(all, name[len(path):]...), b...)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return all
}

// anyRecipe returns one of the chains, and a format of each kind.
func anyRecipe(rng *rand.Rand) recipe.Recipe {
	r := recipe.Recipe{Ops: chains[rng.IntN(len(chains))], Format: []string{"png", "jpeg", "tiff", "ppm", "cog", "dzi"}[rng.IntN(6)]}
	if r.Format == "cog" || r.Format == "dzi" {
		r.Block = 16
	}
	return r
}

var chains = [][]string{
	{"edges"},
	{"blur:size=5", "edges"},
	{"blur:size=101"},
	{"invert"},
	{"edges:low=20,high=60", "blur:size=9", "heatmap"}, // a halo between stages
	{"sharpen", "sketch", "heatmap"},
	{"edges", "edges:low=1,high=2"}, // two decisions
	{"keypoints", "blur:size=3"},
	{"gray"},
	{"red", "hsv"},
	{"brightness-contrast", "blur:size=7,sigma=1.5", "gray"},
	{"rotate:angle=90", "blur:size=5"},
	{"resize:width=150%,height=60%", "rotate:angle=12,expand=true", "flip:axis=y", "edges"},
	{"exec:command=a,block=16,halo=3,type=uint8,bands=1"},
	{"sharpen", "exec:command=a,block=20,type=uint8,bands=1", "blur:size=3"},
	{"otsu", "components:by=value,connectivity=4,min-area=2,show=colours"},
	{"otsu", "components:edge=drop,largest=3,show=colours"},
	{"threshold:value=215", "distance", "calc:expr=first(b1*9,0)", "cast"},
	{"gray", "threshold:value=200,type=tozero", "distance:gives=label,max=30"},
	{"gray", "threshold:value=200,type=tozero", "distance:gives=label,max=2", "otsu"},
	{"calc:expr=b1;b1*b1", "equalize", "edges", "calc:expr=b1/2+b2/4", "cast"}, // decisions for each band
}

// TestSameBytes checks Halorun's main law: the bytes of OUTPUT depend only on the image and the
// chain. A sample contains every chain, and every image in every format.
func TestSameBytes(t *testing.T) {
	testsample.SlowIfRacing(t)
	t.Parallel()
	images := []struct{ width, height, channels int }{{67, 90, 3}, {64, 5, 3}, {1, 130, 1}, {131, 1, 3}, {40, 71, 1}}
	sizes := []int{1, 2, 3, 4, 5, 7, 8}
	tiles := []int{1, 2, 7, 64, 0}
	turn := int(testsample.Seed(t) % 1000)
	var paths []string
	type output struct {
		testImage, chain int
		format           string
	}
	var outputs []output
	for i, p := range images {
		paths = append(paths, filepath.Join(t.TempDir(), "in.ppm"))
		testImage(t, paths[i], p.width, p.height, p.channels, uint64(i))
		for _, format := range []string{"png", "jpeg", "tiff", "ppm"} {
			for j := range chains {
				outputs = append(outputs, output{i, j, format})
			}
		}
	}
	outputs = testsample.Cover(t, outputs, func(o output) []string {
		return []string{fmt.Sprint("picture ", o.testImage, o.format), fmt.Sprint("chain ", o.chain)}
	})
	for _, o := range outputs {
		i, j, p, ops := o.testImage, o.chain, images[o.testImage], chains[o.chain]
		t.Run(fmt.Sprintf("%dx%dx%d/%s/%s", p.width, p.height, p.channels, o.format, ops), func(t *testing.T) {
			t.Parallel()
			job := ranks.Job{Input: ranks.File{Name: paths[i], Path: paths[i]}, Recipe: recipe.Recipe{Ops: ops, Format: o.format}}
			want := run(t, job, setup{size: 1})
			// Vary sizes and tile heights with the chain, so that all pairs occur.
			for k, n := range sizes {
				for l, tileRows := range tiles {
					if l != (turn+k+j+i)%len(tiles) {
						continue
					}
					s := setup{
						size: n, tileRows: tileRows, threads: 1 + (k+j+l)%3, head: (i + 3*j + k) % (n + 1),
						// Two hosts are rare, because syncing their files takes time.
						private: (k+j+l)%2 == 0, tight: (k+i)%3 == 0, hosts: 1 + (i+j+k)%5/4, eager: l%2 == 0,
					}
					if got := run(t, job, s); !bytes.Equal(got, want) {
						t.Errorf("%+v: the file differs from that of one rank", s)
					}
				}
			}
		})
	}
}

// TestAnyHead checks the same law for every rank as the head, and for a head that does not compute.
func TestAnyHead(t *testing.T) {
	t.Parallel()
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 33, 41, 3, 5)
	type test struct {
		recipe.Recipe
		size, head int
	}
	var all []test
	for _, format := range []string{"png", "jpeg", "tiff", "ppm"} {
		for _, ops := range [][]string{{"blur:size=5"}, {"edges:low=20,high=60", "blur:size=3"}} {
			for n := 1; n <= 5; n++ {
				for head := range n + 1 {
					all = append(all, test{recipe.Recipe{Ops: ops, Format: format}, n, head})
				}
			}
		}
	}
	features := func(c test) []string { return []string{fmt.Sprint(c.Format, c.Ops), fmt.Sprint(c.size, c.head)} }
	for _, c := range testsample.Cover(t, all, features) {
		t.Run(fmt.Sprint(features(c)), func(t *testing.T) {
			t.Parallel()
			job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: c.Recipe}
			s := setup{size: c.size, head: c.head, threads: 1 + (c.size+c.head)%2, tileRows: c.head % 4 * 3, private: c.head%2 == 0}
			if !bytes.Equal(run(t, job, s), run(t, job, setup{size: 1})) {
				t.Errorf("%+v: the file differs from that of one rank", s)
			}
		})
	}
}

// A job that does not match its world is rejected.
func TestJobOfAnotherWorld(t *testing.T) {
	for _, job := range []ranks.Job{{Ranks: 1}, {Ranks: 4}, {Ranks: 3, Head: 3}, {Ranks: 3, Head: -1}, {Ranks: 2, Head: 1}, {Head: 1}, {Ranks: -1}} {
		for rank, err := range fails(t, job) {
			if err == nil || !strings.Contains(err.Error(), "3") {
				t.Errorf("%d ranks, head %d: rank %d: %v", job.Ranks, job.Head, rank, err)
			}
		}
	}
}

// TestInputsGiveTheSameBytes reads the same pixels directly, and from a file that one rank must
// decode.
func TestInputsGiveTheSameBytes(t *testing.T) {
	testsample.SlowIfRacing(t)
	dir := t.TempDir()
	ppm := filepath.Join(dir, "in.ppm")
	testImage(t, ppm, 67, 90, 3, 9)
	plain := ranks.Job{Input: ranks.File{Name: ppm, Path: ppm}, Recipe: recipe.Recipe{Ops: []string{"blur:size=1"}}}
	ops := []string{"blur:size=9", "edges", "blur:size=5"}
	want := run(t, ranks.Job{Input: plain.Input, Recipe: recipe.Recipe{Ops: ops, Format: "ppm"}}, setup{size: 1})
	for _, format := range []string{"png", "tiff"} {
		plain.Format = format
		in := filepath.Join(dir, "in."+format)
		if err := os.WriteFile(in, run(t, plain, setup{size: 1}), 0o666); err != nil {
			t.Fatal(err)
		}
		job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: ops, Format: "ppm"}}
		for _, s := range []setup{{size: 1}, {size: 3, tight: true}, {size: 4, tileRows: 1, private: true}, {size: 2, threads: 3, tileRows: 7}} {
			if !bytes.Equal(run(t, job, s), want) {
				t.Errorf("%s, %+v: the file differs", format, s)
			}
		}
	}
}

// TestScratchIsClosed checks that the ranks close their scratch files.
func TestScratchIsClosed(t *testing.T) {
	testsample.Linux(t)
	dir := t.TempDir()
	in, scratch := filepath.Join(dir, "in.ppm"), filepath.Join(dir, "scratch")
	testImage(t, in, 300, 200, 3, 7)
	png := run(t, ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: []string{"invert"}, Format: "png"}}, setup{size: 1})
	if err := errors.Join(os.WriteFile(in, png, 0o666), os.Mkdir(scratch, 0o777)); err != nil {
		t.Fatal(err)
	}
	made := func() (open int) {
		fds, err := os.ReadDir("/proc/self/fd")
		if err != nil {
			t.Fatal(err)
		}
		for _, fd := range fds {
			// On an error, the file is already closed.
			if to, _ := os.Readlink("/proc/self/fd/" + fd.Name()); strings.HasPrefix(to, scratch) {
				open++
			}
		}
		return open
	}
	job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: []string{"edges", "equalize", "blur:size=5"}, Format: "ppm"}, Resources: machine.Resources{Scratch: scratch}}
	var saw atomic.Bool
	s := setup{size: 3, tight: true}
	runWorld(t, job, s, func(m int) member {
		return member{host: fmt.Sprint(m), job: func(job ranks.Job) ranks.Job { return job }, probe: meter.Probe{At: func(string, int) {
			if m == 0 && !saw.Load() && made() > 0 {
				saw.Store(true)
			}
		}}}
	})
	if !saw.Load() {
		t.Error("there was none")
	}
	if left := made(); left > 0 {
		t.Errorf("%d scratch files are still open", left)
	}
}
