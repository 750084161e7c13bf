package tiff

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/colour"
	"halorun/internal/samples"
)

// channelsWith returns the bands of an image with that many colours, after alpha was kept or flattened.
func channelsWith(o samples.Options, colours int) int {
	if o.Alpha == samples.Keep {
		return colours + 1
	} else if o.Background.Grey() {
		return colours
	}
	return 3
}

// mixed returns a pixel with alpha kept or flattened, computed in floating point.
func (p *testImage) mixed(x, y int, u samples.Options) []byte {
	most, sample := 255., func(s int) float64 { return float64(p.eight(p.sample(x, y, s))) }
	if p.bits == 16 { // all other depths are mixed in 8 bits
		most, sample = 65535, func(s int) float64 { return float64(p.sample(x, y, s)) }
	}
	reduce := func(v float64) byte {
		if p.bits == 16 {
			return p.eight(uint64(v))
		}
		return byte(v)
	}
	round := func(v float64) float64 { return min(math.Floor(v+0.5), most) }
	a := sample(p.samples - 1)
	var pixel []byte
	for i := range channelsWith(u, p.samples-1) {
		if u.Alpha == samples.Keep && i == p.samples-1 {
			return append(pixel, reduce(a))
		}
		c := sample(min(i, p.samples-2))
		if p.photometric == whiteIsZero {
			c = most - c
		}
		associated := p.extra[0] == 1
		switch {
		case u.Alpha != samples.Keep:
			if !associated {
				c = c * a / most
			}
			c = round(c + float64(u.Background[i])*most/255*(most-a)/most)
		case associated && a == 0:
			c = 0
		case associated && reduce(a) < 255:
			c = round(c * most / a)
		}
		pixel = append(pixel, reduce(c))
	}
	return pixel
}

// TestAlpha reads images of every kind of storage with alpha kept and flattened.
func TestAlpha(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		p := drawImage(t)
		p.photometric = rapid.SampledFrom([]int{whiteIsZero, blackIsZero, colourRGB}).Draw(t, "colours")
		p.samples = 2
		if p.photometric == colourRGB {
			p.samples = 4
		}
		p.extra = rapid.SampledFrom([][]uint16{{1}, {2}}).Draw(t, "extra")
		opaque := rapid.Bool().Draw(t, "opaque")
		p.sample = func(x, y, s int) uint64 {
			if s == p.samples-1 && (opaque || (x/9+y/4)%3 == 0) {
				return 1<<p.bits - 1
			}
			return hash(x, y, s, p.bits)
		}
		file := p.file()
		for _, u := range []samples.Options{{Alpha: samples.Keep}, {Background: &colour.RGB{250, 100, 3}}, {Background: &colour.RGB{9, 9, 9}}} {
			m, err := parse(file, Options{}, u)
			if err != nil {
				t.Fatal(err)
			}
			if m.step.Alpha != (u.Alpha == samples.Keep) || m.Channels != channelsWith(u, p.samples-1) || strings.Contains(strings.Join(m.step.Notices.Lines(), ""), "alpha") {
				t.Fatalf("%+v: %+v", u, m)
			}
			got, err := readWhole(m)
			if err != nil {
				t.Fatal(err)
			}
			want := make([][]byte, p.height)
			for y := range want {
				for x := range p.width {
					want[y] = append(want[y], p.mixed(x, y, u)...)
				}
			}
			if err := equalRows(got, want); err != nil {
				t.Fatalf("%+v, %+v: %v", p, u, err)
			}
			if rowBytes, offset, ok := m.Place(); ok {
				for y := range want {
					if !bytes.Equal(file[offset(y):][:rowBytes], want[y]) {
						t.Fatal("rows that are read at their place differ")
					}
				}
			}
		}
	})
}

// TestNotAlpha checks that only ExtraSamples makes a band alpha, also with bands and a scale.
func TestNotAlpha(t *testing.T) {
	for _, extra := range [][]uint16{nil, {0}} {
		for _, u := range []samples.Options{{}, {Alpha: samples.Keep}, {Background: &colour.RGB{255, 0, 0}}} {
			p := kinds()["rgba"]
			p.extra = extra
			m, err := parse(p.file(), Options{}, u)
			if err != nil || m.step.Alpha || m.Channels != 3 || !strings.Contains(strings.Join(m.step.Notices.Lines(), ""), "band 4 dropped") {
				t.Errorf("%v, %+v: %+v, %v", extra, u, m, err)
			}
		}
	}
	p := &testImage{width: 9, height: 5, rows: 5, samples: 5, bits: 16, photometric: colourRGB, extra: []uint16{0, 2}}
	p.sample = func(x, y, s int) uint64 { return uint64(1000*s + x) }
	m, err := parse(p.file(), Options{}, samples.Options{Bands: []int{4, 2, 1}, Scale: &samples.Scale{Min: 0, Max: 4095}, Alpha: samples.Keep})
	if err != nil || !m.step.Alpha || m.Channels != 4 {
		t.Fatalf("%+v, %v", m, err)
	}
	got, err := readWhole(m)
	if err != nil || !bytes.Equal(got[0][:4], []byte{187, 62, 0, 16}) {
		t.Errorf("%v, %v", got[0][:4], err)
	}
}

// TestWritesAlpha reads written images, and compares them with what libtiff says about them.
func TestWritesAlpha(t *testing.T) {
	for _, channels := range []int{2, 4} {
		for _, c := range []Compression{None, LZW, Deflate, Zstd, PackBits} {
			o := Output{Width: 200, Height: 90, Channels: channels, Alpha: true, Compression: c}
			rows := noisyRows(o.Width, o.Height, channels)
			b, err := encode(o, rows)
			if err != nil {
				t.Fatal(err)
			}
			if c == None {
				b = lay(o, rows)
			}
			m, err := parse(b, Options{}, samples.Options{Alpha: samples.Keep})
			if err != nil || !m.step.Alpha {
				t.Fatalf("%+v, %v", m, err)
			}
			got, err := readWhole(m)
			if err == nil {
				err = equalRows(got, rows)
			}
			if err != nil {
				t.Errorf("%s, %d channels: %v", c, channels, err)
			}
			path := writeFile(t, "alpha.tif", b)
			if text := tool(t, "tiffinfo", "-D", path); !strings.Contains(text, "unassoc-alpha") || strings.Contains(text, "Warning") {
				t.Error(text)
			}
		}
	}
}
