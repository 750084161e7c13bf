package sink

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/rowset"
	"halorun/internal/storage"
	"halorun/internal/storage/mirror"
	"halorun/internal/testutil/testsample"
	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/plan"
	"halorun/ranks/sink/upload"
)

var terapixel = flag.Bool("terapixel", false, "also simulate a terapixel on 1,000 ranks")

// scale is the size of a simulated job, which writes a grey COG.
type scale struct{ ranks, threads, width, height, section int }

// The head's bytes and steps in each phase are within one limit for each rank, thread, chunk row and chunk. If a phase
// did something for each pair of a rank and a chunk row, the largest job would exceed that.
func TestHeadGrowsWithTheSum(t *testing.T) {
	const width, low, high = 1 << 15, 1 << 14, 1 << 17
	scales := []scale{{4, 2, width, low, 2048}, {1000, 2, width, low, 2048}, {4, 2, width, high, 2048}, {1000, 2, width, high, 2048}}
	if *terapixel {
		scales = append(scales, scale{1000, 8, 1e6, 1e6, 0})
	}
	seed := testsample.Seed(t)
	for _, size := range scales {
		s := newSimulation(t, size, seed)
		s.run()
		rows := s.head.count()
		t.Logf("%+v: %d chunk rows, %d chunks, %d rounds of seams", size, rows, s.chunks, s.rounds)
		t.Logf("%.1f GB in OUTPUT; %.1f GB of an upload go to another rank", float64(s.written)/1e9, float64(s.toSenders)/1e9)
		units := int64(size.ranks*size.threads + rows + s.chunks/16)
		for _, phase := range s.phases {
			c := s.costs[phase]
			t.Logf("%-12s %7.2f MB in messages, %7.1f MB allocated, %5.2f s; for each unit %d and %d bytes",
				phase, float64(c.bytes)/1e6, float64(c.allocated)/1e6, c.processor.Seconds(), c.bytes/units, c.allocated/units)
			const mostBytes, mostAllocated = 600, 3000
			if c.bytes > mostBytes*units || c.allocated > mostAllocated*units {
				t.Errorf("%+v, %s: %d bytes in messages and %d allocated, for %d units", size, phase, c.bytes, c.allocated, units)
			}
		}
	}
}

// simulation has the real head of a job. Its members have only the keys of their items.
type simulation struct {
	account
	scale
	rng      *rand.Rand
	layout   compute.Layout
	shape    cascade.Shape
	head     *levels
	products map[cascade.ChunkRow][]cascade.Key
	plan     plan.Plan

	items   []map[cascade.Key]bool // by member, like the next two
	made    [][]cascade.ChunkRow
	closed  []map[cascade.ChunkRow]bool
	orphans map[string]cascade.Key // files in a folder that all members see

	chunks, rounds     int
	written, toSenders int64
}

func newSimulation(t *testing.T, size scale, seed uint64) *simulation {
	q := recipe.Request{Recipe: recipe.Recipe{Ops: []string{"blur"}, Format: "cog"}, Output: "out.tif"}
	reading := raster.Reading{Direct: true, Parts: true, Chunks: chunkrows.Grid{Height: 512, Width: 512}}
	p, err := q.Describe(raster.Info{
		Image: metadata.Image{Width: size.width, Height: size.height, Channels: 1},
		Depth: 8, Format: "tiff",
	}, reading)
	if err != nil {
		t.Fatal(err)
	}
	p = compute.InSections(p, size.section)
	s := &simulation{
		account: account{t: t, members: size.ranks, costs: make(map[string]*cost)}, scale: size, rng: rand.New(rand.NewPCG(seed, 55)),
		layout: compute.NewLayout(p), shape: p.Output.Chunks().Shape,
		head:     newLevels(newMember(Config{Output: p.Output, Notify: func([]string) {}})),
		products: make(map[cascade.ChunkRow][]cascade.Key), orphans: make(map[string]cascade.Key),
		made: make([][]cascade.ChunkRow, size.ranks),
	}
	for range size.ranks {
		s.items, s.closed = append(s.items, make(map[cascade.Key]bool)), append(s.closed, make(map[cascade.ChunkRow]bool))
	}
	for b := range s.head.cascade.All() {
		for _, k := range s.shape.Fragments(b) {
			from := cascade.ChunkRow{Level: b.Level - 1, Row: k.From}
			s.products[from] = append(s.products[from], k)
		}
	}
	return s
}

