package sink

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/internal/scratch"
	"halorun/internal/scratch/scratchtest"
	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/group"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

// This file runs the sinks of a job as ranks do, in memory and with the clock of synctest.

var (
	errBroken = errors.New("broken by the test")
	errEnded  = errors.New("the epoch has ended")
	errSkip   = errors.New("a thread drops its result")
)

// setup describes a job.
type setup struct {
	out raster.Output
	to  destination
	// hosts has a letter for each member; the default is "abc". The head is on a. Host b shares its
	// disk and has its video encoder. Host c has neither.
	hosts    string
	idleHead bool // the head is the last member and does not compute; otherwise it is the first
	threads  int
	ledger   string // a mode of checkpoints

	inTurn, sparse, tables, teams bool

	config func(*Config)
}

// event is something that a process does during a call of its sink.
type event struct {
	epoch, process int
	call, op       string
}

type job struct {
	setup
	t          *testing.T
	dir, draft string
	store      *memoryStore
	members    []*process
	started    int
	open       atomic.Int32 // files

	// Scripts may change these between epochs.
	leaving  int
	tileRows int
	tileTime time.Duration
	replanAt int                                    // the first plan of an epoch ends at this row
	hook     func(_ *process, _ event, n int) error // n counts equal events, from 1

	mu       sync.Mutex
	epoch    int
	ctx      context.Context
	cancel   context.CancelCauseFunc
	events   map[event]int
	computed int // rows, in all epochs

	// The head's latest results:
	opened  plan.Output
	table   []byte
	notices []string
}

// process is a member of a job.
type process struct {
	Config
	job     *job
	id      int
	host    byte
	sink    Sink
	scratch scratchtest.Files
	dead    atomic.Bool
	end     context.CancelFunc
	call    string // the latest one of the sink; guarded by job.mu
	err     error  // of the latest epoch
}

// play runs a script. Afterwards, no file may be open.
func play(t *testing.T, s setup, script func(*job)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s.threads = cmp.Or(s.threads, 1)
		j := &job{setup: s, t: t, tileRows: 8, events: make(map[event]int)}
		if s.to == toDisk || s.ledger != checkpoint.Off {
			j.dir = t.TempDir()
		}
		useToyEncoders(t)
		j.createDraft()
		for _, host := range []byte(cmp.Or(s.hosts, "abc")) {
			j.members = append(j.members, j.start(host))
		}
		defer func() {
			for _, p := range j.members {
				p.kill()
			}
			j.equal("open files", int(j.open.Load()), 0)
		}()
		script(j)
	})
}

func (j *job) start(host byte) *process {
	p := &process{job: j, id: j.started, host: host}
	j.started++
	p.Config = Config{
		Output: j.out, File: p.file(), Threads: j.threads, InTurn: j.inTurn, SpillBytes: 1 << 20, ChunkRowBytes: 1 << 20,
		Room: func() int64 { return 1 << 40 }, ScratchRoom: func() int64 { return 1 << 40 },
		Notify: func(notices []string) { j.notices = notices },
		CutOff: new(group.CutOff), Meter: new(meter.Meter),
		Probe: meter.Probe{
			Unit:  128,
			At:    func(step string, _ int) { _ = p.does("step " + step) },
			Fault: func(step string) error { return p.does("probe " + step) },
		},
	}
	p.Life, p.end = context.WithCancel(context.Background())
	p.Output.Python, p.Output.Scratch = fmt.Sprint(p.id), p.makeScratch
	processes.Store(p.Output.Python, p)
	p.Ledger = checkpoint.Open(
		checkpoint.Options{Mode: j.ledger, Every: time.Hour, Eager: true, Name: "job", Dir: filepath.Join(j.dir, string(host))},
		checkpoint.Member{ID: uint32(p.id), Threads: j.threads, Began: time.Now(), Meter: p.Meter})
	if j.sparse {
		p.Occupied, p.Blank = j.occupied, []byte{0}
	}
	if j.tables {
		p.Table, p.TableAt = p.joinTables, func(plane int) int { return plane - plane%2 }
	}
	if j.config != nil {
		j.config(&p.Config)
	}
	p.sink = New(p.Config)
	return p
}

func (p *process) makeScratch() (*os.File, error) {
	if err := p.does("scratch"); err != nil {
		return nil, err
	}
	f, err := scratch.InMemory()
	p.scratch.Add(f)
	return f, err
}

