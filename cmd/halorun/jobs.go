package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/cmd/internal/orders"
	"halorun/internal/option"
	"halorun/internal/readable"
	"halorun/job/history"
	"halorun/launcher/jobs"
	"halorun/launcher/observe"
)

// defaultRoot is the default folder of resumable jobs, as help texts show it.
const defaultRoot = "~/.local/state/halorun/jobs"

// defaultListed is the default number of jobs in a list.
const defaultListed = 50

func jobsCommand() *cli.Command {
	states := append(history.States(), history.Stopped, history.Resumable)
	return &cli.Command{
		Name: "jobs", Usage: "list jobs, show the details of one, stop or delete them", ArgsUsage: "[JOB...]",
		Description: "Lists the jobs and running servers of this user on this machine, latest first. 'halorun resume JOB' continues a resumable job.",
		Flags: cmdline.Declare([]option.Flag{
			{
				Name: "state", Usage: "only jobs in a state of `LIST`: " + strings.Join(states, ", "),
				Default: "all", Words: states, Open: true,
			},
			{Name: "since", Usage: "only jobs started since `TIME`: 2h or 7d (ago), 2026-11-01 or 2026-11-01T15:04"},
			{Name: "until", Usage: "only jobs started before `TIME`"},
			{Name: "grep", Usage: "only jobs with `TEXT` in their details or log; ignores case"},
			{
				Name: "limit", Value: defaultListed, Usage: "only the latest `N` jobs; 0: all",
				Limits: option.Within("the number of jobs", 0, option.NoLimit),
			},
			{Name: "checkpoint-dir", Usage: "only jobs that can be resumed from `DIR`", Default: defaultRoot},
			{Name: "remove", Value: false, Usage: "delete the checkpoints of the JOBs and abort their uploads; they cannot be resumed then"},
			{Name: "stop", Value: false, Usage: "stop the running JOBs as ^C does, and wait until they have ended"},
			{Name: "json", Value: false, Usage: "print the list as JSON"},
			declaration("log-db"), declaration("login"),
		}),
		Subcommands: []*cli.Command{
			{
				Name: "show", Usage: "show all details of a job", ArgsUsage: "JOB", HideHelpCommand: true,
				Flags: cmdline.Declare([]option.Flag{
					{Name: "checkpoint-dir", Usage: "look for resumable jobs in `DIR`", Default: defaultRoot},
					jsonFlag(), declaration("log-db"), declaration("login"),
				}),
				Action: showJob,
			},
			{
				Name: "prune", Usage: "delete the oldest jobs from the history", HideHelpCommand: true,
				Description: "Running jobs stay in the history. Deleted jobs can still be resumed.",
				Flags: cmdline.Declare([]option.Flag{
					{Name: "older-than", Usage: "delete jobs that ended more than `D` ago, such as 12h or 30d"},
					{
						Name: "keep", Value: 0, Usage: "delete all but the latest `N` jobs",
						Limits: option.Within("the number of jobs", 0, option.NoLimit),
					},
					{Name: "max-size", Usage: "delete jobs until the history has at most `SIZE`, such as 100MB"},
					{Name: "json", Value: false, Usage: "print the result as JSON"},
					declaration("log-db"),
				}),
				Action: withoutArguments("jobs prune", pruneJobs),
			},
		},
		Action: listJobs,
	}
}

