package migrations

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/samples"
	"halorun/kernels"
	"halorun/kernels/dtype"
	"halorun/launcher/jobs"
	"halorun/ranks/folder"
)

// Up to 0.6.0, 'halorun run' had defaults of its own, which its records do not state. This file says
// them with today's flags and parameters.

// keepAll is the setting that gave 'halorun run' today's way of reading.
const keepAll = "keep-all"

// Flags returns the flags with which a job is resumed.
func Flags(j *jobs.Job) map[string][]string {
	flags := make(map[string][]string)
	maps.Copy(flags, j.Flags)
	delete(flags, keepAll)
	return flags
}

// Defaults spells out the operations of an older record, and keeps its settings in Former.
func Defaults(old *jobs.Job, settingsOf func(flags map[string][]string) map[string]string) {
	if old.Schema >= jobs.Schema {
		return
	}
	if old.Settings == nil && settingsOf != nil { // 4260c46 stored only the flags
		old.Settings = settingsOf(old.Flags)
	}
	old.Schema, old.Former = jobs.Schema, make(map[string]string)
	maps.Copy(old.Former, old.Settings)
	old.Settings = Stated(old)

	deep := func(op string) bool {
		return strings.HasPrefix(op, "brightness-contrast") && !strings.Contains(op, "beta=")
	}
	if slices.ContainsFunc(old.Ops, deep) { // no parameter says the omitted offset for all types
		old.Revisions = map[string]int{Lost: 1}
	}
	open := Ops(old.OpenOps())
	old.Ops = Ops(old.Ops)
	old.SetOpen(open)
}

// Lost is among the revisions of a job whose meaning no flags can say, so that it starts again.
const Lost = "defaults of run"

// Stated returns those Former settings that are not today's defaults.
func Stated(old *jobs.Job) map[string]string {
	settings := maps.Clone(old.Former)
	maps.DeleteFunc(settings, func(name, text string) bool { return name == keepAll || recipe.SpelledOut[name] == text })
	return settings
}

// Ops returns operations with the defaults that 'halorun run' gave them.
func Ops(ops []string) []string {
	ops = slices.Clone(ops)
	for i, op := range ops {
		name, given := kernels.Given(op)
		former := map[string]string{
			"resize": "filter=linear", "brightness-contrast": "alpha=1.5 beta=40 negative=abs", "blur": "size=31", "unsharp": "size=5",
			"python": "in-halo=keep", "exec": "in-halo=keep",
		}[name]
		if given["pixel"] != "" {
			former = "filter=area"
		} else if given["voxel"] != "" {
			continue
		}

		for param := range strings.FieldsSeq(former) {
			key, _, _ := strings.Cut(param, "=")
			if _, ok := given[key]; !ok {
				ops[i] += map[bool]string{false: ":", true: ","}[strings.Contains(ops[i], ":")] + param
			}
		}
	}
	return ops
}

// Spelling returns normalised operations as 'halorun run' wrote those that give the same result.
// findsObjects says that user code may have rows or labels.
func Spelling(ops []string, findsObjects bool) []string {
	ops = slices.Clone(ops)
	for i, op := range ops {
		_, given := kernels.Given(op)
		if !strings.Contains(op, "=-") { // no result is negative, unless samples are; see Differs
			op = strings.Replace(op, ",negative=clip", "", 1)
		}
		if given["halo"] == "0" || (!findsObjects && given["returns"] != kernels.ReturnsLabels) {
			op = strings.Replace(op, ",in-halo=drop", "", 1)
		}
		ops[i] = strings.Replace(op, ",negative=abs", "", 1)
	}
	return ops
}

// Asked returns the Former settings of 'halorun run' with or without keepAll.
func Asked(keptAll bool) map[string]string {
	return map[bool]map[string]string{false: {}, true: {keepAll: "true"}}[keptAll]
}

// DefaultsOf returns the folder.Record.Defaults of a job's Former settings.
func DefaultsOf(former map[string]string) string {
	switch {
	case former == nil, former["channels"] == recipe.SpelledOut["channels"]:
		return folder.OfConvert
	case former[keepAll] == "true":
		return keepAll
	}
	return "run"
}

// Apply gives a recipe the defaults that a job with the former settings had, and reports whether settings can say them.
// format is that of the result. It is "", and the image is nil, for a job on many images.
func Apply(ctx context.Context, r *recipe.Recipe, former map[string]string, format string, image *folder.Entry) bool {
	settings, ok, opens := make(map[string]string), true, false
	if defaults := DefaultsOf(former); image != nil && defaults != folder.OfConvert {
		in, err := folder.Header(ctx, *r, image)
		if opens = err == nil; opens { // the job reports the error
			settings, ok = reading(defaults, *r, format, in)
		}
	}
	settings["channels"] = "colours"
	settings["compression"] = map[string]string{"tiff": "none", "ome-tiff": "none", "cog": "deflate", "ome-zarr": "zstd", "ome-zarr-0.4": "zlib"}[format]
	if !r.OnlyTable() {
		settings["quality"] = strconv.Itoa(raster.UsualQuality(format))
	}

	stated := r.Settings()
	for name, text := range settings {
		if former[name]+stated[name] == "" {
			_ = recipe.SettingNamed(name).Parse(r, text) // it is valid
		}
	}
	if ok && opens { // the image may refuse a setting
		_, err := folder.Header(ctx, *r, image)
		return err == nil
	}
	return ok
}

