package job

import (
	"strings"
	"testing"
)

func TestCountsTwoAxes(t *testing.T) {
	for names, want := range map[string]bool{
		"z1_c1 z1_c2 z2_c1 z2_c2": true, "s2_z1 s2_z2 s2_z3": false, "z1_t10 z2_t20 z3_t30": false, "a_2023_1 a_2023_2 a_2024_1 a_2024_2": false,
	} {
		if countsTwoAxes(strings.Fields(names)) != want {
			t.Errorf("%s: want %t", names, want)
		}
	}
}
