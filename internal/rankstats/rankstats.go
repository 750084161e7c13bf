// Package rankstats has the part of a rank's result that needs no pixels. Ranks fill it, and reports, progress,
// top and metrics read it. Scripts rely on its JSON names.
package rankstats

import "halorun/internal/storage/web"

// Part is what a rank has done so far.
type Part struct {
	Report
	Usage
	Images int64 `json:"pictures"` // finished images of a folder, or planes of a stack
	// Taken counts the tiles that this rank, as the sink, has received. The keys are from meter.TakenKey.
	Taken map[string]int64 `json:"taken,omitempty"`
	// Planned is the number of rows of all stages that were still to be computed in this rank's
	// first plan, by all ranks. Computed is the number that this rank has computed. TileRows is the
	// tile height of that plan.
	Planned  int64 `json:"planned"`
	Computed int64 `json:"computed"`
	TileRows int64 `json:"tile_rows"`
	// All is the number of rows of all stages. Left is the number of them that all ranks had to
	// compute at the start of the latest Epoch. Since is the number that this rank has computed in
	// that epoch.
	All   int64  `json:"all"`
	Epoch uint32 `json:"epoch"`
	Left  int64  `json:"left"`
	Since int64  `json:"since"`
	Rows  int64  `json:"rows"` // finished rows of OUTPUT that this rank knows of
}

// HasWorked reports whether the rank has finished anything.
func (p *Part) HasWorked() bool { return p.Tiles > 0 || p.Since > 0 || p.Images > 0 }

// RowsOf returns the number of rows of all stages together, and how many of them are finished in
// the latest epoch.
func RowsOf(parts []Part) (all, done float64, epoch uint32, ok bool) {
	for _, p := range parts {
		if p.All > 0 {
			epoch = max(epoch, p.Epoch)
		}
	}
	var since int64
	for _, p := range parts {
		if p.All > 0 && p.Epoch == epoch {
			all, done = float64(p.All), float64(p.All-p.Left)
			since += p.Since
		}
	}
	return all, min(all, max(0, done+float64(since))), epoch, all > 0
}

// Report is a rank's summary of its part of a job.
type Report struct {
	KernelPath    string  `json:"kernel_path"`
	Transport     string  `json:"transport"`
	Tiles         int64   `json:"tiles"`          // computed
	TilesRestored int64   `json:"tiles_restored"` // restored from the ledger
	TilesRedone   int64   `json:"tiles_redone"`   // computed, lost and computed again
	DecodedPixels int64   `json:"decoded_pixels"` // of INPUT, including repetitions
	BytesSent     int64   `json:"bytes_sent"`
	BytesReceived int64   `json:"bytes_received"`
	Seconds       Seconds `json:"seconds"`
	// Stores is set by the process, whose client serves all its images and epochs.
	Stores web.Counts `json:"stores,omitzero"`
}

// Seconds holds the time that a rank spent in each step, busy or blocked, summed over its threads.
type Seconds struct {
	Start      float64 `json:"start"`
	Read       float64 `json:"read"`
	Scatter    float64 `json:"scatter"`
	Halo       float64 `json:"halo"`
	Compute    float64 `json:"compute"`
	Checkpoint float64 `json:"checkpoint"`
	Gather     float64 `json:"gather"`
	Write      float64 `json:"write"`
}

// Add adds the report of a lost member of the same rank.
func (r *Report) Add(lost *Report) {
	r.Tiles += lost.Tiles
	r.TilesRestored += lost.TilesRestored
	r.TilesRedone += lost.TilesRedone
	r.DecodedPixels += lost.DecodedPixels
	r.BytesSent += lost.BytesSent
	r.BytesReceived += lost.BytesReceived
	r.Stores = r.Stores.Plus(lost.Stores)
	more := lost.Seconds.Steps()
	for i, step := range r.Seconds.Steps() {
		*step += *more[i]
	}
}

// Steps returns all fields, in their order.
func (s *Seconds) Steps() []*float64 {
	return []*float64{&s.Start, &s.Read, &s.Scatter, &s.Halo, &s.Compute, &s.Checkpoint, &s.Gather, &s.Write}
}

// Usage is a process's use of its host's resources. Seconds are totals so far.
type Usage struct {
	AgeSeconds float64 `json:"age_seconds"`
	CPUSeconds float64 `json:"cpu_seconds"` // including children that have ended, and codecs
	// QueuedSeconds is the time in which threads could have run but got no processor, because of other
	// processes or a quota. It is a sum over threads. StalledSeconds counts only the thread that waited
	// longest between two calls of ranks.OwnUsage.
	QueuedSeconds  float64 `json:"queued_seconds"`
	StalledSeconds float64 `json:"stalled_seconds"`
	// DiskSeconds estimates for how long any thread waited for a disk. Most kernels do not count that,
	// so each call of ranks.OwnUsage takes a sample.
	DiskSeconds   float64 `json:"disk_seconds"`
	ResidentBytes int64   `json:"resident_bytes"` // at present
	// CodeMaxRSSBytes is the most memory that the processes of python and exec had. ranks.OwnUsage does not set it.
	CodeMaxRSSBytes int64 `json:"code_max_rss_bytes,omitempty"`
}

// Minus returns the usage after an earlier one of the same process.
func (u Usage) Minus(earlier Usage) Usage {
	u.AgeSeconds -= earlier.AgeSeconds
	u.CPUSeconds -= earlier.CPUSeconds
	u.QueuedSeconds -= earlier.QueuedSeconds
	u.StalledSeconds -= earlier.StalledSeconds
	u.DiskSeconds -= earlier.DiskSeconds
	return u
}
