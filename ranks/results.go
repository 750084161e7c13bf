package ranks

import (
	"sync"

	"halorun/internal/scratch"
	"halorun/kernels"
)

// results are the parts of the stages' results that a rank has. Its lanes add to them.
type results struct {
	mu        sync.Mutex
	decisions []*stageDecision          // by stage
	kept      map[kernels.Rows]keptTile // tiles of the last stage not yet sent to the sink
	aside     *scratch.File             // has those of them that other members handed over
	shelf     *scratch.Shelf            // nil before the first plan
	shelved   rowSet                    // rows of OUTPUT whose segments are on the shelf
	written   rowSet                    // rows of OUTPUT written, or received as the sink
	partly    rowSet                    // rows of OUTPUT written except for the head's bytes
	shared    rowSet                    // on the head: rows whose remaining bytes it has written
	computed  map[int]rowSet            // by stage
	runs      [][][]kernels.Rows        // by stage and lane, in the latest plan
	complete  bool                      // this rank has finished a sequential OUTPUT
}

// keptTile returns the rows of a tile.
type keptTile func() ([][]byte, error)

// stageDecision is a stage's decision and the rows that it contains.
type stageDecision struct {
	kernels.Decision
	have rowSet
	plan int // for which it was made; see Rank.plans
}

func newStageDecision(st kernels.Stage, rows rowSet, room kernels.Room) (*stageDecision, error) {
	d, err := st.Global().Decide(st.Out, rows, room)
	return &stageDecision{Decision: d}, err
}

// bytes returns the memory of the decision, or 0 for nil.
func (s *stageDecision) bytes() int64 {
	if s == nil {
		return 0
	}
	return s.Bytes()
}

// close removes the decision's scratch file. s may be nil.
func (s *stageDecision) close() {
	if s != nil {
		s.Close()
	}
}

func newResults() results {
	return results{kept: make(map[kernels.Rows]keptTile), computed: make(map[int]rowSet)}
}

func (s *results) add(set *rowSet, r kernels.Rows) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*set = set.with(r)
}

// keep keeps tiles for the next epoch.
func (s *results) keep(tiles []computedTile) {
	for _, k := range tiles {
		if k.rows != nil {
			s.kept[k.tile] = func() ([][]byte, error) { return k.rows[:k.tile.Len()], nil }
		}
	}
}

// recordComputed records that this rank has computed a tile.
func (s *results) recordComputed(stage int, tile kernels.Rows) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.computed[stage] = s.computed[stage].with(tile)
}
