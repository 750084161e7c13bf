package folder

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"halorun/comm"
	"halorun/internal/lru"
	"halorun/internal/platform"
	"halorun/internal/rankstats"
	"halorun/internal/raster"
	"halorun/internal/storage/head"
	"halorun/kernels"
	"halorun/ranks"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

// Member is the work of one process on many images.
type Member struct {
	began             time.Time
	probe             meter.Probe
	boot              string
	meter             counters
	store             draftStore
	memory            *semaphore.Weighted
	spare             *semaphore.Weighted // for codecs and user code that exceed Job.ImageMemory
	spareBytes        int64               // the size of spare: this rank's share of SpareMemory
	inbound, outbound *semaphore.Weighted // halves of Job.Transit
	windows           *semaphore.Weighted // for the images that wait for their batches
	trials            trials
	kept              partnerCache
	reads             lru.Cache[smallRead, []byte]
	polygons          raster.KeptPolygons
	epochs            epochs
	cutOff            group.CutOff // from a mount

	job     *Job
	link    Link
	key     []byte // for storage.Identify
	here    bool   // this is the Dispatcher's host
	threads []*thread
	group   *errgroup.Group // of all their goroutines
	ended   chan struct{}   // closed when there are no more images
	quit    <-chan struct{} // closed when this member's work ends for any reason

	ready     time.Time
	cpuBefore time.Duration // of the process until then

	codec sync.Mutex // held while the program for some formats is looked for

	mu      sync.Mutex
	working map[int]*work // by number
}

// New returns a new Member. The process started at began.
func New(began time.Time, p meter.Probe) *Member {
	return &Member{began: began, probe: p, boot: platform.Boot(), working: make(map[int]*work), ended: make(chan struct{})}
}

// Run computes images until the Dispatcher at the other end of link has no more. It may be called
// once. Enter must be called for each epoch. threads is false for a member that only reads and writes
// large images for other hosts.
func (m *Member) Run(ctx context.Context, link Link, job Job, threads bool) error {
	m.job, m.link, m.memory = &job, metered{link, &m.meter.traffic}, semaphore.NewWeighted(job.ImageMemory)
	m.spareBytes = job.spare(m.epochs.get().Local)
	m.cutOff.Tell = m.epochs.get().CutOff
	m.job.findCode()
	m.trials.known = make(map[trialKey]*Trial)
	m.spare = semaphore.NewWeighted(m.spareBytes)
	m.windows = semaphore.NewWeighted(m.windowMemory())
	m.inbound, m.outbound = semaphore.NewWeighted(job.Transit/2), semaphore.NewWeighted(job.Transit/2)
	if err := m.handshake(ctx, threads); err != nil {
		return cause(ctx, err)
	}
	m.meter.start(m.began)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	g, gctx := errgroup.WithContext(ctx)
	m.group, m.quit = g, gctx.Done()
	for _, l := range m.threads {
		g.Go(func() error { return l.fetch(gctx) })
		g.Go(func() error { return l.compute(gctx) })
		g.Go(func() error { return l.put(gctx) })
	}
	g.Go(func() error {
		select {
		case <-m.ended:
			return nil
		case <-gctx.Done():
			return context.Cause(gctx)
		}
	})
	listening := make(chan error, 1)
	go func() {
		err := m.listen(gctx)
		if err != nil {
			cancel()
		}
		listening <- err
	}()
	err := g.Wait()
	cancel()
	if l := <-listening; l != nil && (err == nil || errors.Is(err, context.Canceled)) && !errors.Is(l, context.Canceled) {
		err = l
	}
	return err
}

// Save saves the checkpoints of the current large image. The Dispatcher records the other images.
func (m *Member) Save() {
	m.meter.mu.Lock()
	r := m.meter.share
	m.meter.mu.Unlock()
	if r != nil {
		r.Save()
	}
}

// cause returns the reason why ctx ended if err is only a consequence of that, and err otherwise.
func cause(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return context.Cause(ctx)
	}
	return err
}

