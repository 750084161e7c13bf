package compute

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/table"
	"halorun/internal/worker"
	"halorun/internal/worker/grid"
	"halorun/kernels"
)

// Caller is what an image needs to run the operations python and exec.
type Caller struct {
	Workers Workers `json:"-"`              // of this process
	Name    string  `json:"name,omitempty"` // of INPUT, without its folder
	Page    int     `json:"page,omitempty"`
	// Plane is nil unless the page is a plane of a stack, which it then describes.
	Plane *metadata.Image `json:"-"`
	// Borrowed says that the trial calls were those of another image.
	Borrowed bool `json:"borrowed,omitempty"`
	// Call stands for the code with batch-images. Without it, the image is a batch of one.
	Call *Call `json:"-"`
}

// blame adds the page of a stack to an error of the user's code. If the code has returned another
// kind of array for this plane than expected, the error becomes a raster.InputError.
func (c Caller) blame(err error) error {
	e, ok := errors.AsType[*worker.Error](err)
	if !ok || c.Plane == nil {
		return err
	}
	e.Text = notice.Textf("page %d: %s", c.Page, e.Text)
	if e.Differs {
		line, _, _ := strings.Cut(e.Error(), "\n")
		return &raster.InputError{Name: c.Name, Err: errors.New(line)}
	}
	return err
}

// Workers is a *worker.Pool, except in tests.
type Workers interface {
	Start(context.Context, []kernels.UserCode) error
	Try(context.Context, kernels.UserCode, worker.Block) (worker.Result, error)
	Call(ctx context.Context, code kernels.UserCode, blocks []worker.Block, results [][]byte) ([]worker.Result, error)
}

// NewGrid returns the blocks of a stage of a part, or nil if it runs no code. Their notices go to w, which may be nil.
func (c Caller) NewGrid(life context.Context, part Part, stage int, w *kernels.Watcher) *grid.Grid {
	op := part.Image.Stages[stage].Grid()
	if op == nil {
		return nil
	}
	p, stage := part.calling(stage)
	earlier := slices.DeleteFunc(slices.Clone(p.Stages[:stage]), func(s kernels.Stage) bool { return s.Grid() == nil })
	seen := p.Transforms[len(earlier)]
	image, columns := seen.Of(*cmp.Or(c.Plane, &p.Input.Image)), cmp.Or(p.CodeColumns, new(table.Same))
	// The first block that is computed is the one that a trial call would get.
	first := grid.CornerOf(op, max(0, slices.Index(op.Skipped, false)))
	call := func(ctx context.Context, code kernels.UserCode, blocks []worker.Block, results [][]byte) ([]worker.Result, error) {
		for i := range blocks {
			b := &blocks[i]
			b.Name, b.Page, b.Image, b.WithBands = c.Name, c.Page, image, p.Input.WithBands
			b.StepZ = stepZ(p.AxisZ, image)
			b.Input = p.OnInput(seen)
		}
		exchange := c.Workers.Call
		if c.Call != nil && code.Images > 0 {
			exchange = c.Call.exchange
		}
		returned, err := exchange(ctx, code, blocks, results)
		if err != nil {
			return nil, c.blame(err)
		}
		if code.Returns == kernels.ReturnsRows {
			for i := 0; i < len(blocks) && err == nil; i++ {
				returned[i].Rows, err = c.placeRows(columns, code, blocks[i], returned[i].Rows)
			}
			return returned, err
		}
		if b := blocks[0]; c.Borrowed && slices.Equal(b.Corner(), first) && !marksAs(kindReturned(code, returned[0], b), code) {
			return nil, &worker.Error{Text: notice.Quote(code.Op) + " returned another kind of array than for an earlier image", Differs: true}
		}
		return returned, nil
	}
	blocks := grid.New(op, grid.Config{Life: life, Call: call, Note: w.Note, Memory: op.BlockMemory(p.Limited), Scratch: p.Output.Scratch})
	if seen.First {
		blocks.OwnNodata = p.Input.OwnNodata
	}
	return blocks
}

// stepZ returns the distance between planes in the unit of the image's pixel size, or 0 if it is
// unknown.
func stepZ(z metadata.Axis, image metadata.Image) float64 {
	if image.PixelSize() == nil {
		return 0
	}
	return math.Abs(z.StepIn(image.Place.Unit))
}
