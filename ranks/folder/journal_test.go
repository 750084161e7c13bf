package folder

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/ranks/checkpoint/journal"
)

const pixel, otherPixel = "P5 1 1 255\nx", "P5 1 1 255\ny"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// write always gives a file the same modification time, so that only its size and content tell its
// versions apart. It returns the file's entry.
func write(t *testing.T, path, content string) *Entry {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o777))
	must(t, os.WriteFile(path, []byte(content), 0o666))
	must(t, os.Chtimes(path, time.Time{}, time.Unix(1e9, 0)))
	e, err := NewEntry(path)
	must(t, err)
	e.N, e.Out = 1, "a.pgm"
	return &e
}

// recordOf returns the record of an image that is done, without its output.
func recordOf(t *testing.T, e *Entry) *Record {
	t.Helper()
	f, err := e.Open(t.Context())
	must(t, err)
	defer f.Close()
	sample, err := e.Sample(f)
	must(t, err)
	return &Record{
		N: e.N, In: e.In, Out: e.Out, Size: e.Size, ModTime: e.ModTime, Tag: e.Tag, Sample: sample, With: e.partnersSum(), State: Done,
	}
}

// newJournal returns a journal with the given records, which are either pieces or a Record.
func newJournal(t *testing.T, records ...any) (*os.File, *journal.Log) {
	t.Helper()
	f, err := os.Create(t.TempDir() + "/journal")
	must(t, err)
	t.Cleanup(func() { f.Close() })
	log, err := journal.Open(f, journal.ID{})
	must(t, err)
	for _, r := range records {
		b, isPiece := r.([]byte)
		if !isPiece {
			b, err = json.Marshal(r)
		}
		must(t, errors.Join(err, log.Append(b)))
	}
	return f, log
}

func readJournal(t *testing.T, f io.ReaderAt) *Earlier {
	t.Helper()
	all, err := ReadEarlier(f, journal.ID{}, "this boot", "this version")
	must(t, err)
	return all
}

// Each difference between a record and the present image makes the job compute the image again.
func TestRecordCountsOnlyWhileNothingChanges(t *testing.T) {
	var e *Entry
	var r *Record
	var out string
	for about, c := range map[string]struct {
		change func()
		counts bool
	}{
		"nothing":            {func() {}, true},
		"the input's name":   {func() { r.In += "2" }, false},
		"the page":           {func() { e.Page = 2 }, false},
		"the polygon":        {func() { e.Polygon.Name = "b" }, false},
		"the size":           {func() { e.Size++ }, false},
		"the time":           {func() { e.ModTime++ }, false},
		"the ETag":           {func() { e.Tag = "b" }, false},
		"the content":        {func() { write(t, e.In, otherPixel) }, false},
		"the input is gone":  {func() { must(t, os.Remove(e.In)) }, false},
		"a partner":          {func() { e.With = links.Partners{{Files: new(links.Set)}} }, false},
		"the output's name":  {func() { e.Out = "b.pgm" }, false},
		"the output's size":  {func() { r.Bytes, r.Written = 1, nil }, false},
		"the output's bytes": {func() { write(t, out, otherPixel) }, false},
		"the output is gone": {func() {
			r.Bytes, r.Written = 0, nil
			must(t, os.Remove(out))
		}, false},
		"the output is a pipe": {func() {
			r.Bytes, r.Written = 0, nil
			must(t, errors.Join(os.Remove(out), syscall.Mkfifo(out, 0o666)))
		}, false},
		"a bad image": {func() { r.State, r.Kind = Failed, BadData }, true},
		"a bad disk":  {func() { r.State, r.Kind = Failed, IOError }, false},
		"a repaired image": {func() {
			r.State, r.Kind = Failed, BadData
			write(t, e.In, otherPixel)
		}, false},
	} {
		dir := t.TempDir()
		e, out = write(t, dir+"/in.pgm", pixel), write(t, dir+"/a.pgm", pixel).In
		r = recordOf(t, e)
		must(t, (&Job{Update: true}).measure(t.Context(), out, r))
		c.change()
		if r.Counts(t.Context(), e, NewOutputs(t.Context(), e.Store, dir)) != c.counts {
			t.Errorf("%s: Counts is not %t", about, c.counts)
		}
	}
}

