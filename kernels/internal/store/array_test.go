package store

import (
	"math/rand/v2"
	"os"
	"testing"

	"halorun/internal/spill"
)

type scratchFile struct{ *os.File }

func (f scratchFile) Close() { f.File.Close() }

func TestArrayIsASliceWithinItsLimit(t *testing.T) {
	const limit = 100_000
	s := &spill.Allocator{Limit: limit, Create: func() (spill.File, error) {
		f, err := os.CreateTemp(t.TempDir(), "")
		return scratchFile{f}, err
	}}
	defer s.Close()
	a, want, r := Array[int]{Store: s}, []int{}, rand.New(rand.NewPCG(1, 1))
	for i := range 2 * cachedPages * pageLength {
		a.Append(i)
		want = append(want, i)
		if i%200 == 0 {
			at := r.IntN(a.Len())
			a.Set(at, -i)
			want[at] = -i
		}
	}
	for i, v := range want {
		if a.At(i) != v {
			t.Fatalf("element %d is %d, want %d (%v)", i, a.At(i), v, a.Err)
		}
	}
	used := s.Bytes()
	a.Release()
	if used > limit || s.Bytes() != 0 {
		t.Errorf("%d bytes, and %d after Release", used, s.Bytes())
	}
}
