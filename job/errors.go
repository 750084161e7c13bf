package job

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"unicode"

	"halorun/internal/files"
	"halorun/internal/machine"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/secret"
	"halorun/internal/worker"
	"halorun/launcher/control"
	"halorun/launcher/observe/messages"
	"halorun/launcher/roster"
)

// The exit statuses of a job. An error with a method ExitStatus() int has its own.
const (
	StatusDone    = 0
	StatusFailed  = control.StatusFailed
	StatusOptions = control.StatusUsage // invalid Request
	StatusInput   = control.StatusInput
	StatusStart   = control.StatusStart
	StatusRanks   = control.StatusRanks
)

// OptionError says that the Request are invalid.
type OptionError struct {
	Option string // such as "memory"; "" if the text names the option itself
	Err    error
}

func (e *OptionError) Error() string { return e.Words().String() }

func (e *OptionError) Words() notice.Text {
	if e.Option == "" {
		return notice.TextOf(e.Err)
	}
	return notice.Textf("option %s: %v", e.Option, e.Err)
}

func (e *OptionError) Blamed() notice.Blame {
	return notice.Blame{Kind: notice.Usage, Subject: e.Option}
}

func (e *OptionError) Unwrap() error { return e.Err }

// ExitStatus returns StatusOptions.
func (e *OptionError) ExitStatus() int { return StatusOptions }

func optionErrorf(option, format string, args ...any) error {
	return &OptionError{option, notice.Errorf(format, args...)}
}

// ImagesFailed says that more images failed than allowed.
type ImagesFailed struct {
	Failed, All int
	List        string // the file that lists those that failed
	Table       string // the table of objects of the others, or ""
	Final       bool   // a resumed job would fail in the same way, whatever happens to the files
	Missing     bool   // the first of those that failed does not exist
}

func (e *ImagesFailed) Error() string {
	return fmt.Sprintf("%d of %d images failed; see %s%s", e.Failed, e.All, e.List, partialTableNote(e.Table))
}

// partialTableNote ends a message about failed images, if the job has a table.
func partialTableNote(table string) string {
	if table == "" {
		return ""
	}
	return "; the table " + table + " has only the other images"
}

// Unread says that the reader of a standard stream has closed it. The user knows that, so no
// message is needed.
type Unread struct{ Err error }

func (e *Unread) Error() string { return e.Err.Error() }

func (e *Unread) Unwrap() error { return e.Err }

// ExitStatus returns the status of a program that SIGPIPE has ended.
func (e *Unread) ExitStatus() int { return 128 + int(syscall.SIGPIPE) }

// Status returns the exit status for err.
func Status(err error) int {
	if err == nil {
		return StatusDone
	}
	otherwise := StatusFailed
	switch {
	case isA[*worker.StartError](err), isA[*machine.FewThreads](err), isA[*machine.FewAddresses](err):
		otherwise = StatusStart
	case isA[*raster.InputError](err):
		otherwise = StatusInput
	}
	return roster.ExitStatus(err, otherwise)
}

// Message returns err as one line for users, without the queries of URLs. It leaves out the rank if
// INPUT, OUTPUT or an option is to blame, because any rank would have failed in the same way.
func Message(err error) notice.Text {
	text := notice.TextOf(err)
	if readerTraceback(err) != "" {
		text, _ = text.Cut(notice.Quote("\n" + readerTraceback(err)))
	}
	if failed, ok := errors.AsType[*roster.RankFailed](err); ok && (failed.Status == StatusInput || failed.Status == StatusFailed || failed.Status == StatusOptions) {
		text = failed.Message
	}
	return files.WithLimitRemedy(notice.Text(messages.OneLine(string(text))).Redacted(secret.Hide))
}

// readerTraceback returns the traceback of a reader that has failed in this process, or "".
func readerTraceback(err error) (lines string) {
	if e, ok := errors.AsType[*worker.Error](err); ok {
		_, lines, _ = strings.Cut(e.Error(), "\n")
	} else if e, ok := errors.AsType[*worker.StartError](err); ok {
		_, lines, _ = strings.Cut(e.Error(), "\n")
	}
	return lines
}

// Traceback returns the lines that follow the Message for an error of user code, or "". They are safe to print.
func Traceback(err error) string {
	lines := secret.Hide(readerTraceback(err))
	if failed, ok := errors.AsType[*roster.RankFailed](err); ok {
		lines = failed.Traceback
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return ' '
		}
		return r
	}, strings.TrimRight(lines, "\r\n "))
}

// InUserCode reports whether python or exec has failed.
func InUserCode(err error) bool {
	failed, ok := errors.AsType[*roster.RankFailed](err)
	return ok && failed.UserCode
}

func isA[T error](err error) bool {
	_, ok := errors.AsType[T](err)
	return ok
}
