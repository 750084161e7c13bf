package checkpoint

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"halorun/internal/storage/mirror"
	"halorun/ranks/checkpoint/ledger"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

// loaded is what a member has read of the ledger.
type loaded struct {
	segments  map[string]segment // in all epochs, by name
	inputSums map[int64]uint64   // checksums of INPUT by row group

	// Of the latest Load:
	found     bool                 // any member sees a file
	mine      []segment            // assigned to this member
	itemFiles []string             // files of lost members' items, assigned to this member
	missing   mirror.Listing       // assigned files that are only in the store
	offered   map[int][]storedTile // by stage: sorted tiles that other ranks rely on
}

// segment is a file of records that this member has read.
type segment struct {
	*ledger.Segment
	member  int          // its writer, or -1 for an earlier attempt
	checked map[int]bool // by entry: whether its rows are undamaged
}

func (l *Ledger) seen() []string {
	names, _ := ledger.Segments(l.options.Dir) // an unreadable folder counts as empty
	inDraft, _ := ledger.Segments(l.draft.dir)
	names = append(names, inDraft...)
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, l.options.Prefix) })
}

// Load reads this member's share of the ledger, including its own files. All members call it.
func (l *Ledger) Load(ctx context.Context, g *group.Group) error {
	if l == nil {
		return nil
	}
	share, err := l.share(ctx, g)
	if err != nil {
		return fmt.Errorf("share the checkpoints among all ranks: %w", err)
	}
	l.loaded.found, l.loaded.itemFiles, l.loaded.missing = share.Found, nil, share.Missing
	var segments []string
	for _, name := range share.Files {
		if isItem(name) {
			l.loaded.itemFiles = append(l.loaded.itemFiles, name)
		} else {
			segments = append(segments, name)
		}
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
