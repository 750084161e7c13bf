package gif

import (
	"bytes"
	"image"
	"image/color"
	"image/gif"
	"os"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/metadata"
)

// written returns an image as a GIF.
func written(t testing.TB, o Output, pixels []byte) []byte {
	t.Helper()
	f, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	w := NewWriter(o, f, func() (*os.File, error) { return os.CreateTemp(t.TempDir(), "") })
	if err := w.Begin(); err != nil {
		t.Fatal(err)
	}
	for len(pixels) > 0 {
		n := min(len(pixels), 7*o.Width*o.Channels)
		if err := w.WriteSegment(pixels[:n]); err != nil {
			t.Fatal(err)
		}
		pixels = pixels[n:]
	}
	if err := w.Finish(); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(f.Name())
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// rowsOf returns the pixels of a frame.
func rowsOf(t testing.TB, file []byte, number int, withAlpha bool) (*Image, []byte) {
	t.Helper()
	m, err := Parse(bytes.NewReader(file), int64(len(file)), number, withAlpha)
	if err != nil {
		t.Fatal(err)
	}
	row, err := m.Rows()
	if err != nil {
		t.Fatal(err)
	}
	all := make([]byte, m.Width*m.Height*m.Channels)
	for y := range m.Height {
		row(all[y*m.Width*m.Channels:][:m.Width*m.Channels], y)
	}
	return m, all
}

// TestExact checks that up to 256 colours are kept, and that the standard library reads the same.
func TestExact(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		o := Output{rapid.IntRange(1, 60).Draw(rt, "width"), rapid.IntRange(1, 60).Draw(rt, "height"), 3}
		n := rapid.IntRange(1, 256).Draw(rt, "colours")
		pixels := make([]byte, 3*o.Width*o.Height)
		for i := range o.Width * o.Height {
			c := i * 37 % n
			copy(pixels[3*i:], []byte{byte(c), byte(c * 7), byte(c >> 3)})
		}
		b := written(t, o, pixels)
		if _, got := rowsOf(t, b, 0, false); !bytes.Equal(expanded(got, len(pixels)), pixels) {
			rt.Fatal("other pixels")
		}
		m, err := gif.Decode(bytes.NewReader(b))
		if err != nil {
			rt.Fatal(err)
		}
		for i := range o.Width * o.Height {
			if r, g, b, _ := m.At(i%o.Width, i/o.Width).RGBA(); byte(r>>8) != pixels[3*i] || byte(g>>8) != pixels[3*i+1] || byte(b>>8) != pixels[3*i+2] {
				rt.Fatalf("the standard library reads another pixel %d", i)
			}
		}
	})
}

// expanded repeats grey samples if an image of n samples was read as grey.
func expanded(pixels []byte, n int) []byte {
	if len(pixels) == n {
		return pixels
	}
	all := make([]byte, 0, n)
	for _, v := range pixels {
		all = append(all, v, v, v)
	}
	return all
}

// TestPalette checks that one palette represents an image of many colours well.
func TestPalette(t *testing.T) {
	o := Output{256, 256, 3}
	pixels := make([]byte, 3*256*256)
	for i := range 256 * 256 {
		x, y := i%256, i/256
		copy(pixels[3*i:], []byte{byte(x), byte(y), byte((x + y) / 2)})
	}
	_, got := rowsOf(t, written(t, o, pixels), 0, false)
	sum := 0
	for i, v := range pixels {
		d := int(v) - int(got[i])
		sum += d * d
	}
	if mean := float64(sum) / float64(len(pixels)); mean > 40 { // a grid of 16 × 16 colours has 21 to 25
		t.Errorf("the mean squared error is %.1f", mean)
	}
}

