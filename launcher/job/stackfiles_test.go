package job

import "testing"

func TestNaturalOrder(t *testing.T) {
	sorted := []string{"1.tif", "02.tif", "2.tif", "2a.tif", "10.tif", "99999999999999999999.tif", "a/z2", "a/z10", "a.tif", "t2z10", "t10z2", "t10z2b"}
	for i, a := range sorted {
		for _, b := range sorted[i+1:] {
			if compareNaturally(a, b) >= 0 || compareNaturally(b, a) <= 0 {
				t.Errorf("%s is not before %s", a, b)
			}
		}
	}
}
