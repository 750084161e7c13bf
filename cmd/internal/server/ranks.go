package server

import (
	"context"
	"errors"
	"time"

	"halorun/internal/recipe"
)

// Ranks compute pictures.
type Ranks interface {
	// Do computes a picture. It returns when the output is complete or has failed. ctx cancels this
	// picture and nothing else. The error is a *PictureError if the picture is to blame. It wraps
	// ErrLater or ErrDiskFull if a later attempt may succeed.
	Do(ctx context.Context, p Picture) (notices []string, err error)
	// Stop makes Do return ErrLater for all pictures that no rank has begun.
	Stop()
	// Ping returns an error if the dispatcher or all ranks do not answer before ctx ends.
	Ping(ctx context.Context) error
	// Status returns what each rank does, by rank. Ranks that have never been ready are missing.
	Status() []Rank
	// Hosts returns the hosts that have or had a part in the server.
	Hosts() []Host
}

// Host says what a host does. Clients see it.
type Host struct {
	Name  string    `json:"host"`
	State string    `json:"state"` // a launcher.HostState
	Since time.Time `json:"since"`
	Ranks int       `json:"ranks"`
}

// Rank says what a rank does.
type Rank struct {
	Number   int
	Host     string
	Lost     bool // and not replaced yet
	Pictures []Working
}

// Working is a picture that a rank computes, alone or with all others.
type Working struct {
	*Picture
	Since time.Time
	Part  float64 // that is done, from 0 to 1. It stays 0 for pictures that are done quickly.
}

// Picture describes a picture to compute.
type Picture struct {
	Client  string // whose turn it is
	Preview bool   // comes before all other pictures
	Job     string // to which the picture belongs, or ""
	Number  int    // in that job

	Name          string // of the input, for messages
	Input, Output string // paths; Output does not exist yet
	recipe.Recipe        // with a Format

	Time time.Duration // most time for computing it

	pixels int64 // of the input
	pages  int   // of a stack, or 0
}

// PictureError says why a picture cannot be computed. Clients see it.
type PictureError struct{ Name, Reason string }

func (e *PictureError) Error() string { return e.Name + ": " + e.Reason }

// ErrLater reports that no rank could compute a picture, for a reason that will pass.
var ErrLater = errors.New("no ranks are available")

// ErrDiskFull reports that a result could not be written because the disk is full.
var ErrDiskFull = errors.New("the disk is full")
