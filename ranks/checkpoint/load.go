package checkpoint

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"halorun/ranks/checkpoint/ledger"
	"halorun/ranks/checkpoint/mirror"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

// View lists the files of the ledger that a member can see.
type View struct {
	Writes string   // prefix of the names of its own files
	Seen   []string // all files on its host
	Loaded []string // files that it has already read
	// Mirrored has the files in the store, which any member can download. Only the head sets it.
	Mirrored mirror.Listing `json:",omitempty"`
}

// wrote reports whether the member itself wrote a file.
func (v View) wrote(name string) bool { return v.Writes != "" && strings.HasPrefix(name, v.Writes) }

// loaded is what a member has read of the ledger.
type loaded struct {
	segments  map[string]segment // in all epochs, by name
	inputSums map[int64]uint64   // checksums of INPUT by row group

	// Of the latest Load:
	found     bool                 // any member sees a file
	mine      []segment            // assigned to this member
	itemFiles []string             // the same for items
	missing   mirror.Listing       // assigned files that are only in the store
	offered   map[int][]storedTile // by stage: sorted tiles that other ranks rely on
}

// segment is a file of records that this member has read.
type segment struct {
	*ledger.Segment
	member  int          // as in Placed
	checked map[int]bool // by entry: whether its rows are undamaged
}

// View returns the files that this member can see.
func (l *Ledger) View(ctx context.Context, g *group.Group) View {
	if l == nil {
		return View{}
	}
	v := View{Writes: l.name + ".", Seen: l.seen()}
	v.Loaded = slices.AppendSeq(slices.Collect(maps.Keys(l.loaded.segments)), maps.Keys(l.items.tried))
	if g.IsHead() {
		v.Mirrored = l.medium.list(ctx)
	}
	return v
}

func (l *Ledger) seen() []string {
	names, _ := ledger.Segments(l.options.Dir) // an unreadable folder counts as empty
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, l.options.Prefix) })
}

// Load reads this member's share of the files in the views of all members, including its own files.
func (l *Ledger) Load(ctx context.Context, g *group.Group, views []View) error {
	if l == nil {
		return nil
	}
	own, stored := views[g.Rank()], views[g.Head].Mirrored
	readers := assign(views, stored, g.Staying())
	l.loaded.found, l.loaded.itemFiles, l.loaded.missing = len(readers) > 0, nil, make(mirror.Listing)
	var segments []string
	for _, name := range slices.Sorted(maps.Keys(readers)) {
		if readers[name] != g.Rank() {
			continue
		}
		if len(stored) > 0 && !own.wrote(name) {
			l.loaded.missing[name] = stored[name]
		}
		if strings.Contains(name, itemMark) {
			l.loaded.itemFiles = append(l.loaded.itemFiles, name)
		} else {
			segments = append(segments, name)
		}
	}
	for _, name := range own.Loaded {
		delete(l.loaded.missing, name)
	}
	defer l.member.Meter.Time(meter.Checkpoint)()
	if err := l.fetch(ctx, segments); err != nil {
		return err
	}
	l.read(segments)
	return nil
}

// Found reports whether the latest Load has found any file. All members get the same answer.
func (l *Ledger) Found() bool { return l != nil && l.loaded.found }

// assign returns the member that reads each file: its writer, or one that has read it, or any that sees it. The
// staying ranks share the files that only the store has.
func assign(views []View, stored mirror.Listing, staying int) (reader map[string]int) {
	seers, loader := make(map[string][]int), make(map[string]int)
	for m, v := range views {
		for _, name := range v.Loaded {
			if _, ok := loader[name]; !ok {
				loader[name] = m
			}
		}
		for _, name := range slices.Concat(v.Seen, v.Loaded) {
			seers[name] = append(seers[name], m)
		}
	}
	ranks := make([]int, max(1, staying))
	for m := range ranks {
		ranks[m] = m
	}
	for name := range stored {
		if seers[name] == nil {
			seers[name] = ranks
		}
	}
	reader = make(map[string]int)
	for i, name := range slices.Sorted(maps.Keys(seers)) {
		reader[name] = seers[name][i%len(seers[name])]
		if m, ok := loader[name]; ok {
			reader[name] = m
		}
		if m := slices.IndexFunc(views, func(v View) bool { return v.wrote(name) }); m >= 0 {
			reader[name] = m
		}
	}
	return reader
}

// fetch downloads those of the files that this member lacks. It fails only if ctx ends, since an incomplete file must
// not count as read.
func (l *Ledger) fetch(ctx context.Context, names []string) error {
	wanted := make(mirror.Listing)
	for _, name := range names {
		if chunks, ok := l.loaded.missing[name]; ok {
			wanted[name] = chunks
		}
	}
	if len(wanted) > 0 {
		l.medium.fetch(ctx, wanted)
	}
	return context.Cause(ctx)
}

// read makes the segments this member's share. Unreadable ones are ignored.
func (l *Ledger) read(names []string) {
	l.loaded.mine, l.loaded.offered = nil, make(map[int][]storedTile)
	for _, name := range names {
		if s, ok := l.segment(name); ok {
			l.loaded.mine = append(l.loaded.mine, s)
		}
	}
}

// segment returns a segment. It reads the segment if that has not been done yet, or if the segment may have grown.
func (l *Ledger) segment(name string) (segment, bool) {
	s, known := l.loaded.segments[name]
	if known && !strings.HasPrefix(name, l.name+".") {
		return s, true
	}
	opened, err := ledger.Open(filepath.Join(l.options.Dir, name), l.options.ID)
	if err != nil {
		return s, false
	}
	if known {
		s.Close()
		s.Segment = opened // contains the same entries, and possibly more
	} else {
		s = segment{opened, l.writerOf(name), make(map[int]bool)}
	}
	l.loaded.segments[name] = s
	return s, true
}

// writerOf returns the member of this attempt that wrote a file, or -1.
func (l *Ledger) writerOf(name string) (member int) {
	rest, ok := strings.CutPrefix(name, l.options.Name)
	if _, err := fmt.Sscanf(rest, "-m%d.", &member); err != nil || !ok {
		return -1
	}
	return member
}
