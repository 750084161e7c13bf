package recipe

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"halorun/internal/codec/pyramid"
	"halorun/internal/colour"
	"halorun/internal/machine"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/scratch"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Request is a Recipe with the other facts that decide the stages and the notices of an image.
type Request struct {
	Recipe
	Findings
	machine.Resources
	Output   string // its name, for messages
	Stream   bool   // OUTPUT takes bytes only in order
	Table    bool   // a table of objects is written, too
	Outlines bool   // with their outlines
	Paged    bool   // each page of INPUT is an image of its own

	stacked         bool           // the image is a plane of a stack
	jobMissingRules *kernels.Holes // the whole job's rules for missing pixels, if Ops only begin its chain
	keepsPartners   bool           // the rows of the result keep the partners
	axis            string         // that project reduces in a stack
	depth           int            // the planes along that axis
}

// Describe returns the Image for an input with the given header. An error means that the
// options are wrong: the chain does not support such an image, or the output's format cannot hold
// the result.
func (q Request) Describe(info raster.Info, reading raster.Reading) (*Image, error) {
	if err := kernels.PathError(); err != nil {
		return nil, err
	}
	skips := q.Skips
	q.Skips = nil
	if q.Parent != nil { // the result joins those labels
		info.Notices = info.Notices.Without(notice.Labels)
	}

	if info.Stack != nil && q.Cuts() {
		return nil, option.Errorf("patches", " are cut from single planes; %s", q.OutputKind().PageRemedy)
	}

	describe := q.describePlane
	if info.Stack != nil {
		describe = q.describeStack
	}
	p, err := describe(info, reading)
	if err == nil && !q.stacked && !q.keepsPartners {
		err = p.findTimelines()
	}
	if err != nil {
		return p, err
	}
	return p.Skipping(skips), nil
}

// describePlane is Describe for a single plane.
func (q Request) describePlane(info raster.Info, reading raster.Reading) (*Image, error) {
	if q.BlockZ > 0 && !q.stacked {
		return nil, errFlatBlocks("the job has only one plane; it needs a stack as INPUT")
	}
	q.Ops = WithResults(q.OpsOf(0), q.Results)
	q.Crops, q.Results = nil, nil
	chain, err := kernels.Parse(q.Ops)
	if err != nil && len(q.Ops) > 0 {
		return nil, err
	}
	if chain.Untried() >= 0 {
		return q.describeAssumed(chain, info, reading)
	}

	// The chain decides the stages, and the last stage decides the result.
	d := q.newDraft(chain, info, reading)
	if err := d.chooseStages(); err != nil {
		return nil, err
	}
	if raster.Named(q.Format).Writes.WebMap {
		if err := d.fitToWebMap(); err != nil {
			return nil, err
		}
	} else if err := d.fitToFormat(); err != nil {
		return nil, err
	}
	if err := d.describeOutput(); err != nil {
		return nil, err
	}
	if err := d.describeEffect(); err != nil {
		return nil, err
	}

	d.addNotices()
	if err := d.checkOutput(); err != nil {
		return d.p, err
	}
	d.p.bufferAroundCode(q.Stream)
	d.p.skipEmptySpace(q.Occupied)
	return d.p, nil
}

// draft has the steps that make the Image p of a plane.
type draft struct {
	Request
	p *Image

	in, full kernels.Shape // as the plane is read, and before a decoder has shrunk it
	chain    kernels.Chain
	adapted  kernels.Adapted // the chain for this input

	web        pyramid.WebMap // zero unless OUTPUT is a web map
	cutsLabels bool           // option nodata has chosen the label outside polygons
	flattened  bool           // the background has replaced alpha after the operations
}

