package ranks

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/raster/links"
	"halorun/kernels"
	"halorun/ranks/checkpoint/ledger"
	"halorun/ranks/checkpoint/mirror"
)

// ledgerView lists the segments of the ledger that a member can see.
type ledgerView struct {
	Writes string   // prefix of the names of its own segments
	Seen   []string // all segments on its host
	Loaded []string // segments that it has already read
	// Mirrored has the segments in the store, which any member can download. Only the head sets it.
	Mirrored mirror.Listing `json:",omitempty"`
}

// ledgerContent is what a member has found in the segments assigned to it.
type ledgerContent struct {
	Stored  [][]kernels.Rows // by stage: tiles that the member can now supply
	InPlace []placedEntry    // tiles that should be in OUTPUT
	Items   []cascade.Key    // of an OUTPUT in blocks, that the member now has
	Inputs  []byte           // checksums of INPUT
}

// placedEntry is a tile in OUTPUT and the member of this attempt that wrote it, or -1.
type placedEntry struct {
	ledger.Entry
	Member int
}

// loadedSegment is a segment that this rank has read.
type loadedSegment struct {
	*ledger.Segment
	member  int          // as in placedEntry
	checked map[int]bool // by entry: whether its rows are undamaged
}

// storedTile is a tile in the ledger.
type storedTile struct {
	kernels.Rows
	in    loadedSegment
	entry int
}

// viewLedger returns the segments that this member can see.
func (r *Rank) viewLedger() ledgerView {
	if r.checkpoints == nil {
		return ledgerView{}
	}
	s := ledgerView{Writes: r.checkpoints.name + "."}
	s.Seen, _ = ledger.Segments(r.checkpoints.Dir) // an unreadable folder counts as empty
	s.Seen = slices.DeleteFunc(s.Seen, func(name string) bool { return !strings.HasPrefix(name, r.checkpoints.Prefix) })
	for name := range r.ledgers {
		s.Loaded = append(s.Loaded, name)
	}
	if r.pyramid != nil {
		s.Loaded = slices.AppendSeq(s.Loaded, maps.Keys(r.pyramid.saved.tried))
	}
	return s
}

// loadLedger reads all segments of lost members and earlier attempts; each is read by one member
// that can see it. It skips tiles whose rows are all in have, by stage. It returns the results by
// member, or nil if there are no segments.
func (r *Rank) loadLedger(ctx context.Context, claims []claim, have []rowSet, items map[cascade.Key]bool) ([]ledgerContent, error) {
	mine, any := r.assignSegments(claims)
	if !any {
		return nil, nil
	}
	r.fetchMirror(ctx, mine, claims, items)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx) // an incomplete file must not count as read
	}
	all, err := allgather(ctx, r.world, r.load(mine, have, items))
	if err != nil {
		return nil, fmt.Errorf("collect the contents of the ledger from all ranks: %w", err)
	}
	r.recordInputSums(all)
	return all, nil
}

// assignSegments returns the segments that this member must read, including its own, and whether
// there are any segments at all. All members compute the same assignment.
func (r *Rank) assignSegments(claims []claim) (mine []string, any bool) {
	readers, loaded := make(map[string][]int), make(map[string]int)
	var names []string
	for m, c := range claims {
		for _, name := range c.Loaded {
			if _, ok := loaded[name]; !ok {
				loaded[name] = m
			}
		}
		for _, name := range slices.Concat(c.Seen, c.Loaded) {
			if readers[name] == nil {
				names = append(names, name)
			}
			readers[name] = append(readers[name], m)
		}
	}
	staying := make([]int, max(1, r.job.ranks(len(claims))-r.job.Leaving))
	for m := range staying {
		staying[m] = m
	}
	for name := range claims[r.job.Head].Mirrored {
		if readers[name] == nil {
			names, readers[name] = append(names, name), staying
		}
	}
	slices.Sort(names)
	for i, name := range names {
		reader := readers[name][i%len(readers[name])]
		if has, ok := loaded[name]; ok {
			reader = has
		}
		if writer := slices.IndexFunc(claims, func(c claim) bool { return c.wrote(name) }); writer >= 0 {
			reader = writer
		}
		any = true
		if reader == r.world.Rank() {
			mine = append(mine, name)
		}
	}
	return mine, any
}