func listJobs(c *cli.Context) error {
	place, err := jobsPlace(c)
	if err != nil && (isA[usageError](err) || !given(c, "log-db")) { // without a folder of resumable jobs, list those in --log-db
		return err
	}
	if c.Bool("stop") {
		if err := stopJobs(c.Context, c.Args().Slice(), c.App.ErrWriter); err != nil || !c.Bool("remove") {
			return err
		}
	}
	if c.Bool("remove") {
		return removeJobs(c.Context, place, c.Args().Slice())
	}
	w, err := parseWanted(c)
	if err != nil {
		return err
	}
	var rows []history.Row
	w.Resumable = forThisJob(c, "checkpoint-dir")
	list := func(h *history.History) (err error) {
		rows, err = history.List(c.Context, h, place, w, runningJobs(c.Context))
		return err
	}
	lost := useHistory(c, list)
	if isA[usageError](lost) {
		return lost
	}
	if lost != nil { // without a history, list the resumable jobs
		if err := list(nil); err != nil {
			return err
		}
	}
	for _, id := range w.IDs {
		here := func(r history.Row) bool { return r.Job == id || r.Run == id }
		if lost == nil && w.IsAll() && !slices.ContainsFunc(rows, here) {
			return usageError{unknownJob(c, id)}
		}
	}
	if c.Bool("json") {
		if rows == nil {
			rows = []history.Row{}
		}
		err = printJSON(c.App.Writer, rows)
	} else {
		err = printJobs(c.App.Writer, rows)
	}
	return cmp.Or(err, lost)
}

// runningJobs returns the jobs and servers that take orders.
func runningJobs(ctx context.Context) (rows []history.Row) {
	for _, p := range orders.Running(ctx) {
		row := history.RunningRow(p.Job, p.PID)
		row.DataDir, row.StandbyOf = p.DataDir, p.StandbyOf
		rows = append(rows, row)
	}
	return rows
}

// parseWanted parses the flags that select jobs.
func parseWanted(c *cli.Context) (w history.Wanted, err error) {
	w.IDs, w.Text, w.Limit = c.Args().Slice(), c.String("grep"), c.Int("limit")
	if c.IsSet("state") {
		known := append(history.States(), history.Stopped, history.Resumable)
		for s := range strings.SplitSeq(c.String("state"), ",") {
			if s = strings.TrimSpace(s); !slices.Contains(known, s) {
				return w, wrongFlag("state", " %q: use %s", s, strings.Join(known, ", "))
			}
			w.States = append(w.States, s)
		}
	}
	now := time.Now()
	if w.Since, err = parseTime("since", c.String("since"), now); err != nil {
		return w, err
	}
	w.Until, err = parseTime("until", c.String("until"), now)
	return w, err
}

// parseTime parses a time, or how long ago it was. The zero time stands for "".
func parseTime(flag, text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if d, err := parseAge(text); err == nil {
		return now.Add(-d), nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04", time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			return t, nil
		}
	}
	return time.Time{}, wrongFlag(flag, " %q: use a time such as 2026-11-01 or 2026-11-01T15:04, or 2h or 7d for how long ago", text)
}

// parseAge parses a duration, which may be in days, such as 7d.
func parseAge(text string) (time.Duration, error) {
	if days, ok := strings.CutSuffix(text, "d"); ok {
		hours, err := time.ParseDuration(days + "h")
		if err == nil && hours <= 1<<62/24 {
			return hours * 24, checkAge(hours)
		}
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0, err
	}
	return d, checkAge(d)
}

func checkAge(d time.Duration) error {
	if d < 0 {
		return errors.New("negative duration")
	}
	return nil
}

func removeJobs(ctx context.Context, place jobs.Place, ids []string) error {
	if len(ids) == 0 {
		return wrongFlag("remove", ": name the JOBs to delete")
	}
	for _, id := range ids {
		j, err := place.Load(ctx, id)
		if errors.Is(err, fs.ErrNotExist) {
			return usageError{loadError(place.Root, id, err)}
		} // other errors mean a damaged job, which can be removed, too
		if j != nil {
			place.Depose(ctx, j)
		}
		if err := place.Remove(ctx, id); errors.Is(err, jobs.ErrUploadStays) {
			return fmt.Errorf("job %s %w", id, err)
		} else if errors.Is(err, jobs.ErrRuns) {
			return &jobs.RunningError{Job: id}
		} else if err != nil {
			return fmt.Errorf("job %s: %w", id, err)
		}
		if j != nil {
			place.RemoveHead(ctx, j.Head)
		}
	}
	return nil
}

