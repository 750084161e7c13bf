package folder

import (
	"errors"
	"io/fs"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
)

// An error of a store may concern one object, or every picture that follows. So each has a weight. The job ends
// when the weights add up to fullOutage while no picture is done. It can then be resumed.
const fullOutage = 16

// mayFailAll reports whether an error at an address says anything about other pictures. A list of URLs may name many
// servers, and other hosts may reach a store from which this one is cut off.
func mayFailAll(address string, err error) bool {
	return !storage.IsWeb(address) && !errors.Is(err, storage.ErrCutOff)
}

// outageWeight returns the weight of an error in reading or writing an address.
func outageWeight(address string, err error, writes bool) int {
	failed, unanswered := errors.AsType[*web.Error](err)
	refused := errors.Is(err, fs.ErrPermission)
	switch {
	case !mayFailAll(address, err):
	case unanswered && failed.Status == 0, refused && writes:
		return fullOutage
	case unanswered:
		return fullOutage / 4 // each has taken all retries
	case refused, errors.As(err, new(remote.SignError)), writes && err != nil && !errors.As(err, new(*storage.KeptError)):
		return 1
	}
	return 0
}

// storeError is an error of a store. Package web has already made all retries.
type storeError struct {
	error
	weight int
}

func (e *storeError) Unwrap() error { return e.error }

// ofStore marks an error in reading or writing an address.
func ofStore(address string, err error, writes bool) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, storage.ErrChanged):
		return errChanged
	}
	return &storeError{err, outageWeight(address, err, writes)}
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