// kill ends a process. Its ledger stays, but its unsent writes are lost.
func (p *process) kill() {
	p.dead.Store(true)
	p.end()
	synctest.Wait()
	p.Ledger.Close()
	p.sink.Close()
	p.job.equal("open scratch files", p.scratch.Open(), 0)
}

// does counts an event, and returns the error that the script has for it. p may be nil.
func (p *process) does(op string) error {
	if p == nil {
		return nil
	}
	if p.dead.Load() {
		return errEnded
	}
	j := p.job
	j.mu.Lock()
	e := event{j.epoch, p.id, p.call, op}
	j.events[e]++
	n := j.events[e]
	j.mu.Unlock()
	if j.hook == nil {
		return nil
	}
	return j.hook(p, e, n)
}

// on sets what happens when a process, or anyone, does something.
func (j *job) on(id int, op string, do func() error) {
	j.hook = func(_ *process, e event, _ int) error {
		if e.op == op && (id == anyone || id == e.process) {
			return do()
		}
		return nil
	}
}

const anyone = -1

func broken() error { return errBroken }

// stall waits for the end of the epoch.
func (j *job) stall() error {
	<-j.ctx.Done()
	return errEnded
}

// count returns how often a process has done something in the latest epoch, perhaps only in some calls.
func (j *job) count(id int, op string, calls ...string) (sum int) {
	for e, n := range j.events {
		if e.epoch == j.epoch && e.op == op && (id == anyone || id == e.process) && (calls == nil || slices.Contains(calls, e.call)) {
			sum += n
		}
	}
	return sum
}

func (j *job) join(host byte) { j.members = slices.Insert(j.members, j.ranks(), j.start(host)) }

func (j *job) lose(member int) {
	j.members[member].kill()
	j.members = slices.Delete(j.members, member, member+1)
}

func (j *job) replace(members ...int) {
	for _, m := range members {
		j.members[m].kill()
		j.members[m] = j.start(j.members[m].host)
	}
}

// leave lets the last rank hand over its work, in an epoch in which no thread computes.
func (j *job) leave() {
	j.leaving = 1
	j.advance(0)
	j.leaving = 0
	j.lose(j.ranks() - 1)
}

func (j *job) ranks() int {
	if j.idleHead {
		return len(j.members) - 1
	}
	return len(j.members)
}

func (j *job) head() int { return j.ranks() % len(j.members) }

// advance runs an epoch in which each thread computes at most so many tiles.
func (j *job) advance(tiles int) {
	j.t.Helper()
	_ = j.run(tiles)
	for _, p := range j.members {
		if _, lost := errors.AsType[*comm.RankError](p.err); !lost && !errors.Is(p.err, errEnded) && !errors.Is(p.err, context.Canceled) {
			j.must(p.err)
		}
	}
}

const allTiles = 1 << 20

// finish runs an epoch that must complete OUTPUT.
func (j *job) finish() {
	j.t.Helper()
	j.must(j.run(allTiles))
	j.checkOutput()
}

// fails runs an epoch in which a call of a member must fail.
func (j *job) fails(member int, call string, want error) {
	j.t.Helper()
	_ = j.run(allTiles)
	if p := j.members[member]; p.call != call || !errors.Is(p.err, want) {
		j.t.Fatalf("member %d ends with %s: %v; want %s: %v", member, p.call, p.err, call, want)
	}
}

// run runs an epoch until no member can go on, and returns the errors of all members.
func (j *job) run(tiles int) (err error) {
	worlds := j.connect()
	j.mu.Lock()
	j.epoch++
	j.ctx, j.cancel = context.WithCancelCause(context.Background())
	j.mu.Unlock()
	var wg sync.WaitGroup
	for m, p := range j.members {
		wg.Go(func() {
			p.err = p.work(j.ctx, &group.Group{World: worlds[m], Head: j.head(), Ranks: j.ranks(), Leaving: j.leaving}, tiles)
		})
	}
	time.Sleep(100*time.Millisecond + 20*j.tileTime) // this clock advances only while all members wait
	j.cancel(errEnded)
	wg.Wait()

	for m, p := range j.members {
		worlds[m].Abandon()
		if p.err != nil {
			err = errors.Join(err, fmt.Errorf("epoch %d, member %d, %s: %w", j.epoch, m, p.call, p.err))
		}
	}
	synctest.Wait()
	return err
}

