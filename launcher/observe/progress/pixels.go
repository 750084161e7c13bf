package progress

import (
	"halorun/internal/rankstats"
	"halorun/launcher/observe"
)

// Pixels returns how many pixels of a job's input are done, and how many wait.
func Pixels(b *observe.Board) (done, waiting float64) {
	s := b.Snapshot()
	if s.Pixels != nil {
		return s.Pixels()
	}
	pixels := float64(s.Image.Width) * float64(s.Image.Height)
	if all, rows, _, ok := rankstats.RowsOf(partsOf(ranksOf(&s), s.Lost)); ok {
		done = pixels * (rows / all)
	}
	return done, pixels - done
}
