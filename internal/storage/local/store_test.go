package local

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/internal/files/filestest"
	"halorun/internal/storage"
	"halorun/internal/testutil/testsample"
)

func TestPinnedFileFailsOnceItHasChanged(t *testing.T) {
	then := time.Unix(1000, 0)
	for what, c := range map[string]struct {
		content string
		time    time.Time
	}{
		"size": {"1234", then},
		"time": {"321", then.Add(time.Second)},
	} {
		path := t.TempDir() + "/a"
		write := func(content string, at time.Time) {
			must(t, os.WriteFile(path, []byte(content), 0o666), os.Chtimes(path, at, at))
		}
		write("123", then)
		f, err := Open(t.Context(), path)
		must(t, err)
		defer f.Close()
		storage.Pin(f.Object)
		must(t, errorOf(f.ReadAt([]byte{0}, 0)))

		write(c.content, c.time)
		storage.Pin(f.Object)
		if n, err := f.ReadAt([]byte{0}, 0); n > 0 || !errors.Is(err, storage.ErrChanged) {
			t.Errorf("another %s: %d bytes, %v", what, n, err)
		}
		write("123", then)
		if err := storage.Failure(f.Object); !errors.Is(err, storage.ErrChanged) {
			t.Errorf("after the %s is restored: %v", what, err)
		}
	}
}

func TestErrorsOfScatteredBuffersAreReturned(t *testing.T) {
	path := tree{"a": "123"}.plant(t) + "/a"
	for _, flag := range []int{os.O_RDONLY, os.O_WRONLY} {
		file, err := os.OpenFile(path, flag, 0)
		must(t, err)
		defer file.Close()
		bufs := [][]byte{make([]byte, 1), make([]byte, 1)}
		if flag == os.O_RDONLY {
			err = Of(file).WriteAt(t.Context(), 0, bufs...)
		} else {
			_, err = Of(file).ReadAt(t.Context(), 0, bufs...)
		}
		if !errors.Is(err, syscall.EBADF) {
			t.Errorf("flag %d: %v", flag, err)
		}
	}
}

func TestSyncReturnsTheErrorOfTheDisk(t *testing.T) {
	file, err := os.Create(t.TempDir() + "/a")
	must(t, err, file.Close())
	if err := Of(file).Sync(t.Context()); !errors.Is(err, fs.ErrClosed) {
		t.Error(err)
	}
	if Of(file).Share() || (folderWriter{File: Of(file)}).Share() {
		t.Error("a file on an unknown disk can be shared")
	}
}

func TestListLeavesOutWhatCannotBeRead(t *testing.T) {
	dir := tree{"broken": "->nothing", "fifo": "|", "file": "", "folder/": "", "link": "->file", "loop": "->."}.plant(t)
	var got []storage.Entry
	for e, err := range (Store{}).List(t.Context(), dir) {
		must(t, err)
		got = append(got, e)
	}
	if !slices.Equal(got, []storage.Entry{{Name: "broken"}, {Name: "file"}, {Name: "folder", Folder: true}, {Name: "link"}}) {
		t.Errorf("%+v", got)
	}
	for range (Store{}).List(t.Context(), dir) {
		break // the loop panics if List goes on
	}
}

