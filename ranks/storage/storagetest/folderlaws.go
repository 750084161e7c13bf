package storagetest

import (
	"errors"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"halorun/ranks/storage"
)

// Tree returns the contents of all objects below a folder, by their relative names.
func Tree(t testing.TB, s storage.Store, folder string) map[string]string {
	t.Helper()
	all := make(map[string]string)
	for _, e := range list(t, s, folder) {
		if !e.Folder {
			all[e.Name] = string(Get(t, s, folder+"/"+e.Name))
			continue
		}
		for name, content := range Tree(t, s, folder+"/"+e.Name) {
			all[e.Name+"/"+name] = content
		}
	}
	return all
}

// folders tests the laws for objects of many files. files is as in storage.Folder.
func folders(t *testing.T, s storage.Store, name, files string) {
	ctx, dir := t.Context(), path.Dir(name)
	how := storage.Folder{Roots: []string{"root.tif"}, Files: files, Owns: func(name string) bool { return !strings.Contains(name, "labels") }}
	place := how.Place(name)
	draft := func(content string, o storage.Options) storage.Target {
		target, w := begin(t, s, name, o)
		put := w.(storage.FolderWriter).Put
		must(t, errors.Join(w.WriteAt(ctx, 0, []byte("mark")), put(ctx, path.Join(files, "0", content), []byte(content)), put(ctx, "root.tif", []byte(content)), w.Close()))
		if got := Get(t, s, target.Draft()+"/"+storage.MarkFile); string(got) != "mark" {
			t.Errorf("the mark is %q", got)
		}
		return target
	}
	has := func(when string, contents ...string) {
		t.Helper()
		root, want := path.Base(name), make(map[string]string)
		if files == "" {
			root += "/root.tif"
		}
		for _, c := range contents {
			want[root], want[path.Base(place)+"/0/"+c] = c, c
		}
		got := Tree(t, s, dir)
		maps.DeleteFunc(got, func(name, _ string) bool { return name[0] == '.' && when == "meanwhile" })
		if !maps.Equal(got, want) {
			t.Fatalf("%s: %q, want %q", when, got, want)
		}
	}
	refused := func(when string, err error) {
		t.Helper()
		if _, ok := errors.AsType[*storage.KeptError](err); !ok {
			t.Fatalf("%s: %v", when, err)
		}
	}
	creating := func(how storage.Folder) error {
		_, err := s.Create(ctx, name, storage.Options{Folder: &how})
		return err
	}
	plain := storage.Options{Folder: &how}
	first, twin, rival := draft("a", plain), draft("a", plain), draft("b", plain)
	has("meanwhile")
	must(t, errors.Join(first.Commit(ctx, true), twin.Commit(ctx, false)))
	refused("another job was quicker", rival.Commit(ctx, false))
	rival.Abort(ctx)
	first.Abort(ctx)
	has("after the commit", "a")
	refused("without Replace", creating(how))

	how.Replace = true
	resumed := draft("d", storage.Options{Folder: &how, Resume: draft("c", plain).Draft()})
	has("meanwhile", "a")
	must(t, resumed.Commit(ctx, false))
	has("after replacing", "c", "d")
	if _, err := s.Create(ctx, name, storage.Options{Folder: &how, Resume: resumed.Draft()}); !errors.Is(err, storage.ErrNoDraft) {
		t.Errorf("a committed draft: %v", err)
	}

	reading := how
	reading.Inputs = slices.Values([]string{dir + "/elsewhere", place + "/0/c"})
	refused("it holds an input", creating(reading))
	late := draft("e", plain)
	Put(t, s, place+"/labels", nil)
	refused("labels at the start", creating(how))
	refused("labels at the commit", late.Commit(ctx, false))
	if got := Get(t, s, place+"/0/c"); string(got) != "c" {
		t.Errorf("%q", got)
	}
}
