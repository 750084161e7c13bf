package anywhere_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
)

func TestOnlyAFolderWithoutObjectsIsLacking(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	s, ctx := anywhere.Store{Remote: server.Launcher()}, t.Context()
	dir, prefix := t.TempDir(), server.Address("in")
	server.Set(prefix+"/a", []byte("a"))
	for _, folder := range []string{dir, prefix} {
		if s.LacksFolder(ctx, folder) || !s.LacksFolder(ctx, folder+"/gone") {
			t.Errorf("LacksFolder is wrong for %s", folder)
		}
	}
}

func TestWayLeadsBackToItsFolder(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err, os.MkdirAll(dir+"/real/out", 0o777), os.Symlink("real/out", dir+"/link"))
	s := anywhere.Store{Remote: remotetest.New(t, remotetest.S3).Launcher()}
	for _, c := range []struct{ object, folder, way string }{
		{dir + "/a.tif", dir + "/jobs", "jobs"},
		{dir + "/a.tif", dir + "/link", "link"},
		{dir + "/link/a.tif", dir + "/jobs", "../../jobs"},
		{"s3://b/out/a.tif", "s3://b/jobs", "../jobs"},
		{"s3://b/out/a.tif", "s3://b", ".."},
		{dir + "/a.tif", "", ""},
		{dir + "/a.tif", "s3://b/jobs", ""},
		{"s3://b/a.tif", "s3://c/jobs", ""},
		{"s3://b/x/../a.tif", "s3://b/jobs", ""},
		{"s3://b/a.tif", "s3://b/x//jobs", ""},
	} {
		way, err := anywhere.Way(c.object, c.folder)
		if way != c.way || err != nil {
			t.Errorf("%+v: %q, %v", c, way, err)
		}
		if folder := s.Follow(c.object, way); way != "" && folder != c.folder {
			t.Errorf("%+v: it leads to %s", c, folder)
		}
	}
	if way, err := anywhere.Way(dir+"/a.tif", dir+"/link/jobs"); way != "real/out/jobs" || err != nil {
		t.Errorf("to a folder behind a link: %q, %v", way, err)
	}
	lost := dir + "/missing/a.tif"
	if _, err := anywhere.Way(lost, dir); !errors.Is(err, fs.ErrNotExist) || s.Follow(lost, "jobs") != "" {
		t.Errorf("from a missing folder: %v", err)
	}
}

func TestSpellingsOfOneFolder(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err, os.Mkdir(dir+"/real", 0o777), os.Symlink("real", dir+"/link"), os.Symlink("gone", dir+"/real/file"))
	t.Chdir(dir)
	for pair, want := range map[[2]string]bool{
		{"real", "link/"}: true, {"", ""}: true, {"s3://b/a", "s3://b/a"}: true,
		{"real", "."}: false, {"real", "gone"}: false, {"gone", "gone"}: false, {"", "."}: false, {"s3://b/a", "s3://b/c"}: false,
	} {
		if anywhere.SameFolder(pair[0], pair[1]) != want {
			t.Errorf("%q: want %t", pair, want)
		}
	}
	for name, want := range map[string]string{"link/file": dir + "/real/file", "gone/a": dir + "/gone/a", "s3://b/../a": "s3://b/../a"} {
		if got := (anywhere.RealFolders{}).Name(name); got != want {
			t.Errorf("%s has the real name %s", name, got)
		}
	}
}

func TestHasFindsObjectsAndBrokenLinks(t *testing.T) {
	server, link := remotetest.New(t, remotetest.S3), t.TempDir()+"/link"
	server.Set(server.Address("a"), []byte("a"))
	must(t, os.Symlink("gone", link))
	s := anywhere.Store{Remote: server.Launcher()}
	for _, name := range []string{server.Address("a"), link} {
		if !s.Has(t.Context(), name) || s.Has(t.Context(), name+"2") {
			t.Errorf("Has is wrong for %s", name)
		}
	}
	if s.LacksFolder(t.Context(), "https://host.test/gone") {
		t.Error("a folder on the web is known to be missing")
	}
}
