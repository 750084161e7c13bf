package browser

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"halorun/cmd/tests/harness"
)

// viewed starts halorun view, and opens its page.
func viewed(t *testing.T, width, height int64, args ...string) (*browser, *exec.Cmd) {
	t.Helper()
	c := harness.Command(t, append([]string{"view"}, args...)...)
	stdout, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Process.Kill() }) // fails if it has ended
	url, _ := bufio.NewReader(stdout).ReadString('\n')
	if !strings.HasPrefix(url, "http://127.0.0.1:") {
		t.Fatalf("the URL is %q", url)
	}
	b := browse(t, strings.TrimSpace(url), width, height)
	b.await(`document.querySelector(".pane[aria-busy=false]")`)
	return b, c
}

// middle waits until the pixel in the middle of a layer matches a pattern of red, green, blue and alpha. 0 is the image.
func (b *browser) middle(layer int, pattern string) {
	b.t.Helper()
	b.await(fmt.Sprintf(`(c => c && /^%s$/.test(c.getContext("2d").getImageData(c.width / 2, Math.round(c.height / 2), 1, 1).data.join()))(
		document.querySelectorAll(".stage > .pane canvas")[%d])`, pattern, layer))
}

// enter types into the control with a label.
func (b *browser) enter(label, keys string) {
	b.t.Helper()
	evaluate[any](b, `(e => { e.focus(); e.select?.() })([...document.querySelectorAll("[aria-label]")].find(e => e.ariaLabel === %q))`, label)
	b.do(chromedp.KeyEvent(keys))
}

// TestView looks at an image on a phone's screen, with the keyboard.
func TestView(t *testing.T) {
	t.Parallel()
	const name, width, height = "<img src=x>.raw", 1100, 600
	file, samples := filepath.Join(t.TempDir(), name), make([]byte, 0, 3*width*height)
	for i := range width * height {
		samples = append(samples, byte(i%width), byte(i/width), 99)
	}
	if err := os.WriteFile(file, samples, 0o600); err != nil {
		t.Fatal(err)
	}
	b, c := viewed(t, 390, 844, file, "--geometry", fmt.Sprintf("%dx%dx3", width, height), "--bands", "3,2,1")
	if got := evaluate[string](b, `document.querySelector("h1").textContent + document.documentElement.scrollWidth`); got != name+"390" {
		t.Errorf("the title and the width of the page are %q", got)
	}
	b.accessible("view on a phone")
	b.do(chromedp.KeyEvent("1" + kb.ArrowLeft))
	b.middle(0, fmt.Sprintf("99,%d,%d,255", height/2%256, (width/2-50)%256))
	b.do(chromedp.Click(".channels [type=checkbox]"))
	b.enter("Maximum of Blue", "99")
	b.middle(0, fmt.Sprintf("255,%d,0,255", height/2%256))
	if err := c.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := c.Wait(); err != nil {
		t.Errorf("after SIGINT: %v", err)
	}
}

