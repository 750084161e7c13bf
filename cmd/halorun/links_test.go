package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// mosaic returns a VRT that has the rows of a PPM in four sources with the given prefix, and the sources by name.
func mosaic(ppm []byte, width, height int, prefix string) (vrt []byte, sources map[string][]byte) {
	rows, sources := height/4, make(map[string][]byte)
	vrt = fmt.Appendf(nil, `<VRTDataset rasterXSize="%d" rasterYSize="%d">`, width, height)
	for band, colour := range []string{"Red", "Green", "Blue"} {
		vrt = fmt.Appendf(vrt, `<VRTRasterBand dataType="Byte" band="%d"><ColorInterp>%s</ColorInterp>`, band+1, colour)
		for i := range 4 {
			name := fmt.Sprintf("%d.ppm", i)
			sources[name] = append(fmt.Appendf(nil, "P6\n%d %d\n255\n", width, rows), ppm[len(ppm)-(4-i)*rows*width*3:][:rows*width*3]...)
			vrt = fmt.Appendf(vrt, `<SimpleSource><SourceFilename relativeToVRT="1">%s</SourceFilename><SourceBand>%d</SourceBand>
				<SrcRect xOff="0" yOff="0" xSize="%d" ySize="%d"/><DstRect xOff="0" yOff="%d" xSize="%[3]d" ySize="%[4]d"/></SimpleSource>`, prefix+name, band+1, width, rows, i*rows)
		}
		vrt = append(vrt, "</VRTRasterBand>"...)
	}
	return append(vrt, "</VRTDataset>"...), sources
}

// Hosts that see the head's root file, but other or no files behind it, change no byte.
func TestClusterLinks(t *testing.T) {
	t.Parallel()
	l := newInstalledLab(t, 3)
	in := testImage(120, 160, 3)
	l.write(l.shared("in.ppm"), in, 0o644)
	l.must("h1", "run", l.shared("in.ppm"), l.shared("want.ppm"), "blur:size=3")
	want := l.read("h1", l.shared("want.ppm"))

	l.Run("h1", "mkdir", l.shared("many"))
	zarr, vrt := l.shared("many/a.zarr"), l.shared("a.vrt")
	l.must("h1", "run", "--block", "16", "--format", "ome-zarr-0.4", l.shared("in.ppm"), zarr)
	// The first chunks are private: h2 lacks them, and h3 has older ones.
	l.Run("h1", "sh", "-c", `mv "$0"/0/0 /tmp/chunks && ln -s /tmp/chunks "$0"/0/0`, zarr)
	l.Run("h3", "cp", "-a", zarr+"/0/1", "/tmp/chunks")
	text, sources := mosaic(in, 120, 160, "/tmp/")
	l.write(vrt, text, 0o644)
	for name, b := range sources {
		l.write(l.Path("h1", "/tmp/"+name), b, 0o644)
		l.write(l.Path("h3", "/tmp/"+name), sources["0.ppm"], 0o644)
	}
	l.write(l.shared("list"), []byte(zarr+"\n"+vrt+"\n"), 0o644)
	for _, args := range [][]string{
		{zarr, "/tmp/a.ppm"}, {vrt, "/tmp/a.ppm"}, {"--stack", "t", "--project", "min", "@" + l.shared("list"), "/tmp/a.ppm"},
		{"--format", "ppm", l.shared("many"), "/tmp"}, {"--format", "ppm", "--split-pixels", "100", l.shared("*.vrt"), "/tmp"},
	} {
		if e := l.halorun("h1", append(append([]string{"run", "--report", l.shared("r.json"), "--host", "h2,h3"}, args...), "blur:size=3")...); e.status != 0 {
			t.Fatalf("%v: %+v", args, e)
		}
		if !bytes.Equal(l.read("h1", "/tmp/a.ppm"), want) {
			t.Errorf("%v: the bytes differ from those of one file", args)
		}
		if head := l.report().Head; head != nil && head.DecodedPixels > 0 {
			t.Errorf("%v: the head has decoded %d pixels", args, head.DecodedPixels)
		}
		l.remove("h1", "/tmp/a.ppm")
	}
}

func TestResumeOfChangedSources(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	vrt, sources := mosaic(f.copyInput(), 310, 400, "")
	sources["in.vrt"], f.in = vrt, filepath.Join(f.dir, "in.vrt")
	then := time.Now().Add(-time.Hour)
	write := func(name string, at time.Time) {
		path := filepath.Join(f.dir, name)
		if err := errors.Join(os.WriteFile(path, sources[name], 0o666), os.Chtimes(path, at, at)); err != nil {
			t.Fatal(err)
		}
	}
	for name := range sources {
		write(name, then)
	}
	id := f.halfDone()
	resume := strings.Fields("resume --checkpoint-dir ledger -n 2 " + id)
	write("1.ppm", time.Now())
	if status, _ := f.command(resume...); status != exitInput {
		t.Errorf("status %d, %s", status, f.stderr)
	}
	f.mustSay("in.vrt", "1.ppm", id)
	write("1.ppm", then)
	status, _ := f.command(resume...)
	f.mustBeDone(status)
}
