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

func TestLongTestsGetAll(t *testing.T) {
	all := []int{0, 1, 2, 3, 4, 5, 6}
	alike := func(int) []string { return []string{"a"} }
	t.Setenv("HALORUN_TEST_LONG", "")
	some, places := Some(t, all, alike), Places(t, len(all), 3)
	if len(some) != 1 || len(places) != 3 || places[0] > 2 || places[1]/3 != 1 || places[2] != 6 {
		t.Errorf("samples: %v and %v", some, places)
	}
	t.Setenv("HALORUN_TEST_LONG", "1")
	some, places = Some(t, all, alike), Places(t, len(all), 3)
	if !slices.Equal(some, all) || !slices.Equal(places, all) {
		t.Errorf("long: %v and %v", some, places)
	}
}

func TestSharesHaveEveryCaseOnce(t *testing.T) {
	all := []int{0, 1, 2, 3, 4, 5, 6}
	for _, shares := range [][]string{{"1"}, {"1/1"}, {"1/3", "2/3", "3/3"}} {
		var got []int
		drawn := 0
		for _, share := range shares {
			t.Setenv("HALORUN_TEST_LONG", share)
			got = append(got, Some(t, all, nil)...)
			drawn += Share(100)
		}
		slices.Sort(got)
		if !slices.Equal(got, all) {
			t.Errorf("%s have the cases %v", shares, got)
		}
		if drawn < 100 || drawn >= 100+len(shares) {
			t.Errorf("%s draw %d of 100 cases", shares, drawn)
		}
	}
}
