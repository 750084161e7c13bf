package checkpoint

import (
	"encoding/binary"

	"halorun/kernels"
	"halorun/ranks/checkpoint/ledger"
)

// The ledger has checksums of INPUT, so that no result is made of two versions of a file.

// groupBytes is the approximate size of the rows of INPUT that share a checksum.
const groupBytes = 4 << 10

// otherGroups separates the numbers of groups that were read in different ways.
const otherGroups = 1 << 40

// Input describes how a job reads INPUT.
type Input struct {
	kernels.Shape
	Narrowed bool           // only some columns are read; the ledger may also have checksums of whole rows
	ForTable bool           // an attempt without a table may have read fewer bands
	Recorded bool           // new checksums are recorded
	Needed   kernels.Sparse // other pixels may have any content
}

// sum returns the checksum of the rows from y on.
func (in Input) sum(y int, rows [][]byte) uint64 {
	if in.Needed == nil {
		return ledger.Sum(rows)
	}
	var parts [][]byte
	for i, row := range rows {
		for _, run := range in.Needed(kernels.Rows{Lo: y + i, Hi: y + i + 1}) {
			parts = append(parts, row[run.Lo*in.Channels:run.Hi*in.Channels])
		}
	}
	return ledger.Sum(parts)
}

// InputSums returns the checksums in this member's share of the ledger, for ExpectInput. Found must be true.
func (l *Ledger) InputSums() (b []byte) {
	for _, s := range l.loaded.mine {
		for group, sum := range s.Inputs() {
			b = binary.LittleEndian.AppendUint64(b, uint64(group))
			b = binary.LittleEndian.AppendUint64(b, sum)
		}
	}
	return b
}

// ExpectInput takes the InputSums of any members, one after the other.
func (l *Ledger) ExpectInput(b []byte) {
	for ; len(b) >= 16; b = b[16:] {
		l.loaded.inputSums[int64(binary.LittleEndian.Uint64(b))] = binary.LittleEndian.Uint64(b[8:])
	}
}

// CheckInput returns the first rows of INPUT that differ from an earlier read, or no rows. dst begins at row y.
func (l *Ledger) CheckInput(in Input, y int, dst [][]byte) (changed kernels.Rows) {
	writing := in.Recorded && l.Active()
	if l == nil || len(l.loaded.inputSums) == 0 && !writing {
		return changed
	}
	var base int64
	if in.Narrowed {
		base = otherGroups
	}
	if in.ForTable {
		base += 2 * otherGroups
	}
	if in.Needed != nil {
		base += 4 * otherGroups
	}
	height := max(1, groupBytes/in.RowBytes())
	first := (y + height - 1) / height
	var sums []uint64
	for g := first; g*height < y+len(dst); g++ {
		rows := kernels.Rows{Lo: g * height, Hi: min((g+1)*height, in.Height)}
		if rows.Hi > y+len(dst) {
			break
		}
		sum := in.sum(rows.Lo, dst[rows.Lo-y:rows.Hi-y])
		if before, ok := l.loaded.inputSums[base+int64(g)]; ok && before != sum {
			return rows
		}
		sums = append(sums, sum)
	}
	if writing && len(sums) > 0 {
		l.record(func(w *ledger.Writer) error { return w.AddInput(base+int64(first), sums) })
	}
	return changed
}
