package job

import (
	"os"
	"path/filepath"
	"testing"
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
