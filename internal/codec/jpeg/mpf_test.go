package jpeg

import "testing"

func FuzzCountImages(f *testing.F) {
	f.Add([]byte("II*\x00\x08\x00\x00\x00\x01\x00\x02\xb0\x07\x00\x20\x00\x00\x00\x02\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, index []byte) {
		if n := countImages(index); n > len(index)/16 {
			t.Errorf("%d pictures in %d bytes", n, len(index))
		}
	})
}
