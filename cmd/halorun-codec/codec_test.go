package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/codec"
	_ "halorun/internal/raster/formats"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/version"
)

// TestMain lets this program be halorun-codec, which package codec looks for beside it.
func TestMain(m *testing.M) {
	self, err := os.Executable()
	if filepath.Base(os.Args[0]) == codec.Name {
		main()
		return
	}
	path := codec.Path(version.Target)
	if _, missing := os.Lstat(path); missing != nil { // the workers of a fuzz function find it
		err = errors.Join(err, os.Symlink(self, path))
	}
	if err = errors.Join(err, os.Setenv("XDG_CACHE_HOME", self+".cache")); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

func open(t *testing.T, path string, o raster.Options) (*raster.Reader, error) {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	o.MaxPixels = cmp.Or(o.MaxPixels, 1<<20)
	return raster.Open(local.Read(context.Background(), f), "picture", o)
}

// read returns the samples of an image.
func read(r *raster.Reader) ([]byte, error) {
	in := r.Info()
	all := make([]byte, in.Width*in.Height*in.Channels)
	var rows [][]byte
	for y := range in.Height {
		rows = append(rows, all[y*in.Width*in.Channels:][:in.Width*in.Channels])
	}
	return all, r.ReadRows(0, rows)
}

// TestImages compares images with the one from which they were made. Those that are turned come
// out upright, whatever their EXIF says.
func TestImages(t *testing.T) {
	f, err := os.Open("testdata/picture.png")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	want, err := png.Decode(f)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"plain.heic", "turned.heic", "alpha.heic", "alphatiles.heic", "grey.heic", "plain.avif", "turned.avif", "alpha.avif", "deep.avif"} {
		r, err := open(t, "testdata/"+name, raster.Options{Request: raster.Request{Alpha: raster.AlphaKeep}})
		if err != nil {
			t.Fatal(err)
		}
		got, err := read(r)
		if err != nil {
			t.Fatal(err)
		}
		in := r.Info()
		if in.Width != 86 || in.Height != 66 || in.Alpha != strings.HasPrefix(name, "alpha") || in.Format != name[len(name)-4:] {
			t.Errorf("%s: %+v", name, in)
			continue
		}
		sum, wrong := 0, 0
		for i := range in.Width * in.Height {
			x, y := i%in.Width, i/in.Width
			p := got[i*in.Channels:]
			red, green, blue, _ := want.At(x, y).RGBA()
			if name == "grey.heic" { // has only green
				red, blue = green, green
			}
			for j, v := range []uint32{red, green, blue} {
				sum += max(int(p[j])-int(v>>8), int(v>>8)-int(p[j]))
			}
			if in.Alpha && max(int(p[3])-(3*x+y)%256, (3*x+y)%256-int(p[3])) > 2 {
				wrong++
			}
		}
		if mean := float64(sum) / float64(3*in.Width*in.Height); mean > 4 || wrong > 0 { // chroma has half the size in one
			t.Errorf("%s differs by %.1f, and alpha of %d pixels", name, mean, wrong)
		}
		if meta, _ := in.UpToDate(); strings.HasPrefix(name, "turned") && (meta.EXIF == nil || meta.Orientation() != 1) {
			t.Errorf("%s has EXIF %x", name, meta.EXIF)
		}
	}
}

