package folder

import (
	"context"
	"errors"
	"io/fs"

	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
)

// An error of a store may concern one object, or every picture that follows. So each has a weight. The job ends
// when the weights add up to fullOutage while no picture is done. It can then be resumed.
const fullOutage = 16

// outageWeight returns the weight of an error in reading or writing an address. URLs have none, since a list may
// name many servers.
func outageWeight(address string, err error, writes bool) int {
	failed, unanswered := errors.AsType[*web.Error](err)
	refused := errors.Is(err, fs.ErrPermission)
	switch {
	case storage.IsWeb(address), errors.Is(err, storage.ErrCutOff):
	case unanswered && failed.Status == 0, refused && writes:
		return fullOutage
	case unanswered:
		return fullOutage / 4 // each has taken all retries
	case refused, errors.As(err, new(remote.SignError)), writes && err != nil && !errors.As(err, new(*storage.KeptError)):
		return 1
	}
	return 0
}

// refusesAll reports whether an error without a weight is not about the object at an address, but about its
// bucket or the credentials. The store then does not even say that an object beside it is missing.
func refusesAll(ctx context.Context, s anywhere.Store, address string, err error) bool {
	if err == nil || !s.IsRemote(address) || storage.IsWeb(address) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, storage.ErrCutOff) {
		return false
	}
	_, err = s.Describe(ctx, storage.Origin(address)+"/"+tempPrefix+"missing")
	return err != nil && ctx.Err() == nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission)
}

// storeError is an error of a store. Package web has already made all retries.
type storeError struct {
	error
	weight int
}

func (e *storeError) Unwrap() error { return e.error }

// ofStore marks an error in reading or writing a name, if that is an address.
func ofStore(name string, err error, writes bool) error {
	switch {
	case err == nil || !storage.IsAddress(name):
		return err
	case errors.Is(err, storage.ErrChanged):
		return errChanged
	}
	return &storeError{err, outageWeight(name, err, writes)}
}

// isOutage adds a record to the evidence, and reports whether the job must end. Objects that an earlier attempt
// could not read either do not count, so that a resumed job gets past them. d.mu must be held.
func (d *Dispatcher) isOutage(t *ticket, r *Record) bool {
	if r.State == Done {
		d.outage = 0
	} else if !t.Refused || r.Outage >= fullOutage {
		d.outage += r.Outage
	}
	return d.outage >= fullOutage
}
