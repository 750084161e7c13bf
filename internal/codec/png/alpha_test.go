package png

import (
	"bytes"
	"image"
	"image/color"
	"image/png"
	"math"
	"math/rand/v2"
	"testing"

	"halorun/internal/colour"
	"halorun/internal/samples"
	"halorun/internal/testutil/testsample"
)

// decodeWith reads a complete image with alpha used as u says.
func decodeWith(t testing.TB, b []byte, u samples.Options) (*Image, []byte) {
	t.Helper()
	m, err := parse(b, u)
	if err != nil {
		t.Fatal(err)
	}
	rows := makeRows(m.Width, m.Height, m.Channels)
	if err := m.ReadRows(0, rows); err != nil {
		t.Fatal(err)
	}
	return m, bytes.Join(rows, nil)
}

// straight returns red, green, blue and alpha with 16 bits, not multiplied.
func straight(img image.Image, x, y int) [4]float64 {
	c := img.At(x, y)
	if p, ok := img.(*image.Paletted); ok {
		c = p.Palette[p.ColorIndexAt(x, y)]
	}
	switch c := c.(type) {
	case color.NRGBA:
		return [4]float64{float64(c.R) * 257, float64(c.G) * 257, float64(c.B) * 257, float64(c.A) * 257}
	case color.NRGBA64:
		return [4]float64{float64(c.R), float64(c.G), float64(c.B), float64(c.A)}
	}
	r, g, b, a := c.RGBA() // opaque
	return [4]float64{float64(r), float64(g), float64(b), float64(a)}
}

// withTransparency adds a tRNS chunk after the palette. Its colour is that of some pixel.
func withTransparency(rng *rand.Rand, file []byte, k kind) []byte {
	var data []byte
	switch k.colour {
	case grey:
		data = []byte{0, byte(rng.IntN(1 << min(k.depth, 8)))}
	case rgb:
		data = make([]byte, 6)
	case palette:
		for range 1 + rng.IntN(2) {
			data = append(data, byte(rng.IntN(256)))
		}
	default:
		return file
	}
	at := bytes.Index(file, []byte("IDAT")) - 4
	return append(appendChunk(bytes.Clone(file[:at]), "tRNS", data), file[at:]...)
}

// TestAlpha compares kept and flattened images of all kinds with those that the samples of
// image/png give in floating point.
func TestAlpha(t *testing.T) {
	testsample.AnyProcessor(t)
	t.Parallel()
	rng := rand.New(rand.NewPCG(11, 12))
	back, greyBack := &colour.RGB{250, 100, 3}, &colour.RGB{77, 77, 77}
	for _, k := range allKinds() {
		for _, size := range [][2]int{{1, 1}, {5, 8}, {7, 13}, {131, 17}} {
			plain := random(rng, k, size[0], size[1]).file(0)
			for _, file := range [][]byte{plain, withTransparency(rng, plain, k)} {
				img, err := png.Decode(bytes.NewReader(file))
				if err != nil {
					t.Fatal(err)
				}
				dropped, _ := decodeWith(t, file, samples.Options{})
				for _, u := range []samples.Options{{Alpha: samples.Keep}, {Background: back}, {Background: greyBack}} {
					m, got := decodeWith(t, file, u)
					if s := m.Stored; s.Alpha == 0 && s.Key == nil && !s.ClearPalette {
						if m.step.Alpha || m.Channels != dropped.Channels {
							t.Fatalf("%v, %+v: %d channels, alpha %v", k, u, m.Channels, m.step.Alpha)
						}
						continue
					}
					channels := dropped.Channels
					if u.Alpha == samples.Keep {
						channels++
					} else if u.Background == back {
						channels = 3
					}
					if m.step.Alpha != (u.Alpha == samples.Keep) || m.Channels != channels {
						t.Fatalf("%v, %+v: %d channels, alpha %v", k, u, m.Channels, m.step.Alpha)
					}
					for i, v := range got {
						x, y, c := i/m.Channels%m.Width, i/m.Channels/m.Width, i%m.Channels
						pixel := straight(img, x, y)
						want := pixel[c]
						switch {
						case u.Alpha == samples.Keep && c == m.Channels-1:
							want = pixel[3]
						case u.Alpha != samples.Keep:
							scale := 257.0 // rounded in 8 bits
							if m.Depth == 16 {
								scale = 1
							}
							b := float64(u.Background[c]) * 257
							want = scale * math.Floor((want*pixel[3]+b*(65535-pixel[3]))/65535/scale+0.5)
						}
						if v != byte(int(want)>>8) {
							t.Fatalf("%v, %+v: pixel %d,%d, channel %d: %d, want %v", k, u, x, y, c, v, want/256)
						}
					}
				}
			}
		}
	}
}

// TestWritesAlpha compares written images with what image/png reads from them.
func TestWritesAlpha(t *testing.T) {
	for _, channels := range []int{2, 4} {
		o := Options{Width: 131, Height: 70, Channels: channels, Alpha: true, Compression: DefaultCompression, Meta: someMeta(channels - 1)}
		rows := makeRows(o.Width, o.Height, channels)
		rng := rand.New(rand.NewPCG(1, uint64(channels)))
		for _, row := range rows {
			for i := range row {
				row[i] = byte(rng.IntN(256))
			}
		}
		file := encode(t, o, rows)
		m, got := decodeWith(t, file, samples.Options{Alpha: samples.Keep})
		if !bytes.Equal(got, bytes.Join(rows, nil)) || m.Meta.ICC == nil {
			t.Errorf("%d channels: other samples, or no profile", channels)
		}
		img, err := png.Decode(bytes.NewReader(file))
		if err != nil {
			t.Fatal(err)
		}
		for i, v := range got {
			pixel := straight(img, i/channels%o.Width, i/channels/o.Width)
			if c := i % channels; c == channels-1 && float64(v)*257 != pixel[3] || c < channels-1 && float64(v)*257 != pixel[c] {
				t.Fatalf("%d channels: image/png reads %v at sample %d", channels, pixel, i)
			}
		}
	}
}