func (q Request) newDraft(chain kernels.Chain, info raster.Info, reading raster.Reading) *draft {
	in := kernels.Shape{Width: info.Width, Height: info.Height, Channels: info.PixelBytes()}
	full := in
	full.Width, full.Height = info.FullSize()

	canvas := q.canvas(info, chain)
	canvas.Planes = cmp.Or(q.depth, 1)
	canvas.Holes = *cmp.Or(q.jobMissingRules, new(q.missingRules(info, chain)))
	p := &Image{header: info, Input: info, Reduced: full != in, Canvas: canvas, Reading: reading, Limited: q.Memory != 0}
	p.Input.Width, p.Input.Height = full.Width, full.Height
	d := &draft{Request: q, p: p, in: in, full: full, chain: chain, adapted: kernels.Adapted{Result: canvas}}
	if q.Cutouts != nil {
		p.Canvas.Cut = d.cut
	}
	return d
}

func (d *draft) last() kernels.Stage { return d.p.Stages[len(d.p.Stages)-1] }

// chooseStages sets the stages for the operations, or for a job that has none.
func (d *draft) chooseStages() (err error) {
	p := d.p
	switch {
	case d.Read.ByArea && p.Input.Zones == nil:
		err = option.Errorf("weights", "=area needs polygons, but LABELS is an image; leave it out")
	case d.Measures() && !d.Stats:
		p.Stages, err = measureStages(d.in, p.Canvas.Pixel, p.Input.With, d.Add)
	case d.chain == nil: // one stage copies the rows
		p.Stages, err = d.chain.UncheckedStages(d.in, p.Canvas.Pixel, p.Input.With, d.keepsPartners)
	case !d.stacked && !d.keepsPartners && slices.ContainsFunc(d.chain, kernels.Call.AlongZ) && !d.projectsAlone(d.chain):
		err = errNoZ(d.chain, "the job reads single planes; it needs all planes of a stack, in one OME-Zarr, TIFF or .npy as OUTPUT, "+
			"and option axes=zyx for an array")
	default:
		err = d.build()
	}
	if err != nil {
		return err
	}

	if d.Stats {
		p.Stages = statsStages(p.Stages[0], p.Input.Joined)
		p.Input.Notices = p.Input.Notices.Without(notice.Missing)
	}
	if d.adapted.Wrapped && d.Read.MaskFile() != nil {
		return option.Errorf("mask", " does not work with a crop whose longitudes wrap; crop in a job of its own")
	}
	return nil
}

// build appends operations to the chain, adapts it to the input, and sets the stages.
func (d *draft) build(more ...kernels.Call) (err error) {
	p := d.p
	d.chain = append(d.chain, more...)
	if d.adapted, err = d.chain.Meaning(d.Meant).Adapt(p.Canvas); err != nil {
		return err
	}

	// The reader may have left out bands or pixels.
	chain := d.adapted.Chain
	if p.Input.Narrowed {
		chain = chain.OnNeeded()
	}
	if p.Reduced {
		chain = chain.OnCopy(d.full, kernels.Placement(p.header.Shrinkage()))
	}

	stages, err := chain.UncheckedStages(d.in, p.Canvas.Pixel, p.Input.With, d.keepsPartners)
	if err != nil {
		return err
	}
	for i, s := range stages {
		if d.Lean || (p.Limited && 8*s.Memory() > d.Memory) {
			stages[i] = s.Lean()
		}
	}
	if d.Cutouts != nil {
		p.corrections = d.Cutouts.Corrections
	}
	if (d.Cutouts != nil || !d.keepsPartners) && !raster.Named(d.Format).Writes.WebMap { // a later call must still see the alpha
		d.chooseBackground(stages[len(stages)-1].OutPixel)
	}
	p.Stages = p.Canvas.Flattened(stages)
	d.flattened = p.Canvas.Background != nil && stages[len(stages)-1].OutPixel.Alpha
	return nil
}

