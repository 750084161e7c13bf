package recipe

import (
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/internal/colour"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/samples"
	"halorun/kernels"
)

// policy decides which samples a job reads, as docs/data/samples.md describes it.
//
// If no row of the table applies, an image is treated like a photograph: grey and colours become
// 8 bits, alpha is dropped, the nodata value is ignored, a palette gives its colours, and channels
// stay pages. Each row that applies keeps more, so their order does not matter. For example,
//
//	halorun run --block 32 a16.tif o.tif blur
//
// meets only the row about blocks, and keeps its 16 bits, its alpha and its nodata value.
//
// The options depth, scale, bands, nodata, keep-alpha and background override the result while the
// image is read.
func (r Recipe) policy(chain kernels.Chain) (p samples.Policy) {
	o, keepsAll := r.Read, r.keepsAll(chain)
	depthThatFits := samples.KeepDepth
	if holdsOnlyBytes(r) { // OUTPUT is, for example, a JPEG or has JPEG tiles
		depthThatFits = samples.EightBits
	}

	// Only the rows about objects need these.
	beforeObjects, objects := chain.BeforeLabels()
	objectsOfInput := objects && beforeObjects.UserCode() == nil
	classes := objects && beforeObjects.KeepsIndexes()

	// Only the rows about masks need these.
	afterCode, keepsMissing := chain, false
	if len(chain) > 0 && chain[0].Def.RunsCode {
		afterCode, keepsMissing = chain[1:], !chain.UserCode()[0].MayFill()
	}
	seesHidden := keepsAll && (slices.ContainsFunc(afterCode, isCalc) || afterCode.SeesHidden())
	heedsAlpha := o.Nodata == raster.NodataAlpha

	type keep = samples.Policy
	for _, row := range []struct {
		applies bool
		keep
	}{
		// Option keep-all, or a setting that implies it.
		{keepsAll, keep{Depth: depthThatFits, Alpha: samples.KeepAlpha, Missing: samples.HeedAll, LeastBands: raster.AllChannels}},
		// OUTPUT has blocks: option block or pyramid, a COG, an OME-TIFF or a Zarr. Objects are the same for all outputs.
		{r.inBlocks() && !objects, keep{Depth: depthThatFits, Alpha: samples.KeepAlpha, Missing: samples.HeedAll}},
		// Operations such as calc, cast, components and python keep the depth, and so do two options.
		{chain.KeepsDepth() || o.Nodata != "" || o.Project != "", keep{Depth: samples.KeepDepth}},
		// A stretch of the histogram needs all bits, even if its result becomes 8.
		{r.reducesLast() && !o.SRGB && slices.ContainsFunc(chain, func(c kernels.Call) bool { return c.Def.Histogram }), keep{Depth: samples.KeepDepth}},
		// calc and option scale respect nodata. The conversion to sRGB would refuse it.
		{(slices.ContainsFunc(chain, isCalc) || o.Scale != nil) && !o.SRGB, keep{Missing: samples.HeedNodata}},
		// A user who asks for transparent pixels also wants those of INPUT.
		{slices.ContainsFunc(chain, addsTransparent), keep{Alpha: samples.KeepAlpha}},
		// A canvas shows through them.
		{slices.ContainsFunc(chain, fillsCanvas), keep{Alpha: samples.KeepAlpha}},
		// Option nodata=alpha needs a value only where operations would see what alpha hides.
		{heedsAlpha, keep{Alpha: samples.KeepAlpha, Missing: samples.HeedAll}},
		{heedsAlpha && (chain.SeesHidden() || slices.ContainsFunc(chain, isCalc)), keep{Mask: samples.MaskAsValue}},

		// Bands that are named, chosen or computed with may be channels.
		{r.namesBands(chain) || len(o.Bands) > 0 && o.PagesText() == "", keep{LeastBands: raster.AllChannels}},
		{len(o.Bands) == 0, keep{LeastBands: r.bandsOfCalc(chain)}},
		// Channels are neither colours nor alpha. Other jobs take them for that, with a notice.
		{r.Measures() || r.Channels == samples.AsMeasurements, keep{Channels: samples.AsMeasurements}},

		// Transparent and missing pixels are not objects. That does not hold after user code, whose mask may have the
		// value of nodata, such as 255, for objects.
		{objects, keep{Meaning: samples.Objects}},
		{objectsOfInput, keep{Alpha: samples.KeepAlpha, Missing: samples.HeedAll}},
		{classes || r.Measures(), keep{Meaning: samples.Classes, Palette: samples.KeepClearIndexes}},
		// Statistics and 'halorun measure' get the stored numbers.
		{r.Stats || r.Measures(), keep{Depth: samples.StoredValue}},

		// A mask is alpha for measuring, and for leading user code that fills no holes.
		{r.Measures() || keepsAll && keepsMissing, keep{Mask: samples.MaskAsAlpha}},
		// It becomes nodata where operations would see what it hides. The NaNs of calc must join it, since GDAL
		// ignores a nodata value beside a mask.
		{(seesHidden || chain.DecidesMissing()) && !o.SRGB && o.Alpha == "" && o.Background == nil, keep{Mask: samples.MaskAsValue}},
	} {
		if row.applies {
			p = p.With(row.keep)
		}
	}
	// Gaps between the tiles of a map must not take a value from its classes.
	p.Widens = r.Measures() && o.Grid != ""

	// The indexes of a palette can stay only where the depth does. Stacks always keep it.
	if planes, _ := r.planes(chain); p.Depth >= samples.KeepDepth || o.Depth == raster.DepthKeep || planes != "" {
		p.Palette = max(p.Palette, r.paletteRule(chain, keepsAll))
	}

	// The one rule that keeps less: if OUTPUT cannot hold alpha, only a chain that removes alpha gets it.
	out := raster.Named(r.alphaFormat())
	switch p.AlphaFor = r.flattensLast(chain); {
	case out.Name == "" || out.Writes.Alpha:
	case p.AlphaFor != nil, objectsOfInput && o.Background == nil:
		p.Alpha = samples.AlphaForCaller
	default:
		p.Alpha = samples.NoAlpha
	}

	if r.laysOnWhite(chain) {
		p.Ground = &colour.White
	}

	// The rest is no rule. It tells the reader what the chain and OUTPUT do with the samples.
	if chain.KeepsIndexes() || classes { // also for an empty chain
		p.Use = samples.Picks
	} else if isCalc(chain[0]) {
		p.Use = samples.ToFloats
	}
	p.KeepsAll, p.Bits = keepsAll, chain.TakesBits()
	p.Holds = out.Capacity()
	return p
}

