package storagetest

import (
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"halorun/internal/storage"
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
func folders(t *testing.T, s, other storage.Store, name, files string) {
	ctx, dir := t.Context(), storage.Dir(name)
	how := storage.Folder{Roots: []string{"root.tif"}, Files: files, Owns: func(name string) bool { return !strings.Contains(name, "labels") }}
	place := how.Place(name)
	draft := func(content string, o storage.Options) storage.Target {
		target, first := begin(t, s, name, o)
		defer first.Close()
		w, file := join(t, other, target).(storage.FolderWriter), path.Join(files, "0", content)
		must(t, errors.Join(w.Put(ctx, file, []byte(content)), w.Put(ctx, "root.tif", []byte(content)), w.Close()))
		get := first.(storage.FolderWriter).Get
		for _, name := range []string{file, "root.tif"} {
			if got, err := get(ctx, name); string(got) != content {
				t.Errorf("%s of another writer: %q, %v", name, got, err)
			}
		}
		if _, err := get(ctx, file+"0"); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("a missing file: %v", err)
		}
		if !storage.IsAddress(name) {
			must(t, first.WriteAt(ctx, 0, []byte("mark")))
			if got := Get(t, s, target.Draft()+"/"+storage.MarkFile); string(got) != "mark" {
				t.Errorf("the mark is %q", got)
			}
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
		if when == "meanwhile" && storage.IsAddress(name) { // the draft is in its final place, but has no root
			maps.DeleteFunc(got, func(name, _ string) bool { return name != root })
			clear(want)
		}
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
	draft("z", plain).Abort(ctx)
	has("after Abort")
	first := draft("a", plain)
	has("meanwhile")
	if storage.IsAddress(name) {
		refused("another job has the claim", creating(how))
		must(t, first.Commit(ctx, true))
	} else {
		twin, rival := draft("a", plain), draft("b", plain)
		must(t, errors.Join(first.Commit(ctx, true), twin.Commit(ctx, false)))
		refused("another job was quicker", rival.Commit(ctx, false))
		rival.Abort(ctx)
	}
	first.Abort(ctx)
	has("after the commit", "a")
	refused("without Replace", creating(how))

	again := how
	again.Again = true
	must(t, draft("a", storage.Options{Folder: &again}).Commit(ctx, false))
	for _, content := range []string{"a", "b"} { // the first lacks a file, the second has another root
		target, w := begin(t, s, name, storage.Options{Folder: &again})
		must(t, errors.Join(w.(storage.FolderWriter).Put(ctx, "root.tif", []byte(content)), w.Close()))
		refused("it differs from the earlier attempt", target.Commit(ctx, false))
		target.Abort(ctx)
	}
	has("after further attempts", "a")

	how.Replace = true
	if storage.IsAddress(name) {
		robbed := draft("x", plain)
		robber := draft("y", plain)
		refused("another job has taken the claim", robbed.Commit(ctx, false))
		robbed.Abort(ctx)
		must(t, robber.Commit(ctx, false))
		has("after taking a claim", "y")
	}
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
	var late storage.Target
	if !storage.IsAddress(name) { // there, Commit removes nothing
		late = draft("e", plain)
	}
	Put(t, s, place+"/labels", nil)
	refused("labels at the start", creating(how))
	if late != nil {
		refused("labels at the commit", late.Commit(ctx, false))
	}
	if got := Get(t, s, place+"/0/c"); string(got) != "c" {
		t.Errorf("%q", got)
	}
}
