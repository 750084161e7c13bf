package remote_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
)

func pyramid() *storage.Folder {
	return &storage.Folder{Roots: []string{"zarr.json"}, Owns: func(name string) bool { return !strings.Contains(name, "labels") }}
}

// fill puts a root and some files with the same content.
func fill(t *testing.T, s *remote.Store, target storage.Target, content string, files int) error {
	w := writerOf(t, s, target).(storage.FolderWriter)
	err := w.Put(t.Context(), "zarr.json", []byte(content))
	for i := 0; i < files && err == nil; i++ {
		err = w.Put(t.Context(), fmt.Sprint("0/", i), []byte(content))
	}
	return errors.Join(err, w.Close())
}

func isKept(t *testing.T, err error) {
	t.Helper()
	if _, ok := errors.AsType[*storage.KeptError](err); !ok {
		t.Fatalf("%v, want a KeptError", err)
	}
}

func hasOnly(t *testing.T, server *remotetest.Server, content string, objects int) {
	t.Helper()
	names := server.Names()
	if len(names) != objects || slices.ContainsFunc(names, func(name string) bool {
		got, _, _ := server.Object(name)
		return string(got) != content
	}) {
		t.Fatalf("want %d objects with %q: %q", objects, content, names)
	}
}

func TestOneJobWinsAFolder(t *testing.T) {
	for _, flavour := range remotetest.Flavours {
		server := remotetest.New(t, flavour)
		var jobs sync.WaitGroup
		errs := make([]error, 8)
		for i := range errs {
			jobs.Go(func() {
				_, errs[i] = server.Launcher().Create(t.Context(), server.Address("a.zarr"), storage.Options{Folder: pyramid(), Draft: fmt.Sprint(i)})
			})
		}
		jobs.Wait()
		if errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil }); len(errs) != 7 {
			t.Fatal(errs)
		}
		for _, err := range append(errs, server.Launcher().CheckWrite(t.Context(), server.Address("a.zarr/"), pyramid())) {
			isKept(t, err)
		}
	}
}

func TestResumeFolder(t *testing.T) {
	ctx, server := t.Context(), remotetest.New(t, remotetest.S3)
	former, name := server.Launcher(), server.Address("a.zarr")
	first := createDraft(t, former, name, storage.Options{Folder: pyramid()})
	succeed(t, fill(t, remotetest.Rank(former), first, "a", 200))

	launcher := server.Launcher()
	second := createDraft(t, launcher, name, storage.Options{Folder: pyramid(), Resume: first.Draft()})
	isKept(t, first.Commit(ctx, false))
	first.Abort(ctx)
	var order []string
	var mu sync.Mutex
	server.Wrap(func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			if r.Method == http.MethodPut {
				order = append(order, r.URL.Path)
			}
			mu.Unlock()
			h.ServeHTTP(w, r)
		})
	})
	succeed(t, fill(t, remotetest.Rank(launcher), second, "a", 203), second.Commit(ctx, false), launcher.Discard(ctx, first.Draft(), nil))
	hasOnly(t, server, "a", 204)
	hasObject(t, server, name+"/zarr.json", []byte("a"), "application/json")
	if len(order) != 4 || !strings.HasSuffix(order[3], "zarr.json") {
		t.Error(order)
	}
}

func TestDiscardFolder(t *testing.T) {
	server := remotetest.New(t, remotetest.Blob)
	server.Set(server.Address("a.zarr2"), []byte("b"))
	launcher := server.Launcher()
	target := createDraft(t, launcher, server.Address("a.zarr"), storage.Options{Folder: pyramid()})
	succeed(t, fill(t, launcher, target, "a", 3), server.Launcher().Discard(t.Context(), target.Draft(), nil))
	isKept(t, target.Commit(t.Context(), false))
	hasOnly(t, server, "b", 1)
}

