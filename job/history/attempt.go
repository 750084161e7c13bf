package history

import (
	"encoding/json"
	"log/slog"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"halorun/launcher/observe"
	"halorun/launcher/observe/messages"
)

// Killed is the state of an attempt whose launcher ended without recording an end. The other states
// are those of package observe.
const Killed = "killed"

// States returns all states of an attempt.
func States() []string { return append(observe.States(), Killed) }

// Attempt is one run of a job. A resumed job has several.
type Attempt struct {
	Run        string          `json:"run"` // unique ID
	Job        string          `json:"job"`
	State      string          `json:"state"`
	Begun      time.Time       `json:"begun"`
	Ended      time.Time       `json:"ended,omitzero"`
	Seen       time.Time       `json:"seen"` // last time at which it was known to run
	User       string          `json:"user"`
	Machine    string          `json:"machine"` // of the launcher
	PID        int             `json:"pid"`     // of the launcher
	Version    string          `json:"version"`
	Command    []string        `json:"command"`
	Dir        string          `json:"dir"`
	Input      string          `json:"input"`
	Output     string          `json:"output"`
	Ops        []string        `json:"ops"`
	Ranks      int             `json:"ranks"`
	Hosts      []string        `json:"hosts"`
	Image      observe.Image   `json:"picture"`
	ExitStatus int             `json:"exit_status"`
	Error      string          `json:"error"`
	Events     int             `json:"events"`
	Entries    int64           `json:"entries"` // lines delivered from the spool
	Dropped    int64           `json:"dropped"` // entries lost
	Bytes      int64           `json:"bytes"`   // size of the recorded lines
	Report     json.RawMessage `json:"report,omitempty"`
}

// Running reports whether the attempt is not known to have ended.
func (a *Attempt) Running() bool { return slices.Contains(observe.Alive(), a.State) }

// Last returns the last time at which the attempt is known to have run.
func (a *Attempt) Last() time.Time {
	if a.Ended.IsZero() {
		return a.Seen
	}
	return a.Ended
}

// searched returns the text of the attempt that a search looks into, besides its entries.
func (a *Attempt) searched() string {
	fields := append([]string{a.Run, a.Job, a.User, a.Machine, a.Version, a.Dir, a.Input, a.Output, a.Error}, a.Command...)
	return strings.ToLower(strings.Join(append(append(fields, a.Ops...), a.Hosts...), "\n"))
}

// Entry is an event, a message or a printed line of an attempt.
type Entry struct {
	Seq   int64      `json:"seq"`
	Time  time.Time  `json:"time"`
	Kind  string     `json:"kind"` // event, log or line
	Level slog.Level `json:"level"`
	// below 0: the head, if it is a separate process that only reads and writes
	Rank   *int   `json:"rank,omitempty"`
	Host   string `json:"host,omitempty"`
	Stream string `json:"stream,omitempty"`
	Text   string `json:"text"`
}

// maxText limits the recorded part of a line, in bytes.
const maxText = 8 << 10

// brief shortens a text to maxText and makes it valid for every database.
func brief(s string) string {
	if len(s) > maxText {
		s = s[:maxText] + "…"
	}
	return plainText(s)
}

// plainText replaces invalid UTF-8 and zero bytes, which some databases refuse.
func plainText(s string) string {
	if !utf8.ValidString(s) {
		s = strings.ToValidUTF8(s, "\uFFFD")
	}
	return strings.ReplaceAll(s, "\x00", "\uFFFD")
}

func plainTexts(all []string) []string {
	texts := make([]string, len(all))
	for i, s := range all {
		texts[i] = plainText(s)
	}
	return texts
}

// origin identifies the process that started an attempt.
type origin struct {
	User    string `json:"user"`
	Machine string `json:"machine"`
	PID     int    `json:"pid"`
}

// line is a line of a spool.
type line struct {
	Origin  *origin       `json:"origin,omitempty"` // only in the first line
	Dropped int64         `json:"dropped,omitempty"`
	Item    *observe.Item `json:"item,omitempty"`
}

// attemptBuilder builds an attempt and its entries from the lines of a spool.
type attemptBuilder struct{ Attempt }

// add processes the next line, and returns its entry or nil.
func (f *attemptBuilder) add(l *line, bytes int) *Entry {
	f.Entries++
	f.Bytes += int64(bytes)
	if l.Origin != nil {
		f.User, f.Machine, f.PID = l.Origin.User, l.Origin.Machine, l.Origin.PID
	}
	f.Dropped = max(f.Dropped, l.Dropped)
	i := l.Item
	if i == nil {
		return nil
	}
	if i.Time.After(f.Seen) {
		f.Seen = roundMillis(i.Time)
	}
	e := &Entry{Seq: f.Entries, Time: roundMillis(i.Time), Kind: i.Kind, Level: i.Level, Rank: i.Rank, Host: plainText(i.Host), Stream: i.Where, Text: brief(i.Text)}
	switch i.Kind {
	case observe.Begins, observe.Known:
		f.describe(i)
		return nil
	case observe.Ends:
		f.end(i.End)
		return nil
	case observe.Happens:
		if i.Event == nil {
			return nil
		}
		f.Events++
		e.Level, e.Rank, e.Host, e.Text = slog.LevelWarn, &i.Event.Rank, plainText(i.Event.Host), brief(messages.OneLine(i.Event.String()))
		if i.Event.Planned() {
			e.Level, e.Rank = slog.LevelInfo, nil
		}
	case observe.Says:
	case observe.Prints:
		if i.Where == "stderr" {
			e.Level = slog.LevelWarn
		}
	default:
		return nil
	}
	return e
}

func (f *attemptBuilder) describe(i *observe.Item) {
	j := i.Job
	if j == nil {
		return
	}
	f.Run, f.Job, f.Version, f.Begun = j.Run, j.ID, j.Version, roundMillis(j.Began)
	f.Command, f.Dir, f.Input, f.Output = plainTexts(j.Command), plainText(j.Dir), plainText(j.Input), plainText(j.Output)
	f.Ops, f.Ranks, f.Hosts = plainTexts(j.Ops), j.Size, plainTexts(j.Hosts)
	if i.Image != nil {
		f.Image = *i.Image
	}
	f.State = observe.Starting
	if i.Kind == observe.Known {
		f.State = observe.Running
	}
}

func (f *attemptBuilder) end(e *observe.End) {
	if e == nil {
		return
	}
	f.State, f.Ended, f.ExitStatus, f.Error, f.Report = e.State, roundMillis(e.Time), e.ExitStatus, plainText(e.Error), e.Report
}

// roundMillis rounds a time to milliseconds, which all databases store exactly.
func roundMillis(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return time.UnixMilli(t.UnixMilli()).UTC()
}
