package job

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/table"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
	"halorun/internal/worker"
	"halorun/launcher/roster"
	"halorun/ranks"
)

// An input that changes after its last row was read gives no OUTPUT. A missing file may return.
func TestCommitChecksTheInputs(t *testing.T) {
	removingObject := func(s *imageSite) { s.must(s.Store.Remove(s.Context(), s.Input)) }
	for name, c := range map[string]struct {
		before, change siteChange
		want           error
	}{
		"a byte":              {nil, flipping("in.pgm", 20), storage.ErrChanged},
		"the date":            {nil, touching("in.pgm"), storage.ErrChanged},
		"an object":           {withInputInStore, writingObject("in.pgm", "P5\n4 4\n255\nabcdefghijklmnop"), storage.ErrChanged},
		"a missing object":    {withInputInStore, removingObject, storage.ErrUnseen},
		"the last chunk":      {withZarrInput, touching("in.zarr/1.0"), storage.ErrChanged},
		"a missing chunk":     {withZarrInput, removing("in.zarr/1.0"), storage.ErrUnseen},
		"a partner":           {withPartner, touching("p.pgm"), storage.ErrChanged},
		"a partner's chunk":   {withZarrPartner, touching("p.zarr/1.0"), storage.ErrChanged},
		"the date, and table": {withTable, touching("in.pgm"), storage.ErrChanged},
	} {
		s := newImageSite(t)
		s.apply(c.before)
		report, err := s.attempt(func(ctx context.Context, j *imageJob) error {
			s.must(computeHere(ctx, j))
			j.record.count(0, 1, 0, true)
			s.apply(c.change)
			return nil
		})
		if !errors.Is(err, c.want) || Status(err) != StatusInput {
			t.Errorf("%s: %v", name, err)
		}
		if s.read("out.pgm")+s.read("out.tif")+s.read("t.csv") != "" {
			t.Errorf("%s: there is a result", name)
		}
		mayReturn := c.want == storage.ErrUnseen
		if report.Resumable != mayReturn || (len(s.drafts()) > 0) != mayReturn {
			t.Errorf("%s: resumable: %t, drafts: %q", name, report.Resumable, s.drafts())
		}
	}
}

// OUTPUT is the last thing to change, so a failed commit leaves the earlier one.
func TestFailedCommitKeepsOutput(t *testing.T) {
	for name, fail := range map[string]func(*imageSite, *imageJob){
		"the rows are lost":      func(_ *imageSite, j *imageJob) { j.table.scratch.Close() },
		"the table has no draft": func(s *imageSite, j *imageJob) { s.must(os.Remove(j.table.Path)) },
		"the table has no place": func(s *imageSite, _ *imageJob) { s.write("t.csv/file", "") },
		"OUTPUT has no draft":    func(s *imageSite, j *imageJob) { s.must(os.Remove(j.out.Path)) },
	} {
		s := newImageSite(t)
		s.apply(withTable, writing("out.tif", "earlier"))
		s.Overwrite = true
		_, err := s.attempt(func(ctx context.Context, j *imageJob) error {
			s.must(computeHere(ctx, j))
			fail(s, j)
			return nil
		})
		if Status(err) != StatusFailed || s.read("out.tif") != "earlier" {
			t.Errorf("%s: %v; OUTPUT has %.10q", name, err, s.read("out.tif"))
		}
		if name != "OUTPUT has no draft" && s.read("t.csv") != "" {
			t.Errorf("%s: there is a table", name)
		}
	}
}

func TestStoppedJobCommitsNothing(t *testing.T) {
	s := newImageSite(t)
	_, err := s.attempt(func(ctx context.Context, j *imageJob) error {
		defer j.owner.stop(errHalfDone)
		return computeHere(ctx, j)
	})
	if err != errHalfDone || s.read("out.pgm") != "" {
		t.Errorf("%v; OUTPUT has %q", err, s.read("out.pgm"))
	}
}