// handshake exchanges the first messages with the Dispatcher.
func (m *Member) handshake(ctx context.Context, threads bool) error {
	b, err := m.link.Recv(ctx)
	if err != nil {
		return err
	}
	var o order
	if _, _, err := parse(b, &o); err != nil {
		return err
	}
	if o.Kind != orderWelcome || o.Mark == nil {
		return errors.New(o.Reason)
	}
	m.key, m.here = o.Key, o.Mark.Boot == m.boot
	writes := !m.job.Returns && m.job.destination().canWrite(m, *o.Mark)
	m.store.begin(ctx, m.job, fmt.Sprintf("m%d", m.epochs.get().Member), writes)
	m.ready, m.cpuBefore = time.Now(), cpuTime()
	e := m.epochs.get()
	r := &report{Kind: tellReady, Head: e.Rank == e.Head}
	if threads {
		r.Threads = m.job.threads()
	}
	for number := range r.Threads {
		m.threads = append(m.threads, &thread{Member: m, number: number, opened: make(chan *work), computed: make(chan *work), dealt: make(chan []*work, 1), checked: make(chan string, 1)})
	}
	return send(ctx, m.link, r)
}

// listen follows the Dispatcher's orders until there are no more images.
func (m *Member) listen(ctx context.Context) error {
	large := m.newLargeWorker(ctx)
	defer large.close()
	for {
		b, err := m.link.Recv(ctx)
		if err != nil {
			return cause(ctx, err)
		}
		var o order
		image, inner, err := parse(b, &o)
		if err == nil && o.Kind == orderAnswer && (o.Thread < 0 || o.Thread >= len(m.threads)) {
			err = fmt.Errorf("message for lane %d", o.Thread)
		}
		if err != nil {
			return err
		}
		if inner != nil {
			m.deliver(image, inner)
			continue
		}
		switch o.Kind {
		case orderAnswer:
			// This never blocks: a thread has one question of each kind at a time.
			l := m.threads[o.Thread]
			if len(o.Entries) > 0 {
				l.dealt <- m.begin(ctx, o.Entries)
			} else {
				l.checked <- o.Reason
			}
		case orderCancel:
			m.cancel(o.N)
		case orderLarge:
			large.enter(o.Large)
		case orderForget:
			large.end(true)
			if e := m.epochs.get(); o.Keep && e.Rank == e.Head {
				m.meter.images.Add(1)
			}
		case orderLeave:
			m.epochs.get().Drained()
		case orderPing:
			if err := send(ctx, m.link, &report{Kind: tellPong, N: o.N}); err != nil {
				return cause(ctx, err)
			}
		case orderFail:
			return errors.New(o.Reason)
		case orderEnd:
			close(m.ended)
			return nil
		}
	}
}

// begin returns the work on new images.
func (m *Member) begin(ctx context.Context, entries []*Entry) (all []*work) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range entries {
		e.Store = m.job.Store
		w := &work{Entry: e, size: e.Size, modTime: e.ModTime, answers: make(chan []byte)}
		w.ctx, w.cancel = context.WithCancelCause(ctx)
		w.head = head.Dial(toHead{m, w})
		m.working[e.N] = w
		all = append(all, w)
	}
	for i, w := range all {
		w.later, w.among = all[i+1:], len(all)
	}
	return all
}

// errCancelled is why an image fails that nobody waits for. The Dispatcher ignores its record.
var errCancelled = fmt.Errorf("cancelled: %w", context.Canceled)

// cancel ends the work on an image, unless it has been reported.
func (m *Member) cancel(n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if w := m.working[n]; w != nil {
		w.cancel(errCancelled)
	}
}

// forget ends the work on an image that has been reported.
func (m *Member) forget(w *work) {
	m.mu.Lock()
	defer m.mu.Unlock()
	w.cancel(nil)
	if m.working[w.N] == w { // it may have been dealt out again
		delete(m.working, w.N)
	}
}

// at tells the probe that the member has reached a step. Tests inject failures there.
func (m *Member) at(step string) {
	if m.probe.At != nil {
		m.probe.At(step, 0)
	}
}

// atImage reports to the probe that this rank begins to compute an image.
func (m *Member) atImage(e *Entry) {
	if m.probe.At != nil {
		m.probe.At("picture "+filepath.Base(e.In), 0)
	}
}

func (m *Member) fault(step string) error {
	if m.probe.Fault == nil {
		return nil
	}
	return m.probe.Fault(step)
}

