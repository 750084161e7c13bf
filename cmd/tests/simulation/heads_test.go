package simulation

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/testutil/testsample"
	"halorun/job"
	"halorun/launcher"
	"halorun/launcher/jobs"
	"halorun/launcher/observe"
	"halorun/launcher/signals"
	"halorun/ranks/checkpoint"
)

// Several heads run one command with --standby. Their checkpoints are in a store, and their files on a shared disk.
// Head 0 is on host 0, and the others follow the workers and the host that may join. The laws:
//
//   - A job that finishes without standbys finishes with them: only the end of a head that works may cost it.
//   - If one fit head lives, the job finishes, and all standbys that wait learn of that.
//   - OUTPUT is committed once, unless its head is lost before the store has taken the outcome.

// candidate is a machine that may become the head.
type candidate struct {
	Starts time.Duration
	Unfit  bool `json:",omitempty"` // it lacks the keys of the hosts
}

// Kinds of faults of a head. Those of the store are in store_test.go.
const (
	headKilled     = "head killed"
	headTerminated = "head terminated"
)

// drawHeads returns the schedule of a seed for two or three heads.
func drawHeads(seed uint64) schedule {
	r := rand.New(rand.NewPCG(seed, 2))
	s := plain(oneOf(r, "halo", "stream", "threshold", "folder"), fault{})
	s.Seed, s.Hosts, s.IdleHead, s.SharedDisk, s.Faults = seed, oneOf(r, 2, 3), true, true, nil
	s.Pace = between(r, 100*time.Millisecond, time.Second)
	s.Heartbeat = oneOf[time.Duration](r, 5, 5, 5, 15) * time.Second
	s.Checkpoint = oneOf(r, checkpoint.Auto, checkpoint.All)
	s.Heads = []candidate{{Unfit: r.IntN(8) == 0}}
	for range oneOf(r, 1, 2) {
		s.Heads = append(s.Heads, candidate{Starts: between(r, 10*time.Millisecond, time.Second), Unfit: r.IntN(3) == 0})
	}

	for range oneOf(r, 1, 1, 2, 3) {
		f := fault{
			Kind:  oneOf(r, headPaused, headPaused, storeSlow, storeRefuses, leaseRefused, oneSlowRequest, headKilled, headTerminated),
			After: oneOf(r, "first tile", "half", "half", "most", "last tile", "finish"),
			At:    between(r, time.Millisecond, 3*s.Pace), For: between(r, 2*time.Second, 20*time.Second),
			Hosts: []int{s.hostOf(oneOf(r, 0, 0, r.IntN(len(s.Heads))))},
		}
		if f.Kind == storeRefuses && r.IntN(8) == 0 {
			f.For = 2 * time.Minute // longer than the attempts of a request
		}
		f.OneWay = r.IntN(2) == 0
		s.Faults = append(s.Faults, f)
	}
	return s
}

func (s *schedule) hostOf(candidate int) int {
	if candidate == 0 {
		return head
	}
	return s.Hosts + candidate
}

// candidateOn returns nil for a worker.
func (s *schedule) candidateOn(h *host) *candidate {
	for i := range s.Heads {
		if s.hostOf(i) == h.number {
			return &s.Heads[i]
		}
	}
	return nil
}

// term is what has become of a candidate. cluster.mu guards it.
type term struct {
	launcher *proc
	stop     context.CancelCauseFunc
	struck   bool // it was killed or terminated
	worked   bool // its ranks have begun a tile
	attempts int
	outcome  *jobs.Outcome
	err      error
}

