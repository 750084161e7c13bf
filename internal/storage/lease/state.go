package lease

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"

	"halorun/internal/platform"
	"halorun/internal/sleep"
	"halorun/internal/storage"
)

// Suffix follows the address of a folder in that of its lease.
const Suffix = ".json"

const (
	format   = 1
	maxState = 4 << 20
)

// State is the content of a lease.
type State struct {
	Format int    `json:"halorun_lease"`
	Holder string `json:"holder"` // random, for each Take
	Beat   int64  `json:"beat"`   // counts writes, so that no version occurs twice
	Host   string `json:"host"`
	// Processes names the boot and the namespace in which PID is valid.
	Processes string `json:"processes"`
	PID       int    `json:"pid"`

	Released bool `json:"released,omitempty"`
	// Over is final. Nobody owns the folder again, so anybody may remove it at any time.
	Over    bool            `json:"over,omitempty"`
	Journal []Piece         `json:"journal,omitempty"`
	Content json.RawMessage `json:"content,omitempty"`

	tag string // the version of the stored object; "" if there is none yet
}

// Piece says which holder has written a journal from a byte on, up to the next piece. What a former holder uploads
// beyond that is ignored.
type Piece struct {
	Holder string `json:"holder"`
	From   int64  `json:"from"`
}

// ErrDamaged means that an object is not what its name says.
var ErrDamaged = errors.New("is damaged")

// Read returns the state of a folder's lease, or an fs.ErrNotExist.
func Read(ctx context.Context, s Medium, address string) (*State, error) {
	b, info, err := s.Get(ctx, address+Suffix, maxState)
	if err != nil {
		return nil, err
	}
	st := parseState(b)
	if st == nil {
		return nil, fmt.Errorf("%s %w, or is not from this version of Halorun; remove it to start from the beginning", address+Suffix, ErrDamaged)
	}
	st.tag = info.Tag
	return st, nil
}

// parseState returns nil unless b is a lease.
func parseState(b []byte) *State {
	st := new(State)
	if json.Unmarshal(b, st) != nil || st.Format != format || !isHolder(st.Holder) {
		return nil
	}
	return st
}

const holderBytes = 8

func isHolder(s string) bool {
	return len(s) == 2*holderBytes && strings.Trim(s, "0123456789abcdef") == ""
}

// Ended reports whether the holder has certainly stopped.
func (st *State) Ended() bool {
	return st.Released || st.Over || st.Processes != "" && st.Processes == platform.ProcessesID() && st.PID > 0 && syscall.Kill(st.PID, 0) == syscall.ESRCH
}

// IsOfOtherBoot reports whether the holder ran on another machine, or before this one was booted.
func (st *State) IsOfOtherBoot() bool {
	return st.Processes != "" && !strings.HasPrefix(st.Processes, platform.Boot()+" ")
}

// IsSilent reports whether Take would get an existing lease. It changes nothing, and takes up to five periods.
func IsSilent(ctx context.Context, s Medium, address string) bool {
	st, err := Read(ctx, s, address)
	if err == nil {
		_, err = watch(ctx, s, address, st, silence, 0)
	}
	return err == nil
}

// watch returns the state when its holder has ended, or has been silent for so many periods.
// Otherwise the error is storage.ErrLocked. It counts its own reads instead of comparing clocks.
// late is the number of renewals that only restart the wait, since the last writes of a holder may
// arrive after it was stopped.
func watch(ctx context.Context, s Medium, address string, st *State, periods, late int) (*State, error) {
	const readsPerPeriod = 4
	for silent := 0; !st.Ended() && silent < periods*readsPerPeriod; silent++ {
		if !sleep.For(ctx, Period/readsPerPeriod) { // stores do not announce changes
			return nil, context.Cause(ctx)
		}
		next, err := Read(ctx, s, address)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, storage.ErrLocked // its holder has just finished
		} else if err != nil {
			return nil, err
		}
		if next.tag != st.tag && !next.Released {
			late--
			if late < 0 || next.Holder != st.Holder || next.Over {
				return nil, storage.ErrLocked
			}
			silent = 0
		}
		st = next
	}
	return st, nil
}
