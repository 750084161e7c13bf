package web

import (
	"context"
	"fmt"
	"sync"
	"time"

	"halorun/internal/sleep"
)

// Trouble describes a request that keeps failing.
type Trouble struct {
	Name, Cause string
	Server      string        // the host of its URL
	Write       bool          // the method is neither GET nor HEAD
	Declined    bool          // it reads an object, and the server has answered with an error
	Known       bool          // the server has worked for this process
	Hopeless    bool          // the cause does not pass by itself
	Lacks       string        // the right for which Azure finds no role, or ""
	Lasted      time.Duration // of pauses and stalls
	Stalled     time.Duration // of the last attempt
}

// Waiter lets the requests of a job that has begun outlast an outage of a store.
type Waiter struct {
	// Job ends all waiting, also that of requests with another context.
	Job context.Context
	// Judge reports whether a request waits. An error ends the request.
	Judge func(context.Context, Trouble) (bool, error)
	// Resume is called when a request that has waited gets its answer.
	Resume func(context.Context)
	// Allow is called before a waiting request tries to write again. It may be nil.
	Allow func(context.Context) error
}

// Wait makes later requests wait for stores, for up to Patience.Outage each.
func (c *Client) Wait(w Waiter) { c.waiter.Store(&w) }

// StopWaiting undoes Wait.
func (c *Client) StopWaiting() { c.waiter.Store(nil) }

// Waits reports whether requests wait for stores now.
func (c *Client) Waits() bool {
	w := c.waiter.Load()
	return w != nil && w.Job.Err() == nil
}

type (
	impatientKey struct{}
	waitingKey   struct{}
)

// Impatient returns a context whose requests do not wait for the end of an outage, because their caller does.
func Impatient(ctx context.Context) context.Context {
	return context.WithValue(ctx, impatientKey{}, true)
}

// HasWaited reports whether a Signer is called for a request that waits for its store.
func HasWaited(ctx context.Context) bool { return ctx.Value(waitingKey{}) != nil }

// standing is what a process knows of a server.
type standing int

const (
	stranger  standing = iota // it has never answered
	answering                 // it has answered, but only with transient errors
	working                   // it has given an answer that needs no repetition
	abandoned                 // a request has waited for all of Patience.Outage
)

func (c *Client) standing(server string) standing {
	known, _ := c.servers.Load(server)
	s, _ := known.(standing)
	return s
}

// Knows reports whether a server has worked for this process, and so is worth waiting for.
func (c *Client) Knows(server string) bool { return c.standing(server) == working }

// wait is the state of one request that may have to wait for the end of an outage.
type wait struct {
	*Client
	waiter  *Waiter // nil unless the request has begun during a job
	waiting bool
	release func() // frees the context of a waiting request
}

func (c *Client) newWait() *wait {
	w := &wait{Client: c, release: func() {}}
	if c.Waits() {
		w.waiter = c.waiter.Load()
	}
	return w
}

// join returns the context for the further attempts of a request that is in trouble.
func (w *wait) join(ctx context.Context) context.Context {
	if w.waiting {
		return ctx
	}
	ctx, cancel := context.WithCancelCause(context.WithValue(ctx, waitingKey{}, true))
	stop := context.AfterFunc(w.waiter.Job, func() { cancel(context.Cause(w.waiter.Job)) })
	w.waiting = true
	w.release = func() {
		stop()
		cancel(nil)
	}
	return ctx
}

// judge reports whether the request goes on beyond the usual number of attempts.
func (w *wait) judge(ctx context.Context, t Trouble) (bool, error) {
	if ctx.Value(impatientKey{}) != nil {
		w.Announce(t)
		return false, nil
	}
	if t.Lasted > w.Patience.Outage {
		w.servers.Store(t.Server, abandoned)
	}
	if w.standing(t.Server) == abandoned {
		return false, nil
	}
	t.Known = w.Knows(t.Server)
	return w.waiter.Judge(ctx, t)
}

// allow returns an error if the request must not be sent again.
func (w *wait) allow(ctx context.Context, r *Request) error {
	if !w.waiting || !r.writes() || w.waiter.Allow == nil || ctx.Value(impatientKey{}) != nil {
		return nil
	}
	return w.waiter.Allow(ctx)
}

// Renew gets credentials. If they have worked before, it calls renew until that succeeds, for as long as a request
// would wait. Otherwise a failure is likely the user's mistake, and it calls renew once. So does a nil Client.
func (c *Client) Renew(ctx context.Context, worked bool, renew func(context.Context) error) error {
	if c == nil || !worked {
		return renew(ctx)
	}
	w := c.newWait()
	defer func() { w.release() }()
	var spent time.Duration
	for failures := 1; ; failures++ {
		began := time.Now()
		err := renew(Impatient(ctx))
		if err == nil && w.waiting {
			c.Recover()
		}
		if err == nil || w.waiter == nil || spent >= c.Patience.Outage {
			return err
		}
		ctx = w.join(ctx)
		pause := c.Patience.pause(failures, "")
		spent += pause + min(time.Since(began), c.Patience.Total)
		c.Announce(Trouble{Name: "credentials", Cause: err.Error(), Lasted: spent})
		if !sleep.For(ctx, pause) {
			return err
		}
	}
}

// outage is what the user has been told.
type outage struct {
	mu           sync.Mutex
	began, ended time.Time // began is zero unless the job waits
	count        int       // of those that have ended
	silent       sync.Map  // by server: the *Error with which it has failed after the job's end
}

// Announce says that the job waits, unless that has been said or the trouble is short.
func (c *Client) Announce(t Trouble) {
	o := &c.outage
	o.mu.Lock()
	defer o.mu.Unlock()
	// An attempt may have stalled since the last outage. A store that often throttles must not fill the log.
	lasted := min(t.Lasted, time.Since(o.ended)-t.Stalled)
	if !o.began.IsZero() || lasted <= quietTime<<min(o.count, 4) {
		return
	}
	o.began = time.Now().Add(-lasted)
	c.notify(fmt.Sprintf("%s: %s; the job waits for up to %.0f minutes", t.Name, t.Cause, c.Patience.Outage.Minutes()))
}

// Recover says that the job goes on, if Announce has said that it waits.
func (c *Client) Recover() {
	o := &c.outage
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.began.IsZero() || !c.Waits() {
		return
	}
	c.notify(fmt.Sprintf("the store answers again after %v; the job continues", time.Since(o.began).Round(time.Second)))
	o.began, o.ended = time.Time{}, time.Now()
	o.count++
}

// IsHurried reports whether the job has ended while it waited. Its last requests must not keep the user waiting.
func (c *Client) IsHurried() bool {
	if c.Waits() {
		return false
	}
	c.outage.mu.Lock()
	defer c.outage.mu.Unlock()
	return !c.outage.began.IsZero()
}

// hurried returns the short Patience for requests after a job has ended during an outage.
func (p Patience) hurried() Patience {
	p.Attempts, p.Stall, p.Total = 3, time.Second, time.Second
	return p
}

// Try sends a request once. It returns the status, or 0 if Do would have repeated the request. The error is that
// of Sign.
func (c *Client) Try(ctx context.Context, r *Request, stall time.Duration) (int, error) {
	url, header, err := r.Sign(ctx, false)
	if err != nil {
		return 0, err
	}
	answer, err := c.attempt(ctx, r, url, header, stall)
	if err != nil {
		return 0, nil
	}
	return answer.Status, nil
}
