package recipe

import (
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/table"
	"halorun/kernels"
)

// Image is what the header of an input tells about a job.
type Image struct {
	Input   raster.Info
	Output  raster.Output
	Ops     []string       // normalised, by kernels.Chain.StringsFor
	Reduced bool           // a smaller copy of INPUT is decoded
	Canvas  kernels.Canvas // to which Ops are adapted
	// Untried means that the result of python or exec is only assumed. Then the samples and the size of Output may
	// be wrong, and the image cannot be computed.
	Untried bool
	Stack   *Stack // nil unless the image is the first plane of a stack
	// Timelines has an element for each plane of Stack. It is nil without halo-t.
	Timelines []Timeline
	// ZWindowBytes is the memory of a thread for the planes of a chain that works along z.
	ZWindowBytes int64
	assumed      []string    // the operations of stages, if Untried
	header       raster.Info // as Describe got it
	Stages       []kernels.Stage
	inOrder      []kernels.Stage // Stages without the kept rows around user code; nil without code
	recorded     []kernels.Stage // nil if they are Stages
	// First is the first stage that ranks compute. An earlier one would only keep the rows of an
	// INPUT whose areas can be read where they are.
	First        int
	Columns      kernels.Rows       // of INPUT, that the first stage reads
	Narrowed     bool               // they are not all columns
	place        metadata.Placement // how the result lies on the input
	fill         []byte             // the sample for missing voxels outside a resliced volume, unless the writer fills all missing ones
	wholePlanes  bool               // a decision over the volume computes whole planes
	addsOutside  bool               // option reslice may add voxels, and option nodata does not name their value
	moves        bool               // all samples of the result are samples of the input
	picks        bool               // the chain only copies, skips, repeats or adds pixels
	mayAddAlpha  bool               // for polygons, alpha=true or value=transparent
	effect       metadata.Effect
	names        []string         // that user code gives to the result's bands
	Transforms   []InputTransform // of each call of python and exec
	AxisZ        metadata.Axis    // of the blocks that the code gets, if they have that axis
	table        *labelPlacement  // nil unless the job has a table
	findsObjects bool             // the chain has components, distance or returns=labels
	makesAlpha   bool             // the chain has alpha=true
	Limited      bool             // the user has limited the memory
	CodeColumns  *table.Same      // that code has returned for the planes of a stack; nil for an image
	kind         metadata.Kind    // of the result
	calculated   []int            // the bands of the input, from 1, whose stored numbers calc gets
	levelNotices notice.List
	ifMissing    notice.List  // Judge adds them if the result has missing samples
	maskShares   []uint16     // see Skips
	mapNotices   notice.List  // of the operations, if the input is a map or a volume
	patchName    string       // see Findings.PatchName
	polygon      int          // the number of the polygon that the result shows, or 0
	cutout       kernels.Area // of crop:polygons, in the image before it
	raster.Reading

	revisions   Revisions // without corrections
	corrections []string  // of the operations
}

// carry gives the result the metadata of info that still hold, and returns notices about the rest.
// It adds the notices of operations that depend on metadata.
func (p *Image) carry(info raster.Info) (notices notice.List) {
	if slices.ContainsFunc(p.Stages, kernels.Stage.ReturnsRows) && (p.movesRows() || info.IsMap() || info.Stated().PhysicalSize() != nil) {
		p.addCorrection("places of rows")
	}
	if p.HasTable() && p.table.outlines && info.HasSlideBounds() {
		p.addCorrection(metadata.SlideBounds)
	}
	isOfSlices := p.HasTable() && p.Output.Stacked && !p.Stages[p.TableStages()-1].OverVolume
	if isOfSlices && p.toPatient(metadata.Vector{}) != nil {
		p.addCorrection("patient's coordinates of slices")
	}
	measuring := p.measuringNotices(info)
	if k := &info.Meta.Derivation; p.mayAddAlpha && p.Output.Alpha && !info.Alpha { // the other bands keep their meaning
		k.Bands = append(slices.Clip(k.Bands), metadata.Band{From: k.StoredBands, Gain: 1})
	}
	info.Meta.Derivation = info.Meta.Derivation.Computed(p.effect, p.Output.Channels).Named(p.names)
	info.Meta.Derivation.Copied = p.picks
	if p.Canvas.Planes > 1 {
		info.Projected = p.Canvas.Planes
	}
	hasNewValues := p.findsObjects && p.effect != metadata.KeepsUnits
	if hasNewValues { // nothing that describes the values of the input holds for labels, their colours or distances
		info.Meta = info.Meta.InSRGB().WithoutNoData()
		info.SRGB = false
		info.Meta.Colours, info.Palette, info.Intensities, info.NotRGB = nil, nil, false, false
	}
	// The levels of whatever is computed from labels are picked, too.
	info.Classes, info.Kind = info.HasLabels() && !hasNewValues, p.kind
	// A mask has only whole pixels, and says nothing of a value.
	if codeNamesNodata(p.Stages) || p.RunsCode() && p.Output.Channels > 1 && p.Output.Nodata != info.Nodata {
		info.Tagged = true
	}
	if p.makesAlpha {
		info.Mask = metadata.MaskUnused
	}
	notices = slices.Concat(p.Output.Carry(info, p.place, !p.moves), measuring, p.stretchNotices(info))
	if slices.ContainsFunc(p.calculated, func(n int) bool { return n <= len(info.Bands) && info.Bands[n-1].IsScaled() }) {
		notices.Add(notice.Notice{Kind: notice.Operation, Fact: notice.Text(kernels.ScaleIgnored("INPUT"))})
	}
	notices.Add(p.levelNotices...)
	if info.IsMap() || info.Place.InSpace() || (p.Output.Stacked && info.Z.Size > 1) {
		notices.Add(p.mapNotices...)
	}
	return notices
}

