package mirror

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/remote/remotetest"
)

func eachFlavour(t *testing.T, test func(t *testing.T, s *remotetest.Server, address string)) {
	t.Parallel()
	for _, f := range remotetest.Flavours {
		t.Run(string(f), func(t *testing.T) {
			t.Parallel()
			s := remotetest.New(t, f)
			test(t, s, s.Address("a b+c/0123abcd"))
		})
	}
}

// takeOver takes a lease from its holder, who may still be renewing it.
func takeOver(t *testing.T, s *remotetest.Server, address string) *lease.Lease {
	t.Helper()
	for {
		l, err := lease.Take(t.Context(), s.Launcher(), address, storage.LockOptions{Initial: []byte("1"), AtOnce: true})
		if err != storage.ErrLocked { // otherwise a renewal came between its read and its write
			must(t, err)
			t.Cleanup(func() { _ = l.Release() }) // most have been taken over
			return l
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func tempFile(t *testing.T) *os.File {
	f, err := os.CreateTemp(t.TempDir(), "")
	must(t, err)
	t.Cleanup(func() { f.Close() })
	return f
}

func contentOf(t *testing.T, f *os.File) []byte {
	b, err := io.ReadAll(io.NewSectionReader(f, 0, noEnd))
	must(t, err)
	return b
}

// Each holder reads what its predecessors have pushed as owners, and the number of objects is bounded.
func TestJournal(t *testing.T) {
	eachFlavour(t, func(t *testing.T, s *remotetest.Server, address string) {
		rng := rand.New(rand.NewPCG(1, 2))
		var want []byte
		var former *Journal
		compactions := 0
		for i := range maxPieces + 4 {
			l, f := takeOver(t, s, address), tempFile(t)
			j, err := OpenJournal(t.Context(), l, f, func() error {
				compactions, want = compactions+1, want[:len(want)/2]
				return f.Truncate(int64(len(want)))
			})
			must(t, err)
			if !bytes.Equal(contentOf(t, f), want) {
				t.Fatalf("holder %d reads %q, not %q", i, contentOf(t, f), want)
			}
			if former != nil {
				_, err := j.upload(t.Context(), former.name, strings.NewReader(strings.Repeat("!", 999)), former.sent, former.sent+9)
				must(t, err)
			}
			for range rng.IntN(3) {
				want = append(want, bytes.Repeat([]byte{byte('a' + i)}, 1+rng.IntN(9))...)
				_, err := f.WriteAt(want, 0)
				must(t, errors.Join(err, j.Push(t.Context())))
			}
			former = j
		}
		if n := len(s.Names()); compactions == 0 || n > 3*maxPieces+2 {
			t.Errorf("%d objects after %d compactions", n, compactions)
		}
	})
}

// Another host gets the files as they were pushed last, whatever part of them it has.
func TestLedger(t *testing.T) {
	eachFlavour(t, func(t *testing.T, s *remotetest.Server, address string) {
		launcher, here, there := s.Launcher(), t.TempDir(), t.TempDir()
		launcher.AllowWrites(address)
		writer := NewLedger(remotetest.Rank(launcher), address, here, "a.")
		large := make([]byte, chunkBytes+99)
		rand.NewChaCha8([32]byte{}).Read(large)
		write := func(dir, name string, size int) { must(t, os.WriteFile(filepath.Join(dir, name), large[:size], 0o600)) }
		write(here, "a.1.seg", 10)
		write(here, "a.2.seg", 20)
		write(here, "b.1.seg", 30)
		must(t, writer.Push(t.Context()))
		write(here, "a.1.seg", len(large))
		must(t, errors.Join(os.Remove(filepath.Join(here, "a.2.seg")), writer.Push(t.Context()), writer.Push(t.Context())))
		must(t, Complete(t.Context(), launcher, address, here))
		if got := s.Counts().BytesWritten; got != int64(len(large)+50) {
			t.Errorf("%d bytes were uploaded", got)
		}
		write(there, "a.1.seg", 15)
		reader := NewLedger(remotetest.Rank(launcher), address, there, "c.")
		all, err := reader.List(t.Context(), "")
		must(t, errors.Join(err, reader.Fetch(t.Context(), all)))
		if len(all) != 2 {
			t.Errorf("the store has %v", all)
		}
		for name, size := range map[string]int{"a.1.seg": len(large), "b.1.seg": 30} {
			if got, _ := os.ReadFile(filepath.Join(there, name)); !bytes.Equal(got, large[:size]) {
				t.Errorf("%s has %d other bytes", name, len(got))
			}
		}
	})
}

// No name in a store leads out of the local folder, or to a large allocation.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{"a.seg.0-12", "../a.seg.0-1", "journal-x.5-3", "a.seg.0-99999999999"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		file, c, ok := parseChunk(text)
		if ok && (!filepath.IsLocal(file) || file != filepath.Base(file) || c.At < 0 || c.End <= c.At || c.End-c.At > chunkBytes) {
			t.Errorf("accepted %q, %+v", file, c)
		}
	})
}

