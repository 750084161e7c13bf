package agent

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/launcher/control"
	"halorun/launcher/process"
)

// ErrRefused says that the launcher has not accepted this host.
var ErrRefused = errors.New("refused")

// offerTime is how long an offered agent waits for the launcher, which may be starting or recovering.
const offerTime = 5 * time.Minute

// Offer runs an agent on a connection that this process has opened to a launcher. The ranks run
// executable, or this program for "". When leave ends, the host is drained.
func Offer(leave context.Context, conn net.Conn, executable, version string) error {
	var system process.Kernel
	a := newAgent(control.NewConn(conn, conn), system, system.NewSpawner(), cmp.Or(executable, platform.Self))
	defer a.spawner.Close()
	defer context.AfterFunc(leave, func() {
		if a.begun.Load() {
			a.send(&control.Interruption{Why: "was told to leave"})
		} else {
			a.launcher.Close()
		}
	})()
	a.save = make(chan os.Signal, 1)
	signal.Notify(a.save, syscall.SIGUSR1)
	defer signal.Stop(a.save)
	a.watchLauncher(offerTime)
	err := a.serve(version)
	switch {
	case a.refused != "":
		return notice.Errorf("host %s: %w: %s", a.thisMachine(version).Name, ErrRefused, a.refused)
	case leave.Err() != nil && !a.begun.Load():
		return nil
	}
	return err
}
