package compute

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"halorun/internal/regions"
	"halorun/internal/rowset"
	"halorun/kernels"
)

// eachNumber lists the rows of some runs.
func eachNumber(runs []kernels.Rows) (all []int) {
	for _, run := range runs {
		for y := run.Lo; y < run.Hi; y++ {
			all = append(all, y)
		}
	}
	return all
}

// divide gives each thread some random runs of the rows that a part lacks. It cuts them only where a plan may.
func divide(rng *rand.Rand, p Part, threads int) []rowset.Set {
	units := rowset.Cut(p.todo(), max(1, p.ChunkRows))
	if p.Orders != nil {
		units = nil
		for _, u := range p.Orders[len(p.Orders)-1].Units(p.todo()) {
			units = append(units, u.Rows)
		}
	}

	all := make([]rowset.Set, threads)
	for _, unit := range units {
		thread := rng.IntN(threads)
		all[thread] = all[thread].With(unit)
	}
	return all
}

// planner computes a job as ranks would, plan by plan and thread by thread, and checks the laws of a Layout on the way.
type planner struct {
	*testing.T
	opened
	rng   *rand.Rand
	state State
	rows  map[int][]byte // by their number in State.Done
	parts []Part
}

func newPlanner(t *testing.T, rng *rand.Rand, o opened) *planner {
	state := State{Ranks: 1 + rng.IntN(2), Threads: 1 + rng.IntN(2), ChunkRows: o.image.Output.Chunks().Chunk.Height, Large: math.MaxInt64}
	if rng.IntN(2) == 0 {
		state.Large = 0
	}
	return &planner{T: t, opened: o, rng: rng, state: state, rows: make(map[int][]byte)}
}

// finish makes plans until no row is left. Some threads fail before they begin, so later plans resume the job.
func (p *planner) finish() {
	layout := NewLayout(p.image)
	for part := layout.Next(p.state); part.todo().Len() > 0; part = layout.Next(p.state) {
		p.parts = append(p.parts, part)
		if len(p.parts) > 1000 {
			p.Fatalf("the rows %v are always left", part.todo())
		}
		for _, runs := range divide(p.rng, part, p.state.Ranks*p.state.Threads) {
			if len(runs) > 0 && p.rng.IntN(4) > 0 {
				p.compute(part, runs)
			}
		}
	}
}

func (p *planner) compute(part Part, runs rowset.Set) {
	stage := len(part.Image.Stages) - 1
	tasks := part.Tasks(stage, runs)
	var numbers, counted []kernels.Rows
	for _, task := range tasks {
		numbers = append(numbers, kernels.Rows{Lo: task.Number, Hi: task.Number + task.Len()})
	}
	if !slices.Equal(eachNumber(numbers), eachNumber(runs)) {
		p.Fatalf("the tasks of %v have the rows %v", runs, numbers)
	}

	thread := p.thread()
	thread.TileRows, thread.Memory = 1+p.rng.IntN(40), p.rng.Int64N(2)
	ends := false
	put := func(tile Tile, rows [][]byte) ([][]byte, error) {
		counted, ends = append(counted, tile.Counted), tile.Ends
		p.state.Done = p.state.Done.With(tile.Rows)
		return rows, EachRow(tile.Lo, rows[:tile.Len()], func(y int, row []byte) error {
			p.rows[y] = bytes.Clone(row)
			return nil
		})
	}
	if part.Orders == nil && !part.Image.Streams() { // a plane that ranks share
		thread = thread.forPlane(thread.decoding(part.Image, part.Source))
	}
	switch {
	case stage > 0 || thread.plane != nil:
		for _, run := range runs {
			must(p.T, thread.allStages(p.Context(), part, run, put))
		}
	case part.Input != nil && p.rng.IntN(2) == 0:
		p.supplied(thread, part, runs, put)
	case part.Orders == nil:
		thread.Rows = p.in.ReadRows
		fallthrough
	default:
		must(p.T, thread.Compute(p.Context(), part, 0, runs, put))
	}

	if !slices.Equal(eachNumber(counted), eachNumber(runs)) {
		p.Fatalf("the tiles of %v count the rows %v", runs, counted)
	}
	if !ends {
		p.Fatalf("the thread may not stop after its last tile of %v", runs)
	}
}

