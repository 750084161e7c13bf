package recipe

import (
	"slices"
	"testing"

	"halorun/kernels"
)

func TestSpellingsOfTimes(t *testing.T) {
	for name, values := range map[string]map[string]string{ // "" is refused
		"every": {"05": "5", ".5s": "500ms", "2min": "2m0s", "1.5d": "36h0m0s", "0": "", "0s": "", "-1s": "", "1.5": "", "1,5s": "", "nand": "", "1e99d": "", "1M": ""},
		"time":  {"1:30 - 1:00:00.5": "1m30s-1h0m0.5s", "-1s": "0s-1s", "1s-": "1s-", "10-15m": "", "2s-1s": "", "0-0": "", "-": "", "1s": "", "1:70-": ""},
		"fps":   {"25/2": "12.5", "0": "", "1/0": "", "nan": "", "29,97": ""},
	} {
		s := Settings()[slices.IndexFunc(Settings(), func(s Setting) bool { return s.Name == name })]
		for text, want := range values {
			var r, again Recipe
			err := s.Parse(&r, text)
			if (err != nil) != (want == "") {
				t.Errorf("%s %q: %v", name, text, err)
			} else if err == nil && (s.Text(&r) != want || s.Parse(&again, want) != nil || s.Text(&again) != want) {
				t.Errorf("%s %q is stored as %q", name, text, s.Text(&r))
			}
		}
	}
}

func TestMultipleRoundsSides(t *testing.T) {
	for op, want := range map[string][2]int{
		"resize:multiple=2": {102, 76}, "resize:50,multiple=2": {50, 38}, "resize:fit=63x63,multiple=16": {48, 48},
		"thumbnail:400,multiple=2": {100, 74}, "resize:3,multiple=8": {8, 8},
	} {
		width, height := Recipe{Ops: []string{op}}.Chain().Resized(kernels.Shape{Width: 101, Height: 75})
		if [2]int{width, height} != want {
			t.Errorf("%s: %d×%d", op, width, height)
		}
	}
}
