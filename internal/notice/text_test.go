package notice

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
)

func asFlag(name string, _ bool) string { return "--" + name + " " }

// No argument changes how a message is worded, and each reaches the reader as it is.
func FuzzArgumentsStay(f *testing.F) {
	for _, name := range []string{"logo option background.png", "my option", `a\.b\\`, `o\ption x`, "a; 'halorun ops', or b", "a;", "100%"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		err := fmt.Errorf("%s has: %w", name, Errorf("%s page; use option page=1, or 'halorun info'", name))
		got := TextOf(err).Offering(func(c Choice) bool { return !c.Command }).In(asFlag)
		if want := name + " has: " + name + " page; use --page 1"; got != want {
			t.Errorf("%q, want %q", got, want)
		}
	})
}

func TestInnermostBlame(t *testing.T) {
	for err, want := range map[error]Blame{
		errors.New("a"): {},
		BadInput.Errorf("a.png", "damaged: %w", syscall.EIO):                 {IO, "a.png"},
		fmt.Errorf("a: %w", BadInput.Wrap(Usage.Errorf("page", "too high"))): {Usage, "page"},
	} {
		if got := BlameOf(err); got != want {
			t.Errorf("%v: %v, want %v", err, got, want)
		}
	}
}

func TestRedacted(t *testing.T) {
	hide := strings.NewReplacer(";Key=secret", "").Replace
	if got := Textf("%s failed", "a;Key=secret").Redacted(hide).String(); got != "a failed" {
		t.Error(got)
	}
}
