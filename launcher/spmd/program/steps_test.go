package program

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/notice"
)

func dataOf(h header) []byte { return fmt.Appendf(nil, "%+v", h) }

// In any order of saves, losses and late records, all ranks get the step that was completed last,
// from one epoch, whether it is in memory or in the scratch file.
func TestRestoreGivesTheNewestCompleteStep(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ranks := rapid.Int32Range(1, 3).Draw(t, "ranks")
		s, want := newSteps(int(ranks), func(notice.Text) {}), header{Step: noStep}
		defer s.store.Close()
		s.store.Limit = rapid.Int64Range(0, 300).Draw(t, "memory")
		for epoch := uint32(1); epoch < 5; epoch++ {
			first, saves, savers := want.Step+1, make([]int64, ranks), make(map[int64]int32)
			for _, rank := range rapid.SliceOf(rapid.Int32Range(0, ranks-1)).Draw(t, "order") {
				saved := header{Epoch: epoch, Rank: rank, Step: first + saves[rank]}
				s.answer(record{saved, [][]byte{dataOf(saved)}})
				s.answer(record{header: header{Epoch: epoch - 1, Rank: (rank + 1) % ranks, Step: saved.Step}})
				saves[rank]++
				savers[saved.Step]++
				if savers[saved.Step] == ranks {
					want = saved
				}
			}

			for rank := range ranks {
				got, err := s.answer(record{header: header{Epoch: epoch + 1, Rank: rank, Step: noStep}})
				if got.Step != want.Step || got.Rank != rank || (got.Step != noStep && got.Epoch != want.Epoch) {
					t.Fatalf("rank %d gets %+v, want the step and the epoch of %+v", rank, got.header, want)
				}
				if got.Step != noStep && !bytes.Equal(bytes.Join(got.pieces, nil), dataOf(got.header)) {
					t.Fatalf("%+v has the data %q: %v", got.header, got.pieces, err)
				}
			}
		}
	})
}

func TestSavesOfOneRankAreBoundedAndNamedOnce(t *testing.T) {
	var said []string
	s := newSteps(2, func(text notice.Text) { said = append(said, text.String()) })
	defer s.store.Close()
	s.store.Limit = 4 * pieceBytes
	for step := range int64(30) {
		if _, err := s.answer(record{header{Step: step}, [][]byte{make([]byte, pieceBytes)}}); err != nil {
			t.Fatal(err)
		}
	}
	s.finish()

	if s.store.Bytes() > s.store.Limit {
		t.Errorf("%d bytes are in memory", s.store.Bytes())
	}
	if len(said) != 1 || !strings.Contains(said[0], "rank 1 has not saved step 0") {
		t.Errorf("the notices are %q", said)
	}
}
