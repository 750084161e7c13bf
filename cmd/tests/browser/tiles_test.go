//go:build services

package browser

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
)

// tilesPage has a function for each viewer. It shows the image at each level, and returns how many tiles have loaded and failed.
const tilesPage = `<!doctype html><title>Tiles</title><link rel="icon" href="data:,">
<style>#viewer { position: relative; width: 1200px; height: 800px; overflow: hidden }
.leaflet-pane, .leaflet-tile, .leaflet-tile-container, .leaflet-layer { position: absolute; left: 0; top: 0 }</style>
<div id="viewer"></div><script src="viewer.js"></script><script>
const tiles = { loaded: 0, failed: 0 }, frame = () => new Promise(requestAnimationFrame);

async function leaflet() {
  const { bounds: [west, south, east, north], minzoom, maxzoom, tiles: [url] } = await (await fetch("out/tiles.json")).json();
  const bounds = L.latLngBounds([south, west], [north, east]), map = L.map("viewer", { zoomAnimation: false, fadeAnimation: false });
  const layer = L.tileLayer(url, { bounds }).on("tileload", () => tiles.loaded++).on("tileerror", () => tiles.failed++).addTo(map);
  for (let zoom = minzoom; zoom <= maxzoom; zoom++) {
    map.setView(bounds.getCenter(), zoom, { animate: false });
    do await frame(); while (layer.isLoading());
  }
  return tiles;
}

async function openseadragon() {
  const viewer = OpenSeadragon({ id: "viewer", tileSources: "out/info.json", drawer: "canvas", showNavigationControl: false, minZoomImageRatio: 0 });
  viewer.addHandler("tile-loaded", () => tiles.loaded++);
  viewer.addHandler("tile-load-failed", () => tiles.failed++);
  await new Promise((resolve) => { viewer.addHandler("open", resolve); });
  for (const scale of [0.25, 0.5, 1]) {
    viewer.viewport.zoomTo(viewer.viewport.imageToViewportZoom(scale), null, true);
    for (let i = 0; i < 5 || !(tiles.failed || viewer.world.getItemAt(0).getFullyLoaded()); i++) await frame();
  }
  return tiles;
}
</script>`

// Leaflet and OpenSeadragon find each tile that they ask for.
func TestServiceTilesInViewers(t *testing.T) {
	t.Parallel()
	for viewer, c := range map[string]struct {
		format string
		least  int
	}{"leaflet": {"xyz", 20}, "openseadragon": {"iiif", 9}} {
		t.Run(viewer, func(t *testing.T) {
			scripts, _ := filepath.Glob("../../../bin/" + viewer + "-*.js")
			if len(scripts) == 0 {
				t.Fatal(viewer, "is missing; run 'make check'")
			}
			dir, files := t.TempDir(), http.NewServeMux()
			files.Handle("/", http.FileServer(http.Dir(dir)))
			files.HandleFunc("/viewer.js", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, scripts[len(scripts)-1]) })
			server := httptest.NewServer(files)
			t.Cleanup(server.Close)

			place := "-q -outsize 1101 733 -a_srs EPSG:3857 -a_ullr 1200000 6400000 1202600 6398267 ../../../testdata/coffee.png"
			for _, err := range []error{
				os.WriteFile(dir+"/index.html", []byte(tilesPage), 0o600),
				exec.Command("gdal_translate", append(strings.Fields(place), dir+"/map.tif")...).Run(),
				harness.Command(t, "convert", "--no-history", "--format", c.format, "--base-url", server.URL+"/out", dir+"/map.tif", dir+"/out").Run(),
			} {
				if err != nil {
					t.Fatal(err)
				}
			}
			b := browse(t, server.URL, 1280, 900)
			if got := evaluate[map[string]int](b, "%s()", viewer); got["failed"] > 0 || got["loaded"] < c.least {
				t.Errorf("tiles: %v; want at least %d, and no failure", got, c.least)
			}
			b.save(viewer)
		})
	}
}
