package launcher

import (
	"errors"
	"reflect"

	"halorun/launcher/roster"
	"halorun/launcher/transport"
)

// Alike reports whether err is the wanted error, ignoring its wording. A wanted StartError without
// a reason matches any reason.
func Alike(err, want error) bool {
	switch want := want.(type) {
	case *roster.RankDied:
		err, ok := err.(*roster.RankDied)
		return ok && err.Rank == want.Rank && err.Host == want.Host && err.Cause == want.Cause
	case *roster.StartError:
		err, ok := err.(*roster.StartError)
		return ok && err.Rank == want.Rank && err.Host == want.Host && (want.Err == nil || reflect.DeepEqual(err.Err, want.Err))
	}
	return reflect.DeepEqual(err, want)
}

// IsAgentEnded reports whether the error is an agent that ended before its Hello.
func IsAgentEnded(err error) bool { return errors.As(err, new(*transport.AgentEnded)) }

// IsOtherBuild reports whether a host has another build of the program.
func IsOtherBuild(err error) bool { return errors.As(err, new(*transport.OtherBuild)) }
