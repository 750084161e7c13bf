package simulation

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"halorun/internal/raster/cascade"
	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/launcher/client"
	"halorun/ranks/checkpoint"
	"halorun/ranks/checkpoint/ledger"
	"halorun/ranks/group"
	"halorun/ranks/plan"
	"halorun/ranks/sink"
)

// The law: saved work that a member of an epoch can read is not computed again.
//
// Before each plan, all members list the records on their disks, without the help of package
// checkpoint. The head compares the draft with the result of one rank, and the plan with both.

// record is an undamaged record in a ledger.
type record struct {
	ledger.Entry
	content  []byte // of its first row
	file     string
	isChunks bool
	isOrphan bool // its writer has ended
}

// streamStage is the stage of the records that have a list of checkpoint.Appended.
const streamStage = 1<<40 - 1

// auditor is a member's sink, which also checks the law.
type auditor struct {
	sink.Sink
	*proc
	output  sink.Config
	options checkpoint.Options
	group   *group.Group
	draft   []byte // on the head: before the present plan
	plans   int
}

func (a *auditor) Close() { a.Sink.Close() }

func (a *auditor) Open(ctx context.Context, g *group.Group, resumed bool) (plan.Output, error) {
	if a.group = g; g.IsHead() {
		a.draft, _ = os.ReadFile(a.output.File.Path) // it may be a folder
	}
	a.mu.Lock()
	names, _ := ledger.Segments(a.options.Dir)
	for _, name := range names {
		a.readable[g.Epoch()] = append(a.readable[g.Epoch()], a.read(name)...)
	}
	a.mu.Unlock()
	return a.Sink.Open(ctx, g, resumed)
}

// read returns the records in a file. The caller holds cluster.mu.
func (a *auditor) read(name string) (all []record) {
	member, _, _ := strings.Cut(name, ".")
	writer := a.writers[member]
	if writer != nil && writer.wroteLate {
		return nil
	}
	path := filepath.Join(a.options.Dir, name)
	r := record{file: name, isOrphan: writer == nil || writer.ctx.Err() != nil}

	if _, item, ok := strings.Cut(name, ".item_"); ok {
		var k cascade.Key
		fmt.Sscanf(strings.ReplaceAll(item, "_", " "), "%d %d %d", &k.Level, &k.Row, &k.From)
		for _, err := range (ledger.PageFile{Path: path, ID: a.options.ID}).Pages() {
			if err != nil || k.Level > 0 || !k.IsChunks() {
				return nil
			}
		}
		r.Entry, r.isChunks = ledger.Entry{Lo: k.Row * block, Hi: (k.Row + 1) * block}, true
		return []record{r}
	}

	segment, err := ledger.Open(path, a.options.ID)
	if err != nil {
		return nil
	}
	defer segment.Close()
	for i, e := range segment.Entries() {
		if rows := rowbuf.New(e.Hi-e.Lo, e.RowBytes); !e.Stored || segment.Read(i, rows) == nil {
			r.Entry, r.content = e, rows[0]
			all = append(all, r)
		}
	}
	return all
}

func (a *auditor) Follow(ctx context.Context, p *plan.Plan) error {
	if a.group.IsHead() && a.want.files != nil {
		a.note("plan of epoch %d: OUTPUT has the rows %v; the last stage computes %v", a.group.Epoch(), p.Done, p.Last().Runs)
		if a.Kind != "stack" { // its plans are for single planes
			a.check(p)
		}
	}
	a.plans++
	return a.Sink.Follow(ctx, p)
}