func (j *job) connect() []*comm.World {
	var hosts []string
	for _, p := range j.members {
		hosts = append(hosts, "host-"+string(p.host))
	}
	worlds, board, network := make([]*comm.World, len(hosts)), commtest.NewBootstrap(len(hosts)), new(commtest.Memory)
	var g errgroup.Group
	var connected atomic.Bool
	for m, p := range j.members {
		g.Go(func() (err error) {
			worlds[m], err = comm.Join(context.Background(), comm.Config{
				Rank: m, Size: len(hosts), Member: uint32(p.id), Epoch: uint32(j.epoch + 1), Host: hosts[m], Hosts: hosts,
				Key: make([]byte, 16), NoEncrypt: true, Bootstrap: board,
				Transport: transport{network, func() error {
					if connected.Load() {
						return p.does("send")
					}
					return nil
				}},
			})
			return err
		})
	}
	j.must(g.Wait())
	connected.Store(true)
	return worlds
}

// transport calls sends before each frame. An error breaks the link.
type transport struct {
	comm.Transport
	sends func() error
}

type listener struct {
	comm.Listener
	sends func() error
}

type link struct {
	comm.Link
	sends func() error
}

func (t transport) Listen(ctx context.Context) (comm.Listener, error) {
	l, err := t.Transport.Listen(ctx)
	return listener{l, t.sends}, err
}

func (t transport) Dial(ctx context.Context, address string) (comm.Link, error) {
	l, err := t.Transport.Dial(ctx, address)
	return link{l, t.sends}, err
}

func (l listener) Accept() (comm.Link, error) {
	accepted, err := l.Listener.Accept()
	return link{accepted, l.sends}, err
}

func (l link) WriteFrame(ctx context.Context, parts net.Buffers) error {
	if err := l.sends(); err != nil {
		return errors.Join(err, l.Close())
	}
	return l.Link.WriteFrame(ctx, parts)
}

func (p *process) enter(call string) {
	p.job.mu.Lock()
	p.call = call
	p.job.mu.Unlock()
	_ = p.does("step " + call)
}

func (p *process) work(ctx context.Context, g *group.Group, tiles int) error {
	j := p.job
	if j.replanAt > 0 {
		if err := p.followPlan(ctx, g, j.epoch > 1, tiles, j.replanAt); err != nil {
			return err
		}
	}
	if err := p.followPlan(ctx, g, j.epoch > 1 || j.replanAt > 0, tiles, j.height()); err != nil {
		return err
	}
	p.enter("Finish")
	return p.sink.Finish(ctx)
}

func (p *process) followPlan(ctx context.Context, g *group.Group, resumed bool, tiles, end int) error {
	p.enter("")
	if resumed {
		if err := p.Ledger.Load(ctx, g); err != nil {
			return err
		}
	}
	p.enter("Open")
	opened, err := p.sink.Open(ctx, g, resumed)
	if err != nil {
		return err
	}

	p.enter("")
	var next plan.Plan
	if g.IsHead() {
		p.job.opened = opened
		next = p.job.decide(g, opened, end)
	}
	if err := group.Broadcast(ctx, g, &next); err != nil {
		return err
	}
	p.enter("Follow")
	if err := p.sink.Follow(ctx, &next); err != nil || next.Complete {
		return err
	}

	p.enter("Write")
	return p.sink.Write(ctx, func(ctx context.Context, threads *errgroup.Group, take Consumer) {
		for thread, runs := range next.Last().ThreadsOf(g.Rank(), next.Threads) {
			threads.Go(func() (err error) {
				rows := rowbuf.New(next.Last().TileRows, p.Output.Width)
				for i, tile := range rowset.Cut(runs, len(rows)) {
					if i == tiles || ctx.Err() != nil {
						<-ctx.Done()
						return context.Cause(ctx)
					}
					if err = p.compute(tile, rows); err == nil {
						rows, err = take(thread, tile, rows)
					}
					if err != nil && err != errSkip {
						return err
					}
				}
				return nil
			})
		}
	})
}

