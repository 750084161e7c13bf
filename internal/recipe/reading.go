package recipe

import (
	"cmp"
	"slices"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/kernels"
)

// Reading returns the options for reading an image: the user's, with the defaults that suit OUTPUT
// and the chain.
func (r Recipe) Reading() raster.Options {
	o, chain := r.Read, r.Chain()
	o.Policy = r.policy(chain)
	if raster.Named(r.Format).Writes.WebMap { // its tiles get the background
		o.Grid, o.ForWeb, o.AveragesForWeb, o.Background = cmp.Or(o.Grid, raster.GridUnion), true, chain == nil, nil
	}
	o.PlainInks = (o.KeepProfile && !o.Strip) || o.GreyOrRGB
	o.ForScreens = raster.Named(r.Format).Writes.ForScreens && !o.PlainInks && o.Bands == nil && !o.Policy.FindsObjects()
	o.KeepsStages = chain.UserCode() != nil

	r.askForPlanes(&o, chain)
	r.askForPartners(&o.PartnerOptions, chain)
	r.askForForms(&o.FormOptions, chain, o.Planes)

	// The reader may leave out the bands and pixels that the first operation does not need.
	o.NeedsNames = chain.NamesBands() // also for the name of a partner: no band may have the same
	if !o.SRGB {
		o.Needs = chain.Uses(r.partnerNames()...)
	}
	o.Target = chain.Target()
	if len(chain) > 0 && chain[0].Def.Shrinks {
		o.Shrink = source.AutoShrink
	}
	return o
}

// askForPlanes chooses the planes that OUTPUT gets, and how they are delivered.
func (r Recipe) askForPlanes(o *raster.Options, chain kernels.Chain) {
	out := raster.Named(r.Format)
	o.Planes, o.Whole = r.planes(chain)
	o.Animates = out.Writes.Animate != nil && !out.Writes.Stacks() && o.Planes == "" && o.Page == 0 && !o.Rearranges() && !r.Cuts()
	if o.Whole && o.Scale == nil && o.Policy.Depth == samples.EightBits && !out.Writes.Stacks() { // a stack would keep its depth
		o.Depth = cmp.Or(o.Depth, raster.Depth8)
	}

	switch {
	case r.Stats:
		o.Stacking = raster.JoinPlanes
	case out.Array():
		o.Stacking = raster.OneSeries
	case raster.Named(r.alphaFormat()).Writes.Pages && !o.Policy.FindsObjects() && !r.Cuts():
		o.Stacking = raster.ChannelPages
	}
}

// askForPartners says what the chain does with each partner.
func (r Recipe) askForPartners(o *raster.PartnerOptions, chain kernels.Chain) {
	names := r.partnerNames()
	o.Measures, o.Unmixed, o.Joined = r.Measures(), nil, nil
	for _, name := range names {
		if o.Measures || chain.NeedsUnmixed(name) {
			o.Unmixed = append(o.Unmixed, name)
		}
		if chain.JoinsPartner(name, names...) {
			o.Joined = append(o.Joined, name)
		}
	}
}

// askForForms says which differences between planes matter. planes is the value of raster.Options.Planes.
func (r Recipe) askForForms(o *raster.FormOptions, chain kernels.Chain, planes string) {
	if slices.ContainsFunc(chain, isProject) {
		o.Forms, o.AnyNames = raster.BySeries, !chain.ReadsByName(r.partnerNames()...)
	} else if slices.ContainsFunc(chain, kernels.Call.AlongZ) || (r.Measures() && planes != raster.AllPlanes) {
		o.Forms = raster.ByVolume
	} else if r.Compression == "" && raster.Named(r.Format).Writes.Pages {
		o.Forms = raster.ByCoding
	}

	o.Units, o.Voxels = chain.Units(), r.BlockZ > 0
	if r.Read.Level != source.AutoLevel && !r.levelsSuffice() {
		o.Units.Leading = 0
	}
}

// levelsSuffice reports whether a leading resize:pixel reads the best level by default. The maximum of averages is not the
// average of maxima, the files of channels may have different levels, and a level may have averaged the user's nodata.
func (r Recipe) levelsSuffice() bool {
	o := r.Read
	return !r.FullLevel && o.Project == "" && !strings.Contains(o.Along, "c") && o.GivenNodata() == ""
}

// holdsPlanes reports whether OUTPUT may get several planes. Only frames become an animation without a request.
func (r Recipe) holdsPlanes() bool {
	f := raster.Named(r.Format)
	asked := r.Read.Planes == raster.AllPlanes || r.Read.LastPage > r.Read.Page || (r.Read.Page == 0 && r.Read.AsksForFrames())
	return !r.Cuts() && (f.Writes.Stacks() || (f.HoldsPages() && asked))
}

// planes returns which planes the job reads as a stack, or "" for a single plane. whole reports
// whether even one plane is written as a stack.
func (r Recipe) planes(chain kernels.Chain) (planes string, whole bool) {
	o := r.Read
	compression, _, _ := strings.Cut(r.Compression, ":")
	whole = raster.Output{Format: r.Format, Tiling: r.Tiling, Compression: compression}.InChunks() || !raster.Named(r.Format).Writes.Pages && o.Project == ""
	// A chain along z may leave a single plane.
	stacks := r.holdsPlanes() || r.Format != "" && slices.ContainsFunc(chain, kernels.Call.AlongZ)
	whole = whole && stacks
	if o.Planes == "" && stacks && (o.Geometry == nil || o.Along != "") && (o.Page == 0 || o.LastPage > 0) {
		return raster.MainPlanes, whole
	}
	if o.Planes != "" && o.Project != "" && !r.AlwaysStack { // a single result is an ordinary image
		return raster.MainPlanes, whole
	}
	return o.Planes, whole
}
