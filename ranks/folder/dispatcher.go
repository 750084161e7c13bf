package folder

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"halorun/internal/backlog"
	"halorun/internal/sleep"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/sink"
)

// Dispatcher deals out images to members and records how they end. Its methods are safe for
// concurrent use.
type Dispatcher struct {
	// Keeper may be set before the first call of Serve. Without it, no unfinished output outlasts Close.
	Keeper Keeper
	// Blame may be set then, too. It is called for each image that has succeeded only on a second host, and must
	// not block.
	Blame func(Blame)

	job    *Job
	key    []byte // for storage.Identify
	store  draftStore
	record *recorder

	begin    sync.Once
	mark     mark
	beginErr error

	mu           sleep.Mutex
	lastN        int
	queue        queue
	sizeTotals   sizeTotals
	suspects     []*ticket     // each waits for a rank without other images
	retries      []*ticket     // each has failed once, and waits for another member
	windows      []*listWindow // each has images that wait again
	large        []*ticket     // large images that wait
	dealt        int           // number of images that threads have
	turns        int           // number of images that threads have got so far
	hosts        []string      // of each rank in the latest epoch; "" if it has not been there yet
	services     map[uint32]*service
	requests     []*request
	pings        map[int]*ping
	lastPing     int
	complete     bool  // no more images will be added
	awaitsEnd    bool  // no image is dealt out before the list is complete
	stopped      error // why the remaining images are not computed; nil unless Stop was called
	loaded       bool  // all ranks have loaded the user's code
	recallsAgain bool  // a timer will call recall
	ended        bool  // all images are done or have failed
	failure      error
	failed       chan struct{} // closed when failure is set
	largeRun     *largeRun     // the large image at work, or nil
	blame        blame
	outage       int            // weights of store errors in a row; FullOutage ends the job
	outputs      sync.WaitGroup // outputs of large images that are being created or committed
}

// ticket is an image that is not finished.
type ticket struct {
	*Entry
	window      int           // the queue deals out a client's images with lower values first
	lossHistory               // zero if no rank was lost with it
	first       *attempt      // nil unless it has failed once
	job         *largeJob     // nil unless the image is large
	done        func(*Record) // may be nil; gets nil if Stop was called before a member began
	within      *listWindow   // nil if the image is dealt out by itself
	cancelled   bool
	finished    bool
	by          *service // that has it, or nil; the next fields describe its turn there
	thread      int
	turn        int // threads take their images in ascending order
	given       time.Time
	delivery    *delivery // nil unless the member has opened its file here
	part        float64   // that is done, from 0 to 1
	pixels      int64     // 0 until a part is reported
}

// NewDispatcher returns a Dispatcher for members with the same job. It records finished images in
// log, unless log is nil. Close must be called when all calls of Serve have returned.
func NewDispatcher(job Job, log *journal.Log) *Dispatcher {
	job.findCode()
	q := queue{serves: job.Serves, images: job.images}
	if job.Read.Reader != nil && !job.Serves {
		q.runs = make(map[threadID][]*ticket)
	}
	return &Dispatcher{
		job: &job, key: randomBytes(32), record: newRecorder(&job, log),
		queue: q, blame: blame{excused: make(map[uint32]bool)},
		services: make(map[uint32]*service), pings: make(map[int]*ping), failed: make(chan struct{}),
	}
}

// Add adds images. Their numbers must be new.
func (d *Dispatcher) Add(entries ...*Entry) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, e := range entries {
		d.lastN = max(d.lastN, e.N)
		d.queue.fill(e)
		if !e.Filler {
			d.sizeTotals.open += e.Size
		}
	}
	d.deal()
}

// End says that no more images will be added. When all are finished, the members' work ends.
func (d *Dispatcher) End() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.complete = true
	d.queue.endWindow()
	d.deal()
}

