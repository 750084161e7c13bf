package pathmap

import (
	"maps"
	"testing"

	"pgregory.net/rapid"
)

func TestEqualsMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var m Map[int]
		want := make(map[string]int)
		for _, path := range rapid.SliceOfN(rapid.StringMatching(`[ab/\x00]{0,5}`), 50, 300).Draw(t, "paths") {
			if got := m.Get(path); got != want[path] {
				t.Fatalf("%q has %d, want %d", path, got, want[path])
			}
			*m.Put(path)++
			want[path]++
		}

		got := make(map[string]int)
		for id := range m.IDs() {
			got[m.Path(id)] = *m.At(id)
		}
		if !maps.Equal(got, want) || m.Len() != len(want) {
			t.Errorf("%d paths: %v, want %v", m.Len(), got, want)
		}
	})
}
