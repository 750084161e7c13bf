package ranks

import (
	"maps"
	"slices"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/rowset"
	"halorun/internal/storage/web"
	"halorun/kernels"
	"halorun/ranks/meter"
)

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

// Result is the result of a rank's part, for the launcher's summary.
type Result struct {
	Report
	Usage
	Worked meter.Worked `json:"worked"`
	// RestoredOf counts the restored tiles by the lost member of this attempt that had stored them.
	RestoredOf map[int]int64 `json:"restored_of,omitempty"`
	// Taken counts the tiles that this rank, as the sink, has received. The keys are from meter.TakenKey.
	Taken map[string]int64 `json:"taken,omitempty"`
	// Planned is the number of rows of all stages that were still to be computed in this rank's
	// first plan, by all ranks. Computed is the number that this rank has computed. TileRows is the
	// tile height of that plan.
	Planned  int64 `json:"planned"`
	Computed int64 `json:"computed"`
	TileRows int   `json:"tile_rows"`
	// All is the number of rows of all stages. Left is the number of them that all ranks had to
	// compute at the start of the latest Epoch. Since is the number that this rank has computed in
	// that epoch.
	All        int64  `json:"all"`
	Epoch      uint32 `json:"epoch"`
	Left       int64  `json:"left"`
	Since      int64  `json:"since"`
	Rows       int64  `json:"rows"`              // finished rows of OUTPUT that this rank knows of
	Kept       int64  `json:"kept"`              // size of the ledger in bytes
	Unkept     int64  `json:"unkept"`            // computed rows of all stages that are not in the ledger
	Checkpoint string `json:"checkpoint"`        // why checkpoints have failed, or ""
	Orphans    bool   `json:"orphans,omitempty"` // the host has checkpoints of this job that no record leads to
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
	// Images counts Finished.
	Images int64 `json:"pictures,omitempty"`
	// Notices concern the description of a stack, which the head has written.
	Notices []string `json:"notices,omitempty"`
	// Findings has what the operations have noticed in the rows that this rank has computed.
	Findings kernels.Findings `json:"findings,omitempty"`
	// Seams describes the labels that this rank has helped to join across the borders of blocks.
	Seams kernels.Seams `json:"seams,omitempty"`
}

// Result returns the results so far. It may be called at any time.
func (r *Rank) Result() *Result {
	res := &Result{Report: *r.Report(), Usage: OwnUsage(), Findings: r.tally.watcher.Findings(), Seams: r.tally.watcher.Seams()}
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
	res.Planned, res.TileRows, res.Computed = m.planned, m.tileRows, m.computed.Load()
	res.All, res.Epoch, res.Left, res.Since = m.all, m.epoch, m.left, res.Computed-m.before+ahead
	res.Resumed, res.Finished, res.PlaneSeconds, res.Notices = m.resumed, slices.Clone(m.finished), maps.Clone(m.seconds), m.notices
	res.Images, res.PlaneBytes = int64(m.finished.Len()), m.bytes
	res.RestoredOf, res.Taken = r.meter.Tiles()
	return res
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
	s, l := &r.Seconds, &lost.Seconds
	for _, p := range []struct{ to, from *float64 }{
		{&s.Start, &l.Start}, {&s.Read, &l.Read}, {&s.Scatter, &l.Scatter}, {&s.Halo, &l.Halo}, {&s.Compute, &l.Compute},
		{&s.Checkpoint, &l.Checkpoint}, {&s.Gather, &l.Gather}, {&s.Write, &l.Write},
	} {
		*p.to += *p.from
	}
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
func (r *Rank) Report() *Report {
	m := &r.tally
	sec := func(a meter.Activity) float64 { return r.meter.Spent(a).Seconds() }
	m.mu.Lock()
	defer m.mu.Unlock()
	stats := m.traffic.Stats()
	decoded, _ := m.decodeStats()
	return &Report{
		KernelPath: kernels.Path(), Transport: m.traffic.Transport,
		Tiles: m.tiles.Load(), TilesRestored: r.meter.Restored.Load(), TilesRedone: m.redone.Load(),
		DecodedPixels: decoded, BytesSent: stats.Sent, BytesReceived: stats.Received,
		Seconds: Seconds{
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
