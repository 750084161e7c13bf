package grow

import (
	"cmp"
	"time"
)

const (
	assumedBoot    = 5 * time.Second  // short, since only a request can measure the real time
	measureTime    = 3 * time.Second  // the least time over which throughput is measured
	verdictTime    = 8 * time.Second  // the least such time before added ranks count as useless
	firstPatience  = 20 * time.Second // for machines while the boot time is unknown
	leastPatience  = 5 * time.Second  // the shortest wait for machines
	memoryTime     = 30 * time.Second // older progress no longer counts for the throughput
	suspendedTime  = 10 * checkEvery  // a longer gap between checks means that the job was stopped
	agreeingChecks = 3                // checks needed to measure throughput or idleness
	trickleIdles   = 3                // how many idle times a light load must last
)

// Limits are the user's bounds for the number of machines.
type Limits struct {
	Min, Max int
	Idle     time.Duration // how long machines are kept without work
}

// check is the state of a job at one time.
type check struct {
	at            time.Time
	done, waiting float64 // pixels
	hosts, ranks  int     // that work, including those that are not from the provider
	machines      int     // of the provider that work
	late          int     // machines that do not work, and are no longer waited for
}

// policy decides how many machines are wanted.
//
// It grows in steps. A step doubles the machines; the first one adds as many as the job has hosts.
// A step needs waiting work for more than two boot times. If the added ranks bring less than half
// of the proportional gain in throughput, the present number becomes the ceiling. After a step that
// has brought no machine, the next step is a probe, which asks for only one more.
//
// It shrinks to Min after Idle without work. It halves the machines if work waited at less than a
// quarter of the checks during trickleIdles times Idle.
type policy struct {
	Limits
	wanted  int
	boot    time.Duration // 0 until it is measured
	ceiling int           // more machines are useless; 0 if unknown
	had     int           // machines that worked at the latest step
	probes  int           // steps in a row that followed one without a new machine

	last     check
	progress []check // those with more pixels done than before, since the ranks have changed
	step     *step   // the latest one, until it is judged

	active       time.Time // when there was work
	empty        int       // checks in a row at which nothing waited
	period       time.Time // since when checks and busy are counted
	checks, busy int       // all checks of the period, and those at which work waited
}

// step is the state before more machines were requested.
type step struct {
	ranks int
	rate  float64
}

// decide updates wanted.
func (p *policy) decide(c check) {
	p.measure(c)
	p.wanted = max(p.wanted, p.Min)
	if c.machines > p.had || p.wanted == 0 {
		p.probes = 0
	}
	if c.waiting > 0 && c.machines+c.late == p.wanted {
		p.grow(c)
	}
	p.shrink(c.at)
}

func (p *policy) measure(c check) {
	switch {
	case c.waiting == 0, c.ranks != p.last.ranks, c.done < p.last.done, c.at.Sub(p.last.at) > suspendedTime:
		p.progress = nil
	case c.done > p.last.done:
		p.progress = append(p.progress, c)
		for len(p.progress) > agreeingChecks && c.at.Sub(p.progress[1].at) > memoryTime {
			p.progress = p.progress[1:]
		}
	}
	if c.waiting > 0 || c.done != p.last.done {
		p.active = c.at
	}
	p.last, p.checks, p.empty = c, p.checks+1, p.empty+1
	if c.waiting > 0 {
		p.busy, p.empty = p.busy+1, 0
	} else {
		p.step = nil // later work may have other operations
	}
}

// throughput returns the pixels a second, and over which time they were measured. That time begins and
// ends with progress, so that slow tiles do not distort the result.
func (p *policy) throughput() (rate float64, over time.Duration) {
	if len(p.progress) < agreeingChecks {
		return 0, 0
	}
	first, last := p.progress[0], p.progress[len(p.progress)-1]
	over = last.at.Sub(first.at)
	return (last.done - first.done) / over.Seconds(), over
}

func (p *policy) grow(c check) {
	rate, over := p.throughput()
	if over < measureTime {
		return
	}
	if s := p.step; s != nil && c.ranks > s.ranks {
		if share := s.rate * float64(c.ranks-s.ranks) / float64(s.ranks); rate-s.rate < share/2 {
			if over < verdictTime {
				return
			}
			p.ceiling = p.wanted
		}
	}
	p.step = nil
	more, boot, probes := cmp.Or(c.machines, c.hosts), cmp.Or(p.boot, assumedBoot), 0
	// The latest step has brought no machine. All may still come, so only one more is risked.
	if c.late > 0 && c.machines <= p.had {
		more, boot, probes = 1, p.patience(), p.probes+1
	}
	next := min(p.wanted+more, cmp.Or(p.ceiling, p.Max))
	if next > p.wanted && c.waiting/rate > 2*boot.Seconds() {
		p.wanted, p.step, p.had, p.probes = next, &step{c.ranks, rate}, c.machines, probes
		p.period, p.checks, p.busy = c.at, 0, 0
	}
}

// patience returns how long growing waits for requested machines. Each probe makes it four times as long.
func (p *policy) patience() time.Duration {
	return max(leastPatience, cmp.Or(2*p.boot, firstPatience)) << (2 * p.probes)
}

func (p *policy) shrink(now time.Time) {
	if p.empty < agreeingChecks {
		return
	}
	if now.Sub(p.active) >= p.Idle {
		p.wanted, p.ceiling = p.Min, 0
	}
	// An image now and then must not keep every machine.
	if now.Sub(p.period)/trickleIdles >= p.Idle {
		if 4*p.busy < p.checks {
			p.wanted, p.ceiling = max(p.Min, p.wanted/2), 0
		}
		p.period, p.checks, p.busy = now, 0, 0
	}
}

// lose gives up a machine. Above Min, it is replaced only if growing still pays.
func (p *policy) lose() { p.wanted = max(p.Min, p.wanted-1) }
