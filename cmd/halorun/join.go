package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"strconv"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/hostfiles"
	"halorun/internal/machine"
	"halorun/internal/readable"
	"halorun/internal/version"
	"halorun/launcher/agent"
	"halorun/launcher/join"
	"halorun/launcher/member"
	"halorun/launcher/roster"
)

func joinCommand() *cli.Command {
	return &cli.Command{
		Name:      "join",
		Usage:     "offer this machine to a running job or server, without ssh",
		ArgsUsage: "ADDRESS",
		Description: "ADDRESS is the HOST:PORT of a job or server that was started with --join-listen. " +
			"The command runs until the job ends or the host is removed. ^C or SIGTERM drains the host first.",
		OnUsageError: onUsageError,
		Flags: []cli.Flag{
			keyFileFlag(),
			cmdline.Within(&cli.IntFlag{Name: "slots", DefaultText: "one for each core", Usage: "run `N` ranks on this machine"}, "the number of slots", 1, roster.MaxRanks),
			&cli.BoolFlag{Name: "quiet", Aliases: []string{"q"}, Usage: "print only errors"},
		},
		Action: offerThisMachine,
	}
}

func keyFileFlag() cli.Flag {
	return &cli.StringFlag{Name: "key-file", Usage: "read the secret that 'halorun join' and --join-listen share from `FILE`"}
}

func offerThisMachine(c *cli.Context) error {
	address := c.Args().First()
	if c.NArg() != 1 || c.String("key-file") == "" {
		return usage("name one ADDRESS and the key: halorun join HOST:PORT --key-file FILE")
	}
	if port, ok := portOf(address); !ok || port == 0 {
		return usage("ADDRESS %q: use HOST:PORT, with the port of --join-listen", address)
	}
	key, err := join.ReadKey(c.String("key-file"))
	if err != nil {
		return usage("--key-file: %v", err)
	}
	ignoreClosedPipes()
	log := newCommandLog(c.Bool("quiet"), false)
	leave, stop := signal.NotifyContext(c.Context, endSignals()...)
	defer stop()
	me := join.Peer{Version: version.Build(), Slots: cmp.Or(c.Int("slots"), machine.CPUs())}
	me.Name, _ = os.Hostname()
	conn, err := join.Dial(leave, address, key, me)
	if leave.Err() != nil {
		return nil
	} else if err != nil {
		return startError{fmt.Errorf("join %s: %w", address, err)}
	}
	defer conn.Close()
	log.Info(fmt.Sprintf("connected to %s, offering %s", address, readable.Count(me.Slots, "slot")))
	defer context.AfterFunc(leave, func() {
		stop()
		log.Info("handing over the work; a second signal ends it at once")
	})()
	switch err := agent.Offer(leave, conn, member.Program(), me.Version); {
	case errors.Is(err, agent.ErrRefused):
		return startError{fmt.Errorf("join %s: %w", address, err)}
	case err == agent.ErrLauncherGone:
		return fmt.Errorf("join %s: the connection ended: the job or server was killed, or has given up this host", address)
	case err != nil:
		return fmt.Errorf("join %s: %w", address, err)
	}
	log.Info("this host is no longer needed")
	return nil
}

// portOf returns the port of HOST:PORT.
func portOf(address string) (port uint64, ok bool) {
	_, text, _ := net.SplitHostPort(address)
	port, err := strconv.ParseUint(text, 10, 16)
	return port, err == nil
}

func joinListenFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "join-listen", Usage: "accept hosts that run 'halorun join' at `ADDRESS`, such as :7070; needs --key-file"},
		keyFileFlag(),
	}
}

func parseJoinListen(c *cli.Context, o *runOptions) (fleetStarter, error) {
	address, keyFile := c.String("join-listen"), c.String("key-file")
	switch _, ok := portOf(address); {
	case keyFile != "" && !c.IsSet("join-listen") && !fromVariable(c, "key-file"):
		return nil, usage("--key-file works only with --join-listen ADDRESS")
	case address == "":
		return nil, nil
	case !ok:
		return nil, usage("--join-listen %q: use HOST:PORT or :PORT", address)
	case keyFile == "":
		return nil, usage("--join-listen needs --key-file FILE, with the secret that joining hosts must have")
	}
	o.Alone = false
	return func(ctx context.Context, owner *fleetOwner) (func(), error) {
		return owner.acceptHosts(ctx, address, keyFile)
	}, nil
}

func (owner *fleetOwner) acceptHosts(ctx context.Context, address, keyFile string) (stop func(), err error) {
	key, err := join.ReadKey(keyFile)
	if err != nil {
		return nil, usage("--key-file: %v", err)
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, startError{fmt.Errorf("--join-listen: %w; choose another address", err)}
	}
	if port, _ := portOf(address); port == 0 {
		owner.log.Info("hosts can join at " + l.Addr().String())
	}
	server := &join.Server{
		Key: key, Version: version.Build(),
		Refused: func(from string, why error) {
			owner.log.Warn(oneLine(fmt.Sprintf("host %s cannot join: %v", from, why)))
		},
		Accepted: func(p join.Peer, conn net.Conn) {
			if hosts, err := hostfiles.ParseList(p.Name); err != nil || len(hosts) != 1 || hosts[0].Name != p.Name {
				p.Name = "joined" // users could not name it in a command
			}
			_ = owner.fleet.Offer(hostfiles.Host{Name: p.Name, Slots: p.Slots, Origin: "halorun join"}, conn) // the host learns of errors
		},
	}
	go server.Serve(l)
	return func() { l.Close() }, nil
}