// Files that were not listed may have changed, so each attempt has other checksums for them.
func TestChecksumsCoverAllFiles(t *testing.T) {
	samples, partners := make(map[string]bool), make(map[string]bool)
	sets := []*links.Set{{Sum: "a"}, {Sum: "b"}, {Sum: "a", Partial: true, Began: 1}, {Sum: "a", Partial: true, Began: 2}}
	for _, set := range sets {
		partners[(&Entry{With: links.Partners{{Files: set}}}).partnersSum()] = true
	}
	for _, set := range append(sets, nil, &links.Set{Sum: "a", Inherited: []byte{1}}) {
		samples[string((&Entry{Links: set}).withLinks([]byte("root")))] = true
	}
	if len(partners) != len(sets) || len(samples) != len(sets)+2 {
		t.Errorf("some are equal: %v, %v", partners, samples)
	}
}

func TestChangedFolderIsNotTheOutput(t *testing.T) {
	for about, change := range map[string]func(dir string, r *Record){
		"":               func(string, *Record) {},
		"the first file": func(dir string, _ *Record) { write(t, dir+"/0/c/10", "y") },
		"the last file":  func(dir string, _ *Record) { write(t, dir+"/zarr.json", "y") },
		"two sizes": func(dir string, _ *Record) {
			write(t, dir+"/0/c/11", "")
			write(t, dir+"/0/c/13", "xx")
		},
		"without a sample": func(dir string, r *Record) {
			r.Written = nil
			must(t, os.Remove(dir+"/0/c/11"))
		},
		"all is gone": func(dir string, r *Record) {
			r.Bytes, r.Written = 0, nil
			must(t, os.RemoveAll(dir))
		},
	} {
		dir := t.TempDir()
		for chunk := range sampledFiles + 1 { // only every second one is sampled
			write(t, fmt.Sprint(dir, "/a.zarr/0/c/", 10+chunk), "x")
		}
		write(t, dir+"/a.zarr/zarr.json", "x")
		r := &Record{State: Done, Out: "a.zarr", Folder: "ome-zarr"}
		must(t, (&Job{Update: true}).measure(t.Context(), dir+"/a.zarr", r))
		change(dir+"/a.zarr", r)
		if got := r.IsAmong(t.Context(), &Outputs{diskFolder(dir)}); got != (about == "") {
			t.Errorf("%q: IsAmong is %t", about, got)
		}
	}
}

// An output is proven if it was written since the machine's start, or has reached the disk.
func TestWhichOutputsAreProven(t *testing.T) {
	before, now := Record{Attempt: "1", Boot: "an old boot"}, Record{Attempt: "2", Boot: "this boot", Version: "this version"}
	done, failed := Record{In: "a", State: Done}, Record{In: "a", State: Failed}
	synced := Record{Synced: true, Bytes: 1 << 20}
	for about, c := range map[string]struct {
		records []any
		want    string
	}{
		"this boot":             {[]any{now, done}, "proven"},
		"an old boot":           {[]any{before, done, now}, "unproven"},
		"no attempt":            {[]any{done}, "unproven"},
		"durable":               {[]any{before, Record{In: "a", State: Done, Durable: true}}, "proven"},
		"synced":                {[]any{before, done, synced}, "proven"},
		"done during a sync":    {[]any{before, done, Record{Synced: true, Bytes: 1}}, "unproven"},
		"synced after the boot": {[]any{before, done, now, synced}, "unproven"},
		"done again":            {[]any{before, done, now, done}, "proven"},
		"failed":                {[]any{now, done, failed}, "failed"},
		"failed in old code":    {[]any{before, failed}, "missing"},
		"failed, no attempt":    {[]any{failed}, "missing"},
		"not ended":             {[]any{now, Record{In: "a"}, Record{In: "a", Build: "b"}}, "missing"},
	} {
		f, _ := newJournal(t, c.records...)
		for _, f := range []*os.File{f, compacted(t, f)} {
			got := "proven"
			switch r := readJournal(t, f).OfSource(Source{In: "a"}); {
			case r == nil:
				got = "missing"
			case r.State == Failed:
				got = "failed"
			case r.unproven:
				got = "unproven"
			}
			if got != c.want {
				t.Errorf("%s: %s; want %s", about, got, c.want)
			}
		}
	}

	f, _ := newJournal(t, Record{Attempt: "1"}, done)
	if all, err := ReadEarlier(f, journal.ID{}, "", ""); err != nil || !all.OfSource(done.Source()).unproven {
		t.Errorf("an unknown boot proves an output, or %v", err)
	}
}

