//go:build services

package browser

import (
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"halorun/cmd/tests/harness"
)

// seadragonPage has a function that shows the whole image at the scale of a level. It returns what the
// viewer has drawn at some points of the image, and which tiles have failed.
const seadragonPage = `<!doctype html><title>Deep Zoom</title><link rel="icon" href="data:,">
<div id="viewer" style="width: 1200px; height: 800px"></div><script src="openseadragon.js"></script><script>
const viewer = OpenSeadragon({
  id: "viewer", tileSources: "picture.dzi", drawer: "canvas", showNavigationControl: false, animationTime: 0,
  minZoomImageRatio: 0, minPixelRatio: 0.9, imageSmoothingEnabled: false,
});
const failed = [], loaded = new Set(), opened = new Promise((resolve) => { viewer.addHandler("open", resolve); });
for (const event of ["open-failed", "tile-load-failed"]) viewer.addHandler(event, (e) => failed.push(e.message));
viewer.addHandler("tile-loaded", ({ tile }) => { loaded.add([tile.level, tile.x, tile.y].join("/")); });

/** @type {(level: number, points: number[][]) => Promise<object>} */
async function show(level, points) {
  await opened;
  const picture = viewer.world.getItemAt(0), { source } = picture, scale = source.getLevelScale(level);
  const zoom = viewer.viewport.imageToViewportZoom(scale), corner = picture.imageToViewportCoordinates(600 / scale, 400 / scale);
  viewer.viewport.zoomTo(zoom, null, true).panTo(corner, true);
  const { x: across, y: down } = source.getNumTiles(level), all = [];
  for (let i = 0; i < across * down; i++) all.push([level, i % across, Math.floor(i / across)].join("/"));
  const frame = () => new Promise(requestAnimationFrame);
  do await frame(); while (!failed.length && !(all.every((t) => loaded.has(t)) && picture.getFullyLoaded()));
  viewer.forceRedraw();
  await frame();
  await frame();
  const context = viewer.drawer.canvas.getContext("2d");
  return { failed, top: source.maxLevel, colours: points.map(([x, y]) => [...context.getImageData(x, y, 1, 1).data]) };
}
</script>`

// TestServiceOpenSeadragon opens every level of a Deep Zoom in the viewer that most sites use.
func TestServiceOpenSeadragon(t *testing.T) {
	t.Parallel()
	scripts, _ := filepath.Glob("../../../bin/openseadragon-*.js")
	if len(scripts) == 0 {
		t.Fatal("OpenSeadragon is missing; run 'make check'")
	}
	const width, height, top = 1025, 763, 11
	for compression, c := range map[string]struct{ checks, slack float64 }{"jpeg": {0, 12}, "png": {100, 3}} {
		t.Run(compression, func(t *testing.T) {
			// Red and green are ramps, whose average is their value in the middle. Blue has checks that show a
			// shift by one pixel, if the tiles keep them.
			colour := func(x, y float64) [3]float64 {
				return [3]float64{x * 255 / width, y * 255 / height, 100 + c.checks*(2*math.Mod(x+y, 2)-1)}
			}
			ppm := fmt.Appendf(nil, "P6\n%d %d\n255\n", width, height)
			for i := range width * height {
				for _, v := range colour(float64(i%width), float64(i/width)) {
					ppm = append(ppm, byte(math.Round(v)))
				}
			}
			dir := t.TempDir()
			for name, content := range map[string][]byte{"in.ppm": ppm, "index.html": []byte(seadragonPage)} {
				if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if err := harness.Command(t, "run", "--no-history", "--compression", compression, dir+"/in.ppm", dir+"/picture.dzi").Run(); err != nil {
				t.Fatal(err)
			}
			files := http.NewServeMux()
			files.Handle("/", http.FileServer(http.Dir(dir)))
			files.HandleFunc("/openseadragon.js", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, scripts[len(scripts)-1]) })
			server := httptest.NewServer(files)
			t.Cleanup(server.Close)
			b := browse(t, server.URL, 1280, 900)
			for level := range top + 1 {
				// Points lie on both sides of each edge between tiles, and in the last whole pixel. Smaller levels
				// are too blurred by JPEG.
				by, points, list := 1<<(top-level), [][2]int{}, ""
				for _, x := range []int{0, 100, 253, 254, 507, 508, 761, 762, 1015, 1016, width/by - 1} {
					for _, y := range []int{0, 60, 253, 254, 507, 508, 761, height/by - 1} {
						if by <= 16 && x < width/by && y < height/by {
							points, list = append(points, [2]int{x, y}), list+fmt.Sprintf("[%d,%d],", x, y)
						}
					}
				}
				got := evaluate[struct {
					Failed  []string     `json:"failed"`
					Top     int          `json:"top"`
					Colours [][4]float64 `json:"colours"`
				}](b, "show(%d, [%s])", level, list)
				if len(got.Failed) > 0 || got.Top != top {
					t.Fatalf("level %d of %d: %q", level, got.Top, got.Failed)
				}
				for i, p := range points {
					want := colour((float64(p[0])+0.5)*float64(by)-0.5, (float64(p[1])+0.5)*float64(by)-0.5)
					if by > 1 {
						want[2] = 100
					}
					for band := range want {
						if math.Abs(got.Colours[i][band]-want[band]) > c.slack || got.Colours[i][3] != 255 {
							t.Fatalf("level %d at %v: got %v, want %.0f", level, p, got.Colours[i], want)
						}
					}
				}
			}
		})
	}
}
