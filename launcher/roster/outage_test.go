package roster

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"halorun/launcher/control"
)

func TestHeadWithoutSlotsWaits(t *testing.T) {
	for _, keep := range []bool{false, true} {
		for down, onHead := range map[time.Duration]bool{8 * time.Second: false, time.Minute: false, 70 * time.Second: true} {
			w := newCluster(recalling(Config{Policy: Policy{KeepSlots: keep, OutageWait: time.Minute}}), 0, 3, 1)
			w.config.MaxRestarts = 3
			want := w.loads()
			w.step(Disconnected{Host: 1, Cause: Silent})
			w.step(Disconnected{Host: 2, Cause: Unconnected})
			w.pass(down, true)
			w.pass(lastRecall, false)

			if w.end != nil {
				t.Fatal(w.end.Err)
			}
			ran := slices.ContainsFunc(w.seats.members, func(m *member) bool { return m.host == w.hosts.head && m.Rank != HeadRank })
			if ran != onHead {
				t.Errorf("KeepSlots %v, down for %v: ranks on the head: %v", keep, down, ran)
			}
			if got := w.loads(); !slices.Equal(got, want) {
				t.Errorf("KeepSlots %v, down for %v: ranks %v, want %v", keep, down, got, want)
			}
		}
	}
}

func TestHeadThatCannotTakeOver(t *testing.T) {
	w := newCluster(recalling(Config{Policy: Policy{KeepSlots: true, OutageWait: time.Minute}}), 0, 1)
	w.step(Disconnected{Host: 1, Cause: Silent})
	w.pass(2*time.Minute, true)
	w.step(Received{0, &control.Finished{Member: w.seats.all[0].Member, Epoch: w.start.Epoch, Status: control.StatusStart, UserCode: true}})
	if failed, ok := w.end.Err.(*RankFailed); !ok || failed.Status != control.StatusRanks {
		t.Errorf("%#v", w.end.Err)
	}
}

func TestSkippedHostJoins(t *testing.T) {
	hosts := []Host{{Host: entry(0, 1), Machine: "0"}, {Host: entry(1, 4), Failed: true}}
	w := newWorld(recalling(Config{Hosts: hosts, Placement: []int{0, 1, 1, 1}, Policy: Policy{SkipUnreachable: true}}), rand.New(rand.NewPCG(1, 1)))
	w.pass(time.Minute, true)
	w.pass(lastRecall, false)
	if got := w.loads(); !slices.Equal(got, []int{1, 3}) {
		t.Errorf("ranks %v", got)
	}
}
