package job

import (
	"log/slog"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
)

func TestRoomForAStack(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	var log strings.Builder
	o := Options{Output: server.Address("a.tif"), Store: anywhere.Store{Remote: server.Launcher()}, Scratch: t.TempDir(), Log: slog.New(slog.NewTextHandler(&log, nil))}
	o.setDefaults()
	r := &run{Options: &o}
	s := &joiner{oneFile: r.newOneFile(false), batch: new(batch), recipe: new(recipe.Recipe)}
	if err := s.place.chooseWork(s.oneFile, o.Output); err != nil {
		t.Fatal(err)
	}
	page := raster.Output{Format: "ppm"}
	page.Width, page.Height, page.Channels = 1, 1, 3
	if err := s.checkRoom(page, 2); err != nil {
		t.Error(err)
	}
	page.Width, page.Height = 1<<20, 1<<20
	if err := s.checkRoom(page, 1<<20); err == nil || log.Len() > 0 {
		t.Errorf("uncompressed: %v, %q", err, &log)
	}
	page.Format = "cog"
	if err := s.checkRoom(page, 1<<20); err != nil || !strings.Contains(log.String(), "scratch-dir") {
		t.Errorf("compressed: %v, %q", err, &log)
	}
}

// The common folder of a list of URLs changes with the list, and not because pictures have moved.
func TestWebFolderHasNotMoved(t *testing.T) {
	u := &indexUpdate{ctx: t.Context(), indexJob: &indexJob{batch: &batch{run: &run{Options: new(Options)}}}}
	if u.hasMoved("http://127.0.0.1:1/photos") || !u.hasMoved(t.TempDir()+"/gone") {
		t.Error("only the local folder has moved")
	}
}
