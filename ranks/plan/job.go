package plan

import (
	"slices"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/regions"
	"halorun/internal/rowset"
	"halorun/kernels"
)

// FewRanks is how many ranks on its own host the head can serve beside a full share of the rows.
const FewRanks = 4

// Job is what the head knows when it plans.
type Job struct {
	Stages   []kernels.Stage
	First    int // the first stage to compute
	ForTable int // how many stages the table needs; 0 if none is left to write
	Input    Input
	Output   Output
	Plane    int // the plane of a stack that is planned, or AllPlanes
	// Regions says what the rows of each stage stand for if Plane is AllPlanes. Costly says that they run user code.
	Regions []*regions.Order
	Costly  bool

	Ranks, Threads int
	Leaving        int       // members after the ranks that hand over their rows
	Spread         bool      // the members are on several hosts
	Weights        []float64 // by member: the size of its share; nil if all are equal
	Link           float64   // see Measured

	TileRows int   // 0: automatic
	Shrink   int   // number of times to halve the tile height
	MostRows []int // by stage: the largest tile height that fits into memory
	Turn     int   // replaces turnBytes

	// These are nil in a job's first plan.
	Held   [][][]kernels.Rows // by stage before the last, and by member: rows that it has, in any order
	Former [][][]kernels.Rows // by stage and thread: the runs of the previous plan
	Called []rowset.Set       // by stage: the strips for which their rank has results of user code
}

// Input is what the planner knows about INPUT.
type Input struct {
	Readers    []bool         // by member: it can open INPUT. There are as many members.
	Fetched    bool           // the other members can read it through the head
	Again      bool           // any rank may read it after the first stage
	Sequential bool           // it is decoded from top to bottom
	Chunks     chunkrows.Grid // its compressed strips or tiles

	// These are set if the head may not keep up with the ranks for which it decodes.
	Turns      []float64 // replaces Job.Weights for the rows that it decodes
	AheadBytes int       // the head's memory for decoded rows
}

// Output is what a sink tells the planner. The zero value takes any tiles in any order, and has none yet.
type Output struct {
	Segment     int  // rows that are encoded together, or 0
	ChunkHeight int  // of an OUTPUT in chunks, or 0
	Sequential  bool // it is written from top to bottom

	Writers []bool           // by member: it writes its rows in place
	Done    rowset.Set       // the rows that OUTPUT no longer needs
	Empty   int              // how many rows of Done are empty space, which nobody has computed
	Held    [][]kernels.Rows // by member: rows that it has but OUTPUT lacks, in any order
}

// Continuing returns the job for members that should keep to some rows of the first stage.
func (j Job) Continuing(rows []kernels.Rows, threads, stages int) Job {
	j.Former = make([][][]kernels.Rows, stages)
	for _, run := range rows {
		j.Former[0] = append(j.Former[0], slices.Repeat([][]kernels.Rows{{run}}, threads)...)
	}
	return j
}

// rows returns the tile height of a stage. auto is the default.
func (j Job) rows(stage, auto int) int {
	rows := j.TileRows
	if rows == 0 {
		rows = min(auto, j.MostRows[stage])
	}
	rows = max(1, rows>>min(j.Shrink, 30))
	if segment := j.Output.Segment; segment > 0 {
		rows = max(1, rows/segment) * segment
	}
	return rows
}

// decodesAlone reports whether the head decodes all input of a stage.
func (j Job) decodesAlone(stage int) bool { return stage == j.First && j.Input.Sequential }

// inTurn reports whether the tiles of a stage are dealt to the threads in turn. Otherwise some threads would wait until
// half of the image is decoded or written.
func (j Job) inTurn(stage int) bool {
	last := len(j.Stages) - 1
	switch {
	case j.Ranks*j.Threads == 1:
		return false // a single thread works from top to bottom in any case
	case j.Stages[stage].Grid() != nil:
		return false // package recipe keeps rows around it
	case j.decodesAlone(stage):
		return true
	case stage == last-1 && !j.Stages[last].Computes() && j.Output.Segment > 0:
		return j.Output.Sequential // the last stage only encodes the rows of this one
	}
	return stage == last && j.Output.Sequential
}

// claims returns by member the rows of a stage that it has.
func (j Job) claims(stage int) [][]kernels.Rows {
	switch {
	case stage == len(j.Stages)-1:
		return j.Output.Held
	case j.Held == nil:
		return nil
	}
	return j.Held[stage]
}
