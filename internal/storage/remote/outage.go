package remote

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/web"
)

// When a request keeps failing, the launcher decides whether it waits, and tells the user. Before that, a rank on
// another host finds out whether the fault is its own: it sends the same probe as the head, in turns.

const (
	// probeRounds is how often a rank's probe must fail between two of the head's that work.
	probeRounds = 3
	// probeStalls is the number of probes that last as long as a request may stall.
	probeStalls = 3
)

// Wait lets the requests of this launcher and its ranks wait for stores, until job ends. allow is
// called before a waiting request tries to write again, and may be nil. many says that an object
// which cannot be read fails only one of many images. s may be nil.
func (s *Store) Wait(job context.Context, allow func(context.Context) error, many bool) {
	if s == nil {
		return
	}
	s.many.Store(many)
	s.client.Wait(web.Waiter{Job: job, Judge: s.judge, Resume: s.resume, Allow: allow})
}

// StopWaiting undoes Wait, for the next attempt at a job. s may be nil.
func (s *Store) StopWaiting() {
	if s != nil {
		s.client.StopWaiting()
	}
}

// judge reports whether a failing request should wait for the store, which the launcher decides. It
// returns storage.ErrCutOff if this host fails where the head succeeds.
func (s *Store) judge(ctx context.Context, t web.Trouble) (bool, error) {
	// A rank may have found one of Azure's servers that lacks a role, while the head has found another.
	if t.Lacks == "" && s.isCutOff(ctx, t.Name, t.Write) {
		return false, cutOff(t.Name, t.Cause)
	}
	a, err := s.call(ctx, question{Verb: askWait, Trouble: t, Confined: storage.IsWithinOrigin(ctx)})
	return a.Yes, err
}

func (s *Store) resume(ctx context.Context) {
	_, _ = s.call(ctx, question{Verb: askResume}) // only a notice depends on it
}

func cutOff(name, cause string) error {
	return fmt.Errorf("%s: %s: %w", name, cause, storage.ErrCutOff)
}

// waits decides in the launcher whether a failing request waits, and if so announces the outage.
// Waiting needs a cause that may pass, and a server that has worked for the sender or the launcher.
func (s *Store) waits(ctx context.Context, t web.Trouble) bool {
	// Only the launcher has the token, so a rank takes a missing role for hopeless.
	if t.Lacks != "" && s.client.Waits() && s.client.HasNewRole(t.Server, t.Lacks) {
		s.client.Announce(t)
		return true
	}
	if !s.client.Waits() || t.Hopeless || !t.Known && !s.client.Knows(t.Server) {
		return false
	}
	if s.many.Load() && (t.Declined || storage.IsWeb(t.Name)) {
		// If the server answers for another object, the fault is that of one image.
		answers := func(name string) bool {
			r, _ := s.probe(ctx, Need{Name: name, Probe: true})
			return r > unreached
		}
		if slices.ContainsFunc(s.othersThan(t.Name), answers) {
			return false
		}
	}
	s.client.Announce(t)
	return true
}

// noteDescribed remembers a URL that works.
func (s *Store) noteDescribed(name string) {
	if storage.IsWeb(name) {
		s.described.Store(storage.Origin(name), name)
	}
}

// othersThan returns another URL that has worked on the same server, and a missing object.
func (s *Store) othersThan(name string) (others []string) {
	if other, ok := s.described.Load(storage.Origin(name)); ok && other != name {
		others = append(others, other.(string))
	}
	return append(others, storage.Join(storage.Dir(name), storage.MarkFile))
}

// reach says how far a probe has got.
type reach int

const (
	unreached reach = iota
	refused
	reached
)

func (s *Store) probeTime() time.Duration { return s.client.Patience.Stall / probeStalls }

// probe sends one request of the same kind as that of a Need. It changes nothing.
func (s *Store) probe(ctx context.Context, n Need) (reach, error) {
	r := &web.Request{
		Method: http.MethodPut, Name: n.Name, Sign: s.signer(n), Follow: storage.IsWeb(n.Name),
		Receive: func(*http.Response) error { return nil },
	}
	if !n.Write {
		r.Method, r.Header = http.MethodGet, http.Header{"Range": {"bytes=0-0"}}
	}
	status, err := s.client.Try(ctx, r, s.probeTime())
	switch status {
	case 0:
		return unreached, err
	case http.StatusUnauthorized, http.StatusForbidden:
		return refused, nil
	}
	return reached, nil
}

// isCutOff reports whether this rank's host fails where the head succeeds. Requests that fail together share the
// probes.
func (s *Store) isCutOff(ctx context.Context, name string, write bool) bool {
	if s.client.Host == "" {
		return false
	}
	result := s.probing.DoChan(fmt.Sprint(storage.Origin(name), write), func() (any, error) {
		return s.lagsBehindHead(ctx, Need{Name: name, Write: write, Probe: true}), nil
	})
	select {
	case r := <-result:
		return r.Val.(bool)
	case <-ctx.Done():
		return false
	}
}

// lagsBehindHead reports whether the head's probes get further than this rank's in every round. The
// head probes first and last, so the start or end of an outage is not blamed on this host.
func (s *Store) lagsBehindHead(ctx context.Context, n Need) bool {
	own := unreached
	for round := 0; ; round++ {
		head, err := s.call(ctx, question{Verb: askProbe, Need: n, Confined: storage.IsWithinOrigin(ctx)})
		if err != nil || head.Reach <= own {
			return false
		}
		if round == probeRounds {
			return true
		}
		next := time.After(min(s.probeTime(), s.client.Patience.LastPause))
		if own, err = s.probe(ctx, n); err != nil || own >= head.Reach {
			return false
		}
		select {
		case <-next:
		case <-ctx.Done():
			return false
		}
	}
}
