package launcher

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/hostfiles"
	"halorun/internal/platform"
	"halorun/launcher/roster"
)

// QuickStart is the usual Config.BeginAfter. Most starts take less, and so need only one epoch.
const QuickStart = time.Second

// moreErrorsTime is how long the launcher continues to connect after a host has failed, so that it
// can report other failing hosts as well.
const moreErrorsTime = 500 * time.Millisecond

// leastSpareTime is the least time that spare hosts get after all others have answered. Most logins take less.
const leastSpareTime = 250 * time.Millisecond

// These are the errors of hosts that were not ready when the job ended.
var (
	errLate       = errors.New("no answer yet")
	errLacksFiles = errors.New("the program or the sent files have not arrived yet")
)

// start starts an agent on this machine, on every host that gets a rank, and on spares. It returns when
// the first epoch can begin, and returns the job also with an error.
func (l *launch) start(ctx context.Context, name string) (*job, error) {
	plan := l.plan(ctx, name)
	l.head = plan.Head
	j := newJob(ctx, l)
	j.logins = []*login{{id: plan.Head, host: plan.Hosts[plan.Head].Host}}
	for id, h := range plan.Hosts {
		hasRanks := slices.Contains(plan.Placement, id)
		if id != plan.Head && (h.Spare || hasRanks) {
			j.logins = append(j.logins, &login{id: id, host: h.Host, spare: !hasRanks})
		}
	}
	j.reaching = len(j.logins)
	l.connect(j.working, j.logins, j.reached)
	err := j.awaitHosts(ctx, plan.Placement)

	for _, in := range j.logins {
		h := &plan.Hosts[in.id]
		if a := j.agents[in.id]; a != nil {
			h.Machine = a.Machine.ID
		} else {
			h.Late, h.Failed = in.result == nil, in.result != nil
		}
	}
	j.roster = roster.New(plan)

	if skipped := j.loginErrors(); err == nil && len(skipped) > 0 {
		for _, err := range skipped {
			l.notice(ctx, "%v", err)
		}
		l.notice(ctx, "continuing without %d of %d hosts", len(skipped), len(l.config.Hosts))
	}
	return j, err
}

// awaitHosts takes the outcomes of logins until the job can begin.
func (j *job) awaitHosts(ctx context.Context, placement []int) error {
	began, head := time.Now(), j.logins[0]
	isAwaited := func(in *login) bool { return in.result == nil && !in.spare }
	var hostsDue, sparesDue <-chan time.Time
	otherIsReady := false
	for due := false; j.reaching > 0 && (!due || head.result == nil); {
		if sparesDue == nil && !slices.ContainsFunc(j.logins, isAwaited) {
			sparesDue = time.After(max(leastSpareTime, time.Since(began)))
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-hostsDue:
			due = j.canAffordEpoch(began)
			hostsDue = time.After(j.config.BeginAfter)
		case <-sparesDue:
			due = true
		case r := <-j.reached:
			if _, err := j.admit(ctx, r); err != nil {
				return err
			}
			if j.agents[r.Host] == nil || !slices.Contains(placement, r.Host) || j.config.BeginAfter == 0 {
				continue
			}
			// This machine is ready at once, which says nothing about the others.
			if !otherIsReady {
				hostsDue = time.After(j.config.BeginAfter)
			}
			otherIsReady = otherIsReady || r.login != head
		}
	}
	return nil
}

// canAffordEpoch reports whether an early epoch would gain time. Under a small quota it takes the head
// seconds, which the logins then lack. So while they go on, BeginAfter counts in processor time.
func (j *job) canAffordEpoch(began time.Time) bool {
	const loginsAtWork = 200 * time.Millisecond // of processor time, after the latest one has begun
	share := platform.CPUShare()
	since := func(t time.Time) time.Duration { return time.Duration(float64(time.Since(t)) * share) }
	return share >= 1 || since(began) >= j.config.BeginAfter || since(j.setup.LatestLogin()) >= loginsAtWork
}

// admit is adopt, but returns an error if the job cannot do without a host that has failed.
func (j *job) admit(ctx context.Context, r reached) (roster.Reached, error) {
	outcome := j.adopt(r)
	switch in := r.login; {
	case in == nil || outcome.Err == nil || ctx.Err() != nil:
	case in.id == j.head: // nothing works without this machine's agent
		return outcome, outcome.Err
	case in.spare:
		j.notice(ctx, "spare %v", outcome.Err)
	case !j.config.SkipUnreachable:
		j.awaitMoreErrors()
		return outcome, joinHostErrors(j.loginErrors())
	}
	if j.committed {
		return outcome, nil
	}
	return outcome, context.Cause(ctx)
}

