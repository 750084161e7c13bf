package recipe

import (
	"cmp"
	"slices"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/pyramid"
	"halorun/internal/codec/samples"
	"halorun/internal/codec/zarr"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Recipe says what to do with a picture: how to read it, the chain, and how to write the result. The
// zero value of each field is its default.
//
// Servers store the JSON and compare its checksums, so a new field needs omitempty.
type Recipe struct {
	Ops         []string       `json:"ops"`
	Read        raster.Options `json:"read"`
	Format      string         `json:"format,omitempty"` // as in raster.Output, like Quality; "" until it is chosen
	Quality     int            `json:"quality"`
	Subsampling string         `json:"subsampling,omitempty"` // as in raster.Output
	Compression string         `json:"compression,omitempty"` // as raster.Output.SetCompression takes it
	raster.Tiling
	// KeepAll is "true" or "false" if the user has said whether to keep all that the result can hold.
	KeepAll  string `json:"keep_all,omitempty"`
	NoLevels bool   `json:"-"` // the user has said pyramid=false; only Check uses it
	// Stats replaces the chain by kernels.SurveyStages. Format must be raw, and the job can have no checkpoints.
	Stats bool `json:"stats,omitempty"`
	// Meant lists what the user has spelled out, where only notices depend on that: the calls of
	// kernels.Chain.Meant, and the settings of Mean. It is in no key.
	Meant []string `json:"meant,omitempty"`

	// AlwaysStack makes a projection of raster.AllPlanes a stack even if one plane is left, so that it is counted.
	AlwaysStack bool `json:"always_stack,omitempty"`

	// The rest is found out for one input, and is in no key.
	// Crops has for each plane of a stack the crops that replace the operations trim.
	Crops [][]string `json:"crops,omitempty"`
	// Results are those of TryAll.
	Results []Kind `json:"results,omitempty"`
	// Parent is nil unless OUTPUT lies among the labels of an OME-Zarr.
	Parent *zarr.Parent `json:"parent,omitempty"`
	// PageFiles is nil unless the job continues a stack of version 1327e39.
	PageFiles *PageFiles `json:"page_files,omitempty"`
}

// Check returns an error if a format is chosen and the other settings do not suit it.
func (r Recipe) Check() error {
	if r.Format == "" {
		return nil
	}
	if f := raster.Named(r.Format); r.NoLevels && (f.Folder || f.Name == "cog") {
		return option.Errorf("pyramid", "=false: %s always has levels; leave it out, or write a TIFF with option block", f.Title)
	}
	_, err := r.output()
	if err == nil && r.Format == "dzi" && r.Read.CheckAlpha(r.holder()) != nil {
		err = option.Errorf("keep-alpha", ": JPEG tiles cannot hold alpha; add option compression=png, or option background=white")
	}
	return cmp.Or(r.CheckFor(r.Format), err, r.Read.CheckAlpha(r.alphaHolder()))
}

// holder returns the format that limits the samples of the result.
func (r Recipe) holder() string {
	if name, _, _ := strings.Cut(r.Compression, ":"); name == "jpeg" || name == "" && r.Format == "dzi" {
		return "jpeg"
	}
	return r.Format
}

// alphaHolder is holder for transparent and missing pixels. A COG with JPEG has a mask for them.
func (r Recipe) alphaHolder() string {
	if r.Format == "cog" {
		return r.Format
	}
	return r.holder()
}

// InChunks reports whether the result, in the chosen Format, is written in chunks.
func (r Recipe) InChunks() bool { return raster.Output{Format: r.Format, Tiling: r.Tiling}.InChunks() }

// KeepsAll reports whether the job keeps all that its result can hold, unless other settings say otherwise. That is the
// default for settings and parameters that no job of an earlier release can have.
func (r Recipe) KeepsAll() bool {
	if r.KeepAll != "" {
		return r.KeepAll == "true"
	}
	return r.namesAxes() || r.Read.Series > 0 || r.Read.NamesBands() || kernels.NamesBands(r.Ops) || kernels.NamesMissing(r.Ops)
}

// heeds reports whether the input's missing samples and alpha count, unless settings say otherwise. Outputs that
// are older than option block have other defaults. Labels are the same for all outputs.
func (r Recipe) heeds() bool {
	if r.KeepsAll() {
		return true
	}
	if objects, masks, _ := r.labelling(); objects {
		return masks
	}
	if r.Format == "" {
		return r.Asked() && r.holder() == ""
	}
	return r.InChunks() && raster.Named(r.alphaHolder()).Writes.AnyBands
}

// namesAxes reports whether the user has said where planes lie, which makes their samples data.
func (r Recipe) namesAxes() bool { return r.Read.Axes != "" || r.Read.Along != "" }

// planes returns raster.Options.Planes. A TIFF in strips, which is older than stacks, gets them only on request.
func (r Recipe) planes() (planes string, whole bool) {
	o := r.Read
	compression, _, _ := strings.Cut(r.Compression, ":")
	whole = raster.Output{Format: r.Format, Tiling: r.Tiling, Compression: compression}.InChunks() || r.Format != "tiff" && o.Project == ""
	whole = whole && raster.Named(r.Format).Writes.Stacks
	asked := o.Project != "" || o.LastPage > 0 || o.Series > 0 || r.namesAxes() || r.KeepsAll()
	if o.Planes == "" && (whole || asked) && raster.Named(r.Format).Writes.Stacks && (o.Geometry == nil || o.Along != "") && (o.Page == 0 || o.LastPage > 0) {
		return raster.MainPlanes, whole
	}
	if o.Planes != "" && o.Project != "" && !r.AlwaysStack { // a single result is an ordinary picture
		return raster.MainPlanes, whole
	}
	return o.Planes, whole
}

// leastBands returns raster.Options.LeastBands. Jobs of earlier releases that work on single channels still get them.
func (r Recipe) leastBands(chain kernels.Chain) int {
	calc := slices.IndexFunc(chain, func(c kernels.Call) bool { return c.Def.Name == "calc" })
	switch chosen := len(r.Read.Bands) > 0; {
	case r.KeepsAll(), r.Read.NamesBands(), kernels.NamesBands(r.Ops), chosen && r.Read.PagesText() == "":
		return raster.AllChannels
	case chosen, calc < 0, effectOf(chain[:calc], false) == metadata.Mixes:
		return 0
	}
	_, did, _ := chain[:calc].On(kernels.Canvas{Colours: 1}) // Describe reports the error
	if needs := chain[calc:].Needs(); did.Coloured == "" && len(needs) > 0 && slices.Max(needs) > 1 {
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
	calc := slices.ContainsFunc(rest, func(c kernels.Call) bool { return c.Def.Name == "calc" })
	switch {
	case (r.KeepsAll() && (calc || rest.SeesHidden()) || chain.NamesNaN()) && !r.Read.SRGB && r.Read.Alpha == "" && r.Read.Background == nil:
		return samples.MaskAsValue
	case code && r.KeepsAll() && !chain.UserCode()[0].MayFill(): // code that may fill holes must see them
		return samples.MaskAsAlpha
	}
	return samples.MaskBySamples
}

// FormatFor returns the format of an output with the given name. chosen is option format, or "".
func (r Recipe) FormatFor(chosen, name string) (string, error) {
	t := r.Tiling
	t.Pyramid = t.Pyramid || r.KeepsAll() // so that the name .ome.tif counts
	return t.FormatFor(chosen, name)
}

// labelling reports whether the chain has components, whether the input's alpha and nodata reach it by default, and
// whether its values do. The mask that user code returns may have the value of nodata, such as 255, for objects.
func (r Recipe) labelling() (objects, masks, values bool) {
	if !kernels.KeepsDepth(r.Ops) {
		return false, false, false
	}
	chain, _ := kernels.Parse(r.Ops) // Describe reports the error
	before, ok := chain.BeforeLabels()
	return ok, ok && len(before.UserCode()) == 0, ok && before.KeepsIndexes()
}

// DropAlpha follows an explicit keep-alpha=false for an output of the given name. It changes the recipe, and
// so its key, only if alpha would be kept by default.
func (r *Recipe) DropAlpha(output string) {
	named := *r
	named.Format, _ = r.FormatFor(r.Format, output)
	if named.heeds() {
		r.Read.Alpha = raster.AlphaDrop
	}
}

// Reading returns the options for reading a picture. They let a decoder reduce it if the first operation
// needs only a small one.
func (r Recipe) Reading() raster.Options {
	o := r.Read.For(r.alphaHolder()).WithAlpha(r.flattensLast())
	objects, masks, values := r.labelling()
	if masks && o.Background == nil { // the result has no alpha, so any format will do
		o = o.WithAlpha(func(dtype.Type) bool { return true })
	}
	o.KeepsAll, o.Heeds, o.Objects, o.Classes = r.KeepsAll(), r.heeds(), objects, values
	o.Planes, o.Whole = r.planes()
	o.OneSeries, o.AmongLabels = r.Format == "npy", r.Parent != nil
	o.Keeps = o.Keeps || o.Heeds && !raster.OnlyBytes(r.holder()) || o.Nodata != "" || o.Project != "" || kernels.KeepsDepth(r.Ops)
	o.Indexes = o.Indexes || o.Classes || (o.Keeps || o.Depth == raster.DepthKeep || o.Planes != "") && r.keepsIndexes()
	o.Measures, o.Joins, o.Averages = r.Stats, r.Stats, r.Filter == pyramid.Average
	chain, _ := kernels.Parse(r.Ops) // Describe reports the error
	o.LeastBands, o.Named = r.leastBands(chain), kernels.NamesBands(r.Ops)
	o.Picks = chain.KeepsIndexes() || o.Classes
	o.Apart = o.Apart && chain.UserCode() == nil // the stages, and so the checkpoints, must suit any number of ranks
	o.Mask = r.maskFor(chain)
	calc := slices.IndexFunc(chain, func(c kernels.Call) bool { return c.Def.Name == "calc" })
	o.Respects, o.Floats = (calc >= 0 || o.Scale != nil) && !o.SRGB, calc == 0 // the conversion to sRGB refuses missing samples
	first, err := kernels.Parse(r.Ops[:min(1, len(r.Ops))])
	if err != nil || len(first) == 0 {
		return o // Describe reports the error
	}
	if !o.SRGB && (first.Needs() != nil || kernels.NamesBands(r.Ops[:1])) {
		o.Needs = first.NeedsOf
	}
	o.Result = func(size [2]int) [2]int {
		width, height := first.Resized(kernels.Shape{Width: size[0], Height: size[1]})
		return [2]int{width, height}
	}
	if first[0].Def.Name == "thumbnail" {
		o.Shrink = func(width, height int) int { return first.Shrink(kernels.Shape{Width: width, Height: height}) }
	}
	return o
}

// Shown returns the operations as users see them before the picture is known. Omitted levels have their
// defaults for 8 bits, unless the job asks for other samples.
func (r Recipe) Shown() []string {
	chain, err := kernels.Parse(r.Ops)
	if err != nil {
		return r.Ops
	}
	if o := r.Reading(); o.Keeps || o.Depth != "" && o.Depth != raster.Depth8 {
		return chain.Open()
	}
	return chain.Strings()
}

// output returns how results are written, without their shape.
func (r Recipe) output() (o raster.Output, err error) {
	o.Format, o.Quality, o.Tiling = r.Format, cmp.Or(r.Quality, raster.UsualQuality(r.Format)), r.Tiling
	o.Subsampling, o.Parent = r.Subsampling, r.Parent
	if r.Compression != "" {
		err = o.SetCompression(r.Compression)
	}
	return o, err
}
