package history

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"os"
	"os/user"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"halorun/internal/files"
	"halorun/launcher/observe"
)

const (
	// queue is the number of items that can wait for the writer.
	queue = 4096
	// patience is the age at which a job opens the default database. The lines of shorter jobs wait
	// in their spools.
	patience = time.Second
	// manySpools is the number of waiting spools at which even a short job delivers them.
	manySpools = 50
	// deliverEvery is the time between two deliveries of a running job.
	deliverEvery = time.Second
	// retryAfter is the wait after a failed delivery.
	retryAfter = 5 * time.Second
	// spoolTime limits the wait for the spool's disk at the end of a job.
	spoolTime = 10 * time.Second
	// endTime limits the wait for a delivery at the end of a job.
	endTime = 400 * time.Millisecond
	// slowTime is the wait at the end of a job beyond which a server counts as slow.
	slowTime = 100 * time.Millisecond
	// promptTime replaces endTime for short jobs if the server counts as slow.
	promptTime = 10 * time.Millisecond
)

// Recorder records a job. It never delays the job, and its errors do not fail the job.
type Recorder struct {
	target Target
	run    string
	began  time.Time
	sub    *observe.Subscription
	tell   func(string)
	warned sync.Once
	cancel context.CancelFunc
	locked atomic.Pointer[error] // why the latest delivery failed, if another process had the database

	dir       string // folder for spools
	temporary string // replaces an unusable dir, or ""; set before written is closed
	dropped   int64  // number of lost items; set before written is closed

	written chan struct{} // closed when everything is in the spool
	done    chan struct{} // closed when the spool is delivered or left for a later delivery
}

// Record starts to record a job. It calls warn at most once, with the reason why the record is
// incomplete.
func Record(b *observe.Board, t Target, warn func(string)) *Recorder {
	ctx, cancel := context.WithCancel(context.Background())
	r := &Recorder{
		began: time.Now(), target: t, run: b.Snapshot().Run, sub: b.Subscribe(queue), tell: warn, cancel: cancel, written: make(chan struct{}), done: make(chan struct{}),
	}
	ready := make(chan bool, 1)
	go r.write(ready)
	go func() {
		defer close(r.done)
		if <-ready {
			r.deliver(ctx)
		}
	}()
	return r
}

// warn reports why the record is incomplete, unless an earlier reason was reported.
func (r *Recorder) warn(format string, args ...any) {
	r.warned.Do(func() { r.tell(fmt.Sprintf(format, args...)) })
}

// Close waits a short time for the delivery, and leaves the rest to a courier process. It does
// nothing on nil.
func (r *Recorder) Close() {
	if r == nil {
		return
	}
	r.sub.Close()
	defer r.cancel()
	select {
	case <-r.written:
	case <-time.After(spoolTime):
		dir, _ := r.target.spoolFolder()
		r.warn("the end of the job is not recorded: writing to %s takes too long", dir)
		return
	}
	if !r.await() && r.temporary != "" {
		_ = os.RemoveAll(r.temporary)
	}
	if r.dropped > 0 {
		r.warn("%d lines of the job's history were dropped because there were too many", r.dropped)
	}
}

// await waits a short time for the delivery. It reports whether a courier process has taken over.
// A record that is only late gets no warning.
func (r *Recorder) await() bool {
	note, ended, wait := noteOf(r.dir, r.temporary != ""), time.Now(), endTime
	failure, slow := note.read()
	mayHandOver := !r.target.own && os.Getpid() != 1 // a container ends with its first process
	remote := mayHandOver && !r.target.IsFile()
	if slow && remote {
		// A batch system may kill the courier, so long jobs still deliver their own end.
		wait = min(endTime, max(promptTime, ended.Sub(r.began)/10))
	}
	select {
	case <-r.done:
		if failure != "" || remote && time.Since(ended) > slowTime {
			note.write(nil)
		}
		return false
	case <-time.After(wait):
	}
	handedOver := mayHandOver && r.startCourier(note) == nil
	switch locked := r.locked.Load(); {
	case locked != nil:
		r.warnFailed(*locked)
	case r.target.own: // each command that reads it delivers the spools first
		if runs, _ := spools(r.dir); len(runs) >= maxWaiting/2 {
			r.warn("%s has not answered yet; the records of %d jobs wait in %s; 'halorun jobs' delivers them", r.target, len(runs), r.dir)
		}
	case !handedOver:
		r.warn("%s has not answered yet; %s", r.target, r.waiting("the record of the job waits for the next job"))
	case failure != "":
		r.warn("the previous delivery failed: %s; records wait in %s", failure, r.dir)
	case r.temporary != "": // no later job could report a failure
		r.warn("%s has not answered yet; the delivery from %s continues in the background", r.target, r.dir)
	}
	return handedOver
}

func (r *Recorder) warnFailed(err error) {
	r.warn("%v; the job continues, and %s", err, r.waiting("its history waits"))
}

// waiting returns the end of a warning about undelivered lines: the text what and the folder in
// which they wait. If that folder is temporary, it says instead that the lines will be lost.
func (r *Recorder) waiting(what string) string {
	if r.temporary != "" {
		return "lines that are not delivered by the end of the job are lost, since this user has no folder for them"
	}
	return what + " in " + r.dir
}

