package server

import (
	"context"
	"errors"
	"time"

	"halorun/internal/notice"
	"halorun/internal/recipe"
)

// Ranks compute images.
type Ranks interface {
	// Do computes an image. It returns when the output is complete or has failed. ctx cancels this
	// image and nothing else. The error is a *ImageError if the image is to blame. It wraps
	// ErrLater or ErrDiskFull if a later attempt may succeed.
	Do(ctx context.Context, p Image) (notices notice.List, err error)
	// Stop makes Do return ErrLater for all images that no rank has begun.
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
	Number int
	Host   string
	Lost   bool // and not replaced yet
	Images []Working
}

// Working is an image that a rank computes, alone or with all others.
type Working struct {
	*Image
	Since time.Time
	Part  float64 // that is done, from 0 to 1. It stays 0 for images that are done quickly.
}

// Image describes an image to compute.
type Image struct {
	Client  string // whose turn it is
	Preview bool   // comes before all other images
	Job     string // to which the image belongs, or ""
	Number  int    // in that job

	Name          string // of the input, for messages
	Input, Output string // paths; Output does not exist yet
	recipe.Recipe        // with a Format

	Time time.Duration // most time for computing it

	pixels int64 // of the input
	pages  int   // of a stack, or 0
}

// ImageError says why an image cannot be computed. Clients see it.
type ImageError struct {
	Name   string
	Reason notice.Text
}

func (e *ImageError) Error() string { return e.Words().String() }

func (e *ImageError) Words() notice.Text { return notice.Textf("%s: %s", e.Name, e.Reason) }

// ErrLater reports that no rank could compute an image, for a reason that will pass.
var ErrLater = errors.New("no ranks are available")

// ErrDiskFull reports that a result could not be written because the disk is full.
var ErrDiskFull = errors.New("the disk is full")
