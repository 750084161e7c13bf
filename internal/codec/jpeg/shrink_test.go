package jpeg

import (
	"os"
	"testing"

	"halorun/internal/testutil/testfacts"
)

// The components of CMYK images are shrunk as djpeg does, which converts them to RGB differently.
func TestShrinksCMYK(t *testing.T) {
	for _, name := range []string{"cmyk.jpg", "cmyk-plain.jpg", "ycck.jpg"} {
		file, err := os.ReadFile("../../raster/testdata/pictures/" + name)
		if err != nil {
			t.Fatal(err)
		}
		for _, by := range []int{1, 2, 4, 8} {
			m, err := shrunk(file, by)
			if err != nil {
				t.Fatal(err)
			}
			ycc := m.colour == ycck
			m.Channels, m.colour = 4, rawComponents
			s, err := m.Stream()
			if err != nil {
				t.Fatal(err)
			}
			stored, err := rowsOf(m, s, 1000)
			if err != nil {
				t.Fatal(err)
			}
			got := newImage(m.Width, m.Height, 3)
			for i := range m.Width * m.Height {
				c, rgb := stored.data[4*i:4*i+4], got.data[3*i:3*i+3]
				copy(rgb, c)
				if ycc {
					convertGo(rgb, c[:1], c[1:2], c[2:3])
					invert(rgb)
				}
				for k, v := range rgb {
					rgb[k] = byte(float64(v)*float64(c[3])/255 + 0.5)
				}
			}
			same(t, name, got, djpeg(t, file, by))
		}
	}
}

func TestShrinkRefuses(t *testing.T) {
	for _, by := range []int{-1, 0, 3, 16} {
		if _, err := shrunk(sampleFile(t), by); !testfacts.States(err, "1/8") {
			t.Errorf("1/%d: %v", by, err)
		}
	}
}
