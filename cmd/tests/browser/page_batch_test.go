package browser

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"fmt"
	"image/jpeg"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"halorun/cmd/tests/harness"
)

// No job starts while an image would fail, and a remedy changes only the images that need it.
func TestPageChecksBatch(t *testing.T) {
	t.Parallel()
	images := append(testImages(t, "coffee.png"), stackAndSlide(t)[0])
	for _, name := range []string{"a.npy", "b.npy"} {
		path := filepath.Join(t.TempDir(), name)
		content := fmt.Appendf(nil, "\x93NUMPY\x01\x00\x76\x00%-117s\n0123456789abcdef", "{'descr': '<f4', 'fortran_order': False, 'shape': (2, 2), }")
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		images = append(images, path)
	}
	b := browse(t, harness.Serve(t, t.TempDir(), "-n", "1").URL, 1280, 800)
	b.await(`document.querySelector("#welcome")?.offsetParent`)
	b.do(chromedp.SetUploadFiles(imageInput, images, chromedp.NodeReady))
	b.await(`document.querySelectorAll("#uploads img").length === 4`)
	evaluate[any](b, `document.querySelector("#content").focus()`)
	b.do(chromedp.KeyEvent("\t300\tJ\t\t\t\r")) // size, format, quality twice, Convert
	b.await(`document.querySelectorAll("#problems[open] li").length === 2`)
	b.accessible("problems")
	b.do(chromedp.KeyEvent(kb.Escape))
	b.press("Convert 4 images")
	b.press("Stretch to 8 bits")
	b.await(`document.querySelectorAll("#problems[open] li").length === 1`)
	const orders = `fetch("v1/jobs").then((r) => r.json()).then(({ jobs }) => jobs.map((j) => j.order).join())`
	if got := evaluate[string](b, orders); got != "" {
		t.Errorf("jobs have started: %s", got)
	}
	b.press("Save as TIFF")
	b.await(`document.querySelectorAll(".items .done").length === 4`)
	got := evaluate[string](b, orders)
	if strings.Count(got, "300x300") != 3 || strings.Count(got, "scale=auto") != 1 || strings.Count(got, "format=tif") != 1 {
		t.Errorf("the jobs have the orders %s", got)
	}
	b.await(`/coffee.png → coffee.jpg\s.* kB saved \(9\d\u00a0/.test(document.querySelector("#jobs").innerText)`)
	b.await(`/288 bytes.*larger/.test(document.querySelector(".saving:not([hidden])").textContent)`)

	b.press("Images")
	b.press("Convert 4 images")
	b.press("Use the first plane")
	b.press("Use the first band")
	b.press("Skip these")
	b.await(`document.querySelectorAll(".items .done").length === 6`)
}

// ramp returns a file of 16 bits whose planes of 16 × 16 pixels rise from 0 to top. Its axes are the last of tzyx.
func ramp(t *testing.T, name string, top int, outer ...int) string {
	t.Helper()
	shape, samples := "", 256
	for _, n := range outer {
		shape += fmt.Sprint(n, ", ")
		samples *= n
	}
	content := fmt.Appendf(nil, "\x93NUMPY\x01\x00\x76\x00%-117s\n", "{'descr': '<u2', 'fortran_order': False, 'shape': ("+shape+"16, 16), }")
	for i := range samples {
		content = binary.LittleEndian.AppendUint16(content, uint16(i%256*top/255))
	}
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path+".npy", content, 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(harness.Program(t), "convert", "--axes="+"tzyx"[2-len(outer):], path+".npy", path).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return path
}

// Dark measurements are stretched, a photograph keeps its tones, and one ZIP has all parts of the batch.
func TestPageJoinsBatch(t *testing.T) {
	t.Parallel()
	images := []string{ramp(t, "ä.png", 32768), ramp(t, "ä.tif", 3000), ramp(t, "zt.ome.tif", 3000, 3, 4)}
	url := harness.Serve(t, t.TempDir(), "-n", "1").URL
	b := browse(t, url, 1280, 800)
	b.await(`document.querySelector("#welcome")?.offsetParent`)
	evaluate[any](b, `import("./page/pictures.js").then(({ take }) => take([new File(["x"], "notes.txt")]))`)
	b.await(`document.querySelector("#notices").textContent.includes("notes.txt")`)
	evaluate[bool](b, `Object.assign(document.querySelector("#encoding select"), {value: "jpg"}).dispatchEvent(new Event("change"))`)
	b.do(chromedp.SetUploadFiles(imageInput, images, chromedp.NodeReady))
	b.await(`document.querySelectorAll("#uploads img").length === 3`)
	b.press("zt.ome.tif")
	b.choose("t", "2 of 3")
	b.await(`document.querySelector(".state.error")?.textContent.includes("4 planes")`)
	b.press("Convert 3 images")
	b.press("Maximum along z, stretched")
	b.await(`document.querySelectorAll("#problems[open] li").length === 1`)
	b.press("Stretch to 8 bits")
	b.await(`document.querySelectorAll(".items .done").length === 3`)
	order := evaluate[string](b, `fetch("v1/jobs").then((r) => r.json()).then(({ jobs }) => jobs[2].order)`)
	if !strings.Contains(order, "page=2&") || !strings.Contains(order, "max") {
		t.Errorf("the stack has the order %s", order)
	}
	b.do(chromedp.Navigate(url))
	b.await(`document.querySelector("#uploads img")`)
	b.press("Results")
	b.await(`document.querySelector("#jobs").innerText.includes("ä.jpg")`)
	b.accessible("batch")
	b.press("Download all")
	archive := b.downloadedFile("results.zip")
	z, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]uint32{"ä.jpg": 128, "ä-0.jpg": 255, "zt.ome.jpg": 255} {
		content, err := fs.ReadFile(z, name)
		if err != nil {
			t.Fatal(err)
		}
		m, err := jpeg.Decode(bytes.NewReader(content))
		if err != nil {
			t.Fatal(err)
		}
		if got, _, _, _ := m.At(15, 15).RGBA(); got>>8 < want-10 || got>>8 > want+10 {
			t.Errorf("%s rises to %d, want %d", name, got>>8, want)
		}
	}
}

