package main

import (
	"testing"

	"github.com/chromedp/chromedp"
)

// TestPageAvoidsSurprises checks that the size of a blur follows its strength, and that darkening clips.
func TestPageAvoidsSurprises(t *testing.T) {
	t.Parallel()
	b := browse(t, serves(t, t.TempDir(), "-n", "1").url, 1280, 800)
	b.await(`document.querySelector("#welcome")?.offsetParent`)
	b.do(chromedp.SetUploadFiles(imageInput, testImages(t, "camera.png"), chromedp.NodeReady))
	b.await(previewed)
	b.press("Filters")
	b.press("Brightness and contrast")
	b.press("Blur")
	b.await(`document.querySelectorAll("#steps h3").length === 2`)
	evaluate[bool](b, `Object.assign(document.querySelectorAll("#steps li:nth-child(2) input[type=range]")[1], {value: 20}).dispatchEvent(new Event("input"))`)
	if size := evaluate[int](b, field, 0); size != 0 {
		t.Errorf("the field shows size %d", size)
	}
	b.await(`performance.getEntriesByType("resource").some((r) => /negative=clip.*blur:size=0,sigma=20/.test(decodeURIComponent(r.name)))`)
}
