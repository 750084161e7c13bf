package jpeg

import (
	"cmp"

	"halorun/internal/byterange"
)

// Huffman codes synchronise by themselves: a decoder that starts at a wrong bit soon finds the right
// borders (Klein and Wiseman, "Parallel Huffman decoding with applications to JPEG files", 2003). So
// any processes can each Guess the entry points of a range of bytes:
//
//	proven    ├────●────●────●────●
//	guess              ╌╌╌╌╌╌╌╌╌──●────●────●────●
//	guess                             ╌╌╌╌╌╌╌╌╌╌╌╌○╌╌╌╌○╌╌──●────●
//	Join walks on                                ●────●─────●
//
// Two walks that begin an MCU at the same bit agree from there on, except for constants in the
// numbers of MCUs and in the DC values. Join accepts a guess only from such a bit on.
//
// The table ends before the first damage, so a reader meets all damage above its rows, as it would
// without a table. Only restart markers are found without looking at the data between them.

// Overlap is about how many bytes a Guess reads before and after its range.
const Overlap = 16 << 10

// HasEntries reports whether the image can be entered below its top.
func (m *Image) HasEntries() bool { return !m.Keeps() && (!m.frame.arithmetic || m.HasMarkers()) }

// HasMarkers reports whether its entry points are restart markers, which cost little to find.
func (m *Image) HasMarkers() bool { return m.first.restart > 0 && !m.inAreas }

// IsArithmetic reports whether the data is arithmetic-coded, and not Huffman-coded.
func (m *Image) IsArithmetic() bool { return m.frame.arithmetic }

// Data returns the bytes in which entry points may lie.
func (m *Image) Data() byterange.Range { return byterange.Range{From: m.first.data, To: m.size} }

// walker passes over MCUs without their samples.
type walker struct {
	*sequential
	mcu     int
	last    int // the MCU after which no restart marker follows
	markers bool
}

// walkerAt returns a walker that notes damage only in its own tolerance.
func (m *Image) walkerAt(e entry, most Damage) (*walker, error) {
	narrow := m.window(0, 1)
	narrow.tolerance.most = most
	d, err := newSequential(narrow)
	if err != nil {
		return nil, err
	}
	if m.HasMarkers() {
		d.arithmetic = nil // it reads ahead, so entry points would lie after the start of their data
	} else {
		d.portion = Overlap // with markers, reading is most of the work
	}
	return &walker{d, int(e.mcu), m.first.mcus(), m.HasMarkers()}, d.enter(e, 0)
}

// step passes an MCU, or all up to the next restart marker.
func (w *walker) step() error {
	if w.markers {
		if err := w.source.discard(); err != nil {
			return err
		}
		w.mcu, w.togo = w.mcu+w.togo, 0
	} else {
		w.mcu++
		if err := w.read(1, true); err != nil {
			return err
		}
	}
	if w.scan.restart > 0 && w.togo == 0 && w.mcu != w.last {
		return w.passMarker()
	}
	return nil
}

func (w *walker) entry() entry {
	e := entry{mcu: int32(w.mcu), empty: w.empty}
	for i, dc := range w.prior {
		e.dc[i] = int16(dc)
	}
	switch {
	case !w.ended || (w.end > 0 && !w.overrun()):
		e.bit = w.position()
	case w.marker == 0: // no data is left
		e.bit = 8 * w.size
	default:
		e.bit = 8 * (w.where() - 2)
	}
	return e
}

// Guess returns unproven entry points of a range of Data, and the first one after it. Its errors are
// those of reading the file.
func (m *Image) Guess(r byterange.Range) (found Entries, err error) {
	w, err := m.guessStart(r.From)
	if w != nil {
		defer w.close()
	}

	border, stride, due := r.From, m.stride(), 0
	for ; err == nil && w.mcu != w.last && w.tolerance.worst.Load() == Undamaged; err = w.step() {
		if w.mcu < due && w.where() < border {
			continue
		}
		if w.sawInvalidCode() { // the guess was wrong so far, or the file is
			found = nil
		}

		// Neighbours must choose the same MCU at their border.
		e := w.entry()
		isAtBorder := e.bit >= 8*border && w.togo == w.scan.restart
		if isAtBorder || (border == r.To && w.mcu >= due) {
			found, due = append(found, e), w.mcu+stride
		}
		if isAtBorder && e.bit >= 8*r.To {
			break
		} else if isAtBorder {
			border = r.To
		}
	}
	return found, unlessDamage(err)
}

