package cluster

import (
	"bytes"
	"slices"
	"testing"

	"halorun/cmd/tests/harness"
)

// Hosts that lack a partner, or have another file of its name, change no byte, and the head decodes nothing for them.
func TestClusterPartners(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	l.Run("h1", "mkdir", l.Shared("many"), "/tmp/own")
	for path, bands := range map[string]string{l.Shared("many/a.tif"): "1", "/tmp/own/a.tif": "2", "/tmp/flat.tif": "3", "/tmp/flat.zarr": "3"} {
		l.Write(l.Shared("in.ppm"), harness.Image(120, 160, 3), 0o644)
		l.Must("h1", "run", "--block", "16", "--bands", bands, l.Shared("in.ppm"), path)
	}
	l.Run("h3", "cp", l.Shared("many/a.tif"), "/tmp/flat.tif")
	run := func(flat string, args ...string) []byte {
		args = slices.Concat([]string{"run", "--report", l.Shared("r.json"), "--with", "own=/tmp/own/{name}", "--with", "flat=" + flat}, args)
		l.Must("h1", append(args, "calc:expr=b1-own+2*flat", "blur:size=3")...)
		defer l.Remove("h1", "/tmp/a.tif")
		return l.Read("h1", "/tmp/a.tif")
	}
	want := run("/tmp/flat.tif", l.Shared("many/a.tif"), "/tmp/a.tif")
	for _, args := range [][]string{
		{"/tmp/flat.tif", l.Shared("many/a.tif"), "/tmp/a.tif"},
		{"/tmp/flat.tif", l.Shared("many"), "/tmp"}, {"/tmp/flat.zarr", l.Shared("many"), "/tmp"},
		{"/tmp/flat.zarr", l.Shared("many"), "/tmp", "--split-pixels", "100"},
	} {
		if !bytes.Equal(run(args[0], append(args[1:], "--host", "h2,h3")...), want) {
			t.Errorf("%v: the bytes differ from those of one host", args)
		}
		if head := l.Report().Head; head != nil && head.DecodedPixels > 0 {
			t.Errorf("%v: the head has decoded %d pixels", args, head.DecodedPixels)
		}
	}
}
