// Package web sends the requests of all stores. It alone repeats and counts them, and keeps queries, which may
// have signatures, out of errors.
package web

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"halorun/internal/sleep"
	"halorun/internal/storage"
)

// Client sends requests. It is an http.RoundTripper for small requests of SDKs, whose own retries must be off.
// Tests may set its fields before the first request.
type Client struct {
	Patience  Patience
	Transport http.RoundTripper // nil for the network
	Host      string            // for errors; "" on the head
	// Notify shows a warning to the user. It is nil in ranks.
	Notify func(text string)

	network func() *network
	servers sync.Map // their standing, by host
	warned  sync.Map // the formats that Warn has used
	waiter  atomic.Pointer[Waiter]
	outage  outage

	requests, retries, bytesRead, bytesWritten atomic.Int64
}

// Patience limits the attempts of a request. Its times are added up as planned, and not read from a clock, so a
// process that was suspended loses one attempt at most.
type Patience struct {
	Attempts   int           // in a row without progress
	FirstPause time.Duration // doubles after each attempt
	LastPause  time.Duration // up to this
	RetryAfter time.Duration // the longest pause that a server can ask for
	Stall      time.Duration // for which no byte may move; doubles after each stall
	Total      time.Duration // of all pauses and stalls
	Outage     time.Duration // replaces both limits while a Waiter lets a request wait
}

// A host that has never answered is more likely misspelled than restarting, so it gets less patience.
const (
	strangerAttempts = 5
	strangerStalls   = 2
)

// quietTime is how long the pauses and stalls of a request may last before the user hears of them.
const quietTime = 5 * time.Second

// New returns a Client. It costs nothing until its first request.
func New() *Client {
	return &Client{
		Patience: Patience{
			Attempts: 12, FirstPause: 50 * time.Millisecond, LastPause: 10 * time.Second,
			RetryAfter: time.Minute, Stall: 10 * time.Second, Total: 2 * time.Minute, Outage: 15 * time.Minute,
		},
		network: sync.OnceValue(newNetwork),
	}
}

// Warn passes a warning to Notify, once for each format.
func (c *Client) Warn(format string, a ...any) {
	if _, again := c.warned.LoadOrStore(format, true); !again {
		c.notify(fmt.Sprintf(format, a...))
	}
}

func (c *Client) notify(text string) {
	if c.Notify != nil {
		c.Notify(text)
	}
}

// Signer returns the URL for an attempt, and headers that belong to it. It is called for each attempt, so it can
// replace a signature that is about to expire. refused is set once, after status 403, and asks for a new signature.
type Signer func(ctx context.Context, refused bool) (url string, header http.Header, err error)

// Request is a request that can be sent again.
type Request struct {
	Method string
	Name   string // what errors call the object; not a secret
	Sign   Signer
	Header http.Header

	Size    int64           // of Content
	Content storage.Content // the body, or nil; its errors end the request, and it is not used after Do returns

	// Follow allows redirects, which are for the web alone.
	Follow bool
	// Receive reads an answer with status 2xx. If it is nil, the body goes to Answer.Body. The request is repeated
	// if Receive returns an error of Response.Body, or a Fault. Receive may move the Range in Header first, to
	// continue where the body broke; this counts as progress.
	Receive func(*http.Response) error

	// SignsOnce says that status 403 is final, because Sign has no better signature.
	SignsOnce bool

	host string // replaces that of the URL in the header Host
}

func (r *Request) writes() bool { return r.Method != http.MethodGet && r.Method != http.MethodHead }

// Answer is the last answer to a Request.
type Answer struct {
	Status int // an error inside status 200 has the status that it should have had
	Header http.Header
	Body   []byte // unless Receive has read it; it may echo signatures
	Code   string // the service's name for an error, such as NoSuchKey; safe to show
	// Repeated reports whether an earlier attempt may have reached the server. A failed condition or a missing
	// upload can then be the work of that attempt.
	Repeated bool
	// Throttled reports whether an earlier attempt got status 429.
	Throttled bool

	server string // the host of the last URL
	waited bool   // the request has begun to wait for the end of an outage
}

// OK reports whether the status is 2xx.
func (a Answer) OK() bool { return a.Status/100 == 2 }

// Do sends a request until it has a whole answer that a repetition would not change, whatever its status. The error
// is an *Error, or that of the context, the Waiter, Sign, Content or Receive.
func (c *Client) Do(ctx context.Context, r *Request) (Answer, error) {
	if c.IsHurried() {
		return c.hurry(ctx, r)
	}
	return c.do(ctx, r, c.Patience)
}

// hurry sends a request after the job has ended during an outage. It tries only briefly, and fails
// at once if the server has left an earlier such request unanswered.
func (c *Client) hurry(ctx context.Context, r *Request) (Answer, error) {
	address, _, err := r.Sign(ctx, false)
	if err != nil {
		return Answer{}, err
	}
	if u, err := url.Parse(address); err == nil {
		if earlier, ok := c.outage.silent.Load(u.Host); ok {
			e := earlier.(Error)
			e.Name, e.Method = r.Name, r.Method
			return Answer{}, &e
		}
	}
	answer, err := c.do(ctx, r, c.Patience.hurried())
	if e, ok := errors.AsType[*Error](err); ok && e.Status == 0 {
		c.outage.silent.Store(answer.server, *e)
	}
	return answer, err
}

