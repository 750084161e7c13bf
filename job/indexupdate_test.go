package job

import (
	"testing"

	"halorun/job/listing"
)

// The common folder of a list of URLs changes with the list, and not because images have moved.
func TestWebFolderHasNotMoved(t *testing.T) {
	u := &indexUpdate{ctx: t.Context(), catalog: new(listing.Catalog)}
	if u.hasMoved("http://127.0.0.1:1/photos") || !u.hasMoved(t.TempDir()+"/gone") {
		t.Error("only the local folder has moved")
	}
}
