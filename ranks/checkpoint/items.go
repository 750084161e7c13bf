package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"halorun/internal/raster/cascade"
	"halorun/ranks/checkpoint/ledger"
	"halorun/ranks/meter"
)

// An item is the encoded chunks of one chunk row, the table of a plane, or a fragment: rows at half
// the size that wait to become part of a chunk row of the next level.
//
// Each item of a pyramid is a file of the ledger, which is then its only copy. So checkpoints take no further
// space, and a fragment's file is removed when it is used up.

// saveEvery is the shortest interval at which mode Auto saves fragments. It grows up to
// saveAtLeastEvery if saving would take more than autoShare. A chunk row whose fragments are lost
// is computed again, but not encoded again.
const saveEvery, saveAtLeastEvery = time.Second, 4 * time.Second

// items is what a member knows of the files of items.
type items struct {
	of    atomic.Pointer[cascade.Cascade] // nil unless OUTPUT is in chunks
	bytes atomic.Int64                    // of the encoded chunks in the ledger
	files atomic.Int64                    // how many this member has written
	tried map[string]bool                 // names of the files of other members that it has read

	mu       sync.Mutex
	next     time.Time         // when fragments are saved next
	unsynced []ledger.PageFile // its files that are not durable yet
}

// itemName follows the member's name in that of a file: level, row, origin, a serial number and the plane. Earlier
// releases left out the plane, which is then 0.
const (
	itemMark = ".item_"
	itemName = itemMark + "%d_%d_%d_%d_%d"
)

// KeepItemsOf names the cascade whose items SaveItems saves and Adopt adds to.
func (l *Ledger) KeepItemsOf(c *cascade.Cascade) {
	if l != nil {
		l.items.of.Store(c)
	}
}

// SaveItems moves the encoded chunks to the ledger, and the fragments if they are due or urgent.
func (l *Ledger) SaveItems(urgent bool) {
	if !l.Active() || l.items.of.Load() == nil {
		return
	}
	c, s := l.items.of.Load(), &l.items
	l.member.Probe.Step("checkpoint", l.last)
	stop := l.member.Meter.Time(meter.Checkpoint)
	if !l.appended.inFiles.Load() { // otherwise other threads are moving their chunks to the draft
		l.record(func(*ledger.Writer) error { return c.SaveChunks(l.saveItem) }) // the writer creates the folder
	}
	began := time.Now()
	s.mu.Lock()
	due := urgent || l.costly || !l.onlyCheap() || began.After(s.next)
	if due {
		s.next = began.Add(saveEvery)
	}
	s.mu.Unlock()
	if due || !l.draft.used.Load() { // in the draft, each list takes a file
		l.recordAppended()
	}
	if due && l.Active() {
		l.record(func(*ledger.Writer) error { return c.Save(l.saveItem) })
		cheap := time.Duration(float64(time.Since(began))/autoShare) / time.Duration(l.member.Threads)
		s.mu.Lock()
		s.next = began.Add(min(max(saveEvery, cheap), saveAtLeastEvery))
		s.mu.Unlock()
	}
	stop()
	l.Commit(l.syncItems)
}

func (l *Ledger) saveItem(k cascade.Key, pages cascade.Pages) (cascade.Saved, error) {
	if err := l.member.Probe.Fail("checkpoint"); err != nil {
		return nil, err
	}
	if table := l.recordTable(k, pages); table != nil {
		return table, nil
	}
	s := &l.items
	f := l.newItemFile(fmt.Sprintf(itemName, k.Level, k.Row, k.From, s.files.Add(1), k.Plane))
	size, err := f.Write(pages)
	if err != nil {
		return nil, err
	}
	if !k.IsFragment() {
		s.bytes.Add(size)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !isInDraft(filepath.Base(f.Path)) {
		s.unsynced = append(s.unsynced, f)
	}
	return f, nil
}

// syncItems makes the saved items durable. An error only ends the checkpoints: damage shows when an item is read.
func (l *Ledger) syncItems() error {
	l.items.mu.Lock()
	files := l.items.unsynced
	l.items.unsynced = nil
	l.items.mu.Unlock()
	l.medium.syncItems(files)
	return nil
}

// Orphans returns the items of lost members in this member's share of the ledger that it has not tried to adopt.
func (l *Ledger) Orphans() (keys []cascade.Key) {
	if !l.Found() {
		return nil
	}
	for _, name := range l.loaded.itemFiles {
		k, ok := itemKey(name)
		if ok && l.items.of.Load().Has(k) && !l.items.tried[name] {
			keys = append(keys, k)
		}
	}
	for t := range l.records(allTables) {
		if k := cascade.TableOf(t.Lo); l.items.of.Load().Has(k) {
			keys = append(keys, k)
		}
	}
	return keys
}

// Adopt takes over some of the Orphans, unless they are damaged. It returns the member that wrote
// each, or -1 for an earlier attempt. Found must be true.
func (l *Ledger) Adopt(ctx context.Context, keys []cascade.Key) (writers map[cascade.Key]int, err error) {
	defer l.member.Meter.Time(meter.Checkpoint)()
	c, wanted := l.items.of.Load(), make(map[cascade.Key]bool)
	for _, k := range keys {
		wanted[k] = true
	}
	names := slices.DeleteFunc(l.loaded.itemFiles, func(name string) bool {
		k, ok := itemKey(name)
		return !ok || !wanted[k] || l.items.tried[name]
	})
	l.loaded.itemFiles = nil
	if err := l.fetch(ctx, names); err != nil {
		return nil, err
	}
	writers = make(map[cascade.Key]int)
	for _, name := range names {
		l.items.tried[name] = true
		if f := l.itemFile(name); isWhole(f) {
			k, _ := itemKey(name)
			c.Adopt(k, f)
			writers[k] = l.writerOf(name)
		}
	}
	for t := range l.records(allTables) {
		k := cascade.TableOf(t.Lo)
		if !wanted[k] {
			continue
		}
		if rows := t.read(); rows != nil {
			c.Adopt(k, smallTable(rows[0]))
			writers[k] = t.in.member
		}
	}
	return writers, nil
}

func isWhole(f ledger.PageFile) bool {
	for _, err := range f.Pages() {
		if err != nil {
			return false
		}
	}
	return true
}

func isItem(name string) bool { return strings.Contains(name, itemMark) }

// itemKey returns the key of the item in a file.
func itemKey(name string) (k cascade.Key, ok bool) {
	n, _ := fmt.Sscanf(name[max(0, strings.LastIndex(name, itemMark)):], itemName, &k.Level, &k.Row, &k.From, new(int), &k.Plane)
	return k, n >= 4
}

// Unrestored turns the error of a damaged item into one that lets a new process make the item again.
func Unrestored(err error) error {
	if errors.Is(err, ledger.ErrDamaged) {
		return fmt.Errorf("%w: %w", ErrNotRestored, err)
	}
	return err
}
