package notice

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"syscall"
)

// Fault is the kind of an error. errors.Is finds that of an Error in a chain.
type Fault string

// The kinds of errors.
const (
	Unknown  Fault = ""
	Usage    Fault = "usage"  // the subject is an option
	BadInput Fault = "input"  // the subject is a file, which no host can read as it is
	IO       Fault = "io"     // a disk, a store or the network has failed; another host or attempt may succeed
	NoMemory Fault = "memory" // the work may succeed with more
	UserCode Fault = "code"   // a function, a program or a reader has failed
)

func (k Fault) Error() string { return string(k) }

// Blame is what programs need to know of an error.
type Blame struct {
	Kind    Fault  `json:"kind,omitempty"`
	Subject string `json:"subject,omitempty"` // the fact names it, too
}

// Blamed lets BlameOf find a Blame that an error embeds.
func (b Blame) Blamed() Blame { return b }

// Error is the one form of errors. Another type, which has more to tell its callers, gives its parts
// with the methods Blamed and Words, or with those of the error that it wraps.
type Error struct {
	Blame
	Fact, Remedy Text
	cause        error
}

// Errorf is fmt.Errorf for a format that is a Text.
func Errorf(format string, args ...any) error { return Unknown.Errorf("", format, args...) }

// Errorf returns an error of this kind. The format is a Text.
func (k Fault) Errorf(subject, format string, args ...any) error {
	return newError(Blame{k, subject}, Textf(format, args...), fmt.Errorf(format, args...))
}

// Wrap gives an error this kind.
func (k Fault) Wrap(err error) error { return newError(Blame{Kind: k}, TextOf(err), err) }

// Because returns an error that wraps a cause, which may be nil, but has only the given words.
func Because(cause error, format string, args ...any) error {
	return newError(Blame{}, Textf(format, args...), cause)
}

func newError(b Blame, t Text, cause error) *Error {
	fact, remedy := t.Cut("; ")
	return &Error{b, fact, remedy, cause}
}

func (e *Error) Error() string        { return e.Words().String() }
func (e *Error) Unwrap() error        { return e.cause }
func (e *Error) Is(target error) bool { return target == e.Kind }

// Words returns the fact and the remedy.
func (e *Error) Words() Text {
	if e.Remedy == "" {
		return e.Fact
	}
	return e.Fact + "; " + e.Remedy
}

// BlameOf returns the innermost kind and subject in a chain of errors. So a failed read stays an I/O
// error, whatever a decoder has made of it.
func BlameOf(err error) (b Blame) {
	switch e := err.(type) {
	case interface{ Blamed() Blame }:
		b = e.Blamed()
	case syscall.Errno:
		b.Kind = IO
	}
	for _, cause := range causes(err) {
		inner := BlameOf(cause)
		b = Blame{cmp.Or(inner.Kind, b.Kind), cmp.Or(inner.Subject, b.Subject)}
	}
	return b
}

// TextOf returns the words of an error. What a plain error adds around those of its causes is quoted.
func TextOf(err error) (t Text) {
	if e, ok := err.(interface{ Words() Text }); ok {
		return e.Words()
	}
	rest := fmt.Sprint(err)
	for _, cause := range causes(err) {
		if at := strings.LastIndex(rest, cause.Error()); at >= 0 {
			t += Quote(rest[:at]) + TextOf(cause)
			rest = rest[at+len(cause.Error()):]
		}
	}
	return t + Quote(rest)
}

func causes(err error) []error {
	if several, ok := err.(interface{ Unwrap() []error }); ok {
		return several.Unwrap()
	}
	if cause := errors.Unwrap(err); cause != nil {
		return []error{cause}
	}
	return nil
}