// wrote reports whether the member itself wrote a segment.
func (s ledgerView) wrote(name string) bool {
	return s.Writes != "" && strings.HasPrefix(name, s.Writes)
}

// load reads segments. It skips tiles whose rows are all in have, by stage, and the given items.
func (r *Rank) load(names []string, have []rowSet, items map[cascade.Key]bool) ledgerContent {
	defer r.meter.time(checkpoint)()
	stages := r.picture.stages
	last := len(stages) - 1
	found := ledgerContent{Stored: make([][]kernels.Rows, len(stages))}
	r.storedTiles = make([][]storedTile, len(stages)+1)
	for _, name := range names {
		if strings.Contains(name, itemMark) {
			if k, ok := r.adoptItem(name, items); ok {
				found.Items = append(found.Items, k)
			}
			continue
		}
		l, ok := r.segment(name)
		if !ok {
			continue // unreadable segments are ignored
		}
		for i, e := range l.Entries() {
			stage, encoded := min(e.Stage, last), e.Stage == last+1 && r.encoder != nil // see encodeNew
			if stage < 0 || e.Hi > stages[stage].Out.Height || !encoded && (e.Stage > last || e.RowBytes != stages[stage].LocalBytes()) {
				continue
			}
			rows := kernels.Rows{Lo: e.Lo, Hi: e.Hi}
			if have[stage].within(rows).len() == rows.Len() {
				continue
			}
			switch {
			case e.Stored && (stage == last || stages[stage].Global() != nil):
				if l.isIntact(i) {
					found.Stored[stage] = append(found.Stored[stage], rows)
					r.storedTiles[e.Stage] = append(r.storedTiles[e.Stage], storedTile{rows, l, i})
				}
			case !e.Stored && e.Stage == last:
				found.InPlace = append(found.InPlace, placedEntry{e, l.member})
			}
		}
		for group, sum := range l.Inputs() {
			found.Inputs = binary.LittleEndian.AppendUint64(found.Inputs, uint64(group))
			found.Inputs = binary.LittleEndian.AppendUint64(found.Inputs, sum)
		}
	}
	for _, tiles := range r.storedTiles {
		slices.SortFunc(tiles, func(a, b storedTile) int { return a.Lo - b.Lo })
	}
	return found
}

// segment returns a segment. It reads the segment if that has not been done yet, or if the segment
// may have grown.
func (r *Rank) segment(name string) (loadedSegment, bool) {
	l, known := r.ledgers[name]
	if known && !strings.HasPrefix(name, r.checkpoints.name+".") {
		return l, true
	}
	s, err := ledger.Open(filepath.Join(r.checkpoints.Dir, name), r.checkpoints.ID)
	if err != nil {
		return l, false
	}
	if known {
		l.Close()
		l.Segment = s // contains the same entries, and possibly more
	} else {
		l = loadedSegment{s, r.writerOf(name), make(map[int]bool)}
	}
	r.ledgers[name] = l
	return l, true
}

// isIntact reports whether the rows of a tile are undamaged, so that other ranks can rely on them.
func (l loadedSegment) isIntact(i int) bool {
	sound, known := l.checked[i]
	if !known {
		e := l.Entries()[i]
		sound = l.Read(i, newRows(e.Hi-e.Lo, e.RowBytes)) == nil
		l.checked[i] = sound
	}
	return sound
}

// writerOf returns the member of this attempt that wrote a segment, or -1.
func (r *Rank) writerOf(name string) int {
	var member int
	if _, err := fmt.Sscanf(strings.TrimPrefix(name, r.checkpoints.Name), "-m%d.", &member); err != nil || !strings.HasPrefix(name, r.checkpoints.Name) {
		return -1
	}
	return member
}

// ErrNotRestored means that this rank can no longer read rows that it has promised to other ranks.
// Its replacement will not promise them.
var ErrNotRestored = errors.New("data in the ledger is damaged")

// restore returns rows of a stage's result from the ledger.
func (r *Rank) restore(stage int, want kernels.Rows) ([][]byte, error) {
	top, rows, err := r.restoreTile(stage, want)
	if err != nil {
		return nil, err
	}
	return rows[want.Lo-top : want.Hi-top], nil
}