// runCandidate does what the command does.
func (c *cluster) runCandidate(ctx context.Context, n int) {
	time.Sleep(c.Heads[n].Starts) // on synctest's clock
	c.mu.Lock()
	p := c.newProc(c.hosts[c.hostOf(n)], "launcher", nil)
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	t := &term{launcher: p, stop: stop}
	c.terms[p.host] = t
	c.mu.Unlock()

	r := kinds[c.Kind].request(p, c.out())
	r.ID, r.Store = job.NewID(), anywhere.Store{Remote: c.store.LauncherOn(p)}
	r.Board = observe.NewBoard(observe.Job{ID: r.ID, Run: r.ID})
	r.Checkpoint.Root, r.Checkpoint.Resume, r.Checkpoint.Standby = c.store.Address("jobs"), true, true
	election := job.Election{
		Request: &r,
		StandBy: func(string) (func(job, host string), func()) { return func(string, string) {}, func() {} },
		Attempt: func(ctx context.Context, role job.Role) (*job.Report, error) {
			c.note("%s is the head", p.host.name)
			c.mu.Lock()
			t.attempts, c.leader = t.attempts+1, t
			c.mu.Unlock()
			r.Launch.Fleet = launcher.NewFleet()
			return role.Run(ctx, r)
		},
	}
	outcome, err := election.Run(ctx)
	c.note("END of %s: %+v, %v", p.host.name, outcome, err)

	c.mu.Lock()
	defer c.mu.Unlock()
	t.outcome, t.err = outcome, err
	p.signal(syscall.SIGKILL)
}

// strike ends a head. The caller holds c.mu.
func (c *cluster) strike(f *fault) {
	t := c.terms[c.hosts[f.Hosts[0]]]
	if t == nil {
		return
	}
	t.struck = true
	if f.Kind == headKilled {
		t.launcher.signal(syscall.SIGKILL)
	}
	t.stop(signals.Stopped{Signal: syscall.SIGTERM})
}

// runHeads returns the cluster after all its heads have ended, and the law that is broken, if any.
func runHeads(t *testing.T, s schedule) (c *cluster, broken error) {
	want, store := referenceFor(t, s.Kind), remotetest.New(t, remotetest.Blob)
	broken = inBubble(t, s, func(t *testing.T, dir string) error {
		c = newCluster(t.Context(), s, dir, want)
		c.store = store
		if err := os.MkdirAll(c.out(), 0o777); err != nil {
			return err
		}
		running.Store(c)
		go c.runTimers(c.job)

		var all sync.WaitGroup
		ctx, cancel := context.WithTimeoutCause(c.job, hangTime, errHangs)
		defer cancel()
		for n := range s.Heads {
			all.Go(func() { c.runCandidate(ctx, n) })
		}
		all.Wait()
		time.Sleep(3 * c.Heartbeat) // on synctest's clock, so that agents end themselves
		c.endJob(nil)
		time.Sleep(hangTime) // on synctest's clock, so that the last timers fire
		synctest.Wait()
		return cmp.Or(c.checkHeads(), c.checkProcesses())
	})
	if broken != nil {
		t.Errorf("seed %d, %s: %v", s.Seed, s.Kind, broken)
	}
	if broken != nil || *timeline {
		text, _ := json.Marshal(s)
		t.Logf("the schedule:\n%s\n%s", text, strings.Join(c.timeline, "\n"))
	}
	return c, broken
}

func (c *cluster) checkHeads() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.noteCommit()
	terms := slices.Collect(maps.Values(c.terms))
	isFinished := slices.ContainsFunc(terms, func(t *term) bool { return t.err == nil })
	lostWorker := slices.ContainsFunc(terms, func(t *term) bool { return t.struck && t.worked })

	for h, t := range c.terms {
		wasReplaced := errors.As(t.err, new(*job.TakenOver))
		switch {
		case errors.Is(t.err, errHangs):
			return fmt.Errorf("%s: %w", h.name, errHangs)
		case t.outcome != nil && t.outcome.Status != 0:
			return fmt.Errorf("%s was told to give up: %+v", h.name, t.outcome)
		case t.err == nil, t.struck:
		case c.candidateOn(h).Unfit && (job.Status(t.err) == job.StatusStart || wasReplaced):
		case !wasReplaced || (!isFinished && !lostWorker):
			return fmt.Errorf("%s is fit, but has given up: %w", h.name, t.err)
		}
	}

	files := resultsIn(c.out())
	maps.DeleteFunc(files, func(name string, _ []byte) bool { return lostWorker && strings.Contains(name, ".halorun") })
	if isFinished && !maps.EqualFunc(files, c.want.files, bytes.Equal) {
		return fmt.Errorf("the files are %v; one rank writes %v", files, c.want.files)
	}
	if len(c.commits) > 1 && !c.troubledCommit {
		return fmt.Errorf("OUTPUT was committed %d times", len(c.commits))
	}
	return nil
}