func compacted(t *testing.T, f *os.File) *os.File {
	t.Helper()
	to, log := newJournal(t)
	begin := func() error { return Begin(log, "3", "this boot", "this version") }
	must(t, readJournal(t, f).AppendTo(log, journal.NewReader(f, journal.ID{}), begin))
	return to
}

func TestEachPartHasItsOwnRecord(t *testing.T) {
	all := []Record{{In: "a", Page: 1}, {In: "a", Page: 2}, {In: "a"}, {In: "a"}, {In: "a"}}
	all[3].Polygon.Name, all[4].Polygon.Name = "x", "y"
	var records []any
	for i := range all {
		all[i].N, all[i].State, all[i].Build = i+1, Done, "old"
		records = append(records, all[i])
	}
	f, log := newJournal(t, records...)
	NewDispatcher(Job{}, log).Confirm(&Entry{In: "a", Page: 2})
	NewDispatcher(Job{}, nil).Confirm(&Entry{In: "a"})

	earlier := readJournal(t, f)
	for _, want := range all {
		if got := earlier.OfSource(want.Source()); got.N != want.N || (got.Build == Build()) != (want.Page == 2) {
			t.Errorf("%+v has the record %+v", want.Source(), got)
		}
	}
	for first := range earlier.All {
		if first.N != 1 || !earlier.HasPages() {
			t.Errorf("the first record is %+v", first)
		}
		break
	}
}

func piece(id byte, text string) []byte {
	return append([]byte{rowsMark, 0, 0, 0, 0, 0, 0, 0, id}, text...)
}

func tableOf(f io.ReaderAt, r *Record) (string, error) {
	rows := NewRowsReader(f, journal.ID{})
	rows.Start(r.Table)
	text, err := io.ReadAll(rows)
	return string(text), err
}

func TestTableHasAllItsPiecesOrNone(t *testing.T) {
	f, _ := newJournal(t, piece(1, "ab"), piece(2, "xy"), piece(1, "c"),
		Record{In: "whole", State: Done, Table: &Rows{ID: 1, Bytes: 3}},
		Record{In: "short", State: Done, Table: &Rows{ID: 2, Bytes: 3}},
		Record{In: "none", State: Done, Table: &Rows{ID: 3}})
	for _, f := range []*os.File{f, compacted(t, f)} {
		all := readJournal(t, f)
		if text, err := tableOf(f, all.OfSource(Source{In: "whole"})); text != "abc" || err != nil {
			t.Errorf("%q, %v", text, err)
		}
		if all.OfSource(Source{In: "short"}).Table != nil || all.OfSource(Source{In: "none"}).Table != nil {
			t.Error("a table without all its pieces was kept")
		}
	}
}

