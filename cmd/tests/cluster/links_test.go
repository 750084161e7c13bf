package cluster

import (
	"bytes"
	"testing"

	"halorun/cmd/tests/harness"
)

// Hosts that see the head's root file, but other or no files behind it, change no byte.
func TestClusterLinks(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	in := harness.Image(120, 160, 3)
	l.Write(l.Shared("in.ppm"), in, 0o644)
	l.Must("h1", "run", l.Shared("in.ppm"), l.Shared("want.ppm"), "blur:size=3")
	want := l.Read("h1", l.Shared("want.ppm"))

	l.Run("h1", "mkdir", l.Shared("many"))
	zarr, vrt := l.Shared("many/a.zarr"), l.Shared("a.vrt")
	l.Must("h1", "run", "--block", "16", "--format", "ome-zarr-0.4", l.Shared("in.ppm"), zarr)
	// The first chunks are private: h2 lacks them, and h3 has older ones.
	l.Run("h1", "sh", "-c", `mv "$0"/0/0 /tmp/chunks && ln -s /tmp/chunks "$0"/0/0`, zarr)
	l.Run("h3", "cp", "-a", zarr+"/0/1", "/tmp/chunks")
	text, sources := harness.Mosaic(in, 120, 160, "/tmp/")
	l.Write(vrt, text, 0o644)
	for name, b := range sources {
		l.Write(l.Path("h1", "/tmp/"+name), b, 0o644)
		l.Write(l.Path("h3", "/tmp/"+name), sources["0.ppm"], 0o644)
	}
	l.Write(l.Shared("list"), []byte(zarr+"\n"+vrt+"\n"), 0o644)
	for _, args := range [][]string{
		{zarr, "/tmp/a.ppm"}, {vrt, "/tmp/a.ppm"}, {"--stack", "t", "--project", "min", "@" + l.Shared("list"), "/tmp/a.ppm"},
		{"--format", "ppm", l.Shared("many"), "/tmp"}, {"--format", "ppm", "--split-pixels", "100", l.Shared("*.vrt"), "/tmp"},
	} {
		if e := l.Halorun("h1", append(append([]string{"run", "--report", l.Shared("r.json"), "--host", "h2,h3"}, args...), "blur:size=3")...); e.Status != 0 {
			t.Fatalf("%v: %+v", args, e)
		}
		if !bytes.Equal(l.Read("h1", "/tmp/a.ppm"), want) {
			t.Errorf("%v: the bytes differ from those of one file", args)
		}
		if head := l.Report().Head; head != nil && head.DecodedPixels > 0 {
			t.Errorf("%v: the head has decoded %d pixels", args, head.DecodedPixels)
		}
		l.Remove("h1", "/tmp/a.ppm")
	}
}
