package agent

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestProgramNeedsToken(t *testing.T) {
	const path = "share.go"
	answer := func(request string) *bytes.Buffer {
		var b bytes.Buffer
		_ = sendProgram(struct {
			io.Reader
			io.Writer
		}{strings.NewReader(request), &b}, "token", path, func() {})
		return &b
	}
	for _, request := range []string{"", "\n", "token\n", "other cat\n", strings.Repeat("token", 1000) + " cat\n"} {
		if answer(request).Len() > 0 {
			t.Errorf("%.20q is answered", request)
		}
	}
	want, _ := os.ReadFile(path)
	for tool, args := range map[string][]string{"cat": nil, "gzip": {"-dcq"}} {
		unpack := exec.Command(tool, args...)
		unpack.Stdin = answer("token " + tool + "\n")
		if got, err := unpack.Output(); err != nil || len(got) == 0 || !bytes.Equal(got, want) {
			t.Errorf("%s: %d bytes, %v", tool, len(got), err)
		}
	}
}
