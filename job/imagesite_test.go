package job

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
	"halorun/launcher"
	"halorun/launcher/jobs"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
)

// imageSite is a folder with a job on one image, whose attempts need no ranks.
type imageSite struct {
	*testing.T
	Request
	role   Role
	dir    string
	server *remotetest.Server // nil until the first call of address
	told   *toldLines
}

// siteDate is the modification time of all files that an imageSite writes.
var siteDate = time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC)

// newImageSite returns a job that inverts in.pgm into out.pgm.
func newImageSite(t *testing.T) *imageSite {
	s := &imageSite{T: t, dir: t.TempDir(), told: new(toldLines)}
	s.Request = Request{
		Input: s.write("in.pgm", rampPGM(4)), Output: s.path("out.pgm"), Recipe: recipe.Recipe{Ops: []string{"invert"}},
		Launch: launcher.Setup{Size: 1}, Log: s.told.logger(),
		Checkpoint: Checkpoint{Mode: checkpoint.All, Root: s.path("jobs"), Shared: true},
	}
	return s
}

// rampPGM returns a square image.
func rampPGM(side int) string {
	b := fmt.Appendf(nil, "P5\n%d %[1]d\n255\n", side)
	for i := range side * side {
		b = append(b, byte(i))
	}
	return string(b)
}

// unsampledSide is the side of a rampPGM that is too large to be sampled completely.
const unsampledSide = 400

func (s *imageSite) must(errs ...error) {
	s.Helper()
	if err := errors.Join(errs...); err != nil {
		s.Fatal(err)
	}
}

func (s *imageSite) path(name string) string { return filepath.Join(s.dir, name) }

// address gives the job a store, and returns the address of a key in it.
func (s *imageSite) address(key string) string {
	if s.server == nil {
		s.server = remotetest.New(s.T, remotetest.S3)
		s.Store = anywhere.Store{Remote: s.server.Launcher()}
	}
	return s.server.Address(key)
}

// write writes an object, or a file with siteDate, and returns its full name.
func (s *imageSite) write(name, content string) string {
	s.Helper()
	if storage.IsAddress(name) {
		s.server.Set(name, []byte(content))
		return name
	}
	path := s.path(name)
	s.must(os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, []byte(content), 0o666), os.Chtimes(path, siteDate, siteDate))
	return path
}

// read returns the content of an object or a file, or "" if it is missing.
func (s *imageSite) read(name string) string {
	if storage.IsAddress(name) {
		content, _, _ := s.server.Object(name)
		return string(content)
	}
	content, _ := os.ReadFile(s.path(name))
	return string(content)
}

// writeZarr writes an array of 4 × 4 pixels in two chunks, and returns its full name.
func (s *imageSite) writeZarr(name string) string {
	s.write(name+"/0.0", "abcdefgh")
	s.write(name+"/1.0", "ijklmnop")
	const array = `{"zarr_format":2,"shape":[4,4],"chunks":[2,4],"dtype":"|u1","compressor":null,"fill_value":0,"order":"C"}`
	return strings.TrimSuffix(s.write(name+"/.zarray", array), "/.zarray")
}

// writeVRT writes a mosaic of one file with 4 × 4 pixels, and returns its full name.
func (s *imageSite) writeVRT(name, source string) string {
	return s.write(name, `<VRTDataset rasterXSize="4" rasterYSize="4"><VRTRasterBand dataType="Byte" band="1"><SimpleSource>
		<SourceFilename relativeToVRT="1">`+source+`</SourceFilename></SimpleSource></VRTRasterBand></VRTDataset>`)
}

// pair makes the job add a partner to INPUT.
func (s *imageSite) pair(file string) {
	s.Ops, s.Read.With = []string{"calc:expr=b1+p", "cast:type=uint8"}, []raster.With{{Name: "p", File: file, Shown: file}}
}

// keepingDate changes a file, and restores its modification time.
func (s *imageSite) keepingDate(name string, change func(*os.File) error) {
	s.Helper()
	f, err := os.OpenFile(s.path(name), os.O_RDWR, 0)
	s.must(err)
	st, err := f.Stat()
	s.must(err)
	s.must(change(f), f.Close(), os.Chtimes(f.Name(), st.ModTime(), st.ModTime()))
}

// flip changes one byte of a file, but neither its size nor its date.
func (s *imageSite) flip(name string, at int64) {
	s.Helper()
	s.keepingDate(name, func(f *os.File) error {
		b := make([]byte, 1)
		_, errRead := f.ReadAt(b, at)
		_, errWrite := f.WriteAt([]byte{^b[0]}, at)
		return errors.Join(errRead, errWrite)
	})
}

// flipUnsampled changes the last byte of a file, which only a full checksum can notice.
func (s *imageSite) flipUnsampled(name string) {
	s.Helper()
	f, err := storage.Open(s.Context(), s.Store, s.path(name))
	s.must(err)
	defer f.Close()
	id, err := ranks.IdentifyInput(f)
	s.must(err)

	s.flip(name, id.Size-1)
	if err := id.Check(f); err != nil {
		s.Fatalf("the sample has the last byte of %s: %v", name, err)
	}
}

// grow appends a byte to a file, and keeps its date.
func (s *imageSite) grow(name string) {
	s.keepingDate(name, func(f *os.File) error {
		st, _ := f.Stat()
		return f.Truncate(st.Size() + 1)
	})
}

// touch changes only the date of a file.
func (s *imageSite) touch(name string) {
	s.must(os.Chtimes(s.path(name), siteDate, siteDate.Add(time.Second)))
}

// drafts returns the hidden names beside OUTPUT.
func (s *imageSite) drafts() []string {
	names, _ := fs.Glob(os.DirFS(s.dir), ".*")
	return names
}

