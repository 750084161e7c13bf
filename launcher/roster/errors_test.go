package roster

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"halorun/hostfiles"
	"halorun/launcher/control"
)

type ownStatus struct{ error }

func (ownStatus) ExitStatus() int { return 42 }

func TestExitStatus(t *testing.T) {
	plain := errors.New("why")
	for err, want := range map[error]int{
		plain:                             99,
		&HostError{Err: ownStatus{plain}}: 42,
		&RankFailed{Status: 3}:            3,
		&RankDied{}:                       control.StatusRanks,
		&tooOften{err: &RankDied{}}:       control.StatusRanks,
		&StartError{Err: plain}:           control.StatusStart,
		&HostError{Err: plain}:            control.StatusStart,
	} {
		if got := ExitStatus(fmt.Errorf("job: %w", err), 99); got != want {
			t.Errorf("%#v: status %d, want %d", err, got, want)
		}
	}
}

func TestMessagesStateEachFactOnce(t *testing.T) {
	node, why, silence := hostfiles.Host{Name: "node"}, errors.New("why"), new(control.NoAnswer)
	rank, agent := &RankDied{Rank: 7, Host: "node", How: "why"}, &RankDied{Rank: AgentRank, Host: "node", How: "why"}
	failed := &RankFailed{Rank: 7, Host: "node", Message: "why"}
	for _, c := range []struct {
		message    any
		has, lacks string
	}{
		{&StartError{Rank: 7, Host: "node", Err: silence}, "7 node launch-timeout", ""},
		{&StartError{Rank: AgentRank, Host: "node", Err: silence}, "agent node", "launch-timeout"},
		{&StartError{Rank: HeadRank, Host: "node", Err: why}, "INPUT node why", "launch-timeout -2"},
		{failed, "7 node why", ""},
		{&RankFailed{Rank: 7, Host: "node", Message: failed.Words()}, "7 node why", ""},
		{&RankFailed{Rank: 7, Host: "node", Message: "node: why", UserCode: true}, "node why", "7"},
		{rank, "7 node why", ""},
		{agent, "node why", "agent -1"},
		{&tooOften{agent, 7, 3}, "node why 7 3 max-restarts", ""},
		{OfHost(node, why), "node why", ""},
		{OfHost(node, OfHost(node, why)), "node why", ""},
		{OfHost(node, agent), "node why", ""},
		{OfHost(node, rank), "7 why", ""},
		{howOf(rank), "why", "7 node"},
		{howOf(agent), "node why", ""},
		{howOf(why), "why", ""},
		{Event{What: "why", Action: "remedy"}, "why remedy", ""},
		{Event{What: "why"}, "why", ";"},
		{RankName(7) + RankName(AgentRank) + RankName(HeadRank), "7 agent head", ""},
	} {
		text := fmt.Sprint(c.message)
		for _, fact := range strings.Fields(c.has) {
			if n := strings.Count(text, fact); n != 1 {
				t.Errorf("%q has %q %d times", text, fact, n)
			}
		}
		for _, fact := range strings.Fields(c.lacks) {
			if strings.Contains(text, fact) {
				t.Errorf("%q has %q", text, fact)
			}
		}
	}
	if err := OfHost(node, nil); err != nil {
		t.Errorf("success has become %v", err)
	}
}

func TestLossOfWholeHost(t *testing.T) {
	for died, want := range map[RankDied]bool{
		{Rank: AgentRank, Cause: Silent}:      true,
		{Rank: AgentRank, Cause: Unconnected}: true,
		{Rank: AgentRank, Cause: Nonsense}:    false,
		{Rank: 1, Cause: Silent}:              false,
	} {
		if got := died.IsOfHost(); got != want {
			t.Errorf("%+v: %v", died, got)
		}
	}
}