func printJobs(w io.Writer, rows []history.Row) error {
	if len(rows) == 0 {
		return nil
	}
	t := readable.Table{Header: []string{"JOB", "BEGUN", "TIME", "STATE", "INPUT, OUTPUT AND OPERATIONS"}}
	for _, r := range rows {
		what, state := summary(r), r.State
		if r.StandbyOf != nil {
			what, state = what+"; "+r.StandbyOf.String(), "standby"
		}
		if r.Ledger != nil && !r.Running() {
			what += fmt.Sprintf("; resumable, %s done", donePercent(r))
		}
		t.Add(r.Job, r.Begun.Local().Format("2006-01-02 15:04"), elapsed(r.Attempt), state, oneLine(what))
	}
	return t.Write(w)
}

// summary says what a job or a server does.
func summary(r history.Row) string {
	switch {
	case r.DataDir != "":
		return "server with data in " + r.DataDir
	case r.Running() && r.Version == "":
		return "no answer; it may be suspended"
	}
	what := filepath.Base(r.Input) + " → " + filepath.Base(r.Output)
	if len(r.Ops) > 0 {
		what += ": " + chainText(r.Ops, " ")
	}
	return what
}

func formatTime(t time.Time) string { return t.Local().Format(time.DateTime) }

// elapsed returns how long an attempt took, as far as that is known.
func elapsed(a *history.Attempt) string {
	until := a.Last()
	if a.Running() {
		until = time.Now()
	}
	d := until.Sub(a.Begun)
	switch {
	case a.State == history.Stopped || d < 0:
		return "-"
	case a.State == history.Killed:
		return "≥" + formatDuration(d)
	}
	return formatDuration(d)
}

func formatDuration(d time.Duration) string {
	if d < time.Minute {
		return fmt.Sprintf("%.2fs", d.Seconds())
	}
	return d.Round(time.Second).String()
}

// donePercent returns how much of a job is done, or "-" if that is unknown.
func donePercent(r history.Row) string {
	switch {
	case r.Ledger != nil && r.Ledger.Computed != nil:
		return fmt.Sprintf("%d %%", min(99, int(*r.Ledger.Computed*100)))
	case r.Ledger != nil && r.Ledger.Rows > 0:
		return fmt.Sprintf("%d %%", 100*r.Ledger.Done/r.Ledger.Rows)
	case r.Ledger != nil:
		return "0 %"
	case r.State == observe.Done:
		return "100 %"
	}
	return "-"
}

func pruneJobs(c *cli.Context) error {
	var l history.Limits
	var err error
	if c.IsSet("older-than") {
		if l.Age, err = parseAge(c.String("older-than")); err != nil || l.Age == 0 {
			return wrongFlag("older-than", " %q: use a time above 0, such as 12h or 30d", c.String("older-than"))
		}
	}
	if c.IsSet("keep") {
		if l.Jobs = c.Int("keep"); l.Jobs == 0 {
			l.Jobs = -1
		}
	}
	if c.IsSet("max-size") {
		if l.Bytes, err = parseSize("max-size", c.String("max-size")); err != nil {
			return err
		}
	}
	if l == (history.Limits{}) {
		return usage("jobs prune: select jobs with --older-than, --keep or --max-size")
	}
	return useHistory(c, func(h *history.History) error {
		p, err := h.Prune(c.Context, l, time.Now())
		if err != nil {
			return err
		}
		if c.Bool("json") {
			return printJSON(c.App.Writer, p)
		}
		_, err = fmt.Fprintf(c.App.Writer, "%s deleted, %d left, with %.1f MB\n", readable.Count(p.Removed, "job"), p.Left, float64(p.Bytes)/1e6)
		return err
	})
}

// loadError adds to an error of jobs.Load how to find the jobs that exist.
func loadError(root, id string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("no job %q in %s; 'halorun jobs --state resumable' lists the resumable jobs", id, root)
	}
	return err
}
