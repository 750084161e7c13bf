package recipe

import (
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/internal/colour"
	"halorun/internal/raster"
	"halorun/internal/samples"
	"halorun/kernels"
)

// policy decides which samples a job reads, as docs/data/samples.md describes it.
//
// A job keeps all that OUTPUT can hold. The options depth, scale, bands, nodata, keep-alpha and background override
// the result while the image is read.
func (r Recipe) policy(chain kernels.Chain) samples.Policy {
	o, out := r.Read, raster.Named(r.alphaFormat())
	if o.GreyOrRGB { // features are those of a photograph
		return samples.Policy{Holds: out.Capacity()}
	}
	p := samples.Policy{Depth: samples.KeepDepth, Alpha: samples.KeepAlpha, Missing: samples.HeedAll, JoinsChannels: !r.ChannelPages}
	if holdsOnlyBytes(r) { // OUTPUT is, for example, a JPEG or has JPEG tiles
		p.Depth = samples.EightBits
	}

	// Operations such as calc, cast, components and python keep the depth, and so do two options. A stretch of the
	// histogram needs all bits, even if its result becomes 8.
	stretches := r.reducesLast() && !o.SRGB && slices.ContainsFunc(chain, func(c kernels.Call) bool { return c.Def.Histogram })
	if chain.KeepsDepth() || o.Nodata != "" || o.Project != "" || stretches {
		p.Depth = samples.KeepDepth
	}
	if r.Stats || r.Measures() {
		p.Depth = samples.StoredValue
	}
	p.AreMeasurements, p.Mask = r.Measures() || !r.ChannelsAreColours, r.maskRule(chain)

	beforeObjects, objects := chain.BeforeLabels()
	objectsOfInput := objects && beforeObjects.UserCode() == nil
	if r.Measures() || (objects && beforeObjects.KeepsIndexes()) {
		p.Meaning, p.Palette = samples.Classes, samples.KeepClearIndexes
	} else if objects {
		p.Meaning = samples.Objects
	}
	// Gaps between the tiles of a map must not take a value from its classes.
	p.Widens = r.Measures() && o.Grid != ""

	// The indexes of a palette can stay only where the depth does. Stacks always keep it.
	if planes, _ := r.planes(chain); p.Depth >= samples.KeepDepth || o.Depth == raster.DepthKeep || planes != "" {
		p.Palette = max(p.Palette, r.paletteRule(chain))
	}

	// The one rule that keeps less: if OUTPUT cannot hold alpha, only a chain that removes alpha gets it.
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
	if chain.KeepsIndexes() || (objects && beforeObjects.KeepsIndexes()) { // also for an empty chain
		p.Use = samples.Picks
	} else if isCalc(chain[0]) {
		p.Use = samples.ToFloats
	}
	p.Bits = chain.TakesBits()
	p.Holds = out.Capacity()
	return p
}

// maskRule makes a mask nodata where operations would see what it hides. The NaNs of calc must join it, since GDAL
// ignores a nodata value beside a mask. It is alpha for measuring, and for leading user code that fills no holes.
func (r Recipe) maskRule(chain kernels.Chain) samples.MaskRule {
	sees := func(c kernels.Chain) bool { return slices.ContainsFunc(c, isCalc) || c.SeesHidden() }
	o, afterCode, keepsMissing := r.Read, chain, false
	if len(chain) > 0 && chain[0].Def.RunsCode {
		afterCode, keepsMissing = chain[1:], !chain.UserCode()[0].MayFill()
	}
	switch {
	case o.Nodata == raster.NodataAlpha && sees(chain),
		(sees(afterCode) || chain.DecidesMissing()) && !o.SRGB && o.Alpha == "" && o.Background == nil:
		return samples.MaskAsValue
	case r.Measures() || keepsMissing:
		return samples.MaskAsAlpha
	}
	return samples.MaskBySamples
}

// paletteRule returns what a palette gives if the depth is kept. Its indexes stay if the chain only moves them, and OUTPUT
// can hold them. Arrays get them without the palette, since programs that read arrays want the classes.
func (r Recipe) paletteRule(chain kernels.Chain) samples.PaletteRule {
	f := raster.Named(r.sampleFormat())
	switch holds := f.Writes.Palette || f.Writes.AnyBands; {
	case !holds || !chain.KeepsIndexes():
		return samples.Colours
	case r.Filter == pyramid.Average:
		return samples.RefuseIndexes
	case f.Name == "png":
		return samples.KeepClearIndexes
	}
	return samples.KeepIndexes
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
