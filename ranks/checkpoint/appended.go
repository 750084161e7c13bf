package checkpoint

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"halorun/internal/rowset"
	"halorun/ranks/checkpoint/ledger"
	"halorun/ranks/meter"
)

// The draft of a compressed file that is written in order already holds its finished bytes. So the
// ledger gets only their sizes and checksums: a record of this stage is a tile of one row, which
// has a list of Appended as JSON.
const appendedStage = batchStages - 1

// appendEvery is the shortest interval between two such records.
const appendEvery = 250 * time.Millisecond

// Appended describes encoded rows that follow the rows above them in the draft of OUTPUT. In a
// folder, Row is the number of a chunk row, and Note has the sizes of its files.
type Appended struct {
	Row, Size int
	Note      []byte // what the writer needs beside the bytes in the file
	Sum       uint64 // of both
}

// appended has what is not recorded yet.
type appended struct {
	mu      sync.Mutex
	pending []Appended
	last    time.Time
	inFiles atomic.Bool // AppendFiles has been called
}

// TrustsDraft reports whether Append is enough for a draft on the head's disk. Other modes than
// Auto also keep the tiles that the head has not written yet, and a ledger in a store outlasts that
// disk.
func (l *Ledger) TrustsDraft() bool { return l != nil && l.onlyCheap() && l.options.Mirror == "" }

// Append records that the head has written encoded rows, whose last bytes are a note. A gap would
// make all later records useless, so those of the first seconds follow later.
func (l *Ledger) Append(row int, encoded []byte, noteBytes int) {
	if l == nil || l.options.Mode != Auto || l.stopped.Load() {
		return
	}
	defer l.member.Meter.Time(meter.Checkpoint)()
	size, a := len(encoded)-noteBytes, &l.appended
	a.mu.Lock()
	a.pending = append(a.pending, Appended{row, size, bytes.Clone(encoded[size:]), ledger.Sum([][]byte{encoded})})
	due := time.Since(a.last) >= appendEvery
	a.mu.Unlock()

	if due && l.Active() {
		l.member.Probe.Step("checkpoint", l.last)
		l.recordAppended()
	}
}

// AppendFiles notes a chunk row that is in a folder, for the next SaveItems. Its files are not
// synced: their checksum shows what a power failure has lost.
func (l *Ledger) AppendFiles(record Appended) {
	if l == nil || l.stopped.Load() {
		return
	}
	a := &l.appended
	a.mu.Lock()
	defer a.mu.Unlock()
	a.pending = append(a.pending, record)
	a.inFiles.Store(true)
}

func (l *Ledger) recordAppended() {
	a := &l.appended
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.pending) == 0 {
		return
	}
	list, _ := json.Marshal(a.pending) // numbers can be marshalled
	rows := [][]byte{list}
	l.record(func(w *ledger.Writer) error {
		if l.draft.used.Load() {
			f := l.newItemFile(fmt.Sprint(listMark, l.items.files.Add(1)))
			_, err := f.Write(func(yield func([]byte, error) bool) { yield(list, nil) })
			return err
		}
		return w.Add(entry(appendedStage, rowset.One(a.pending[0].Row), rows), rows)
	})
	a.pending, a.last = nil, time.Now()
}

// Appended returns the records of Append in this member's share of the ledger. Found must be true.
func (l *Ledger) Appended() (all []Appended) {
	add := func(list []byte) {
		var some []Appended
		if json.Unmarshal(list, &some) == nil {
			all = append(all, some...)
		}
	}
	for t := range l.records(Wanted{Stage: appendedStage, Height: math.MaxInt}) {
		if rows := t.read(); rows != nil {
			add(rows[0])
		}
	}
	for _, name := range l.loaded.itemFiles {
		if strings.Contains(name, listMark) {
			for list := range l.itemFile(name).Pages() { // nil if it is damaged
				add(list)
			}
		}
	}
	return all
}

// In returns the encoded rows with their note, or nil unless the draft has them at an offset.
func (a Appended) In(draft io.ReaderAt, at int64) []byte {
	b := append(make([]byte, a.Size, a.Size+len(a.Note)), a.Note...)
	if _, err := draft.ReadAt(b[:a.Size], at); err != nil || ledger.Sum([][]byte{b}) != a.Sum {
		return nil
	}
	return b
}