func (s *simulation) run() {
	s.begin("first plan")
	s.onHead(func() { s.head.todo = s.head.cascade.Missing(nil) })
	s.decide()
	s.compute(0.3)

	s.begin("lost rank")
	s.lose(s.rng.IntN(s.ranks))
	s.recover(false)
	s.compute(0.9)

	s.begin("resume")
	clear(s.orphans) // the members have adopted them
	for m := range s.ranks {
		s.lose(m)
	}
	s.recover(true)
	s.compute(1)

	s.begin("seams")
	s.closeSeams()
	s.place()
}

// decide makes a plan for what is left.
func (s *simulation) decide() {
	readers := gather(&s.account, slices.Repeat([]bool{true}, s.ranks))
	s.plan = broadcast(&s.account, func() plan.Plan {
		out := s.head.demands(true)
		addDone(&out, s.head.cascade.Planes, s.head.todo, 0)
		part := s.layout.Next(compute.State{Done: out.Done})
		s.layout = part.Layout
		out.Done, s.head.left = part.Done, s.head.reducedRows()
		s.head.load = make([]int, s.ranks)
		return plan.Decide(plan.Job{
			Stages: part.Image.Stages, Plane: plan.AllPlanes, Regions: part.Orders, Input: plan.Input{Readers: readers}, Output: out,
			Ranks: s.ranks, Threads: s.threads, Spread: true, MostRows: []int{out.ChunkHeight},
		})
	})
	clear(s.made)
}

// compute lets each thread make about a share of its chunk rows, from the first one on.
func (s *simulation) compute(share float64) {
	height := s.shape.Chunk.Height
	for thread, runs := range s.plan.Last().Runs {
		var all []cascade.ChunkRow
		for _, task := range s.layout.Tasks(0, runs) {
			for y := task.Rows.Lo; y < task.Rows.Hi; y += height {
				all = append(all, s.shape.InSection(task.Columns.Lo/s.shape.Section, y/height))
			}
		}
		for _, b := range all[:int(share*float64(len(all))+s.rng.Float64()*0.99)] {
			s.make(thread/s.threads, b)
		}
	}
}

// make does to the keys what cascade.Thread.Make does.
func (s *simulation) make(m int, b cascade.ChunkRow) {
	items, fragments := s.items[m], s.shape.Fragments(b)
	if !s.head.todo.Wants(b) || slices.ContainsFunc(fragments, func(k cascade.Key) bool { return !items[k] }) {
		return
	}
	items[b.Chunks()] = true
	if b.Level > 0 {
		s.made[m] = append(s.made[m], b)
	}
	for _, k := range fragments {
		delete(items, k)
	}
	for _, k := range s.products[b] {
		if s.head.todo.Wants(k.ChunkRow) {
			items[k] = true
			s.make(m, k.ChunkRow)
		}
	}
}

// lose replaces a member. Its items stay in the ledger.
func (s *simulation) lose(m int) {
	for k := range s.items[m] {
		s.orphans[fmt.Sprintf("1234abcd-m%d.item_%d_%d_%d_10_0.seg", m, k.Level, k.Row, k.From)] = k
	}
	s.items[m] = make(map[cascade.Key]bool)
}

// shareLedger returns by member the orphans that it reads. mirrored says that a store has them, too.
func (s *simulation) shareLedger(mirrored bool) []checkpoint.Share {
	names := gather(&s.account, slices.Repeat([]string{"1234abcd-m1000"}, s.ranks))
	broadcast(&s.account, func() []string { return names })
	seen, stored := slices.Sorted(maps.Keys(s.orphans)), make(mirror.Listing)
	for i := 0; mirrored && i < len(seen); i++ {
		stored[seen[i]] = []mirror.Chunk{{End: 4 << 20}, {At: 4 << 20, End: 8 << 20}}
	}
	digest, views := checkpoint.Digest(seen), make([]checkpoint.View, s.ranks)
	for m, tells := range consult(&s.account, slices.Repeat([]uint64{digest}, s.ranks), checkpoint.Reporters) {
		views[m] = checkpoint.View{Own: len(s.items[m]) > 0, Digest: digest}
		if tells {
			views[m].Seen = seen
		}
	}
	return consult(&s.account, views, func(all []checkpoint.View) []checkpoint.Share { return checkpoint.Assign(all, stored, s.ranks) })
}