// dragCrop drags the mouse between two points of a crop's image, which are shares of its width and height.
func (b *browser) dragCrop(x, y, toX, toY float64) {
	b.t.Helper()
	b.await(`document.querySelector(".rectangle img[src]") && !document.querySelector(".pane[aria-busy=true]")`)
	box := evaluate[[]float64](b, `(r => [r.x, r.y, r.width, r.height])(document.querySelector(".rectangle").getBoundingClientRect())`)
	for _, event := range []input.DispatchMouseEventParams{
		{Type: "mousePressed", X: x, Y: y}, {Type: "mouseMoved", X: toX, Y: toY}, {Type: "mouseReleased", X: toX, Y: toY},
	} {
		event.X, event.Y, event.Button = box[0]+event.X*box[2], box[1]+event.Y*box[3], "left"
		call(b, input.DispatchMouseEvent, event)
	}
}

// The rectangle counts in percent of the image after the earlier steps, and stays inside it.
func TestPageCrops(t *testing.T) {
	t.Parallel()
	b := browse(t, harness.Serve(t, t.TempDir(), "-n", "1").URL, 390, 844)
	b.await(`document.querySelector("#welcome")?.offsetParent`)
	b.do(chromedp.SetUploadFiles(imageInput, testImages(t, "camera.png"), chromedp.NodeReady))
	b.await(previewed)
	b.press("Change size") // to 800 × 800
	b.press("Crop")
	b.dragCrop(0.75, 0.5, 0.25, 0.25)
	b.awaitCommand("crop:x=25%,y=25%,width=50%,height=25%")
	b.dragCrop(0.5, 0.375, 1, 0.5)
	b.awaitCommand("crop:x=50%,y=37.5%,width=50%,height=25%")
	b.dragCrop(0.5, 0.375, 0.125, 0.125)
	b.awaitCommand("crop:x=12.5%,y=12.5%,width=87.5%,height=50%")
	b.accessible("crop")

	// Fixed proportions hold for a corner, also at the edge of the image.
	b.choose("proportions", "16:9")
	b.awaitCommand("crop:ratio=16:9")
	b.dragCrop(0, 175.0/800, 0.5, 0.75)
	b.awaitCommand("crop:x=50%,y=50%,width=50%,height=28.1%,ratio=16:9")
	b.dragCrop(0.25, 0.25, 0, 1)
	b.awaitCommand("crop:x=0%,y=25%,width=25%,height=14.1%,ratio=16:9")
	b.await(`document.querySelector("#expected").textContent.startsWith("200 × 113")`)
	b.await(`!/Box|Pixel size/.test(document.querySelector("#steps").textContent)`) // the file has only dpi
	b.press("Done")
	b.await(`!document.querySelector(".rectangle")`)

	b.press("Put on a canvas")
	b.awaitCommand("thumbnail:canvas=1000x1000,value=white")
	b.await(`document.querySelector("#expected").textContent.startsWith("1000 × 1000")`)
	b.await(`document.activeElement.matches("h3") && document.activeElement.textContent === "Put on a canvas"`)
	b.await(`document.querySelector("#steps > li:last-child input").value === "1000x1000"`)
	b.await(`!/Fit into|Fill/.test(document.querySelector("#steps > li:last-child").textContent)`) // they would drop the canvas
	// The crop begins at 0, 200 of the input, and at 400, 443 of the canvas.
	b.await(`(([before, after]) => Math.hypot(before.x - after.x - 0.4 * after.width, before.y - after.y - 0.243 * after.height) < 2)(
		["Before", "After"].map((alt) => document.querySelector("img[alt=" + alt + "]").getBoundingClientRect()))`)
	b.do(chromedp.KeyEvent(kb.Enter, chromedp.KeyModifiers(kb.ModifierCtrl)))
	b.await(finished)
}

// A canvas that is typed into a thumbnail is its only size. Its margin shows no part of the input.
func TestPageCanvas(t *testing.T) {
	t.Parallel()
	b := browse(t, harness.Serve(t, t.TempDir(), "-n", "1").URL, 1300, 850)
	b.await(`document.querySelector("#welcome")?.offsetParent`)
	b.do(chromedp.SetUploadFiles(imageInput, testImages(t, "camera.png"), chromedp.NodeReady))
	b.await(previewed)
	b.press("Thumbnail")
	b.await(`/Fit into/.test(document.querySelector("#steps").innerText)`)
	evaluate[any](b, `[...document.querySelectorAll("#steps label")].find(e => e.textContent === "Canvas").control.focus()`)
	b.do(chromedp.KeyEvent("500x4000"))
	b.await(`document.querySelector("#expected").textContent.startsWith("500 × 4000")`)
	b.await(`!/Fit into|Fill/.test(document.querySelector("#steps").innerText)`)

	b.press("1:1")
	b.enter(evaluate[string](b, `document.querySelector("[aria-label^='Image; arrow']").ariaLabel`), strings.Repeat(kb.ArrowUp, 60))
	b.await(`!document.querySelector("img[alt=Before]").src && !document.querySelector("[aria-busy=true], .error:not(:empty)")`)
}
