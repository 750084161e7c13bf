package ranks_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/byterange"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/ranks"
	"halorun/ranks/meter"
)

// layout describes the hosts of a world's members and the files that they can open.
type layout struct {
	setup
	block int64    // see meter.Probe.Unit; 0 for the real size
	hosts []string // by member
	lacks []bool   // by member: cannot open the files
}

// write is a range of bytes that one member wrote.
type write struct {
	member int
	byterange.Range
}

// runLayout runs the job and returns the content of OUTPUT, and all writes of its rows.
func runLayout(t testing.TB, job ranks.Job, l layout) (out []byte, writes []write) {
	t.Helper()
	var mu sync.Mutex
	out = runWorld(t, job, l.setup, func(m int) member {
		self := member{host: l.hosts[m], job: func(job ranks.Job) ranks.Job { return job }}
		if m != l.head && l.lacks[m] {
			self.job = func(job ranks.Job) ranks.Job {
				job.Input.Path, job.Output.Path = "/nowhere", "/nowhere"
				return job
			}
		}
		self.probe.Unit = l.block
		self.probe.Wrote = func(e byterange.Range) {
			mu.Lock()
			defer mu.Unlock()
			writes = append(writes, write{m, e})
		}
		return self
	})
	return out, writes
}

// checkWrites returns an error unless each byte was written once.
func checkWrites(job ranks.Job, size int, writes []write) error {
	f, err := os.Open(job.Input.Path)
	if err != nil {
		return err
	}
	defer f.Close()
	job.Read.MaxPixels, job.Quality = 1<<30, 90
	p, found, err := job.Inspect(context.Background(), local.Read(context.Background(), f))
	job.Findings = found
	if err != nil {
		return err
	}
	header, _ := p.Output.Layout()
	slices.SortFunc(writes, func(a, b write) int { return cmp.Compare(a.From, b.From) })
	end := header
	for _, w := range writes {
		if w.From != end {
			return fmt.Errorf("all bytes before %d are written, but member %d next writes bytes %d to %d", end, w.member, w.From, w.To)
		}
		end = w.To
	}
	if end != int64(size) {
		return fmt.Errorf("%d of %d bytes are written", end, size)
	}
	return nil
}

func TestEachByteIsWrittenOnce(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	rapid.Check(t, func(rt *rapid.T) {
		in := filepath.Join(dir, "in.ppm")
		testImage(t, in, rapid.IntRange(1, 70).Draw(rt, "width"), rapid.IntRange(1, 60).Draw(rt, "height"),
			rapid.SampledFrom([]int{1, 3}).Draw(rt, "channels"), rapid.Uint64().Draw(rt, "seed"))
		job := ranks.Job{
			Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Format: rapid.SampledFrom([]string{"ppm", "tiff", "pnm"}).Draw(rt, "format"), Ops: rapid.SampledFrom([][]string{{"invert"}, {"blur:size=3", "gray"}, {"edges:low=20,high=60"}}).Draw(rt, "ops")},
		}
		if job.Format == "tiff" {
			job.Compression = "none"
		}
		size := rapid.IntRange(1, 6).Draw(rt, "size")
		l := layout{
			setup: setup{
				size: size, head: rapid.IntRange(0, size).Draw(rt, "head"),
				threads: rapid.IntRange(1, 3).Draw(rt, "threads"), tileRows: rapid.SampledFrom([]int{0, 1, 2, 7}).Draw(rt, "tileRows"),
			},
		}
		for range l.members() {
			l.hosts = append(l.hosts, rapid.SampledFrom([]string{"a", "b", "c"}).Draw(rt, "host"))
			l.lacks = append(l.lacks, rapid.IntRange(0, 3).Draw(rt, "lacks") == 0)
		}
		want := run(t, job, setup{size: 1})
		got, writes := runLayout(t, job, l)
		if !bytes.Equal(got, want) {
			rt.Fatalf("%+v: the file differs from that of one rank", l)
		}
		if err := checkWrites(job, len(want), writes); err != nil {
			rt.Fatalf("%+v: %v", l, err)
		}
	})
}

func TestRanksWriteTheirRows(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 1501, 1107, 3, 1)
	for _, format := range []string{"ppm", "tiff"} {
		job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: []string{"invert"}, Format: format}}
		want := run(t, job, setup{size: 1})
		for _, l := range []layout{
			{setup: setup{size: 3, tileRows: 100}, hosts: []string{"a", "b", "a"}, lacks: make([]bool, 3)},
			{setup: setup{size: 3, threads: 2, head: 3}, hosts: []string{"b", "b", "c", "a"}, lacks: []bool{false, true, false, false}},
			{setup: setup{size: 3, head: 1}, hosts: []string{"a", "a", "b"}, lacks: []bool{false, false, true}},
		} {
			got, writes := runLayout(t, job, l)
			if !bytes.Equal(got, want) {
				t.Errorf("%s, %+v: the file differs from that of one rank", format, l)
			}
			if err := checkWrites(job, len(want), writes); err != nil {
				t.Errorf("%s, %+v: %v", format, l, err)
			}
			// Ranks that can write OUTPUT do so.
			var theirs int64
			for _, w := range writes {
				if w.member != l.head {
					theirs += w.To - w.From
				}
			}
			if l.hosts[0] != l.hosts[l.head] && theirs < int64(len(want))/8 {
				t.Errorf("%s, %+v: the ranks write %d of %d bytes", format, l, theirs, len(want))
			}
		}
	}
}

// strictStore fails a test if a member writes a draft before Share, or writes bytes that OUTPUT will not have.
type strictStore struct {
	local.Store
	t    *testing.T
	want []byte
}

type strictWriter struct {
	storage.Writer
	of     strictStore
	shares bool
}

func (s strictStore) Write(ctx context.Context, draft string) (storage.Writer, error) {
	w, err := s.Store.Write(ctx, draft)
	return &strictWriter{Writer: w, of: s}, err
}

func (w *strictWriter) Share() bool {
	w.shares = true
	return true
}

func (w *strictWriter) WriteAt(ctx context.Context, at int64, bufs ...[]byte) error {
	if !w.shares {
		w.of.t.Error("a member writes without Share")
	}
	if !bytes.HasPrefix(w.of.want[at:], bytes.Join(bufs, nil)) {
		w.of.t.Errorf("the write at byte %d would damage OUTPUT if it arrived late", at)
	}
	return w.Writer.WriteAt(ctx, at, bufs...)
}

func TestHostsWriteOnlyFinalBytes(t *testing.T) {
	t.Parallel()
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 301, 400, 3, 1)
	for format, compression := range map[string]string{"ppm": "", "tiff": "zstd", "png": "", "jpeg": ""} {
		job := ranks.Job{Input: ranks.File{Path: in}, Recipe: recipe.Recipe{Format: format, Compression: compression}}
		store := strictStore{t: t, want: run(t, job, setup{size: 1})}
		got := runWorld(t, job, setup{size: 3}, func(m int) member {
			return member{host: fmt.Sprint(m), probe: meter.Probe{Unit: 256}, job: func(j ranks.Job) ranks.Job {
				j.Output.Store = store
				return j
			}}
		})
		if !bytes.Equal(got, store.want) {
			t.Errorf("%s: the file differs from that of one rank", format)
		}
	}
}