// fitToFormat adds what OUTPUT needs to hold the result, and the notices about the result's samples.
func (d *draft) fitToFormat() error {
	p, notices := d.p, &d.p.Input.Notices

	// ImageMagick, vips and OpenCV also convert to grey.
	if out := d.last(); out.Out.Channels != out.OutPixel.Type.Bytes() && raster.GreyOnly(d.Format) {
		if err := d.build(kernels.MustParse("gray")...); err != nil {
			return err
		}
		notices.Addf("%s supports only grey; operation gray was added to the chain", d.Output)
	}
	if d.last().OutPixel.Type == dtype.Uint16 && d.reducesLast() {
		if err := d.build(kernels.MustParse("cast:type=uint8,to=100%")...); err != nil {
			return err
		}
		notices.Add(notice.Of("16 bits reduced to 8: OUTPUT cannot hold more").Use("scale=auto", "{} stretches a dark image"))
	}
	if d.flattened && d.Read.Background == nil {
		notices.Add(samples.OnGround)
	}
	if d.restoresAlpha(p.Input) {
		p.Stages = kernels.MissingAsAlpha(p.Stages)
	}

	result := d.last().OutPixel
	expected := ((d.adapted.MarksNaN || slices.ContainsFunc(d.chain, isDistance)) && result.Type.IsFloat()) || codeNamesNodata(p.Stages) || d.Stats
	if result.Nodata != p.Input.Nodata && result.Nodata != "" && !expected {
		n := nodataNotice(p.Input.Nodata, result)
		if d.Read.Reslice != "" && raster.Named(d.Format).Scan { // it marks only the outside, and is not stored
			n.Kind = notice.Detail
		} else if d.adapted.MarksNaN {
			n = n.Use("nodata=none", "{} leaves all values valid")
		}
		notices.Add(n)
	}
	return nil
}

// describeOutput ends the stages with one that writes, and sets the size and the samples of the result.
func (d *draft) describeOutput() (err error) {
	p, last := d.p, d.last()
	if limit := d.Read.MaxPixels; limit > 0 && last.Out.Height > int(limit)/last.Out.Width {
		return option.Errorf("max-pixels", "=%d: the result would have more, %d×%d pixels", limit, last.Out.Width, last.Out.Height)
	}
	if d.OnlyTable() {
		last = tableOnlyStage(last)
		p.Stages = append(p.Stages, last)
	} else if last.Global() != nil {
		p.Stages = append(p.Stages, Copying(last))
	}

	size, pixel := last.Out, last.OutPixel
	if d.keepsPartners {
		size = p.Input.With.Without(size)
	}
	p.Output, err = d.output()
	out := &p.Output
	out.Width, out.Height, out.Channels = size.Width, size.Height, size.Channels/pixel.Type.Bytes()
	out.Type, out.Alpha, out.Nodata = pixel.Type, pixel.Alpha, pixel.Nodata
	out.Stacked, out.Parent, out.Python = d.stacked, d.Parent, d.VideoPython
	out.Axes = strings.Replace(d.Read.ResultAxes(), d.axis, "", 1)
	out.Scratch = scratch.In(d.Scratch)
	if out.Web = d.web; out.Writes().WebMap && (out.UsesJPEG() || d.Read.Background != nil) {
		out.Background = cmp.Or(d.Read.Background, &colour.White)[:]
	}
	if d.Cutouts != nil {
		d.clearMissingIndex()
	}
	return err
}

