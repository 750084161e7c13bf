package launcher

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"halorun/launcher/control"
	"halorun/launcher/roster"
)

// Every host has at most Fanout children, the hosts of a level share theirs evenly, and the tree has no cycles.
func TestTree(t *testing.T) {
	for _, fanout := range []int{1, 2, 3, 32} {
		children := make(map[int]int)
		for i := range 1100 {
			p := parentOf(i, fanout)
			children[p]++
			if p >= i || children[p] > fanout {
				t.Fatalf("fan-out %d: host %d is child %d of host %d", fanout, i, children[p], p)
			}
			if children[0] > children[fanout-1]+1 {
				t.Fatalf("fan-out %d: the numbers of children are %v", fanout, children)
			}
		}
	}
}

func TestTogether(t *testing.T) {
	var failed []error
	for i := range 14 {
		failed = append(failed, &roster.HostError{Host: fmt.Sprintf("h%d", i), Err: errors.New("why")})
	}
	if got := joinHostErrors(failed[:1]); got != failed[0] {
		t.Error(got)
	}
	all := joinHostErrors(failed)
	if !errors.Is(all, failed[0]) {
		t.Errorf("%v; want %v in it", all, failed[0])
	}
	for i := range failed {
		if name := fmt.Sprintf("h%d", i); strings.Contains(all.Error(), name) != (i <= 10) {
			t.Errorf("%v; want 11 names, and not %s", all, name)
		}
	}
	if !strings.Contains(all.Error(), "3") || !strings.Contains(all.Error(), "halorun hosts check") {
		t.Errorf("%v; want the number of further hosts, and the command that shows the reasons", all)
	}
}

func TestEachEpochHasItsKey(t *testing.T) {
	j, a := &job{launch: &launch{config: new(Config)}}, &agentProcess{local: true, out: control.NewOutbox(nil)}
	s := []*control.Start{{Epoch: 1}, {Epoch: 1}, {Epoch: 2}}
	for _, s := range s {
		j.send(a, s)
	}
	if !slices.Equal(s[0].Key, s[1].Key) || slices.Equal(s[1].Key, s[2].Key) {
		t.Error(s[0].Key, s[1].Key, s[2].Key)
	}
}
