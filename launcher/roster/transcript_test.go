package roster

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"halorun/launcher/control"
)

// transcript writes down the facts of actions, without the wording of messages.
type transcript struct {
	lines   []string
	prefix  string // of the next entry
	text    string // of the latest event, error or standstill
	joining bool   // the action Attached is left out
	ended   bool

	agents    [26]bool // by host: one runs
	names     map[uint32]string
	start     control.Start      // of the latest epoch
	members   []control.Assigned // of that epoch, by number
	places    []string           // their descriptions
	broadcast control.Message    // the latest message, which further agents may get
}

func letter(host int) string { return string(rune('a' + host)) }

func hostOf(name string) int { return int(name[0] - 'a') }

// nameOf returns a name such as b1 for a rank, aH for a head that is not a rank, and b for an agent.
func nameOf(host string, rank int) string {
	return host + when(rank >= 0, "%d", rank) + when(rank == HeadRank, "H")
}

func when(holds bool, format string, args ...any) string {
	if !holds {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

func (t *transcript) printf(format string, args ...any) {
	entry := t.prefix + fmt.Sprintf(format, args...)
	t.prefix = ""
	if last := &t.lines[len(t.lines)-1]; strings.HasPrefix(*last, " ") && len(*last)+len(entry) < 118 {
		*last += "; " + entry
	} else {
		t.lines = append(t.lines, "    "+entry)
	}
}

func (t *transcript) record(action Action) {
	switch a := action.(type) {
	case Send:
		t.recordMessage(a)
	case Event:
		t.text = a.String()
		t.printf("<%s %s%s%s>", a.Kind, nameOf(a.Host, a.Rank), when(a.Cause != "", " %s", a.Cause), when(a.Routine, " routine"))
	case Reach:
		t.printf("reach %s%s", letter(a.Host), when(a.Arrives, " to arrive"))
	case Dismiss:
		t.agents[a.Host] = false
		t.printf("dismiss %s%s%s", letter(a.Host), when(a.Lost, " lost"), when(a.Refused != "", " refused"))
	case Answer:
		t.printf("%s: %s", *a.Ticket.(*string), describe(a.Err))
	case Attached:
		if !t.joining {
			t.printf("%s attached", t.names[a.Member])
		}
	case Vacated:
		t.printf("%s out%s", t.names[a.Member], when(!errors.Is(a.Err, control.ErrStopped), "!"))
	case Printed:
		t.printf("%s prints %q on %s", t.names[a.Member], a.Line, a.Stream)
	case Progressed:
		if a.Result != nil {
			t.printf("%s has %q", t.names[a.Member], a.Result)
		}
	case HeadLost:
		t.printf("head lost%s", when(a.PID != 0, " with pid %d", a.PID))
	case HeadInterrupted:
		t.printf("head interrupted")
	case Commit:
		t.printf("commit")
	case End:
		t.ended, t.text = true, fmt.Sprint(a.Err)
		if failed, ok := errors.AsType[*RankFailed](a.Err); ok {
			t.text += "\n" + failed.Traceback
		}
		t.printf("end: %s", describe(a.Err))
	default:
		t.printf("%T", a)
	}
}

func (t *transcript) recordMessage(s Send) {
	if s.Message == t.broadcast {
		return
	}
	t.broadcast = s.Message

	to := func(member uint32) string {
		name := cmp.Or(t.names[member], "?")
		return name + when(hostOf(name) != s.Host, " through %s", letter(s.Host))
	}
	switch m := s.Message.(type) {
	case *control.Start:
		t.recordStart(s.Host, m)
	case *control.Gone:
		t.printf("gone%s%s", when(m.Rank >= 0, " %d", m.Rank), when(m.Epoch != t.start.Epoch, " in epoch %d", m.Epoch))
	case *control.Table:
		t.printf("table %d", m.Epoch)
	case *control.Retire:
		t.printf("retire %s", to(m.Member))
	case *control.Release:
		t.printf("release")
	case *control.Paired:
		t.printf("%s%s retry %d%s", to(m.Member), when(m.Second, " serves"), m.Retry, when(m.Host != "", " on %s", m.Host))
	case *control.Piece:
		t.printf("%s gets %q of retry %d%s", to(m.Member), m.Body, m.Retry, when(m.More, " and more"))
	case *control.Survey:
	default:
		t.printf("%T", m)
	}
}

// recordStart prints an epoch when all its members have been assigned.
func (t *transcript) recordStart(host int, s *control.Start) {
	if s.Epoch != t.start.Epoch {
		t.start, t.members, t.places = *s, make([]control.Assigned, len(s.Hosts)), make([]string, len(s.Hosts))
	}
	for _, m := range s.Ranks {
		name, label := nameOf(letter(host), m.Number), s.Hosts[m.Rank]
		isNew := t.names[m.Member] == ""
		leaves := m.Rank >= s.Size-s.Leaving && m.Rank < s.Size

		place := when(isNew, "+") + when(leaves, "-") + name + when(label != letter(host), "@%s", label)
		place += when(isNew && m.Local > 0, "/%d", m.Local) + when(isNew && m.Required, "(required)")
		place += when(slices.Contains(s.Crowded, m.Rank), "*") + when(m.Rank == s.Head && m.Rank > 0 && m.Number != HeadRank, "(head)")
		t.names[m.Member], t.members[m.Rank], t.places[m.Rank] = name, m, place
	}
	if len(s.Ranks) > 0 && !slices.Contains(t.places, "") {
		kind := cmp.Or(when(s.Planned, "planned"), "epoch")
		t.printf("%s %d %v%s", kind, s.Epoch, t.places, when(s.Shrink > 0, " shrink %d", s.Shrink))
	}
}

func describe(err error) string {
	switch e := err.(type) {
	case nil:
		return "ok"
	case *RankDied:
		return fmt.Sprintf("%s died (%s)", nameOf(e.Host, e.Rank), e.Cause)
	case *RankFailed:
		details := when(e.UserCode, " in user code") + when(e.Traceback != "", " with traceback") + when(e.Spoiled, ", spoiled")
		return fmt.Sprintf("%s failed (%d)%s", nameOf(e.Host, e.Rank), e.Status, details)
	case *StartError:
		return nameOf(e.Host, e.Rank) + " did not start"
	case *HostError:
		return e.Host + " unreachable"
	case *tooOften:
		return fmt.Sprintf("%s after %d restarts", describe(e.Unwrap()), e.restarts)
	}
	names := map[error]string{
		ErrEnded: "ErrEnded", ErrWorking: "ErrWorking", ErrChanging: "ErrChanging",
		ErrNoPart: "ErrNoPart", ErrHead: "ErrHead", ErrLastHost: "ErrLastHost",
	}
	return cmp.Or(names[err], "error")
}

func (t *transcript) showHosts(r *Roster) {
	for _, h := range r.Hosts() {
		ranks := when(len(h.Ranks) > 0, " %v", h.Ranks) + when(len(h.Drained) > 0, " drained %v", h.Drained)
		t.printf("%s=%d%s%s %s%s", h.Name, h.Slots, when(h.Head, " head"), when(h.Offered, " offered"), h.State, ranks)
	}
	for _, h := range slices.Sorted(maps.Keys(r.Spares())) {
		t.printf("spare %s", letter(h))
	}
	for _, name := range r.Late() {
		t.printf("late %s", name)
	}
	if !r.Connected() {
		t.printf("%s", cmp.Or(when(r.Recovering(), "recovering"), "connecting"))
	}
}

func (t *transcript) showSummary(s Summary) {
	t.printf("epochs %d, restarts %d%s", s.Epochs, s.Restarts, when(s.Standstill != "", ", standstill"))
	if s.Head != nil {
		t.printf("separate head")
	}
	for _, r := range s.Ranks {
		text := nameOf(r.Host, r.Rank) + when(r.Result != nil, " %q", r.Result) + when(r.PID != 0, " pid %d", r.PID)
		text += when(r.MaxRSSBytes > 0, " rss %d", r.MaxRSSBytes) + when(r.Status != 0, " status %d", r.Status)
		text += when(r.Signal != 0, " signal %d", r.Signal) + when(r.LostSeconds > 0, " lost %.1fs", r.LostSeconds)
		for _, l := range r.Lost {
			text += fmt.Sprintf(" (was %v from epoch %d%s)", l.Numbers, l.First, when(l.Result != nil, " with %q", l.Result))
		}
		t.printf("%s", text)
	}
}

var namedRank = regexp.MustCompile(`rank \d+`)

func (t *transcript) showStandstill(line string) {
	t.text = line
	if line == "" {
		t.printf("no standstill")
		return
	}
	t.printf("standstill [%s]", strings.Join(namedRank.FindAllString(line, -1), " > "))
}