// describeEffect records what the chain does to the place and the meaning of the samples, and which of them it reads.
func (d *draft) describeEffect() (err error) {
	p, adapted := d.p, d.adapted
	if p.Input.Alpha && d.isForFeatures() {
		p.addCorrection("ground of transparent pictures")
	}

	if d.cutsLabels {
		p.addCorrection("labels outside polygons")
	}
	p.moves, p.picks = d.chain.Moves(), d.chain.Picks() || adapted.Chain.Picks()
	p.makesAlpha = slices.ContainsFunc(d.chain, func(c kernels.Call) bool { return makesBands(c) && c.Args.Bool("alpha") })
	p.mayAddAlpha = d.Cutouts != nil || p.makesAlpha || slices.ContainsFunc(d.chain, addsTransparent)
	p.wholePlanes = slices.ContainsFunc(d.chain, measuresWholeVolume)
	p.addsOutside = d.resamples() && d.Read.GivenNodata() == ""
	p.place = p.placement(p.Stages)
	d.chooseFilling()
	if d.OutputKind().Areas != nil {
		p.patchName = cmp.Or(d.PatchName, d.Output)
	} else if d.CutsPolygons() {
		p.patchName, p.polygon = d.Output, d.Read.CutlineFile().Polygon
	} else if d.Table {
		if p.table, err = p.placeLabels(d.Outlines); err != nil {
			return err
		}
		p.table.add = d.Add
	}

	p.kind = kindOfResult(adapted.Result)
	_, p.findsObjects = d.chain.BeforeLabels()
	p.effect = effectOf(adapted.Chain, p.Input.Channels < 3)
	if adapted.Result.Names != nil { // as after code that returns as many bands as it gets
		p.effect = min(p.effect, metadata.Maps)
	}
	if slices.ContainsFunc(d.chain.UserCode(), func(code kernels.UserCode) bool { return code.Names != "" }) {
		p.names = adapted.Result.Names
	}
	p.describeCode(adapted.Chain)
	if d.Read.Scale == nil {
		p.calculated = calculatedBands(adapted.Chain, p.Input)
	}
	p.levelNotices = levelNotices(d.Read, adapted.Chain, p.Input)

	// The pages of INPUT count as memory of the process.
	if p.Reading.Areas && !p.Limited && p.Stages[0].OnlyKeeps() {
		p.First = 1
	}
	p.Columns = kernels.Rows{Hi: d.in.Width}
	if p.Reading.Parts {
		p.Stages[0], p.Columns = p.Stages[0].Narrowed()
		p.Narrowed = p.Columns.Len() < d.in.Width
	}

	p.Ops = d.chain.StringsFor(p.Input.Type, p.Input.Nodata)
	p.revisions = RevisionsOf(p.Input.Format, d.Read, d.chain, d.Format)
	return nil
}

// addNotices gives the result its encoding and its metadata, and adds the notices about these and about the operations.
func (d *draft) addNotices() {
	p, read := d.p, d.p.Input
	if d.Cuts() {
		read.Levels = 0 // a patch needs no notice that it lacks levels
	}
	if f := raster.Named(d.Format); f.Writes.WebMap { // the names of its tiles give the place
		read.Meta.Geo, read.Meta.Rest, read.OnGrid, read.Levels = nil, nil, nil, 0
	} else if f.IsBare() && d.BaseURL == "" {
		p.Input.Notices.Add(notice.Of("viewers need the address of the tiles").Use("base-url=URL", "{} writes it into info.json"))
	}
	d.chooseEncoding(p, d.adapted.Chain)
	ofOps, ofMaps := kernels.Notices(p.Stages)
	p.mapNotices = notice.Plain(ofMaps...)

	ofInput := slices.Concat(p.Output.StillTrue(p.Input.Notices), p.carry(read))
	file := p.Output // as carry has changed it
	if d.Cuts() {    // each patch is a file of its own
		file.Width, file.Height = d.Patches.Side, d.Patches.Side
	}
	p.Input.Notices = slices.Concat(ofInput, file.Notices(), notice.Plain(ofOps...),
		d.strippedProfileNotices(p), d.unusedOptionNotices(p.Output), d.earlyConversionNotices(d.chain))
	if !d.stacked && slices.ContainsFunc(d.chain, isProject) {
		p.Input.Notices.Addf("project: there is only one plane")
	}
	if d.Table && p.findsObjects && changesLabels(d.chain) {
		p.Input.Notices.Add(notice.Of("the table describes the objects as they were found, and later operations change them").
			Advise("for the objects of OUTPUT, run 'halorun measure INPUT OUTPUT TABLE'"))
	}
	p.noteColours(d.adapted.Adaptation)
	p.noteMeaning(d.chain, d.adapted)
	if slices.ContainsFunc(d.chain, isCalc) && !d.Stats && d.Occupied == nil { // nobody sees the rows of empty space
		p.holdBackNotices()
	}
	if d.Cuts() {
		d.cutPatches(read)
	}
}

