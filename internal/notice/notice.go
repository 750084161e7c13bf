// Package notice describes what users should know about a job. A Notice says what was lost, ignored, guessed
// or chosen, and an Error why the job has failed. Code decides by their kinds, never by their words. Both
// consist of Texts, which only the terminal and the server finish.
package notice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/readable"
)

// Kind says what a notice is about, if some caller treats such notices differently.
type Kind int

// The kinds of notices. Journals store their numbers, so new ones come last.
const (
	Other        Kind = iota
	Dropped           // metadata or further images of a file are lost
	AlphaDropped      // the reader adds the remedy, which depends on the result's format
	MaskDropped
	Colours   // the colours that a file declares for its channels are not applied
	Missing   // which samples are missing, and the value that they get
	Palette   // indexes became colours
	Labels    // those of an OME-Zarr are left out
	Turned    // the image was turned upright
	Frames    // only one of several frames or slices was read
	Hint      // what an option has chosen, or would gain
	Idle      // an option changes nothing for this image
	Detail    // nothing was lost, ignored, guessed or chosen
	Stretched // samples of few bits became 0 to 255
	Outside   // the value of pixels outside a file
	Operation // what may surprise about an operation; the fact ends with any remedy
	IfMissing // it matters only if the result has a missing sample, or a valid one was moved off the nodata value
	Tags      // a reader does not pass on a file's tags, which no table would have
)

// IsVerbose reports whether only verbose logs and reports show notices of this kind.
func (k Kind) IsVerbose() bool { return k == Turned || k == Detail }

// Notice is one line for the user.
type Notice struct {
	Kind Kind `json:",omitempty"`
	Fact Text // what happened
	// Form is the format of Fact, or "". Notices that differ only in numbers or names have the same.
	Form string `json:",omitempty"`
	// Items has the lines that the beginning of Fact enumerates, or is "".
	Items  string `json:",omitempty"`
	Remedy Remedy `json:",omitzero"`
}

// Remedy is what the user can do.
type Remedy struct {
	Option string // NAME or NAME=VALUE, as in a Text; "" if no option helps
	Words  Text   // in which {} stands for the Option
}

func (r Remedy) text() Text {
	return Text(strings.Replace(string(r.Words), "{}", string(Textf("option %s", r.Option)), 1))
}

// Of returns a notice of this kind with the formatted fact.
func (k Kind) Of(format string, args ...any) Notice {
	return Notice{Kind: k, Fact: Textf(format, args...), Form: format}
}

// Of returns a notice of the kind Other with the formatted fact.
func Of(format string, args ...any) Notice { return Other.Of(format, args...) }

// Listing returns a notice whose fact enumerates some items, and continues with the formatted text.
func (k Kind) Listing(items []string, format string, args ...any) Notice {
	n := k.Of("%s"+format, append([]any{Enumerate(items)}, args...)...)
	n.Items = strings.Join(items, "\n")
	return n
}

// Joined returns a notice of Listing with the items of another one, too, in sorted order.
func (n Notice) Joined(other Notice) Notice {
	const most = 256
	own := strings.Split(n.Items, "\n")
	all := slices.Concat(own, strings.Split(other.Items, "\n"))
	slices.Sort(all)
	all = slices.Compact(all)
	all = all[:min(len(all), most)]

	n.Fact = Quote(Enumerate(all)) + n.Fact.Without(Enumerate(own))
	n.Items = strings.Join(all, "\n")
	return n
}

// Enumerate returns "a, b and c" for one or more words. It only counts those beyond a dozen.
func Enumerate(words []string) string {
	const most = 12
	if len(words) > most+1 {
		words = append(words[:most:most], fmt.Sprintf("%d more parts", len(words)-most))
	}
	return readable.List(words, "and")
}

// Use returns the notice with an option as its remedy. A further remedy only adds to the words of the first.
func (n Notice) Use(option string, words Text) Notice {
	r := Remedy{Option: option, Words: words}
	if n.Remedy.Words == "" {
		n.Remedy = r
	} else {
		n.Remedy.Words += "; " + r.text()
	}
	return n
}

// Advise returns the notice with a remedy that is not an option.
func (n Notice) Advise(words Text) Notice { return n.Use("", words) }

// InvitesRepeat reports whether the user may want to run the job again, with another option or parameter.
func (n Notice) InvitesRepeat() bool {
	return n.Kind == Operation || (n.Remedy.Option != "" && n.Remedy.Words != "")
}

func (n Notice) String() string { return n.Words().String() }

// Words returns the fact and the remedy.
func (n Notice) Words() Text {
	if n.Remedy.Words == "" {
		return n.Fact
	}
	return n.Fact + "; " + n.Remedy.text()
}

// List has notices in the order in which they are shown.
type List []Notice

// Plain returns notices of packages that have only Texts, or strings that are stored or promised Texts.
func Plain[T ~string](texts ...T) (l List) {
	for _, text := range texts {
		l.Add(Notice{Fact: Text(text)})
	}
	return l
}

// Quoted returns notices with the words of another program.
func Quoted(lines ...string) (l List) {
	for _, line := range lines {
		l.Add(Notice{Fact: Quote(line)})
	}
	return l
}

// Add appends notices.
func (l *List) Add(more ...Notice) { *l = append(*l, more...) }

// Addf appends a notice of the kind Other that has no remedy.
func (l *List) Addf(format string, args ...any) { l.Add(Of(format, args...)) }

// AddDropped appends a notice of the kind Dropped that has no remedy.
func (l *List) AddDropped(format string, args ...any) { l.Add(Dropped.Of(format, args...)) }

// About returns the notices of another file than INPUT, whose name is in the prefix. Their kind is Other or Detail.
func (l List) About(prefix string) (named List) {
	for _, n := range l {
		kind := Other
		if n.Kind.IsVerbose() {
			kind = Detail
		}
		n.Kind, n.Fact, n.Form = kind, Quote(prefix)+n.Fact, "%s"+cmp.Or(n.Form, string(n.Fact))
		named.Add(n)
	}
	return named
}

// Without returns a copy that lacks the notices of some kinds.
func (l List) Without(kinds ...Kind) List {
	return slices.DeleteFunc(slices.Clone(l), func(n Notice) bool { return slices.Contains(kinds, n.Kind) })
}

// Lines returns the texts of the notices.
func (l List) Lines() []string { return l.In(Neutral) }

// In is Lines in a wording.
func (l List) In(w Wording) (lines []string) {
	for _, n := range l {
		lines = append(lines, n.Words().In(w))
	}
	return lines
}
