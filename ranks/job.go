package ranks

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"halorun/internal/machine"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/ranks/checkpoint"
	"halorun/ranks/sink"
)

// Options say how ranks work, on one image and on many. None changes the bytes of a result.
type Options struct {
	TileRows int  `json:"tile_rows"` // 0: chosen by the head
	Fsync    bool `json:"fsync"`     // wait until OUTPUT is on the disk
	// Split is the number of pixels beyond which all ranks may share one of many images, or a plane that needs a decision.
	Split int64 `json:"split"`
}

// Job describes a job on one image. All members on the head's host get the same Job; members on
// other hosts get the result of Elsewhere.
type Job struct {
	// Ranks is the number of members that compute, which have the lowest numbers. 0 means all
	// members; Head is then 0.
	Ranks int `json:"ranks"`
	// Head is the member on the machine where Halorun was started. It reads INPUT, writes OUTPUT
	// and decides the plan. It is one of the ranks, or an additional member after them if that
	// machine does not compute.
	Head int `json:"head"`
	// Leaving is how many of the Ranks, the last ones, get no rows and hand over those that they have.
	// Each of them then calls Drained.
	Leaving int    `json:"-"`
	Drained func() `json:"-"`
	Gate    *Gate  `json:"-"` // of this member; may be nil
	// CutOff, unless nil, is called once if this member goes on without a store that the head can reach.
	CutOff func(error) `json:"-"`

	Input           File           `json:"input"`
	InputID         *InputID       `json:"input_id"` // INPUT when the job began; nil to skip the check
	Output          File           `json:"output"`
	recipe.Recipe                  // with a Format
	recipe.Findings                // the result of Inspect
	Caller          compute.Caller `json:"caller,omitzero"`
	// Caches has what this process keeps between two openings of INPUT.
	Caches raster.Resources `json:"-"`
	// Table, if it has a Name, gets the lines of package table. Its Path is an existing file, which the
	// head fills from its beginning, in any epoch. It is complete when Run succeeds on the head.
	Table File `json:"table,omitzero"`
	// Outlines gives the rows of objects their outlines.
	Outlines bool `json:"outlines,omitempty"`
	// TableKey is the name of a stack in the column picture of its table; "" leaves that column out.
	TableKey string `json:"table_key,omitempty"`
	// TimesPlanes asks for Result.PlaneSeconds.
	TimesPlanes bool `json:"times_planes,omitempty"`

	// Section is the least width of the ranges of columns into which the image is divided. With 0
	// only a wide image is divided, and with WholeRows none.
	Section int `json:"section,omitempty"`

	Options
	Shrink int `json:"shrink"` // number of times to halve the tile height, to save memory
	// Crowded has the ranks that replace lost ones on a host without a free slot.
	Crowded []int `json:"-"`
	machine.Resources
	Decoder   int64 `json:"decoder"`              // minimum for decoding INPUT, within Memory; see FitMemory
	ChunkRows int64 `json:"chunk_rows,omitempty"` // for the chunk rows that threads collect, within Memory; see FitMemory

	Checkpoint checkpoint.Options `json:"checkpoint"`
	// Sink, unless nil, replaces sink.New.
	Sink func(sink.Config) sink.Sink `json:"-"`
}

// WholeRows is the Section of a job that has no sections, or whose checkpoints were made without them.
const WholeRows = -1

// check returns an error unless Ranks and Head match a world of the given size.
func (j Job) check(size int) error {
	ranks := j.ranks(size)
	switch {
	case ranks == size && j.Head >= 0 && j.Head < max(1, j.Ranks):
	case ranks > 0 && ranks == size-1 && j.Head == ranks:
	default:
		return fmt.Errorf("%d members do not match a job of %d ranks with head %d", size, j.Ranks, j.Head)
	}
	return nil
}

// ranks returns the number of members that compute, in a world of the given size.
func (j Job) ranks(size int) int {
	return cmp.Or(j.Ranks, size)
}

func (j Job) threads() int { return max(1, j.Threads) }

// Use makes this process reach all files of the job through s.
func (j *Job) Use(s anywhere.Store) {
	j.Input.Store, j.Output.Store, j.Table.Store, j.Checkpoint.Store = s, s, s, s
	j.Read.Reader = j.Read.Reader.In(s)
}

// Elsewhere returns the job for a member that inherits no files, such as a member on another host
// than the head. The paths stay: the member checks whether they lead to the head's files.
func (j Job) Elsewhere() Job {
	for _, f := range []*File{&j.Input, &j.Output} {
		if f.FD > 0 {
			f.FD = notInherited
		}
	}
	return j
}

// InputID identifies the content of INPUT.
type InputID struct{ storage.Identity }

// ErrInputChanged means that INPUT has changed since the job began.
var ErrInputChanged = storage.ErrChanged

// ErrTwoVersions is an ErrInputChanged after which the job's results may come from either content.
var ErrTwoVersions = fmt.Errorf("%w", ErrInputChanged)

// IdentifyInput returns the InputID of an open file.
func IdentifyInput(f storage.File) (*InputID, error) {
	id, err := storage.Identify(f, []byte("halorun"))
	return &InputID{id}, err
}

// Check returns ErrInputChanged if the file differs from the one that id identifies.
func (id *InputID) Check(f storage.File) error {
	if id == nil {
		return nil
	}
	now, err := IdentifyInput(f)
	if err == nil && (!id.Same(now.Identity) || id.Tag == "" && id.ModTime != now.ModTime) {
		err = ErrInputChanged
	}
	return err
}

// Inspect reads the header of the job's input from f. It returns the job's Image, and the Findings that the ranks need. It
// checks everything that can be checked before a rank starts. A *raster.InputError means that the input is wrong, any
// other error that the options are.
func (j Job) Inspect(ctx context.Context, f storage.File) (*recipe.Image, recipe.Findings, error) {
	o := j.readOptions()
	if j.Memory > 0 {
		o.Memory = math.MaxInt64 // FitMemory checks the limit later
	}
	in, err := raster.Open(f, j.Input.Name, o)
	if err != nil {
		return nil, recipe.Findings{}, err
	}
	return compute.Prepare(ctx, j.request(), in)
}

// Describe returns what the job makes of an input with the given header, divided into sections as
// Section asks. An error means that the options do not suit the input.
func (j Job) Describe(info raster.Info, reading raster.Reading) (*recipe.Image, error) {
	p, err := j.request().Describe(info, reading)
	if err != nil || j.Section == WholeRows {
		return p, err
	}
	return compute.InSections(p, j.Section), nil
}

// DescribeAgain describes p's input once more, with the results of the trial calls, if any.
func (j Job) DescribeAgain(p *recipe.Image, results []recipe.Kind) (*recipe.Image, error) {
	return j.request().DescribeAgain(p, results)
}

func (j Job) request() recipe.Request {
	return recipe.Request{
		Recipe: j.Recipe, Findings: j.Findings, Resources: j.Resources,
		Output: j.Output.Name, Stream: j.Output.FD != 0, Table: j.Table.Name != "", Outlines: j.Outlines,
	}
}
