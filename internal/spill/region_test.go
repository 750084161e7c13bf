package spill_test

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/scratch"
	"halorun/internal/spill"
)

// Regions in memory and in a shared file behave like separate slices.
func TestRegionIsASlice(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a := spill.Allocator{Create: scratch.ForAllocator(scratch.InMemory)}
		defer a.Close()
		must := func(err error) {
			if err != nil {
				t.Fatal(err)
			}
		}
		want := rapid.SliceOf(rapid.SliceOf(rapid.Byte())).Draw(t, "contents")
		var regions []spill.Region
		var buffer []byte
		for _, content := range want {
			r := spill.InMemory(make([]byte, len(content)))
			if rapid.Bool().Draw(t, "spills") {
				var err error
				r, err = a.InFile(r.Size)
				must(err)
			}
			must(r.Write(0, content))
			regions = append(regions, r)
		}
		for i, r := range regions {
			at := rapid.Int64Range(0, r.Size).Draw(t, "at")
			change := rapid.SliceOfN(rapid.Byte(), 0, int(r.Size-at)).Draw(t, "change")
			draft := r.Draft(at, len(change), &buffer)
			copy(draft, change)
			copy(want[i][at:], change)
			must(r.Write(at, draft))
			if got, err := r.Read(at, len(change), new([]byte)); err != nil || !bytes.Equal(got, change) {
				t.Fatalf("read %v, want %v (%v)", got, change, err)
			}
		}
		for i, r := range regions {
			if got, err := r.All(&buffer); err != nil || !bytes.Equal(got, want[i]) {
				t.Fatalf("region %d has %v, want %v (%v)", i, got, want[i], err)
			}
		}
	})
}
