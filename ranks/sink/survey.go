package sink

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"halorun/internal/raster/cascade"
	"halorun/internal/rowset"
	"halorun/ranks/group"
)

// Before a new plan for an OUTPUT in chunks, the head learns which items exist: encoded chunk rows,
// fragments of reduced levels, and tables. A claim lists the items that a member has. An orphan is
// an item in the ledger whose writer is gone, and which another member can adopt.
//
//	claims, and orphans in the ledger ──► the orphans that are wanted ──► adopted ones ──► what is left to do

// itemClaim tells the head which items a member has.
type itemClaim struct {
	Chunks    rowset.Set    // the numbers of chunk rows
	Tables    rowset.Set    // planes
	Fragments []cascade.Key // and the segments of a video
	Orphans   []cascade.Key `json:",omitempty"` // items that it could adopt
}

func (s *levels) claim(keys []cascade.Key) (c itemClaim) {
	for _, k := range keys {
		switch {
		case k.IsFragment(), k.IsSegment():
			c.Fragments = append(c.Fragments, k)
		case k.IsChunks():
			c.Chunks = append(c.Chunks, rowset.One(s.cascade.Number(k.ChunkRow)))
		default:
			c.Tables = append(c.Tables, rowset.One(k.Plane))
		}
	}
	c.Chunks, c.Tables = rowset.Union(c.Chunks), rowset.Union(c.Tables)
	return c
}

// inventory has the items of all members, on the head.
type inventory struct {
	of        *cascade.Planes
	chunks    []bool // by number
	tables    rowset.Set
	fragments map[cascade.Key]bool
}

func newInventory(of *cascade.Planes) *inventory {
	return &inventory{of: of, chunks: make([]bool, of.Len()), fragments: make(map[cascade.Key]bool)}
}

func (v *inventory) add(claims []itemClaim) {
	for _, c := range claims {
		for _, k := range c.Fragments {
			v.fragments[k] = true
		}
		for _, run := range c.Chunks {
			for n := run.Lo; n < run.Hi; n++ {
				v.chunks[n] = true
			}
		}
		for _, run := range c.Tables {
			v.tables = v.tables.With(run)
		}
	}
}

func (v *inventory) has(k cascade.Key) bool {
	switch {
	case k.IsFragment(), k.IsSegment():
		return v.fragments[k]
	case k.IsChunks():
		return v.chunks[v.of.Number(k.ChunkRow)] || v.fragments[v.of.SegmentOf(k.Plane)]
	}
	return v.tables.Has(rowset.One(k.Plane))
}

// wanted adds the claims, and returns by member those of its orphans that no member has.
func (v *inventory) wanted(claims []itemClaim) (keys [][]cascade.Key) {
	v.add(claims)
	for _, c := range claims {
		keys = append(keys, slices.DeleteFunc(c.Orphans, v.has))
	}
	return keys
}

// remainder is the result of a survey.
type remainder struct {
	Todo     []byte
	Tables   rowset.Set // the planes that have theirs
	Complete bool
}

// remainder adds the claims, and returns what is left to do.
func (v *inventory) remainder(claims []itemClaim, complete bool) remainder {
	v.add(claims)
	return remainder{v.of.Missing(v.has).Bytes(), v.tables, complete}
}

// survey sets todo and complete by the items that any member has, or finds in the ledger. It returns the planes whose
// tables are among them.
func (s *levels) survey(ctx context.Context, resumed bool) (tables rowset.Set, err error) {
	if s.spoiled != nil {
		return nil, s.spoiled
	}
	if !resumed {
		s.todo = s.cascade.Missing(nil)
		return nil, nil
	}
	all, own := newInventory(s.cascade.Planes), s.claim(s.cascade.Keys())
	if s.Ledger.Found() {
		if own, err = s.adopt(ctx, all, own); err != nil {
			return nil, fmt.Errorf("collect the contents of the ledger from all ranks: %w", err)
		}
	}
	left, err := group.Agree(ctx, s.group, own, func(claims []itemClaim) (remainder, error) {
		return all.remainder(claims, s.finished), nil
	})
	if err != nil {
		return nil, fmt.Errorf("collect the results of all ranks: %w", err)
	}
	s.todo, s.complete = s.cascade.TodoOf(left.Todo), left.Complete
	return left.Tables, nil
}

// adopt adds this member's claim to the head's inventory, and returns one for the orphans that it has adopted.
func (s *levels) adopt(ctx context.Context, all *inventory, own itemClaim) (itemClaim, error) {
	folder, _ := s.to.(*toFolder)
	if folder != nil {
		if err := folder.open(ctx, true); err != nil {
			return own, err
		}
	}
	inDraft := folder.orphans()
	own.Orphans = slices.AppendSeq(s.Ledger.Orphans(), maps.Keys(inDraft))
	wanted, err := group.Consult(ctx, s.group, own, func(claims []itemClaim) ([][]cascade.Key, error) {
		if s.finished {
			return make([][]cascade.Key, len(claims)), nil
		}
		return all.wanted(claims), nil
	})
	if err != nil {
		return own, err
	}
	writers, err := s.Ledger.Adopt(ctx, wanted)
	for _, k := range wanted {
		if record, ok := inDraft[k]; ok && err == nil && folder.adopt(record) {
			writers[k] = -1
		}
	}
	for k, writer := range writers {
		if k.Level == 0 && k.IsChunks() {
			s.adopted[k.ChunkRow] = writer
		}
	}
	return s.claim(slices.Collect(maps.Keys(writers))), err
}