// The lease's sweep removes chunks, and spares the objects of other programs.
func TestSweep(t *testing.T) {
	eachFlavour(t, func(t *testing.T, s *remotetest.Server, address string) {
		foreign := address + "/notes.seg"
		for _, name := range []string{foreign, address + "/a.seg.0-1", address + "/journal-x.0-1"} {
			s.Set(name, []byte("1"))
		}
		must(t, errors.Join(takeOver(t, s, address).Retire(), lease.Sweep(t.Context(), s.Launcher(), address, IsChunk)))
		if !slices.Equal(s.Names(), []string{foreign}) {
			t.Errorf("left are %q", s.Names())
		}
	})
}

func TestOnlyOwnNamesAreChunks(t *testing.T) {
	for name, want := range map[string]bool{
		"a.seg.0-12": true, "journal-x.5-4194309": true,
		"a.txt.0-12": false, "a.seg.00-12": false, "a.seg.x-12": false, "a.seg.5-5": false, "journal-x.5-4194310": false,
		"x/a.seg.0-12": false, "a\x00.seg.0-12": false,
	} {
		if IsChunk(name) != want {
			t.Errorf("%q: want %t", name, want)
		}
	}
}

// refuseChunks lets requests fail for the chunks whose names have an end, until accept is called.
func refuseChunks(s *remotetest.Server, end string) (accept func()) {
	var accepts atomic.Bool
	s.Wrap(func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if IsChunk(path.Base(r.URL.Path)) && strings.HasSuffix(r.URL.Path, end) && !accepts.Load() {
				w.WriteHeader(http.StatusBadRequest)
				return
			}
			h.ServeHTTP(w, r)
		})
	})
	return func() { accepts.Store(true) }
}

func TestFetchPutsNoByteInAWrongPlace(t *testing.T) {
	s, dir := remotetest.New(t, remotetest.S3), t.TempDir()+"/ledger"
	for name, content := range map[string]string{
		"gap.seg.0-2": "ab", "gap.seg.3-5": "de",
		"overlap.seg.0-2": "ab", "overlap.seg.0-3": "abc", "overlap.seg.2-10": "cdefghij",
		"damaged.seg.0-2": "a", "damaged.seg.2-4": "cd",
		"replaced.seg.0-2": "ab", "journal-x.0-1": "a",
	} {
		s.Set(s.Address("job/"+name), []byte(content))
	}
	l := NewLedger(s.Launcher(), s.Address("job"), dir, "own.")
	must(t, errors.Join(l.Fetch(t.Context(), nil), l.Push(t.Context())))
	if _, err := os.Stat(dir); err == nil {
		t.Error("a folder was made for no files")
	}

	all, err := l.List(t.Context(), "")
	must(t, errors.Join(err, l.Remove(t.Context(), "replaced"), l.Fetch(t.Context(), all)))
	want := map[string]string{"gap.seg": "ab", "overlap.seg": "abcdefghij", "damaged.seg": "\x00\x00cd", "replaced.seg": ""}
	for name := range all {
		if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || string(got) != want[name] || len(all) != len(want) {
			t.Errorf("%s has %q: %v", name, got, err)
		}
	}
}