func (j *job) awaitMoreErrors() {
	for enough := time.After(moreErrorsTime); j.reaching > 0; {
		select {
		case r := <-j.reached:
			j.adopt(r)
		case <-enough:
			return
		}
	}
}

// loginErrors returns the errors of the hosts that were to get ranks.
func (j *job) loginErrors() (failed []error) {
	for _, in := range j.logins {
		if !in.spare && in.result != nil && in.result.Err != nil {
			failed = append(failed, in.result.Err)
		}
	}
	return failed
}

// noteStart calls Config.Started when no host is late any more.
func (j *job) noteStart(ctx context.Context) {
	complete := j.roster.Connected() && len(j.roster.Late()) == 0
	if started := j.config.Started; started != nil && (complete || j.committed) {
		j.config.Started = nil
		hosts := j.loginResults()
		j.reporter.report(ctx, func() { started(hosts) })
	}
}

// loginResults returns a result for each host of the start. The tasks of a node are one host for users.
func (j *job) loginResults() (all []HostResult) {
	for _, in := range j.logins {
		r := HostResult{Host: in.host, Err: errLate}
		if in.result != nil {
			r = *in.result
		} else if in.answered.Load() {
			r.Err = errLacksFiles
		}
		r.Local = in.id == j.head
		if r.Err != nil || !slices.ContainsFunc(all, func(o HostResult) bool { return roster.SameHost(o.Host, r.Host) }) {
			all = append(all, r)
		}
	}
	return all
}

// noticeSilentHosts names the hosts that have not answered before the end of the job.
func (j *job) noticeSilentHosts(ctx context.Context) {
	var names []string
	for _, in := range j.logins {
		switch {
		case in.result != nil || in.answered.Load():
		case in.spare:
			j.notice(ctx, "spare host %s does not answer; the job has finished without it", in.host)
		default:
			names = append(names, in.host.Name)
		}
	}
	if len(names) > 0 {
		j.notice(ctx, "the job has finished without %d of %d hosts; no answer yet from %s", len(names), len(j.config.Hosts), someNames(names))
	}
}

// plan describes the job for its roster. All names of this machine become one host, the head.
func (l *launch) plan(ctx context.Context, name string) roster.Config {
	c := l.config
	here := make([]bool, len(c.Hosts))
	var g errgroup.Group
	g.SetLimit(64)
	for _, i := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.Placement, c.Spares)))) {
		g.Go(func() error {
			h := c.Hosts[i]
			here[i] = h.Origin == "" && len(c.Hosts) == 1 || l.transportTo(h).IsHere(ctx, h)
			return nil
		})
	}
	_ = g.Wait() // the functions return no error

	plan := roster.Config{
		Head: slices.Index(here, true), Threads: c.Threads, Policy: c.Policy, Judges: c.Judges,
		Recalls: func(h hostfiles.Host) bool { return l.transportTo(h) == l.ssh }, // an engine decides about its own hosts
	}
	ids := make([]int, len(c.Hosts))
	for i, h := range c.Hosts {
		if here[i] {
			h.Slots = max(1, h.Slots)
		}
		if here[i] && i != plan.Head {
			ids[i] = plan.Head
			plan.Hosts[plan.Head].Slots += h.Slots
		} else {
			ids[i], plan.Hosts = len(plan.Hosts), append(plan.Hosts, roster.Host{Host: h, Spare: slices.Contains(c.Spares, i)})
		}
	}
	if plan.Head < 0 {
		plan.Head, plan.Hosts = len(plan.Hosts), append(plan.Hosts, roster.Host{Name: name})
	}
	for _, i := range c.Placement {
		plan.Placement = append(plan.Placement, ids[i])
	}
	return plan
}

// joinHostErrors puts the errors of several hosts on one line: the first in full, and the names of
// the other hosts.
func joinHostErrors(failed []error) error {
	if len(failed) == 1 {
		return failed[0]
	}
	var others []string
	for _, err := range failed[1:] {
		if h, ok := errors.AsType[*roster.HostError](err); ok {
			others = append(others, h.Host)
		}
	}
	return fmt.Errorf("%w; also unreachable: %s ('halorun hosts check' shows the reason for each)", failed[0], someNames(others))
}

// someNames lists the first names, and counts the rest.
func someNames(names []string) string {
	const most = 10
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s, %d more", strings.Join(names[:most], ", "), len(names)-most)
}
