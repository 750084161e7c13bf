package job

import "testing"

// The common folder of a list of URLs changes with the list, and not because pictures have moved.
func TestWebFolderHasNotMoved(t *testing.T) {
	u := &indexUpdate{ctx: t.Context(), indexJob: &indexJob{batch: &batch{run: &run{Options: new(Options)}}}}
	if u.hasMoved("http://127.0.0.1:1/photos") || !u.hasMoved(t.TempDir()+"/gone") {
		t.Error("only the local folder has moved")
	}
}
