package control

import (
	"time"

	"halorun/comm"
)

// Survey asks all ranks for their Activity.
type Survey struct {
	Asked   time.Time `json:"asked,omitzero"`    // if it is set, they add their Load
	Examine bool      `json:"examine,omitempty"` // they measure their Speed, and offer a copy of a running call
	// UsualCall is that of the fastest rank. A call is copied only if it has run twice as long.
	UsualCall time.Duration `json:"usual_call,omitempty"`
}

// Activity says whether a member advances, and for what it waits.
type Activity struct {
	Member uint32 `json:"member"`
	Steps  int64  `json:"steps"`             // changes whenever its work advances
	Doing  string `json:"doing,omitempty"`   // without other ranks, such as "reading INPUT"
	InCode bool   `json:"in_code,omitempty"` // a call of python, exec or a reader runs

	// Peers are its links in Epoch. Without a Load, a member that has advanced since the last Survey
	// leaves them out.
	Epoch uint32      `json:"epoch,omitempty"`
	Peers []comm.Peer `json:"peers,omitempty"`
	Rest  Rest        `json:"rest,omitzero"` // set only if Peers did not change during the inspection

	Load *Load `json:"load,omitempty"`
}

// Load shows whether a member idles, works, or waits for something slow.
type Load struct {
	Asked  time.Time `json:"asked"`            // of the Survey
	Busy   float64   `json:"busy"`             // the share of its threads that ran or waited for a processor, since the last Load
	Awaits string    `json:"awaits,omitempty"` // such as "its link to the store"
	Speed  float64   `json:"speed,omitempty"`  // of its processor, in an examination

	AwaitsOn Way              `json:"awaits_on,omitempty"`
	Moved    [Ways]comm.Stats `json:"moved"`           // so far; the launcher adds up those of links
	Holds    bool             `json:"holds,omitempty"` // it has finished work that it could hand over

	Calls     bool          `json:"calls,omitempty"` // python or exec has a block
	UsualCall time.Duration `json:"usual_call,omitempty"`

	Link comm.Stats `json:"link,omitzero"` // of its messages with the launcher's caller
}

// Way is how bytes reach or leave a member.
type Way uint8

const (
	ByAnyFile Way = iota // sockets included
	ByStore
	ToHead
	ToPeers // the other hosts
	Ways
)

// Loading says which files of user code a member loads, or with "" that it has finished.
type Loading struct {
	Member uint32 `json:"member"`
	Files  string `json:"files"`
}

// Rest says why a rank of an SPMD program does nothing. It is zero for a rank that works.
type Rest struct {
	State string `json:"state"`           // such as "waiting in Recv at main.go:12"
	Doubt string `json:"doubt,omitempty"` // what may wake the rank, besides a message; "" if nothing can
	// Patience is how long a right program may well rest in this way.
	Patience time.Duration `json:"patience,omitempty"`
}