// paletteRule returns what a palette gives if the depth is kept. Its indexes stay if the chain only moves them, and OUTPUT
// can hold them. Arrays get them without the palette, since programs that read arrays want the classes.
func (r Recipe) paletteRule(chain kernels.Chain, keepsAll bool) samples.PaletteRule {
	f := raster.Named(r.sampleFormat())
	switch holds := f.Writes.Palette || f.Array() || f.Writes.AnyBands && keepsAll; {
	case !holds || !chain.KeepsIndexes():
		return samples.Colours
	case r.Filter == pyramid.Average:
		return samples.RefuseIndexes
	case f.Name == "png":
		return samples.KeepClearIndexes
	}
	return samples.KeepIndexes
}

// inBlocks reports whether OUTPUT has blocks of any number of bands. Deep Zoom has not.
func (r Recipe) inBlocks() bool {
	if r.Format == "" {
		return r.Asked() && r.sampleFormat() == ""
	}
	return r.InChunks() && raster.Named(r.alphaFormat()).Writes.AnyBands
}

// bandsOfCalc returns how many bands the chain's first calc needs of INPUT, or 0 if one is enough.
// A formula of one band thus gets each channel as a plane of its own.
func (r Recipe) bandsOfCalc(chain kernels.Chain) int {
	calc := slices.IndexFunc(chain, isCalc)
	if calc < 0 || effectOf(chain[:calc], false) == metadata.Mixes {
		return 0
	}
	_, did, _ := chain[:calc].On(kernels.Canvas{Colours: 1}) // Describe reports the error
	if needs := chain[calc:].NeedsOf(nil, r.partnerNames()...); did.Coloured == "" && len(needs) > 0 && slices.Max(needs) > 1 {
		return slices.Max(needs)
	}
	return 0
}

func addsTransparent(c kernels.Call) bool { return c.Args.Text("value") == "transparent" }

func fillsCanvas(c kernels.Call) bool {
	return c.Args.Text("canvas") != "" && c.Args.Text("value") != ""
}

func isCalc(c kernels.Call) bool { return c.Def.Formula }

func isDistance(c kernels.Call) bool { return c.Def.Name == "distance" }

func measuresWholeVolume(c kernels.Call) bool {
	return isDistance(c) && c.AlongZ() && c.Args.Text("max") == ""
}

// holdsOnlyBytes reports whether deeper samples are reduced for OUTPUT. A web map refuses them, since they are seldom colours.
func holdsOnlyBytes(r Recipe) bool {
	return raster.Named(r.sampleFormat()).Capacity().OnlyBytes() && !raster.Named(r.Format).Writes.WebMap
}
