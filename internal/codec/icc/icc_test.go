package icc

import (
	"encoding/binary"
	"math"
	"strings"
	"testing"
)

func numbers(b []byte, all ...float64) []byte {
	for _, v := range all {
		b = binary.BigEndian.AppendUint32(b, uint32(int32(math.Round(v*65536))))
	}
	return b
}

// profileOf returns a profile for a colour space with the given tags.
func profileOf(space string, tags map[string][]byte) []byte {
	b := make([]byte, 132, 1000)
	copy(b[16:], space)
	copy(b[36:], "acsp")
	binary.BigEndian.PutUint32(b[128:], uint32(len(tags)))
	at, data := len(b)+12*len(tags), []byte(nil)
	for name, tag := range tags {
		b = binary.BigEndian.AppendUint32(append(b, name...), uint32(at+len(data)))
		b = binary.BigEndian.AppendUint32(b, uint32(len(tag)))
		data = append(data, tag...)
	}
	return append(b, data...)
}

// srgbCurve is the curve of sRGB and of Display P3.
var srgbCurve = numbers([]byte("para\x00\x00\x00\x00\x00\x03\x00\x00"), 2.4, 1/1.055, 0.055/1.055, 1/12.92, 0.04045)

// rgb returns a profile with the colorants of red, green and blue, in XYZ.
func rgb(curve []byte, colorants ...float64) []byte {
	tags := make(map[string][]byte)
	for i, name := range []string{"r", "g", "b"} {
		tags[name+"TRC"], tags[name+"XYZ"] = curve, numbers([]byte("XYZ \x00\x00\x00\x00"), colorants[3*i:3*i+3]...)
	}
	return profileOf("RGB ", tags)
}

var (
	displayP3 = []float64{0.515102, 0.241182, -0.001050, 0.291965, 0.692236, 0.041885, 0.157153, 0.066582, 0.784378}
	standard  = []float64{0.436066, 0.222488, 0.013916, 0.385147, 0.716873, 0.097076, 0.143066, 0.060608, 0.714096}
)

// TestDisplayP3 compares colours with those of Little CMS 2.14.
func TestDisplayP3(t *testing.T) {
	c, err := New(rgb(srgbCurve, displayP3...))
	if err != nil || c == nil {
		t.Fatal(c, err)
	}
	for in, want := range map[[3]byte][3]byte{
		{}: {}, {255, 255, 255}: {255, 255, 255}, {128, 128, 128}: {128, 128, 128}, {200, 100, 50}: {215, 93, 31}, {30, 180, 90}: {0, 183, 78},
		{10, 20, 200}: {7, 20, 208}, {255, 0, 0}: {255, 0, 0}, {90, 91, 92}: {90, 91, 92}, {250, 240, 10}: {252, 240, 0},
	} {
		row := append(in[:], 77)
		c.Apply(row, 4)
		for i := range want {
			if d := int(row[i]) - int(want[i]); d < -1 || d > 1 || row[3] != 77 {
				t.Errorf("%v became %v, not %v", in, row, want)
			}
		}
	}
}

func TestNothingToConvert(t *testing.T) {
	if c, err := New(rgb(srgbCurve, standard...)); c != nil || err != nil {
		t.Error(c, err)
	}
	if c, err := New(profileOf("GRAY", map[string][]byte{"kTRC": srgbCurve})); c != nil || err != nil {
		t.Error(c, err)
	}
}

// TestCurves checks that all forms of the same curve give the same samples.
func TestCurves(t *testing.T) {
	table := binary.BigEndian.AppendUint32([]byte("curv\x00\x00\x00\x00"), 1024)
	for i := range 1024 {
		table = binary.BigEndian.AppendUint16(table, uint16(math.Round(65535*math.Pow(float64(i)/1023, 1.75))))
	}
	var first []byte
	for name, curve := range map[string][]byte{
		"gamma": []byte("curv\x00\x00\x00\x00\x00\x00\x00\x01\x01\xc0"), "table": table,
		"0": numbers([]byte("para\x00\x00\x00\x00\x00\x00\x00\x00"), 1.75), "1": numbers([]byte("para\x00\x00\x00\x00\x00\x01\x00\x00"), 1.75, 1, 0),
		"2": numbers([]byte("para\x00\x00\x00\x00\x00\x02\x00\x00"), 1.75, 1, 0, 0), "4": numbers([]byte("para\x00\x00\x00\x00\x00\x04\x00\x00"), 1.75, 1, 0, 0, 0, 0, 0),
	} {
		c, err := New(profileOf("GRAY", map[string][]byte{"kTRC": curve}))
		if err != nil || c == nil {
			t.Fatal(name, c, err)
		}
		row := make([]byte, 256)
		for i := range row {
			row[i] = byte(i)
		}
		c.Apply(row, 1)
		if first == nil {
			first = row
		}
		for i := range row {
			if d := int(row[i]) - int(first[i]); d < -1 || d > 1 {
				t.Fatalf("%s: %d became %d, with another form %d", name, i, row[i], first[i])
			}
		}
	}
	if first[128] <= 128 {
		t.Errorf("a curve of 1.75 makes %d of 128; sRGB has about 2.2, so it must be lighter", first[128])
	}
}