// writeCells returns an OME-Zarr with three channels, two slices, and its own labels. Nucleus 1 is in the middle.
func writeCells(t *testing.T) string {
	const width, height, radius = 260, 240, 9
	random, cells := rand.New(rand.NewPCG(1, 2)), []image.Point{{width / 2, height / 2}}
	nearest := func(at image.Point) (id int, distance float64) {
		distance = math.Inf(1)
		for i, c := range cells {
			d := math.Hypot(float64(at.X-c.X), float64(at.Y-c.Y))
			if d < distance {
				id, distance = i+1, d
			}
		}
		return id, distance
	}
	for range 150 {
		at := image.Pt(random.IntN(width), random.IntN(height))
		_, distance := nearest(at)
		if distance > 2.6*radius {
			cells = append(cells, at)
		}
	}
	const plane = width * height
	samples, labels := slices.Repeat([]uint16{100}, 6*plane), make([]uint16, plane)
	for i := range plane {
		id, distance := nearest(image.Pt(i%width, i/width))
		distance *= 1.15 - 0.05*float64(id%7)
		switch {
		case distance < radius:
			labels[i] = uint16(id)
			samples[i], samples[plane+i] = uint16(3000-15*(id-1)-int(140*distance)), 1500
		case distance < 1.7*radius && id%3 > 0:
			samples[2*plane*(id%3)+i] = uint16(4000 - 15*id - int(160*distance))
		}
	}
	const array = `{"zarr_format": 2, "shape": [%s, 240, 260], "chunks": [%[1]s, 240, 260], "dtype": "<u2", "order": "C",
		"compressor": null, "fill_value": 0, "filters": null}`
	const group = `{"multiscales": [{"version": "0.4", "axes": [{"name": "c", "type": "channel"}, {"name": "z", "type": "space"},
		{"name": "y", "type": "space", "unit": "micrometer"}, {"name": "x", "type": "space", "unit": "micrometer"}],
		"datasets": [{"path": "0", "coordinateTransformations": [{"type": "scale", "scale": [1, 1, 0.5, 0.5]}]}]}], %s}`
	files := map[string]string{"labels/.zgroup": `{"zarr_format": 2}`, "labels/.zattrs": `{"labels": ["nuclei"]}`}
	add := func(folder, planes, more string, samples []uint16) {
		chunk, _ := binary.Append(nil, binary.LittleEndian, samples) // fails only for other types
		files[folder+".zgroup"], files[folder+".zattrs"] = `{"zarr_format": 2}`, fmt.Sprintf(group, more)
		files[folder+"0/.zarray"], files[folder+"0/0.0.0.0"] = fmt.Sprintf(array, planes), string(chunk)
	}
	add("", "3, 2", `"omero": {"channels": [{"label": "DAPI"}, {"label": "CD3"}, {"label": "CD8"}]}`, samples)
	add("labels/nuclei/", "1, 1", `"image-label": {}`, labels)
	dir := filepath.Join(t.TempDir(), "cells.ome.zarr")
	for name, content := range files {
		name = filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o777), os.WriteFile(name, []byte(content), 0o666)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// TestViewLayers looks at a stack with labels, and finds the same view after a reload.
func TestViewLayers(t *testing.T) {
	t.Parallel()
	b, _ := viewed(t, 840, 520, writeCells(t))
	b.do(chromedp.KeyEvent(kb.Escape)) // after any key, the values are those of the middle
	values := `document.querySelector(".readout").innerText.replaceAll("\n", " ")`
	b.await(values + `.endsWith("DAPI 3000 CD3 100 CD8 100 nuclei 1")`)
	b.await(`document.querySelector(".scale-bar").textContent === "20 µm" && !document.querySelector("[aria-busy=true]")`)
	b.await(`[...document.querySelectorAll(".ranges > input")].every(e => e.value)`) // the histograms have arrived
	b.middle(1, "0,0,0,0")
	b.accessible("view")

	b.enter("Z, from 1 to 2", kb.ArrowRight)
	b.enter("Colour map of DAPI", "v")
	b.enter("Maximum of DAPI", "1000")
	b.enter("Style of nuclei", "f")
	b.enter("Opacity of nuclei", kb.ArrowLeft)
	b.press("Zoom in")
	b.await(`/zoom=.*&z=2&show=1:viridis:\d+:1000,.*&labels=fill:49$/.test(location.hash)`)
	url := evaluate[string](b, "location.hash")
	b.do(chromedp.Reload())
	b.middle(0, `25\d,23\d,3\d,255`) // the end of viridis
	b.middle(1, `.*,255`)
	b.do(chromedp.KeyEvent(kb.Escape))
	b.await(values + `.endsWith("DAPI 1500 CD3 100 CD8 100 nuclei 1")`)
	if got := evaluate[string](b, `location.hash + document.querySelectorAll(".pane")[1].style.opacity`); got != url+"0.49" {
		t.Errorf("the URL and the opacity are %q, after %q", got, url)
	}
}

// Keys move through z and time from any control, and the viewer shows that it waits for the plane.
func TestViewKeys(t *testing.T) {
	t.Parallel()
	b, _ := viewed(t, 840, 520, stackAndSlide(t)[0])
	const loading = `document.querySelector(".loading").checkVisibility({visibilityProperty: true})`
	evaluate[any](b, `{
		const plain = fetch, held = new Promise((resolve) => { window.release = resolve; });
		window.fetch = (...args) => held.then(() => plain(...args));
	}; null`)
	b.enter("Colour map of DAPI", "zzzt")
	b.await(loading)
	evaluate[any](b, "release()")
	b.await(`location.hash.includes("z=3&t=2") && !` + loading)
	b.enter("Maximum of DAPI", "ZTT")
	b.await(`location.hash.includes("z=2&t=1")`)
}
