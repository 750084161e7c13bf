package folder

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/semaphore"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/head"
	"halorun/internal/storage/local"
	"halorun/ranks"
	"halorun/ranks/meter"
)

// headFolder is a head.Conn to a Dispatcher that has the files of the member's folder in another.
type headFolder struct {
	own, heads string
	answers    answers
	requests   int
	received   int
}

type answers [][]byte

func (a *answers) Send(_ context.Context, bufs ...[]byte) error {
	*a = append(*a, slices.Concat(bufs...))
	return nil
}

func (h *headFolder) Send(ctx context.Context, bufs ...[]byte) error {
	h.requests++
	files := head.Inputs(func(ctx context.Context, name string) (storage.Object, error) {
		return local.Store{}.Open(ctx, strings.Replace(name, h.own, h.heads, 1))
	})
	answer, err := head.NewServer(&h.answers, files).Handle(ctx, slices.Concat(bufs...))
	if err != nil {
		return err
	}
	return answer(ctx)
}

func (h *headFolder) Receive(_ context.Context, use func([]byte)) error {
	h.received += len(h.answers[0])
	use(h.answers[0])
	h.answers = h.answers[1:]
	return nil
}

// newThread returns a thread that writes its outputs into memory.
func newThread(t *testing.T, job Job) *thread {
	job.Read.MaxPixels = 1 << 30
	if job.ImageMemory == 0 {
		job.ImageMemory = DefaultMemory
	}
	if job.Split == 0 {
		job.Split = DefaultLarge
	}
	m := New(time.Now(), meter.Probe{})
	m.job, m.memory, m.here = &job, semaphore.NewWeighted(job.ImageMemory), true
	m.job.findCode()
	m.trials.known = make(map[trialKey]*Trial)
	m.epochs.latest = &Epoch{Size: 1}
	m.store.begin(t.Context(), m.job, "m", false)
	return &thread{Member: m}
}

// take gives a thread a batch of images, which the Dispatcher has described in its own folder.
func (th *thread) take(t *testing.T, from *headFolder, entries ...*Entry) []*work {
	all := th.begin(t.Context(), entries)
	for _, w := range all {
		if from != nil {
			w.In, w.head = strings.Replace(w.In, from.heads, from.own, 1), head.Dial(from)
		}
		t.Cleanup(w.close)
		t.Cleanup(w.drop)
	}
	return all
}

// convert returns the output of an image, or else its error.
func (th *thread) convert(t *testing.T, w *work) (string, error) {
	if w.err = th.open(t.Context(), w); w.err == nil {
		th.computeWithRetries(w, th.Member.compute)
	}
	if w.err != nil {
		return "", w.err
	}
	return string(w.out.outputBuffer.small(t.Context())), nil
}

// A member reads its own file only if that is the Dispatcher's, and not just a file of the same
// name, size and time.
func TestMemberReadsTheDispatchersFile(t *testing.T) {
	for _, here := range []bool{true, false} {
		for _, page := range []int{0, 1, 2} {
			for _, own := range []string{"the same", "cut off", "another", "a twin", "missing"} {
				from, th := &headFolder{own: t.TempDir(), heads: t.TempDir()}, newThread(t, Job{})
				th.here = here
				e := write(t, from.heads+"/a.pgm", pixel)
				e.Page = page
				switch own {
				case "cut off":
					th.cutOff.Note(storage.ErrCutOff)
					fallthrough
				case "the same":
					from.own = from.heads
				case "another":
					write(t, from.own+"/a.pgm", otherPixel)
				case "a twin": // another host may give another file the same numbers
					if twin := write(t, from.own+"/a.pgm", otherPixel); !here {
						e.Device, e.Inode = twin.Device, twin.Inode
					}
				}

				w := th.take(t, from, e)[0]
				must(t, fromHead{}.open(t.Context(), th, w))
				got, err := io.ReadAll(io.NewSectionReader(w.file, 0, e.Size))
				info, _ := w.file.Stat()
				_, direct := w.file.Object.(*local.File)
				if err != nil || string(got) != pixel || info.ModTime != e.ModTime || direct != (own == "the same") {
					t.Errorf("here %t, page %d, %s: %q, %v; opened directly: %t", here, page, own, got, err, direct)
				}
			}
		}
	}
}