func TestDiscardKeepsWhatIsNotUnfinished(t *testing.T) {
	for added, left := range map[string]int{"labels/0": 1, "zarr.json": 4} {
		server := remotetest.New(t, remotetest.S3)
		launcher, name := server.Launcher(), server.Address("a.zarr")
		target := createDraft(t, launcher, name, storage.Options{Folder: pyramid()})
		server.Set(name+"/"+added, []byte("a"))
		succeed(t, fill(t, launcher, target, "a", 3), server.Launcher().Discard(t.Context(), target.Draft(), []*storage.Folder{pyramid()}))
		hasOnly(t, server, "a", left)
	}
}

func TestThreadTakesOverFolder(t *testing.T) {
	ctx, server := t.Context(), remotetest.New(t, remotetest.S3)
	launcher, name, o := server.Launcher(), server.Address("out/a.zarr"), storage.Options{Folder: pyramid(), Draft: "job"}
	launcher.AllowWrites(server.Address("out"))
	lost, next := remotetest.Rank(launcher), remotetest.Rank(launcher)
	first := createDraft(t, lost, name, o)
	succeed(t, fill(t, lost, first, "a", 5))
	second := createDraft(t, next, name, o)
	succeed(t, fill(t, next, second, "b", 3))
	isKept(t, fill(t, lost, first, "a", 3)) // it may not have noticed yet, but cannot overwrite
	isKept(t, first.Commit(ctx, false))
	first.Abort(ctx)
	succeed(t, second.Commit(ctx, false))
	hasOnly(t, server, "b", 4)
}

// A file that a former job's request has created late is replaced.
func TestLateFileOfAnotherJob(t *testing.T) {
	server := remotetest.New(t, remotetest.Blob)
	launcher, name := server.Launcher(), server.Address("a.zarr")
	target := createDraft(t, launcher, name, storage.Options{Folder: pyramid()})
	server.Set(name+"/0/0", []byte("b"))
	server.Set(name+"/0/1", []byte("longer"))
	succeed(t, fill(t, launcher, target, "a", 2), target.Commit(t.Context(), false))
	hasOnly(t, server, "a", 3)
}

func TestCommitFindsLateRequests(t *testing.T) {
	for _, removes := range []bool{true, false} {
		ctx, server := t.Context(), remotetest.New(t, remotetest.S3)
		launcher, name := server.Launcher(), server.Address("a.zarr")
		target := createDraft(t, launcher, name, storage.Options{Folder: pyramid()})
		succeed(t, fill(t, remotetest.Rank(launcher), target, "a", 3))
		if removes {
			succeed(t, server.Launcher().Remove(ctx, name+"/0/1"))
		} else {
			server.Set(name+"/0/7", []byte("b"))
		}
		if err := target.Commit(ctx, false); err == nil || slices.Contains(server.Names(), name+"/zarr.json") {
			t.Fatalf("removes %v: %v, %q", removes, err, server.Names())
		}
		failWith(t, storage.ErrNoDraft, errorOf(server.Launcher().Create(ctx, name, storage.Options{Folder: pyramid(), Resume: target.Draft()})))
		target.Abort(ctx)
		hasOnly(t, server, "", 0)
	}
}

func TestLargeFileIsSentWithoutACopy(t *testing.T) {
	ctx, server := t.Context(), remotetest.New(t, remotetest.S3)
	launcher, name, content := server.Launcher(), server.Address("a.zarr"), randomBytes(1000)
	target, rank := createDraft(t, launcher, name, storage.Options{Folder: pyramid()}), remotetest.Rank(launcher)
	rank.LimitUnsent(1000)
	w := writerOf(t, rank, target).(storage.FolderWriter)
	succeed(t, w.Put(ctx, "1/0", content))
	hasObject(t, server, name+"/1/0", content, "application/octet-stream")
	succeed(t, w.Close(), fill(t, rank, target, "a", 3), target.Commit(ctx, false))
}

