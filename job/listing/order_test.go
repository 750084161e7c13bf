package listing

import (
	"strings"
	"testing"

	"halorun/internal/raster"
)

func TestNaturalOrder(t *testing.T) {
	sorted := []string{"1.tif", "02.tif", "2.tif", "2a.tif", "10.tif", "99999999999999999999.tif", "a/z2", "a/z10", "a.tif", "t2z10", "t10z2", "t10z2b"}
	for i, a := range sorted {
		for _, b := range sorted[i+1:] {
			if CompareNaturally(a, b) >= 0 || CompareNaturally(b, a) <= 0 {
				t.Errorf("%s is not before %s", a, b)
			}
		}
	}
}

func TestGapInNumbers(t *testing.T) {
	for names, after := range map[string]string{
		"z08.tif z09.tif z11.tif": "z11", "8 9 10 12 13": "12", "s2_z0_c1 s2_z5_c1 s2_z15_c1 s2_z20_c1": "z15",
		"/20240101_001 /20240101_002 /20240101_004": "004", "/2024-01-05_1 /2024-01-05_2 /2024-01-05_4": "_4",
		"z1": "", "z1 z7": "", "z01 z1 z2": "", "a b d": "", "z0 z5 z10 z15": "", "z0 z2 z5 z7 z10": "", "1 2 4 8 16": "",
		"20240130 20240131 20240201": "", "/2024-01-01 /2024-01-02 /2024-01-04": "", "y2019 y2020 y2022": "",
		"01.03.2024.tif 02.03.2024.tif 05.03.2024.tif": "", "A2023364 A2023365 A2024001": "",
	} {
		got := strings.Join(GapNotices(raster.FilesAlong("z", strings.Fields(names))), "")
		if (got == "") != (after == "") || !strings.Contains(got, after) {
			t.Errorf("%s: %q", names, got)
		}
	}
}