func TestLedgerReportsWhatItCouldNotMirror(t *testing.T) {
	ctx, s, dir := t.Context(), remotetest.New(t, remotetest.S3), t.TempDir()
	launcher, address := s.Launcher(), s.Address("job")
	write := func(name string) { must(t, os.WriteFile(filepath.Join(dir, name), []byte("ab"), 0o600)) }
	l := NewLedger(launcher, address, dir, "a.")
	write("a.1.seg")
	write("a.notes")
	write("b.1.seg") // of another process
	must(t, l.Push(ctx))

	// The second file replaces the first, which the store must keep until then.
	write("a.2.seg")
	must(t, errors.Join(os.Remove(dir+"/a.1.seg"), os.MkdirAll(dir+"/odd/a.1.seg/x", 0o700)))
	stored, missing := Listing{"a.1.seg": {{0, 2}}}, "s3://"+remotetest.MissingBucket+"/job"
	onFile, onFolder := NewLedger(launcher, address, dir+"/a.notes", ""), NewLedger(launcher, address, dir+"/odd", "")
	errs := map[string]error{
		"Fetch to a file":     onFile.Fetch(ctx, stored),
		"Push from a file":    onFile.Push(ctx),
		"Fetch over a folder": onFolder.Fetch(ctx, stored),
		"Remove, unlisted":    NewLedger(launcher, missing, dir, "").Remove(ctx, ""),
		"Complete, unlisted":  Complete(ctx, launcher, missing, dir+"/odd/a.1.seg"),
	}
	accept := refuseChunks(s, "")
	errs["Push"], errs["Fetch"] = l.Push(ctx), NewLedger(launcher, address, t.TempDir(), "").Fetch(ctx, stored)
	for what, err := range errs {
		if err == nil {
			t.Errorf("%s succeeds", what)
		}
	}
	if !slices.Equal(s.Names(), []string{address + "/a.1.seg.0-2"}) {
		t.Errorf("after the failures, the store has %q", s.Names())
	}
	accept()
	if err := l.Push(ctx); err != nil || !slices.Equal(s.Names(), []string{address + "/a.2.seg.0-2"}) {
		t.Errorf("at the end, the store has %q: %v", s.Names(), err)
	}
}

// appendTo appends each text to a journal, and pushes it.
func appendTo(t *testing.T, j *Journal, texts ...string) {
	for _, text := range texts {
		_, err := j.file.WriteAt([]byte(text), int64(len(contentOf(t, j.file))))
		must(t, errors.Join(err, j.Push(t.Context())))
	}
}

func hasJournal(t *testing.T, s *remotetest.Server, address, want string) {
	t.Helper()
	f := tempFile(t)
	if err := ReadJournal(t.Context(), s.Launcher(), address, f); err != nil || string(contentOf(t, f)) != want {
		t.Errorf("the journal is %q, want %q: %v", contentOf(t, f), want, err)
	}
}

func TestWhenAJournalIsWrittenAgain(t *testing.T) {
	for what, c := range map[string]struct {
		holders [][]string // what each pushes
		want    int        // compactions by the next holder
	}{
		"short":       {holders: [][]string{{"aa"}, {"bb"}}},
		"doubled":     {holders: [][]string{{"aa"}, {"bbb"}}, want: 1},
		"many chunks": {holders: [][]string{slices.Repeat([]string{"a"}, maxSmallChunks+1)}, want: 1},
		"many pieces": {holders: append([][]string{{"aaaaaaaaa"}}, slices.Repeat([][]string{{"b"}}, maxPieces-1)...), want: 1},
	} {
		s, compactions := remotetest.New(t, remotetest.Blob), 0
		address := s.Address("job")
		hasJournal(t, s, address, "")
		for _, texts := range append(c.holders, nil) {
			j, err := OpenJournal(t.Context(), takeOver(t, s, address), tempFile(t), func() error { compactions++; return nil })
			must(t, err)
			appendTo(t, j, texts...)
		}
		if compactions != c.want {
			t.Errorf("%s: %d compactions", what, compactions)
		}
		hasJournal(t, s, address, strings.Join(slices.Concat(c.holders...), ""))
	}
}