// guessStart returns a walker that should be right by the time it reaches an offset.
func (m *Image) guessStart(at int64) (*walker, error) {
	start, every := max(m.first.data, at-Overlap), m.first.restart
	w, err := m.walkerAt(entry{bit: 8 * start}, Incomplete)
	if err != nil || every == 0 || start == m.first.data {
		return w, err
	}

	if err := w.source.skip(); err != nil || !isRestart(w.marker) {
		return w, cmp.Or(err, errShort)
	}
	w.mcu, w.last = int(w.marker-markerRST0+1)*every, -1
	return w, w.enter(entry{bit: 8 * w.where(), mcu: int32(w.mcu)}, 0)
}

func unlessDamage(err error) error {
	if isDamage(err) {
		return nil
	}
	return err
}

// Join returns the table that successive guesses prove. It reads the file only where they do not meet.
func (m *Image) Join(guesses []Entries) (t Entries, err error) {
	t = Entries{m.top()}
	for _, guess := range guesses {
		meets := func(e entry) bool {
			for len(guess) > 0 && guess[0].bit <= e.bit && !m.isSameState(guess[0], e) {
				guess = guess[1:]
			}
			return len(guess) == 0 || guess[0].bit == e.bit
		}
		var ended bool
		if t, ended, err = m.walkUntil(t, meets); ended || err != nil {
			break
		}
		t = m.adopt(t, guess)
	}
	return t[:t.before(m.first.mcus()-1)+1], err
}

// isSameState reports whether two walks go on alike. Restart markers are numbered modulo 8.
func (m *Image) isSameState(a, b entry) bool {
	every := int32(m.first.restart)
	return a.bit == b.bit && (every == 0 || ((a.mcu-b.mcu)%(8*every) == 0 && a.dc == b.dc))
}

// adopt appends a guess whose first entry point is the last one of t.
func (m *Image) adopt(t, guess Entries) Entries {
	proven := t[len(t)-1]
	for k := 1; k < len(guess) && int(t[len(t)-1].mcu) < m.first.mcus(); k++ {
		e := guess[k]
		e.mcu += proven.mcu - guess[0].mcu
		for i := range e.dc {
			e.dc[i] += proven.dc[i] - guess[0].dc[i]
		}
		t = append(t, e)
	}
	return t
}

// walkUntil extends a table to the first entry point that stop accepts. ended says that damage or
// the end of the image has come first.
func (m *Image) walkUntil(t Entries, stop func(entry) bool) (_ Entries, ended bool, _ error) {
	if stop(t[len(t)-1]) {
		return t, false, nil
	}
	w, err := m.walkerAt(t[len(t)-1], Undamaged)
	if err == nil {
		defer w.close()
		err = w.step()
	}
	for stride := m.stride(); err == nil && w.mcu < w.last; err = w.step() {
		if e := w.entry(); stop(e) {
			return append(t, e), false, nil
		} else if int(e.mcu-t[len(t)-1].mcu) >= stride {
			t = append(t, e)
		}
	}
	err = unlessDamage(err)
	return t, err == nil, err
}

// walkToEnd completes a table, through any damage that the image accepts. It judges the rest of the
// file as a Stream would.
func (m *Image) walkToEnd(t Entries) (Entries, error) {
	w, err := m.walkerAt(t[len(t)-1], m.tolerance.most)
	if err != nil {
		return t, err
	}
	defer w.close()
	w.tolerance = &m.tolerance

	for stride := m.stride(); w.mcu < w.last; {
		if w.mcu-int(t[len(t)-1].mcu) >= stride {
			t = append(t, w.entry())
		}
		if err := w.step(); err != nil {
			return t, err
		}
	}
	return t, cmp.Or(w.checkCodes(), w.checkEnd())
}
