package ranks

import (
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"halorun/comm"
	"halorun/internal/raster"
	"halorun/internal/storage/web"
	"halorun/kernels"
)

// activity is a category of a rank's time.
type activity int

const (
	start activity = iota
	read
	scatter
	halo
	compute
	checkpoint
	gather
	write
	activities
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
	// Stores is set by the process, whose client serves all its pictures and epochs.
	Stores web.Counts `json:"stores,omitzero"`
}

// Seconds holds the time that a rank spent in each step, busy or blocked, summed over its lanes.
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
	// RestoredOf counts the restored tiles by the lost member of this attempt that had stored them.
	RestoredOf map[int]int64 `json:"restored_of,omitempty"`
	// Taken counts the tiles that this rank, as the sink, has received. The keys are from TakenKey.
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
	Rows       int64  `json:"rows"`       // finished rows of OUTPUT that this rank knows of
	Kept       int64  `json:"kept"`       // size of the ledger in bytes
	Checkpoint string `json:"checkpoint"` // why there are no more checkpoints, or ""
	// Objects is the number of rows in Job.Table.
	Objects int64 `json:"objects,omitempty"`
	// Tried has the results of the trial calls of python and exec.
	Tried []Kind `json:"tried,omitempty"`
	// Damage is the worst damage in the parts of INPUT that this rank has read.
	Damage raster.Damage `json:"damage,omitempty"`
	// Findings are those of the rows that this rank has computed.
	Findings kernels.Findings `json:"findings,omitempty"`
}

// Result returns the results so far. It may be called at any time.
func (r *Rank) Result() *Result {
	res := &Result{Report: *r.Report(), Usage: OwnUsage(), Findings: r.meter.watcher.Findings()}
	r.mu.Lock()
	checkpoints := r.checkpoints
	res.Tried = r.tried
	r.mu.Unlock()
	if checkpoints != nil {
		if w := checkpoints.writer.Load(); w != nil {
			res.Kept = w.Bytes() + checkpoints.items.Load()
		}
		if why := checkpoints.failed.Load(); why != nil {
			res.Checkpoint = *why
		}
	}
	res.Rows, res.Objects = r.meter.rows.Load(), r.meter.objects.Load()
	ahead := r.rowsAhead()
	r.meter.mu.Lock()
	defer r.meter.mu.Unlock()
	m := r.meter
	_, res.Damage = m.reading()
	res.Planned, res.TileRows, res.Computed = m.planned, m.tileRows, m.computed.Load()
	res.All, res.Epoch, res.Left, res.Since = m.all, m.epoch, m.left, res.Computed-m.before+ahead
	res.RestoredOf, res.Taken = maps.Clone(r.meter.restoredOf), maps.Clone(r.meter.taken)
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

// meter adds up times and counts. It is safe for concurrent use.
type meter struct {
	spent                   [activities]atomic.Int64
	tiles, restored, redone atomic.Int64
	rows                    atomic.Int64 // of OUTPUT
	objects                 atomic.Int64 // in the table
	computed                atomic.Int64 // rows of all stages
	passed                  atomic.Int64 // rows of all stages, including those that only copy

	watcher kernels.Watcher

	mu      sync.Mutex
	traffic Traffic

	input   *raster.Reader // nil unless this rank has INPUT open
	decoded int64          // pixels, of earlier readers
	damage  raster.Damage  // that they found

	restoredOf map[int]int64
	taken      map[string]int64

	planned  int64
	tileRows int

	epoch uint32
	// Rows of all stages: in total, to be computed in this epoch, and computed by this rank before
	// it.
	all, left, before int64
	whole             int // all rows that passed can count
}

// plan stores the numbers of an epoch's plan, and those of the first plan permanently.
func (m *meter) plan(picture *Picture, first int, p Plan, epoch uint32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.epoch, m.left, m.before = epoch, 0, m.computed.Load()
	if !p.needs(0) && m.tileRows > 0 {
		return // a plan without work does not show which stages were computed
	}
	m.all, m.whole = 0, rowsOf(picture.stages[first:])
	tileRows := 1
	for i, s := range p.Stages {
		stage := picture.stages[i]
		if i >= first && picture.counts(i) {
			m.all += int64(stage.Out.Height)
			m.left += int64(union(s.Runs...).len())
			tileRows = s.TileRows
		}
	}
	if m.tileRows == 0 {
		m.planned, m.tileRows = m.left, max(1, tileRows)
	}
}

// counts reports whether the rows of a stage count as work. Those of a stage that only copies do if they become
// blocks, or if the job has no other work. Beside user code, nothing counts.
func (p *Picture) counts(stage int) bool {
	if p.runsCode() {
		return p.stages[stage].Grid() != nil
	}
	return p.stages[stage].Computes() || stage == len(p.stages)-1 && (stage == 0 || p.Output.InBlocks())
}

// takeBack corrects the progress for rows that were computed in vain.
func (m *meter) takeBack(rows int, counted bool) {
	m.rows.Add(-int64(rows))
	if !counted {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.before += int64(rows)
}

// TakenKey returns the key of Result.Taken for a rank in an epoch.
func TakenKey(epoch uint32, rank int) string { return fmt.Sprintf("%d/%d", epoch, rank) }

// countTaken counts a tile received from a rank.
func (m *meter) countTaken(epoch uint32, rank int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.taken == nil {
		m.taken = make(map[string]int64)
	}
	m.taken[TakenKey(epoch, rank)]++
}

// countRestored counts a restored tile of a member. A negative member means an earlier attempt.
func (m *meter) countRestored(member int) {
	m.restored.Add(1)
	if member < 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.restoredOf == nil {
		m.restoredOf = make(map[int]int64)
	}
	m.restoredOf[member]++
}

// reading returns the decoded pixels and the worst damage so far. m.mu must be held.
func (m *meter) reading() (int64, raster.Damage) {
	if m.input == nil {
		return m.decoded, m.damage
	}
	return m.decoded + m.input.Decoded(), max(m.damage, m.input.Damage())
}

// read continues with another reader of INPUT, which may be nil.
func (m *meter) read(in *raster.Reader) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.decoded, m.damage = m.reading()
	m.input = in
}

// enter continues with the traffic of another world.
func (m *meter) enter(w *comm.World) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.traffic.Enter(w)
}

