package agent

import (
	"reflect"
	"testing"
)

func TestShares(t *testing.T) {
	cores := [][]int{{0, 4}, {1, 5}, {2, 6}}
	for _, c := range []struct {
		ranks, threads int
		want           [][]int
	}{
		{1, 1, [][]int{{0, 4}}},
		{3, 1, [][]int{{0, 4}, {1, 5}, {2, 6}}},
		{2, 2, [][]int{{0, 1, 4, 5}, {0, 2, 4, 6}}}, // there are too few cores
		{4, 1, [][]int{{0, 4}, {1, 5}, {2, 6}, {0, 4}}},
		{1, 9, [][]int{{0, 1, 2, 4, 5, 6}}},
	} {
		if got := assignCores(cores, c.ranks, c.threads); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%d ranks of %d threads: %v; want %v", c.ranks, c.threads, got, c.want)
		}
	}
	if got := assignCores(nil, 2, 1); len(got) != 2 || got[0] != nil {
		t.Errorf("of no cores: %v", got)
	}
}
