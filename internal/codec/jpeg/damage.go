package jpeg

import (
	"bytes"
	"sync/atomic"

	"halorun/internal/notice"
)

// Damage says how much is wrong with the data of an image. A greater value is worse.
type Damage int32

const (
	// Undamaged data has no faults.
	Undamaged Damage = iota
	// Untidy data has bytes that belong to nothing, or lacks only its end marker. It has all its pixels.
	Untidy
	// Doubtful data does not end where its blocks do, so a part is wrong somewhere: zeros and most
	// other bytes decode as valid blocks.
	Doubtful
	// Incomplete data lacks a part or has an invalid one. Its place in the image is grey, repeats
	// other parts, or shows parts that belong elsewhere.
	Incomplete
)

// tolerance decides which damage is accepted, and remembers the worst. It is safe for concurrent use.
type tolerance struct {
	most  Damage // accepted
	worst WorstDamage
}

// accept records damage. It returns err if so much damage is refused.
func (t *tolerance) accept(d Damage, err error) error {
	if d > t.most {
		return d.Refusal(err)
	}
	t.worst.Note(d)
	return nil
}

// Refusal adds the remedy to an error about damage.
func (d Damage) Refusal(err error) error {
	if d == Untidy {
		return notice.Errorf("%w; leave out option strict to read it anyway", err)
	}
	return notice.Errorf("%w; option salvage reads what is left", err)
}

// Damage returns the worst damage in the parts of the file that have been read so far.
func (m *Image) Damage() Damage { return m.tolerance.worst.Load() }

// Tolerate makes the image refuse any worse damage. It returns an error if the header has such. It must be
// called before all methods that read rows.
func (m *Image) Tolerate(most Damage) error {
	m.tolerance.most = most
	return m.tolerance.accept(m.Damage(), errJunk)
}

// damageOfRest judges the bytes between the last block and the marker. They are padding if the encoder
// has ended its last byte after that block, and if they are not further blocks that end in that way.
func (e *entropy) damageOfRest() Damage {
	if e.mayBeFilled() || (!e.fillsByte(0) && !e.fillsByte(0xff)) {
		return Doubtful
	}
	if e.goesOn == nil && e.marker != markerEOI && e.buf[e.pos-int(e.n/8)] != 0 { // between scans, only zeros are padding
		return Doubtful
	}
	if e.goesOn != nil && e.goesOn() {
		return Doubtful
	}
	return Untidy
}

// mayBeFilled reports whether the last blocks may not be the file's: zeros may have replaced its end, and an
// arithmetic decoder supplies missing bytes by itself.
func (e *entropy) mayBeFilled() bool {
	used := e.buf[:max(0, min(e.pos-int(e.n/8), e.end))]
	zeros := []byte{0, 0}
	if (!e.ended || e.marker == 0) && bytes.HasSuffix(e.buf[:e.end], zeros) { // an interrupted copy has them in place of the marker, too
		zeros = zeros[:1]
	}
	return e.arithmetic != nil || bytes.HasSuffix(used, zeros)
}

// damageWithoutEnd judges a scan that has all its blocks, but after which the file ends.
func (e *entropy) damageWithoutEnd() Damage {
	if e.mayBeFilled() {
		return Doubtful
	}
	return Untidy
}

// errEmpty says that an MCU has no data and stays as it is.
var errEmpty = damaged("an MCU has no data")

// runOut continues after data that has ended too early: all MCUs before the next restart marker are
// empty.
func (e *entropy) runOut() error {
	e.empty = true
	return e.tolerance.accept(Incomplete, e.tooShort())
}

// over reports whether all further MCUs of the scan are empty, if this one is.
func (e *entropy) over() bool {
	return e.scan.restart == 0 || e.marker == 0 || e.marker >= markerSOF0 && !isRestart(e.marker)
}

// resync continues although the next marker is not the expected one. As in libjpeg, one of the next two
// restart markers, or the end of the scan, means that data is missing: the marker is kept, and the
// interval is empty. One of the last two restart markers, or an unknown marker, is skipped with the data
// after it. Any other restart marker is taken for the expected one.
func (e *entropy) resync(want byte) error {
	if err := e.tolerance.accept(Incomplete, e.wrongMarker(want)); err != nil {
		return err
	}
	for {
		ahead := (e.marker - want) & 7
		switch {
		case e.marker == 0, e.marker >= markerSOF0 && !isRestart(e.marker), isRestart(e.marker) && (ahead == 1 || ahead == 2):
			e.exhaust()
			return nil
		case isRestart(e.marker) && ahead < 6:
			e.source.restart()
			e.empty = false
			return nil
		}
		e.source.restart()
		if err := e.skip(); err != nil {
			return err
		}
	}
}

// WorstDamage keeps the worst Damage that any goroutine has noted.
type WorstDamage struct{ level atomic.Int32 }

// Note records d, unless worse damage is known.
func (w *WorstDamage) Note(d Damage) {
	for {
		worst := w.level.Load()
		if int32(d) <= worst || w.level.CompareAndSwap(worst, int32(d)) {
			return
		}
	}
}

// Load returns the worst damage so far.
func (w *WorstDamage) Load() Damage { return Damage(w.level.Load()) }