func TestOpenNamesABrokenLink(t *testing.T) {
	dir := tree{"broken": "->nothing", "link": "->folder", "folder/": ""}.plant(t)
	for name, want := range map[string]string{"broken": "/broken", "broken/0/0": "/broken", "link/0": "", "folder/0": ""} {
		_, err := Open(t.Context(), dir+"/"+name)
		broken, _ := errors.AsType[storage.BrokenLink](err)
		if !errors.Is(err, fs.ErrNotExist) || strings.TrimPrefix(broken.Name, dir) != want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestRoot(t *testing.T) {
	dir := tree{
		"zarr.json": "", "array/.zarray": "", "array/.zattrs": "", "odd/zarr.json/": "",
		"a.VRT": "->real/a.vrt", "real/a.vrt": "", "a.tif": "->real/a.vrt", "broken.vrt": "->nothing", "alias": "->real",
	}.plant(t)
	for name, want := range map[string]string{
		"array/": "array/.zarray", "odd": "odd", "a.VRT": "real/a.vrt", "a.tif": "a.tif", "broken.vrt": "broken.vrt",
		"alias/a.vrt": "alias/a.vrt", "missing.vrt": "missing.vrt",
	} {
		if got := Root(dir + "/" + name); got != dir+"/"+want {
			t.Errorf("%s has the root %s", name, got)
		}
	}
}

func TestDraftStartsEmptyAndHasItsSize(t *testing.T) {
	ctx, dir := t.Context(), tree{someDraft: "of an earlier attempt", "fifo": "|"}.plant(t)
	first, err := Store{}.Create(ctx, dir+"/a", storage.Options{Draft: dir + "/" + someDraft})
	must(t, err)
	tree{someDraft: "", "fifo": "|"}.check(t, dir)

	tree{someDraft: "123456"}.addTo(t, dir)
	if _, err := (Store{}).Create(ctx, dir+"/a", storage.Options{Resume: first.Draft(), Size: 1<<63 - 1}); err == nil {
		testsample.Skip(t, "this disk takes a file of any size")
	}
	if _, err := (Store{}).Create(ctx, dir+"/b", storage.Options{Size: 1<<63 - 1}); err == nil {
		t.Error("the space of a new draft was not reserved")
	}
	second, err := Store{}.Create(ctx, dir+"/a", storage.Options{Resume: first.Draft(), Size: 3})
	must(t, err)
	must(t, second.Commit(ctx, false))
	if _, err := (Store{}).Create(ctx, dir+"/fifo", storage.Options{}); !errors.Is(err, ErrStream) {
		t.Errorf("a FIFO: %v", err)
	}
	tree{"a": "123", "fifo": "|"}.check(t, dir)
}

func TestPersonalFilesAreForThisUserAlone(t *testing.T) {
	for _, durable := range []bool{false, true} {
		dir := t.TempDir()
		must(t, Store{}.Save(t.Context(), dir+"/jobs/a", nil, storage.SaveOptions{Personal: true, Durable: durable}))
		held, err := Store{}.Lock(t.Context(), dir+"/locked", storage.LockOptions{})
		must(t, err)
		for _, name := range []string{"jobs", "jobs/a", "locked", "locked/" + LockFile} {
			if st, err := os.Stat(dir + "/" + name); err != nil || st.Mode().Perm()&0o077 != 0 {
				t.Errorf("%s: %v, %v", name, st, err)
			}
		}
		must(t, held.Release())
	}
}

func TestWhatIsInTheWayIsAnError(t *testing.T) {
	before := tree{"file": "1", "folder/" + LockFile + "/": "", "link": "->file", "fifo": "|"}
	ctx, dir, s := t.Context(), before.plant(t), Store{}
	unchanged := func(old []byte) []byte { return old }
	for what, err := range map[string]error{
		"Save":              s.Save(ctx, dir+"/missing/a", nil, storage.SaveOptions{}),
		"personal Save":     s.Save(ctx, dir+"/file/a", nil, storage.SaveOptions{Personal: true}),
		"MakeFolder":        s.MakeFolder(dir+"/missing/a", false),
		"Lock":              errorOf(s.Lock(ctx, dir+"/folder", storage.LockOptions{})),
		"Edit":              s.Edit(ctx, dir+"/folder", unchanged),
		"Edit in no folder": s.Edit(ctx, dir+"/missing/a", unchanged),
		"Create":            errorOf(s.Create(ctx, dir+"/missing/a", storage.Options{Folder: plainFolder()})),
		"CheckFolder":       CheckFolder(dir+"/"+strings.Repeat("a", 300), plainFolder()),
		"loose CheckFolder": CheckFolder(dir+"/file/a.png", loose()),
		"loose, deeper":     CheckFolder(dir+"/file/b/a.png", loose()),
		"Lock in a file":    errorOf(s.Lock(ctx, dir+"/file", storage.LockOptions{})),
	} {
		if _, ok := errors.AsType[syscall.Errno](err); !ok {
			t.Errorf("%s: %v", what, err)
		}
	}
	must(t, s.Remove(ctx, dir+"/link", dir+"/fifo", dir+"/folder/"+LockFile))
	if s.IsMissing(ctx, dir+"/"+strings.Repeat("a", 300)) {
		t.Error("a name that cannot be looked up is certainly missing")
	}
	before.check(t, dir)
}

func TestEditHoldsTheLockOfThePresentFile(t *testing.T) {
	dir := tree{"list": "1"}.plant(t)
	path := dir + "/list"
	filestest.Elsewhere(t, path, func() error { return Store{}.Save(t.Context(), path, []byte("12"), storage.SaveOptions{}) })
	must(t, Store{}.Edit(t.Context(), path, func(old []byte) []byte {
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := awaitLock(ended, path); !errors.Is(err, context.Canceled) {
			t.Errorf("a second editor: %v", err)
		}
		return append(old, '3')
	}))
	tree{"list": "123"}.check(t, dir)
}

func TestEditLeavesNoEmptyFile(t *testing.T) {
	dir := tree{"emptied": "1", "kept": "1"}.plant(t)
	must(t, Store{}.Edit(t.Context(), dir+"/emptied", func([]byte) []byte { return nil }))
	for _, name := range []string{"new", "kept"} {
		ctx, cancel := context.WithCancel(t.Context())
		err := Store{}.Edit(ctx, dir+"/"+name, func([]byte) []byte {
			cancel()
			return []byte("2")
		})
		if !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", name, err)
		}
	}
	tree{"kept": "1"}.check(t, dir)
}

func TestCommitReturnsItsErrors(t *testing.T) {
	for _, durable := range []bool{false, true} {
		ctx, dir := t.Context(), tree{"out/a": "old"}.plant(t)
		target, err := Store{}.Create(ctx, dir+"/out/a", storage.Options{})
		must(t, err, os.Remove(target.Draft()))
		if target.Commit(ctx, durable) == nil {
			t.Errorf("durable %t: a lost draft was committed", durable)
		}
		if _, err := (Store{}).Write(ctx, target.Draft()); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("writing a lost draft: %v", err)
		}
		tree{"out/a": "old"}.check(t, dir)

		// Only a durable commit syncs the folder, which fails once that is gone.
		file, err := Store{}.Create(ctx, dir+"/out/a", storage.Options{})
		must(t, err)
		folder, _ := fillDraft(t, dir+"/out/b", plainFolder(), tree{"root": ""})
		must(t, file.Commit(ctx, false), folder.Commit(ctx, false), os.RemoveAll(dir+"/out"))
		if err := file.Commit(ctx, durable); (err != nil) != durable {
			t.Errorf("a file, durable %t: %v", durable, err)
		}
		if err := folder.Commit(ctx, durable); (err != nil) != durable {
			t.Errorf("durable %t: %v", durable, err)
		}
	}
}

func TestDurableSaveNeverWritesInPlace(t *testing.T) {
	dir := tree{"a": "old"}.plant(t)
	must(t, os.Link(dir+"/a", dir+"/former"))
	must(t, Store{}.Save(t.Context(), dir+"/a", []byte("new"), storage.SaveOptions{Personal: true, Durable: true}))
	tree{"a": "new", "former": "old"}.check(t, dir)
}

func TestFolderIsNotAFile(t *testing.T) {
	folder, err := os.Open(t.TempDir())
	must(t, err)
	defer folder.Close()
	if info, err := Of(folder).Stat(t.Context()); err == nil {
		t.Errorf("%+v", info)
	}
}
