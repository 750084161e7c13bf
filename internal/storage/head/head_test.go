package head_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"iter"
	"math/rand/v2"
	"syscall"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/storage/head"
	"halorun/internal/storage/head/headtest"
	"halorun/internal/storage/storagetest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func noise(n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

// dated is a store in memory whose versions differ in their modification times, as on a disk.
type dated struct{ storagetest.Memory }

func (d *dated) Open(ctx context.Context, name string) (storage.Object, error) {
	o, err := d.Memory.Open(ctx, name)
	return datedObject{o}, err
}

type datedObject struct{ storage.Object }

func (o datedObject) Stat(ctx context.Context) (storage.Info, error) {
	info, err := o.Object.Stat(ctx)
	info.ModTime = int64(info.Inode)
	return info, err
}

// narrow cuts files into pieces of an awkward size.
type narrow struct{ head.Conn }

func (narrow) PieceBytes() int { return 997 }

// job reads and writes as a rank does, and leaves the other verbs to the owner of the files.
type job struct {
	*head.Store
	owner storage.Store
}

func (j job) Create(ctx context.Context, name string, o storage.Options) (storage.Target, error) {
	return j.owner.Create(ctx, name, o)
}

func (j job) List(ctx context.Context, folder string) iter.Seq2[storage.Entry, error] {
	return j.owner.List(ctx, folder)
}

func (j job) Write(ctx context.Context, draft string) (storage.Writer, error) {
	w, err := j.Store.Write(ctx, draft)
	if err != nil {
		return nil, err
	}
	return awaited{w.(storage.FolderWriter), ctx}, w.Sync(ctx) // opens the draft
}

// awaited waits for its writes at Close, as the owner does by waiting for Serve.
type awaited struct {
	storage.FolderWriter
	ctx context.Context
}

func (w awaited) WriteAt(ctx context.Context, at int64, bufs ...[]byte) error {
	return errors.Join(w.FolderWriter.WriteAt(ctx, at, bufs...), w.Sync(ctx))
}

func (w awaited) Close() error { return w.Sync(w.ctx) }

func TestLaws(t *testing.T) {
	files := new(dated)
	client, server := headtest.Pipe()
	served := make(chan error)
	go func() { served <- head.Serve(t.Context(), narrow{server}, files) }()
	s := head.Dial(narrow{client})
	storagetest.Laws(t, job{s, files}, func(name string) string { return "/" + name })
	must(t, errors.Join(s.Close(t.Context()), <-served))
	if _, err := s.Open(t.Context(), "a"); !errors.Is(err, fs.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

func TestEachReadIsOneRequest(t *testing.T) {
	ctx, files, want := t.Context(), new(dated), noise(5<<19+1)
	storagetest.Put(t, files, "large", want)
	storagetest.Put(t, files, "small", want[:100])
	client, _ := headtest.Serve(t, files)
	s := head.Dial(client)
	o, err := s.Open(ctx, "large")
	must(t, err)
	got := make([]byte, len(want))
	_, err = o.ReadAt(ctx, 0, got)
	var copied bytes.Buffer
	must(t, err)
	_, err = s.Copy(ctx, "large", &copied)
	must(t, err)
	if !bytes.Equal(got, want) || !bytes.Equal(copied.Bytes(), want) || !bytes.Equal(storagetest.Get(t, s, "small"), want[:100]) {
		t.Error("other bytes")
	}
	ids, err := s.Identify(ctx, nil, []string{"missing", "small"})
	if err != nil || ids[0] != nil || ids[1].Size != 100 || client.Messages.Load() != 5 {
		t.Errorf("%v, %v after %d requests", ids, err, client.Messages.Load())
	}
	storagetest.Ranges(t, o, want)

	storagetest.Put(t, files, "large", want[:1<<20+5])
	for _, o := range []storage.Object{o, s.OpenKnown(storage.Info{Name: "large", Size: int64(len(want))})} {
		if _, err := o.ReadAt(ctx, 0, got); !errors.Is(err, storage.ErrChanged) {
			t.Errorf("a replaced file: %v", err)
		}
	}
	if _, err := s.Copy(ctx, "large", full{}); err != syscall.ENOSPC {
		t.Errorf("a copy that cannot be written: %v", err)
	}
	_, err = s.Copy(ctx, "small", io.Discard)
	must(t, err)
}

func TestRecentBytesCrossTheLinkOnce(t *testing.T) {
	files, want := new(dated), noise(1<<20)
	storagetest.Put(t, files, "large", want)
	for budget, keeps := range map[int]bool{2 * len(want): true, len(want) / 8: false} {
		var recent head.Recent
		var requests int64
		for range 2 {
			client, _ := headtest.Serve(t, files)
			file := head.Dial(client).OpenKnown(storage.Info{Name: "large", Size: int64(len(want))})
			got := make([]byte, len(want))
			if _, err := recent.Over(file, budget).ReadAt(t.Context(), 0, got[:5], got[5:]); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("a budget of %d: other bytes, or %v", budget, err)
			}
			requests = int64(client.Messages.Load())
		}
		if (requests == 0) != keeps {
			t.Errorf("a budget of %d: the second connection has %d requests", budget, requests)
		}
	}
}

type full struct{ storage.FolderWriter }

func (full) Write([]byte) (int, error)                       { return 0, syscall.ENOSPC }
func (full) WriteAt(context.Context, int64, ...[]byte) error { return syscall.ENOSPC }

// write returns the result of Serve for a client that calls do, and the number of its answers.
func write(t *testing.T, files storage.Store, do func(context.Context, storage.FolderWriter) error) (int64, error) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	client, server := headtest.Pipe()
	go func() {
		s := head.Dial(client)
		if w, err := s.Write(ctx, "any"); err == nil && do(ctx, w.(storage.FolderWriter)) == nil {
			_ = s.Close(ctx) // fails if Serve has ended
		}
	}()
	err := head.Serve(ctx, server, files)
	return server.Messages.Load(), err
}

