package simulation

import (
	"cmp"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"syscall"
	"time"

	"halorun/internal/sleep"
)

// Kinds of faults that concern the store. Those of the first group strike the requests of one host.
const (
	headPaused     = "head paused"      // its requests wait, and in a short pause its processes do, too
	oneSlowRequest = "one slow request" // to renew the head's lease
	leaseRefused   = "lease refused"    // the renewals of the head's lease fail, and all other writes are slow

	storeSlow    = "store slow"
	storeRefuses = "store refuses" // all writes, or with OneWay all requests
)

const slowRequest = 600 * time.Millisecond

// pause returns what ends the pause of a head. The timers of a stopped launcher would go on, so its processes
// stop only if no heartbeat is missed. The caller holds c.mu.
func (c *cluster) pause(f *fault) (heal func()) {
	var procs []*proc
	if f.For < c.Heartbeat/4 {
		procs = slices.Clone(c.hosts[f.Hosts[0]].procs)
	}
	for _, p := range procs {
		p.signal(syscall.SIGSTOP)
	}
	return func() {
		for _, p := range procs {
			p.signal(syscall.SIGCONT)
		}
	}
}

// RoundTrip is a process's way to the store.
func (p *proc) RoundTrip(r *http.Request) (*http.Response, error) {
	r, w := r.Clone(r.Context()), httptest.NewRecorder()
	r.Body = cmp.Or[io.ReadCloser](r.Body, http.NoBody)
	defer r.Body.Close()

	delay, isRefused := p.fateOf(r)
	if !sleep.For(r.Context(), delay) {
		return nil, r.Context().Err()
	}
	switch {
	case p.ctx.Err() != nil:
		return nil, syscall.ECONNRESET
	case isRefused:
		w.WriteHeader(http.StatusServiceUnavailable)
	default:
		p.store.ServeHTTP(w, r)
	}
	response := w.Result()
	response.Request = r
	return response, nil
}

// fateOf returns how long a request takes, and whether the store refuses it.
func (p *proc) fateOf(r *http.Request) (delay time.Duration, isRefused bool) {
	p.mu.Lock()
	p.noteCommit()
	isRemoval := len(p.commits) > 0 && r.Method == http.MethodPost
	p.mu.Unlock()
	if isRemoval {
		p.reach("removal")
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	writes := r.Method != http.MethodGet && r.Method != http.MethodHead
	renews := writes && strings.Contains(r.URL.Path, ".head.") && strings.HasSuffix(r.URL.Path, ".json")
	delay = p.Latency
	for _, f := range p.active {
		isHere := f.Hosts[0] == p.host.number
		switch {
		case f.Kind == headPaused && isHere:
			delay = max(delay, time.Until(p.healsAt[f]))
		case f.Kind == oneSlowRequest && isHere && renews && time.Now().Before(p.healsAt[f]):
			delay, p.healsAt[f] = f.For, time.Time{}
		case f.Kind == leaseRefused && isHere && renews, f.Kind == storeRefuses && (writes || f.OneWay):
			isRefused = true
		case f.Kind == leaseRefused && writes, f.Kind == storeSlow:
			delay = max(delay, slowRequest)
		}
	}

	isCommitter := len(p.commits) == 1 && p.leader != nil && p.leader.launcher == p
	if isCommitter && (isRefused || delay > slowRequest || p.leader.struck) {
		p.troubledCommit = true
	}
	return delay, isRefused
}