// jobs returns the jobs that can be resumed.
func (s *imageSite) jobs() []*jobs.Job {
	s.Helper()
	all, err := s.place().List(s.Context())
	s.must(err)
	return all
}

// hasJob reports whether a job can be resumed.
func (s *imageSite) hasJob(id string) bool {
	return slices.ContainsFunc(s.jobs(), func(j *jobs.Job) bool { return j.ID == id })
}

// editJob changes the description of the only job, as another version might have written it.
func (s *imageSite) editJob(change func(*jobs.Job)) {
	j := s.jobs()[0]
	change(j)
	s.must(j.Save(s.Checkpoint.Root))
}

// imageStep replaces the work of the ranks.
type imageStep func(context.Context, *imageJob) error

// attempt is Run with another step in the place of the ranks.
func (s *imageSite) attempt(step imageStep) (*Report, error) {
	ctx, stop := context.WithCancelCause(s.Context())
	defer stop(nil)
	r := newRun(s.withDefaults(), stop)
	r.owner.head, r.owner.lead = s.role.Head, s.role.lead
	usage := r.watch(ctx)

	steps := func() (err error) {
		j, err := r.inspect(ctx)
		if err != nil {
			return err
		}
		defer func() { err = j.end(ctx, err) }()
		if _, err := j.begin(ctx); err != nil {
			return err
		}
		if err := step(ctx, j.(*imageJob)); err != nil {
			return err
		}
		return j.commit(ctx)
	}
	return r.report, r.conclude(ctx, usage, steps())
}

// computeHere is the imageStep that computes the image in this process. Only a folder needs a rank.
func computeHere(ctx context.Context, j *imageJob) (err error) {
	if j.FolderFormat() != "" {
		return j.compute(ctx)
	}
	if j.record != nil {
		j.img.job.Checkpoint.Dir = j.record.localFolder() // as a rank would find it
	}
	err = j.runInProcess(ctx, j.img)
	return err
}

var errHalfDone = errors.New("the ranks have failed")

// failHalfDone is the imageStep of ranks that fail after their first checkpoint.
func failHalfDone(_ context.Context, j *imageJob) error {
	if j.record != nil {
		j.record.count(0, 1, 0, true)
	}
	return errHalfDone
}

// leaveHalfDone leaves a job that can be resumed, and returns its ID.
func (s *imageSite) leaveHalfDone() string {
	s.Helper()
	report, err := s.attempt(failHalfDone)
	if err != errHalfDone || !report.Resumable {
		s.Fatalf("resumable: %t, %v", report.Resumable, err)
	}
	return report.Job
}

// finish runs the job to its end.
func (s *imageSite) finish() *Report {
	s.Helper()
	report, err := s.attempt(computeHere)
	s.must(err)
	return report
}

// toldLines keeps what a job tells the user.
type toldLines struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *toldLines) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

func (l *toldLines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

// count returns how many lines have all facts. The level of a line is a fact, too.
func (l *toldLines) count(facts ...string) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range strings.Lines(l.text.String()) {
		if !slices.ContainsFunc(facts, func(fact string) bool { return !strings.Contains(line, fact) }) {
			n++
		}
	}
	return n
}

// siteChange prepares or changes the files and the options of a job.
type siteChange func(*imageSite)

// apply makes the changes that are not nil.
func (s *imageSite) apply(changes ...siteChange) {
	for _, change := range changes {
		if change != nil {
			change(s)
		}
	}
}

func withUnsampledInput(s *imageSite) { s.write("in.pgm", rampPGM(unsampledSide)) }
func withInputInStore(s *imageSite)   { s.Input = s.write(s.address("in.pgm"), rampPGM(4)) }
func withZarrInput(s *imageSite)      { s.Input = s.writeZarr("in.zarr") }
func withPartner(s *imageSite)        { s.pair(s.write("p.pgm", rampPGM(4))) }
func withZarrPartner(s *imageSite)    { s.pair(s.writeZarr("p.zarr")) }
func withFullChecksums(s *imageSite)  { s.Checkpoint.Full = true }
func withSentFile(s *imageSite)       { s.Send = []string{s.write("model.txt", "one")} }
func withTable(s *imageSite) {
	s.Ops, s.Output, s.Table = []string{"components"}, s.path("out.tif"), s.path("t.csv")
}

func withUnsampledPartner(s *imageSite) {
	withUnsampledInput(s)
	s.pair(s.write("p.pgm", rampPGM(unsampledSide)))
}

func withPatches(s *imageSite) { s.Patches = raster.Patches{Side: 2, Stride: 2} }

func withStdin(s *imageSite) {
	f, err := os.Open(s.Input)
	s.must(err)
	s.Cleanup(func() { f.Close() })
	s.Input, s.Stdin = "-", f
}

func withOutput(name string) siteChange { return func(s *imageSite) { s.Output = s.path(name) } }

func withAll(changes ...siteChange) siteChange { return func(s *imageSite) { s.apply(changes...) } }

func touching(name string) siteChange { return func(s *imageSite) { s.touch(name) } }
func growing(name string) siteChange  { return func(s *imageSite) { s.grow(name) } }
func removing(name string) siteChange {
	return func(s *imageSite) { s.must(os.RemoveAll(s.path(name))) }
}

func flipping(name string, at int64) siteChange { return func(s *imageSite) { s.flip(name, at) } }
func flippingUnsampled(name string) siteChange  { return func(s *imageSite) { s.flipUnsampled(name) } }
func writing(name, content string) siteChange   { return func(s *imageSite) { s.write(name, content) } }

func writingObject(key, content string) siteChange {
	return func(s *imageSite) { s.write(s.address(key), content) }
}
