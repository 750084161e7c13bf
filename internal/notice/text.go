package notice

import (
	"fmt"
	"io"
	"strings"

	"halorun/internal/lazy"
)

// Text is a message that is not yet worded for its reader. In Halorun's own words,
//
//	option NAME, option NAME=VALUE   names an option, which may be a flag or a parameter
//	"; "                             begins a remedy
//	", or "                          begins another choice within a remedy
//
// All other text, such as the name of a file, is quoted, and has none of these meanings. A constant
// is a Text as it stands. A variable becomes one through Textf or Quote.
type Text string

var (
	quoter   = strings.NewReplacer(`\`, `\\`, "option", `o\ption`, ";", `;\.`, ", or", `,\. or`)
	unquoter = strings.NewReplacer(`\\`, `\`, `o\ption`, "option", `\.`, "")
	optionIn = lazy.Regexp(`\boption ([a-z]+(?:-[a-z]+)*)(=?)`)
)

// Quote returns the Text that every reader gets as s.
func Quote(s string) Text { return Text(quoter.Replace(s)) }

// Textf is fmt.Sprintf. It quotes all arguments but a Text, and the own words of an error.
func Textf(format string, args ...any) Text {
	if false {
		_ = fmt.Errorf(format, args...) // lets go vet check the callers
	}
	wrapped := make([]any, len(args))
	for i, arg := range args {
		wrapped[i] = argument{arg}
		if _, isInt := arg.(int); isInt { // it may be a width
			wrapped[i] = arg
		}
	}
	return Text(fmt.Errorf(format, wrapped...).Error())
}

// argument formats itself as a Text. It is an error only to suit the verb %w.
type argument struct{ value any }

func (a argument) Error() string { return fmt.Sprint(a.value) }

func (a argument) Format(f fmt.State, verb rune) {
	var t Text
	switch v := a.value.(type) {
	case Text:
		t = v
	case error:
		t = TextOf(v)
	default:
		t = Quote(fmt.Sprintf(fmt.FormatString(f, verb), v))
	}
	_, _ = io.WriteString(f, string(t)) // into memory
}

// Wording spells an option for some readers. If a value follows, the result ends with what stands
// between name and value.
type Wording func(name string, hasValue bool) string

// Neutral is the Wording for readers of whom nothing is known.
func Neutral(name string, hasValue bool) string {
	if hasValue {
		name += "="
	}
	return "option " + name
}

// In returns the finished message. A nil Wording is Neutral.
func (t Text) In(w Wording) string {
	if w == nil {
		return t.String()
	}
	return unquoter.Replace(optionIn().ReplaceAllStringFunc(string(t), func(option string) string {
		return w(strings.CutSuffix(strings.TrimPrefix(option, "option "), "="))
	}))
}

// String returns the message in the Neutral wording.
func (t Text) String() string { return unquoter.Replace(string(t)) }

// Cut is strings.Cut, without the report.
func (t Text) Cut(separator Text) (before, after Text) {
	b, a, _ := strings.Cut(string(t), string(separator))
	return Text(b), Text(a)
}

// Without returns the text without a prefix that came from a variable.
func (t Text) Without(prefix string) Text {
	return Text(strings.TrimPrefix(string(t), string(Quote(prefix))))
}

// Options returns the names of the options that the text names, in their order.
func (t Text) Options() (names []string) {
	for _, found := range optionIn().FindAllStringSubmatch(string(t), -1) {
		names = append(names, found[1])
	}
	return names
}

// Choice is one thing that a reader can do.
type Choice struct {
	Options []string // the names of those that it needs
	Command bool     // it needs Halorun's command line
}

var commandIn = lazy.Regexp(`'halorun |'make |command line|(^|[ (])--[a-z]`)

// Offering returns the text with only those choices of its remedies that the reader has.
func (t Text) Offering(has func(Choice) bool) Text {
	t, remedies := t.Cut("; ")
	for remedy := range strings.SplitSeq(string(remedies), "; ") {
		joint := "; "
		for words := range strings.SplitSeq(remedy, ", or ") {
			c := Choice{Options: Text(words).Options(), Command: commandIn().MatchString(words)}
			if words != "" && has(c) {
				t += Text(joint + words)
				joint = ", or "
			}
		}
	}
	return t
}

// Err returns the error with these words.
func (t Text) Err() error { return Because(nil, "%s", t) }

// Redacted returns the text as hide changes the finished message. Quoting must not conceal a secret from hide.
func (t Text) Redacted(hide func(string) string) Text {
	want := hide(t.String())
	if own := Text(hide(string(t))); own.String() == want {
		return own
	}
	return Quote(want)
}