// noteCommit looks for a new OUTPUT of a job on one image. The caller holds c.mu.
func (c *cluster) noteCommit() {
	if len(c.want.files) > 1 {
		return
	}
	for name := range c.want.files {
		st, err := os.Stat(filepath.Join(c.out(), name))
		if err == nil && !slices.ContainsFunc(c.commits, func(o os.FileInfo) bool { return os.SameFile(o, st) }) {
			c.commits = append(c.commits, st)
		}
	}
}

func TestStandbysNeverMakeAJobWorse(t *testing.T) {
	first, count := uint64(1), uint64(shortRun/4)
	if !testing.Short() || *seeds > 0 {
		first, count = testsample.Seed(t), cmp.Or(*seeds, fullRun/4)
	}
	for seed := first; seed < first+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runHeads(t, drawHeads(seed)) })
	}
}

// twoHeads returns a job of about a minute, with a standby and one fault of the first head.
func twoHeads(kind string, lasts, heartbeat time.Duration) schedule {
	s := plain("halo", fault{Kind: kind, For: lasts, Hosts: []int{head}})
	s.Hosts, s.IdleHead, s.SharedDisk, s.Pace, s.Heartbeat = 2, true, true, 4*time.Second, heartbeat
	s.Heads, s.Checkpoint, s.Faults[0].After = []candidate{{}, {Starts: time.Second}}, checkpoint.All, "half"
	return s
}

func TestWhoLeadsAfterAFault(t *testing.T) {
	const usual = launcher.DefaultHeartbeat
	for name, c := range map[string]struct {
		schedule
		unfit    bool
		attempts [2]int
	}{
		"a busy store":              {schedule: twoHeads(leaseRefused, 16*time.Second, usual), attempts: [2]int{1, 1}},
		"one slow request":          {schedule: twoHeads(oneSlowRequest, 12*time.Second, usual), attempts: [2]int{1, 0}},
		"a pause":                   {schedule: twoHeads(headPaused, 7*time.Second, usual), attempts: [2]int{1, 1}},
		"a pause, a long heartbeat": {schedule: twoHeads(headPaused, 7*time.Second, time.Minute), attempts: [2]int{1, 0}},
		"a pause, an unfit standby": {schedule: twoHeads(headPaused, 7*time.Second, usual), unfit: true, attempts: [2]int{2, 1}},
		"a death, a long heartbeat": {schedule: twoHeads(headKilled, 0, time.Minute), attempts: [2]int{1, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			c.Heads[1].Unfit = c.unfit
			got, _ := runHeads(t, c.schedule)
			for n, want := range c.attempts {
				if attempts := got.terms[got.hosts[c.hostOf(n)]].attempts; attempts != want {
					t.Errorf("head %d has made %d attempts, want %d:\n%s", n, attempts, want, strings.Join(got.timeline, "\n"))
				}
			}
		})
	}
}

func TestStandbyLearnsOfSuccessBeforeCheckpointsAreRemoved(t *testing.T) {
	s := twoHeads(headKilled, 0, time.Minute)
	s.Faults[0].After, s.Faults[0].At = "removal", 0
	c, _ := runHeads(t, s)
	if standby := c.terms[c.hosts[s.hostOf(1)]]; !c.terms[c.hosts[head]].struck || standby.attempts > 0 || standby.outcome == nil {
		t.Errorf("the standby has ended with %+v:\n%s", standby, strings.Join(c.timeline, "\n"))
	}
}

func TestCutOffHeadPassesTheJobOn(t *testing.T) {
	for unfit, want := range map[bool][2]int{false: {1, 1}, true: {2, 1}} {
		s := twoHeads(cut, 0, launcher.DefaultHeartbeat)
		s.Faults[0].Peers, s.Faults[0].SSH, s.Heads[1].Unfit = s.placed(), true, unfit
		c, _ := runHeads(t, s)
		first, standby := c.terms[c.hosts[head]], c.terms[c.hosts[s.hostOf(1)]]
		if first.err != nil || [2]int{first.attempts, standby.attempts} != want {
			t.Errorf("unfit %t: the heads have ended with %+v and %+v:\n%s", unfit, first, standby, strings.Join(c.timeline, "\n"))
		}
	}
}
