package shared

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/byterange"
	"halorun/internal/testutil/testsample"
)

// No buffer overlaps another, each is in the file, and the file does not grow with their number.
func TestBuffersHaveOneOwnerAndAreUsedAgain(t *testing.T) {
	if file() == nil {
		t.Skip("this system shares no memory")
	}
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	var held [8][]byte
	for step := range 1000 {
		owner := rng.IntN(len(held))
		if b := held[owner]; b != nil {
			place, inFile := Find(b), make([]byte, len(b))
			_, err := file().ReadAt(inFile, place.Offset+int64(place.At))
			if bytes.Count(inFile, []byte{byte(1 + owner)}) != len(b) {
				t.Fatalf("step %d: the file lacks the bytes of a buffer: %v", step, err)
			}
			if Put(inFile) || !Put(b[:1]) {
				t.Fatal("Put mistakes the memory")
			}
		}
		held[owner] = Get(Least + rng.IntN(500_000))
		copy(held[owner], bytes.Repeat([]byte{byte(1 + owner)}, len(held[owner])))
		if step%100 == 0 {
			discardFree()
		}
	}

	for _, b := range held {
		Put(b)
	}
	if len(all.mappings) != 1 || !slices.Equal(all.mappings[0].free, byterange.Set{{To: all.end}}) {
		t.Errorf("the file has %d bytes; free are %v", all.end, all.mappings[0].free)
	}
}
