package checkpoint

import (
	"errors"
	"fmt"
	"iter"
	"slices"

	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/checkpoint/ledger"
	"halorun/ranks/meter"
)

// ErrNotRestored means that this rank can no longer read rows that it has promised to other ranks.
// Its replacement will not promise them.
var ErrNotRestored = errors.New("data in the ledger is damaged")

// Wanted describes the records of a stage that a new plan can use.
type Wanted struct {
	Stage, Height int
	RowBytes      int        // 0 if tiles have rows of any length
	Have          rowset.Set // tiles that lie within these rows are of no use
}

// storedTile is a record in a segment.
type storedTile struct {
	kernels.Rows
	in    segment
	entry int
}

// read returns the rows of the tile, or nil if they are damaged.
func (t storedTile) read() [][]byte {
	e := t.in.Entries()[t.entry]
	rows := rowbuf.New(e.Hi-e.Lo, e.RowBytes)
	if t.in.Read(t.entry, rows) != nil {
		return nil
	}
	return rows
}

func (t storedTile) isIntact() bool {
	intact, known := t.in.checked[t.entry]
	if !known {
		intact = t.read() != nil
		t.in.checked[t.entry] = intact
	}
	return intact
}

// records yields the wanted records in this member's share of the ledger.
func (l *Ledger) records(w Wanted) iter.Seq2[storedTile, ledger.Entry] {
	return func(yield func(storedTile, ledger.Entry) bool) {
		for _, s := range l.loaded.mine {
			for i, e := range s.Entries() {
				rows := kernels.Rows{Lo: e.Lo, Hi: e.Hi}
				fits := e.Stage == w.Stage && e.Hi <= w.Height && (w.RowBytes == 0 || e.RowBytes == w.RowBytes)
				if fits && !w.Have.Has(rows) && !yield(storedTile{rows, s, i}, e) {
					return
				}
			}
		}
	}
}

// Offer returns the wanted tiles that Restore can supply until the next Load. Found must be true.
func (l *Ledger) Offer(w Wanted) (tiles []kernels.Rows) {
	defer l.member.Meter.Time(meter.Checkpoint)()
	var offered []storedTile
	for t, e := range l.records(w) {
		if e.Stored && t.isIntact() {
			tiles, offered = append(tiles, t.Rows), append(offered, t)
		}
	}
	slices.SortFunc(offered, func(a, b storedTile) int { return a.Lo - b.Lo })
	l.loaded.offered[w.Stage] = offered
	return tiles
}

// Restore returns offered rows of a stage's result.
func (l *Ledger) Restore(stage int, want kernels.Rows) ([][]byte, error) {
	top, rows, err := l.RestoreTile(stage, want)
	if err != nil {
		return nil, err
	}
	return rows[want.Lo-top : want.Hi-top], nil
}

// RestoreTile returns a whole offered tile that contains the wanted rows, and its first row.
func (l *Ledger) RestoreTile(stage int, want kernels.Rows) (top int, rows [][]byte, err error) {
	var tiles []storedTile
	if l != nil {
		tiles = l.loaded.offered[stage]
	}
	end, _ := slices.BinarySearchFunc(tiles, want.Lo+1, func(t storedTile, lo int) int { return t.Lo - lo })
	for _, t := range slices.Backward(tiles[:end]) {
		if t.Hi < want.Hi {
			continue
		}
		if rows := t.read(); rows != nil { // otherwise another copy may be intact
			l.member.Meter.CountRestored(t.in.member)
			return t.Lo, rows, nil
		}
	}
	return 0, nil, fmt.Errorf("restore rows %v of stage %d: %w", want, stage, ErrNotRestored)
}

// Placed is the record of a tile that should be in OUTPUT.
type Placed struct {
	ledger.Entry
	Member int // of this attempt, that wrote it; or -1
}

// Matches reports whether rows that were read back from OUTPUT are the recorded ones.
func (p Placed) Matches(rows [][]byte) bool { return ledger.Sum(rows) == p.Sum }

// Placed returns the wanted records of InPlace. Found must be true.
func (l *Ledger) Placed(w Wanted) (all []Placed) {
	for t, e := range l.records(w) {
		if !e.Stored {
			all = append(all, Placed{e, t.in.member})
		}
	}
	return all
}
