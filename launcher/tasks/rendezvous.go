package tasks

import (
	"context"

	"halorun/internal/notice"
)

// Invitation says how to reach task 0.
type Invitation struct {
	Addresses []string `json:"addresses"` // HOST:PORT
	Key       []byte   `json:"key"`
	// Loopback replaces Addresses for tasks with the same platform.NetworkID.
	Loopback string `json:"loopback,omitempty"`
	Machine  string `json:"machine,omitempty"`
}

// Rendezvous passes an Invitation from task 0 to the others.
type Rendezvous interface {
	// Announce may wait for the other tasks until ctx ends.
	Announce(ctx context.Context, in Invitation) error
	// Withdraw undoes Announce, if that is needed.
	Withdraw()
	// Find may wait until ctx ends. It is called again if it fails, or if its result does not work.
	Find(ctx context.Context) (Invitation, error)
	// Remedy says what users should check if tasks do not meet.
	Remedy() notice.Text
}

// Service is the Rendezvous of pods, which know task 0's address and the key from the start.
type Service struct {
	Address string // HOST:PORT
	Key     []byte
}

func (Service) Announce(context.Context, Invitation) error { return nil }

func (Service) Withdraw() {}

func (s Service) Find(context.Context) (Invitation, error) {
	return Invitation{Addresses: []string{s.Address}, Key: s.Key}, nil
}

func (s Service) Remedy() notice.Text {
	return notice.Textf("check that all pods run at once, and that a headless Service lets them reach %s", s.Address)
}
