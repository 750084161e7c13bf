package recipe

import (
	"slices"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/pyramid"
	"halorun/internal/codec/samples"
	"halorun/internal/raster"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Reading returns the options for reading a picture: the user's, with the defaults that suit OUTPUT
// and the chain.
func (r Recipe) Reading() raster.Options {
	chain := r.Chain()
	o := r.Read.For(r.alphaHolder()).WithAlpha(r.flattensLast())
	objects, masks, values := labelling(chain)
	if masks && o.Background == nil { // the result has no alpha, so any format will do
		o = o.WithAlpha(func(dtype.Type) bool { return true })
	}
	o.KeepsAll, o.Heeds, o.Objects, o.Classes = r.keepsAll(chain), r.heeds(chain), objects, values
	o.Planes, o.Whole = r.planes(chain)
	o.OneSeries, o.AmongLabels = r.Format == "npy", r.Parent != nil
	o.Keeps = o.Keeps || o.Heeds && !raster.OnlyBytes(r.holder()) || o.Nodata != "" || o.Project != "" || chain.KeepsDepth()
	o.Indexes = o.Indexes || o.Classes || (o.Keeps || o.Depth == raster.DepthKeep || o.Planes != "") && r.keepsIndexes()
	o.Measures, o.Joins, o.Averages = r.Stats, r.Stats, r.Filter == pyramid.Average
	r.suitChain(&o, chain)
	r.suitFirst(&o, chain[:min(1, len(chain))])
	if r.Measures() {
		suitMeasuring(&o)
	}
	return o
}

// suitChain tells the reader what the operations do with samples.
func (r Recipe) suitChain(o *raster.Options, chain kernels.Chain) {
	calc := slices.IndexFunc(chain, func(c kernels.Call) bool { return c.Def.Formula })
	// The name of a partner needs those of the bands, too: none of them may be the same.
	o.LeastBands, o.NeedsNames = r.leastBands(chain, calc), chain.NamesBands()
	o.Picks, o.Floats, o.Flags = chain.KeepsIndexes() || o.Classes, calc == 0, chain.TakesBits()
	o.HasFlags = chain.NeedsUnmixed
	// The stages, and so the checkpoints, must suit any number of ranks.
	o.Apart = o.Apart && chain.UserCode() == nil
	// The conversion to sRGB refuses missing samples.
	o.Respects = (calc >= 0 || o.Scale != nil) && !o.SRGB
	o.Mask = r.maskFor(chain)
	units := chain.Units()
	o.Placed, o.ToScale, o.Voxels = units.Any(), units.Pixel, r.BlockZ > 0
	if o.Level == raster.AutoLevel || r.levelsSuffice() {
		o.Pixel = units.Leading
	}
}

// levelsSuffice reports whether a leading resize:pixel reads the best level by default. The maximum of averages is not the
// average of maxima, the files of channels may have different levels, and a level may have averaged the user's nodata.
func (r Recipe) levelsSuffice() bool {
	o := r.Read
	return !r.FullLevel && o.Project == "" && o.Along != "c" && (o.Nodata == "" || o.Nodata == raster.NodataFile)
}

// suitFirst lets the reader leave out the bands and pixels that the first operation does not need.
func (r Recipe) suitFirst(o *raster.Options, first kernels.Chain) {
	if len(first) == 0 {
		return
	}
	if !o.SRGB && (first.Needs() != nil || first.NamesBands()) {
		o.Needs = func(names []string) []int { return first.NeedsOf(names, r.partnerNames()...) }
	}
	o.Result = func(size [2]int) [2]int {
		width, height := first.Resized(kernels.Shape{Width: size[0], Height: size[1]})
		return [2]int{width, height}
	}
	if first[0].Def.Shrinks {
		o.Shrink = func(width, height int) int { return first.Shrink(kernels.Shape{Width: width, Height: height}) }
	}
}

// heeds reports whether the input's missing samples and alpha count, unless settings say otherwise. Outputs that
// are older than option block have other defaults. Labels are the same for all outputs.
func (r Recipe) heeds(chain kernels.Chain) bool {
	if r.keepsAll(chain) {
		return true
	}
	if objects, masks, _ := labelling(chain); objects {
		return masks
	}
	if r.Format == "" {
		return r.Asked() && r.holder() == ""
	}
	return r.InChunks() && raster.Named(r.alphaHolder()).Writes.AnyBands
}

// planes returns raster.Options.Planes. A TIFF in strips, which is older than stacks, gets them only on request.
func (r Recipe) planes(chain kernels.Chain) (planes string, whole bool) {
	o := r.Read
	compression, _, _ := strings.Cut(r.Compression, ":")
	whole = raster.Output{Format: r.Format, Tiling: r.Tiling, Compression: compression}.InChunks() || r.Format != "tiff" && o.Project == ""
	whole = whole && raster.Named(r.Format).Writes.Stacks
	asked := o.Project != "" || o.LastPage > 0 || r.namesPlanes() || r.keepsAll(chain)
	if o.Planes == "" && (whole || asked) && raster.Named(r.Format).Writes.Stacks && (o.Geometry == nil || o.Along != "") && (o.Page == 0 || o.LastPage > 0) {
		return raster.MainPlanes, whole
	}
	if o.Planes != "" && o.Project != "" && !r.AlwaysStack { // a single result is an ordinary picture
		return raster.MainPlanes, whole
	}
	return o.Planes, whole
}

// leastBands returns raster.Options.LeastBands. calc is the index of the chain's first calc, or -1.
// Jobs of earlier releases that work on single channels still get them.
func (r Recipe) leastBands(chain kernels.Chain, calc int) int {
	switch chosen := len(r.Read.Bands) > 0; {
	case r.keepsAll(chain), r.namesBands(chain), chosen && r.Read.PagesText() == "":
		return raster.AllChannels
	case chosen, calc < 0, effectOf(chain[:calc], false) == metadata.Mixes:
		return 0
	}
	_, did, _ := chain[:calc].On(kernels.Canvas{Colours: 1}) // Describe reports the error
	if needs := chain[calc:].NeedsOf(nil, r.partnerNames()...); did.Coloured == "" && len(needs) > 0 && slices.Max(needs) > 1 {
		return slices.Max(needs)
	}
	return 0
}

// maskFor returns raster.Options.Mask.
func (r Recipe) maskFor(chain kernels.Chain) samples.Mask {
	code := len(chain) > 0 && chain[0].Def.RunsCode
	rest := chain
	if code {
		rest = chain[1:]
	}
	// The NaNs of calc must join the mask, since GDAL ignores a nodata value beside one.
	calc := slices.ContainsFunc(rest, func(c kernels.Call) bool { return c.Def.Formula })
	switch {
	case (r.keepsAll(chain) && (calc || rest.SeesHidden()) || chain.DecidesMissing()) && !r.Read.SRGB && r.Read.Alpha == "" && r.Read.Background == nil:
		return samples.MaskAsValue
	case code && r.keepsAll(chain) && !chain.UserCode()[0].MayFill(): // code that may fill holes must see them
		return samples.MaskAsAlpha
	}
	return samples.MaskBySamples
}

// labelling reports whether the chain finds objects, whether the input's alpha and nodata reach it by default, and
// whether its values do. The mask that user code returns may have the value of nodata, such as 255, for objects.
func labelling(chain kernels.Chain) (objects, masks, values bool) {
	before, ok := chain.BeforeLabels()
	return ok, ok && len(before.UserCode()) == 0, ok && before.KeepsIndexes()
}