func TestFoldersThatStay(t *testing.T) {
	how := pyramid()
	how.Replace, how.Added = true, func(_ string, read func() []byte) string { return string(read()) }
	for file, content := range map[string]string{"0/1": "", "zarr.json": "a user's attribute"} {
		server := remotetest.New(t, remotetest.S3)
		server.Set(server.Address("a/"+file), []byte(content))
		isKept(t, errorOf(server.Launcher().Create(t.Context(), server.Address("a"), storage.Options{Folder: how})))
		hasOnly(t, server, content, 1)
	}
}

func TestFilesStayInTheirFolder(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	launcher := server.Launcher()
	w := writerOf(t, launcher, createDraft(t, launcher, server.Address("a"), storage.Options{Folder: pyramid()})).(storage.FolderWriter)
	defer w.Close()
	for _, file := range []string{"../b", "0/../../b", "/b", "", storage.MarkFile} {
		if w.Put(t.Context(), file, nil) == nil {
			t.Errorf("%q was put", file)
		}
	}
}

type withoutRemoving struct{ remote.Service }

func (withoutRemoving) Remove(context.Context, ...string) error { return fs.ErrPermission }

func TestAFolderNeedsNoRightToDelete(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	launcher := remote.New(server.Launcher().Client(), func(context.Context, string) (remote.Service, error) {
		return withoutRemoving{server.Service()}, nil
	})
	var warnings []string
	launcher.Client().Notify = func(text string) { warnings = append(warnings, text) }
	for i, s := range []*remote.Store{launcher, remotetest.Rank(launcher)} {
		name := server.Address(fmt.Sprint(i, ".zarr"))
		launcher.AllowWrites(name)
		target, err := s.Create(t.Context(), name, storage.Options{Folder: pyramid()})
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(fill(t, s, target, "a", 1), target.Commit(t.Context(), false)); err != nil {
			t.Error(err)
		}
	}
	if len(warnings) != 1 || !strings.Contains(warnings[0], storage.MarkFile) {
		t.Error(warnings)
	}
}

// Loose objects share a folder, and none touches what is not its own.
func TestLooseObjectsShareAFolder(t *testing.T) {
	server := remotetest.New(t, remotetest.Flavours[0])
	s := server.Launcher()
	others := []string{"a.png", "a_0_0.tif", "a_0_0_0.png", "a_notes.png"}
	for _, name := range others {
		server.Set(server.Address(name), []byte("x"))
	}
	begin := func(name, entry string, replace bool) (storage.Target, error) {
		how := &storage.Folder{Roots: []string{"root"}, Files: storage.Loose, Owns: func(string) bool { return true }, Replace: replace}
		target, err := s.Create(t.Context(), server.Address(name), storage.Options{Folder: how})
		if err != nil {
			return nil, err
		}
		w := writerOf(t, remotetest.Rank(s), target).(storage.FolderWriter)
		return target, errors.Join(w.Put(t.Context(), storage.Loose+"/"+entry, []byte("x")), w.Put(t.Context(), "root", nil), w.Close())
	}

	a, errA := begin("a.png", "0_0", false)
	b, errB := begin("b.png", "0_0", false)
	if err := errors.Join(errA, errB); err != nil {
		t.Fatal(err)
	}
	b.Abort(t.Context())
	if err := a.Commit(t.Context(), false); err != nil {
		t.Fatal(err)
	}
	_, err := begin("a.png", "8_8", false)
	isKept(t, err)
	if a, err = begin("a.png", "8_8", true); err == nil {
		err = a.Commit(t.Context(), false)
	}
	if _, _, ok := server.Object(server.Address("a_8_8.png")); err != nil || !ok {
		t.Fatal(err, server.Names())
	}
	hasOnly(t, server, "x", len(others)+1)
}

func TestOnlyALoneClaimMayStayUnremoved(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	server.ReadOnly = true
	for _, names := range [][]string{{server.Address("a/0")}, {server.Address(mark), server.Address("a/0")}} {
		failWith(t, fs.ErrPermission, server.Launcher().Remove(t.Context(), names...))
	}
	if server.Launcher().Remove(t.Context(), "s3://"+remotetest.MissingBucket+"/"+mark) == nil {
		t.Error("any error is ignored for a claim")
	}
}
