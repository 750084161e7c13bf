package icc

import (
	"encoding/binary"
	"math"
	"strings"
	"testing"
)

func near(a, b [3]byte, most byte) bool {
	for i := range a {
		if max(a[i], b[i])-min(a[i], b[i]) > most {
			return false
		}
	}
	return true
}

// TestBetweenAndBack checks that a colour looks the same in every kind of space.
func TestBetweenAndBack(t *testing.T) {
	for name, s := range map[string]Space{
		"matrix": {Profile: rgb(srgbCurve, displayP3...)}, "tables": {Profile: profileOf("RGB ", map[string][]byte{"A2B0": tablesOfP3()})},
		"cICP": {CICP: []byte{9, 13, 0, 1}}, "EXIF": {AdobeRGB: true},
		"grey": {Profile: profileOf("GRAY", map[string][]byte{"kTRC": []byte("curv\x00\x00\x00\x00\x00\x00\x00\x01\x01\xc0")})},
	} {
		forth, err := Between(Space{}, s)
		if err != nil {
			t.Fatal(err)
		}
		back, _ := Between(s, Space{})
		shown, _ := s.ToSRGB()
		for _, c := range [][3]byte{{}, {255, 255, 255}, {200, 60, 40}, {90, 150, 90}, {60, 70, 250}} {
			got := forth(c)
			shown.Apply(got[:], 3)
			if !near(got, c, 2) || !near(back(forth(c)), c, 2) {
				t.Errorf("%s: %v is shown as %v and comes back as %v", name, c, got, back(forth(c)))
			}
		}
	}
}

// TestInks uses inks that each take light away: 0.6 of one primary, and black 0.3 of all.
func TestInks(t *testing.T) {
	light := func(ink, black float64) float64 { return 1 - 0.6*ink - 0.3*black }
	var table []byte
	for i := range 3 * 16 {
		sum := 0.0
		for primary := range 3 {
			sum += standard[3*primary+i%3] * light(float64(i/3>>(3-primary)&1), float64(i/3&1))
		}
		table = binary.BigEndian.AppendUint16(table, uint16(32768*sum))
	}
	zeros := func(n int) string { return string(make([]byte, n)) }
	const line = "\x00\x00\xff\xff"
	for _, tag := range []string{
		"mft2" + zeros(4) + "\x04\x03\x02" + zeros(37) + "\x00\x02\x00\x02" + strings.Repeat(line, 4) + string(table) + strings.Repeat(line, 3),
		"mAB " + zeros(4) + "\x04\x03" + zeros(5) + "\x20" + zeros(11) + "\x50" + zeros(3) + "\x20" + strings.Repeat("curv"+zeros(8), 4) +
			"\x02\x02\x02\x02" + zeros(12) + "\x02" + zeros(3) + string(table),
	} {
		for n := range len(tag) {
			if NewInks(profileOf("CMYK", map[string][]byte{"A2B0": []byte(tag[:n])})) != nil {
				t.Fatalf("%.4s of %d bytes was taken", tag, n)
			}
		}
		inks := NewInks(profileOf("CMYK", map[string][]byte{"A2B0": []byte(tag)}))
		for _, c := range [][4]byte{{}, {255, 255, 255, 255}, {200, 17, 99, 0}, {3, 250, 140, 77}} {
			for i, v := range inks(c) {
				if math.Abs(srgbLight(float64(v)/255)-light(float64(c[i])/255, float64(c[3])/255)) > 0.006 {
					t.Errorf("%.4s: %v became %v", tag, c, inks(c))
				}
			}
		}
	}
}
