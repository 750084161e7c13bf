package ranks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/samples"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/local"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Job describes a job on one picture. All members on the head's host get the same Job; members on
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

	Input   File     `json:"input"`
	InputID *InputID `json:"input_id"` // INPUT when the job began; nil to skip the check
	Output  File     `json:"output"`
	Recipe           // with a Format
	Caller  Caller   `json:"caller,omitzero"`
	// Table, if it has a Name, gets the table of objects with its header. Its Path is an existing file, which the
	// head fills from its beginning, in any epoch. It is complete when Run succeeds on the head.
	Table File `json:"table,omitzero"`

	TileRows int `json:"tile_rows"` // 0: chosen by the head
	Threads  int `json:"threads"`   // lanes per rank
	Shrink   int `json:"shrink"`    // number of times to halve the tile height, to save memory
	// Memory is the number of bytes that a process may use; 0 means as much as its host can spare.
	Memory  int64  `json:"memory"`
	Decoder int64  `json:"decoder"`         // minimum for decoding INPUT, within Memory; see FitMemory
	Bands   int64  `json:"bands,omitempty"` // for the rows of blocks that lanes collect, within Memory; see FitMemory
	Scratch string `json:"scratch"`         // folder for data beyond memory; "" for the host's default
	Fsync   bool   `json:"fsync"`           // sync OUTPUT before the ranks finish

	Checkpoint Checkpoint `json:"checkpoint"`
}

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

func (j Job) lanes() int { return max(1, j.Threads) }

