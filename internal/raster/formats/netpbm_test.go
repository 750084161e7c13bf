package formats

import (
	"fmt"
	"testing"

	"halorun/internal/raster"
)

func TestHeadersOfNetpbm(t *testing.T) {
	pam := func(depth any, tuple string) string {
		return fmt.Sprintf("P7\nWIDTH 1\nHEIGHT 1\nDEPTH %v\nMAXVAL 255\nTUPLTYPE %s\nENDHDR\nabcde", depth, tuple)
	}
	for content, want := range map[string]string{ // "" if it is refused
		"P5#a comment\n1 1 255\na":  "a",
		"P5 #a comment\r1 1 255\na": "a",
		"P5 2#a comment\n1 255\nab": "ab",
		"P2 2 1 65535 0 65535":      "\x00\xff",
		"P2 2 1 255 97 98":          "ab",
		"P2 1 1 255 1!":             "",
		"P2 1 1 65535 \x08":         "",
		"P5 1 \x081 255\na":         "",
		pam(2, "GRAYSCALE_ALPHA"):   "ab",
		pam(1, "GRAYSCALE_ALPHA"):   "",
		pam(3, "GRAYSCALE_ALPHA"):   "",
		pam(5, "RGB_ALPHA"):         "",
		pam(4, "RGB"):               "",
		pam("one", "GRAYSCALE"):     "",
		"Pf 1 1 0\nabcd":            "",
		"Pf 1 1 inf\nabcd":          "",
		"Pf 1 1 nan\nabcd":          "",
		"Pf 1 1 -1":                 "",
		"Pf 1 2 -1\nabcd":           "",
		"Pf 0 1 -1\nabcd":           "",
	} {
		_, got, err := oneFile([]byte(content)).read(t, "in", asking(raster.Request{Alpha: raster.AlphaKeep}))
		if (err != nil) != (want == "") || string(got) != want {
			t.Errorf("%q: %q, %v", content, got, err)
		}
	}
}
