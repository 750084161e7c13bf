package harness

import (
	"slices"

	"halorun/job"
	"halorun/launcher/roster"
)

// EventsOf returns the events of one kind.
func EventsOf(r job.Report, kind roster.Kind) []roster.Event {
	return slices.DeleteFunc(slices.Clone(r.Events), func(e roster.Event) bool { return e.Kind != kind })
}

// Redone returns the number of tiles that were computed more than once.
func Redone(r job.Report) (tiles int64) {
	for _, rank := range r.Ranks {
		tiles += rank.TilesRedone
	}
	return tiles
}

// Restored returns the number of tiles that came from checkpoints.
func Restored(r job.Report) (tiles int64) {
	for _, rank := range r.Ranks {
		tiles += rank.TilesRestored
	}
	if r.Head != nil {
		tiles += r.Head.TilesRestored
	}
	return tiles
}
