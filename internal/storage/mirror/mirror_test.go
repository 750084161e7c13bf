package mirror

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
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
