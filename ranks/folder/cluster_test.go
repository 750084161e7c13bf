package folder_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/machine"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/job/listing"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
	"halorun/ranks/meter"
)

// end is one end of a link in memory.
type end struct {
	in, out chan []byte
	*cut
}

// cut ends a link.
type cut struct {
	once sync.Once
	done chan struct{}
	err  error
}

func (c *cut) end(err error) {
	c.once.Do(func() {
		c.err = err
		close(c.done)
	})
}

func newLink() (a, b end) {
	c := &cut{done: make(chan struct{})}
	x, y := make(chan []byte, 32), make(chan []byte, 32)
	return end{x, y, c}, end{y, x, c}
}

func (e end) Send(ctx context.Context, parts ...[]byte) error {
	select {
	case e.out <- bytes.Join(parts, nil):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-e.done:
		return e.err
	}
}

func (e end) Recv(ctx context.Context) ([]byte, error) {
	select {
	case b := <-e.in:
		return b, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case <-e.done:
	}
	select {
	case b := <-e.in:
		return b, nil
	default:
		return nil, e.err
	}
}

var (
	errDead    = errors.New("was killed by the test")
	errStopped = fmt.Errorf("the test stopped the job: %w", context.Canceled)
)

// attempt is an attempt at a job. It replaces lost members, as the launcher does.
type attempt struct {
	t          testing.TB
	photos     *photos
	setup      setup
	job        folder.Job
	dispatcher *folder.Dispatcher
	listed     int
	resumed    int
	at         func(step string) // called by all processes at their steps; may be nil
	// steps returns after how many steps a new process of a seat dies; 0 means never.
	steps func(seat int) int64
	// limit is after what time the whole job is stopped; 0 means never.
	limit time.Duration
	done  bool // all images are finished

	serving  sync.WaitGroup
	mu       sync.Mutex
	stopped  bool
	seats    []*process
	nextID   uint32
	epoch    uint32
	endEpoch context.CancelFunc
	results  chan result // of members that were not lost
	losses   int
}

// process is a member and its link.
type process struct {
	*folder.Member
	id    uint32
	link  end
	fate  *commtest.Fate
	enter chan folder.Epoch
	dead  bool
	kill  context.CancelCauseFunc
	ended chan struct{} // closed when it touches no file any more
}

type result struct {
	*process
	err error
}

