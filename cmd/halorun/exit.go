package main

import (
	"errors"
	"fmt"
	"strconv"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/notice"
	"halorun/job"
	"halorun/launcher/control"
	"halorun/launcher/observe/messages"
)

// Exit statuses; exitStatuses says what they mean.
const (
	exitDone       = job.StatusDone
	exitFailed     = control.StatusFailed
	exitUsage      = job.StatusOptions
	exitInput      = control.StatusInput
	exitStart      = control.StatusStart
	exitRanks      = control.StatusRanks
	exitTimeout    = control.StatusTimeout
	exitSignalBase = control.StatusSignal
)

// exitStatuses returns the meaning of each exit status for the man page and docs/reference.
func exitStatuses() []cmdline.Row {
	return []cmdline.Row{
		{What: strconv.Itoa(exitDone), Meaning: "done; OUTPUT is complete"},
		{What: strconv.Itoa(exitFailed), Meaning: "failed while running: I/O error, disk full, OUTPUT not writable, an error in the code of python or exec, more images failed than --allow-failures allows, or bench diff found a result worse than --fail-over allows"},
		{What: strconv.Itoa(exitUsage), Meaning: "wrong usage: unknown operation, parameter, flag or format, value out of range, missing argument, mistake in a job file or " +
			"environment variable, OUTPUT is the same file as INPUT, or OUTPUT's folder is missing"},
		{What: strconv.Itoa(exitInput), Meaning: "INPUT is unreadable, damaged, not an image or too large; find, label: INDEX, QUERY or LABELS is unusable; bench diff: a file has no figures, or the two files have none in common"},
		{What: strconv.Itoa(exitStart), Meaning: "a host, a rank or the code of python, exec or --reader could not be started, tasks of --cluster did not arrive, the address of --metrics or --join-listen is unavailable, join or top --host could not connect, or hosts check found a problem"},
		{What: strconv.Itoa(exitRanks), Meaning: "ranks or hosts were lost more often than --max-restarts allows, or no host was left to replace them"},
		{What: strconv.Itoa(exitTimeout), Meaning: "timed out (--timeout)"},
		{What: "129, 130, 131, 143", Meaning: "stopped by SIGHUP, SIGINT, SIGQUIT or SIGTERM; 143 also after an interruption notice on the head"},
		{What: "141", Meaning: "the reader of stdout closed it (as with SIGPIPE); no message is printed"},
	}
}

// usageError is a mistake in the command line.
type usageError struct{ error }

func (e usageError) Error() string { return notice.TextOf(e.error).In(asFlag) }

func (e usageError) Words() notice.Text { return notice.TextOf(e.error) }

func (e usageError) Unwrap() error { return e.error }

func (e usageError) ExitStatus() int { return exitUsage }

// reportError is a mistake in the path of the report, which is then not written.
type reportError struct{ error }

func (e reportError) Unwrap() error { return e.error }

func usage(format string, args ...any) error { return usageError{notice.Errorf(format, args...)} }

// wrongFlag returns an error about a flag. Its text is the flag, directly followed by the formatted text.
func wrongFlag(name, format string, args ...any) error {
	return blame(name, notice.Errorf("%s%w", cmdline.Dashed(name), notice.Errorf(format, args...)))
}

// blame makes a flag the subject of an error, which may be nil.
func blame(flag string, err error) error {
	if err == nil {
		return nil
	}
	return usageError{notice.Usage.Errorf(flag, "%w", err)}
}

// asUsageError turns a mistake in a job's options into a usageError that names the flags.
func asUsageError(err error) error {
	if e, ok := errors.AsType[*job.Changed](err); ok {
		return usageError{e}
	}
	if e, ok := errors.AsType[*job.OptionError](err); ok {
		return usageError{e}
	}
	return err
}

// startError gives its error the exit status of a job that could not be started.
type startError struct{ error }

func (e startError) Unwrap() error { return e.error }

func (e startError) ExitStatus() int { return exitStart }

// exitError is only an exit status. The reason has been printed, maybe by another task.
type exitError int

func (e exitError) Error() string { return fmt.Sprint("exit status ", int(e)) }

func (e exitError) ExitStatus() int { return int(e) }

// exitWith returns the error for an exit status without a message.
func exitWith(status int) error {
	if status == exitDone {
		return nil
	}
	return printedError{exitError(status)}
}

func isA[T error](err error) bool {
	_, ok := errors.AsType[T](err)
	return ok
}

// oneLine replaces line breaks in s.
func oneLine(s string) string { return messages.OneLine(s) }
