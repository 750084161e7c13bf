package meter

import (
	"sync/atomic"
	"time"
)

// Began is when this process began.
var Began = time.Now()

// Worked describes a process up to its latest tile or image, in seconds.
type Worked struct {
	Until float64 `json:"until"` // the age of the process then
	// Its threads have waited so long for the head, and for other ranks.
	ForHead   float64 `json:"for_head"`
	ForOthers float64 `json:"for_others"`
}

// Work keeps the latest Worked. It is safe for concurrent use.
type Work struct{ latest atomic.Value }

// Note says that a tile or an image is done, after these waits in all.
func (w *Work) Note(forHead, forOthers time.Duration) {
	w.latest.Store(Worked{time.Since(Began).Seconds(), forHead.Seconds(), forOthers.Seconds()})
}

// Latest returns zero before any Note.
func (w *Work) Latest() Worked {
	latest, _ := w.latest.Load().(Worked)
	return latest
}

// Worked notes that a tile or a block is done.
func (m *Meter) Worked() { m.Work.Note(m.Spent(Scatter, Gather), m.Spent(Halo)) }