// do repeats a request until it gets a usable answer, the failure is final, or p is used up. A
// request whose signature may have expired (refused) is signed again once (resigned). Progress in a
// download starts all counts again. Failures do not count while the Waiter lets the request wait.
func (c *Client) do(ctx context.Context, r *Request, p Patience) (Answer, error) {
	var (
		w                   = c.newWait()
		e                   effort
		repeated, throttled bool
		refused, resigned   bool
	)
	defer func() { w.release() }()
	for attempts := 1; ; attempts++ {
		if err := w.allow(ctx, r); err != nil {
			return Answer{Repeated: repeated}, err
		}
		url, header, err := r.Sign(ctx, refused)
		if err != nil {
			return Answer{Repeated: repeated}, err
		}
		if attempts > 1 {
			c.retries.Add(1)
		}
		wanted, stall := r.Header.Get("Range"), min(p.Stall<<min(e.stalls, 8), max(p.Stall, p.Total/2))
		answer, err := c.attempt(ctx, r, url, header, stall)
		answer.Repeated, answer.Throttled, answer.waited = repeated, throttled, w.waiting
		throttled = throttled || answer.Status == http.StatusTooManyRequests
		refused = err == nil && !resigned && r.mayHaveExpired(answer)
		if refused {
			resigned = true
			continue
		}
		var f *failure
		switch {
		case err != nil && ctx.Err() != nil:
			return answer, context.Cause(ctx)
		case !errors.As(err, &f):
			if w.waiting {
				w.waiter.Resume(ctx)
			}
			return answer, err
		}
		repeated = repeated || !f.unsent
		if r.Header.Get("Range") != wanted {
			e, resigned = effort{}, false
		}
		t := f.trouble(r, answer)
		e.failures++
		if f.stalled {
			e.spent, e.stalls, t.Stalled = e.spent+stall, e.stalls+1, stall
		}
		unknown := f.unsent && c.givesUpOnStranger(answer, e)
		pause := p.pause(e.failures, answer.Header.Get("Retry-After"))
		e.spent += pause
		over := f.final || unknown || e.exceeds(p)
		if w.waiter != nil && (over || e.spent > quietTime) {
			ctx, t.Lasted = w.join(ctx), e.spent-pause
			waits, err := w.judge(ctx, t)
			if err != nil {
				return answer, err
			}
			if waits {
				over, e.excused, e.excusedTime = false, e.failures, e.spent
			} else if r.Follow && c.Knows(answer.server) && e.stalls >= strangerStalls {
				over = true // the later URLs of a list wait for this one
			}
		}
		if over {
			return answer, &Error{Name: r.Name, Host: c.Host, Method: r.Method, Attempts: attempts, Status: answer.Status, Cause: f.cause, Remedy: f.remedy}
		}
		if e.spent > quietTime && w.waiter == nil {
			c.Warn("%s: %s; trying again", r.Name, f.cause)
		}
		if !sleep.For(ctx, pause) {
			return answer, context.Cause(ctx)
		}
	}
}

// effort counts the failed attempts of a request since it last made progress.
type effort struct {
	spent            time.Duration // in pauses and stalls
	failures, stalls int
	excused          int           // of failures, since they were those of an outage
	excusedTime      time.Duration // of spent
}

func (e effort) exceeds(p Patience) bool {
	return e.failures-e.excused >= p.Attempts || e.spent-e.excusedTime > p.Total || e.spent > p.Outage
}

// givesUpOnStranger reports whether a server that has never answered has had its attempts.
func (c *Client) givesUpOnStranger(a Answer, e effort) bool {
	return c.standing(a.server) == stranger && (e.failures >= strangerAttempts || e.stalls >= strangerStalls)
}

// mayHaveExpired reports whether the request may succeed with a new signature.
func (r *Request) mayHaveExpired(a Answer) bool {
	return !r.SignsOnce && (a.Status == http.StatusForbidden || a.Code == "ExpiredToken")
}

// trouble describes a failed attempt for a Waiter.
func (f *failure) trouble(r *Request, answer Answer) Trouble {
	return Trouble{
		Name: r.Name, Cause: f.cause, Server: answer.server, Write: r.writes(),
		Declined: r.Receive != nil && answer.Status >= 400, Hopeless: f.final || f.flaw,
	}
}

// pause returns the time before the next attempt. Jitter keeps ranks that failed together from returning together.
func (p Patience) pause(failures int, retryAfter string) time.Duration {
	var asked time.Duration
	if seconds, err := strconv.ParseUint(retryAfter, 10, 31); err == nil || errors.Is(err, strconv.ErrRange) {
		asked = time.Duration(seconds) * time.Second
	} else if date, err := http.ParseTime(retryAfter); err == nil {
		asked = time.Until(date)
	}
	half := min(p.FirstPause<<min(failures-1, 20), p.LastPause) / 2
	return max(min(asked, p.RetryAfter), half) + rand.N(half+1)
}

// Counts says what a process has asked of stores. Scripts rely on its JSON names.
type Counts struct {
	Requests     int64 `json:"requests"` // including retries
	Retries      int64 `json:"retries"`
	BytesRead    int64 `json:"bytes_read"`
	BytesWritten int64 `json:"bytes_written"`
}

// Plus returns the sum of two counts.
func (c Counts) Plus(d Counts) Counts {
	return Counts{c.Requests + d.Requests, c.Retries + d.Retries, c.BytesRead + d.BytesRead, c.BytesWritten + d.BytesWritten}
}

// Counts returns the counts so far. c may be nil.
func (c *Client) Counts() Counts {
	if c == nil {
		return Counts{}
	}
	return Counts{c.requests.Load(), c.retries.Load(), c.bytesRead.Load(), c.bytesWritten.Load()}
}

// ErrTooLarge means that an answer has more bytes than its reader allows.
var ErrTooLarge = errors.New("too large")

// ReadAll reads a body of at most limit bytes.
func ReadAll(body io.Reader, limit int64) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(body, min(limit, 1<<62)+1))
	if int64(len(b)) > limit {
		return b[:limit], ErrTooLarge
	}
	return b, err
}
