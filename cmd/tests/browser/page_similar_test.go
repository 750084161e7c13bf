package browser

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"halorun/ranks/find/index/indextest"
)

// indexForPage returns an index of some images in testdata.
func indexForPage(t testing.TB) string {
	t.Helper()
	dir, path := t.TempDir(), filepath.Join(t.TempDir(), "index")
	for _, image := range testImages(t, "rocket.jpg", "coffee.png", "camera.png") {
		b, err := os.ReadFile(image)
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, filepath.Base(image)), b, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	indextest.Write(t, dir, path)
	return path
}

// findsCopy uses the keyboard to search for the shown image, which is in indexForPage.
func (b *browser) findsCopy(name string) {
	b.t.Helper()
	b.tabTo("Find similar")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.await(`[...document.querySelectorAll("#matches img")].filter(e => e.naturalWidth).length === 3`)
	b.accessible("similar")
	b.tabTo(name)
	b.await(`document.activeElement.querySelector(".copy") && document.querySelectorAll("#matches .copy").length === 1`)
	if evaluate[bool](b, `[...document.querySelectorAll("html, #similar")].some(e => e.scrollWidth > e.clientWidth)`) {
		b.t.Error("the similar pictures are wider than the screen")
	}
	b.do(chromedp.KeyEvent(kb.Escape))
	b.await(`document.activeElement.id === "find"`)
}

// findsNothing searches for the shown image, which is like none in indexForPage, and for a bad one.
func (b *browser) findsNothing(bad string) {
	b.t.Helper()
	b.press("Find similar")
	b.press("Show the nearest")
	b.await(`document.querySelectorAll("#matches li").length === 3`)
	b.press("Close")
	b.press(bad)
	b.press("Find similar")
	b.await(`document.querySelector("#similar .error") && !document.querySelector("#matches li")`)
	b.press("Close")
}
