package simulation

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"halorun/cmd/internal/server"
	"halorun/internal/sleep"
	"halorun/job"
	"halorun/launcher"
	"halorun/launcher/control"
	"halorun/launcher/roster"
)

// hangTime is when a job is given up that has not ended after its last fault.
const hangTime = 20 * time.Minute

var errHangs = errors.New("the job hangs")

// bound is the time after the last fault within which docs/hosts/failures.md promises that work resumes.
func (c *cluster) bound() time.Duration {
	beat := max(c.Heartbeat, launcher.DefaultHeartbeat)
	bound, lost := 12*beat, make(map[string]bool)
	for _, e := range c.events {
		switch {
		case e.Kind == roster.HostUnreached && e.Host == c.hosts[head].name, strings.Contains(e.What, "all ranks have ended"):
			bound = 12*beat + launcher.OutageWait
		case e.Kind == roster.HostUnreached, e.Cause == roster.Isolated && e.Kind != roster.Reconnecting:
			lost[e.Host] = true
		}
	}
	return bound + 3*beat*time.Duration(len(lost))
}

// hangs reports whether the job has missed the bound by far.
func (c *cluster) hangs() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if slices.ContainsFunc(c.active, func(f *fault) bool { return f.For > 0 }) {
		return false
	}
	return time.Since(c.lastChange) > 2*c.bound()+c.Pace || time.Since(c.began) > hangTime+time.Duration(c.want.tiles)*c.Pace
}

// checkEnd returns the law that a job has broken which has just ended with err, or nil.
func (c *cluster) checkEnd(err error, files results) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endPause()
	switch {
	case errors.Is(err, errHangs):
		return errHangs
	case c.longestPause > c.bound():
		return fmt.Errorf("work paused for %v; the bound is %v", c.longestPause, c.bound())
	case c.death != "": // the next attempt shows what it has left
		return nil
	case c.cannotStart():
		return c.checkFailedStart(err, files)
	case err != nil:
		return c.checkFailure(err)
	case !maps.EqualFunc(files, c.want.files, bytes.Equal):
		return fmt.Errorf("the files are %v; one rank writes %v", files, c.want.files)
	case c.hasLostRanks() && c.harmful() == 0 && !c.hasOnlyLeftDelayedHosts():
		return errors.New("ranks were given up without need")
	case c.owesHosts() && time.Since(c.lastFault) >= returnTime:
		return fmt.Errorf("hosts have not returned: %+v", c.fleet.Hosts())
	}
	return cmp.Or(c.checkResumed(), c.checkStart())
}

var hostName = regexp.MustCompile(`host (h\d+|localhost)`)

// checkFailure allows a job to fail at its start, or after several losses.
func (c *cluster) checkFailure(err error) error {
	line := job.Message(err).String()
	ofImage := errors.As(err, new(*job.ImagesFailed)) || errors.As(err, new(*server.ImageError))
	switch status := job.Status(err); {
	case ofImage && c.struckRanks() >= 2: // an image may have met both
	case !hostName.MatchString(line) || strings.Contains(err.Error(), "\n"):
		return fmt.Errorf("the error is not one line that names a host: %w", err)
	case status == control.StatusTimeout:
	case status == job.StatusStart && (!c.hasRecovered() || c.awaitsVerdicts()) && c.harmful() > 0:
	case strings.Contains(line, "max-restarts") && (c.harmful() > 2 || slices.ContainsFunc(c.happened, c.defeatsStarts)):
	default:
		return fmt.Errorf("the job has failed without need, with status %d: %w", status, err)
	}
	return nil
}

// defeatsStarts reports whether a fault lets logins succeed and starts fail, for two attempts of 10 s and their losses.
func (c *cluster) defeatsStarts(f *fault) bool {
	return f.Kind == mtu && f.SSH && (f.For == 0 || f.For > 20*time.Second+c.Heartbeat)
}

// harmful counts the faults that may cost a rank.
func (c *cluster) harmful() (n int) {
	for _, f := range c.happened {
		brief := f.Kind == oneEnd || (f.For > 0 && f.For <= 2*c.Heartbeat)
		switch {
		case f.Kind == slow, f.Factor == steady && len(c.happened) == 1, f.Kind == delay, f.Kind == join, f.Kind == leave:
		case f.Peers != nil && !f.SSH && brief && len(c.happened) == 1 && !c.early:
		case f.Kind == mtu: // each of these hosts may connect, and be lost again
			n += len(f.Hosts) + len(f.Peers) - 1
		default:
			n++
		}
	}
	return n
}

// struckRanks counts the faults that look as if an image had ended its rank.
func (c *cluster) struckRanks() (n int) {
	for _, f := range c.happened {
		if f.Role == "rank" {
			n++
		}
	}
	return n
}

func (c *cluster) hasLostRanks() bool {
	return slices.ContainsFunc(c.events, func(e roster.Event) bool { return e.Kind == roster.RankReplaced || e.Kind == roster.RankDropped })
}

// hasRecovered reports whether a loss has ended the first epoch. That of a host that was leaving may not.
func (c *cluster) hasRecovered() bool {
	leaving := make(map[string]bool)
	for _, e := range c.events {
		leaving[e.Host] = leaving[e.Host] || e.Kind == roster.HostDraining
		if e.Kind == roster.RankReplaced || (e.Kind == roster.RankDropped && !leaving[e.Host]) {
			return true
		}
	}
	return false
}

// awaitsVerdicts reports whether a host that the job needs has never joined.
func (c *cluster) awaitsVerdicts() bool {
	return !c.Skip && c.report != nil && slices.ContainsFunc(c.placed(), func(n int) bool {
		name := c.hosts[n].name
		joined := slices.ContainsFunc(c.eventsOf(roster.HostJoined), func(e roster.Event) bool { return e.Host == name })
		return !joined && !c.moments["first epoch on "+name]
	})
}

// returnTime is longer than the longest pause between two attempts to reach a lost host.
const returnTime = 6 * time.Minute

// owesHosts reports whether a host of the hostfile is lost, although all faults have healed.
func (c *cluster) owesHosts() bool {
	return len(c.active) == 0 && !c.Shrink && slices.ContainsFunc(c.fleet.Hosts(), func(h roster.HostStatus) bool {
		number := slices.IndexFunc(c.hosts, func(o *host) bool { return o.name == h.Name })
		spare := c.Spare && h.Name == c.hosts[c.Hosts-1].name
		return h.State == roster.StateLost && h.Name != c.hosts[c.Hosts].name && !spare && !c.Starts[number].Dead
	})
}

// awaitHosts keeps an idle server running until its hosts have had the time to return.
func (c *cluster) awaitHosts() {
	for waits := true; waits && sleep.For(c.job, time.Second); {
		c.mu.Lock()
		healing := slices.ContainsFunc(c.active, func(f *fault) bool { return f.For > 0 })
		waits = healing || (c.owesHosts() && time.Since(c.lastFault) < returnTime)
		c.endPause()
		c.mu.Unlock()
	}
}

// checkProcesses returns an error if a process runs besides the launcher.
func (c *cluster) checkProcesses() (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, h := range c.hosts {
		for _, p := range h.procs {
			if p.role != "launcher" && !p.stopped {
				err = fmt.Errorf("%s is left running on host %s", p.role, h.name)
			}
		}
	}
	return err
}
