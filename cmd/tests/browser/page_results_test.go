package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"halorun/cmd/tests/harness"
)

// awaitOnScreen waits until the middle of an element is visible without scrolling.
func (b *browser) awaitOnScreen(selector string) {
	b.t.Helper()
	b.await(fmt.Sprintf(`[document.querySelector(%q)].some((e) => {
		const r = e.getBoundingClientRect();
		return e.contains(document.elementFromPoint(r.x + r.width / 2, r.y + r.height / 2));
	})`, selector))
}

// tripFolder returns a folder with a photograph that holds a position, and heights of 16 bits.
func tripFolder(t *testing.T) string {
	t.Helper()
	photo, err := os.ReadFile("../../../testdata/rocket.jpg")
	if err != nil {
		t.Fatal(err)
	}
	exif := "Exif\x00\x00II*\x00\x08\x00\x00\x00" +
		"\x01\x00\x25\x88\x04\x00\x01\x00\x00\x00\x1a\x00\x00\x00\x00\x00\x00\x00" + // points to the GPS directory
		"\x01\x00\x02\x00\x05\x00\x03\x00\x00\x00\x2c\x00\x00\x00\x00\x00\x00\x00" + // the latitude
		strings.Repeat("\x30\x00\x00\x00\x01\x00\x00\x00", 3)
	const profile = "\xff\xe2\x00\x11ICC_PROFILE\x00\x02\x05x" // only part 2 of 5, which gives a notice
	dir := filepath.Join(t.TempDir(), "trip")
	for name, content := range map[string]string{
		"day/home.jpg": fmt.Sprintf("\xff\xd8\xff\xe1\x00%c%s%s%s", len(exif)+2, exif, profile, photo[2:]),
		"heights.npy":  fmt.Sprintf("\x93NUMPY\x01\x00\x76\x00%-117s\n12345678", "{'descr': '<i2', 'fortran_order': False, 'shape': (2, 2), }"),
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// The page says what happens to an image, and has the controls that it recommends.
func TestPageTells(t *testing.T) {
	t.Parallel()
	b := browse(t, harness.Serve(t, t.TempDir(), "-n", "1").URL, 1366, 650) // a window on a screen of 1366×768
	b.await(`document.querySelector("#welcome")?.offsetParent`)
	b.do(chromedp.SetUploadFiles(imageInput+"[webkitdirectory]", []string{tripFolder(t)}, chromedp.NodeReady))
	b.await(`document.querySelectorAll("#uploads img").length === 2`)
	b.press("heights.npy")
	b.await(`document.querySelector("#viewer").textContent.includes("Stretched for the screen")`)
	b.do(chromedp.Click("#reading summary"))
	b.awaitOnScreen("[name=scale]")
	b.do(chromedp.SendKeys("[name=scale]", "0, 20000\r"))
	b.await(previewed + ` && document.querySelector("#commands pre").textContent.includes("--scale=0,20000")`)

	b.press("home.jpg")
	b.await(`document.querySelector("#viewer .notes button") && document.querySelector("#viewer .notes").textContent.includes("ICC")`)
	b.awaitOnScreen("#encoding select")
	b.awaitOnScreen("#encoding input")
	b.do(chromedp.EmulateViewport(375, 600))
	for _, control := range []string{"#size input", "#encoding select", "#encoding input", "#convert button"} {
		b.awaitOnScreen(control)
	}
	b.do(chromedp.EmulateViewport(1366, 768))
	const expected = `document.querySelector("#expected").textContent`
	usual := evaluate[string](b, expected)
	b.do(chromedp.SetValue("#encoding input", "5"))
	b.await(fmt.Sprintf("%s && %s !== %q", previewed, expected, usual))

	b.press("Convert 2 images")
	const both = `document.querySelectorAll(".items .done").length === 2`
	b.await(both + ` && document.querySelector(".items .notes")`)
	b.press("Remove the position")
	b.await(both + ` && !document.querySelector("#jobs").innerText.includes("GPS")`)
	b.await(`document.querySelector(".job + .job .items .notes")?.textContent.includes("ICC")`)

	b.wordsSuitPage()
	b.showsLatestJobs()
	b.repeatsLatePreview()
}

// repeatsLatePreview asks twice for a preview that is not ready, as the viewer does if its size changes.
func (b *browser) repeatsLatePreview() {
	b.t.Helper()
	if n := evaluate[int](b, `import("./page/pane.js").then(async ({ Pane }) => {
		const plain = fetch;
		let n = 0;
		window.fetch = async (path, options) => path === "late" ? new Response("", { status: ++n === 1 ? 503 : 404 }) : plain(path, options);
		const pane = new Pane("", () => {}, () => {});
		pane.next = "late";
		const loading = pane.load();
		pane.ask("late");
		await loading;
		return n;
	})`); n != 2 {
		b.t.Errorf("%d requests for a preview that was not ready, want 2", n)
	}
}

func (b *browser) wordsSuitPage() {
	b.t.Helper()
	for message, want := range map[string]string{
		"a: b; c with parameter page=N, or d with parameter page=all": "b; c with “Page”",
		"b needs parameter scale=0,4095; parameter strict refuses it": "b needs “Scale” 0,4095",
		"b; raise --memory, or c; see /v1/ops; use gdal_translate":    "b; c",
		"b; write TIFF, COG, PFM or .npy, or c":                       "b; choose TIFF as “Format”, or c",
		"b (c; convert it with 'd'); e":                               "b (c); e",
		"parameter input-level=auto is faster":                        "",
	} {
		if got := evaluate[string](b, `import("./page/words.js").then((w) => w.noticesText([%q], "a").join())`, message); got != want {
			b.t.Errorf("%q becomes %q, want %q", message, got, want)
		}
	}
	if shown := evaluate[string](b, `import("./page/job.js").then(({ Job }) => {
		const job = new Job({ created: 0, done: 0, failed: 1, waiting: 0 });
		job.take({ finished: true, pictures: [{ number: 0, name: "a", state: "failed", error: "cancelled" }] });
		return job.element.outerHTML;
	})`); strings.Contains(shown, "failed") || !strings.Contains(shown, "cancelled") {
		b.t.Errorf("a cancelled job is shown as %s", shown)
	}
}

// showsLatestJobs adds 20 jobs to the 2 that exist, and counts the requests that open the results.
func (b *browser) showsLatestJobs() {
	b.t.Helper()
	if n := evaluate[int](b, `(async () => {
		for (let i = 0; i < 20; i++) await fetch("v1/jobs", { method: "POST", body: "no picture" });
		const plain = fetch;
		let n = 0;
		window.fetch = (path, options) => (n += path.startsWith("v1/jobs"), plain(path, options));
		await (await import("./page/results.js")).loadResults();
		return n;
	})()`); n > 21 {
		b.t.Errorf("%d requests", n)
	}
	b.press("Show older")
	b.await(`document.querySelectorAll(".items li").length === 22 && document.querySelector(".batch:last-child .done") && document.querySelector("#older").hidden`)
}