func TestWritesArePipelined(t *testing.T) {
	ctx, files, want := t.Context(), new(dated), noise(5<<19+1)
	target, err := files.Create(ctx, "out", storage.Options{Folder: &storage.Folder{}})
	must(t, err)
	w, err := files.Write(ctx, target.Draft())
	must(t, err)
	answers, err := write(t, head.Draft(w.(storage.FolderWriter)), func(ctx context.Context, w storage.FolderWriter) error {
		return errors.Join(w.WriteAt(ctx, 0, want[:7], want[7:]), w.Put(ctx, "0/a", want), w.Put(ctx, "empty", nil), w.Close())
	})
	got := storagetest.Tree(t, files, target.Draft())
	if err != nil || answers != 0 || len(got) != 3 || got["0/a"] != string(want) || got[storage.MarkFile] != string(want) {
		t.Errorf("%d files and %d answers; %v", len(got), answers, err)
	}
	_, err = write(t, head.Draft(full{}), func(ctx context.Context, w storage.FolderWriter) error { return w.WriteAt(ctx, 0, want) })
	if err != syscall.ENOSPC {
		t.Errorf("a full disk: %v", err)
	}
	for _, name := range []string{"../a", "/a", "0/../../a", ""} {
		if _, err := write(t, head.Draft(w.(storage.FolderWriter)), func(ctx context.Context, w storage.FolderWriter) error { return w.Put(ctx, name, nil) }); err == nil {
			t.Errorf("%q was written", name)
		}
	}
}

func TestOnlyWhatIsOffered(t *testing.T) {
	client, _ := headtest.Serve(t, head.Draft(full{}))
	if _, err := head.Dial(client).Open(t.Context(), "any"); err == nil {
		t.Error("a draft can be read")
	}
	if _, err := write(t, head.Inputs(new(dated).Open), func(ctx context.Context, w storage.FolderWriter) error { return w.WriteAt(ctx, 0) }); err == nil {
		t.Error("an input can be written")
	}
}

// script is a connection whose other end sends fixed messages, and ignores what it gets.
type script struct{ messages [][]byte }

func (s *script) Send(context.Context, ...[]byte) error { return nil }

func (s *script) Receive(_ context.Context, use func([]byte)) error {
	if len(s.messages) == 0 {
		return io.ErrUnexpectedEOF
	}
	use(s.messages[0])
	s.messages = s.messages[1:]
	return nil
}

// unwritten is a draft that keeps no bytes, so that any offset is harmless.
type unwritten struct{ storage.FolderWriter }

func (unwritten) WriteAt(context.Context, int64, ...[]byte) error { return nil }

func FuzzRequests(f *testing.F) {
	for verb := range byte(10) {
		f.Add(append([]byte{verb}, "\x00\x02\x00\x01\x01abc"...), append([]byte{verb}, "\x01\x02\x00\x01\x01ab"+`{"Files":[{"Name":"YQ=="}]}`...))
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		files := new(dated)
		storagetest.Put(t, files, "a", []byte("content"))
		target, err := files.Create(t.Context(), "out", storage.Options{Folder: &storage.Folder{}})
		must(t, err)
		w, err := files.Write(t.Context(), target.Draft())
		must(t, err)
		for _, offered := range []storage.Store{head.Inputs(files.Open), head.Draft(unwritten{w.(storage.FolderWriter)})} {
			_ = head.Serve(t.Context(), &script{[][]byte{first, second}}, offered) // it must only not crash
		}
	})
}

func FuzzAnswers(f *testing.F) {
	f.Add([]byte(`[{"Size":3,"Bytes":2}]`), []byte("ab"), []byte("c"))
	f.Add([]byte(`[{"Size":3,"Bytes":3}]`), []byte{}, []byte(`[{"Error":{"Text":"a"}}]`))
	f.Fuzz(func(t *testing.T, a, b, c []byte) {
		dial := func() *head.Store { return head.Dial(&script{[][]byte{a, b, c}}) }
		if o, err := dial().Open(t.Context(), "a"); err == nil {
			_, _ = o.ReadAt(t.Context(), 1, make([]byte, 5))
		}
		_, _ = dial().Copy(t.Context(), "a", io.Discard)
		_, _ = dial().Identify(t.Context(), nil, []string{"a"})
	})
}