// supplied computes some runs from rows that come as from another rank: exactly those that Reads announces.
func (p *planner) supplied(thread Thread, part Part, runs rowset.Set, put Consumer) {
	announced := part.Reads(part.Tasks(0, runs))
	cache, done := part.Input.Cache(p.in, announced, 1<<20)
	defer done()
	defer cache.Close(fs.ErrClosed)

	read, left := cache.Ranger(Spans(rowset.Union(announced))), eachNumber(announced)
	thread.Rows = func(y int, dst [][]byte) error {
		asked := eachNumber([]kernels.Rows{{Lo: y, Hi: y + len(dst)}})
		if len(asked) > len(left) || !slices.Equal(asked, left[:len(asked)]) {
			return fmt.Errorf("the rows %v do not come next in %v", asked, announced)
		}
		left = left[len(asked):]
		return read(y, dst)
	}
	must(p.T, thread.Compute(p.Context(), part, 0, runs, put))
	if len(left) > 0 {
		p.Fatalf("the announced rows %v were not read", left)
	}
}

// mustHave compares the rows of all plans with those of whole planes.
func (p *planner) mustHave(want *result) {
	out := p.image.Output
	section := out.Width * out.PixelBytes()
	if out.Section > 0 {
		section = out.Section * out.PixelBytes()
	}
	across := ceilDiv(out.Width*out.PixelBytes(), section)
	if len(p.rows) != across*len(want.rows) {
		p.Fatalf("%d rows instead of %d in each of %d sections", len(p.rows), len(want.rows), across)
	}

	for number, got := range p.rows {
		plane, left := number/out.Height/across, number/out.Height%across*section
		row := want.rows[plane*out.Height+number%out.Height][left:]
		if len(got) < min(section, len(row)) || !bytes.HasPrefix(row, got) {
			p.Fatalf("row %d differs", number)
		}
	}
}

func TestPlansDoNotMatter(t *testing.T) {
	t.Parallel()
	rng := random(t)
	chains := []string{"equalize", "blur:size=9 resize:width=150%", "otsu:over=volume dilate:size-z=3"}
	for _, r := range slices.Concat(planeReferences, stackReferences) {
		chains = append(chains, r.ops)
	}
	for _, ops := range chains {
		t.Run(ops, func(t *testing.T) {
			files := noise(rng, 2, 3+rng.IntN(2), 6+rng.IntN(150), 4+rng.IntN(12)).files(t, rng)
			want := job{ops: ops}.run(t, files[0])
			for _, i := range rng.Perm(len(files))[:2] {
				settings := []string{"block=16", "block=32 block-z=2"}[rng.IntN(2)]
				p := newPlanner(t, rng, job{ops: ops, format: "ome-zarr", settings: settings}.open(t, files[i]))
				p.finish()
				p.mustHave(want)
			}
		})
	}
}

func TestRunsOfOnePlane(t *testing.T) {
	rng := random(t)
	for _, ops := range []string{"invert", "blur:size=9", "resize:width=47%"} {
		f := noise(rng, 1, 1, 20+rng.IntN(150), 20).pgm(t)
		p := newPlanner(t, rng, job{ops: ops, format: "ome-zarr", settings: "block=16"}.open(t, f))
		p.finish()
		p.mustHave(job{ops: ops}.run(t, f))
	}
}

func TestSectionsEqualWholeRows(t *testing.T) {
	rng := random(t)
	for _, ops := range []string{"invert", "blur:size=9", "crop:x=5,y=3 dilate:size=3"} {
		for planes := 1; planes <= 2; planes++ {
			for _, height := range []int{8 + rng.IntN(40), 300} { // the tasks of a low image share their chunks
				f := noise(rng, 1, planes, height, 150+rng.IntN(100)).zarr(t, 1, 16+rng.IntN(60), 24+rng.IntN(60))
				o := job{ops: ops, format: "ome-tiff", settings: "block=16"}.open(t, f)
				o.image = InSections(o.image, 1+rng.IntN(64))
				if o.image.Output.Section == 0 {
					t.Fatalf("%s on %s has no sections", ops, f.root)
				}

				p := newPlanner(t, rng, o)
				p.finish()
				p.mustHave(job{ops: ops}.run(t, f))
			}
		}
	}
}

func TestSectionsOfEmptySpace(t *testing.T) {
	a := spot()
	o := job{ops: "dilate:size=3", format: "ome-tiff", settings: "block=64"}.open(t, a.zarr(t, 1, 32, 32))
	o.image = InSections(o.image, 128)

	p := newPlanner(t, random(t), o)
	p.finish()
	p.mustHave(&result{rows: slices.Collect(slices.Chunk(dilated(a, 1).samples, a.width))})
}

