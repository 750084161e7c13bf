package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/cmd/internal/orders"
	"halorun/hostfiles"
	"halorun/internal/option"
	"halorun/launcher/signals"
)

// ordersAge is the age at which a job opens its socket, so that small jobs do not pay for it.
const ordersAge = 100 * time.Millisecond

// takeOrders takes the orders of 'halorun hosts add' and 'halorun hosts remove'.
func takeOrders(_ context.Context, owner *fleetOwner) (stop func(), err error) {
	open := func(report func(string, ...any)) (stop func()) {
		stop, err := orders.Serve(owner.fleet, owner.about)
		if err != nil {
			report("'halorun hosts' cannot add or remove hosts: " + oneLine(err.Error()))
			return func() {}
		}
		return stop
	}
	if owner.about().DataDir != "" {
		return open(owner.log.Warn), nil
	}
	opened := make(chan func(), 1)
	timer := time.AfterFunc(ordersAge, func() { opened <- open(owner.log.Debug) })
	return func() {
		if !timer.Stop() {
			(<-opened)()
		}
	}, nil
}

func addHostsCommand() *cli.Command {
	return orderCommand("add", "add hosts to a running job or server",
		"Starts a rank for each free slot of the hosts, and waits until they work. HOST is written as for --host: vm5:2, vm5,vm6 or vm[5-8]:2.")
}

func removeHostsCommand() *cli.Command {
	return orderCommand("remove", "drain hosts and remove them from a running job or server",
		"Waits until the hosts have handed over their work. The head and the last host cannot be removed.")
}

func orderCommand(name, usage, description string) *cli.Command {
	return &cli.Command{
		Name: name, Usage: usage, ArgsUsage: "JOB HOST...", HideHelpCommand: true,
		Description: description + " JOB is an ID that 'halorun jobs' lists, or its first characters.",
		Flags: cmdline.Declare([]option.Flag{
			timeoutFlag("stop waiting after `D`; the change goes on"),
		}),
		Action: sendOrder,
	}
}

// parseOrder parses the arguments after JOB.
func parseOrder(c *cli.Context) (o orders.Order, err error) {
	command := "hosts " + c.Command.Name
	if c.NArg() < 2 || c.Args().First() == "" {
		return o, usage("name a job and hosts: halorun %s JOB HOST...; 'halorun jobs' lists the IDs", command)
	}
	lists := c.Args().Tail()
	for i := range lists {
		lists[i] = strings.TrimSuffix(lists[i], ",")
	}
	var parser hostfiles.Parser
	reword := strings.NewReplacer("--host", command).Replace
	if o.Hosts, err = parser.ParseList(strings.Join(lists, ",")); err != nil {
		return o, usage("%s", reword(err.Error()))
	}
	if slots := hostfiles.Slots(o.Hosts); slots > maxRanks {
		return o, usage("%s: %d slots; the limit is %d ranks", command, slots, maxRanks)
	}
	if parser.Notice != "" {
		newCommandLog(c.Bool("quiet"), false).Warn(oneLine(reword(parser.Notice)))
	}
	for i := range o.Hosts {
		o.Hosts[i].Origin = command
	}
	o.Remove = c.Command.Name == "remove"
	return o, nil
}

func sendOrder(c *cli.Context) error {
	order, err := parseOrder(c)
	if err != nil {
		return err
	}
	id, timeout := c.Args().First(), c.Duration("timeout")
	ctx, cancel := context.WithTimeoutCause(c.Context, timeout, signals.TimedOut{After: timeout})
	defer cancel()
	p, err := orders.Find(ctx, id)
	if isA[signals.TimedOut](err) {
		return err
	} else if err != nil {
		return usage("job %q: %w; 'halorun jobs' lists the IDs", id, err)
	}
	if err = p.Send(ctx, order); err == nil {
		return nil
	}
	err = fmt.Errorf("job %s: %w", p.ID, err)
	switch refusal, ok := errors.AsType[*orders.Refusal](err); {
	case ok && refusal.Reason == orders.Mistake:
		return usageError{err}
	case ok && refusal.Reason == orders.HostFailed:
		return startError{err}
	}
	return err
}

// stopJobs does 'halorun jobs --stop'. It stops none unless all run.
func stopJobs(ctx context.Context, ids []string, stderr io.Writer) error {
	if len(ids) == 0 || slices.Contains(ids, "") {
		return wrongFlag("stop", ": name the JOBs to stop; 'halorun jobs' lists the IDs")
	}
	var all []*orders.Process
	for _, id := range ids {
		p, err := orders.Find(ctx, id)
		if err != nil {
			return usage("job %q: %w; run this on the job's head%s, where 'halorun jobs' lists the IDs", id, err, headOf(ctx, id))
		}
		all = append(all, p)
	}
	for _, p := range all {
		if err := p.Stop(ctx); err != nil {
			return fmt.Errorf("job %s: %w", p.ID, err)
		}
		if head := p.StandbyOf; head != nil {
			const text = "halorun: stopped %s, which was only %s; the job goes on until 'halorun jobs --stop' on its head"
			fmt.Fprintln(stderr, oneLine(fmt.Sprintf(text, p.ID, head)))
		}
	}
	return nil
}

// headOf names the head of a job in brackets, if this machine has a standby for that job.
func headOf(ctx context.Context, job string) string {
	for _, p := range orders.Running(ctx) {
		if p.StandbyOf != nil && p.StandbyOf.Job == job {
			return " (" + p.StandbyOf.Host + "; this machine has only a standby)"
		}
	}
	return ""
}
