package roster

import (
	"cmp"
	"strings"
	"time"

	"halorun/internal/notice"
)

// Kind is what an event means for the job, as one word for programs.
type Kind string

const (
	RankReplaced  Kind = "replaced"     // a new process does the work of a lost rank
	RankDropped   Kind = "dropped"      // the remaining ranks do the work of a lost rank
	Retried       Kind = "retried"      // work that has failed on a rank has succeeded on another one
	SetAside      Kind = "aside"        // a host or a rank leaves, because that has happened repeatedly, or it is slow
	Detoured      Kind = "detoured"     // a host works without a store that it cannot reach
	Stalled       Kind = "stalled"      // the job waits for a disk, a mount, a rank or a link
	Reconnecting  Kind = "reconnecting" // a link has failed, and the same ranks connect again
	AgentLost     Kind = "lost"         // a host without ranks is lost
	HostUnreached Kind = "unreached"    // a host that was to take over ranks; another attempt follows
	HostArriving  Kind = "arriving"
	HostJoined    Kind = "joined"
	HostRefused   Kind = "refused" // a host that was arriving has failed
	HostDraining  Kind = "draining"
	HostLeft      Kind = "left"
	JobFailed     Kind = "failed"
	JobSuspended  Kind = "suspended"
	JobResumed    Kind = "resumed"
)

type Event struct {
	Time   time.Time `json:"time"`
	Kind   Kind      `json:"kind"`
	Cause  Cause     `json:"cause"` // of a loss or failure; otherwise ""
	Member uint32    `json:"member"`
	Rank   int       `json:"rank"`
	Host   string    `json:"host"`
	What   string    `json:"what"`
	Action string    `json:"action"` // what the launcher did about it

	Routine bool        `json:"-"` // it needs no message: it is part of a normal start, or follows from an event that has one
	CutOff  bool        `json:"-"` // another head may reach the hosts
	Words   notice.Text `json:"-"` // of What, if that is an error
}

// String returns what happened and what follows, on one line.
func (e Event) String() string { return e.In(notice.Neutral) }

// In is String in a wording.
func (e Event) In(w notice.Wording) string { return e.Text().In(w) }

// Text says what has happened, and what the launcher does about it.
func (e Event) Text() notice.Text {
	text := notice.Text(strings.TrimSpace(string(cmp.Or(e.Words, notice.Quote(e.What)))))
	if e.Action != "" {
		text += "; " + notice.Quote(e.Action)
	}
	return text
}

// Planned reports whether the event is a step of a host that joins or leaves on purpose.
func (e Event) Planned() bool {
	return e.Kind == HostArriving || e.Kind == HostJoined || e.Kind == HostDraining || e.Kind == HostLeft
}

// Remedied reports whether the job goes on after a fault. A failed job's error is printed at its end instead.
func (e Event) Remedied() bool { return e.Kind != JobFailed && e.Action != "" }
