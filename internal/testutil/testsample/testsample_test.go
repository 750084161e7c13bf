package testsample

import (
	"fmt"
	"slices"
	"testing"
)

// TestCover checks that a sample contains every feature and no unnecessary case, and that the same
// seed gives the same sample.
func TestCover(t *testing.T) {
	type pair struct{ a, b int }
	var all []pair
	for a := range 5 {
		for b := range 7 {
			all = append(all, pair{a, b})
		}
	}
	features := func(p pair) []string { return []string{fmt.Sprint("a", p.a), fmt.Sprint("b", p.b)} }
	t.Setenv(Variable, "3")
	drawn := Cover(t, all, features)
	seen := make(map[string]bool)
	for _, p := range drawn {
		for _, f := range features(p) {
			seen[f] = true
		}
	}
	if len(seen) != 5+7 || len(drawn) > 5+7 {
		t.Errorf("%d features in %d cases: %v", len(seen), len(drawn), drawn)
	}
	if again := Cover(t, all, features); !slices.Equal(again, drawn) {
		t.Errorf("%v, then %v", drawn, again)
	}
	t.Setenv(Variable, "4")
	if other := Cover(t, all, features); slices.Equal(other, drawn) {
		t.Errorf("another seed draws the same sample, %v", other)
	}
}

func TestPlaces(t *testing.T) {
	if places := Places(t, 7, 3); len(places) != 3 || places[0] > 2 || places[1]/3 != 1 || places[2] != 6 {
		t.Errorf("the places are %v, want one in each run of 3", places)
	}
}