// Do has one image computed and returns its record: Done or Failed. The entry needs no number. If
// ctx ends earlier, Do ends the image and returns the context's cause. Other errors mean that no
// image can be computed any more.
func (d *Dispatcher) Do(ctx context.Context, e Entry) (*Record, error) {
	done := make(chan *Record, 1)
	t := &ticket{Entry: &e, done: func(r *Record) { done <- r }}
	d.mu.Lock()
	if err := d.refusal(); err != nil {
		d.mu.Unlock()
		return nil, err
	}
	d.lastN++
	e.N = d.lastN
	d.queue.add(t)
	d.deal()
	d.mu.Unlock()
	select {
	case r := <-done:
		if r == nil {
			return nil, d.stopped
		}
		return r, nil
	case <-d.failed:
		return nil, d.failure
	case <-ctx.Done():
		d.cancel(t)
		return nil, context.Cause(ctx)
	}
}

// Take returns the output of an image that is done, and removes it.
func (d *Dispatcher) Take(r *Record) ([]byte, error) {
	if r.output != nil {
		return r.output, nil
	}
	path := filepath.Join(d.job.Output, r.Out)
	defer os.Remove(path)
	return os.ReadFile(path)
}

// refusal returns why no image can be added. d.mu must be held.
func (d *Dispatcher) refusal() error {
	if d.failure != nil {
		return d.failure
	}
	if d.stopped != nil {
		return d.stopped
	}
	if d.complete {
		return errors.New("the list of images is complete")
	}
	return nil
}

// Stop lets members finish the images that they have begun, and then ends their work. For all other
// images, Do returns why.
func (d *Dispatcher) Stop(why error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stopped != nil {
		return
	}
	d.stopped, d.complete = why, true
	waiting := slices.Concat(d.suspects, d.retries, d.large)
	d.suspects, d.retries, d.large = nil, nil, nil
	for t := d.queue.take(); t != nil; t = d.queue.take() {
		waiting = append(waiting, t)
	}
	for _, t := range waiting {
		d.drop(t)
	}
	d.deal()
}

// drop ends an image that no member has after Stop was called. d.mu must be held.
func (d *Dispatcher) drop(t *ticket) {
	if t.done != nil && !t.cancelled {
		t.done(nil)
	}
	t.finished = true
}

// Fail ends all work with an error, which Do returns from now on.
func (d *Dispatcher) Fail(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fail(err)
}

// cancel ends an image without a record.
func (d *Dispatcher) cancel(t *ticket) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if t.cancelled || t.finished {
		return
	}
	t.cancelled = true
	switch {
	case t.by != nil:
		t.by.post(order{Kind: orderCancel, N: t.N})
	case d.largeRun != nil && d.largeRun.ticket == t:
		d.forgetLarge(false)
	case t.job != nil:
		d.large = without(d.large, t)
	case t.deaths > 0 || t.first != nil:
		d.suspects, d.retries = without(d.suspects, t), without(d.retries, t)
	default:
		d.queue.count--
	}
	d.deal()
}

func without(list []*ticket, t *ticket) []*ticket {
	return slices.DeleteFunc(list, func(other *ticket) bool { return other == t })
}

// Serve deals out images to a new member until its link ends.
func (d *Dispatcher) Serve(member uint32, link Link) {
	ctx, cancel := context.WithCancel(context.Background())
	s := &service{
		Dispatcher: d, ctx: ctx, member: member, files: make(map[int]*servedFiles), outbox: backlog.New[order](),
		has: make(map[int]*ticket), perThread: make(map[int]int), freed: make(map[int]time.Time),
	}
	s.link = metered{link, &s.traffic}
	s.sending.Go(s.sendOrders)
	s.committing.SetLimit(16)
	err := s.run()
	cancel()
	s.outbox.Close()
	s.sending.Wait()
	_ = s.committing.Wait() // the records have the errors
	for _, f := range s.files {
		f.abort()
	}
	d.lose(s, err)
}

// lose handles the end of a member. Its images become suspects if it was lost, and wait again.
func (d *Dispatcher) lose(s *service, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.services[s.member] != s {
		return // it was never ready
	}
	delete(d.services, s.member)
	d.requests = slices.DeleteFunc(d.requests, func(r *request) bool { return r.by == s })
	died := !errors.Is(err, context.Canceled)
	if died {
		d.loseWindows(s)
	}
	for _, t := range s.tickets() {
		d.release(t)
		if died && t.within == nil && !t.excuses(err) {
			d.suspect(t, s, err)
		}
		d.requeue(t)
	}
	if d.largeRun != nil {
		d.largeRun.lose(s, died, err)
	}
	d.deal()
}

