package job

import (
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/worker"
)

func TestSidecarsAreNoticedInProcessAndInFolders(t *testing.T) {
	for sidecar, image := range map[string]string{
		"a.tfw": "a.tiff", "a.JGW": "a.JPG", "a.pgw": "a.png", "a.pngw": "a.png", "a.wld": "a.bmp", "a.prj": "a.tif",
		"a.png.aux.xml": "a.png", "a.tif.msk": "a.tif", "a.tab": "a.tif", "a.RPB": "a.tif", "a_RPC.TXT": "a.tif",
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, sidecar), nil, 0o666); err != nil {
			t.Fatal(err)
		}
		for _, s := range []sidecars{{}, {folders: map[string]bool{}}} {
			if own, other := s.notices(filepath.Join(dir, image)), s.notices(filepath.Join(dir, "b.tif")); len(own) != 1 || other != nil {
				t.Errorf("%s: %q, and %q for another picture", sidecar, own, other)
			}
		}
	}
}

// A file that is read, or whose facts the user drops anyway, gets no notice.
func TestSidecarsThatDoNotMatter(t *testing.T) {
	s := newImageSite(t)
	s.apply(writing("a.prj", ""), writing("b.prj/file", ""), writing("c.jp2.aux.xml", ""))
	for image, read := range map[string]raster.Options{"a.tif": {Reader: new(worker.Reader)}, "a.prj": {}, "b.tif": {}, "c.jp2": {}} {
		if got := (sidecars{read: read}).notices(s.path(image)); got != nil {
			t.Errorf("%s: %q", image, got)
		}
	}
}

func TestSidecarsOfAnEarlierOutput(t *testing.T) {
	s := newImageSite(t)
	s.write("out.pgm.ovr", "")
	s.finish()
	if s.told.count("WARN", "out.pgm.ovr") != 1 || s.told.count(".msk") > 0 {
		t.Errorf("the log has %q", &s.told.text)
	}
}
