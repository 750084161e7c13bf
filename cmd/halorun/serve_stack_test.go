package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
)

func TestServedStackEqualsRun(t *testing.T) {
	t.Parallel()
	e := &earlier{T: t, dir: t.TempDir()}
	e.state = filepath.Join(e.dir, "state")
	data := t.TempDir()
	s := harness.Serve(t, data)
	for _, c := range []struct{ axis, settings, op string }{
		{"Z", "page=all", "resize:width=50%"},
		{"Z", "page=all&scale=auto", "invert"},
		{"Z", "page=all&project=mean", "invert"},
		{"C", "project=max", "invert"},
	} {
		in := harness.StackOf(`<OME><Image><Pixels Size` + c.axis + `="2" PhysicalSizeX="0.5" PhysicalSizeY="0.5"/></Image></OME>`)
		if err := os.WriteFile(filepath.Join(e.dir, "in.tif"), in, 0o666); err != nil {
			t.Fatal(err)
		}
		flags := strings.Fields("run -n 1 --" + strings.ReplaceAll(c.settings, "&", " --"))
		if status, _, _, stderr := e.run(append(flags, "in.tif", "out.tif", c.op)...); status != 0 {
			t.Fatal(stderr)
		}
		want, _ := os.ReadFile(filepath.Join(e.dir, "out.tif"))
		if got := s.Must("POST", "/v1/convert?"+c.settings+"&op="+strings.ReplaceAll(c.op, "%", "%25"), in); !bytes.Equal(got, want) {
			t.Errorf("%v: other bytes than those of run", c)
		}
	}
}