// Use makes this process reach all files of the job through s.
func (j *Job) Use(s anywhere.Store) {
	j.Input.Store, j.Output.Store, j.Table.Store, j.Checkpoint.Store = s, s, s, s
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

// File describes how a rank opens an input or output.
type File struct {
	Name string `json:"name"` // for messages
	Path string `json:"path"` // used if FD is 0
	// FD is a file descriptor inherited on the head's host. It is 0 if there is none, and negative
	// if this process has not inherited it. The descriptor of an output is a stream.
	FD int `json:"fd"`
	// Store has the file; nil means the files of this host. The Path of an output is that of its draft.
	Store storage.Store `json:"-"`
	// Private is as in storage.Options.
	Private bool `json:"-"`
	// Links has the files of an input that refers to others. Without it, no reference is followed.
	Links *links.Set `json:"links,omitempty"`
}

const notInherited = -1

// inStore reports whether the file is at an address.
func (f File) inStore() bool { return storage.IsAddress(f.Path) }

func (f File) store() storage.Store { return cmp.Or[storage.Store](f.Store, local.Store{}) }

// errNotInherited is the error of a member that cannot open an inherited file.
var errNotInherited = errors.New("it is open only on the host where Halorun was started")

// open opens the file for reading until ctx ends.
func (f File) open(ctx context.Context) (storage.File, error) {
	switch {
	case f.FD > 0:
		return local.Read(ctx, os.NewFile(uintptr(f.FD), f.Name)), nil
	case f.FD < 0:
		return storage.File{}, errNotInherited
	case f.Links != nil:
		return f.Links.Open(ctx, f.store())
	}
	return storage.Open(ctx, f.store(), f.Path)
}

// write opens the file for writing.
func (f File) write(ctx context.Context) (storage.Writer, error) {
	switch {
	case f.FD > 0:
		return local.Stream(os.NewFile(uintptr(f.FD), f.Name)), nil
	case f.FD < 0:
		return nil, errNotInherited
	}
	return f.store().Write(ctx, f.Path)
}

// Picture is what the header of an input tells about a job.
type Picture struct {
	Input   raster.Info
	Output  raster.Output
	Ops     []string       // normalised, by kernels.Chain.StringsFor
	Reduced bool           // a smaller copy of INPUT is decoded
	Canvas  kernels.Canvas // to which Ops are adapted
	// Untried means that the result of python or exec is only assumed. Then the samples and the size of Output may
	// be wrong, and the picture cannot be computed.
	Untried bool
	Caller  Caller
	// Watcher gets the findings of Alone. It may be nil.
	Watcher *kernels.Watcher
	assumed []string    // the operations of stages, if Untried
	header  raster.Info // as Describe got it
	stages  []kernels.Stage
	inOrder []kernels.Stage // before aroundGrid; nil without python and exec
	// first is the first stage that ranks compute. An earlier one would only keep the rows of an
	// INPUT whose areas can be read where they are.
	first        int
	columns      kernels.Rows       // of INPUT, that the first stage reads
	narrowed     bool               // they are not all columns
	place        metadata.Placement // how the result lies on the input
	moves        bool               // all samples of the result are samples of the input
	picks        bool               // see kernels.Chain.Picks
	effect       metadata.Effect
	table        *labelPlace // nil unless the job has a table
	findsObjects bool        // the chain has components
	givesLabels  bool        // see kernels.Chain.GivesLabels
	mapNotices   []string    // of the operations, if the input is a map
	raster.Reading

	revisions   Revisions // without corrections
	corrections []string  // of the operations
}

// Carry gives the result the metadata of info that still hold, and returns notices about the rest.
// It adds the notices of operations that depend on metadata.
func (p *Picture) Carry(info raster.Info) (notices []string) {
	info.Meta.Picture = info.Meta.Picture.Computed(p.effect, p.Output.Channels)
	info.Meta.Picture.Copied = p.picks
	if p.findsObjects { // nothing that describes the values of the input holds for labels or their colours
		info.Meta = info.Meta.InSRGB().WithoutNoData()
		info.Meta.Colours, info.Palette, info.Intensities, info.NotRGB, info.Labels = nil, nil, false, false, p.givesLabels
	}
	notices = p.Output.Carry(info, p.place, !p.moves)
	if p.mapNotices != nil && isMap(info) {
		notices = append(notices, p.mapNotices...)
	}
	return notices
}

// placement says how the result of the stages lies on the input.
func (p *Picture) placement(stages []kernels.Stage) metadata.Placement {
	place := metadata.Placement(kernels.PlacementOf(stages))
	read := p.stages[0].In // smaller than the input if the decoder has shrunk it
	for i := range 3 {
		place[i] *= float64(p.Input.Width) / float64(read.Width)
		place[i+3] *= float64(p.Input.Height) / float64(read.Height)
	}
	return place
}

// addedGray returns the operation that is added to a chain if the output's format supports only
// grey.
func addedGray() kernels.Chain {
	chain, err := kernels.Parse([]string{"gray"})
	if err != nil {
		panic(err) // operation gray exists and needs no parameter
	}
	return chain
}

// Inspect reads the header of the job's input from f and returns the job's Picture. It checks
// everything that can be checked before a rank starts. A *raster.InputError means that the input is
// wrong, any other error that the options are.
func (j Job) Inspect(ctx context.Context, f storage.File) (*Picture, error) {
	o := j.readOptions()
	if j.Memory > 0 {
		o.Memory = math.MaxInt64 // FitMemory checks the limit later
	}
	in, err := raster.Open(f, j.Input.Name, o)
	if err != nil {
		return nil, err
	}
	info := in.Info()
	var notices []string
	if j.Ops, notices, err = Trimmed(ctx, j.Ops, in); err != nil {
		return nil, err
	}
	info.Notices = append(info.Notices, notices...)
	return j.Describe(info, in.Reading())
}

// Describe returns the job's Picture for an input with the given header. An error means that the
// options are wrong: the chain does not support such a picture, or the output's format cannot hold
// the result.
func (j Job) Describe(info raster.Info, reading raster.Reading) (*Picture, error) {
	if err := kernels.PathError(); err != nil {
		return nil, err
	}
	header := info
	in := kernels.Shape{Width: info.Width, Height: info.Height, Channels: info.PixelBytes()}
	pixel := kernels.Pixel{Type: info.Type, Alpha: info.Alpha, Nodata: info.Nodata}
	full := in
	full.Width, full.Height = info.FullSize()
	canvas := j.canvas(info)
	var adapted kernels.Adaptation
	build := func(chain kernels.Chain) (stages []kernels.Stage, err error) {
		chain = chain.Meaning(j.Meant)
		if info.Narrowed {
			chain = chain.OnNeeded()
		}
		if full != in {
			chain = chain.Pinned(full)
		}
		if chain, adapted, err = chain.On(canvas); err != nil {
			return nil, err
		}
		if stages, err = chain.StagesOf(in, pixel); err == nil {
			stages = canvas.Flattened(stages)
		}
		return stages, err
	}
	var chain kernels.Chain
	var err error
	stages := []kernels.Stage{{In: in, Out: in, InPixel: pixel, OutPixel: pixel}} // without operations one stage copies the rows
	if j.Stats {
		stages = kernels.SurveyStages(in, pixel)
		info.Notices = slices.DeleteFunc(slices.Clone(info.Notices), func(text string) bool {
			return text == samples.NoneMissing || strings.HasPrefix(text, samples.MaskApplied)
		})
	} else if len(j.Ops) > 0 {
		if chain, err = kernels.Parse(j.Ops); chain.Untried() >= 0 {
			return j.assume(chain, info, reading)
		} else if err == nil {
			stages, err = build(chain)
		}
		if err != nil {
			return nil, err
		}
	}
	if out := stages[len(stages)-1]; out.Out.Channels != out.OutPixel.Type.Bytes() && raster.GreyOnly(j.Format) {
		// ImageMagick, vips and OpenCV also convert.
		chain = append(chain, addedGray()...)
		if stages, err = build(chain); err != nil {
			return nil, err
		}
		info.Notices = append(info.Notices, fmt.Sprintf("%s supports only grey; operation gray was added to the chain", j.Output.Name))
	}
	last := stages[len(stages)-1]
	if t, ok := kernels.Floated(stages); ok && (!info.Type.Computes() || last.OutPixel.Type == dtype.Float32) {
		info.Notices = append(info.Notices, fmt.Sprintf("%v samples became float32, which has about 7 digits; only operations such as crop, flip and resize:filter=nearest keep them", t))
	}
	if now := last.OutPixel.Nodata; now != info.Nodata && now != "" && !j.Stats {
		info.Notices = append(info.Notices, nodataNotice(info.Nodata, last.OutPixel))
	}
	if limit := j.Read.MaxPixels; limit > 0 && last.Out.Height > int(limit)/last.Out.Width {
		return nil, option.Errorf("max-pixels", "=%d: the result would have more, %d×%d pixels", limit, last.Out.Width, last.Out.Height)
	}
	if last.Global() != nil {
		stages = append(stages, copying(last))
	}
	info.Width, info.Height = full.Width, full.Height
	out, err := j.output()
	if err != nil {
		return nil, err
	}
	out.Width, out.Height, out.Channels, out.Scratch = last.Out.Width, last.Out.Height, last.Out.Channels/last.OutPixel.Type.Bytes(), scratch.In(j.Scratch)
	out.Type, out.Alpha, out.Nodata = last.OutPixel.Type, last.OutPixel.Alpha, last.OutPixel.Nodata
	p := &Picture{header: header, Input: info, Reduced: full != in, Canvas: canvas, Caller: j.Caller, stages: stages, Reading: reading, Output: out}
	if info.Alpha && j.isFeatureJob() {
		p.correct("ground of transparent pictures")
	}
	// The pages of INPUT count as memory of the process.
	if reading.Areas && j.Memory == 0 && stages[0].OnlyKeeps() {
		p.first = 1
	}
	p.moves, p.place, p.columns = chain.Moves(), p.placement(stages), kernels.Rows{Hi: in.Width}
	p.picks = chain.Picks()
	if j.Table.Name != "" {
		if p.table, err = p.placeLabels(); err != nil {
			return nil, err
		}
	}
	p.givesLabels = chain.GivesLabels()
	_, p.findsObjects = chain.BeforeLabels()
	p.effect = effectOf(chain, info.Channels < 3)
	if reading.Parts {
		stages[0], p.columns = stages[0].Narrowed()
		p.narrowed = p.columns.Len() < in.Width
	}
	var ofOps []string
	ofOps, p.mapNotices = kernels.Notices(stages)
	p.Input.Notices = slices.Concat(p.Input.Notices, p.Carry(info), p.Output.Notices())
	p.Input.Notices = slices.Concat(p.Input.Notices, ofOps, j.strippedColours(p), j.idleOptions(p.Output))
	if p.Output.Format == "dzi" { // it holds only 8 bits
		for i, text := range p.Input.Notices {
			p.Input.Notices[i] = strings.TrimSuffix(text, samples.KeepAdvice)
		}
	}
	p.noteColours(adapted)
	p.Ops, p.revisions = chain.StringsFor(info.Type, info.Nodata), RevisionsOf(info.Format, j.Read, chain, j.Format)
	if p.givesLabels && p.Output.Type == dtype.Uint32 && !raster.HoldsType(j.holder(), dtype.Uint32) {
		return p, fmt.Errorf("%s cannot hold labels, which are uint32; write a lossless TIFF (option format=tif), .npy or OME-Zarr, or get a picture with components:show=colours", raster.Named(j.holder()).Title)
	}
	p.Output.FromCode = p.runsCode()
	if err = p.Output.Check(); err == nil {
		p.aroundGrid(j.Output.FD != 0)
	}
	return p, err
}

// copying returns the stage that copies the rows of a stage's decision to OUTPUT.
func copying(s kernels.Stage) kernels.Stage {
	return kernels.Stage{In: s.Out, Out: s.Out, InPixel: s.OutPixel, OutPixel: s.OutPixel}
}

// nodataNotice names the nodata value of a result whose input had another one.
func nodataNotice(before dtype.Nodata, result kernels.Pixel) string {
	text := fmt.Sprintf("the result's nodata value is %s instead of %s; ", result.Nodata, before)
	if other := result.Nodata.Other(result.Type); !math.IsNaN(other) {
		return text + fmt.Sprintf("valid samples of that value become %s", dtype.NodataOf(other))
	}
	return text + "results that are not a number count as missing, too"
}