func TestSmallFilesComeTogether(t *testing.T) {
	from, th := &headFolder{own: t.TempDir(), heads: t.TempDir()}, newThread(t, Job{})
	contents := []string{"a", "b", "", strings.Repeat("c", head.WholeBytes+1)}
	var entries []*Entry
	for i, content := range contents {
		entries = append(entries, write(t, fmt.Sprint(from.heads, "/", i), content))
	}
	must(t, os.Remove(entries[2].In))
	for i, w := range th.take(t, from, entries...) {
		err := fromHead{}.open(t.Context(), th, w)
		if i == 2 {
			if !errors.Is(err, fs.ErrNotExist) || !errors.As(err, new(*raster.InputError)) {
				t.Errorf("a missing file: %v", err)
			}
			continue
		}
		must(t, err)
		if got, _ := io.ReadAll(io.NewSectionReader(w.file, 0, 1<<20)); string(got) != contents[i] || (i < 2 && from.requests != 1) {
			t.Errorf("file %d has %d bytes after %d requests", i, len(got), from.requests)
		}
	}
}

func TestFailedCopyIsNoInput(t *testing.T) {
	for cause, transient := range map[error]bool{storage.ErrChanged: true, errFault: false, &fs.PathError{Err: errFault}: false} {
		_, err := inMemory("a", func(io.Writer) (int64, error) { return 0, cause })
		if err == nil || isTransient(err) != transient || errors.As(err, new(*raster.InputError)) != transient {
			t.Errorf("%v: %v", cause, err)
		}
	}
}

// The file of a large image must not cross the network twice.
func TestLargeImageIsKnownByItsHeader(t *testing.T) {
	const side = 1500
	dir := t.TempDir()
	in := write(t, dir+"/a.pgm", fmt.Sprintf("P5 %d %[1]d 255\n", side)+strings.Repeat("x", side*side))
	for _, large := range []int64{side*side - 1, side * side} {
		from, th := &headFolder{own: t.TempDir(), heads: dir}, newThread(t, Job{Options: ranks.Options{Split: large}})
		w := th.take(t, from, new(*in))[0]
		must(t, th.open(t.Context(), w))
		if isLarge := large < side*side; (w.large != nil) != isLarge || (from.received < side*side/2) != isLarge {
			t.Errorf("limit %d: large %t after %d bytes", large, w.large != nil, from.received)
		}
		if w.large == nil && w.need < in.Size {
			t.Errorf("the copy of the file does not count among the %d bytes of memory", w.need)
		}
	}
}

func TestPagedFile(t *testing.T) {
	content := bytes.Repeat([]byte("0123456"), pageBytes/2)
	from := &headFolder{own: "/own", heads: t.TempDir()}
	info := write(t, from.heads+"/a", string(content)).info()
	open := func(pages int64) *pagedFile {
		return &pagedFile{Object: head.Dial(from).OpenKnown(info), left: pages * pageBytes}
	}
	f, got := open(4), make([]byte, len(content)+1)
	n, err := f.ReadAt(t.Context(), 0, got[:5], got[5:pageBytes+1], got[pageBytes+1:])
	if !bytes.Equal(got[:n], content) || err != io.EOF || from.requests != 4 || f.Close() != nil {
		t.Errorf("%d bytes in %d requests: %v", n, from.requests, err)
	}

	// A decoder may ignore an error, so Close repeats it.
	short, changed := open(3), open(4)
	changed.Info.ModTime++
	for _, f := range []*pagedFile{short, changed} {
		_, first := f.ReadAt(t.Context(), 0, got[:len(content)])
		if _, again := f.ReadAt(t.Context(), 2*pageBytes, got[:1]); first == nil || again == nil || f.Close() == nil {
			t.Errorf("%v, then %v", first, again)
		}
	}
}

