package browser

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/gif"
	"testing"

	"github.com/chromedp/chromedp"

	"halorun/cmd/tests/harness"
)

// TestPageAvoidsSurprises checks that controls start neutral, and that requests have the operations of the command.
func TestPageAvoidsSurprises(t *testing.T) {
	t.Parallel()
	b := browse(t, harness.Serve(t, t.TempDir(), "-n", "1").URL, 1280, 800)
	b.await(`document.querySelector("#welcome")?.offsetParent`)
	b.do(chromedp.SetUploadFiles(imageInput, testImages(t, "camera.png"), chromedp.NodeReady))
	b.await(previewed)
	b.press("Filters")
	b.press("Light and colour")
	b.press("Brightness and contrast")
	b.press("Blur")
	b.await(`document.querySelectorAll("#steps h3").length === 2`)
	evaluate[bool](b, `Object.assign(document.querySelectorAll("#steps li:nth-child(2) input[type=range]")[1], {value: 20}).dispatchEvent(new Event("input"))`)
	if size := evaluate[int](b, field, 0); size != 0 {
		t.Errorf("the field shows size %d", size)
	}
	b.press("Change size")
	const neutral = "brightness-contrast:alpha=1,beta=0"
	b.awaitCommand("halorun convert camera.png result.png " + neutral + " blur:sigma=20 resize:width=800")
	b.awaitRequest(neutral + " blur:sigma=20 resize:width=800")
	const enter = `Object.assign(document.querySelector(%q), {value: %q}).dispatchEvent(new Event("input"))`
	evaluate[bool](b, enter, "#steps li:nth-child(2) input[type=number]", "31") // the default without sigma
	evaluate[bool](b, enter, "#encoding input[type=range]", "95")
	b.awaitCommand("convert --quality=95 camera.png result.png " + neutral + " blur:size=31,sigma=20 ")
	b.awaitRequest(neutral + " blur:size=31,sigma=20 resize:width=800")
	evaluate[bool](b, enter, "#encoding input[type=number]", "")
	b.awaitCommand("convert camera.png ")

	// With only one of its numbers, brightness-contrast would have a neutral other one.
	evaluate[bool](b, enter, "#steps li:nth-child(1) input[type=range]", "1.5")
	b.awaitCommand("result.png brightness-contrast:alpha=1.5,beta=0 blur")
	b.awaitRequest("brightness-contrast:alpha=1.5,beta=0 blur:size=31,sigma=20 resize:width=800")
}

// awaitRequest waits until the page has sent a request with exactly these operations.
func (b *browser) awaitRequest(ops string) {
	b.t.Helper()
	b.await(fmt.Sprintf(`performance.getEntriesByType("resource").some((r) => new URL(r.name).searchParams.getAll("op").join(" ") === %q)`, ops))
}

func TestPageKeepsAllFrames(t *testing.T) {
	t.Parallel()
	var animation gif.GIF
	for _, grey := range []uint8{10, 100, 200} {
		animation.Image = append(animation.Image, image.NewPaletted(image.Rect(0, 0, 64, 48), color.Palette{color.Gray{Y: grey}}))
		animation.Delay = append(animation.Delay, 10)
	}
	f, in := harness.NewFolder(t, 0), new(bytes.Buffer)
	f.Check(gif.EncodeAll(in, &animation))
	f.Write("a.gif", in.Bytes())

	b := browse(t, harness.Serve(t, t.TempDir(), "-n", "1").URL, 1280, 800)
	b.await(`document.querySelector("#welcome")?.offsetParent`)
	b.do(chromedp.SetUploadFiles(imageInput, []string{f.Path("a.gif")}, chromedp.NodeReady))
	b.press("Filters")
	b.press("Invert colours")
	b.awaitCommand("halorun convert a.gif result.gif invert")
	b.press("Convert 1 image")
	b.await(finished)
	b.press("Download a.gif")
	b.downloads(f.Path("a.gif"), "a.gif", "invert")

	result, err := gif.DecodeAll(bytes.NewReader(b.downloadedFile("a.gif")))
	f.Check(err)
	if len(result.Image) != len(animation.Image) {
		t.Errorf("%d of %d frames", len(result.Image), len(animation.Image))
	}
}