func TestFailedOpenKeepsTheJournal(t *testing.T) {
	ctx, s := t.Context(), remotetest.New(t, remotetest.Blob)
	address := s.Address("job")
	const last = 2*atOnce + 1                                                     // the chunk that is downloaded after the others
	for _, texts := range [][]string{{"a"}, slices.Repeat([]string{"b"}, last)} { // the next holder writes it again
		j, err := OpenJournal(ctx, takeOver(t, s, address), tempFile(t), nil)
		must(t, err)
		appendTo(t, j, texts...)
	}

	for _, step := range []string{"download", "write", "compact", "upload", "lease"} {
		l, f, accept := takeOver(t, s, address), tempFile(t), func() {}
		switch step {
		case "download":
			accept = refuseChunks(s, Chunk{last, last + 1}.name(""))
		case "write":
			readOnly, err := os.Open(f.Name())
			must(t, err)
			defer readOnly.Close()
			f = readOnly
		}
		_, err := OpenJournal(ctx, l, f, func() error {
			switch step {
			case "compact":
				return errors.Join(f.Truncate(1), io.ErrShortWrite)
			case "upload":
				accept = refuseChunks(s, "")
			case "lease":
				takeOver(t, s, address)
			}
			return nil
		})
		accept()
		if err == nil {
			t.Errorf("%s: the journal is open", step)
		}
		hasJournal(t, s, address, "a"+strings.Repeat("b", last))
	}
}

func TestJournalEndsAtItsFirstGap(t *testing.T) {
	s := remotetest.New(t, remotetest.Blob)
	address := s.Address("job")
	var first *Journal
	for _, texts := range [][]string{{"aa", "bb"}, {"c"}} {
		j, err := OpenJournal(t.Context(), takeOver(t, s, address), tempFile(t), nil)
		must(t, err)
		appendTo(t, j, texts...)
		first = cmp.Or(first, j)
	}
	must(t, s.Launcher().Remove(t.Context(), first.object(Chunk{2, 4}.name(first.name))))
	hasJournal(t, s, address, "aa")
}

func TestPushNeedsTheLeaseAndRepeatsWhatHasFailed(t *testing.T) {
	ctx, s := t.Context(), remotetest.New(t, remotetest.Blob)
	address := s.Address("job")
	l, f := takeOver(t, s, address), tempFile(t)
	j, err := OpenJournal(ctx, l, f, nil)
	must(t, err)
	accept := refuseChunks(s, "")
	if _, err := f.WriteString("a"); err != nil || j.Push(ctx) == nil {
		t.Errorf("a refused Push succeeds: %v", err)
	}
	accept()
	appendTo(t, j, "b")

	takeOver(t, s, address)
	if err := l.Confirm(); !errors.Is(err, lease.ErrLost) {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte("c"), 2); err != nil || j.Push(ctx) == nil {
		t.Errorf("a Push without the lease succeeds: %v", err)
	}
	hasJournal(t, s, address, "ab")
	f.Close()
	if !errors.Is(j.Push(ctx), os.ErrClosed) {
		t.Error("a closed file counts as pushed")
	}
}

// The host may have more of a dead process's file than the store.
func TestPushCompletesAFetchedFile(t *testing.T) {
	s, dir := remotetest.New(t, remotetest.S3), t.TempDir()
	s.Set(s.Address("job/dead.seg.0-2"), []byte("ab"))
	l := NewLedger(s.Launcher(), s.Address("job"), dir, "own.")
	must(t, os.WriteFile(dir+"/dead.seg", []byte("abc"), 0o600))
	must(t, errors.Join(l.Fetch(t.Context(), Listing{"dead.seg": {{0, 2}}}), l.Push(t.Context())))
	if got, _, _ := s.Object(s.Address("job/dead.seg.2-3")); string(got) != "c" {
		t.Errorf("the store has %q", s.Names())
	}
}
