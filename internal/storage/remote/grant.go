package remote

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"halorun/internal/storage/web"
)

// order asks for a Grant, and returns the function that waits for it. A rank collects such requests
// into one message until their urgencies add up to 1.
func (s *Store) order(n Need, urgency float64) func(context.Context) (answer, error) {
	if s.launcher != nil {
		return s.launcher.join(n, urgency)
	}
	return func(ctx context.Context) (answer, error) { return s.call(ctx, question{Verb: askSign, Need: n}) }
}

// signer returns a Signer that keeps its Grant for half of the Grant's life, or until the store refuses it.
func (s *Store) signer(n Need) web.Signer { return (&grants{store: s, need: n}).sign }

// orderEarly is for a request that is not urgent. Its Grant is ordered at once, but may wait for others.
func (s *Store) orderEarly(n Need, urgency float64) *grants {
	return &grants{store: s, need: n, since: time.Now(), ordered: s.order(n, urgency)}
}

// SignError means that a request was not sent, because it could not be signed. Often the credentials have expired.
type SignError struct{ error }

func (e SignError) Unwrap() error { return e.error }

// grants gives one Need its current Grant.
type grants struct {
	store *Store
	need  Need

	mu      sync.Mutex
	grant   Grant
	since   time.Time // when it was ordered
	ordered func(context.Context) (answer, error)
}

func (g *grants) sign(ctx context.Context, refused bool) (string, http.Header, error) {
	if ctx.Err() != nil {
		return "", nil, context.Cause(ctx)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	// A launcher signs nothing while another may have taken its job, as can happen during an outage.
	if refused || web.HasWaited(ctx) || g.grant.URL == "" || g.grant.Life > 0 && time.Since(g.since) > g.grant.Life/2 {
		if g.ordered == nil {
			g.since, g.ordered = time.Now(), g.store.order(g.need, 1)
		}
		a, err := g.ordered(ctx)
		g.grant, g.ordered = a.Grant, nil
		if err != nil {
			return "", nil, SignError{err}
		}
	}
	return g.grant.URL, g.grant.Header, nil
}

// explain is Service.Explain, and never returns nil.
func (s *Store) explain(ctx context.Context, n Need, a web.Answer) error {
	status, code := a.Status, cmp.Or(a.MissingKMSRight(), a.Code)
	if status == http.StatusForbidden && s.isCutOff(ctx, n.Name, n.Write) { // a firewall of the store
		return cutOff(n.Name, fmt.Sprintf("status %d %s", status, code))
	}
	if _, err := s.call(ctx, question{Verb: askExplain, Need: n, Status: status, Code: code}); err != nil {
		return err
	}
	return fmt.Errorf("%s: unexpected status %d %s; check the endpoint", n.Name, status, code)
}