// reading returns the settings that read an image as it was read with the given defaults. in is what a TIFF would
// get of it today, and format is that of the result. ok is false if no settings do that.
func reading(defaults string, r recipe.Recipe, format string, in raster.Info) (settings map[string]string, ok bool) {
	chain, o, holds := r.Chain(), r.Read, raster.Named(format).Capacity()
	keptAll := defaults != "run" || impliedKeepAll(r, chain, format)
	inBlocks := raster.Output{Format: format, Tiling: r.Tiling}.InChunks() && holds.AnyBands
	_, objects := chain.BeforeLabels()
	keptAlpha := objects || (raster.HoldsAlpha(format) && (keptAll || inBlocks || mentions(r, "value=")))

	settings = make(map[string]string)
	switch {
	case !in.Alpha || keptAlpha || o.Alpha != "" || o.Background != nil || o.Bands != nil:
	case in.Format == "tiff" && in.Colours() == 3: // as in libtiff
		settings["background"] = "000000"
	default:
		settings["bands"] = map[bool]string{false: "1", true: "1,2,3"}[in.Colours() > 1]
	}
	if keptAll {
		return settings, true
	}

	if !inBlocks && (in.Colours() == 1 || in.Colours() == 3) && (isUnsigned(in) || in.Format == "pfm") {
		readAsPhoto(settings, r, holds, in)
	}
	wasPlainTIFF := format == "ome-tiff" && !r.Asked() && r.Format == ""
	filledHoles := chain.UserCode() != nil && in.Nodata != "" && settings["nodata"] == ""
	return settings, !in.Banded && in.Mask == metadata.MaskUnused && !filledHoles && !wasPlainTIFF
}

// readAsPhoto adds the settings for 8 bits without nodata, unless the job asked for more.
func readAsPhoto(settings map[string]string, r recipe.Recipe, holds samples.Capacity, in raster.Info) {
	chain, o := r.Chain(), r.Read
	if o.Nodata != "" || o.Scale != nil {
		return
	}
	if _, objects := chain.BeforeLabels(); in.Nodata != "" && !objects && !mentions(r, "calc:") {
		settings["nodata"] = raster.NodataNone
	}

	hasDepth := in.Type != dtype.Uint8 && (!holds.OnlyBytes() || in.Type.IsFloat() || slices.ContainsFunc(chain, func(c kernels.Call) bool { return c.Def.Histogram }))
	hasIndexes := in.Palette != nil && chain.KeepsIndexes() && (holds.Palette || holds.AnyBands)
	switch {
	case chain.KeepsDepth() || o.Project+o.Depth+o.Planes != "" || in.Kind == metadata.Labels:
	case in.Type == dtype.Uint16 && in.Format == "tiff" && in.Colours() == 3: // libtiff rounds
		settings["scale"] = "0,65535"
	case hasDepth || hasIndexes:
		settings["depth"] = raster.Depth8
	}
}

func isUnsigned(in raster.Info) bool { return in.Type == dtype.Uint8 || in.Type == dtype.Uint16 }

func mentions(r recipe.Recipe, text string) bool {
	return strings.Contains(strings.Join(r.Ops, " "), text)
}

// impliedKeepAll reports whether 'halorun run' read as today without being asked to.
func impliedKeepAll(r recipe.Recipe, chain kernels.Chain, format string) bool {
	o, f := r.Read, raster.Named(format)
	ofCode := func(u kernels.UserCode) bool {
		return u.Missing != "" || u.Names != "" || u.Frames > 0 || u.Returns == kernels.ReturnsLabels
	}
	ofReading := o.NamesPlanes() || o.NamesBands() || o.Partners() != nil || o.Unscale || o.Reader != nil || o.PixelSize.X > 0
	ofChain := chain.NamesBands() || chain.Units().Any() || slices.ContainsFunc(chain, kernels.Call.AlongZ) || slices.ContainsFunc(chain.UserCode(), ofCode)
	return ofReading || ofChain || r.OnlyTable() || r.BlockZ > 0 || f.Scan || f.Writes.WebMap
}

// Differs reports whether an image got other pixels with the given defaults. The arguments are those of reading.
func Differs(defaults string, r recipe.Recipe, format string, in raster.Info) bool {
	settings, ok := reading(defaults, r, format, in)
	out := raster.Output{Format: format, Compression: r.Compression}
	out.ChooseQuality(in)
	ofQuality := r.Quality == 0 && out.HasQuality() && out.Quality != raster.UsualQuality(format)
	return !ok || len(settings) > 0 || ofQuality || (!isUnsigned(in) && mentions(r, "brightness-contrast"))
}
