package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os/signal"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/hostfiles"
	"halorun/internal/option"
	"halorun/internal/platform"
	"halorun/internal/readable"
	"halorun/internal/version"
	"halorun/job/member"
	"halorun/launcher/agent"
	"halorun/launcher/join"
	"halorun/launcher/roster"
	"halorun/launcher/signals"
)

func joinCommand() *cli.Command {
	return &cli.Command{
		Name:      "join",
		Usage:     "offer this machine to a running job or server, without ssh",
		ArgsUsage: "ADDRESS",
		Description: "ADDRESS is the HOST:PORT of a job or server that was started with --join-listen. " +
			"The command runs until the job ends or the host is removed. ^C or SIGTERM drains the host first.",
		Flags: cmdline.Declare([]option.Flag{
			declaration("key-file"),
			{
				Name: "slots", Value: 0, Usage: "run `N` ranks on this machine",
				Default: "one for each core", Limits: option.Within("the number of slots", 1, roster.MaxRanks),
			},
			{
				Name: "wait", Value: time.Duration(0), Usage: "wait up to `D` for the job or server, at the start and after each break",
				Default: "2s, and no second connection", Limits: atLeast(1),
			},
			{Name: "quiet", Aliases: "q", Value: false, Usage: "print only errors"},
		}),
		Action: offerThisMachine,
	}
}

func offerThisMachine(c *cli.Context) error {
	address := c.Args().First()
	if c.NArg() != 1 || c.String("key-file") == "" {
		return usage("name one ADDRESS and the key: halorun join HOST:PORT --key-file FILE")
	}
	if port, ok := join.PortOf(address); !ok || port == 0 {
		return usage("ADDRESS %q: use HOST:PORT, with the port of --join-listen", address)
	}
	key, err := join.ReadKey(c.String("key-file"))
	if err != nil {
		return wrongFlag("key-file", ": %v", err)
	}
	signals.IgnoreClosedPipes()
	log := newCommandLog(c.Bool("quiet"), false)
	warnIfReadable(log, "key-file", c.String("key-file"))
	leave, stop := signal.NotifyContext(c.Context, signals.Ending()...)
	defer stop()
	defer context.AfterFunc(leave, func() {
		stop()
		log.Info("handing over the work; a second signal ends it at once")
	})()
	me := join.Peer{Version: version.Build(), Name: join.OwnName(), Slots: cmp.Or(c.Int("slots"), platform.CPUs())}
	for again := false; ; again = true {
		conn, err := dialHead(leave, address, key, me, c.Duration("wait"))
		switch {
		case err != nil && leave.Err() != nil:
			return nil
		case err != nil && again:
			return fmt.Errorf("join %s: no new connection within %v: %w", address, c.Duration("wait"), err)
		case err != nil:
			return startError{fmt.Errorf("join %s: %w", address, err)}
		}
		log.Info(fmt.Sprintf("connected to %s, offering %s", address, readable.Count(me.Slots, "slot")))
		err = agent.Offer(leave, conn, member.Program(), me.Version)
		conn.Close()
		switch {
		case err == nil:
			log.Info("this host is no longer needed")
			return nil
		case errors.Is(err, agent.ErrRefused):
			return startError{fmt.Errorf("join %s: %w", address, err)}
		case errors.Is(err, agent.ErrLauncherGone) && c.IsSet("wait") && leave.Err() == nil:
			log.Warn(fmt.Sprintf("the connection to %s ended; connecting again for up to %v", address, c.Duration("wait")))
			time.Sleep(join.LongestPause) // because a head that drops every connection must not keep both busy
		case err == agent.ErrLauncherGone:
			return fmt.Errorf("join %s: the connection ended: the job or server was killed, or has given up this host", address)
		default:
			return fmt.Errorf("join %s: %w", address, err)
		}
	}
}

// refusedTime is how long join tries again without --wait, for a head that was started at the same moment.
const refusedTime = 2 * time.Second

// dialHead connects to a job or a server. wait is the value of --wait.
func dialHead(ctx context.Context, address string, key []byte, me join.Peer, wait time.Duration) (conn net.Conn, err error) {
	final := func(err error) bool { return join.IsFinal(err) || wait == 0 && !errors.Is(err, syscall.ECONNREFUSED) }
	err = join.Retry(ctx, cmp.Or(wait, refusedTime), final, func() (err error) {
		conn, err = join.Dial(ctx, address, key, me)
		return err
	})
	if errors.Is(err, syscall.ECONNREFUSED) {
		err = errors.New("connection refused; check that a job or server runs there with --join-listen, or give it more time with --wait")
	}
	return conn, err
}

func parseJoinListen(c *cli.Context, o *runOptions) (fleetStarter, error) {
	address, keyFile := c.String("join-listen"), c.String("key-file")
	switch _, ok := join.PortOf(address); {
	case keyFile != "" && !c.IsSet("join-listen") && !fromVariable(c, "key-file") && c.String("cluster") == "":
		return nil, wrongFlag("key-file", " works only with --join-listen ADDRESS or --cluster")
	case address == "":
		return nil, nil
	case !ok:
		return nil, wrongFlag("join-listen", " %q: use HOST:PORT or :PORT", address)
	case keyFile == "":
		return nil, wrongFlag("join-listen", " needs option key-file FILE, with the secret that joining hosts must have")
	}
	o.InProcess = false
	return func(ctx context.Context, owner *fleetOwner) (func(), error) {
		return owner.acceptHosts(ctx, address, keyFile)
	}, nil
}

func (owner *fleetOwner) acceptHosts(ctx context.Context, address, keyFile string) (stop func(), err error) {
	key, err := join.ReadKey(keyFile)
	if err != nil {
		return nil, wrongFlag("key-file", ": %v", err)
	}
	warnIfReadable(owner.log, "key-file", keyFile)
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, startError{fmt.Errorf("--join-listen: %w; choose another address", err)}
	}
	if port, _ := join.PortOf(address); port == 0 {
		owner.log.Info("hosts can join at " + l.Addr().String())
	}
	server := &join.Server{
		Key: key, Version: version.Build(),
		Refused: func(from string, why error) {
			owner.log.Warn(oneLine(fmt.Sprintf("host %s cannot join: %v", from, why)))
		},
		Accepted: func(p join.Peer, conn net.Conn) {
			_ = owner.fleet.Offer(hostfiles.Host{Name: join.UsableName(p.Name), Slots: p.Slots, Origin: "halorun join"}, conn) // the host learns of errors
		},
	}
	open, served := time.After(leastOpen), make(chan struct{})
	go func() {
		defer close(served)
		server.Serve(l)
	}()
	return func() {
		select {
		case <-open:
		case <-ctx.Done():
		}
		l.Close()
		select {
		case <-served:
		case <-time.After(leastOpen): // a stranger says nothing
		}
	}, nil
}

// leastOpen is how long a job accepts hosts at least. Hosts that were started with a short job then learn
// that it has ended, instead of failing to connect.
const leastOpen = 5 * join.LongestPause