// decide plans the rows up to end. A thread gets whole planes of a stack.
func (j *job) decide(g *group.Group, o plan.Output, end int) plan.Plan {
	if j.out.Stack != nil {
		planes := rowset.Cut(rowset.Set{{Hi: j.height()}}, j.out.Height)
		o.Done = rowset.Union(slices.DeleteFunc(planes, func(rows kernels.Rows) bool { return !o.Done.Has(rows) }))
		o.ChunkHeight = j.out.Height
	}
	shape := kernels.Shape{Width: j.out.Width, Height: end, Channels: 1}
	p := plan.Decide(plan.Job{
		Stages: []kernels.Stage{{In: shape, Out: shape}}, Input: plan.Input{Readers: make([]bool, g.Size()), Sequential: j.inTurn},
		Output: o, Ranks: g.Staying(), Leaving: g.Leaving, Threads: j.threads, TileRows: j.tileRows,
	})
	p.Last().Ahead = 2 * j.tileRows
	if j.out.Stack != nil {
		p.Plane = plan.AllPlanes
	}

	if runs := p.Last().Runs; j.teams && g.Staying()*j.threads >= 2*j.out.Stack.Count/segmentFrames {
		frames := rowset.Cut(rowset.Union(runs...), j.out.Height)
		clear(runs)
		for _, rows := range frames {
			frame := rows.Lo / j.out.Height
			thread := frame/segmentFrames*2 + frame%2
			runs[thread] = append(runs[thread], rows)
		}
	}
	return p
}

func (p *process) compute(tile kernels.Rows, rows [][]byte) error {
	j := p.job
	time.Sleep(j.tileTime)
	if err := p.does("compute"); err != nil {
		return err
	}
	for y := tile.Lo; y < tile.Hi; y++ {
		copy(rows[y-tile.Lo], j.row(y))
	}
	j.mu.Lock()
	j.computed += tile.Len()
	j.mu.Unlock()

	if !j.tables || tile.Lo%(2*j.out.Height) != 0 {
		return nil
	}
	plane := tile.Lo / j.out.Height
	err := p.sink.(Tables).KeepTable(plane, func(w io.Writer) error {
		fmt.Fprintln(w, plane)
		return p.does("measure")
	})
	if err == errSkip {
		return nil
	}
	return err
}

func (p *process) joinTables(_ context.Context, of func(int) cascade.Pages) error {
	p.job.table = nil
	for plane := 0; plane < p.Output.Stack.Count; plane += 2 {
		for page, err := range of(plane) {
			if err != nil {
				return err
			}
			p.job.table = append(p.job.table, page...)
		}
	}
	return p.does("join tables")
}

// height returns the rows of all planes.
func (s setup) height() int {
	if s.out.Stack != nil {
		return s.out.Stack.Count * s.out.Height
	}
	return s.out.Height
}

var emptyRows = rowset.Set{{Lo: 32, Hi: 96}}

func (s setup) occupied(rows kernels.Rows) []kernels.Rows {
	if s.sparse && emptyRows.Has(rows) {
		return nil
	}
	return []kernels.Rows{{Hi: s.out.Width}}
}

func (s setup) row(y int) []byte {
	row := make([]byte, s.out.Width)
	for x := range rowset.Set(s.occupied(rowset.One(y))).Len() {
		row[x] = byte(1 + (y+x*x*(y%7+1))%255)
	}
	return row
}

// expected returns the files that one writer makes without a sink.
func (j *job) expected() map[string][]byte {
	var rows [][]byte
	for y := range j.height() {
		rows = append(rows, j.row(y))
	}
	if j.out.IsVideo() {
		return map[string][]byte{"": toyFilm(rows, j.out.Height)}
	}
	store, out := newMemoryStore(toBucket), j.out
	out.Scratch = scratch.InMemory
	file := &memoryWriter{store: store}
	w := raster.NewWriter(j.t.Context(), file, out, true)
	j.must(w.Begin())
	for y := 0; y < len(rows); y += out.Height {
		j.must(w.WriteRows(y, rows[y:y+out.Height]))
	}
	j.must(errors.Join(w.Finish(), file.Sync(j.t.Context())))
	return store.files
}

func (j *job) checkOutput() {
	j.t.Helper()
	if j.tables {
		j.equal("table", string(j.table), "0\n2\n4\n6\n")
	}
	if j.out.Format == raster.NoImage {
		return
	}
	if got, want := j.written(), j.expected(); !maps.EqualFunc(got, want, bytes.Equal) {
		j.t.Fatalf("OUTPUT is wrong: it has %d files and %d bytes, and needs %d and %d", len(got), len(got[""]), len(want), len(want[""]))
	}
}

func (j *job) must(err error) {
	j.t.Helper()
	if err != nil {
		j.t.Fatal(err)
	}
}

// equal compares two values as they are printed.
func (j *job) equal(what string, got, want any) {
	j.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		j.t.Errorf("epoch %d, %s: got %v, want %v", j.epoch, what, got, want)
	}
}
