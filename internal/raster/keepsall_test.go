package raster

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/codec/tiff"
	"halorun/internal/metadata"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// heeds are the options for a conversion to an output in blocks.
var heeds = Options{Request: Request{MaxPixels: 1 << 20, Policy: samples.Policy{Depth: samples.KeepDepth, Alpha: samples.KeepAlpha, Missing: samples.HeedAll, Use: samples.Picks, Palette: samples.KeepIndexes}}}

// asCOG converts a file, and returns the path of the result.
func asCOG(t *testing.T, path string, read Options) string {
	t.Helper()
	r := openFileWith(t, path, read)
	in := r.Info()
	o := Output{
		Image:  metadata.Image{Width: in.Width, Height: in.Height, Channels: in.Channels, Type: in.Type, Alpha: in.Alpha, Nodata: in.Nodata},
		Format: "cog",
	}
	o.Carry(in, metadata.Identity, false)
	return fileWith(t, string(written(t, o, readAll(t, r).data)))
}

func TestMaskChangesNoSample(t *testing.T) {
	for _, c := range []struct {
		Output
		bands []int
	}{
		{Output{Image: metadata.Image{Channels: 2, Palette: metadata.Palette{{R: 1 << 15}}}}, nil}, {Output{Image: metadata.Image{Channels: 4}}, []int{1, 2, 3}}, {Output{Image: metadata.Image{Channels: 6}}, nil},
		{Output{Image: metadata.Image{Channels: 5, Type: dtype.Uint16}}, nil}, {Output{Image: metadata.Image{Channels: 2, Type: dtype.Int16}}, nil}, {Output{Image: metadata.Image{Channels: 3, Type: dtype.Int64}}, nil},
	} {
		o, read := c.Output, heeds
		o.Width, o.Height, o.Format, o.Alpha, o.Mask, read.Bands = 3, 2, "cog", true, metadata.MaskIsAlpha, c.bands
		want, least, most := make([]byte, 6*o.PixelBytes()), 0., o.Type.White()
		if o.Type.IsSigned() {
			least, _ = o.Type.Range()
		}
		for i := range 6 * o.Channels {
			o.Type.Set(want, i, []float64{most, least, most}[i/o.Channels%3])
			if (i+1)%o.Channels == 0 {
				o.Type.Set(want, i, []float64{most, 0}[i/o.Channels/3])
			}
		}
		r := openFileWith(t, asCOG(t, fileWith(t, string(written(t, o, want))), read), heeds)
		if in, got := r.Info(), readAll(t, r).data; !bytes.Equal(got, want) || in.Mask != metadata.MaskIsAlpha || (in.Palette == nil) != (o.Palette == nil) {
			t.Errorf("%d bands of %s: %v, not %v; %v", o.Channels-1, o.Type, got, want, in.Notices)
		}
	}
}

func TestIndexesAreNotAveraged(t *testing.T) {
	o, read := Output{Image: metadata.Image{Width: 1, Height: 1, Channels: 1, Palette: metadata.Palette{{R: 1 << 15}}}, Format: "cog"}, heeds
	read.Policy.Palette = samples.RefuseIndexes
	if _, _, err := openMosaic(t, fileWith(t, string(written(t, o, []byte{0}))), read); err == nil || !strings.Contains(err.Error(), "nearest or mode") {
		t.Error(err)
	}
}

func TestMapsKeepWhatGDALSees(t *testing.T) {
	dir := t.TempDir()
	save(t, dir+"/a.pgm", []byte("P5 2 1 255\n\x00\x01"))
	const place, three = "-a_ullr 0 1 2 0 ", "-b 1 -b 1 -b 1 "
	for flags, want := range map[string]string{
		place + "-co NBITS=4": "\x00\x01", "-co NBITS=4": "\x00\x11", place + "-co NBITS=1 -co PHOTOMETRIC=MINISWHITE": "\x00\x01",
		three + "-co PHOTOMETRIC=MINISBLACK": "\x00\x00\x00\x01\x01\x01", three + "-co PHOTOMETRIC=RGB": "\x00\x00\x00\x01\x01\x01",
	} {
		gdalTool(t, dir, strings.Fields("gdal_translate "+flags+" a.pgm a.tif")...)
		f := openOS(t, asCOG(t, filepath.Join(dir, "a.tif"), heeds))
		r := openFileWith(t, f.Name(), heeds)
		st, _ := f.Stat()
		m, err := tiff.Parse(f, st.Size(), tiff.Options{})
		if got := string(readAll(t, r).data); err != nil || got != want || m.Stored.NotRGB == strings.HasSuffix(flags, "RGB") {
			t.Errorf("%s: %q, not %q; %v", flags, got, want, err)
		}
	}
}

func TestLongNodataKeepsItsDigits(t *testing.T) {
	const value = "-9223372036854775807"
	o := Output{Image: metadata.Image{Width: 1, Height: 1, Channels: 1, Type: dtype.Int64}, Format: "cog"}
	o.Meta.Geo = []metadata.Tag{{Number: 42113, Type: 2, Count: uint64(len(value) + 1), Data: []byte(value + "\x00")}}
	r := openFileWith(t, asCOG(t, fileWith(t, string(written(t, o, make([]byte, 8)))), heeds), heeds)
	if notices := strings.Join(r.Info().Notices.Lines(), ""); !strings.Contains(notices, value) {
		t.Errorf("%q", notices)
	}
}
