package raster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/storage/local"
)

// Cameras' raw files are refused by their first bytes, or by the name of a TIFF.
func TestCameraRaw(t *testing.T) {
	tif, err := os.ReadFile(filepath.Join("testdata", "pictures", "rgb-strips.tif"))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ file, kind string }{
		"a.nef":    {string(tif), "NEF"},
		"a.cr2":    {"II*\x00\x10\x00\x00\x00CR\x02\x00\x00\x00\x00\x00", "CR2"},
		"CR2":      {"II*\x00\x10\x00\x00\x00CR\x02\x00\x00\x00\x00\x00", "CR2"},
		"CR3":      {"\x00\x00\x00\x18ftypcrx \x00\x00\x00\x01", "CR3"},
		"RAF":      {"FUJIFILMCCD-RAW 0201", "RAF"},
		"ORF":      {"IIRO\x08\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00", "ORF"},
		"RW2":      {"IIU\x00\x18\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00", "RW2"},
		"X3F":      {"FOVb\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x00\x00", "X3F"},
		"grey.tif": {string(tif[:8]) + "MMMMMMMM" + string(tif[16:]), ""},
		"a.tif":    {string(tif), ""},
		"a2.jpg":   {string(tif), ""},
	} {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte(c.file), 0o666); err != nil {
			t.Fatal(err)
		}
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		r, err := Open(local.Read(context.Background(), f), name, Options{Request: Request{MaxPixels: 1 << 20}, Page: 1})
		if raw, ok := errors.AsType[*CameraRawError](err); ok != (c.kind != "") || ok && raw.Kind != c.kind {
			t.Errorf("%s: %v", name, err)
		}
		if err == nil {
			f = nil
			r.Close()
		}
		f.Close()
	}
}
