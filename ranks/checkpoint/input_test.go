package checkpoint

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"halorun/kernels"
)

// Two rows of inputShape share a checksum.
var inputShape = kernels.Shape{Width: groupBytes / 4, Height: 5, Channels: 2}

func blankInput() [][]byte {
	return slices.Collect(slices.Chunk(make([]byte, inputShape.Height*inputShape.RowBytes()), inputShape.RowBytes()))
}

// afterReading returns the ledger of the attempt after one that has read a blank INPUT from row y on.
func afterReading(t *testing.T, in Input, y int) *Ledger {
	l := start(t, Options{Mode: All}, 0)
	in.Shape, in.Recorded = inputShape, true
	expect(t, "changed at the first read", l.CheckInput(in, y, blankInput()[y:]).Len(), 0)
	l = resume(t, l)
	l.ExpectInput(l.InputSums())
	return l
}

func TestChangedInputIsFoundInEachReadOfItsGroup(t *testing.T) {
	in := Input{Shape: inputShape}
	l := afterReading(t, in, 1)
	for y, known := range []kernels.Rows{{}, {}, {Lo: 2, Hi: 4}, {Lo: 2, Hi: 4}, {Lo: 4, Hi: 5}} {
		rows := blankInput()
		rows[y][9]++
		for hi := range len(rows) + 1 {
			for lo := range hi {
				var want kernels.Rows
				if lo <= known.Lo && known.Hi <= hi {
					want = known
				}
				expect(t, fmt.Sprintf("row %d in a read from %d to %d", y, lo, hi), l.CheckInput(in, lo, rows[lo:hi]), want)
			}
		}
	}
	expect(t, "bytes without Input.Recorded", sizeOf(l), 0)
}

func secondColumn(kernels.Rows) []kernels.Rows { return []kernels.Rows{{Lo: 1, Hi: 2}} }

func TestOnlyReadsOfOneKindAreCompared(t *testing.T) {
	kinds := []Input{{}, {Narrowed: true}, {ForTable: true}, {Narrowed: true, ForTable: true}, {Needed: secondColumn}}
	rows := blankInput()
	rows[0][2]++
	for i, first := range kinds {
		l := afterReading(t, first, 0)
		for j, second := range kinds {
			second.Shape = inputShape
			expect(t, fmt.Sprintf("kind %d after %d", j, i), l.CheckInput(second, 0, rows).Len() > 0, i == j)
		}
	}
}

func TestOnlyNeededPixelsAreCompared(t *testing.T) {
	in := Input{Shape: inputShape, Needed: secondColumn}
	l := afterReading(t, in, 0)
	for x, counts := range []bool{false, false, true, true, false} {
		rows := blankInput()
		rows[1][x]++
		expect(t, fmt.Sprint("byte ", x), l.CheckInput(in, 0, rows).Len() > 0, counts)
	}
}

func TestYoungJobRecordsNoInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := start(t, Options{Mode: Auto}, 0)
		l.CheckInput(Input{Shape: inputShape, Recorded: true}, 0, blankInput())
		expect(t, "bytes", sizeOf(l), 0)
	})
}