func TestProfileForOtherChannels(t *testing.T) {
	linear := []byte("curv\x00\x00\x00\x00\x00\x00\x00\x00")
	for _, profile := range [][]byte{rgb(linear, displayP3...), profileOf("GRAY", map[string][]byte{"kTRC": linear})} {
		c, _ := New(profile)
		for _, want := range []string{"\xbc", "\xbc\x80", "\xbc\xbc\xbc", "\xbc\xbc\xbc\x80"} {
			row := []byte(strings.Repeat("\x80", len(want)))
			c.Apply(row, len(row))
			if string(row) != want {
				t.Errorf("%s: %x, not %x", profile[16:20], row, want)
			}
		}
	}
}

func tablesOfP3() []byte {
	lut := append([]byte("mft2\x00\x00\x00\x00\x03\x03\x02"), make([]byte, 37)...)
	lut = append(lut, 1, 0, 0, 2)
	for i := range 3 * 256 {
		lut = binary.BigEndian.AppendUint16(lut, uint16(65535*srgbLight(float64(i%256)/255)))
	}
	for i := range 3 * 8 {
		sum := float64(i/12)*displayP3[i%3] + float64(i/6%2)*displayP3[3+i%3] + float64(i/3%2)*displayP3[6+i%3]
		lut = binary.BigEndian.AppendUint16(lut, uint16(32768*max(sum, 0)))
	}
	return append(lut, strings.Repeat("\x00\x00\xff\xff", 3)...)
}

func TestOtherFormsOfDisplayP3(t *testing.T) {
	lut := tablesOfP3()
	for n := range lut {
		if _, err := New(profileOf("RGB ", map[string][]byte{"A2B0": lut[:n]})); err == nil {
			t.Fatalf("a table of %d bytes was taken", n)
		}
	}
	tables, _ := New(profileOf("RGB ", map[string][]byte{"A2B0": lut}))
	coded, _ := FromCICP([]byte{12, 13, 0, 1})
	chrm, _ := binary.Append(nil, binary.BigEndian, []uint32{31270, 32900, 68000, 32000, 26500, 69000, 15000, 6000})
	for name, c := range map[string]*Conversion{"tables": tables, "cICP": coded, "cHRM": FromPNG(nil, chrm)} {
		row := []byte{200, 100, 50}
		c.Apply(row, 3)
		for i, want := range []float64{215, 93, 31} {
			if math.Abs(float64(row[i])-want) > 1 {
				t.Errorf("%s: %v", name, row)
			}
		}
	}
	if c, _ := FromCICP([]byte{1, 13, 0, 1}); c != nil || FromPNG(nil, nil) != nil || FromPNG([]byte{0, 0, 0xb1, 0x8f}, make([]byte, 32)) != nil {
		t.Error("sRGB is converted")
	}
}

func FuzzNew(f *testing.F) {
	f.Add(rgb(srgbCurve, displayP3...))
	f.Add(profileOf("CMYK", nil))
	f.Add(profileOf("GRAY", map[string][]byte{"kTRC": []byte("curv\x00\x00\x00\x00\xff\xff\xff\xff")}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if inks := NewInks(b); inks != nil {
			inks([4]byte{0, 9, 200, 255})
		}
		if convert, _ := Between(Space{}, Space{Profile: b}); convert != nil {
			convert([3]byte{0, 9, 255})
		}
		c, err := New(b)
		if err != nil && !strings.Contains(err.Error(), "ICC profile") {
			t.Error(err)
		}
		if c != nil {
			c.Apply(make([]byte, 6), 3)
		}
	})
}