// Damage after the first reading must not pass for a shorter table or a shorter journal.
func TestJournalIsDamagedWhileItIsOpen(t *testing.T) {
	done := Record{In: "a", State: Done, Table: &Rows{ID: 1, Bytes: 2}}
	const inPiece, inRecord = 30, 70
	for _, at := range []int64{inPiece, inRecord} {
		f, _ := newJournal(t, piece(1, "ab"), done)
		all, unread := readJournal(t, f), readJournal(t, f)
		r := all.OfSource(done.Source())
		_, err := f.WriteAt([]byte{0xff}, at)
		must(t, err)
		if text, err := tableOf(f, r); at == inPiece && err == nil {
			t.Errorf("a damaged table reads %q", text)
		}
		_, log := newJournal(t)
		if unread.AppendTo(log, journal.NewReader(f, journal.ID{}), func() error { return nil }) == nil {
			t.Errorf("damage at byte %d was not noticed", at)
		}
	}
}

func TestErrorsOfTheJournalsFile(t *testing.T) {
	f, _ := newJournal(t, Record{In: "a", State: Done})
	all, from := readJournal(t, f), journal.NewReader(f, journal.ID{})
	closed, log := newJournal(t)
	if err := all.AppendTo(log, from, func() error { return syscall.EIO }); !errors.Is(err, syscall.EIO) {
		t.Errorf("beginning an attempt: %v", err)
	}

	closed.Close()
	if err := all.AppendTo(log, from, func() error { return nil }); !errors.Is(err, os.ErrClosed) {
		t.Errorf("compacting: %v", err)
	}
	if _, err := ReadEarlier(closed, journal.ID{}, "", ""); !errors.Is(err, os.ErrClosed) {
		t.Errorf("reading: %v", err)
	}
	d := NewDispatcher(Job{Output: t.TempDir()}, log)
	d.Confirm(new(Entry))
	if err := d.JournalError(); !errors.Is(err, os.ErrClosed) {
		t.Errorf("appending a record: %v", err)
	}
	d.keepRows(piece(1, "a"))
	if !errors.Is(d.refusal(), os.ErrClosed) {
		t.Error("a job goes on without the rows of its table")
	}
}

// The journal says that outputs are on the disk only after they are.
func TestSaveProvesOutputs(t *testing.T) {
	for _, c := range []struct {
		output         string
		closed, proves bool
	}{{"", false, true}, {"/missing", false, false}, {"", true, false}} {
		f, log := newJournal(t, Record{In: "a", State: Done})
		log.SyncWith(func() {})
		job := Job{Output: t.TempDir() + c.output}
		if c.output == "" { // syncing a whole disk takes long
			server, store := newStore(t)
			job.Output, job.Store = server.Address("out"), store
		}
		d := NewDispatcher(job, log)
		if c.closed {
			d.Close()
		}
		d.Save()
		if readJournal(t, f).OfSource(Source{In: "a"}).unproven == c.proves || (d.JournalError() != nil) != (c.output != "") {
			t.Errorf("%+v: %v", c, d.JournalError())
		}
	}
	NewDispatcher(Job{}, nil).Save()
}

// sentRows is a Link that joins the pieces of a table.
type sentRows struct {
	Link
	text []byte
}

func (s *sentRows) Send(_ context.Context, parts ...[]byte) error {
	if !isRows(parts[0]) || len(parts[0]) > pieceBytes {
		return errors.New("not a piece")
	}
	s.text = append(s.text, parts[0][rowsHeaderBytes:]...)
	return nil
}

func TestRowsAreSentInPieces(t *testing.T) {
	const full = pieceBytes - rowsHeaderBytes
	for _, size := range []int64{0, full, 2*full + 1} {
		link := new(sentRows)
		m, text := &Member{job: new(Job), link: link}, strings.Repeat("0123456", pieceBytes/3)[:size]
		rows, err := m.sendRows(t.Context(), func(to io.Writer) error {
			_, err := io.WriteString(to, text)
			return err
		})
		if err != nil || rows.Size() != size || string(link.text) != text {
			t.Errorf("%d bytes: %+v, %v", size, rows, err)
		}
		if _, err := m.sendRows(t.Context(), func(io.Writer) error { return storage.ErrChanged }); err != storage.ErrChanged {
			t.Errorf("an incomplete table: %v", err)
		}
	}
}
