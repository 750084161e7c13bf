package ssh

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"halorun/hostfiles"
	"halorun/internal/sleep"
	"halorun/launcher/transport"
)

// By default, sshd refuses connections at random while ten others have not logged in yet (MaxStartups
// 10:30:100). That matters if many hosts are behind one jump host.
const (
	// loginsAtOnce leaves some room for other users of the jump host.
	loginsAtOnce = 8
	// loginTime is when a connection has most likely passed the jump host, although its host is silent.
	loginTime = 3 * time.Second
	// refusals is how often a refused connection is tried again. The pauses double.
	refusals     = 4
	refusalPause = 150 * time.Millisecond
	// verdictTime is how long the outcome of a login at a jump host holds for other logins. sshd's penalty
	// for a failure is 5 s, so penalties do not add up.
	verdictTime = 6 * time.Second
)

// logins limits the connections to each sshd that have not logged in yet.
type logins struct {
	at     sync.Map
	trials sync.Map // by settings.proxy
}

// trialOf returns the Trial of a jump host. Other logins get one of their own.
func (l *logins) trialOf(proxy string) *Trial {
	variesByHost := strings.Contains(strings.NewReplacer("[%h]:%p", "", "%h:%p", "", "%h %p", "").Replace(proxy), "%")
	if !strings.HasPrefix(proxy, "ssh ") || variesByHost {
		return new(Trial)
	}
	trial, _ := l.trials.LoadOrStore(proxy, &Trial{Lasts: verdictTime})
	return trial.(*Trial)
}

// begin waits until there is room at an sshd. end may be called several times.
func (l *logins) begin(ctx context.Context, sshd string) (end func(), err error) {
	v, _ := l.at.LoadOrStore(sshd, make(chan struct{}, loginsAtOnce))
	room := v.(chan struct{})
	select {
	case room <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	end = sync.OnceFunc(func() { <-room })
	time.AfterFunc(loginTime, end)
	return end, nil
}

// proxy returns the command through which ssh connects, or "".
func (s settings) proxy() string {
	if jumps := s["proxyjump"]; jumps != "" {
		return "ssh -J " + jumps
	}
	return s["proxycommand"]
}

// unknownSSHD stands for all jump hosts that the settings do not name.
const unknownSSHD = "?"

// firstJump names the sshd that a connection meets before that of its host, or returns "".
func (s settings) firstJump() string {
	if jumps := s.jumps(); len(jumps) > 0 {
		return jumps[0].Name
	}
	if s.proxy() != "" {
		return unknownSSHD
	}
	return ""
}

// jumps returns the hosts of ProxyJump, in the order in which ssh passes them.
func (s settings) jumps() (hosts []hostfiles.Host) {
	for jump := range strings.SplitSeq(s["proxyjump"], ",") {
		if strings.Contains(jump, ".") { // ssh puts IPv4 addresses in brackets, too
			jump = strings.NewReplacer("[", "", "]", "").Replace(jump)
		}
		if u, err := url.Parse("ssh://" + strings.TrimPrefix(jump, "ssh://")); err == nil && u.Host != "" {
			port, _ := strconv.Atoi(u.Port()) // 0 if there is none
			hosts = append(hosts, hostfiles.Host{Name: u.Hostname(), User: u.User.Username(), Port: port, Origin: "ProxyJump"})
		}
	}
	return hosts
}

// login starts an agent over ssh. Only a few logins try a jump host that may refuse them.
func (c client) login(ctx context.Context, setup *transport.Setup, h hostfiles.Host, r route) (*transport.Agent, error) {
	trial := c.logins.trialOf(r.proxy)
	end, err := trial.Begin(ctx)
	if err != nil {
		return nil, err
	}
	defer end()

	a, err := c.reachWithRetries(ctx, setup, h, r, func() { trial.Decide(nil) })
	failed, ok := errors.AsType[*Error](err)
	if !ok {
		return a, err
	}
	c.locate(ctx, failed)
	// A refusal or a silence may come from either host, unless ssh names one.
	isVague := failed.isRefusal() || failed.says(noAnswer, "banner exchange")
	if failed.jump && (!isVague || failed.namedHost().Name != "") {
		trial.Decide(err)
	} else if !isVague {
		trial.Decide(nil)
	}
	return nil, err
}

// reachWithRetries is reach, but tries again if sshd is too busy.
func (c client) reachWithRetries(ctx context.Context, setup *transport.Setup, h hostfiles.Host, r route, onLogin func()) (*transport.Agent, error) {
	sshd := cmp.Or(r.jump, destination(h))
	for try := 0; ; try++ {
		leave, err := c.logins.begin(ctx, sshd)
		if err != nil {
			return nil, err
		}
		a, err := c.reach(ctx, setup, h, slices.Concat(r.kex, r.session), func() {
			leave()
			onLogin()
		})
		leave()
		if failed, ok := errors.AsType[*Error](err); !ok || !failed.isRefusal() || try == refusals {
			return a, err
		}

		sshd = cmp.Or(r.jump, unknownSSHD) // many names may lead to one sshd
		pause := refusalPause << try
		if !sleep.For(ctx, pause/2+rand.N(pause)) {
			return nil, context.Cause(ctx)
		}
	}
}

// mostJumps ends the search in a configuration whose jump hosts form a cycle.
const mostJumps = 8

// locate sets the host and the settings of an error. If a jump host has failed, they are its own.
func (c client) locate(ctx context.Context, e *Error) {
	e.settings, _ = c.settingsFor(ctx, e.host)
	named := e.namedHost()

	// Newer versions of ssh do not say that a proxy has closed. Then only the name shows who has failed.
	var before []hostfiles.Host
	for hops := range mostJumps {
		isOther := named.Name != "" && !e.settings.match(named)
		if hops >= e.closedProxies() && !isOther {
			return
		}
		if len(before) == 0 {
			before = e.settings.jumps()
		}
		if len(before) == 0 {
			if isOther && e.settings.proxy() != "" {
				e.host, e.jump, e.settings = named, true, nil
			}
			return
		}
		last := len(before) - 1
		e.host, e.jump, before = before[last], true, before[:last]
		e.settings, _ = c.settingsFor(ctx, e.host)
	}
}

// match reports whether the settings are those of a host that ssh has named in a message.
func (s settings) match(named hostfiles.Host) bool {
	sameName := strings.EqualFold(named.Name, s["hostname"]) || strings.EqualFold(named.Name, s["hostkeyalias"])
	return sameName && cmp.Or(named.User, s["user"]) == s["user"]
}
