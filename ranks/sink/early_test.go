package sink

import (
	"testing"
	"time"
)

// placedAtEnd leaves the head no room for pieces that arrive early.
func placedAtEnd(c *Config) { c.ScratchRoom = func() int64 { return 0 } }

func TestPiecesReachTheHeadWhileThreadsCompute(t *testing.T) {
	for _, kind := range []string{"segments apart", "folder"} {
		play(t, kinds[kind], func(j *job) {
			j.tileTime = time.Millisecond
			j.finish()
			j.equal(kind+": messages while threads compute", j.count(anyone, "send", "Write") > 2*len(j.members), true)
		})
	}
}

// A head that only serves is the last member, so its rank changes with their number.
func TestEarlyPiecesOutlastChangesOfMembers(t *testing.T) {
	for _, kind := range []string{"segments apart", "folder"} {
		for _, change := range []func(*job){func(j *job) { j.lose(0) }, func(j *job) { j.join('c') }} {
			s := kinds[kind]
			s.hosts, s.idleHead = "ccca", true
			play(t, s, func(j *job) {
				j.tileTime = time.Millisecond
				j.advance(2)
				change(j)
				j.finish()
			})
		}
	}
}