// A thread that gets no rows reports that, in every layout.
func TestFailingSupply(t *testing.T) {
	f := noise(random(t), 1, 2, 20, 100).zarr(t, 1, 16, 32)
	for _, c := range []struct {
		ops     string
		section int
	}{{"invert", 0}, {"invert", 32}, {"dilate:size-z=3", 0}} {
		o := job{ops: c.ops, format: "ome-tiff", settings: "block=16"}.open(t, f)
		part, thread := NewLayout(InSections(o.image, c.section)).Next(State{Ranks: 1, Threads: 1}), o.thread()
		thread.TileRows, thread.Rows = 8, func(int, [][]byte) error { return errBroken }

		err := thread.Compute(t.Context(), part, 0, part.todo(), discard)
		if !errors.Is(err, errBroken) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// Ranks share the planes of a stack one by one if these are large, need a decision, and are too few for the threads.
func TestSharedPlanes(t *testing.T) {
	rng := random(t)
	f := noise(rng, 1, 3, 70, 20).tiff(t)
	for _, c := range []struct {
		ops     string
		threads int
		large   int64
		shared  bool
	}{
		{ops: "equalize", threads: 8, large: 70*20 - 1, shared: true},
		{ops: "equalize", threads: 8, large: 70 * 20},
		{ops: "equalize", threads: 1},
		{ops: "invert", threads: 8},
	} {
		p := newPlanner(t, rng, job{ops: c.ops, format: "ome-zarr", settings: "block=16"}.open(t, f))
		p.state.Ranks, p.state.Threads, p.state.Large = 1, c.threads, c.large
		first := NewLayout(p.image).Next(p.state)
		if shared := first.Plane != regions.AllPlanes; shared != c.shared {
			t.Errorf("%+v: the first part is plane %d", c, first.Plane)
		}
		if all := first.todo().Len() + first.Others.Left; all != 3*70 {
			t.Errorf("%+v: the first part and the others have %d rows", c, all)
		}
	}
}

// Pages without axes may have scales of their own, which a table needs, and which only the thread of a page reads.
func TestPagesWithTableAreNotShared(t *testing.T) {
	o := job{ops: "otsu components", format: "ome-zarr", table: true}.open(t, noise(random(t), 1, 3, 20, 20).tiff(t))
	for _, guessed := range []bool{false, true} {
		o.image.Stack.Input.Series[0].Guessed = guessed
		if part := NewLayout(o.image).Next(State{Ranks: 1, Threads: 8}); part.IsLast() != guessed {
			t.Errorf("guessed axes %v: the first part is plane %d", guessed, part.Plane)
		}
	}
}

// A plane keeps its stages if the next plan has too few threads to begin sharing it.
func TestBegunPlaneStaysShared(t *testing.T) {
	o := job{ops: "equalize", format: "ome-zarr", settings: "block=16"}.open(t, noise(random(t), 1, 3, 70, 20).tiff(t))
	layout := NewLayout(o.image)
	now := State{Ranks: 1, Threads: 1, ChunkRows: 16, Begun: []int{0, 1}, Done: rowset.Set{{Hi: 70 + 32}}}

	part := layout.Next(now)
	if part.Plane != 1 {
		t.Fatalf("the part is plane %d", part.Plane)
	}
	if !slices.Equal(part.Done, rowset.Set{{Hi: 32}}) {
		t.Errorf("it has the rows %v", part.Done)
	}
	if !slices.Equal(part.Finished, rowset.Set{{Hi: 1}}) {
		t.Errorf("the planes %v are finished", part.Finished)
	}

	now.Begun, now.Same = nil, &part
	if again := layout.Next(now); again.Plane != 1 {
		t.Errorf("the same part is plane %d", again.Plane)
	}
}

func TestEachPlaneEndsOnce(t *testing.T) {
	f := noise(random(t), 2, 3, 150, 9).zarr(t, 2, 32, 9)
	for _, ops := range []string{"invert", "equalize", "dilate:size-z=3", "otsu:over=volume"} {
		o := job{ops: ops}.open(t, f)
		thread := o.thread()
		var ended []int
		thread.Worked = func(plane int, _ time.Duration, last bool) {
			if last {
				ended = append(ended, plane)
			}
		}

		o.run(t, thread)
		slices.Sort(ended)
		if !slices.Equal(ended, []int{0, 1, 2, 3, 4, 5}) {
			t.Errorf("%s: the planes %v have ended", ops, ended)
		}
	}
}

// Each volume with a decision is a part. A plan that must be for the same part keeps its volume.
func TestVolumesAreParts(t *testing.T) {
	o := job{ops: "otsu:over=volume", format: "ome-zarr"}.open(t, noise(random(t), 2, 3, 10, 10).tiff(t))
	layout, now := NewLayout(o.image), State{Ranks: 1, Threads: 1}
	first := layout.Next(now)

	now.Done = rowset.Set{{Hi: 3 * 10}}
	second := layout.Next(now)
	now.Same = &first
	same := layout.Next(now)

	if planes := []int{first.Plane, second.Plane, same.Plane}; !slices.Equal(planes, []int{0, 3, 0}) {
		t.Errorf("the parts begin with the planes %v", planes)
	}
	if left := same.todo(); left.Len() > 0 {
		t.Errorf("the finished volume lacks the rows %v", left)
	}
}