// newSpool creates the job's spool. If the user's folder is unusable, the spool is in a temporary
// folder that is deleted after the job.
func (r *Recorder) newSpool() (s *spool, err error) {
	if r.dir, err = r.target.spoolFolder(); err == nil {
		s, err = newSpool(r.dir, r.run)
	}
	if err == nil || r.target.own { // the default database would be in the same unusable folder
		return s, err
	}
	if r.temporary, err = os.MkdirTemp("", temporaryPrefix); err != nil {
		return nil, err
	}
	r.dir = r.temporary
	return newSpool(r.dir, r.run)
}

// write copies the items into the spool. It sends to ready whether there is one.
func (r *Recorder) write(ready chan<- bool) {
	defer close(r.written)
	s, err := r.newSpool()
	ready <- err == nil
	if err != nil {
		r.warn("the job is not recorded: %v", err)
		for range r.sub.Items {
		}
		return
	}
	failed := func(err error) {
		if err != nil {
			r.warn("the job's history in %s is incomplete: %v", r.dir, files.WithoutPath(err))
		}
	}
	var lines []byte
	var skipped int64
	at := newOrigin()
	beat := time.NewTicker(touchEvery)
	defer beat.Stop()
	for i := range r.items(beat.C, s.touch) {
		l := line{Item: &i, Origin: at}
		at = nil
		switch i.Kind {
		case observe.Ends:
			l.Dropped = skipped + r.sub.Dropped()
			r.dropped = l.Dropped
		case observe.Happens, observe.Says, observe.Prints:
			if s.length+int64(len(lines)) > maxSpool || s.err != nil {
				skipped++
				continue
			}
		}
		i.Text = brief(i.Text)
		b, err := json.Marshal(l)
		if err != nil {
			skipped++
			continue
		}
		lines = append(append(lines, b...), '\n')
		if end := i.Kind == observe.Ends; end || len(r.sub.Items) == 0 || len(lines) > 64<<10 {
			failed(s.write(lines, end))
			lines = lines[:0]
		}
	}
	failed(s.write(lines, false))
	failed(s.file.Close()) // closing releases the lock, which marks the job as running
}

// items yields the items until the subscription ends, and calls touch at each beat.
func (r *Recorder) items(beat <-chan time.Time, touch func()) iter.Seq[observe.Item] {
	return func(yield func(observe.Item) bool) {
		for {
			select {
			case <-beat:
				touch()
			case i, more := <-r.sub.Items:
				if !more || !yield(i) {
					return
				}
			}
		}
	}
}

func newOrigin() *origin {
	o := &origin{PID: os.Getpid(), User: strconv.Itoa(os.Getuid())}
	if u, err := user.Current(); err == nil {
		o.User = u.Username
	}
	o.Machine, _ = os.Hostname()
	return o
}

// deliver copies the spool into the store, and the spools that earlier jobs left.
func (r *Recorder) deliver(ctx context.Context) {
	if r.target.own {
		runs, _ := spools(r.dir)
		if len(runs) < manySpools {
			select {
			case <-r.written:
				return // the next command that reads the history delivers it
			case <-time.After(patience):
			}
		}
	}
	c := newCourier(r.dir)
	defer c.close()
	var s Store
	defer func() {
		if s != nil {
			s.Close()
		}
	}()
	for ended := false; !ended; {
		select {
		case <-r.written:
			ended = true
		default:
		}
		err := r.deliverOnce(ctx, c, &s, ended)
		wait := deliverEvery
		if isBusy(err) && !ended { // the other process may unlock the database before the job ends
			r.locked.Store(new(err))
			err = nil
		} else {
			r.locked.Store(nil)
		}
		if err != nil {
			if ctx.Err() == nil {
				r.warnFailed(err)
			}
			if s != nil {
				s.Close()
				s = nil
			}
			c.limit()
			wait = retryAfter
		}
		select {
		case <-r.written:
			if err != nil {
				return
			}
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
	}
}

func (r *Recorder) deliverOnce(ctx context.Context, c *courier, s *Store, ended bool) (err error) {
	if moved, ok := (*s).(*sqlStore); ok && moved.replaced() {
		moved.Close()
		c.forget()
		*s = nil
	}
	if *s == nil {
		if *s, err = Open(ctx, r.target, func(text string) { r.warn("%s", text) }); err != nil {
			*s = nil
			return err
		}
	}
	if err = r.deliverSpools(ctx, c, *s, ended); isCorrupt(err) {
		(*s).Close()
		t := r.target
		t.check = true
		if *s, err = Open(ctx, t, func(text string) { r.warn("%s", text) }); err != nil {
			*s = nil
			return err
		}
		err = r.deliverSpools(ctx, c, *s, ended)
	}
	return r.target.about(err)
}

// deliverSpools delivers this job's spool, and while the job runs also those of other jobs.
func (r *Recorder) deliverSpools(ctx context.Context, c *courier, s Store, ended bool) error {
	if ended {
		_, err := c.deliverRuns(ctx, s, []string{r.run}, nil)
		return err
	}
	_, err := c.deliver(ctx, s, r.written)
	if errors.As(err, new(spoolError)) {
		return nil // an unreadable spool of another job; commands that read the history report it
	}
	return err
}
