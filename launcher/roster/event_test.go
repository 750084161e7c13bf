package roster

import "testing"

func TestPlannedEvents(t *testing.T) {
	for kind, want := range map[Kind]bool{
		HostArriving: true, HostJoined: true, HostDraining: true, HostLeft: true, HostRefused: false, SetAside: false, AgentLost: false,
	} {
		if got := (Event{Kind: kind}).Planned(); got != want {
			t.Errorf("%s: %v", kind, got)
		}
	}
}

func TestRemediedEvents(t *testing.T) {
	for event, want := range map[Event]bool{
		{Kind: RankReplaced, Action: "a new process takes over"}: true,
		{Kind: JobFailed, Action: "the job ends"}:                false,
		{Kind: JobResumed}: false,
	} {
		if got := event.Remedied(); got != want {
			t.Errorf("%s: %v", event.Kind, got)
		}
	}
}