func (m *meter) add(a activity, d time.Duration) { m.spent[a].Add(int64(d)) }

// time measures an activity until stop is called.
func (m *meter) time(a activity) (stop func()) {
	began := time.Now()
	return func() { m.add(a, time.Since(began)) }
}

// Part returns which part of the job this rank has done: from 0 to 1, or less than 1 if there are
// other ranks. It may be called at any time.
func (r *Rank) Part() float64 {
	ahead := r.rowsAhead()
	r.meter.mu.Lock()
	defer r.meter.mu.Unlock()
	return float64(r.meter.passed.Load()+ahead) / float64(max(1, r.meter.whole))
}

// Report returns the report so far. It may be called at any time.
func (r *Rank) Report() *Report {
	m := r.meter
	sec := func(a activity) float64 { return time.Duration(m.spent[a].Load()).Seconds() }
	m.mu.Lock()
	defer m.mu.Unlock()
	stats := m.traffic.Stats()
	decoded, _ := m.reading()
	return &Report{
		KernelPath: kernels.Path(), Transport: m.traffic.Transport,
		Tiles: m.tiles.Load(), TilesRestored: m.restored.Load(), TilesRedone: m.redone.Load(),
		DecodedPixels: decoded, BytesSent: stats.Sent, BytesReceived: stats.Received,
		Seconds: Seconds{
			Start: sec(start), Read: sec(read), Scatter: sec(scatter), Halo: sec(halo), Compute: sec(compute),
			Checkpoint: sec(checkpoint), Gather: sec(gather), Write: sec(write),
		},
	}
}
