package ranks

import (
	"maps"
	"slices"

	"halorun/internal/rankstats"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/rowset"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/ranks/meter"
)

// Result is what a rank tells its job, while it works and at its end. A rank of a folder leaves most of it empty.
type Result struct {
	rankstats.Part
	Worked meter.Worked `json:"worked"`
	// RestoredOf counts the restored tiles by the lost member of this attempt that had stored them.
	RestoredOf map[int]int64 `json:"restored_of,omitempty"`
	Kept       int64         `json:"kept"`              // size of the ledger in bytes
	Unkept     int64         `json:"unkept"`            // computed rows of all stages that are not in the ledger
	Checkpoint string        `json:"checkpoint"`        // why checkpoints have failed, or ""
	Orphans    bool          `json:"orphans,omitempty"` // the host has checkpoints of this job that no record leads to
	// Tried has the results of the trial calls of python and exec.
	Tried []recipe.Kind `json:"tried,omitempty"`
	// Damage is the worst damage in the parts of INPUT that this rank has read.
	Damage raster.Damage `json:"damage,omitempty"`
	// Resumed has the planes of a stack that earlier attempts have finished, from 0. Only the first head knows them.
	// Finished has those whose last rows this rank has computed, and PlaneSeconds its time for each plane.
	Resumed      rowset.Set      `json:"resumed,omitempty"`
	Finished     rowset.Set      `json:"finished,omitempty"`
	PlaneSeconds map[int]float64 `json:"plane_seconds,omitempty"`
	// PlaneBytes has the size of each plane's chunks, on the head and with Job.TimesPlanes.
	PlaneBytes []int64 `json:"plane_bytes,omitempty"`
	// Notices concern the description of a stack, which the head has written.
	Notices []string `json:"notices,omitempty"`
	// Findings has what the operations have noticed in the rows that this rank has computed.
	Findings kernels.Findings `json:"findings,omitempty"`
	// Seams describes the labels that this rank has helped to join across the borders of blocks.
	Seams kernels.Seams `json:"seams,omitempty"`
	// Paces describes the calls of user code and readers.
	Paces []worker.Pace `json:"paces,omitempty"`
}

// Result returns the results so far. It may be called at any time.
func (r *Rank) Result() *Result {
	res := &Result{Findings: r.tally.watcher.Findings(), Seams: r.tally.watcher.Seams()}
	res.Report, res.Usage = *r.Report(), OwnUsage()
	r.mu.Lock()
	ledger := r.ledger
	res.Tried = r.tried
	r.mu.Unlock()
	res.Kept, res.Checkpoint = ledger.Status()
	res.Worked = r.meter.Work.Latest()
	res.Unkept = ledger.Skipped()
	ahead := r.rowsAhead()
	r.tally.mu.Lock()
	defer r.tally.mu.Unlock()
	m := &r.tally
	_, res.Damage = m.decodeStats()
	res.Rows = r.meter.Rows.Load() / int64(max(1, m.sections))
	res.Planned, res.TileRows, res.Computed = m.planned, int64(m.tileRows), m.computed.Load()
	res.All, res.Epoch, res.Left, res.Since = m.all, m.epoch, m.left, res.Computed-m.before+ahead
	res.Resumed, res.Finished, res.PlaneSeconds, res.Notices = m.resumed, slices.Clone(m.finished), maps.Clone(m.seconds), m.notices
	res.Images, res.PlaneBytes = int64(m.finished.Len()), m.bytes
	res.RestoredOf, res.Taken = r.meter.Tiles()
	return res
}

// Part returns which part of the job this rank has done: from 0 to 1, or less than 1 if there are
// other ranks. It may be called at any time.
func (r *Rank) Part() float64 {
	ahead := r.rowsAhead()
	r.tally.mu.Lock()
	defer r.tally.mu.Unlock()
	return float64(r.tally.passed.Load()+ahead) / float64(max(1, r.tally.whole))
}

// Report returns the report so far. It may be called at any time.
func (r *Rank) Report() *rankstats.Report {
	m := &r.tally
	sec := func(a meter.Activity) float64 { return r.meter.Spent(a).Seconds() }
	m.mu.Lock()
	defer m.mu.Unlock()
	stats := m.traffic.Stats()
	decoded, _ := m.decodeStats()
	return &rankstats.Report{
		KernelPath: kernels.Path(), Transport: m.traffic.Transport,
		Tiles: m.tiles.Load(), TilesRestored: r.meter.Restored.Load(), TilesRedone: m.redone.Load(),
		DecodedPixels: decoded, BytesSent: stats.Sent, BytesReceived: stats.Received,
		Seconds: rankstats.Seconds{
			Start: sec(meter.Start), Read: sec(meter.Read), Scatter: sec(meter.Scatter), Halo: sec(meter.Halo), Compute: sec(meter.Compute),
			Checkpoint: sec(meter.Checkpoint), Gather: sec(meter.Gather), Write: sec(meter.Write),
		},
	}
}

// HasWorked reports whether the rank has finished a tile or a block.
func (r *Rank) HasWorked() bool { return r.meter.Work.Latest() != meter.Worked{} }

// Activity returns a number that changes whenever the rank advances, and meter.Meter.Doing. Bytes
// would not do, since a rank that waits still reports its pace.
func (r *Rank) Activity() (steps int64, doing string) {
	spent := r.meter.Spent(meter.Read, meter.Scatter, meter.Halo, meter.Compute, meter.Gather, meter.Write)
	return int64(spent) + r.meter.Switches.Load() + r.meter.Restored.Load() + r.rowsAhead(), r.meter.Doing()
}