// Checkpoints that may have wrong pixels are never kept.
func TestWhichFailuresCanBeResumed(t *testing.T) {
	errInput := &raster.InputError{Err: io.ErrUnexpectedEOF}
	for name, c := range map[string]struct {
		err                   error
		reader, changed, idle bool
		resumable             bool
	}{
		"a failed rank":             {err: &roster.RankFailed{Status: StatusFailed}, resumable: true},
		"spoiled checkpoints":       {err: &roster.RankFailed{Status: StatusFailed, Spoiled: true}},
		"two versions of INPUT":     {err: ranks.ErrTwoVersions},
		"an unreadable INPUT":       {err: errInput, resumable: true},
		"a changed INPUT":           {err: errInput, changed: true},
		"a change behind a reader":  {err: errHalfDone, reader: true, changed: true},
		"a change that no rank saw": {err: errHalfDone, changed: true, resumable: true},
		"no work":                   {err: errHalfDone, idle: true},
		"no work before a shutdown": {err: interrupted{"shuts down"}, idle: true, resumable: true},
	} {
		rec := newRun(new(Request), nil).owner.newRecord()
		rec.hasResults = !c.idle
		if c.reader {
			rec.Read.Reader = new(worker.Reader)
		}
		rec.checkInput = func(context.Context) error {
			if c.changed {
				return ranks.ErrInputChanged
			}
			return nil
		}
		if got := rec.canResume(c.err); got != c.resumable {
			t.Errorf("%s: resumable: %t", name, got)
		}
	}
}

func TestResultNeverReplacesAFileOfAnInput(t *testing.T) {
	mosaicOf := func(source string) siteChange {
		return func(s *imageSite) {
			s.write(source, rampPGM(4))
			s.Input, s.Overwrite = s.writeVRT("in.vrt", source), true
		}
	}
	inStore := func(source, output string) siteChange {
		return func(s *imageSite) {
			s.write(s.address(source), rampPGM(4))
			s.Input, s.Output, s.Overwrite = s.writeVRT(s.address("in.vrt"), source), s.address(output), true
		}
	}
	hardLink := func(s *imageSite) { s.must(os.Link(s.path("a.pgm"), s.path("out.pgm"))) }

	for name, c := range map[string]struct {
		change   siteChange
		replaced string // "" if the job may run
	}{
		"a source":                 {mosaicOf("out.pgm"), "out.pgm"},
		"a link to a source":       {withAll(mosaicOf("a.pgm"), hardLink), "a.pgm"},
		"another file":             {withAll(mosaicOf("a.pgm"), writing("out.pgm", "")), ""},
		"a source, by the table":   {withAll(mosaicOf("t.csv"), withTable), "t.csv"},
		"a partner":                {withAll(withPartner, withOutput("p.pgm")), "p.pgm"},
		"a source in a folder":     {withAll(mosaicOf("out.zarr/0/a.pgm"), withOutput("out.zarr")), "out.zarr/0/a.pgm"},
		"a source among tiles":     {withAll(mosaicOf("out_files/0/a.pgm"), writing("out.dzi", ""), withOutput("out.dzi")), "0/a.pgm"},
		"a folder like tiles":      {withAll(mosaicOf("out_files/0/a.pgm"), writing("out.zarr/a", ""), withOutput("out.zarr")), ""},
		"a folder of similar name": {withAll(mosaicOf("out_files/0/a.pgm"), writing("out.pgm", "")), ""},
		"an object":                {inStore("out.pgm", "out.pgm"), "out.pgm"},
		"an object in a folder":    {inStore("out.zarr/0/a.pgm", "out.zarr"), "out.zarr/0/a.pgm"},
		"an object among tiles":    {inStore("out_files/0/a.pgm", "out.dzi"), "out_files/0/a.pgm"},
		"another object":           {inStore("out.pgm/a.pgm", "out.pgm"), ""},
	} {
		s := newImageSite(t)
		s.apply(c.change)
		s.Checkpoint.Resume = true // so nothing else looks into a folder
		img, err := (&inspector{Request: s.withDefaults()}).inspect(t.Context())
		img.close()
		if c.replaced == "" && err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if c.replaced != "" && (Status(err) != StatusOptions || !testfacts.States(err, c.replaced)) {
			t.Errorf("%s: status %d, %v", name, Status(err), err)
		}
	}
}

