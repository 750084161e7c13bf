package compute

import (
	"cmp"
	"context"
	"io"
	"time"

	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/internal/spill"
	"halorun/internal/worker/grid"
	"halorun/kernels"
)

// Thread is what one goroutine needs to run tasks. It needs Input, Rows or Blocks; all other fields are optional.
type Thread struct {
	Input  *raster.Reader
	Memory int64          // for what the thread decodes by itself; 0 is raster.Options.Memory
	Rows   kernels.Reader // gives the rows that Layout.Reads names
	Blocks *grid.Run      // gives the rows of Part.AfterCalls

	// Life ends the calls of user code instead of the context of the work, which would kill their process.
	// It may be nil.
	Life context.Context

	Caller  Caller
	Watcher *kernels.Watcher
	Budget  kernels.Room // of each decision that the thread resolves by itself

	TileRows  int // of the plan
	AskedRows int // of the user; without them, a wide plane of a stack gets lower tiles

	// Begin is called at least once before any work on a tile, with a row of that tile in its plane.
	Begin func(y int) error
	// Progress often gets the share of the work that is done, from 0 to 1.
	Progress func(done float64)
	// Worked gets the time for some rows of a stack's plane, and whether they were its last ones.
	Worked func(plane int, took time.Duration, last bool)
	// Copied gets a plane whose rows came from recipe.PageFiles.
	Copied func(plane int)
	// Table calls fill with the writer for a table. In a stack, plane is a result of recipe.Stack.TableAt.
	Table func(plane int, fill func(io.Writer) error) error

	plane, samples planeInput // of the first stage, and of the table; nil unless the thread computes a whole plane
	buffers        *buffers
	frames         *frames     // nil unless the stack HoldsFrames
	window         frameWindow // the input of the plane's HeldStage, or nil
	stepRows       int         // unless 0, the rows after which a tile can be cancelled

	// The tasks of one call of Compute share these.
	pipeline *kernels.Pipeline
	tile     [][]byte
	highest  int // rows of any task
}

// buffers is the memory that a thread uses again for each plane.
type buffers struct {
	tile   []byte
	planes planePool
}

// Compute runs the tasks of some runs of a stage.
func (t Thread) Compute(ctx context.Context, p Part, stage int, runs []kernels.Rows, put Consumer) error {
	tasks, progress := p.Tasks(stage, runs), shares{to: t.Progress}
	t.buffers = cmp.Or(t.buffers, new(buffers))
	for _, task := range tasks {
		t.highest, progress.all = max(t.highest, task.Rows.Len()), progress.all+task.Len()
	}
	if s, ok := p.Layout.(*stack); ok && s.image.HoldsFrames() {
		t.frames = &frames{useCounts: s.eachRead(tasks, func(int, kernels.Rows) {}), held: make(map[frame]spill.Region)}
		t.frames.calls = make(map[batchWindow][]*Call)
		t.frames.space.Create = scratch.ForAllocator(s.image.Output.Scratch)
		defer t.frames.space.Close()
	}
	return t.withRows(p, tasks, func(t *Thread, tasks []Task) error {
		for _, task := range tasks {
			t.Progress = progress.next(task.Len())
			if err := t.begin(ctx, task.Rows.Lo); err != nil {
				return err
			}
			if err := p.Run(ctx, t, task, put); err != nil {
				return err
			}
		}
		return nil
	})
}

// withRows calls use for each run of tasks that have the same input. It gives the thread its Rows if it lacks them, unless
// each plane must be read by itself.
func (t Thread) withRows(p Part, tasks []Task, use func(*Thread, []Task) error) (err error) {
	for len(tasks) > 0 && err == nil {
		first, n := tasks[0], 1
		for n < len(tasks) && tasks[n].input == first.input {
			n++
		}
		run := func(read kernels.Reader) error {
			own := t
			own.Rows = read
			return use(&own, tasks[:n])
		}
		switch {
		case t.Rows == nil && first.input != nil:
			err = first.input.decode(t.Input, p.Reads(tasks[:n]), t.Memory, run)
		case t.Rows == nil && t.plane != nil:
			err = t.plane(cmp.Or(p.Reads(tasks)...), p.Image.Stages[first.Stage].Input(), run)
		default:
			err = run(t.Rows)
		}
		tasks = tasks[n:]
	}
	return err
}

// forPlane returns the thread that computes one plane from an input.
func (t Thread) forPlane(in planeInput) Thread {
	t.Rows = nil
	t.plane, t.samples = in, in
	return t
}

func (t *Thread) begin(ctx context.Context, y int) error {
	if t.Begin == nil {
		return context.Cause(ctx)
	}
	return t.Begin(y)
}

// advance reports that some of all rows are done.
func (t *Thread) advance(rows, all int) {
	if t.Progress == nil {
		return
	}
	if t.Blocks != nil {
		rows += t.Blocks.Ahead()
	}
	t.Progress(float64(rows) / float64(all))
}

func (t *Thread) worked(plane int, since time.Time, last bool) {
	if t.Worked != nil {
		t.Worked(plane, time.Since(since), last)
	}
}

// shares divides a Thread.Progress among successive pieces of work.
type shares struct {
	to        func(float64)
	done, all int // rows
}

// next returns the Progress for a piece with so many rows.
func (s *shares) next(rows int) func(float64) {
	if s.to == nil {
		return nil
	}
	before := s.done
	s.done += rows
	return func(done float64) { s.to((float64(before) + done*float64(rows)) / float64(s.all)) }
}
