package program

import (
	"testing"

	"pgregory.net/rapid"
)

// In any order of saves, losses and late records, all ranks get the step that was completed last, from one epoch.
func TestRestoreGivesTheNewestCompleteStep(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ranks := rapid.Int32Range(1, 3).Draw(t, "ranks")
		s, want := &steps{ranks: int(ranks)}, header{Step: noStep}
		for epoch := uint32(1); epoch < 5; epoch++ {
			first, saves, savers := want.Step+1, make([]int64, ranks), make(map[int64]int32)
			for _, rank := range rapid.SliceOf(rapid.Int32Range(0, ranks-1)).Draw(t, "order") {
				saved := header{Epoch: epoch, Rank: rank, Step: first + saves[rank]}
				s.answer(record{header: saved})
				s.answer(record{header: header{Epoch: epoch - 1, Rank: (rank + 1) % ranks, Step: saved.Step}})
				saves[rank]++
				savers[saved.Step]++
				if savers[saved.Step] == ranks {
					want = saved
				}
			}

			for rank := range ranks {
				got := s.answer(record{header: header{Epoch: epoch + 1, Rank: rank, Step: noStep}})
				if got.Step != want.Step || got.Rank != rank || (got.Step != noStep && got.Epoch != want.Epoch) {
					t.Fatalf("rank %d gets %+v, want the step and the epoch of %+v", rank, got.header, want)
				}
			}
		}
	})
}