// A job that cannot work says so before it computes, and leaves no draft.
func TestRefusedImageJobs(t *testing.T) {
	table := func(name string) siteChange { return withAll(withTable, func(s *imageSite) { s.Table = s.path(name) }) }
	partner := func(pattern string) siteChange { return func(s *imageSite) { s.pair(pattern) } }
	reader := func(s *imageSite) { s.Read.Reader = new(worker.Reader) }
	small := func(s *imageSite) { s.InProcess = true }

	for name, c := range map[string]struct {
		change siteChange
		status int
		fact   string
	}{
		"no INPUT":               {removing("in.pgm"), StatusInput, "in.pgm"},
		"no object":              {func(s *imageSite) { s.Input = s.address("none.pgm") }, StatusInput, "none.pgm"},
		"a folder":               {func(s *imageSite) { s.Input = s.dir }, StatusInput, ""},
		"no partner":             {func(s *imageSite) { s.pair(s.path("none.pgm")) }, StatusInput, "none.pgm"},
		"no stack":               {func(s *imageSite) { s.NeedsPlanes = optionErrorf("page", "no planes") }, StatusOptions, "page"},
		"no code":                {func(s *imageSite) { s.Ops = []string{"python:file=" + s.path("none.py")} }, StatusOptions, "none.py"},
		"no environment":         {func(s *imageSite) { s.PythonEnv = s.path("none.tar.gz") }, StatusOptions, "python-env"},
		"nothing to send":        {func(s *imageSite) { s.Send = []string{s.path("none.txt")} }, StatusOptions, "none.txt"},
		"OUTPUT is sent":         {func(s *imageSite) { s.Send = []string{s.write("out.pgm", "")} }, StatusOptions, "send"},
		"a reader of stdin":      {withAll(withStdin, reader), StatusOptions, "reader"},
		"stdin is resumed":       {withAll(withStdin, func(s *imageSite) { s.Checkpoint.Resume = true }), StatusOptions, "resume"},
		"a name for stdin":       {withAll(withStdin, partner("{stem}.pgm")), StatusOptions, "with"},
		"a page of one image":    {partner("{page}.pgm"), StatusOptions, "{page}"},
		"too little memory":      {func(s *imageSite) { s.Memory = 1 }, StatusOptions, "memory"},
		"no folder for OUTPUT":   {withAll(small, withOutput("none/out.pgm")), StatusFailed, "out.pgm"},
		"no folder for a table":  {table("none/t.csv"), StatusFailed, "t.csv"},
		"a device as the table":  {withAll(withTable, func(s *imageSite) { s.Table = os.DevNull }), StatusOptions, "table"},
		"a folder in the way":    {withAll(withOutput("out.zarr"), writing("out.zarr/notes.txt", "")), StatusOptions, "out.zarr"},
		"a file for the patches": {withAll(withOutput("in.pgm/out"), withPatches), StatusFailed, "in.pgm/out"},
		"a file for the tables": {withAll(table("in.pgm/{stem}.csv"), func(s *imageSite) {
			s.must(ParseTable(&s.Request, &s.Table))
		}), StatusFailed, "in.csv"},
		"a file for the labels": {func(s *imageSite) {
			s.writeOMEZarr("a.zarr")
			s.Output = s.write("a.zarr/labels", "") + "/cells"
			s.Parent, s.Format = s.FindParent(s.Context())
		}, StatusFailed, "labels"},
		"a closed stdout": {withAll(withStdin, func(s *imageSite) {
			s.Stdin.Close()
			s.Input, s.Output, s.Format, s.Stdout = s.path("in.pgm"), "-", "png", s.Stdin
		}), StatusFailed, "stdout"},
		"a store that only reads": {withAll(small, func(s *imageSite) {
			s.Output = s.address("out.pgm")
			s.server.ReadOnly = true
		}), StatusFailed, "out.pgm"},
		"checkpoints that only read": {func(s *imageSite) {
			s.Checkpoint.Root = s.address("jobs")
			s.server.ReadOnly = true
		}, StatusFailed, "checkpoint-dir"},
		"no bucket for checkpoints": {func(s *imageSite) {
			s.Checkpoint.Root, s.Checkpoint.Resume = strings.Replace(s.address("jobs"), "pictures", "missing", 1), true
		}, StatusFailed, "checkpoint-dir"},
	} {
		s := newImageSite(t)
		s.apply(c.change)
		_, err := s.attempt(failHalfDone)
		if err == errHalfDone || Status(err) != c.status || !testfacts.States(err, c.fact) {
			t.Errorf("%s: status %d, %v", name, Status(err), err)
		}
		if len(s.drafts()) > 0 {
			t.Errorf("%s: left are %q", name, s.drafts())
		}
	}
}

