package local

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"halorun/internal/files/filestest"
	"halorun/internal/storage"
)

// Checksums of earlier releases depend on the order of a plain walk.
func TestFindEqualsWalk(t *testing.T) {
	dir, random := t.TempDir()+"/", rand.New(rand.NewPCG(1, 1))
	for i := range 3 * storage.LookUpBatch {
		folder := dir
		for depth := range random.IntN(4) {
			folder += fmt.Sprint(random.IntN(storage.LookUpBatch>>(4*depth)), "/")
		}
		if err := errors.Join(os.MkdirAll(folder, 0o777), os.WriteFile(fmt.Sprint(folder, i, ".0"), nil, 0o666)); err != nil {
			t.Fatal(err)
		}
	}

	var want, got []string
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if e.Name() == "1" {
			return fs.SkipDir
		} else if !e.IsDir() {
			want = append(want, path)
		}
		return err
	})
	for info, failed := range (Store{}).Find(t.Context(), dir, func(name string, _ bool) bool { return name != "1" }) {
		got, err = append(got, info.Name), errors.Join(err, failed)
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%d files, want %d in the order of a walk: %v", len(got), len(want), err)
	}
}

func TestSurveysTakeNoCachedAnswer(t *testing.T) {
	root := t.TempDir()
	filestest.Elsewhere(t, root, filestest.Write(root+"/chunk", "1"))
	if info, err := (Store{}).Describe(t.Context(), root+"/chunk"); info.Size != 1 {
		t.Fatalf("Describe misses a new name: %v", err)
	}

	filestest.Elsewhere(t, root+"/chunk", filestest.Write(root+"/chunk", "22"))
	if info, err := (Store{}).Describe(t.Context(), root+"/chunk"); info.Size != 2 {
		t.Errorf("Describe finds %d bytes: %v", info.Size, err)
	}

	filestest.Elsewhere(t, root+"/chunk", filestest.Write(root+"/chunk", "333"))
	var size int64
	for info := range (Store{}).Objects(t.Context(), root) {
		size += info.Size
	}
	if size != 3 {
		t.Errorf("Find finds %d bytes", size)
	}
}

func TestFindFollowsLinksButNoLoops(t *testing.T) {
	dir := tree{"a/1": "", "a/up": "->.", "b": "->a", "broken": "->nothing", "self": "->self"}.plant(t) + "/"
	var asked, got []string
	for info, err := range (Store{}).Find(t.Context(), dir, func(name string, _ bool) bool { asked = append(asked, name); return true }) {
		must(t, err)
		got = append(got, info.Name)
	}
	if !slices.Equal(got, []string{dir + "a/1", dir + "b/1"}) {
		t.Errorf("found %q", got)
	}
	if !slices.Contains(asked, "broken") || !slices.Contains(asked, "self") {
		t.Errorf("the caller has heard only of %q", asked)
	}
	for range (Store{}).Find(t.Context(), dir, func(string, bool) bool { return true }) {
		break // the loop panics if Find goes on
	}
}

// A file that is silently left out would count as an empty chunk.
func TestFindEndsWithWhatItCannotSee(t *testing.T) {
	dir := tree{"file": "", "odd/link": "->../file/x"}.plant(t)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct {
		ctx    context.Context
		folder string
		want   error
	}{
		{t.Context(), "/missing/", nil},
		{t.Context(), "/file/", syscall.ENOTDIR},
		{t.Context(), "/", syscall.ENOTDIR},
		{ended, "/", context.Canceled},
	} {
		var last error
		for _, last = range (Store{}).Find(c.ctx, dir+c.folder, func(string, bool) bool { return true }) {
		}
		if !errors.Is(last, c.want) {
			t.Errorf("%s: %v, want %v", c.folder, last, c.want)
		}
	}
}
