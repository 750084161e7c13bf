package job

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"halorun/internal/machine"
	"halorun/internal/raster"
	"halorun/internal/table"
	"halorun/internal/worker"
	"halorun/launcher/roster"
)

func TestStatusOfErrors(t *testing.T) {
	r := &run{Request: &Request{Table: "t.csv"}}
	for err, want := range map[error]int{
		new(worker.StartError):                    StatusStart,
		new(machine.FewThreads):                   StatusStart,
		new(machine.FewAddresses):                 StatusStart,
		&raster.InputError{Err: errHalfDone}:      StatusInput,
		r.tableError(errHalfDone):                 StatusFailed,
		r.tableError(table.ErrClasses):            StatusOptions,
		r.tableError(optionErrorf("table", "no")): StatusOptions,
	} {
		if got := Status(fmt.Errorf("wrapped: %w", err)); got != want {
			t.Errorf("%T: status %d; want %d", err, got, want)
		}
	}
}

// Neither the message nor the traceback shows a secret, or lets user code control the terminal.
func TestMessageAndTracebackAreSafeToPrint(t *testing.T) {
	const text = "open https://example.org/a?sig=SECRET failed\nline\t1\x1b[2J\nhttps://example.org/b?sig=SECRET\n"
	for _, err := range []error{&worker.Error{Text: text}, &worker.StartError{Text: text}} {
		message, traceback := Message(err).String(), Traceback(err)
		if !strings.Contains(message, "example.org/a") || strings.Contains(message, "example.org/b") {
			t.Errorf("%T: the message is %q", err, message)
		}
		if !strings.HasPrefix(traceback, "line\t1") || strings.Count(traceback, "\n") != 1 || strings.Contains(traceback, "\x1b") {
			t.Errorf("%T: the traceback is %q", err, traceback)
		}
		if strings.Contains(message+traceback, "SECRET") {
			t.Errorf("%T: a secret in %q", err, message+traceback)
		}
	}
	if got := Traceback(&roster.RankFailed{Traceback: "a\nb"}) + Traceback(errors.New("c\nd")); got != "a\nb" {
		t.Errorf("the tracebacks are %q", got)
	}
}

// A message names a host only if another one might not have failed.
func TestMessageNamesTheHostToBlame(t *testing.T) {
	for status, names := range map[int]bool{StatusInput: false, StatusFailed: false, StatusOptions: false, StatusStart: true} {
		message := Message(&roster.RankFailed{Host: "node7", Status: status, Message: "cause"}).String()
		if strings.Contains(message, "node7") != names || !strings.Contains(message, "cause") {
			t.Errorf("status %d: %s", status, message)
		}
	}
}