func (a *auditor) check(p *plan.Plan) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if old := a.earlier.draft; old != "" && old != a.output.File.Path {
		a.broken = cmp.Or(a.broken, fmt.Errorf("the job does not continue the draft %s", old))
	}

	var stream []record
	for _, r := range a.readable[a.group.Epoch()] {
		switch {
		case r.Stage == streamStage:
			stream = append(stream, r)
		case r.isChunks && a.Kind != "blocks": // the next level may need its rows again
			a.reached(pyramidRows, r.isOrphan && p.Done.Has(kernels.Rows{Lo: r.Lo, Hi: r.Hi}))
		case r.isChunks:
			a.expect(p, r, chunkRows)
		case !r.Stored:
			a.checkInPlace(p, r)
		case r.Stage <= a.output.Stage:
			a.expect(p, r, storedTiles)
		case !a.group.Spread() && a.group.Ranks > plan.FewRanks:
			a.expect(p, r, piecesOnOneHost)
		default:
			a.expect(p, r, encodedTiles)
		}
	}
	if a.plans == 0 && !a.output.Output.InChunks() { // later, the head knows what it has written
		a.checkStream(p, stream)
	}
	delete(a.readable, a.group.Epoch())
}

// expect checks that a plan leaves out the rows of a record.
func (a *auditor) expect(p *plan.Plan, r record, how way) {
	stage := min(r.Stage, a.output.Stage)
	if again := rowset.Union(p.Stages[stage].Runs...).Within(kernels.Rows{Lo: r.Lo, Hi: r.Hi}); len(again) > 0 {
		err := fmt.Errorf("epoch %d computes the rows %v of stage %d again, which %s has saved", a.group.Epoch(), again, stage, r.file)
		a.broken = cmp.Or(a.broken, err)
	}
	a.reached(how, r.isOrphan)
	a.reached(lostRanksWork, r.isOrphan && strings.HasPrefix(r.file, a.options.Name))
}

// hasRight reports whether some bytes of the draft are those of the result. Wrong ones count for a way.
func (a *auditor) hasRight(from, to int, otherwise way) bool {
	if to > len(a.draft) {
		return false
	}
	right := bytes.Equal(a.draft[from:to], a.result()[from:to])
	a.reached(otherwise, !right)
	return right
}

func (a *auditor) result() []byte { return a.want.files[filepath.Base(a.output.File.Name)] }

func (a *auditor) checkInPlace(p *plan.Plan, r record) {
	header, _ := a.output.Output.Layout()
	if a.hasRight(int(header)+r.Lo*r.RowBytes, int(header)+r.Hi*r.RowBytes, tornRows) {
		a.expect(p, r, rowsInPlace)
	}
}

// checkStream expects the segments of the draft up to the first one that is wrong, or has no record.
func (a *auditor) checkStream(p *plan.Plan, lists []record) {
	segments, records := make(map[int]checkpoint.Appended), make(map[int]record) // by row
	for _, r := range lists {
		var some []checkpoint.Appended
		a.broken = cmp.Or(a.broken, json.Unmarshal(r.content, &some))
		for _, s := range some {
			r.Lo, r.Hi = s.Row, s.Row+a.output.Output.Encoder().SegmentRows()
			segments[s.Row], records[s.Row] = s, r
		}
	}

	at := 0
	for row := 0; segments[row].Size > 0; row = records[row].Hi {
		s := segments[row]
		for at+s.Size < len(a.result()) && ledger.Sum([][]byte{a.result()[at:][:s.Size], s.Note}) != s.Sum {
			at++ // through the header
		}
		if !a.hasRight(at, at+s.Size, tornStream) {
			return
		}
		a.expect(p, records[row], streamedRows)
		at += s.Size
	}
}

// followEpochs keeps the epoch of a rank and that of the job up to date.
func (p *proc) followEpochs(self *client.Rank) {
	for m := self.Membership; m != nil; m, _ = m.Next(self) {
		p.mu.Lock()
		p.epoch, p.latestEpoch = m.Epoch, max(p.latestEpoch, m.Epoch)
		p.wroteLate = p.wroteLate && p.epoch < p.latestEpoch
		p.mu.Unlock()
	}
}

// beforeWrite keeps a killed rank from writing. One that was only given up may still add to a file
// that its successor has already read, so the law cannot cover that file.
func (p *proc) beforeWrite(string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wroteLate = p.wroteLate || (p.ctx.Err() == nil && p.epoch < p.latestEpoch)
	return p.ctx.Err()
}
