package browser

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"halorun/cmd/tests/harness"
)

const imageInput = "#welcome-choices input[type=file]"

// previewed is true when the page shows an exact preview and waits for nothing.
const previewed = `document.querySelector(".state")?.textContent.startsWith("Exactly") && !document.querySelector(".pane[aria-busy=true]")`

// field is the value of a field of the second step.
const field = `parseInt(document.querySelectorAll("#steps li:nth-child(2) :is(input.level, input[type=number])")[%d].value)`

const finished = `document.querySelector(".job .items .done") && document.querySelector(".job progress")?.hidden`

// testImages returns the full paths of images in testdata, as the browser needs them.
func testImages(t testing.TB, names ...string) []string {
	t.Helper()
	for i, name := range names {
		var err error
		if names[i], err = filepath.Abs("../../../testdata/" + name); err != nil {
			t.Fatal(err)
		}
	}
	return names
}

// TestPage does what a person does in the web page: log in, upload, preview, convert and download. A
// rank is lost on the way, and the server starts again.
func TestPage(t *testing.T) {
	t.Parallel()
	token := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(token, []byte("anna correct-horse-battery\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	s := harness.Serve(t, dir, "--token-file", token, "-n", "2")
	images := testImages(t, "rocket.jpg", "coffee.png", "camera.png")

	b := browse(t, s.URL, 1280, 800)
	b.await(`document.activeElement.id === "token"`)
	b.accessible("login")
	b.do(chromedp.SendKeys("#token", "correct-horse-battery\r"))
	b.await(`document.querySelector("#welcome")?.offsetParent`)
	b.accessible("start")
	b.do(chromedp.SetUploadFiles(imageInput, images, chromedp.NodeReady))
	b.await(`document.querySelectorAll("#uploads img").length === 3`)
	b.await(previewed)
	b.press("Filters")
	b.press("Edge detection")
	b.await(`document.querySelectorAll("#steps li input[type=range]").length === 2`)
	b.await(previewed)
	b.awaitCommand("halorun convert rocket.jpg result.png edges") // a mask
	b.save("page")
	b.accessible("preview")
	b.await(`document.querySelector("#find").hidden`) // without an index
	b.press("Crop")
	b.press("Done")
	b.press("Zoom in")
	b.press("Zoom in")
	b.await(previewed)
	b.press("crop to what you see")
	b.await(fmt.Sprintf(field, 2) + " > 0")
	b.await(previewed)
	if x, width := evaluate[int](b, field, 0), evaluate[int](b, field, 2); x < 2 || width < 15 || width > 94 {
		t.Errorf("the part of the picture begins at %d %% and is %d %% wide", x, width)
	}
	b.press("Remove: Crop")
	b.press("Save these steps")
	b.do(chromedp.SendKeys("#saved input", "my edges\r"))
	b.await(`document.querySelector("#saved li")`)
	b.press("Remove: Edge detection")
	b.press("my edges")
	b.await(`document.querySelectorAll("#steps h3").length === 1`)

	if err := syscall.Kill(harness.ChildrenOf(s.Cmd.Process.Pid)[0], syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	b.press("Select coffee.png")
	b.press("Convert 2 images")
	b.await(finished)
	b.accessible("results")
	b.press("System")
	b.await(`document.querySelectorAll("#status table").length > 1`)
	b.accessible("system")

	// The page notices what another tab deletes.
	evaluate[bool](b, `fetch("v1/uploads").then(r => r.json()).then(({uploads: [u]}) =>
		fetch("v1/uploads/" + u.id, {method: "DELETE", headers: {"Tus-Resumable": "1.0.0"}})).then(r => dispatchEvent(new Event("focus")))`)
	b.await(`document.querySelectorAll("#uploads li").length === 2`)

	// Images, steps and results are still there after a restart.
	said := s.End()
	s = harness.Serve(t, dir, "--token-file", token, "-n", "2")
	b.do(chromedp.Navigate(s.URL))
	b.await(previewed)
	if n := evaluate[int](b, `document.querySelectorAll("#steps h3").length`); n != 1 {
		t.Errorf("%d steps after the restart; %s", n, said)
	}
	b.press("Results")
	b.press("Download rocket")
	b.downloads(images[0], "rocket.png", "edges")
}

// TestPageWithKeyboard finds and converts an image on a phone's screen with the keyboard alone.
func TestPageWithKeyboard(t *testing.T) {
	t.Parallel()
	s := harness.Serve(t, t.TempDir(), "--index", indexForPage(t))
	b := browse(t, s.URL, 390, 844)
	b.await(`document.querySelector("#welcome")?.offsetParent`)
	images := testImages(t, "camera.png")
	b.do(chromedp.SetUploadFiles(imageInput, images, chromedp.NodeReady)) // the system's own dialog is not part of the page
	b.await(previewed)
	b.accessible("phone")
	if wide := evaluate[int](b, "document.documentElement.scrollWidth"); wide > 390 {
		t.Errorf("the page is %d pixels wide on a screen of 390", wide)
	}
	b.findsCopy("camera.png")
	b.tabTo("Filters")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.tabTo("Invert colours")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.await(`document.querySelector("#steps h3")`)
	b.await(previewed)
	evaluate[any](b, "void scrollTo(0, 0)")
	b.save("phone")
	b.do(chromedp.KeyEvent(kb.Tab + kb.Tab + kb.Enter)) // past the step's Remove
	b.await(`document.activeElement.innerText === "Convert 1 image"`)
	b.do(chromedp.KeyEvent(kb.Enter))
	b.await(finished)
	b.tabTo("Download camera.png")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.downloads(images[0], "camera.png", "invert")
}

// TestPageCommands compares results with those of the commands that the page shows, for a name and a
// logo that are hard to quote. A file that is not an image is left out.
func TestPageCommands(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const logo, bad = `my "logo"'s $x.png`, "text.jpg"
	write := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	var b bytes.Buffer
	if err := png.Encode(&b, noise(200, 200)); err != nil {
		t.Fatal(err)
	}
	images := []string{write(logo, b.Bytes()), write(bad, []byte("no picture"))}
	s := harness.Serve(t, t.TempDir(), "--index", indexForPage(t))
	p := browse(t, s.URL, 1280, 800)
	p.await(`document.querySelector("#welcome")?.offsetParent`)
	p.do(chromedp.SetUploadFiles(imageInput, images, chromedp.NodeReady))
	p.press("Logo or watermark")
	p.do(chromedp.SetUploadFiles("#steps input[type=file]", images[:1], chromedp.NodeReady))
	p.await(previewed)
	p.await(`document.querySelector("#uploads .error")?.textContent.startsWith("unsupported format")`)
	commands := evaluate[[]string](p, `[...document.querySelectorAll("#commands pre")].map(e => e.textContent)`)
	p.findsNothing(bad)
	p.press("Convert 1 image")
	p.await(finished)
	answer, err := http.Get(s.URL + evaluate[string](p, `document.querySelector(".items a").getAttribute("href")`))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	want, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	if m, err := png.DecodeConfig(bytes.NewReader(want)); err != nil || m.ColorModel != color.NRGBAModel {
		t.Errorf("the result has lost its transparent parts: %v, %v", m.ColorModel, err)
	}
	if len(commands) != 2 {
		t.Fatalf("commands: %q", commands)
	}
	for _, command := range commands {
		c := exec.Command("bash", "-c", `halorun() { "$HALORUN" "$@"; }; `+command)
		c.Dir, c.Env = dir, append(os.Environ(), "HALORUN="+harness.Program(t))
		out, err := c.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", command, err, out)
		}
		got, err := os.ReadFile(filepath.Join(dir, "result.png"))
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: %v; %d bytes, but the page has %d", command, err, len(got), len(want))
		}
	}
}

// The page continues an upload only with the same file, and uploads that wait survive an outage.
func TestPageResumes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := browse(t, harness.Serve(t, dir, "-n", "1").URL, 1280, 800)
	b.await(`document.querySelector("#welcome")?.offsetParent`)
	ids := evaluate[[]string](b, `(async () => {
		const { loadPictures, pictures, take } = await import("./page/pictures.js");
		const tus = { "Tus-Resumable": "1.0.0" }, online = fetch, ids = [];
		for (const name of ["same.pgm", "other.pgm"]) {
			const answer = await fetch("v1/uploads", { method: "POST", body: "P5 4 1 255 ab", headers: { ...tus, "Upload-Length": 15,
				"Upload-Metadata": "filename " + btoa(name), "Content-Type": "application/offset+octet-stream" } });
			ids.push(answer.headers.get("Location").split("/").pop());
		}
		await loadPictures();
		const until = async (test) => { while (!test()) await new Promise((wake) => setTimeout(wake, 10)); };
		window.fetch = () => Promise.reject(new TypeError("offline"));
		take(Object.entries({ same: "abcd", other: "axyz", third: "3333", fourth: "4444" }).map(([name, row]) => new File(["P5 4 1 255 " + row], name + ".pgm")));
		await until(() => pictures.slice(0, 3).every((p) => p.paused || p.error));
		window.fetch = online;
		dispatchEvent(new Event("online"));
		await until(() => pictures.every((p) => !p.file));
		return [...ids, ...pictures.map((p) => p.id ?? "none")];
	})()`)
	for i, want := range []string{"abcd", "ab", "abcd", "axyz", "3333", "4444"} {
		if got, err := os.ReadFile(filepath.Join(dir, "uploads", ids[i])); string(got) != "P5 4 1 255 "+want {
			t.Errorf("upload %d: %q, %v; want the row %q", i, got, err, want)
		}
	}
}

