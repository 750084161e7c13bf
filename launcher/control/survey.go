package control

import "halorun/comm"

// Survey asks all ranks for their Activity.
type Survey struct{}

// Activity says whether a member advances, and for what it waits.
type Activity struct {
	Member uint32 `json:"member"`
	Steps  int64  `json:"steps"`             // changes whenever its work advances
	Doing  string `json:"doing,omitempty"`   // without other ranks, such as "reading INPUT"
	InCode bool   `json:"in_code,omitempty"` // a call of python, exec or a reader runs

	// Peers are its links in Epoch. A member that has advanced since the last Survey leaves them out.
	Epoch uint32      `json:"epoch,omitempty"`
	Peers []comm.Peer `json:"peers,omitempty"`
	Rest  Rest        `json:"rest,omitzero"` // set only if Peers did not change during the inspection
}

// Rest says why a rank of an SPMD program does nothing. It is zero for a rank that works.
type Rest struct {
	State string `json:"state"`           // such as "waiting in Recv at main.go:12"
	Doubt string `json:"doubt,omitempty"` // what may wake the rank, besides a message; "" if nothing can
}
