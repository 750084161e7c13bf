package main

import (
	"slices"

	"github.com/urfave/cli/v2"

	"halorun/internal/secret"
	"halorun/job/history"
)

// historyOptions holds the values of --log-db and --no-history.
type historyOptions struct {
	off    bool
	target history.Target
	err    error // why the default history is unavailable; a warning, not a mistake
}

func (o *historyOptions) parse(c *cli.Context) (err error) {
	o.off = c.Bool("no-history")
	o.target, err = targetOf(c)
	if !given(c, "log-db") {
		o.err, err = err, nil
	}
	return err
}

// isSecret reports whether a flag's value has a password or a signature, which must not be stored.
func isSecret(flag string, values []string) bool {
	return flag == "log-db" && slices.ContainsFunc(values, history.HasPassword) || slices.ContainsFunc(values, secret.IsSigned)
}

// absoluteDatabase makes the path of a database file absolute, so that it is valid in any folder.
func absoluteDatabase(name string) string {
	if t, err := history.ParseTarget(name); err == nil && t.IsFile() {
		return t.String()
	}
	return name
}

// record starts to record the job in the history, unless it is only a plan, has a mistake or has
// --no-history.
func (o *runOptions) record() *history.Recorder {
	switch {
	case o.mistake != nil || o.dryRun || o.history.off:
		return nil
	case o.history.err != nil:
		o.Log.Warn(oneLine(o.history.err.Error()) + "; this job is not recorded in the history")
		return nil
	}
	return history.Record(o.Board, o.history.target, func(text string) { o.Log.Warn(oneLine(text)) })
}

// useHistory calls f with the history that the command line selects. It returns an error if the
// history is unavailable.
func useHistory(c *cli.Context, f func(*history.History) error) error {
	target, err := targetOf(c)
	if err != nil {
		return err
	}
	log := newCommandLog(false, false)
	return history.Use(c.Context, target, func(text string) { log.Warn(oneLine(text)) }, f)
}

func targetOf(c *cli.Context) (history.Target, error) {
	if !given(c, "log-db") {
		return history.Default()
	}
	t, err := history.ParseTarget(value(c, "log-db"))
	if err != nil {
		err = wrongFlag("log-db", ": %v", err)
	}
	return t, err
}

// given reports whether a flag was given to a command or to its parent command.
func given(c *cli.Context, name string) bool { return contextWith(c, name) != nil }

func value(c *cli.Context, name string) string { return contextWith(c, name).String(name) }

func contextWith(c *cli.Context, name string) *cli.Context {
	for _, one := range c.Lineage() {
		if one.IsSet(name) {
			return one
		}
	}
	return nil
}