// noise returns an image with transparent parts that cannot be compressed.
func noise(width, height int) image.Image {
	m := image.NewNRGBA(image.Rect(0, 0, width, height))
	rand.NewChaCha8([32]byte{}).Read(m.Pix)
	return m
}

// tabTo presses Tab until an element with the given text or label has the focus.
func (b *browser) tabTo(text string) {
	b.t.Helper()
	var passed []string
	for range 200 {
		b.do(chromedp.KeyEvent(kb.Tab))
		at := evaluate[string](b, `(document.activeElement.ariaLabel ?? document.activeElement.innerText ?? "").trim()`)
		if strings.HasPrefix(at, text) {
			return
		}
		passed = append(passed, at)
	}
	b.t.Fatalf("Tab does not reach %q, only %q", text, passed)
}

// downloads waits for the download of an image's result, and compares it with that of 'halorun convert'.
func (b *browser) downloads(image, name string, ops ...string) {
	b.t.Helper()
	same := filepath.Join(b.t.TempDir(), name)
	if out, err := exec.Command(harness.Program(b.t), append([]string{"convert", image, same}, ops...)...).CombinedOutput(); err != nil {
		b.t.Fatalf("%v: %s", err, out)
	}
	want, err := os.ReadFile(same)
	if err != nil {
		b.t.Fatal(err)
	}
	if got := b.downloadedFile(name); !bytes.Equal(got, want) {
		b.t.Errorf("the result has %d bytes, that of 'halorun convert' %d", len(got), len(want))
	}
}

// downloadedFile waits for a download and returns its content. The file gets its name only when it is complete.
func (b *browser) downloadedFile(name string) (content []byte) {
	b.t.Helper()
	harness.Eventually(b.t, name+" is downloaded", func() bool {
		var err error
		content, err = os.ReadFile(filepath.Join(b.folder, name))
		return err == nil && len(content) > 0 // the browser may reserve the name with an empty file
	})
	return content
}