// recover begins an epoch in which nothing that was made is lost.
func (s *simulation) recover(mirrored bool) {
	runs, claims := make([][][]kernels.Rows, s.ranks), make([]itemClaim, s.ranks)
	for m, share := range s.shareLedger(mirrored) {
		runs[m], claims[m] = s.plan.Last().ThreadsOf(m, s.threads), s.head.claim(slices.Collect(maps.Keys(s.items[m])))
		for _, name := range share.Files {
			claims[m].Orphans = append(claims[m].Orphans, s.orphans[name])
		}
	}
	gather(&s.account, runs)
	all := newInventory(s.head.cascade.Planes)
	for m, wanted := range consult(&s.account, claims, all.wanted) {
		claims[m] = s.head.claim(wanted)
		for _, k := range wanted {
			s.items[m][k] = true
		}
	}
	claims = gather(&s.account, claims)
	left := broadcast(&s.account, func() remainder { return all.remainder(claims, false) })
	s.head.todo = s.head.cascade.TodoOf(left.Todo)
	for _, k := range s.orphans {
		if k.IsChunks() && s.head.todo.Wants(k.ChunkRow) {
			s.t.Fatalf("%+v is in the ledger, and is made again", k)
		}
	}
	s.decide()
}

func (s *simulation) closeSeams() {
	for ; ; s.rounds++ {
		all := make([]seamReport, s.ranks)
		for m, items := range s.items {
			all[m].Made, s.made[m] = s.made[m], nil
			for k := range items {
				if k.IsFragment() && !s.closed[m][k.ChunkRow] {
					all[m].Fragments = append(all[m].Fragments, k)
				}
			}
		}
		work := consult(&s.account, all, func(all []seamReport) []seamWork {
			work, err := s.head.lastRound(all)
			s.must(err)
			return work
		})
		if work[0].Over {
			return
		}
		for m, w := range work {
			for _, move := range w.Moves {
				if !s.items[move.Sender][move.Key] || move.Sender != m && move.Receiver != m {
					s.t.Fatalf("member %d gets %+v", m, move)
				}
				s.items[move.Receiver][move.Key] = true
			}
		}
		for m, w := range work {
			for _, b := range w.Closed {
				s.closed[m][b] = true
			}
			for _, b := range w.Make {
				s.make(m, b)
			}
		}
	}
}

// collect gives the head all pieces. A chunk has about half the size of its samples.
func (s *simulation) collect(sized bool) (all []piece) {
	shape, pieces := s.shape, make([][]piece, s.ranks)
	s.chunks = 0
	for m, items := range s.items {
		for _, run := range rowset.Cut(s.head.claim(slices.Collect(maps.Keys(items))).Chunks, 1) {
			p := piece{Key: run.Lo}
			for range (shape.NeedsColumns(s.head.cascade.At(p.Key)).Len()-3)/shape.Chunk.Width + 1 { // without a neighbour's columns
				if sized {
					p.Sizes, s.chunks = append(p.Sizes, 100_000+s.rng.Uint32N(60_000)), s.chunks+1
				}
			}
			pieces[m] = append(pieces[m], p)
		}
	}
	pieces = gather(&s.account, pieces)
	s.onHead(func() {
		var err error
		all, err = s.head.byKey(pieces, s.head.count())
		s.must(err)
	})
	return all
}

// place places the same pieces in all three ways.
func (s *simulation) place() {
	s.begin("folder")
	all := s.collect(false)
	scatter(&s.account, func() []places {
		runs, _ := runsOf(all, 0)
		return places{Runs: runs}.byMember(s.ranks)
	})

	s.begin("file")
	all = s.collect(true)
	var to places
	for _, own := range scatter(&s.account, func() []places {
		var err error
		to.frame, err = s.head.frame(all)
		s.must(err)
		to.Runs, to.end = runsOf(all, int64(len(to.frame.Header)))
		return to.byMember(s.ranks)
	}) {
		for _, r := range own.Runs {
			s.written += r.Size
		}
	}

	s.begin("parts") // an upload has the steps of a file up to its frame, and then these
	layout, uploaded := upload.Layout{Limits: storage.Limits{Count: 10_000, Least: 5 << 20, Most: 5 << 30}, Pieces: len(all) + 2}, int64(0)
	for m, parts := range scatter(&s.account, func() [][]upload.Part {
		_, missing, err := layout.Plan(framed(all, to.frame, 0), nil)
		s.must(err)
		return upload.ByMember(missing, s.ranks)
	}) {
		for _, p := range parts {
			if p.Sender == m {
				uploaded += p.Size
			} else {
				s.toSenders += p.Runs[0].Size
			}
		}
	}
	if header := int64(len(to.frame.Header)); s.written != to.end-header || uploaded != to.end+int64(len(to.frame.Trailer)) {
		s.t.Errorf("%d bytes are written and %d uploaded, of %d with a header of %d", s.written, uploaded, to.end, header)
	}
}