// Close removes this member's incomplete outputs.
func (m *Member) Close() { m.store.clear() }

// Result returns the results so far. It may be called at any time.
func (m *Member) Result() *ranks.Result {
	r := &ranks.Result{Worked: m.meter.work.Latest()}
	r.Report, r.Usage, r.Epoch, r.Images = m.meter.report(), ranks.OwnUsage(), m.epochs.get().Number, m.meter.images.Load()
	if large := m.meter.shared(); large != nil {
		r.Kept, r.Checkpoint = large.Kept, large.Checkpoint
	}
	return r
}

// Activity is like that of ranks.Rank.
func (m *Member) Activity() (steps int64, doing string) {
	m.meter.mu.Lock()
	large := m.meter.share
	m.meter.mu.Unlock()
	if large != nil {
		steps, doing = large.Activity()
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if doing == "" && len(m.working) > 0 {
		oldest := slices.Min(slices.Collect(maps.Keys(m.working)))
		doing = "working on " + m.working[oldest].In
	}
	return steps + m.meter.images.Load() + m.meter.received.Load() + m.meter.tiles.Load(), doing
}

// counters has the times, in ns, and the counts for a member's report. It is safe for concurrent
// use.
type counters struct {
	started, wait, read, compute, gather, write atomic.Int64
	images, tiles, decoded                      atomic.Int64
	once                                        sync.Once

	traffic
	busy, asking atomic.Int64 // in which threads computed, and waited for inputs; in ns
	work         meter.Work

	mu    sync.Mutex
	large rankstats.Report // of large images that are over
	share *ranks.Rank      // has this member's tiles of the large image that is not over, or nil
}

// traffic counts the bytes of a Link.
type traffic struct{ sent, received atomic.Int64 }

func (t *traffic) stats() comm.Stats {
	return comm.Stats{Sent: t.sent.Load(), Received: t.received.Load()}
}

// Traffic counts the bytes that the member has exchanged with the Dispatcher.
func (m *Member) Traffic() comm.Stats { return m.meter.stats() }

// Traffic counts the bytes that the Dispatcher has exchanged with a member.
func (d *Dispatcher) Traffic(member uint32) comm.Stats {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.services[member]; s != nil {
		return s.traffic.stats()
	}
	return comm.Stats{}
}

// metered is a Link whose bytes are counted.
type metered struct {
	Link
	*traffic
}

func (l metered) Send(ctx context.Context, parts ...[]byte) error {
	for _, b := range parts {
		l.sent.Add(int64(len(b)))
	}
	return l.Link.Send(ctx, parts...)
}

func (l metered) Recv(ctx context.Context) ([]byte, error) {
	b, err := l.Link.Recv(ctx)
	l.received.Add(int64(len(b)))
	return b, err
}

func (m *counters) start(began time.Time) {
	m.once.Do(func() { m.started.Store(int64(time.Since(began))) })
}

// worked notes the end of an image, or of a share in a large one.
func (m *counters) worked() {
	m.work.Note(time.Duration(m.wait.Load()+m.asking.Load()+m.gather.Load()), 0)
}

// since adds the time since began to sum.
func since(sum *atomic.Int64, began time.Time) { sum.Add(int64(time.Since(began))) }

func (m *counters) report() rankstats.Report {
	sec := func(n *atomic.Int64) float64 { return time.Duration(n.Load()).Seconds() }
	m.mu.Lock()
	defer m.mu.Unlock()
	r := rankstats.Report{
		KernelPath: kernels.Path(), Transport: m.large.Transport, DecodedPixels: m.decoded.Load(), BytesSent: m.sent.Load(), BytesReceived: m.received.Load(),
		Seconds: rankstats.Seconds{
			Start: sec(&m.started), Scatter: sec(&m.wait), Read: sec(&m.read), Compute: sec(&m.compute), Gather: sec(&m.gather), Write: sec(&m.write),
		},
	}
	r.Add(&m.large)
	m.addShare(&r)
	return r
}

// addShare adds the work on the present large image to a report. m.mu must be held.
func (m *counters) addShare(to *rankstats.Report) {
	if m.share != nil {
		r := m.share.Report()
		r.Seconds.Start, to.Transport = 0, r.Transport
		to.Add(r)
	}
}