// refusingTransport leads to a handler, but refuses the request with a number.
type refusingTransport struct {
	http.Handler
	refused  int64
	requests atomic.Int64
}

func (f *refusingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w, served := httptest.NewRecorder(), r.Clone(r.Context())
	if served.Body == nil {
		served.Body = http.NoBody
	}
	defer served.Body.Close()
	if f.requests.Add(1) == f.refused {
		w.WriteHeader(http.StatusBadRequest)
	} else {
		f.ServeHTTP(w, served)
	}
	answer := w.Result()
	answer.Request = r
	return answer, nil
}

// Whichever request a store refuses, the job fails without OUTPUT, or all its results are right.
func TestStoreRefusesAnyRequestOfAnImageJob(t *testing.T) {
	for name, prepare := range map[string]siteChange{
		"an object and a table": withAll(withTable, withInputInStore, func(s *imageSite) { s.Table = s.address("t.csv") }),
		"chunks and a partner": func(s *imageSite) {
			s.Input = s.writeZarr(s.address("in.zarr"))
			s.pair(s.writeVRT(s.address("p.vrt"), "p.pgm"))
			s.write(s.address("p.pgm"), rampPGM(4))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newImageSite(t)
			s.apply(prepare)
			s.Output, s.InProcess = s.address("out.tif"), true
			results := func() string { return fmt.Sprintf("%q %q", s.read(s.Output), s.read(s.address("t.csv"))) }
			s.finish()
			want, plain := results(), s.Store

			for n := int64(1); ; n++ {
				s.must(plain.Remove(t.Context(), s.Output, s.address("t.csv")))
				transport := &refusingTransport{Handler: s.server, refused: n}
				s.Store.Remote = s.server.LauncherOn(transport)
				_, err := Run(t.Context(), s.Request)
				if err == nil && results() != want {
					t.Errorf("request %d: other results", n)
				}
				if err != nil && (s.read(s.Output) != "" || Status(err) == StatusOptions) {
					t.Errorf("request %d: status %d, %v; OUTPUT has %d bytes", n, Status(err), err, len(s.read(s.Output)))
				}
				if transport.requests.Load() < n {
					s.must(err)
					return
				}
			}
		})
	}
}

// Each attempt writes the whole table, and continues only the draft of OUTPUT.
func TestResumeRemovesTheEarlierTable(t *testing.T) {
	s := newImageSite(t)
	withTable(s)
	s.leaveHalfDone()
	table := s.jobs()[0].Remove[1]
	s.must(os.WriteFile(table, []byte("left by a killed head"), 0o666))

	s.Checkpoint.Resume = true
	s.finish()
	if len(s.drafts()) > 0 || s.read("t.csv") == "" {
		t.Errorf("left are %q; the table is %q", s.drafts(), s.read("t.csv"))
	}
}

// An upload with parts is worth resuming. Without parts, it is aborted.
func TestFailedUploadStaysOnlyWithParts(t *testing.T) {
	for _, hasParts := range []bool{false, true} {
		s := newImageSite(t)
		s.Output = s.address("out.pgm")
		report, err := s.attempt(func(ctx context.Context, j *imageJob) error {
			if hasParts {
				w, err := s.Store.Write(ctx, j.out.Path)
				s.must(err)
				s.must(w.(storage.PartWriter).PutPart(ctx, storage.Part{Number: 2, Size: 1}, storage.Bytes([]byte("a"))), w.Close())
			}
			return errHalfDone
		})
		if err != errHalfDone || report.Resumable != hasParts || (s.server.Uploads() > 0) != hasParts {
			t.Errorf("with parts: %t; %v, resumable: %t, %d uploads", hasParts, err, report.Resumable, s.server.Uploads())
		}
	}
}

