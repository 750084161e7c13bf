package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/option"
	"halorun/internal/sleep"
	"halorun/job/history"
	"halorun/launcher/observe"
	"halorun/launcher/roster"
)

func logsCommand() *cli.Command {
	return &cli.Command{
		Name: "logs", Usage: "print the messages and events of a job", ArgsUsage: "JOB",
		Description: "'halorun jobs' lists all JOBs. JOB may also be a single attempt, as listed by 'halorun jobs show'.",
		Flags: cmdline.Declare([]option.Flag{
			{Name: "follow", Aliases: "f", Value: false, Usage: "keep printing new messages until the job ends"},
			{
				Name: "rank", Usage: "only messages of rank `R`, or of head: the process that reads INPUT and writes OUTPUT",
				Default: "all ranks and the launcher",
			},
			{
				Name: "level", Value: "info", Usage: "only messages of at least `LEVEL`: debug, info, warn, error",
				Words: []string{"debug", "info", "warn", "error"}, Open: true,
			},
			{Name: "json", Value: false, Usage: "print one JSON object per line"},
			declaration("log-db"),
		}),
		Action: printLogs,
	}
}

// logTimeFormat is the format of times in logs.
const logTimeFormat = "2006-01-02 15:04:05.000"

// followInterval is the interval at which --follow looks for new messages.
const followInterval = 200 * time.Millisecond

func printLogs(c *cli.Context) error {
	id, err := oneJob(c)
	if err != nil {
		return err
	}
	filter, err := parseFilter(c)
	if err != nil {
		return err
	}
	p := &logPrinter{Context: c, filter: filter, to: bufio.NewWriter(c.App.Writer), printed: make(map[string]int64)}
	return useHistory(c, func(h *history.History) error {
		all, err := h.Job(c.Context, id)
		if err != nil {
			return err
		}
		if len(all) == 0 {
			return usageError{unknownJob(c, id)}
		}
		if i := slices.IndexFunc(all, func(a *history.Attempt) bool { return a.Run == id && a.Job != id }); i >= 0 {
			all = all[i : i+1]
		}
		for _, a := range slices.Backward(all) {
			if err := p.print(h, a); err != nil {
				return err
			}
		}
		if !c.Bool("follow") {
			return nil
		}
		return p.follow(h, all[0])
	})
}

// logPrinter prints the entries of attempts.
type logPrinter struct {
	*cli.Context
	filter  history.Filter
	to      *bufio.Writer
	printed map[string]int64 // number of the last printed entry, by attempt
}

// print prints the new entries of an attempt.
func (p *logPrinter) print(h *history.History, a *history.Attempt) error {
	last, err := h.Each(p.Context.Context, a.Run, p.printed[a.Run], func(e *history.Entry) error {
		if !p.filter.Wants(e) {
			return nil
		}
		return printEntry(p.to, a.Run, e, p.Bool("json"))
	})
	p.printed[a.Run] = last
	if err == nil {
		err = p.to.Flush()
	}
	return err
}

// follow prints new entries of an attempt until it ends.
func (p *logPrinter) follow(h *history.History, last *history.Attempt) error {
	ctx := p.Context.Context
	for last.Running() {
		if !sleep.For(ctx, followInterval) {
			return ctx.Err()
		}
		if err := h.Refresh(ctx); err != nil {
			return err
		}
		// Read the state before the entries: if the attempt has ended, all its entries are there.
		now, err := h.Attempts(ctx, history.Query{IDs: []string{last.Run}})
		if err != nil {
			return err
		}
		i := slices.IndexFunc(now, func(a *history.Attempt) bool { return a.Run == last.Run })
		if i < 0 {
			return nil // it was removed from the history
		}
		last = now[i]
		if err := p.print(h, last); err != nil {
			return err
		}
	}
	return nil
}

func parseFilter(c *cli.Context) (f history.Filter, err error) {
	switch level := c.String("level"); level {
	case "debug":
		f.Level = slog.LevelDebug
	case "info":
		f.Level = slog.LevelInfo
	case "warn", "warning":
		f.Level = slog.LevelWarn
	case "error":
		f.Level = slog.LevelError
	default:
		return f, wrongFlag("level", " %q: use debug, info, warn or error", level)
	}
	if !c.IsSet("rank") {
		return f, nil
	}
	rank := roster.HeadRank
	if text := c.String("rank"); text != "head" {
		if rank, err = strconv.Atoi(text); err != nil || rank < 0 {
			return f, wrongFlag("rank", " %q: use the number of a rank, or head", text)
		}
	}
	f.Rank = &rank
	return f, nil
}

// loggedEntry is an entry as 'halorun logs --json' prints it.
type loggedEntry struct {
	Run string `json:"run"`
	*history.Entry
}

func printEntry(w *bufio.Writer, run string, e *history.Entry, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(w).Encode(loggedEntry{run, e})
	}
	who := ""
	if e.Kind == observe.Prints {
		rank := roster.HeadRank
		if e.Rank != nil {
			rank = *e.Rank
		}
		who = fmt.Sprintf("[%s@%s] ", roster.RankName(rank), e.Host)
	}
	_, err := fmt.Fprintf(w, "%s %-5s %s%s\n", e.Time.Local().Format(logTimeFormat), e.Level, who, oneLine(e.Text))
	return err
}
