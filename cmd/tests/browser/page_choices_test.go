package browser

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"halorun/cmd/tests/harness"
)

// stackAndSlide returns an OME-TIFF of 2 times, 3 planes and 2 named channels, and a pyramid with JPEG tiles.
func stackAndSlide(t *testing.T) []string {
	t.Helper()
	dir := t.TempDir()
	stack, slide := filepath.Join(dir, "cells.ome.tif"), filepath.Join(dir, "slide.tif")
	header := "{'descr': '|u1', 'fortran_order': False, 'shape': (2, 3, 32, 32), }"
	for _, name := range []string{"DAPI", "<b>x, y"} {
		path := filepath.Join(dir, "channels", name+".npy")
		content := append(fmt.Appendf(nil, "\x93NUMPY\x01\x00\x76\x00%-117s\n", header), bytes.Repeat([]byte(name[:1]), 6*32*32)...)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range [][]string{
		{"--stack=c", "--axes=tzyx", filepath.Join(dir, "channels", "*.npy"), stack},
		{"--pyramid", "--block=256", "--compression=jpeg", "--quality=60", "--subsampling=444", testImages(t, "rocket.jpg")[0], slide},
	} {
		out, err := exec.Command(harness.Program(t), append([]string{"run", "-n", "1"}, args...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	return []string{stack, slide}
}

// choose takes the option with the given text from a menu of the form for reading.
func (b *browser) choose(name, text string) {
	b.t.Helper()
	option := fmt.Sprintf(`[...document.querySelectorAll("[name=%s] option")].find((o) => o.text === %q)`, name, text)
	b.await(option)
	evaluate[bool](b, `Object.assign(%s, {selected: true}).parentNode.dispatchEvent(new Event("change"))`, option)
}

// awaitCommand waits until the page's command line has a text, and the server has accepted its parameters.
func (b *browser) awaitCommand(text string) {
	b.t.Helper()
	b.await(fmt.Sprintf(`document.querySelector("#commands pre").textContent.includes(%q) &&
		document.querySelector("#expected").textContent && !document.querySelector(".pane[aria-busy=true]")`, text))
}

// The page offers what an image has, and stores a result like its image.
func TestPageOffersChoices(t *testing.T) {
	t.Parallel()
	b := browse(t, harness.Serve(t, t.TempDir(), "-n", "1").URL, 1280, 800)
	b.await(`document.querySelector("#welcome")?.offsetParent`)
	b.do(chromedp.SetUploadFiles(imageInput, stackAndSlide(t), chromedp.NodeReady))
	b.await(`document.querySelectorAll("#uploads img").length === 2`)
	first := evaluate[[]string](b, `[...document.querySelectorAll(".group[open] img")].slice(0, 3).map((e) => e.src.split("/").at(-2))`)
	if !slices.Equal(first, []string{"resize", "crop", "rotate"}) {
		t.Errorf("the first cards are %q", first)
	}

	b.press("cells.ome.tif")
	b.press("Crop")
	const alongZ = `document.querySelector("#steps [title*='along z']")`
	b.choose("t", "2 of 2")
	b.awaitCommand("--page=4-6 ")
	b.await(alongZ)
	b.choose("z", "2 of 3")
	b.awaitCommand("--page=5 ")
	b.await("!" + alongZ)
	crop := evaluate[string](b, `import("./page/operations.js").then(({ newStep, setArgument, textOf }) => {
		const step = newStep("crop");
		setArgument(step, "x", "10");
		setArgument(step, "bbox", "1 1 6 6 um");
		return textOf(step);
	})`)
	if crop != "crop:bbox=1 1 6 6 um" {
		t.Errorf("a box does not replace the pixels: %s", crop)
	}
	b.press("Remove: Crop")
	b.choose("project", "Maximum along z")
	b.choose("t", "2 of 2")
	b.choose("bands", "One, as grey")
	b.choose("band-0", "<b>x, y")
	b.awaitCommand(`--bands='band("<b>x\x2c y")' --page=2 --project=max `)
	b.accessible("choices")

	b.press("slide.tif")
	b.awaitCommand("--pyramid --compression=jpeg --subsampling=444 --quality=60 ")
	b.await(`document.querySelector("#encoding input").value === "60"`)
	b.press("Light and colour")
	b.press("Calculate with bands")
	b.awaitCommand("--pyramid slide.tif ") // JPEG cannot hold floats
	evaluate[any](b, `document.querySelector("#steps input").select()`)
	evaluate[any](b, `document.querySelector("#steps .many button:last-child").click()`)
	b.awaitCommand("calc:expr=b3")
	b.press("Remove: Calculate")
	b.press("Convert 2 images")
	b.await(`document.querySelectorAll(".items .done").length === 2`)
	orders := evaluate[string](b, `fetch("v1/jobs").then((r) => r.json()).then(({ jobs }) =>
		Promise.all(jobs.map((j) => fetch("v1/jobs/" + j.id).then((r) => r.json())))).then((all) => all.map((j) => j.order).join())`)
	if strings.Count(orders, "compression=jpeg") != 1 {
		t.Errorf("the jobs have the orders %s", orders)
	}
}

// A result that its format cannot hold leaves the input in view, and one button cures it.
func TestPageStretches(t *testing.T) {
	t.Parallel()
	heights := filepath.Join(t.TempDir(), "heights.npy")
	content := fmt.Appendf(nil, "\x93NUMPY\x01\x00\x76\x00%-117s\n", "{'descr': '<f4', 'fortran_order': False, 'shape': (32, 32), }")
	for i := range 32 * 32 {
		content = binary.LittleEndian.AppendUint32(content, math.Float32bits(float32(500+i*i)/1000))
	}
	if err := os.WriteFile(heights, content, 0o600); err != nil {
		t.Fatal(err)
	}
	b := browse(t, harness.Serve(t, t.TempDir(), "-n", "1").URL, 1280, 800)
	b.await(`document.querySelector("#welcome")?.offsetParent`)
	evaluate[bool](b, `Object.assign(document.querySelector("#encoding select"), {value: "jpg"}).dispatchEvent(new Event("change"))`)
	b.do(chromedp.SetUploadFiles(imageInput, []string{heights}, chromedp.NodeReady))
	const refused = `document.querySelector(".state.error button") &&
		document.querySelector("img[alt=Before][src]")?.width > 0 && !document.querySelector("img[alt=After][src]")`
	b.await(refused)
	b.press("Display")
	b.await(`document.querySelector(".channels li")`)
	b.press("Stretch to 8 bits")
	b.awaitCommand("--scale=auto ")

	b.press("Edges")
	b.press("Slope of terrain") // it makes floats again
	b.await(refused)
	b.press("Stretch to 8 bits")
	b.awaitCommand("slope autocontrast:cutoff=0.5 cast:to=100%")
	b.press("Convert 1 image")
	b.await(`document.querySelector(".items .done")`)
}
