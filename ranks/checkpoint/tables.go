package checkpoint

import (
	"math"

	"halorun/internal/raster/cascade"
	"halorun/internal/rowset"
	"halorun/ranks/checkpoint/ledger"
)

// An hour of video has 108,000 tables, too many for a file each. So a small one stays in memory, and
// is recorded as a tile of one row, which has the number of its plane.
const (
	tableStage      = appendedStage - 1
	smallTableBytes = 1 << 10
)

var allTables = Wanted{Stage: tableStage, Height: math.MaxInt}

// smallTable implements cascade.Saved.
type smallTable []byte

func (t smallTable) Pages() cascade.Pages {
	return func(yield func([]byte, error) bool) { yield(t, nil) }
}

func (smallTable) Remove() {}

// recordTable returns nil unless the item is a small table.
func (l *Ledger) recordTable(k cascade.Key, pages cascade.Pages) (table smallTable) {
	if k != cascade.TableOf(k.Plane) || l.draft.used.Load() {
		return nil
	}
	for page, err := range pages {
		if err != nil || len(table)+len(page) > smallTableBytes {
			return nil
		}
		table = append(table, page...)
	}
	rows := [][]byte{table}
	l.record(func(w *ledger.Writer) error { return w.Add(entry(tableStage, rowset.One(k.Plane), rows), rows) })
	l.items.bytes.Add(int64(len(table)))
	return table
}
