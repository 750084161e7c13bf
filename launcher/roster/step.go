package roster

import (
	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/launcher/control"
)

// Input is something that has happened. The nil Input only says that time has passed.
//
// In inputs and actions, a field Host of type int is an index into Config.Hosts. Hosts that are
// added later get the next numbers, which the launcher learns from Reach.
type Input interface{ apply(*Roster) }

type (
	// Begin starts the first epoch.
	Begin struct{}
	// Received is a message from the present agent of a host.
	Received struct {
		Host    int
		Message control.Message
	}
	// Disconnected says that the present agent of a host is lost, and with it its ranks.
	Disconnected struct {
		Host  int
		Cause Cause
		How   notice.Text // the rest of a sentence that begins with the host
	}
	// Reached answers Reach.
	Reached struct {
		Host    int
		Machine string // equal for all agents on one machine
		Err     error
	}
	// Order adds or removes a host. It must wait while the job is Recovering.
	Order struct {
		Ticket  any // comes back in Reach and Answer; it must be comparable
		Host    hostfiles.Host
		Here    bool // the host is this machine
		Offered bool // its agent has connected to this machine, and cannot be reached again
		Remove  bool
	}
	// Blame says that a block or an image has failed on a member, and then succeeded on a second one.
	Blame struct {
		Member, Second uint32
		Failure        string // one line about the first attempt
		Successes      int    // of Member, between its previous failure and this one
	}
	// Survey asks the members whether they advance, and judges their previous answers.
	Survey struct{}
	// Hold says whether planned epochs must wait, because the job is being suspended.
	Hold bool
	// Stop says that the job ends. Later messages only complete the results.
	Stop struct{}
)

// Action is an Event or one of the types below. The launcher does them in order.
type Action any

type (
	// Send is a message for an agent. A control.Start has only the fields about members.
	Send struct {
		Host    int
		Message control.Message
	}
	// Reach asks for an agent on a host.
	Reach struct {
		Host    int
		Entry   hostfiles.Host
		Arrives bool // otherwise it is to take over lost ranks, or was lost itself
		Ticket  any  // of its Order, or nil
	}
	// Dismiss ends an agent. Nothing more may come from it.
	Dismiss struct {
		Host    int
		Refused string // why an offered host cannot join
		Lost    bool   // it would not obey
	}
	// Answer ends an Order.
	Answer struct {
		Ticket any
		Err    error
	}
	// Attached says that a member's process can receive messages.
	Attached struct{ Who }
	// Vacated says that a process is no longer a member.
	Vacated struct {
		Who
		Err error
	}
	// Printed is a line that a member has printed.
	Printed struct {
		Who
		Stream, Line string
	}
	// Progressed has the result that a member would have if it ended now.
	Progressed struct {
		Who
		Result []byte
	}
	// HeadLost comes before the Start with a new head. The old one's process may still run.
	HeadLost struct{ PID int }
	// HeadInterrupted says that this machine will soon be taken away.
	HeadInterrupted struct{ Why string }
	// Commit comes after all ranks have finished, and before they are released.
	Commit struct{}
	// End is the last action before Stop.
	End struct{ Err error }
)

// Who names a member.
type Who struct {
	Member uint32
	Rank   int    // of its seat
	Label  string // of its host
}
