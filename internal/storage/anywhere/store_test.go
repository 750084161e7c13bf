package anywhere_test

import (
	"slices"
	"testing"

	"halorun/internal/raster"
	_ "halorun/internal/raster/formats"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/storagetest"
)

func TestDiscardKnowsThePyramids(t *testing.T) {
	for format, c := range map[string]struct{ name, own, added string }{
		"ome-zarr":     {"a.zarr", "a.zarr/0/c/0/0", "a.zarr/labels/0/0"},
		"ome-zarr-0.4": {"a.zarr", "a.zarr/0/0/0", "a.zarr/notes.txt"},
		"dzi":          {"a.dzi", "a_files/0/0_0.png", "a_files/notes.txt"},
	} {
		server := remotetest.New(t, remotetest.S3)
		s := anywhere.Store{Remote: server.Launcher()}
		target, err := s.Create(t.Context(), server.Address(c.name), storage.Options{Folder: raster.FolderOf(format)})
		if err != nil {
			t.Fatal(err)
		}
		server.Set(server.Address(c.own), nil)
		server.Set(server.Address(c.added), nil)
		if err := s.Discard(t.Context(), target.Draft(), raster.Layouts()); err != nil || !slices.Equal(server.Names(), []string{server.Address(c.added)}) {
			t.Errorf("%s: %q, %v", format, server.Names(), err)
		}
	}
}

// One Store passes the laws for paths and for addresses.
func TestBackendLaws(t *testing.T) {
	for _, flavour := range remotetest.Flavours {
		t.Run(string(flavour), func(t *testing.T) {
			t.Parallel()
			server := remotetest.New(t, flavour)
			s := anywhere.Store{Remote: server.Launcher()}
			storagetest.BackendLaws(t, s, server.Address)
			storagetest.BackendLaws(t, s, func(string) string { return t.TempDir() })
			if n := server.Uploads(); n > 0 {
				t.Errorf("%d uploads are left", n)
			}
		})
	}
}