// TestColoursOfLibheif compares HEICs with libheif's pixels: 4:2:0, BT.709 in limited range, and 4:4:4
// of 10 bits.
func TestColoursOfLibheif(t *testing.T) {
	samples := func(name string) []byte {
		r, err := open(t, "testdata/"+name, raster.Options{})
		if err != nil {
			t.Fatal(err)
		}
		all, err := read(r)
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	for _, name := range []string{"halfchroma", "limited", "deep"} {
		if !bytes.Equal(samples(name+".heic"), samples(name+".png")) {
			t.Errorf("%s.heic has other samples", name)
		}
	}
}

// TestDamagedImages checks that a damaged file is one clear line, and never a crash.
func TestDamagedImages(t *testing.T) {
	for _, name := range []string{"plain.heic", "plain.avif"} {
		b, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		for _, keep := range []int{20, 300, len(b) / 2} {
			path := filepath.Join(t.TempDir(), "cut")
			if err := os.WriteFile(path, b[:keep], 0o600); err != nil {
				t.Fatal(err)
			}
			r, err := open(t, path, raster.Options{})
			if err == nil {
				_, err = read(r)
			}
			if !testfacts.States(err, "picture: damaged "+name[len(name)-4:]) {
				t.Errorf("%s of %d bytes: %v", name, keep, err)
			}
		}
	}
}

// TestDraftLevel gives a small image the AV1 level that encoders choose for 48 megapixels.
func TestDraftLevel(t *testing.T) {
	b, err := os.ReadFile("testdata/plain.avif")
	if err != nil {
		t.Fatal(err)
	}
	samples := func() ([]byte, error) {
		path := filepath.Join(t.TempDir(), "draft")
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		r, err := open(t, path, raster.Options{})
		if err != nil {
			return nil, err
		}
		return read(r)
	}
	want, err := samples()
	if err != nil {
		t.Fatal(err)
	}
	const level = 20 // 7.0
	config := b[bytes.Index(b, []byte("av1C"))+4:]
	config[1] = config[1]&^31 | level
	sequence := b[bytes.Index(b, []byte("\x12\x00\x0a"))+4:] // the level follows 5 bits
	sequence[0], sequence[1] = sequence[0]&^7|level>>2, sequence[1]&63
	if got, err := samples(); err != nil || !bytes.Equal(got, want) {
		t.Errorf("a valid stream has other samples: %v", err)
	}
	clear(b[len(b)/2:])
	if _, err := samples(); !testfacts.States(err, "libaom 3.6.0") {
		t.Errorf("an invalid stream: %v", err)
	}
}

// TestWebP writes images and reads them again, with metadata. Rows may arrive in any number at a
// time.
func TestWebP(t *testing.T) {
	const width, height = 37, 23
	for _, c := range []struct {
		channels    int
		compression string
		most        int // difference of a sample
	}{{1, codec.Lossless, 0}, {3, codec.Lossless, 0}, {4, codec.Lossless, 0}, {3, "", 24}, {4, "", 24}} {
		want := make([]byte, width*height*c.channels)
		for i := range want {
			x, y := i/c.channels%width, i/c.channels/width
			want[i] = byte(3*x + 4*y)
		}
		var first []byte
		for _, n := range []int{height, 5} {
			f, err := os.CreateTemp(t.TempDir(), "")
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			o := raster.Output{
				Image:  metadata.Image{Width: width, Height: height, Channels: c.channels, Alpha: c.channels == 4, Meta: metadata.Metadata{XMP: []byte("<x/>"), Resolution: &metadata.Resolution{X: 72, Y: 72, Unit: metadata.Inch}}},
				Format: "webp", Quality: 95, Compression: c.compression, Scratch: func() (*os.File, error) { return os.CreateTemp(t.TempDir(), "") },
			}
			w := raster.NewWriter(context.Background(), local.Of(f), o, false)
			err = errors.Join(o.Check(), w.Begin())
			for y := 0; y < height; y += n {
				var rows [][]byte
				for i := y; i < min(y+n, height); i++ {
					rows = append(rows, want[i*width*c.channels:][:width*c.channels])
				}
				err = errors.Join(err, w.WriteRows(y, rows))
			}
			if err = errors.Join(err, w.Finish()); err != nil {
				t.Fatal(err)
			}
			b, err := os.ReadFile(f.Name())
			if err != nil {
				t.Fatal(err)
			}
			if first == nil {
				first = b
			} else if !bytes.Equal(b, first) {
				t.Errorf("%+v: the bytes depend on how rows arrive", c)
			}
			r, err := open(t, f.Name(), raster.Options{Request: raster.Request{Alpha: raster.AlphaKeep}})
			if err != nil {
				t.Fatal(err)
			}
			got, err := read(r)
			if in := r.Info(); err != nil || in.Alpha != o.Alpha || string(in.Meta.XMP) != "<x/>" || in.Meta.Resolution == nil || *in.Meta.Resolution != *o.Meta.Resolution {
				t.Fatalf("%+v: %+v, %v", c, in, err)
			}
			for i, v := range got {
				if c.channels == 1 {
					i /= 3
				}
				if d := int(v) - int(want[i]); max(d, -d) > c.most {
					t.Fatalf("%+v: sample %d is %d, not %d", c, i, v, want[i])
				}
			}
		}
	}
}