// requeue lets an image wait again, or fails it if it has ended too many ranks. d.mu must be held.
func (d *Dispatcher) requeue(t *ticket) {
	switch {
	case t.cancelled, t.Filler:
	case d.tryOtherHost(t):
		d.retries = append(d.retries, t)
	case t.lostTooManyRanks(d.job):
		d.conclude(t, t.record(t.Entry))
	case d.stopped != nil:
		d.drop(t)
	case t.job != nil:
		d.large = append(d.large, t)
	case t.within != nil:
		if !slices.Contains(d.windows, t.within) {
			d.windows = append(d.windows, t.within)
		}
	case t.deaths > 0:
		d.suspects = append(d.suspects, t)
	case t.first != nil:
		d.retries = append(d.retries, t)
	default:
		d.queue.add(t)
	}
}

// conclude records that an image is done or has failed. d.mu must be held.
func (d *Dispatcher) conclude(t *ticket, r *Record) {
	if t.OnlyHeaders {
		t.finished = true
		t.done(r)
		return
	}
	if t.cancelled || d.retryWithOwnTrial(t, r) {
		return
	}
	if d.isOutage(t, r) {
		d.fail(&Failure{*r})
		return
	}
	t.finished = true
	r.Large = r.Large || t.job != nil
	if r.State == Done {
		d.blame.inRow = 0
	}
	d.record.add(r)
	if t.done != nil {
		t.done(r)
	} else {
		d.sizeTotals.end(t.Entry, r)
	}
	if r.State == Failed && d.job.FailFast {
		d.fail(&Failure{*r})
	}
}

// fail ends the job with an error. A member reports it to the launcher, as any other failure. d.mu
// must be held.
func (d *Dispatcher) fail(err error) {
	if d.failure != nil {
		return
	}
	d.failure = err
	close(d.failed)
	for _, s := range d.services {
		s.post(order{Kind: orderFail, Reason: err.Error()})
	}
}

// Excused reports whether an image is to blame for the loss of a member.
func (d *Dispatcher) Excused(member uint32) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.blame.inRow >= maxInRow {
		return false
	}
	s := d.services[member]
	sharesSuspect := d.largeRun != nil && d.largeRun.deaths > 0 && d.largeRun.waits[s]
	return d.blame.excused[member] || s != nil && (s.isolated || sharesSuspect)
}

// JournalError returns the error that stopped the journal, or nil.
func (d *Dispatcher) JournalError() error { return d.record.failed() }

// Sync writes the finished outputs and the journal to the disk. JournalError reports a failure.
func (d *Dispatcher) Sync() {
	d.outputs.Wait()
	if d.record.log != nil {
		d.record.check(d.record.syncAll())
	}
}

// Save writes the recorded outputs and the journal to the disk while the job goes on. Unlike Sync,
// it does not wait for the outputs of large images.
func (d *Dispatcher) Save() {
	defer d.record.pacer.Hold()()
	if d.record.log != nil && !d.record.closed {
		d.record.check(d.record.syncAll())
	}
}

// Settled returns a channel that is closed when the journal has all records. It waits up to a minute more until those
// that checkpoint.All commits at once are durable. No image may end after the call.
func (d *Dispatcher) Settled() <-chan struct{} {
	settled := make(chan struct{})
	go func() {
		d.mu.Lock() // the last record may not be flushed yet
		written := *d.record.written.Load()
		d.mu.Unlock()
		<-written

		settle := sync.OnceFunc(func() { close(settled) })
		defer time.AfterFunc(time.Minute, settle).Stop() // a disk hangs
		d.record.syncs.Wait()
		settle()
	}()
	return settled
}

// Close waits for running commits and removes incomplete outputs.
func (d *Dispatcher) Close() {
	d.outputs.Wait()
	d.store.clear()
	d.record.close()
}

// prepare lets members write the output folder, once.
func (d *Dispatcher) prepare() error {
	d.begin.Do(func() {
		d.mark, d.beginErr = d.job.destination().share(d.job)
		if d.beginErr != nil {
			d.beginErr = &sink.Error{Name: d.job.Output, Err: d.beginErr}
			return
		}
		d.store.begin(context.Background(), d.job, "d", true)
	})
	return d.beginErr
}
