package anywhere_test

import (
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
