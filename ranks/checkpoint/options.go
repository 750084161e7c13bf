package checkpoint

import (
	"context"
	"time"

	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/mirror"
	"halorun/ranks/checkpoint/ledger"
)

// Options describe what a job records in the ledger, so that it need not be computed again.
type Options struct {
	Mode  string        `json:"mode"`  // one of the modes below
	Every time.Duration `json:"every"` // interval between syncs in mode Every
	Dir   string        `json:"dir"`   // the job's folder on this host
	ID    ledger.JobID  `json:"id"`
	Name  string        `json:"name"` // unique name of this attempt at the job
	// Prefix begins Name in all attempts, if Dir also has the segments of other images.
	Prefix string `json:"prefix,omitempty"`
	// Eager makes mode Auto record the first seconds, too.
	Eager bool `json:"eager,omitempty"`
	// Resume means that the job uses the results of earlier attempts.
	Resume bool `json:"resume"`

	// Mirror is the job's folder in a store, which gets a copy of Dir; "" if there is none.
	Mirror string         `json:"mirror,omitempty"`
	Store  anywhere.Store `json:"-"` // this process's way to a ledger at an address
}

// Modes of Options.
const (
	Off   = ""      // record nothing
	Auto  = "auto"  // record only what is cheap, and nothing in the first seconds
	Every = "every" // record everything
	All   = "all"   // record everything; a tile is finished only when it is on the disk
)

// RemoveMirrored removes the files whose names begin with prefix from the store, if there is one. Those that stay
// are removed at the end of the job.
func (c Options) RemoveMirrored(ctx context.Context, prefix string) {
	if c.Mirror != "" && c.Mode != Off {
		_ = mirror.NewLedger(c.Store.Remote, c.Mirror, c.Dir, "").Remove(ctx, prefix)
	}
}