// TestAnimation draws frames that cover only a part, have transparent pixels, and are disposed of in
// every way.
func TestAnimation(t *testing.T) {
	palette := color.Palette{color.RGBA{10, 20, 30, 255}, color.RGBA{200, 0, 0, 255}, color.RGBA{0, 200, 0, 255}, color.RGBA{}}
	part := func(r image.Rectangle, pixels ...byte) *image.Paletted {
		m := image.NewPaletted(r, palette)
		copy(m.Pix, pixels)
		return m
	}
	var b bytes.Buffer
	err := gif.EncodeAll(&b, &gif.GIF{
		Image: []*image.Paletted{
			part(image.Rect(0, 0, 3, 1), 0, 1, 2), part(image.Rect(1, 0, 3, 1), 2, 3), part(image.Rect(0, 0, 1, 1), 1), part(image.Rect(2, 0, 3, 1), 1),
		},
		Delay: make([]int, 4), Disposal: []byte{gif.DisposalNone, gif.DisposalPrevious, gif.DisposalBackground, gif.DisposalNone},
		Config: image.Config{ColorModel: palette, Width: 3, Height: 1},
	})
	if err != nil {
		t.Fatal(err)
	}
	const ink, red, green, none = "\x0a\x14\x1e\xff", "\xc8\x00\x00\xff", "\x00\xc8\x00\xff", "\x0a\x14\x1e\x00"
	for number, want := range []string{ink + red + green, ink + red + green, ink + green + green, red + red + green, none + red + red} {
		m, got := rowsOf(t, b.Bytes(), number, true)
		if m.Frames != 4 || (number == 0) != (len(m.Notices) > 0) {
			t.Errorf("frame %d: %+v", number, m)
		}
		if m.Alpha != (m.Channels == 4) || !m.Alpha && string(got) != opaquePixels(want) || m.Alpha && string(got) != want {
			t.Errorf("frame %d is %x, not %x", number, got, want)
		}
	}
	if _, err := Parse(bytes.NewReader(b.Bytes()), int64(b.Len()), 5, false); err == nil || err.Error() != (&metadata.NoFrameError{Frame: 5, Frames: 4}).Error() {
		t.Error(err)
	}
}

func opaquePixels(rgba string) (s string) {
	for ; rgba != ""; rgba = rgba[4:] {
		s += rgba[:3]
	}
	return s
}

func FuzzRead(f *testing.F) {
	f.Add(written(f, Output{3, 2, 3}, []byte("abcdefghijklmnopqr")), byte(1))
	f.Add([]byte("GIF89a\x02\x00\x02\x00\x80\x00\x00\x00\x00\x00\xff\xff\xff!\xf9\x04\x01\x00\x00\x01\x00,\x00\x00\x00\x00\x02\x00\x02\x00\x00\x02\x03D\x02\x05\x00;"), byte(0))
	f.Fuzz(func(t *testing.T, b []byte, number byte) {
		m, err := Parse(bytes.NewReader(b), int64(len(b)), int(number), number%2 == 0)
		if err != nil || m.Width*m.Height > 1<<16 {
			return
		}
		row, err := m.Rows()
		if err != nil {
			return
		}
		dst := make([]byte, m.Width*m.Channels)
		for y := range m.Height {
			row(dst, y)
		}
	})
}

// TestWrittenAnimation checks that frames, delays and plays come back, and that a Player draws what Rows does.
func TestWrittenAnimation(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		o := Output{rapid.IntRange(1, 9).Draw(rt, "width"), rapid.IntRange(1, 9).Draw(rt, "height"), 4}
		delays := rapid.SliceOfN(rapid.SampledFrom([]int{0, 20, 100, 655_350}), 2, 4).Draw(rt, "delays")
		want := metadata.Animation{Delays: delays, Plays: rapid.IntRange(0, 3).Draw(rt, "plays")}
		colours := [][]byte{{1, 2, 3, 255}, {200, 2, 3, 255}, {0, 0, 0, 255}, {0, 0, 0, 0}}[:rapid.IntRange(1, 4).Draw(rt, "colours")]
		n := len(delays) * o.Width * o.Height
		pixels := rapid.SliceOfN(rapid.SampledFrom(colours), n, n).Draw(rt, "pixels")

		var file bytes.Buffer
		if err := o.Write(&file, bytes.NewReader(slices.Concat(pixels...)), want); err != nil {
			rt.Fatal(err)
		}
		m, last := rowsOf(t, file.Bytes(), metadata.EveryFrame, true)
		if !reflect.DeepEqual(m.Animation, want) {
			rt.Fatalf("%+v instead of %+v", m.Animation, want)
		}

		play, frame := m.Player(), make([]byte, len(last))
		for i := range delays {
			row, err := play(i)
			if err != nil {
				rt.Fatal(err)
			}
			for y := range m.Height {
				row(frame[y*m.Width*m.Channels:], y)
			}
			for got := range slices.Chunk(frame, m.Channels) {
				visible := !m.Alpha || got[m.Channels-1] != 0
				if visible != (pixels[0][3] != 0) || visible && got[0] != pixels[0][0] {
					rt.Fatalf("frame %d has %v instead of %v", i, got, pixels[0])
				}
				pixels = pixels[1:]
			}
		}
		if !bytes.Equal(frame, last) {
			rt.Fatal("the last frame differs from that of Rows")
		}
	})
}