// restoreTile returns a whole tile of the ledger that contains the wanted rows, and its first row.
func (r *Rank) restoreTile(stage int, want kernels.Rows) (top int, rows [][]byte, err error) {
	var tiles []storedTile
	if stage < len(r.storedTiles) {
		tiles = r.storedTiles[stage]
	}
	end, _ := slices.BinarySearchFunc(tiles, want.Lo+1, func(t storedTile, lo int) int { return t.Lo - lo })
	for _, t := range slices.Backward(tiles[:end]) {
		if t.Hi < want.Hi {
			continue
		}
		rows := newRows(t.Len(), t.in.Entries()[t.entry].RowBytes)
		if t.in.Read(t.entry, rows) != nil {
			continue // another copy may be intact
		}
		r.meter.countRestored(t.in.member)
		return t.Lo, rows, nil
	}
	return 0, nil, fmt.Errorf("restore rows %v of stage %d: %w", want, stage, ErrNotRestored)
}

// verifyInPlace compares OUTPUT with the ledger. Tiles that match, and are not in done, count as
// written.
func (r *Rank) verifyInPlace(all []ledgerContent, done rowSet) error {
	var todo []placedEntry
	for _, found := range all {
		for _, e := range found.InPlace {
			if rows := (kernels.Rows{Lo: e.Lo, Hi: e.Hi}); done.within(rows).len() < rows.Len() {
				todo = append(todo, e)
			}
		}
	}
	if len(todo) == 0 {
		return nil
	}
	defer r.meter.time(checkpoint)()
	f, err := r.job.Output.open(r.life)
	if err != nil {
		return &OutputError{r.job.Output.Name, err}
	}
	defer f.Close()
	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0))
	for _, e := range todo {
		g.Go(func() error {
			rows := newRows(e.Hi-e.Lo, e.RowBytes)
			if r.picture.Output.ReadBack(f, e.Lo, rows) == nil && ledger.Sum(rows) == e.Sum {
				r.add(&r.written, kernels.Rows{Lo: e.Lo, Hi: e.Hi})
				r.meter.countRestored(e.Member)
				r.meter.rows.Add(int64(e.Hi - e.Lo))
			}
			return nil // a tile that does not match is computed again
		})
	}
	return g.Wait()
}

// recordInputSums stores the checksums of INPUT from earlier reads.
func (r *Rank) recordInputSums(all []ledgerContent) {
	for _, found := range all {
		for b := found.Inputs; len(b) >= 16; b = b[16:] {
			r.inputSums[int64(binary.LittleEndian.Uint64(b))] = binary.LittleEndian.Uint64(b[8:])
		}
	}
}

// groupBytes is the approximate size of the rows of INPUT that share a checksum.
const groupBytes = 4 << 10

// narrowedGroups is the number of the first group if only some columns are read. The ledger may also have
// checksums of whole rows.
const narrowedGroups = 1 << 40

// checked returns a reader of INPUT that fails if rows differ from an earlier read.
func (r *Rank) checked(read kernels.Reader) kernels.Reader {
	return func(y int, dst [][]byte) error {
		if err := read(y, dst); err != nil {
			return err
		}
		return r.checkInput(y, dst)
	}
}

func (r *Rank) checkInput(y int, dst [][]byte) error {
	writing := !r.checkpoints.inactive() && r.source.Direct()
	if len(r.inputSums) == 0 && !writing {
		return nil
	}
	rowBytes := r.picture.stages[0].In.RowBytes()
	group := max(1, groupBytes/rowBytes)
	height := r.picture.stages[0].In.Height
	first := (y + group - 1) / group
	var sums []uint64
	var base int64
	if r.picture.narrowed {
		base = narrowedGroups
	}
	if r.job.Table.Name != "" { // an attempt without a table may have read fewer bands
		base += 2 * narrowedGroups
	}
	for g := first; g*group < y+len(dst); g++ {
		end := min((g+1)*group, height)
		if end > y+len(dst) {
			break
		}
		sum := ledger.Sum(dst[g*group-y : end-y])
		if before, ok := r.inputSums[base+int64(g)]; ok && before != sum {
			return &raster.InputError{Name: r.job.Input.Name, Err: fmt.Errorf("rows %d to %d: %w", g*group, end-1, ErrInputChanged)}
		}
		sums = append(sums, sum)
	}
	if writing && len(sums) > 0 {
		r.checkpoints.record(func(w *ledger.Writer) error { return w.AddInput(base+int64(first), sums) })
	}
	return nil
}

// ErrInputChanged means that INPUT has changed since the job began.
var ErrInputChanged = links.ErrChanged
