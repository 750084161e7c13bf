package storagetest

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/storage"
)

// BackendLaws tests the laws of a storage.Backend beyond those of Laws. folder is as for Laws.
func BackendLaws(t *testing.T, s storage.Backend, folder func(name string) string) {
	for name, law := range map[string]func(*testing.T, storage.Backend, string){
		"removal": removal, "names": names, "discard": discard, "isolate": isolate, "work": work, "lock": locks,
	} {
		t.Run(name, func(t *testing.T) { law(t, s, folder(name)) })
	}
}

func objects(t *testing.T, s storage.Backend, folder string) (names []string) {
	t.Helper()
	for info, err := range s.Objects(t.Context(), folder) {
		must(t, err)
		names = append(names, info.Name)
	}
	return names
}

func removal(t *testing.T, s storage.Backend, dir string) {
	ctx, a, b, sub := t.Context(), dir+"/a +%é", dir+"/b", dir+"/sub"
	if !s.IsMissing(ctx, a) || !s.IsMissing(ctx, sub) || objects(t, s, sub) != nil {
		t.Error("a new folder has content")
	}
	must(t, errors.Join(s.MakeFolder(sub, false), s.MakeFolder(sub, false), s.MakeFolder(sub+"/x/y", true)))
	for i, o := range []storage.SaveOptions{{}, {Personal: true}, {Personal: true, Durable: true}} {
		want := "abc"[i:]
		for _, name := range []string{b, a, sub + "/x/y/c"} {
			must(t, errors.Join(s.Save(ctx, name, []byte(want), o), s.Sync(name)))
		}
		if info, err := s.Describe(ctx, a); err != nil || info.Size != int64(len(want)) || string(Get(t, s, a)) != want {
			t.Errorf("%+v: %+v, %v", o, info, err)
		}
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	for i, err := range []error{s.Remove(ended, a), s.Save(ended, dir+"/late", nil, storage.SaveOptions{})} {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("call %d: %v", i, err)
		}
	}
	if got := objects(t, s, dir); !slices.Equal(got, []string{a, b}) || s.IsMissing(ctx, a) {
		t.Errorf("the objects are %q", got)
	}
	must(t, errors.Join(s.Remove(ctx, a, dir+"/never", sub), s.Remove(ctx, a)))
	if _, err := s.Describe(ctx, a); !errors.Is(err, fs.ErrNotExist) || !s.IsMissing(ctx, a) {
		t.Errorf("a removed object: %v", err)
	}
	if got := objects(t, s, dir); !slices.Equal(got, []string{b}) || s.IsMissing(ctx, sub) {
		t.Errorf("left are %q", got)
	}
}

func names(t *testing.T, s storage.Backend, dir string) {
	name, err := s.RealName(dir + "/a")
	must(t, err)
	Put(t, s, name, []byte("a"))
	if again, err := s.RealName(name); err != nil || again != name || string(Get(t, s, dir+"/a")) != "a" {
		t.Errorf("%s leads to %s, %v", name, again, err)
	}
}

func discard(t *testing.T, s storage.Backend, dir string) {
	ctx, name := t.Context(), dir+"/a.tif"
	Put(t, s, name, []byte("old"))
	proposed, err := s.DraftName(name, [4]byte{1})
	must(t, errors.Join(err, s.CheckWrite(ctx, name, nil), s.CheckSize(name, 3, 3)))
	target, w := begin(t, s, name, storage.Options{Draft: proposed})
	if proposed != "" && target.Draft() != proposed || s.HasParts(ctx, target.Draft()) || !s.FitsPrivate(name, 1) {
		t.Errorf("the new draft is %s; proposed was %q", target.Draft(), proposed)
	}
	must(t, errors.Join(w.WriteAt(ctx, 0, []byte("new")), w.Close()))

	how := &storage.Folder{Roots: []string{"root"}, Owns: func(string) bool { return true }}
	must(t, s.CheckWrite(ctx, dir+"/b", how))
	many, w := begin(t, s, dir+"/b", storage.Options{Folder: how})
	must(t, errors.Join(w.(storage.FolderWriter).Put(ctx, "0/0", []byte("new")), w.Close()))

	for _, draft := range []string{target.Draft(), many.Draft(), target.Draft(), many.Draft(), name, dir} {
		must(t, s.Discard(ctx, draft, []*storage.Folder{how}))
	}
	if got, left := Get(t, s, name), list(t, s, dir); string(got) != "old" || len(left) != 1 {
		t.Errorf("%q, %+v", got, left)
	}
}

func isolate(t *testing.T, s storage.Backend, dir string) {
	ctx, name := t.Context(), dir+"/a.tif"
	first, w := begin(t, s, name, storage.Options{Size: 4})
	must(t, errors.Join(w.WriteAt(ctx, 2, []byte("cd")), w.Close()))
	own, err := s.Isolate(first.Draft(), func(string) string { return "0123abcd" })
	must(t, err)
	if own != first.Draft() {
		must(t, s.Discard(ctx, first.Draft(), nil))
	}
	second := finishDraft(t, s, name, own)
	before, unknown := s.Describe(ctx, second.Draft())
	must(t, second.Commit(ctx, false))
	after, err := s.Describe(ctx, name)
	if err != nil || unknown == nil && (after.Size != before.Size || after.ModTime != before.ModTime) {
		t.Errorf("the draft %+v has become %+v, %v", before, after, err)
	}
	if got, left := Get(t, s, name), list(t, s, dir); string(got) != "abcd" || len(left) != 1 {
		t.Errorf("%q, %+v", got, left)
	}
}

func work(t *testing.T, s storage.Backend, dir string) {
	scratch := t.TempDir()
	var all []storage.WorkFolder
	for _, name := range []string{"/a", "/a", "/b"} {
		w, err := s.WorkFolder(dir+name, scratch)
		must(t, err)
		if !filepath.IsAbs(w.Path) || filepath.Base(w.Path)[0] != '.' || w.Personal != storage.IsBelow(w.Path, scratch) {
			t.Errorf("%s: %+v", name, w)
		}
		all = append(all, w)
	}
	if all[0] != all[1] || all[0] == all[2] {
		t.Errorf("%+v", all)
	}
}

// locks allows a second Lock to succeed if the first has ended, as a lease does when a slow machine delays it.
func locks(t *testing.T, s storage.Backend, dir string) {
	ctx, job, o := t.Context(), dir+"/job", storage.LockOptions{Initial: []byte("{}")}
	if s.IsLocked(ctx, job) || len(list(t, s, dir)) > 0 {
		t.Error("a missing folder is locked, or asking has changed it")
	}
	first, err := s.Lock(ctx, job, o)
	must(t, err)
	other, err := s.Lock(ctx, dir+"/other", o)
	must(t, err)
	must(t, other.Release())
	if second, err := s.Lock(ctx, job, o); err == nil {
		if first.Retire() == nil {
			t.Fatal("the folder has two owners")
		}
		first = second
	} else if !errors.Is(err, storage.ErrLocked) {
		t.Fatal(err)
	}
	must(t, first.Release())
	if s.IsLocked(ctx, job) {
		t.Error("a released folder is locked")
	}
	last, err := s.Lock(ctx, job, o)
	must(t, err)
	must(t, last.Retire())
	if _, err := s.Lock(ctx, job, o); err == nil {
		t.Error("a retired folder has another owner")
	}
	_ = last.Release() // a retired lease stays so
}
