package cluster

import (
	"bufio"
	"bytes"
	"strings"
	"syscall"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// A server whose ranks are on other hosts gives the same bytes as 'halorun run', also after a host
// was lost.
func TestClusterServe(t *testing.T) {
	testsample.Need(t, "curl")
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	in, want := l.Path("h1", "/root/in.ppm"), l.Path("h1", "/root/want.png")
	l.Write(in, harness.Image(301, 200, 3), 0o666)
	l.Must("h1", "run", "/root/in.ppm", "/root/want.png", "blur:size=5", "edges")

	server := l.Command("h1", l.Exe, "serve", "--host", "h2,h3", "--listen", ":8080", "--data-dir", "/root/data", "--min-free", "0", "--heartbeat-timeout", "1s")
	messages, err := server.StderrPipe()
	if err == nil {
		err = server.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Signal(syscall.SIGTERM)
		_ = server.Wait()
	})
	lines := bufio.NewReader(messages)
	if first, err := lines.ReadString('\n'); !strings.Contains(first, "http://127.0.0.1:8080") {
		t.Fatalf("%q, %v", first, err)
	}
	go func() { _, _ = lines.WriteTo(t.Output()) }()

	convert := func() []byte {
		t.Helper()
		curl := l.Command("h1", "curl", "-sS", "--max-time", "40", "--data-binary", "@/root/in.ppm", "http://127.0.0.1:8080/v1/convert?op=blur:size=5&op=edges&format=png")
		b, err := curl.Output()
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	expected := l.Read("h1", "/root/want.png")
	for i := range 4 {
		if got := convert(); !bytes.Equal(got, expected) {
			t.Fatalf("picture %d: another file than %s: %.200q", i, want, got)
		}
		if i == 1 {
			l.PowerOff("h2")
		}
	}
}
