package ranks

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"halorun/internal/raster/cascade"
	"halorun/ranks/checkpoint/ledger"
)

// Each item of a pyramid is a file of the ledger, which is then its only copy. So checkpoints take no further
// space, and a fragment's file is removed when it is used up.

// saveEvery is the shortest interval at which mode CheckpointAuto saves fragments. The interval
// grows if saving would take more than autoShare. A band whose fragments are lost is computed
// again, but not encoded again.
const saveEvery = 2 * time.Second

// savedItems is what a rank knows of the files of items.
type savedItems struct {
	mu       sync.Mutex
	next     time.Time            // when fragments are saved next
	files    int                  // how many files this rank has written
	unsynced []ledger.PageFile    // its files that are not durable yet
	tried    map[string]bool      // names of the files of other members that it has read
	adopted  map[cascade.Band]int // bands of level 0 from such files, and the member as in placedEntry
}

// itemName follows the member's name in that of a file: level, row, origin and a serial number.
const (
	itemMark = ".item_"
	itemName = itemMark + "%d_%d_%d_%d"
)

// saveItems moves this rank's encoded blocks to the ledger, and its fragments if they are due or urgent.
func (r *Rank) saveItems(urgent bool) {
	b, s := r.checkpoints, &r.pyramid.saved
	if b.inactive() {
		return
	}
	b.probe.at("checkpoint", b.last)
	stop := r.meter.time(checkpoint)
	b.record(func(*ledger.Writer) error { return r.pyramid.SaveBlocks(r.saveItem) }) // the writer creates the folder
	began := time.Now()
	s.mu.Lock()
	due := urgent || b.costly || !b.thrifty() || began.After(s.next)
	if due {
		s.next = began.Add(saveEvery)
	}
	s.mu.Unlock()
	if due && !b.inactive() {
		b.record(func(*ledger.Writer) error { return r.pyramid.Save(r.saveItem) })
		s.mu.Lock()
		s.next = began.Add(max(saveEvery, time.Duration(float64(time.Since(began))/autoShare)/time.Duration(b.lanes)))
		s.mu.Unlock()
	}
	stop()
	b.commit(r.syncItems)
}

func (r *Rank) saveItem(k cascade.Key, pages cascade.Pages) (cascade.Saved, error) {
	b, s := r.checkpoints, &r.pyramid.saved
	if err := b.probe.fault("checkpoint"); err != nil {
		return nil, err
	}
	s.mu.Lock()
	s.files++
	f := ledger.NewPageFile(b.Dir, b.name+fmt.Sprintf(itemName, k.Level, k.Row, k.From, s.files), b.ID)
	s.mu.Unlock()
	size, err := f.Write(pages)
	if err != nil {
		return nil, err
	}
	if !k.IsFragment() {
		b.items.Add(size)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsynced = append(s.unsynced, f)
	return f, nil
}

// syncItems makes the saved items durable. An error only ends the checkpoints: damage shows when an item is read.
func (r *Rank) syncItems() error {
	s := &r.pyramid.saved
	s.mu.Lock()
	files := s.unsynced
	s.unsynced = nil
	s.mu.Unlock()
	if r.checkpoints.mirror != nil {
		return nil // the sync uploads them
	}
	if err := ledger.SyncPageFiles(files); err != nil {
		r.checkpoints.stop(err)
	}
	return nil
}

// adoptItem takes over the file of a lost member's item, unless it is damaged or a member has the item.
func (r *Rank) adoptItem(name string, have map[cascade.Key]bool) (k cascade.Key, ok bool) {
	p, b := r.pyramid, r.checkpoints
	if p == nil || p.saved.tried[name] || strings.HasPrefix(name, b.name+".") {
		return k, false
	}
	if k, ok = itemKey(name); !ok || !p.Has(k) || have[k] {
		return k, false
	}
	p.saved.tried[name] = true
	f := ledger.PageFile{Path: b.Dir + "/" + name, ID: b.ID}
	for _, err := range f.Pages() {
		if err != nil {
			return k, false
		}
	}
	p.Adopt(k, f)
	if k.Level == 0 {
		p.saved.adopted[k.Band] = r.writerOf(name)
	}
	return k, true
}

// itemKey returns the key of the item in a file.
func itemKey(name string) (k cascade.Key, ok bool) {
	_, err := fmt.Sscanf(name[max(0, strings.LastIndex(name, itemMark)):], itemName, &k.Level, &k.Row, &k.From, new(int))
	return k, err == nil
}

// countAdopted counts the bands from the ledger as restored tiles.
func (r *Rank) countAdopted(tileRows int) {
	p := r.pyramid
	for b, member := range p.saved.adopted {
		if r.plan.Todo.Wants(b) {
			continue
		}
		r.meter.rows.Add(int64(p.Block.Height))
		for range (p.Block.Height-1)/tileRows + 1 {
			r.meter.countRestored(member)
		}
	}
	clear(p.saved.adopted)
}

// unrestored turns the error of a damaged item into one that lets a new process make the item again.
func unrestored(err error) error {
	if errors.Is(err, ledger.ErrDamaged) {
		return fmt.Errorf("%w: %w", ErrNotRestored, err)
	}
	return err
}
