package sink

import (
	"context"

	"golang.org/x/sync/errgroup"

	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/storage"
	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/group"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

// Sink is a member's part of OUTPUT. All members call the same methods in the same order:
//
//	[ Open, Follow, Write ] for each plan, then Finish
type Sink interface {
	// Open finds out what OUTPUT and the members already have. resumed is false if no member can have anything yet.
	// Only the head's result counts.
	Open(ctx context.Context, g *group.Group, resumed bool) (plan.Output, error)
	// Follow adopts the plan, and takes over what leaving members have. It may widen the last stage.
	Follow(ctx context.Context, p *plan.Plan) error
	// Write takes the tiles of the plan's last stage. It is not called if the plan is complete.
	Write(ctx context.Context, start Threads) error
	// Finish ends this member's writing. OUTPUT is complete when all members have finished.
	Finish(ctx context.Context) error
	// Close frees everything. It may be called at any time after Config.Life has ended.
	Close()
}

// Threads starts a rank's threads in g. They pass each tile to take.
type Threads func(ctx context.Context, g *errgroup.Group, take Consumer)

// Consumer receives a computed tile from a thread, and returns memory for the rows of its next tile. rows may be more
// than the tile has. The rows of a stack are numbered plane by plane, and those of sections one section after the other.
type Consumer func(thread int, tile kernels.Rows, rows [][]byte) (next [][]byte, err error)

// Config describes OUTPUT, and the process that writes it.
type Config struct {
	Output  raster.Output
	File    File
	Stage   int  // the number of the last stage
	Threads int  // of a rank
	Fsync   bool // Finish syncs the file
	// Reserve means that the launcher could not reserve the file's space, since a trial call decides its size.
	Reserve bool
	// FromCode means that the last stage runs user code, whose results are always worth a checkpoint.
	FromCode bool
	RunsCode bool // in any stage
	// InTurn means that tiles are dealt in turn, so no rank has a long run of them.
	InTurn bool
	// Occupied, unless nil, says that all other pixels of an image are Blank.
	Occupied kernels.Sparse
	Blank    []byte

	Room          func() int64 // returns the least free space on the disks that pieces need
	ScratchRoom   func() int64 // returns the free space for scratch files
	SpillBytes    int64        // memory for what waits for its place; the rest goes to a scratch file
	TransitBytes  int64        // memory for one message of pieces from each member
	ChunkRowBytes int64        // memory in which all threads together collect their chunk rows

	// Table is nil unless the planes of a stack have tables. The head calls it before it completes OUTPUT, and it must
	// take the tables in the order of their planes.
	Table func(_ context.Context, of func(plane int) cascade.Pages) error
	// TableAt returns the plane whose table has the objects of a plane. Only those planes have a table of their own.
	TableAt func(plane int) int
	// Notify gets what the head has for the user about a stack's description.
	Notify func(notices []string)
	// Weigh, unless nil, gets the encoded size of each plane, on the head.
	Weigh func(bytes []int64)

	Life   context.Context // of the file, which outlasts epochs
	Ledger *checkpoint.Ledger
	CutOff *group.CutOff
	Meter  *meter.Meter
	Probe  meter.Probe
}

// New returns the sink for an OUTPUT.
func New(c Config) Sink {
	m := newMember(c)
	switch {
	case c.Output.Format == raster.NoImage:
		return onlyTables{newLevels(m)}
	case c.Output.IsVideo():
		return newVideo(m)
	case c.Output.InChunks():
		return newLevels(m)
	case m.hasParts():
		return newSegments(m)
	case m.demands(false).Sequential:
		return newStream(m)
	}
	return newInPlace(m)
}

// Demands returns what Open would report in a job that has not begun, except for the writers. spread means several
// hosts. It needs only Output, File, Room, InTurn, Occupied and Blank.
func Demands(c Config, ranks int, spread bool) plan.Output {
	m := newMember(c)
	o := m.demands(m.worksApart(ranks, spread))
	if c.Output.InChunks() && c.Occupied != nil {
		all := m.planes()
		todo := all.Missing(nil)
		for plane := range all.Count() {
			addDone(&o, all, todo, plane)
		}
	}
	return o
}

// member is the state of one rank process that all kinds of sink share.
type member struct {
	Config
	encoder  raster.Encoder // of OUTPUT's segments, or nil
	file     storage.Writer // the draft; nil while it is closed
	sharable bool           // file keeps the bytes of other hosts
	group    *group.Group   // of the present epoch
	plan     plan.Plan
	spoiled  error  // see spoil
	early    *early // of the placer, or nil

	// An OUTPUT that is not written in place is finished only once.
	finished bool // this member has finished it, as the head
	complete bool // the head had finished it before the present plan
}

func newMember(c Config) *member { return &member{Config: c, encoder: c.Output.Encoder()} }

// uploads reports whether members send their pieces to a store while they compute.
func (m *member) uploads() bool { return storage.IsAddress(m.File.Path) && !m.File.Private }

// hasParts reports whether the segments of OUTPUT can be written apart.
func (m *member) hasParts() bool {
	return m.encoder != nil && !m.File.Stream && raster.Named(m.Output.Format).Writes.Parts
}

// worksApart reports whether ranks should keep their segments until these have places. Then no rank waits for
// the rows above its own, or for a head that joins them all.
func (m *member) worksApart(ranks int, spread bool) bool {
	if spread {
		return !m.InTurn
	}
	// Pieces lie in the draft, the ledger and scratch files, and may not compress. A stream needs only the draft.
	need := 3 * int64(m.Output.Height) * int64(m.Output.Width) * int64(m.Output.PixelBytes())
	return ranks > plan.FewRanks && m.hasParts() && m.Room() > need
}

func (m *member) demands(apart bool) plan.Output {
	switch {
	case m.Output.InChunks():
		return plan.Output{ChunkHeight: m.Output.Chunks().Chunk.Height}
	case m.encoder != nil:
		inPieces := m.hasParts() && (apart || m.uploads())
		return plan.Output{Segment: m.encoder.SegmentRows(), Sequential: !inPieces}
	}
	return plan.Output{Sequential: m.File.Stream}
}

// step tells the probe of a step in the last stage.
func (m *member) step(name string) { m.Probe.Step(name, m.Stage) }
