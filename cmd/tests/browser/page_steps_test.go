package browser

import (
	"testing"

	"github.com/chromedp/chromedp"

	"halorun/cmd/tests/harness"
)

// TestPageAvoidsSurprises checks that controls start at the defaults of convert, which only requests spell out.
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
	b.await(`performance.getEntriesByType("resource").some((r) => /alpha=1,beta=0,negative=clip.*blur:size=0,sigma=20/.test(decodeURIComponent(r.name)))`)
	b.press("Change size")
	b.awaitCommand("halorun convert camera.png result.png brightness-contrast blur:sigma=20 resize:width=800")
	const enter = `Object.assign(document.querySelector(%q), {value: %q}).dispatchEvent(new Event("input"))`
	evaluate[bool](b, enter, "#steps li:nth-child(2) input[type=number]", "31") // the defaults of run
	evaluate[bool](b, enter, "#encoding input[type=range]", "95")
	b.awaitCommand("convert --quality=95 camera.png result.png brightness-contrast blur:size=31,sigma=20 ")
	evaluate[bool](b, enter, "#encoding input[type=number]", "")
	b.awaitCommand("convert camera.png ")
}
