package formula

import "testing"

func TestNumberIn(t *testing.T) {
	for name, want := range map[string]int{
		"B8": 8, "b08": 8, "08": 8, "Band 12": 12, "LC08_SR_B5": 5, "T33UUB_20240101_B04_10m": 4,
		"B6, central wavelength 740 nm": 6, "red (B4)": 4,
		"": 0, "B8A": 0, "TUBB3": 0, "488": 0, "20240101": 0,
	} {
		if got := NumberIn(name); got != want {
			t.Errorf("%q: %d, want %d", name, got, want)
		}
	}
}