// placement says how the result of the stages lies on the input.
func (p *Image) placement(stages []kernels.Stage) metadata.Placement {
	return metadata.Placement(kernels.PlacementOf(stages)).On(p.header.Shrinkage())
}

// Counts reports whether the rows of a stage count as work. In a job with user code, only the
// stages that run it count. Otherwise every stage that computes counts. A last stage that only
// copies counts if OUTPUT has chunks, or if it is the only stage.
func (p *Image) Counts(stage int) bool {
	if p.RunsCode() {
		return p.Stages[stage].Grid() != nil
	}
	return p.Stages[stage].Computes() || stage == p.LastStage() && (stage == 0 || p.Output.InChunks())
}

// OnlyTable reports whether a table is the only result.
func (p *Image) OnlyTable() bool { return p.Output.Format == raster.NoImage }

// LastStage returns the last stage that is computed.
func (p *Image) LastStage() int {
	if p.OnlyTable() && p.HasTable() {
		return len(p.Stages) - 2
	}
	return len(p.Stages) - 1
}

// StageOps returns the operations by the stage in which they end.
func (p *Image) StageOps() [][]string {
	ops := make([][]string, len(p.Stages))
	for i := range ops {
		ops[i] = []string{} // so that JSON has a list, not null
	}
	stage, shape, pixel, ended := 0, p.Stages[0].In, p.Stages[0].InPixel, false
	shape.Width, shape.Height = p.Input.Width, p.Input.Height
	canvas, with := p.Canvas, p.Input.With
	var all kernels.Chain
	for _, op := range p.Ops { // each by itself, since an added gray may exceed the limits of a chain
		all = append(all, kernels.MustParse(op)...)
	}
	lastUser := all.LastUser(with)
	var open kernels.Chain // since a Grid, which only some operations may follow in its stage
	for i, op := range p.Ops {
		chain := all[i : i+1]
		if p.Untried && i >= len(p.assumed) {
			ops[len(ops)-1] = append(ops[len(ops)-1], op)
			continue
		} else if p.Untried {
			chain = kernels.MustParse(p.assumed[i])
		}
		adapted, err := chain.Adapt(canvas)
		if err != nil {
			panic(err) // p.Ops are normalised
		}
		chain, canvas = adapted.Chain, adapted.Result
		if i == 0 && p.Input.Narrowed {
			chain = chain.OnNeeded()
		}
		open = append(open, chain...)
		of, err := open.UncheckedStages(shape, pixel, with, i < lastUser)
		if err != nil {
			panic(err) // the whole chain was valid for this image
		}
		last := of[len(of)-1]
		// User code begins a stage of its own where bufferAroundCode keeps the rows before it.
		if ended && len(of[0].Steps) > 0 || of[0].Grid() != nil && p.Stages[stage].Grid() == nil {
			stage++
		}
		if last.Computes() {
			ended = last.Global() != nil
		}
		at := stage + len(of) - 1
		ops[at] = append(ops[at], op)
		if last.Grid() == nil || ended {
			stage, shape, pixel, open = at, last.Out, last.OutPixel, nil
			if i >= lastUser {
				with = nil
			}
		}
	}
	return ops
}

// Work estimates the work of a job: the samples of all its operations, times the samples that each
// result depends on.
func (p *Image) Work() int64 {
	return p.sum(func(p *Image) (work int64) {
		for _, s := range p.Stages {
			work += s.Work()
		}
		return work
	})
}

// PixelsRead returns how many pixels of INPUT a job reads.
func (p *Image) PixelsRead() int64 {
	return p.sum(func(p *Image) int64 {
		first := p.Stages[0]
		return int64(first.InRows(kernels.Rows{Hi: first.Out.Height}).Len()) * int64(p.Columns.Len())
	})
}