// begin begins an attempt as the launcher does. It reads from the journal what earlier attempts
// finished.
func (p *photos) begin(t testing.TB, s setup, out string, log *os.File, change func(*folder.Job)) *attempt {
	t.Helper()
	a := &attempt{t: t, photos: p, setup: s, results: make(chan result), steps: func(int) int64 { return 0 }}
	a.job = folder.Job{
		Output: out, Temp: filepath.Join(out, folder.TempName("12345678")),
		Recipe:    recipe.Recipe{Read: raster.Options{Request: raster.Request{MaxPixels: 1 << 30}}, Ops: p.ops, Quality: 90},
		Resources: machine.Resources{Threads: s.threads}, ImageMemory: folder.DefaultMemory, Options: ranks.Options{Split: s.large},
		Checkpoint: checkpoint.Options{Mode: checkpoint.Every, Every: time.Hour, Dir: log.Name() + "-ledger", Name: fmt.Sprint(time.Now().UnixNano()), Resume: true},
	}
	if change != nil {
		change(&a.job)
	}
	earlier, err := folder.ReadEarlier(log, journalID, platform.Boot(), "")
	if err != nil {
		t.Fatal(err)
	}
	l, err := journal.Open(log, journalID)
	if err == nil {
		err = folder.Begin(l, "x", platform.Boot(), "")
	}
	if err != nil {
		t.Fatal(err)
	}
	a.dispatcher = folder.NewDispatcher(a.job, l)
	pattern, err := listing.ParsePattern("", a.job.Format, nil)
	if err != nil {
		t.Fatal(err)
	}
	lister := listing.NewLister(out, pattern)
	_, err = listing.Search{}.Walk(t.Context(), p.dir, out, func(path, name string) error {
		es, err := addAll(lister, path, name)
		if err != nil {
			return err
		}
		if earlier.Of(es[0]).Counts(t.Context(), es[0], folder.NewOutputs(t.Context(), a.job.Store, out)) {
			a.resumed++
			a.dispatcher.AddFinished(*es[0])
			return nil
		}
		es[0].Recipe = p.tasks[name]
		a.dispatcher.Add(es...)
		return nil
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	a.listed = lister.Listed()
	return a
}

// run runs the job until it is done or stopped. The error is the first that does not follow from the
// death of a member.
func (a *attempt) run() error {
	a.t.Helper()
	a.mu.Lock()
	a.seats = make([]*process, max(a.setup.size, a.setup.head+1))
	for i := range a.seats {
		a.start(i)
	}
	a.beginEpoch()
	a.mu.Unlock()
	if a.limit > 0 {
		defer time.AfterFunc(a.limit, func() {
			a.mu.Lock()
			defer a.mu.Unlock()
			a.stop()
		}).Stop()
	}
	a.done = true
	finished := make(map[*process]bool)
	var failure error
	for {
		r := <-a.results
		a.mu.Lock()
		finished[r.process] = true
		a.done = a.done && r.err == nil
		if r.err != nil && failure == nil && !a.stopped {
			failure = r.err
		}
		all := true
		for _, p := range a.seats {
			all = all && finished[p]
		}
		if failure != nil {
			a.stop()
		}
		if all {
			a.stop()
			a.mu.Unlock()
			break
		}
		a.mu.Unlock()
	}
	a.serving.Wait()
	a.dispatcher.Close()
	return failure
}

// stop ends all members, as a launcher that is told to stop. a.mu must be held.
func (a *attempt) stop() {
	a.stopped = true
	for _, p := range a.seats {
		p.kill(errStopped)
		p.link.end(errStopped)
	}
	a.endEpoch()
}

// start starts a new process for a seat. a.mu must be held.
func (a *attempt) start(seat int) {
	ours, theirs := newLink()
	ctx, kill := context.WithCancelCause(context.Background())
	p := &process{id: a.nextID, link: theirs, fate: commtest.NewFate(), enter: make(chan folder.Epoch, 100), kill: kill, ended: make(chan struct{})}
	a.nextID++
	lost := a.seats[seat]
	a.seats[seat] = p
	p.Member = folder.New(time.Now(), meter.Probe{At: func(step string, _ int) {
		if a.at != nil {
			a.at(step)
		}
		name, _ := strings.CutPrefix(step, "picture ")
		pixels := a.photos.poison[name]
		if pixels > 0 {
			p.fate.After(1)
		}
		p.fate.Step()
		if pixels > 0 && pixels <= a.setup.large {
			runtime.Goexit() // the thread stops here
		}
	}})
	p.fate.By(func() { a.lose(seat, p) })
	if n := a.steps(seat); n > 0 {
		p.fate.After(n)
	}
	a.serving.Go(func() { a.dispatcher.Serve(p.id, ours) })
	a.serving.Go(func() {
		defer close(p.ended)
		defer p.Close()
		// A head empties drafts, so the launcher kills a lost one before it starts the next. Goroutines cannot be
		// killed. Those of other seats may go on, like the ranks of a host that is cut off.
		if lost != nil && seat == a.setup.head {
			<-lost.ended
		}
		err := p.Enter(ctx, p.link, <-p.enter)
		a.serving.Go(func() {
			for {
				select {
				case e := <-p.enter:
					_ = p.Enter(ctx, p.link, e) // an error means that the process is lost
				case <-ctx.Done():
					return
				}
			}
		})
		job := a.job
		if seat != a.setup.head && a.setup.onlyHeadReads {
			job.Output, job.Temp = "/nowhere", "/nowhere"
		}
		if err == nil {
			err = p.Run(ctx, p.link, job, seat < a.setup.size)
		}
		a.mu.Lock()
		dead := p.dead
		a.mu.Unlock()
		if !dead {
			a.results <- result{p, err}
		}
	})
}

// lose kills a process and replaces it.
func (a *attempt) lose(seat int, p *process) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if p.dead || a.stopped {
		return
	}
	a.kill(p)
	a.start(seat)
	a.beginEpoch()
}

// kill kills a process without replacing it. a.mu must be held.
func (a *attempt) kill(p *process) {
	p.dead = true
	a.losses++
	p.kill(errDead)
	p.link.end(errDead)
	a.endEpoch()
}

// beginEpoch tells all processes about a new epoch. a.mu must be held.
func (a *attempt) beginEpoch() {
	a.epoch++
	number, n := a.epoch, len(a.seats)
	ctx, end := context.WithCancel(context.Background())
	a.endEpoch = end
	var hosts []string
	for m := range n {
		hosts = append(hosts, fmt.Sprint(m%max(1, a.setup.hosts)))
	}
	var mu sync.Mutex
	boards, memory := make(map[int]*commtest.Bootstrap), new(commtest.Memory)
	for rank, p := range a.seats {
		joined := 0
		p.enter <- folder.Epoch{Number: number, Member: p.id, Rank: rank, Host: hosts[rank], Size: n, Epoch: ranks.Epoch{
			Context: ctx, Latest: ctx, Ranks: a.setup.size, Head: a.setup.head, Key: key, Joined: func() error { return nil },
			Lose: func(w *comm.World) {
				if ctx.Err() != nil {
					w.Lose(rank, ctx.Err())
				}
			},
			Join: func(ctx context.Context) (*comm.World, error) {
				joined++
				mu.Lock()
				if boards[joined] == nil {
					boards[joined] = commtest.NewBootstrap(n)
				}
				c := comm.Config{
					Rank: rank, Size: n, Member: p.id, Epoch: number, Host: hosts[rank], Hosts: hosts, Key: key, Bootstrap: boards[joined],
					Transport: memory, NoEncrypt: true,
				}
				mu.Unlock()
				return comm.Join(ctx, c)
			},
			Stuck: func(err *comm.RankError) { a.t.Errorf("rank %d of epoch %d is stuck: %v", rank, number, err) },
		}}
	}
}

// addAll joins what Lister.Add yields.
func addAll(l *listing.Lister, path, name string) (all []*folder.Entry, err error) {
	for entries, failure := range l.Add(path, name) {
		all, err = append(all, entries...), failure
	}
	return all, err
}
