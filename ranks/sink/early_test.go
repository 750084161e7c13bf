package sink

import (
	"cmp"
	"context"
	"sync/atomic"
	"testing"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/ranks/group"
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

// On a fast link, messages would otherwise grow to many megabytes, and the head holds those of all members.
func TestEarlyMessagesKeepToTheirLimit(t *testing.T) {
	const most, all = 100 << 10, 4 << 20
	commtest.Run(t, 2, commtest.Options{}, func(ctx context.Context, w *comm.World) error {
		g := &group.Group{World: w, Ranks: 2}
		tag := g.Tag()
		if !g.IsHead() {
			to := toHead{ctx: ctx, group: g, tag: tag, most: most}
			return cmp.Or(to.write(make([]byte, all)), to.flush())
		}
		for got := 0; got < all; {
			message, err := g.RecvBytes(ctx, 1, tag, most)
			if err != nil {
				return err
			}
			got += len(message)
		}
		return nil
	})
}

// The job must wait for each piece that a member has encoded, so a member with a slow link encodes few in advance.
func TestThreadsWaitForASlowLink(t *testing.T) {
	s := kinds["segments apart"]
	s.hosts = "ac"
	play(t, s, func(j *job) {
		var sent, most atomic.Int64
		j.tileTime = time.Millisecond
		j.hook = func(p *process, e event, n int) error {
			switch {
			case p.host != 'c' || e.call != "Write":
			case e.op == "send":
				sent.Add(1)
				select { // synctest's clock
				case <-time.After(20 * time.Millisecond):
				case <-j.ctx.Done():
				}
			case e.op == "compute" && sent.Load() <= 1:
				most.Store(int64(n))
			}
			return nil
		}
		j.finish()
		j.equal("few tiles are computed while the first one is sent", most.Load() <= 3, true)
		j.equal("the member has more tiles", j.count(1, "compute") > 3, true)
	})
}
