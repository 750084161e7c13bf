package monitor

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"halorun/hostfiles"
	"halorun/launcher/observe"
	"halorun/launcher/observe/progress"
	"halorun/launcher/roster"
)

// All views show the hosts that change. A rank that has left is not missed, and the remaining time
// is known across the planned epoch.
func TestChangingHosts(t *testing.T) {
	b := observe.NewBoard(observe.Job{Size: 4})
	b.Describe("j", observe.Image{Width: 100, Height: 100}, nil)
	var m progress.Meter
	look := func(epoch, left int) (observe.Status, progress.Standing) {
		for rank, host := range []string{"vm1", "vm2", "vm3"} {
			b.Progress(reported(rank, uint32(rank), host, fmt.Appendf(nil, `{"epoch":%d,"all":100,"left":%d}`, epoch, left)))
		}
		s := b.Snapshot()
		s.Time = time.Unix(int64(epoch), 0)
		return s, m.Take(&s)
	}
	look(1, 60)
	b.Event(roster.Event{Kind: roster.HostLeft})
	b.FollowHosts(func() []roster.HostStatus {
		return []roster.HostStatus{
			{Host: hostfiles.Host{Name: "vm1"}, State: roster.StateWorking, Ranks: []int{0}},
			{Host: hostfiles.Host{Name: "vm2"}, State: roster.StateDraining, Ranks: []int{1}},
			{Host: hostfiles.Host{Name: "vm3"}, State: roster.StateLeft, Drained: []int{2, 3}},
			{Host: hostfiles.Host{Name: "vm4"}, State: roster.StateArriving},
		}
	})
	s, st := look(2, 50)
	if len(s.Left) != 1 || len(s.Lost) != 0 || !slices.Equal(s.Hosts, []string{"vm1", "vm2"}) || st.Fraction != 0.5 || st.Left != 5*time.Second {
		t.Errorf("%+v, %+v", s, st)
	}
	if h := healthOf(&s, &st, time.Second); h.Reason != "" || h.Ranks != 2 || h.Heard != 2 {
		t.Errorf("%+v", h)
	}
	var metrics strings.Builder
	if err := writeMetrics(&metrics, &s, &st); err != nil {
		t.Fatal(err)
	}
	top := (&Job{Status: s, standing: st}).lines(80, 24)
	for _, text := range []string{metrics.String(), strings.Join(top, "\n"), st.Sentence()} {
		for _, fact := range []string{"vm2", "draining", "vm3", "left", "vm4", "arriving"} {
			if !strings.Contains(text, fact) {
				t.Errorf("%s is missing in %s", fact, text)
			}
		}
	}
}
