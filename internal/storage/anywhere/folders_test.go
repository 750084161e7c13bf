package anywhere_test

import (
	"testing"

	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
)

func TestOnlyDisksHaveDraftFoldersLinksAndTimes(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	s, ctx := anywhere.Store{Remote: server.Launcher()}, t.Context()
	dir, prefix := t.TempDir(), server.Address("in")
	server.Set(prefix+"/a", []byte("a"))
	if s.DraftFolder(dir, ".d") != dir+"/.d" || s.DraftFolder(prefix, ".d") != "" {
		t.Error("DraftFolder is wrong")
	}
	if !s.MayLink("a", dir) || s.MayLink("a", prefix) || s.MayLink(prefix+"/a", dir) {
		t.Error("MayLink is wrong")
	}
	var none [2]int64
	if s.ChangeTimes(ctx, dir) == none || s.ChangeTimes(ctx, dir+"/gone") != none || s.ChangeTimes(ctx, prefix+"/a") != none {
		t.Error("ChangeTimes is wrong")
	}
	if n := server.Counts().Gets; n > 0 {
		t.Errorf("%d requests", n)
	}
	for _, folder := range []string{dir, prefix} {
		if s.LacksFolder(ctx, folder) || !s.LacksFolder(ctx, folder+"/gone") {
			t.Errorf("LacksFolder is wrong for %s", folder)
		}
	}
}
