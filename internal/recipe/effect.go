package recipe

import (
	"cmp"
	"math"
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// effectOf returns what a chain does to the samples of an image, which may be grey.
func effectOf(chain kernels.Chain, grey bool) metadata.Effect {
	switch bands, units := chain.Keeps(grey); {
	case units:
		return metadata.KeepsUnits
	case bands:
		return metadata.Maps
	}
	return metadata.Mixes
}

// calculatedBands returns the bands of the input, from 1, whose stored numbers the first formula or
// user code of an adapted chain gets. It returns nil if an earlier operation changes their units.
func calculatedBands(chain kernels.Chain, in raster.Info) (all []int) {
	if in.Narrowed {
		chain = chain.OnNeeded()
	}
	i := slices.IndexFunc(chain, func(c kernels.Call) bool { return c.Calculated() != nil || makesBands(c) })
	if i < 0 || effectOf(chain[:i], in.Channels < 3) != metadata.KeepsUnits {
		return nil
	}
	if !chain[i].Def.RunsCode {
		return chain[i].Calculated()
	}
	for band := range in.Bands {
		all = append(all, band+1)
	}
	return all
}

// levelNotices says which numbers the levels of flags and of an adapted chain mean, if the input has a scale or an offset.
func levelNotices(read raster.Options, chain kernels.Chain, in raster.Info) (notices notice.List) {
	bands := in.Bands
	isScaled := slices.ContainsFunc(bands, func(b metadata.Meaning) bool { return cmp.Or(b.Scale, 1) != 1 })
	subject := notice.Text(chain.Levels(in.Channels < 3, isScaled))
	if s := read.Scale; s != nil && s.Min != s.Max && in.Measured == nil && !in.Unscaled {
		subject, bands = "option scale", in.FileBands
	} else if s != nil {
		return nil
	}

	i := slices.IndexFunc(bands, metadata.Meaning.IsScaled)
	if subject != "" && in.Unscaled {
		notices.Add(notice.Detail.Of("%s takes real values, since option unscale has applied their scale", subject))
	}
	if i < 0 {
		return notices
	}
	scale, offset := cmp.Or(bands[i].Scale, 1), bands[i].Offset
	if subject != "" {
		notices.Add(notice.Of("%s takes stored numbers, not real values (stored × %.6g %+.6g)", subject, scale, offset).
			Use("unscale", "with {} they are real, and so are its defaults"))
	}
	if v, given := dtype.Nodata(read.GivenNodata()).Value(); given && math.Abs(v*scale+offset-v) > 0 {
		notices.Addf("option nodata is a stored number, also with option unscale; scale and offset turn it into %.7g", v*scale+offset)
	}
	return notices
}

// kindOfResult returns what the bands of a chain's result are.
func kindOfResult(result kernels.Canvas) metadata.Kind {
	switch {
	case result.Labels:
		return metadata.Labels
	case result.Measurements:
		return metadata.Measurements
	}
	return metadata.Colours
}

// noteMeaning adds the notices and corrections for what the samples mean. chain is as the user has given it.
func (p *Image) noteMeaning(chain kernels.Chain, adapted kernels.Adapted) {
	for _, fact := range adapted.Notices {
		p.Input.Notices.Add(notice.Notice{Kind: notice.Operation, Fact: notice.Text(fact)})
	}
	if adapted.Result.Labels && p.Output.Filter == pyramid.Average {
		p.Input.Notices.Add(notice.Hint.Of("option pyramid-filter=average would invent labels, so the levels pick them").
			Advise("use nearest or mode"))
		p.Output.Filter, adapted.Picked = pyramid.Nearest, true
	}
	if p.Input.Mask == metadata.MaskIsAlpha && chain.SeesHidden() && !p.findsObjects && !p.RunsCode() {
		p.Input.Notices.Add(notice.Of("the mask counts as alpha, so operations may see the samples under it").
			Use("nodata=file", "{} keeps them out"))
	}
	if adapted.Unmixed {
		p.addCorrection("three measurements")
	}
	if adapted.Picked || p.findsObjects && adapted.Result.Labels && !chain.GivesLabels() {
		p.addCorrection("picked labels")
	}
	if adapted.InUnits {
		p.addCorrection("units of terrain")
	}
	if adapted.Wrapped {
		p.addCorrection("longitudes of crop")
	}
	if adapted.MarksNaN {
		p.addCorrection("NaN of calc")
	}
}

// Changes says what the job does to the image, as a page of a stack.
func (p *Image) Changes() metadata.Changes {
	return metadata.Changes{
		Moved:    p.place != metadata.Identity || p.Output.Width != p.Input.Width || p.Output.Height != p.Input.Height,
		Revalued: !p.moves || p.Input.Recoloured || len(p.Input.Meta.Derivation.Bands) != p.Output.Channels,
	}
}