// The record of an upload that cannot be aborted stays, since the upload costs money.
func TestUploadThatStaysKeepsItsRecord(t *testing.T) {
	s := newImageSite(t)
	s.write("in.pgm", rampPGM(64))
	s.Output = s.address("out.pgm")
	report, _ := s.attempt(func(context.Context, *imageJob) error {
		s.server.ReadOnly = true
		return errHalfDone
	})
	if report.Resumable || !s.hasJob(report.Job) || s.told.count("WARN", "--remove "+report.Job) != 1 {
		t.Errorf("resumable: %t, listed: %t", report.Resumable, s.hasJob(report.Job))
	}
}

// The user's code must return the same columns for all blocks.
func TestTableOfChangingColumns(t *testing.T) {
	s := newImageSite(t)
	s.Format, s.Output, s.Ops = raster.NoImage, s.path("t.csv"), []string{"python:file=" + s.write("a.py", "") + ",returns=rows"}
	r := newRun(s.withDefaults(), nil)
	target, err := r.createTable(t.Context(), r.Table, storage.Options{})
	s.must(err)
	defer target.Abort(t.Context())
	if err := r.encodeTable(t.Context(), target, &table.Table{Changes: errHalfDone}); err != errHalfDone {
		t.Error(err)
	}
}

// Memory is enough for a small table, and labels that are all the same get a warning.
func TestTableWithoutAScratchFolder(t *testing.T) {
	testsample.Linux(t)
	for labels, warnings := range map[string]int{"aaaaaaaaaaaaaaaa": 1, "aaaaaaaabbbbbbbb": 0} {
		s := newImageSite(t)
		s.pair(s.write("labels.pgm", "P5 4 4 255 "+labels))
		s.Format, s.Output, s.Ops, s.Scratch, s.Read.Measures = raster.NoImage, s.path("t.csv"), nil, s.path("none"), true
		s.finish()
		if s.read("t.csv") == "" || s.told.count("WARN", "components") != warnings {
			t.Errorf("%s: the table is %q; the log has %q", labels, s.read("t.csv"), &s.told.text)
		}
	}
}

// With --fsync, a table that has not reached the disk is not committed.
func TestTableIsSyncedOnRequest(t *testing.T) {
	defer func(usual func(*os.File) error) { local.SyncFile = usual }(local.SyncFile)
	for _, fsync := range []bool{false, true} {
		s := newImageSite(t)
		withTable(s)
		s.Fsync = fsync
		name := filepath.Base(s.Table)
		local.SyncFile = func(f *os.File) error {
			if strings.Contains(filepath.Base(f.Name()), name) {
				return syscall.EIO
			}
			return nil
		}
		_, err := s.attempt(computeHere)
		if errors.Is(err, syscall.EIO) != fsync || (s.read(name) == "") != fsync {
			t.Errorf("with fsync %t: %v; the table is %q", fsync, err, s.read(name))
		}
	}
}

// A record that cannot be ended still names its draft, so the draft stays.
func TestDraftStaysWithItsRecord(t *testing.T) {
	for _, refuses := range []bool{false, true} {
		s := newImageSite(t)
		s.Checkpoint.Root = s.address("jobs")
		report, err := s.attempt(func(context.Context, *imageJob) error {
			if refuses {
				s.server.Wrap(func(http.Handler) http.Handler {
					return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })
				})
			}
			return errHalfDone
		})
		if err == nil || report.Resumable || (len(s.drafts()) > 0) != refuses {
			t.Errorf("the store refuses: %t; %v, resumable: %t, drafts: %q", refuses, err, report.Resumable, s.drafts())
		}
	}
}