func TestCachedReadsAreThoseOfTheFile(t *testing.T) {
	info := storage.Info{Size: 4}
	f := keptReads{anywhere.InMemory([]byte("abcd"), info), info, &new(Member).reads}
	got := make([]byte, 5)
	if n, err := f.ReadAt(t.Context(), 1, got[:1], got[1:3]); string(got[:n]) != "bcd" || err != nil {
		t.Errorf("two buffers: %q, %v", got[:n], err)
	}
	if n, err := f.ReadAt(t.Context(), 0, got); string(got[:n]) != "abcd" || err != io.EOF {
		t.Errorf("beyond the end: %q, %v", got[:n], err)
	}
}

func TestSourcesComeFromTheDispatcher(t *testing.T) {
	for _, host := range []string{"has them", "is cut off", "lacks one"} {
		from, th := &headFolder{own: t.TempDir(), heads: t.TempDir()}, newThread(t, Job{})
		e := writeMosaic(t, from.own)
		writeMosaic(t, from.heads)
		switch host {
		case "is cut off":
			th.cutOff.Note(storage.ErrCutOff)
		case "lacks one":
			must(t, os.Remove(from.own+"/source.pgm"))
		}
		got, err := th.convert(t, th.take(t, from, e)[0])
		if err != nil || !strings.HasSuffix(got, "x") || (from.requests == 0) != (host == "has them") {
			t.Errorf("the host %s: %q after %d requests, %v", host, got, from.requests, err)
		}

		must(t, errors.Join(os.RemoveAll(from.own), os.RemoveAll(from.heads)))
		if _, err := th.convert(t, th.take(t, from, e)[0]); !errors.As(err, new(*raster.InputError)) {
			t.Errorf("without the files: %v", err)
		}
	}
}

// After a transient error, the output is that of a fresh start.
func TestImageIsComputedAgain(t *testing.T) {
	for _, c := range []struct {
		fault  error
		times  int
		isDone bool
	}{{syscall.EIO, 3, true}, {syscall.EIO, 4, false}, {errFault, 1, false}, {nil, 1, false}} {
		synctest.Test(t, func(t *testing.T) {
			th, faults := newThread(t, Job{}), 0
			th.probe.Fault = func(string) error {
				if faults++; faults > c.times {
					return nil
				} else if c.fault == nil {
					panic("a crash in a codec")
				}
				return c.fault
			}
			w := th.take(t, nil, write(t, t.TempDir()+"/a.pgm", pixel))[0]
			got, err := th.convert(t, w)
			if strings.HasSuffix(got, "\nx") != c.isDone || (err == nil) != c.isDone || (w.out != nil) != c.isDone {
				t.Errorf("%+v: %q, %v", c, got, err)
			}
		})
	}
}

func TestSharedPartnerIsCopiedOnce(t *testing.T) {
	var cache partnerCache
	opened := ""
	read := func(name string, size int64) (string, error) {
		f, err := cache.open(t.Context(), &links.Partner{With: raster.With{File: name}}, 5, func() (storage.File, error) {
			opened += name
			if size < 0 {
				return storage.File{}, errFault
			}
			return storage.File{Context: t.Context(), Object: anywhere.InMemory([]byte(name+name), storage.Info{Size: size})}, nil
		})
		if err != nil {
			return "", err
		}
		got, err := io.ReadAll(io.NewSectionReader(f, 0, size))
		return string(got), err
	}
	for _, size := range []int64{-1, 3} {
		if got, err := read("x", size); err == nil {
			t.Errorf("a partner that cannot be read has %q", got)
		}
	}
	for name := range strings.SplitSeq("abcabc", "") {
		if got, err := read(name, 2); got != name+name || err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	if opened != "xxabcc" { // only two fit
		t.Errorf("opened %s", opened)
	}
}
