package launcher

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/hostfiles"
	"halorun/launcher/jobs"
	"halorun/launcher/roster"
)

// start starts an agent on this machine and on every host that gets a rank. It returns the job also
// with an error.
func (l *launch) start(ctx context.Context, name string) (*job, error) {
	c := l.config
	plan := l.plan(ctx, name)
	l.head = plan.Head
	ids, hosts := []int{plan.Head}, []hostfiles.Host{plan.Hosts[plan.Head].Host} // where agents start
	for id, h := range plan.Hosts {
		if id != plan.Head && (h.Spare || slices.Contains(plan.Placement, id)) {
			ids, hosts = append(ids, id), append(hosts, h.Host)
		}
	}
	agents, errs := l.connect(ctx, hosts)
	j := &job{launch: l, result: new(Result), agents: make(map[int]*agentProcess), reached: make(chan reached)}
	j.ended = sync.OnceValue(func() []string { return jobs.Ended(time.Now()) })
	for i, a := range agents {
		h := &plan.Hosts[ids[i]]
		if a == nil {
			h.Failed = errs[i] != errLate && errs[i] != errLacksFiles
		} else {
			a.id, j.agents[ids[i]], h.Machine = ids[i], a, a.Machine.ID
		}
		r := newHostResult(hosts[i], a, errs[i])
		// The tasks of a node are one host for users.
		r.Local = i == 0
		if a == nil || !slices.ContainsFunc(j.result.Hosts, func(o HostResult) bool { return roster.SameHost(o.Host, r.Host) }) {
			j.result.Hosts = append(j.result.Hosts, r)
		}
	}
	for _, id := range plan.Placement {
		if c.SkipUnreachable && j.agents[id] == nil {
			plan.Hosts[id].Skipped++
		}
	}
	plan.Placement = slices.DeleteFunc(plan.Placement, func(id int) bool { return plan.Hosts[id].Skipped > 0 })
	j.roster = roster.New(plan)
	return j, l.checkReached(ctx, l.requiredErrors(ctx, hosts, errs))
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
		Head: slices.Index(here, true), Threads: c.Threads, MaxRestarts: c.MaxRestarts, RestartWindow: c.RestartWindow,
		Shrink: c.Shrink, KeepSlots: c.KeepSlots, FixedSize: c.FixedSize, StartTimeout: c.StartTimeout, Excused: c.Excused,
		RestartsInRow: c.RestartsInRow, Measure: c.Measure, OutageWait: c.OutageWait, Heartbeat: c.Heartbeat,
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
		plan.Head, plan.Hosts = len(plan.Hosts), append(plan.Hosts, roster.Host{Host: hostfiles.Host{Name: name}})
	}
	for _, i := range c.Placement {
		plan.Placement = append(plan.Placement, ids[i])
	}
	return plan
}

// requiredErrors returns the errors of hosts that the job needs. Errors of spare hosts only become
// notices.
func (l *launch) requiredErrors(ctx context.Context, hosts []hostfiles.Host, errs []error) []error {
	errs = slices.Clone(errs)
	for i, err := range errs {
		if i > 0 && err != nil && l.isSpare(hosts[i]) {
			switch err {
			case errGivenUp, errLacksFiles: // its check, or its first rank, brings it the rest
			case errLate:
				l.notice(ctx, "spare host %s does not answer; the job starts without it, and tries it again when another host is lost", hosts[i])
			default:
				l.notice(ctx, "spare %v", err)
			}
			errs[i] = nil
		}
	}
	return errs
}

// isSpare reports whether a host starts without ranks.
func (l *launch) isSpare(host hostfiles.Host) bool {
	return !slices.ContainsFunc(l.config.Placement, func(h int) bool { return l.config.Hosts[h] == host })
}

// checkReached returns an error if the job cannot start because hosts were not reached.
func (l *launch) checkReached(ctx context.Context, errs []error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if errs[0] != nil {
		return errs[0] // nothing works without this machine's agent
	}
	var failed []error
	for _, err := range errs {
		if err != nil && err != errGivenUp {
			failed = append(failed, err)
		}
	}
	switch {
	case len(failed) == 0:
		return nil
	case !l.config.SkipUnreachable:
		return joinHostErrors(failed)
	}
	for _, err := range failed {
		l.notice(ctx, "%v", err)
	}
	l.notice(ctx, "continuing without %d of %d hosts", len(failed), len(l.config.Hosts))
	return nil
}

// joinHostErrors puts the errors of several hosts on one line: the first in full, and the names of
// the other hosts.
func joinHostErrors(failed []error) error {
	if len(failed) == 1 {
		return failed[0]
	}
	var others []string
	for _, err := range failed[1:] {
		var h *roster.HostError
		if errors.As(err, &h) && len(others) < 10 {
			others = append(others, h.Host)
		}
	}
	if more := len(failed) - 1 - len(others); more > 0 {
		others = append(others, fmt.Sprintf("%d more", more))
	}
	return fmt.Errorf("%w; also unreachable: %s ('halorun hosts check' shows the reason for each)", failed[0], strings.Join(others, ", "))
}
