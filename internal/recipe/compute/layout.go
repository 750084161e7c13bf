package compute

import (
	"context"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/regions"
	"halorun/internal/rowset"
	"halorun/internal/worker/grid"
	"halorun/kernels"
)

// Layout divides the work of a job into tasks. It is safe for concurrent use.
type Layout interface {
	// Next returns what the next plan computes. All processes get the same result for the same State.
	Next(State) Part
	// Tasks returns the tasks that some runs of a stage's rows stand for.
	Tasks(stage int, runs []kernels.Rows) []Task
	// Reads returns the rows of their stage's input that one thread reads for some tasks, in its order. Rows may repeat.
	Reads(tasks []Task) []kernels.Rows
	// Memory describes what a process with so many threads needs.
	Memory(threads int) Memory
	// Run computes a task, and passes its tiles to put.
	Run(ctx context.Context, t *Thread, task Task, put Consumer) error
}

// NewLayout returns the Layout of a job.
func NewLayout(p *recipe.Image) Layout {
	if p.Output.Section > 0 {
		return newSections(p)
	}
	return inWholeRows(p)
}

// rowLayout is a Layout whose tasks have all columns.
type rowLayout interface {
	Layout
	// parts yields all that one thread computes for the whole job.
	parts(yield func(Part) bool)
}

func inWholeRows(p *recipe.Image) rowLayout {
	switch {
	case p.Stack == nil:
		return plane{image: p}
	case p.Stack.Volumes == nil:
		return newStack(p, p.Stack.Sparse)
	}
	return volumes{stack: newStack(p, p.Stack.SparseOfVolumes)}
}

// Task is planes × rows × columns of a stage's result.
type Task struct {
	Stage                 int
	Planes, Rows, Columns kernels.Rows // the planes of a volume count along z
	Number                int          // of its first row in the plan

	volume *recipe.Volume
	input  *TallInput // nil unless Layout.Reads gives its numbers
}

// Len returns how many rows of the plan the task stands for.
func (t Task) Len() int { return t.Planes.Len() * t.Rows.Len() }

// Memory is what the memory of a process depends on. All sizes are in bytes.
type Memory struct {
	Forms []*recipe.Image // a thread computes one of these at a time
	Lists int64           // for the lists of planes and chunk rows
	Held  int64           // decoded input that waits for one thread, since planes take turns; 0 for a chunk row
	// Cache is the most that the cache of a TallInput should get if the user sets no limit. More would take longer to
	// get from the system than a scratch file takes.
	Cache int64
}

// Memory.Lists has about so many bytes for each plane and each chunk row.
const eachPlane, eachChunkRow = 384, 256

// State is what all processes know before a plan.
type State struct {
	Done      rowset.Set // the rows that OUTPUT has, counted through its planes and their sections
	ChunkRows int        // the height of OUTPUT's chunks; 0 if it has none
	Begun     []int      // Part.Plane of all parts for which some process has had a plan
	Same      *Part      // unless nil, the plan must be for this part again

	Ranks, Threads int   // the threads are those of each rank
	Large          int64 // pixels beyond which ranks may share a plane of a stack that needs a decision
}

// Part is what one plan computes. That is the whole job, unless a stack has decisions that ranks resolve together. A
// part is then one plane or one volume.
type Part struct {
	Layout
	Staged // nil if the plan has one stage, without blocks

	Image  *recipe.Image    // has the stages as the plan sees them
	Orders []*regions.Order // what the rows of each stage stand for; nil if they are those of one plane
	Input  *TallInput       // with Orders, it is nil if each thread decodes what it needs

	Plane  int // its first one in OUTPUT, or regions.AllPlanes. The ledger knows the part by it.
	Source int // its first plane in INPUT
	Page   int // the number by which users know Source; 0 if the part has all that is left of the job

	Done      rowset.Set // the rows of the last stage that need no work
	ChunkRows int        // about how many of its rows an interrupted thread computes again; 0 if OUTPUT takes any tile
	Finished  rowset.Set // the planes of a stack that OUTPUT has

	// Counts reports whether the rows of a stage count as progress, and Others has such rows of the other parts.
	Counts func(stage int) bool
	Others struct{ All, Left int }

	decisionBytes int64 // unless 0, the memory of each decision for a Thread without a Budget
}

// Staged is what a Part needs around its decisions and its calls of user code.
type Staged interface {
	// stageOps returns the operations by the stage in which they end.
	stageOps() [][]string
	// BeforeCalls returns the input of a stage's blocks.
	BeforeCalls(ctx context.Context, t Thread, stage int) grid.Source
	// Sampling returns the part whose only stage reads INPUT, and numbers its rows like the labels of the table.
	Sampling() Part
	// TableImage returns the image whose metadata the table gets from the process that writes it.
	TableImage(in *raster.Reader) (*recipe.Image, error)

	// calling returns the image that describes the calls of a stage, and the number of the stage in that image.
	calling(stage int) (*recipe.Image, int)
	afterCalls() plane
}

// IsLast reports whether the part has all that is left of the job. Otherwise it is a plane or a volume of a stack.
func (p Part) IsLast() bool { return p.Page == 0 }

// AfterCalls returns the part whose tasks take their rows from Thread.Blocks.
func (p Part) AfterCalls() Part { return p.afterCalls().part() }

// Ops returns the operations by the stage in which they end.
func (p Part) Ops() [][]string {
	if p.Staged == nil {
		return [][]string{p.Image.Ops}
	}
	return p.stageOps()
}

// todo returns the rows of the last stage that need work.
func (p Part) todo() rowset.Set { return allRows(lastStage(p.Image)).Without(p.Done) }

// tallPart returns a part whose rows stand for regions, in one Order for each stage.
func tallPart(l Layout, image *recipe.Image, orders ...*regions.Order) Part {
	counts := func(stage int) bool { return stage <= image.LastStage() }
	return Part{Layout: l, Image: image, Orders: orders, Plane: regions.AllPlanes, Counts: counts}
}

func lastStage(p *recipe.Image) kernels.Stage { return p.Stages[len(p.Stages)-1] }
func allRows(s kernels.Stage) rowset.Set      { return rowset.Set{{Hi: s.Out.Height}} }
