package checkpoint

import (
	"sync"

	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/checkpoint/ledger"
)

// The result of a call of user code is recorded as a tile of one row, which has the number of its batch. Its stage is
// that of the code, plus batchStages.
const batchStages = 1 << 40

// batches is where this member has recorded results of calls.
type batches struct {
	mu        sync.Mutex
	places    map[batchKey]ledger.Place
	obsolete  []ledger.Place
	forgotten map[int]rowset.Set // by stage
}

type batchKey struct{ stage, batch int }

// Batches has the records of the calls of one stage. It is a grid.Ledger.
type Batches struct {
	of    *Ledger
	stage int
}

// Batches returns the records of a stage's calls. l may be nil.
func (l *Ledger) Batches(stage int) Batches { return Batches{l, batchStages + stage} }

// Record stores a result. In mode Auto, one that is not costly is left to the checkpoint of its rows.
func (b Batches) Record(batch int, result []byte, costly bool) {
	l := b.of
	if !l.Active() || l.onlyCheap() && !costly || len(result) > ledger.MostBytes {
		return
	}
	place := l.store(b.stage, rowset.One(batch), [][]byte{result})
	l.Commit(l.latestOutput())
	l.batches.mu.Lock()
	defer l.batches.mu.Unlock()
	l.batches.places[batchKey{b.stage, batch}] = place
}

// Forget frees the disk's space of results whose rows have been recorded. The next sync does that, since those
// records may not be durable yet.
func (b Batches) Forget(numbers kernels.Rows) {
	if b.of == nil {
		return
	}
	all := &b.of.batches
	all.mu.Lock()
	defer all.mu.Unlock()
	for batch := numbers.Lo; batch < numbers.Hi; batch++ {
		if place, ok := all.places[batchKey{b.stage, batch}]; ok {
			all.obsolete = append(all.obsolete, place)
			all.forgotten[b.stage] = all.forgotten[b.stage].With(rowset.One(batch))
			delete(all.places, batchKey{b.stage, batch})
		}
	}
}

// takeObsolete returns the places of the results that have been forgotten since its last call.
func (b *batches) takeObsolete() (places []ledger.Place) {
	b.mu.Lock()
	defer b.mu.Unlock()
	places, b.obsolete = b.obsolete, nil
	return places
}

// Offer returns those of the wanted batches that Restore can supply until the next Load.
func (b Batches) Offer(wanted rowset.Set) rowset.Set {
	if !b.of.Found() || len(wanted) == 0 {
		return nil
	}
	b.of.batches.mu.Lock()
	wanted = wanted.Without(b.of.batches.forgotten[b.stage])
	b.of.batches.mu.Unlock()
	all := rowset.Set{{Hi: batchStages}}
	return rowset.Union(b.of.Offer(Wanted{Stage: b.stage, Height: batchStages, Have: all.Without(wanted)}))
}

// Restore returns an offered result.
func (b Batches) Restore(batch int) ([]byte, error) {
	rows, err := b.of.Restore(b.stage, rowset.One(batch))
	if err != nil {
		return nil, err
	}
	return rows[0], nil
}
