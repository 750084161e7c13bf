package ranks_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
	"halorun/ranks"
)

// The labels of all kinds of masks are those of SciPy and scikit-image, on any ranks.
func TestComponentsEqualSciPy(t *testing.T) {
	testsample.Peer(t, "python:skimage", "python:tifffile")
	testsample.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	script := exec.Command("/usr/bin/python3", "testdata/masks.py", dir) // Debian's, which has the modules
	script.Stderr = os.Stderr
	list, err := script.Output()
	if err != nil {
		t.Fatal(err)
	}
	for i, line := range strings.Split(strings.TrimSpace(string(list)), "\n") {
		fields := strings.Fields(line)
		in, want := filepath.Join(dir, fields[0]), content(t, filepath.Join(dir, fields[1]))
		s := setup{size: 1 + i%4, head: i % 2, threads: 1 + i/2%3, tileRows: []int{0, 1, 2, 7, 3}[i%5], private: i%7 < 3, tight: i%8 > 4, hosts: 1}
		got := run(t, ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: fields[2:], Format: "npy"}}, s)
		if !bytes.HasSuffix(got, want) || !bytes.Contains(got[:len(got)-len(want)], []byte("'<u4'")) {
			t.Errorf("%s, %+v: other labels", line, s)
		}
	}
}

// Labels keep nothing that describes the values of the input, and only formats that hold them are accepted.
func TestOutputOfComponents(t *testing.T) {
	in := raster.Info{Image: metadata.Image{Width: 900, Height: 900, Channels: 1, Nodata: "7", Palette: make(metadata.Palette, 256), Meta: metadata.Metadata{ICC: profileWith("GRAYXYZ ", "grey", "kTRC")}.WithNoData("7")}}
	describe := func(format string, ops ...string) (*recipe.Image, error) {
		return ranks.Job{Recipe: recipe.Recipe{Ops: ops, Format: format}}.Describe(in, raster.Reading{})
	}
	p, err := describe("cog", "components", "cast:type=uint16")
	if err != nil {
		t.Fatal(err)
	}
	if o := p.Output; o.Filter != pyramid.Nearest || o.Nodata != "" || o.Palette != nil || o.Meta.ICC != nil || len(o.Meta.Geo) > 1 || !o.Meta.MarksLabels() || len(p.Input.Notices) > 0 {
		t.Errorf("%+v; notices %q", o, p.Input.Notices)
	}
	for _, format := range []string{"png", "jpeg", "pgm", "dzi"} {
		if _, err := describe(format, "components", "flip"); err == nil || !strings.Contains(err.Error(), "show=colours") {
			t.Errorf("%s: %v", format, err)
		}
		if p, err := describe(format, "components:show=colours"); err != nil || p.Output.Type != dtype.Uint8 {
			t.Errorf("%s with colours: %v", format, err)
		}
	}
}