// checkOutput returns an error if the format cannot hold the result.
func (d *draft) checkOutput() error {
	p := d.p
	hasLabels := slices.ContainsFunc(d.chain, kernels.Call.FindsObjects) && p.kind == metadata.Labels && p.Output.Type == dtype.Uint32
	if hasLabels && !raster.HoldsType(d.sampleFormat(), dtype.Uint32) {
		colours := "components:show=colours"
		if !p.Stages[p.TableStages()-1].Connects() {
			colours = "components:by=value,show=colours at the end"
		}
		return notice.Errorf("%s cannot hold labels, which are uint32; write a lossless TIFF (option format=tif), .npy or OME-Zarr, "+
			"or get an image with %s", raster.Named(d.sampleFormat()).Title, colours)
	}
	p.Output.FromCode = p.RunsCode()
	err := p.Output.Check()
	oneTooMany := (p.Output.Channels == 2 || p.Output.Channels == 4) && !raster.Named(d.sampleFormat()).Writes.AnyBands
	if err != nil && oneTooMany && !p.Output.Alpha && slices.ContainsFunc(d.chain, makesBands) {
		return fmt.Errorf("%w; if the last band of python, exec or calc is alpha, add alpha=true", err)
	}
	if err != nil && p.Output.Alpha && p.Output.Colours() == 2 && slices.ContainsFunc(d.chain, makesBands) {
		return fmt.Errorf("%w; alpha is not counted: with alpha=true, the result needs 4 bands for RGB, or 2 for grey", err)
	}
	return err
}

// makesBands reports whether the user decides what the bands of a call's result are.
func makesBands(c kernels.Call) bool { return c.Def.RunsCode || c.Def.Formula }

// statsStages returns the stages that collect statistics of the result of s. j may be nil.
func statsStages(s kernels.Stage, j *source.Joined) []kernels.Stage {
	stages := kernels.SurveyStages(s.Out, s.OutPixel)
	if j != nil {
		stages = kernels.SurveyGroups(s.Out, s.OutPixel, j.Channels, j.Rows())
	}
	stages[0].In, stages[0].Steps = s.In, append(s.Steps, stages[0].Steps...)
	return stages
}

// Copying returns the stage that copies the rows of a stage's decision to OUTPUT.
func Copying(s kernels.Stage) kernels.Stage {
	return kernels.Stage{In: s.Out, Out: s.Out, InPixel: s.OutPixel, OutPixel: s.OutPixel}
}

// tableOnlyStage returns a placeholder for the last stage of a job whose only result is a table.
// The stage reads nothing. It has rows of one byte, because the work on a stack is planned by the
// rows of its last stage.
func tableOnlyStage(before kernels.Stage) kernels.Stage {
	return Copying(kernels.Stage{Out: kernels.Shape{Width: 1, Height: before.Out.Height, Channels: 1}})
}

// nodataNotice names the nodata value of a result whose input had another one.
func nodataNotice(before dtype.Nodata, result kernels.Pixel) notice.Notice {
	text := fmt.Sprintf("the result's nodata value is %s instead of %s; ", result.Nodata, before)
	if before == "" {
		text = fmt.Sprintf("the result's nodata value is %s; ", result.Nodata)
	}
	if other := result.Nodata.Other(result.Type); !math.IsNaN(other) {
		return notice.IfMissing.Of("%svalid samples of that value become %s", text, dtype.NodataOf(other))
	}
	return notice.Detail.Of("%sresults that are not a number count as missing, too", text)
}
