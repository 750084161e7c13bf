package main

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// TestView looks at a picture on a phone's screen, with the keyboard.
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
	c := halorun(t, "view", file, "--geometry", fmt.Sprintf("%dx%dx3", width, height), "--bands", "3,2,1")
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
		t.Fatalf("the address is %q", url)
	}
	b := browse(t, strings.TrimSpace(url), 390, 844)
	middle := func(red, green, blue byte) {
		t.Helper()
		b.await(fmt.Sprintf(`(c => c?.getContext("2d").getImageData(c.width / 2, Math.round(c.height / 2), 1, 1).data.join())(
			document.querySelector(".pane[aria-busy=false] canvas")) === "%d,%d,%d,255"`, red, green, blue))
	}
	b.await(`document.querySelector(".pane[aria-busy=false]")`)
	if got := evaluate[string](b, `document.querySelector("h1").textContent + document.documentElement.scrollWidth`); got != name+"390" {
		t.Errorf("the title and the width of the page are %q", got)
	}
	b.accessible("view")
	b.do(chromedp.KeyEvent("1" + kb.ArrowLeft))
	middle(99, height/2%256, (width/2-50)%256)
	b.do(chromedp.SendKeys("#mode", "O"))
	middle(99, 99, 99)
	evaluate[any](b, `document.querySelector("#white").select()`)
	b.do(chromedp.KeyEvent("99"))
	middle(255, 255, 255)
	if err := c.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := c.Wait(); err != nil {
		t.Errorf("after SIGINT: %v", err)
	}
}

func TestViewRefuses(t *testing.T) {
	t.Parallel()
	const picture = " ../../testdata/camera.png"
	for line, want := range map[string]int{
		"": exitUsage, "missing.tif": exitInput, "main.go": exitInput, "testdata": exitInput, "--page 2" + picture: exitInput,
		"--bands 1,1" + picture: exitUsage, "--page all" + picture: exitUsage, "--listen 0.0.0.0:0" + picture: exitUsage,
	} {
		c := halorun(t, strings.Fields("view "+line)...)
		out, _ := c.Output()
		if said := c.Stderr.(*bytes.Buffer).String(); c.ProcessState.ExitCode() != want || len(out) > 0 || strings.Count(said, "\n") != 1 {
			t.Errorf("view %s: %v, want %d; %q and %q", line, c.ProcessState, want, out, said)
		}
	}
}
