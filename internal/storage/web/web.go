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
	proofs  sync.Map // by proof: the time.Time when it was first given
	warned  sync.Map // the formats that Warn has used
	waiter  atomic.Pointer[Waiter]
	outage  outage

	requests, retries, bytesRead, bytesWritten atomic.Int64
	underWay                                   atomic.Int64 // attempts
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

// LongestOutage is how long a job waits for a store.
const LongestOutage = 15 * time.Minute

// quietTime is how long the pauses and stalls of a request may last before the user hears of them.
const quietTime = 5 * time.Second

// New returns a Client. It costs nothing until its first request.
func New() *Client {
	return &Client{
		Patience: Patience{
			Attempts: 12, FirstPause: 50 * time.Millisecond, LastPause: 10 * time.Second,
			RetryAfter: time.Minute, Stall: 10 * time.Second, Total: 2 * time.Minute, Outage: LongestOutage,
		},
		network: sync.OnceValue(newNetwork),
	}
}

// IsAwaited reports whether a request is under way.
func (c *Client) IsAwaited() bool { return c.underWay.Load() > 0 }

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

// do repeats a request until it gets a usable answer, the failure is final, or p is used up.
func (c *Client) do(ctx context.Context, r *Request, p Patience) (Answer, error) {
	s := series{wait: c.newWait(), request: r, limits: p}
	defer func() { s.release() }()
	for {
		url, header, err := s.sign(ctx)
		if err != nil {
			return Answer{Repeated: s.repeated}, err
		}

		wanted := r.Header.Get("Range")
		answer, err := s.send(ctx, url, header)
		f, failed := errors.AsType[*failure](err)
		switch {
		case s.refused:
			s.resigned = true
			continue
		case err != nil && ctx.Err() != nil:
			return answer, context.Cause(ctx)
		case !failed:
			if s.waiting {
				s.waiter.Resume(ctx)
			}
			return answer, err
		}

		// Progress in a download starts all counts again.
		if r.Header.Get("Range") != wanted {
			s.effort = effort{}
		}
		ctx, err = s.backOff(ctx, f, answer)
		if _, gaveUp := err.(*Error); gaveUp && f.lacks != "" {
			return answer, nil // the service explains the refusal
		} else if err != nil {
			return answer, err
		}
	}
}

// series is the attempts of one request.
type series struct {
	*wait
	effort
	request             *Request
	limits              Patience
	attempts            int
	repeated, throttled bool // as in Answer
	refused             bool // the next attempt needs a new signature
}

// sign returns the URL and headers of the next attempt, if the Waiter allows one.
func (s *series) sign(ctx context.Context) (string, http.Header, error) {
	if err := s.allow(ctx, s.request); err != nil {
		return "", nil, err
	}
	return s.request.Sign(ctx, s.refused)
}

// send makes one attempt, and adds to its answer what happened to the earlier ones.
func (s *series) send(ctx context.Context, url string, header http.Header) (Answer, error) {
	s.attempts++
	if s.attempts > 1 {
		s.retries.Add(1)
	}
	answer, err := s.attempt(ctx, s.request, url, header, s.limits.stall(s.stalls))
	answer.Repeated, answer.Throttled, answer.waited = s.repeated, s.throttled, s.waiting

	s.throttled = s.throttled || answer.Status == http.StatusTooManyRequests
	s.refused = err == nil && !s.resigned && s.request.mayHaveExpired(answer)
	if err != nil {
		return answer, err
	}

	s.noteAccepted(s.request, answer)
	if right := lackedRight(s.request, url, answer); right != "" {
		cause := fmt.Sprintf("status 403 (%s), as for some minutes after a role is assigned", missingRole)
		return answer, &failure{cause: cause, lacks: right, unsent: true, final: !s.HasNewRole(answer.server, right)}
	}
	return answer, nil
}

// backOff pauses after a failure. It returns the context of the next attempt, or the error that ends
// the request.
func (s *series) backOff(ctx context.Context, f *failure, answer Answer) (context.Context, error) {
	r := s.request
	trouble := s.count(f, answer)
	pause := s.limits.pause(s.failures, answer.Header.Get("Retry-After"))
	s.spent += pause
	unknown := f.unsent && s.givesUpOnStranger(answer, s.effort)
	over := f.final || unknown || s.exceeds(s.limits)

	// Failures do not count while the Waiter lets the request wait.
	if s.waiter != nil && (over || s.spent > quietTime) {
		ctx = s.join(ctx)
		waits, err := s.judge(ctx, trouble)
		switch {
		case err != nil:
			return nil, err
		case waits:
			over = false
			s.excused, s.excusedTime = s.failures, s.spent
		case r.Follow && s.Knows(answer.server) && s.stalls >= strangerStalls:
			over = true // the later URLs of a list wait for this one
		}
	}
	if over {
		return nil, &Error{Name: r.Name, Host: s.Host, Method: r.Method, Attempts: s.attempts, Status: answer.Status, Cause: f.cause, Remedy: f.remedy}
	}

	if s.spent > quietTime && s.waiter == nil {
		s.Warn("%s: %s; trying again", r.Name, f.cause)
	}
	if !sleep.For(ctx, pause) {
		return nil, context.Cause(ctx)
	}
	return ctx, nil
}

// effort counts the failed attempts of a request since it last made progress.
type effort struct {
	spent            time.Duration // in pauses and stalls
	failures, stalls int
	excused          int           // of failures, since they were those of an outage
	excusedTime      time.Duration // of spent
	resigned         bool          // the request has got its one new signature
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

// count records a failed attempt, and describes it for a Waiter.
func (s *series) count(f *failure, answer Answer) Trouble {
	s.failures++
	s.repeated = s.repeated || !f.unsent
	var stalled time.Duration
	if f.stalled {
		stalled = s.limits.stall(s.stalls)
		s.spent += stalled
		s.stalls++
	}
	return Trouble{
		Name: s.request.Name, Cause: f.cause, Server: answer.server, Write: s.request.writes(),
		Declined: s.request.Receive != nil && answer.Status >= 400, Hopeless: f.final || f.flaw,
		Lacks: f.lacks, Lasted: s.spent, Stalled: stalled,
	}
}

// stall returns the time for which no byte may move, after some earlier stalls.
func (p Patience) stall(earlier int) time.Duration {
	return min(p.Stall<<min(earlier, 8), max(p.Stall, p.Total/2))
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
