package launcher

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"halorun/hostfiles"
	"halorun/launcher/control"
)

// offeredAgent is an agent that has connected to the launcher, instead of being started by it.
type offeredAgent struct{ net.Conn }

func (o offeredAgent) Stdin() io.WriteCloser { return o.Conn }
func (o offeredAgent) Stdout() io.ReadCloser { return o.Conn }
func (o offeredAgent) Stderr() io.ReadCloser { return io.NopCloser(strings.NewReader("")) }
func (o offeredAgent) Kill()                 { o.Close() }

// Wait reports a broken connection as ssh does.
func (o offeredAgent) Wait() exit { return exit{status: sshFailed} }

// acceptOffer waits for the Hello of an agent that has connected.
func (l *launch) acceptOffer(ctx context.Context, h hostfiles.Host, conn net.Conn) (*agentProcess, error) {
	return l.handshake(ctx, &agentProcess{host: h, label: h.Name, offered: true, loggedIn: true, program: offeredAgent{conn}})
}

// declineOffer tells an agent that has connected why its host cannot arrive.
func declineOffer(conn net.Conn, why error) {
	_ = control.NewConn(conn, conn).Send(&control.Stop{Refused: why.Error()}) // the agent may be gone
}

// freeName returns name, with a number if another host has it. Copies of one machine often have the
// same hostname, and ranks with the same host name would look for each other on loopback.
func (j *job) freeName(name string) string {
	taken := map[string]bool{"localhost": true, j.here.Name: true, j.hereLabel: true}
	for _, a := range j.agents {
		taken[a.label] = true
	}
	for i, h := range j.hosts {
		if j.of[i] != nil || j.isLocal[i] || j.trying[i] || j.arrivalOf(i) != nil {
			taken[h.Name] = true
		}
	}
	for a := range j.departures {
		taken[a.host.Name] = true
	}
	free := name
	for n := 2; taken[free]; n++ {
		free = fmt.Sprintf("%s-%d", name, n)
	}
	return free
}

// offerTime is how long an offered agent waits for the launcher, which may be starting or recovering.
const offerTime = 5 * time.Minute

// OfferedAgent is Agent for the other end of the connection that Fleet.Offer gets. The ranks run
// executable, or this program for "". When leave ends, the host is drained.
func OfferedAgent(leave context.Context, conn net.Conn, executable, version string) error {
	a := newAgent(control.NewConn(conn, conn), newSpawner(), cmp.Or(executable, self))
	defer a.spawner.close()
	defer context.AfterFunc(leave, func() {
		if a.begun.Load() {
			a.send(&control.Interruption{Why: "was told to leave"})
		} else {
			a.launcher.Close()
		}
	})()
	a.watchLauncher(offerTime)
	err := a.serve(version)
	switch {
	case a.refused != "":
		return &HostError{Host: thisMachine(version).Name, Err: errors.New("refused: " + a.refused)}
	case leave.Err() != nil && !a.begun.Load():
		return nil
	case err == errLauncherGone:
		return errors.New("the connection ended: the job or server was killed, or has given up this host")
	}
	return err
}
