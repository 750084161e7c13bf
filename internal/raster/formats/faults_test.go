package formats

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"halorun/internal/codec/nifti"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/kernels/dtype"
)

// Whichever call of a store fails, reading gives that error or the samples, and no file stays open.
// Unlike the files of a job, these do not remember a failure, so each format must pass it on.
// Only a TIFF does without a description that it cannot read.
func TestFaultsNeverChangeSamples(t *testing.T) {
	all, volume := planes(raster.AllPlanes), niftiOf(func(h *nifti.Header) { h.Z.Size = 2 }, "abcd")
	named, hides := all, asking(raster.Request{Nodata: raster.NodataAlpha})
	named.Axes = "zyx"
	for name, c := range map[string]struct {
		files contents
		o     raster.Options
	}{
		"profile.bmp":  {contents{"in": bmpWithProfile(4, "icc.")}, raster.Options{}},
		"runs.bmp":     {contents{"in": bmpOf(40, 2, 8, 1, greys, "\x02\x01\x00\x01")}, raster.Options{}},
		"pam":          {contents{"in": encoded(t, "pam", 1, "ab")}, raster.Options{}},
		"pfm":          {contents{"in": []byte("Pf 1 1 -1\n\x00\x00\x80\x3f")}, raster.Options{}},
		"text.pgm":     {contents{"in": []byte("P2 2 1 255 7 8")}, raster.Options{}},
		"columns.npy":  {contents{"in": npyOf("|u1", true, "(2, 2)", "abcd")}, raster.Options{}},
		"stack.npy":    {contents{"in": npyOf("|u1", false, "(2, 1, 2)", "abcd")}, named},
		"nii":          {contents{"in": volume}, all},
		"nii.gz":       {contents{"in": appendGzipped(nil, volume)}, all},
		"gif":          {contents{"in": encoded(t, "gif", 1, "ab")}, all},
		"webp":         {contents{"in": picture(t, "lossless-palette.webp")}, all},
		"jp2":          {contents{"in": jp2{}.file(), "in.aux.xml": auxiliary("", "128")}, hides},
		"dzi":          {deepZoomOf(encoded(t, "png", 1, "ab"), encoded(t, "png", 1, "cd")), raster.Options{}},
		"members.tiff": {membersOf(`<BinaryOnly MetadataFile="xml"/>`, listing("in", "ua", "b", "ub")), planes(raster.MainPlanes)},
		"zarr":         {zarrSeries("in", "first", "second"), all},
	} {
		root := "in"
		if name == "zarr" {
			root = "in/.zattrs"
		}
		sound := &memoryFiles{contents: c.files}
		described, want, err := sound.read(t, root, c.o)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for at := range sound.calls.Load() {
			m := &memoryFiles{contents: c.files, failAt: at + 1, remembers: name == "members.tiff"}
			in, got, err := m.read(t, root, c.o)
			if err == nil && (!bytes.Equal(got, want) || !bytes.Equal(in.Meta.ICC, described.Meta.ICC)) {
				t.Errorf("%s, call %d: %q instead of %q", name, at+1, got, want)
			}
			if err != nil && !states(err, errBroken.Error()) {
				t.Errorf("%s, call %d: %v", name, at+1, err)
			}
			if n := m.open.Load(); n != 0 {
				t.Errorf("%s, call %d: %d files stay open", name, at+1, n)
			}
		}
	}
}

// Each way to ask about a damaged header reports it.
func TestDamagedHeaders(t *testing.T) {
	for format, content := range map[string][]byte{
		"gif": []byte("GIF89a......"), "webp": []byte("RIFF\x20\x00\x00\x00WEBPVP8L"), "npy": []byte("\x93NUMPY\x01\x00\x02\x00{{"),
		"nii": niftiOf(nil, "a"), "jpeg2000": jp2{}.file()[:60], "dzi": []byte(`<Image TileSize="0"/>`),
		"ome-zarr": []byte(`{"zarr_format": 2, "shape": "?"}`), "tiff": []byte("II*\x00\xff\xff\xff\xff"), "vrt": []byte("<VRTDataset>"),
		"heic": fixture(t, "cmd/halorun-codec/testdata/limited.heic")[:100],
	} {
		m, f := oneFile(content), raster.Named(format)
		named := planes(raster.AllPlanes)
		if f.Name == "npy" {
			named.Axes = "zyx"
		}
		for i, o := range []raster.Options{{}, named} {
			if _, _, err := m.read(t, "in", o); err == nil {
				t.Errorf("%s is read with options %d", format, i)
			}
		}
		if _, err := raster.Describe(m.root(t, "in"), "in"); err == nil {
			t.Errorf("%s is described", format)
		}
		if _, err := raster.Pages(m.root(t, "in"), 0); err == nil && f.Reads.Pages.Count != nil {
			t.Errorf("the pages of %s are counted", format)
		}
		whole := raster.File{Format: f, Content: io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content)))}
		if f.Reads.Unpack != nil {
			if _, err := f.Reads.Unpack(whole, raster.Options{}); err == nil {
				t.Errorf("%s is unpacked", format)
			}
		}
	}
}

// A file that only begins like a format is not taken for a damaged one of it.
func TestLookalikes(t *testing.T) {
	const bmp = "BM34567890abcd"
	for _, begin := range []string{
		bmp + "\x0b\x00", bmp + "\x7d\x00", bmp + "\x28\x01", "PF1 1 1", "P0 1 1 1", "P8 1 1 1", "P5\x081 1 1", "P5x1 1 1",
		"Q5 1 1 1", "PF", "P5",
		"XM34567890abcd\x28\x00", "RIFF", "LIST\x00\x00\x00\x00WEBPVP8L", `a: {"zarr_format": 2}`,
		"RIFF\x00\x00\x00\x00WAVEfmt ", `<Image Name="a"/>`, `<Other TileSize="2"/>`, `Image: <Image TileSize="2"/>`,
	} {
		format, err := raster.Recognise(oneFile([]byte(begin)).root(t, "in"), raster.Options{})
		if !errors.As(err, new(*raster.FormatError)) {
			t.Errorf("%q: %s, %v", begin, format, err)
		}
	}
}

// A compressed TIFF reaches a stream through a scratch file.
func TestSpoolingFails(t *testing.T) {
	o := raster.Output{Image: metadata.Image{Width: 2, Height: 1, Channels: 1, Type: dtype.Uint8}, Format: "tiff", Compression: "lzw"}
	for _, creates := range []bool{false, true} {
		o.Scratch = failingScratch(1, creates)
		if _, err := written(t, o, []byte("ab")); !errors.As(err, new(*scratch.Error)) {
			t.Errorf("the scratch file exists: %v; got %v", creates, err)
		}
	}

	var stream bytes.Buffer
	open := func(to placer) raster.Joiner { return unfinished{plainJoiner{to, []byte("header")}} }
	s := &spooled{open: open, to: &stream, make: scratch.InMemory}
	must(t, s.Begin())
	if err := s.Finish(); !errors.Is(err, errBroken) || stream.Len() > 0 {
		t.Errorf("an incomplete file: %v, and the stream has %q", err, &stream)
	}
}

type unfinished struct{ raster.Joiner }

func (unfinished) Finish() error { return errBroken }
