package ranks

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/codec/pyramid"
	"halorun/internal/colour"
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
	NoLevels bool `json:"-"` // the user has said pyramid=false; only Check uses it
	// Stats replaces the chain by kernels.SurveyStages. Format must be raw, and the job can have no checkpoints.
	Stats bool `json:"stats,omitempty"`
	// Meant lists what the user has spelled out, where only notices depend on that: the calls of
	// kernels.Chain.Meant, and the settings of Mean. It is in no key.
	Meant []string `json:"meant,omitempty"`
}

// Setting is a part of a Recipe that can change the bytes of the result. Its name is that of a flag, a
// key of job files and a parameter of the server.
type Setting struct {
	Name  string
	Parse func(r *Recipe, text string) error
	// Text returns the one spelling of the value, or "" for the default. Stored keys depend on it.
	Text func(r *Recipe) string
}

// Settings lists all settings. It must not be modified.
var Settings = []Setting{
	field("format", func(r *Recipe) *string { return &r.Format }, parseFormat, func(s string) string {
		format, _ := parseFormat(s)
		return format
	}),
	{
		"quality",
		func(r *Recipe, s string) (err error) { r.Quality, err = raster.ParseQuality(s); return err },
		func(r *Recipe) string {
			if format, _ := parseFormat(r.Format); r.Quality == 0 || r.Quality == raster.UsualQuality(format) {
				return ""
			}
			return raster.FormatQuality(r.Quality)
		},
	},
	{
		"subsampling",
		func(r *Recipe, s string) (err error) { r.Subsampling, err = raster.ParseSubsampling(s); return err },
		subsamplingText,
	},
	{
		"compression",
		func(r *Recipe, s string) error { r.Compression = strings.ToLower(s); return nil }, // Check knows the format
		func(r *Recipe) string { return r.Compression },
	},
	field("block", func(r *Recipe) *int { return &r.Block }, raster.ParseBlock, strconv.Itoa),
	{"pyramid", func(r *Recipe, s string) (err error) {
		r.Pyramid, err = option.ParseBool("pyramid", s)
		r.NoLevels = !r.Pyramid
		return err
	}, func(r *Recipe) string { return map[bool]string{true: "true"}[r.Pyramid] }},
	{"pyramid-filter", (*Recipe).SetFilter, func(r *Recipe) string { return string(r.Filter) }},
	field("geometry", func(r *Recipe) **raster.Geometry { return &r.Read.Geometry }, raster.ParseGeometry, func(g *raster.Geometry) string {
		return fmt.Sprintf("%dx%dx%d:%d", g.Width, g.Height, g.Channels, g.Offset)
	}),
	field("page", func(r *Recipe) *int { return &r.Read.Page }, parsePage, strconv.Itoa),
	field("project", func(r *Recipe) *string { return &r.Read.Project }, raster.ParseProject, strings.Clone),
	field("input-level", func(r *Recipe) *int { return &r.Read.Level }, raster.ParseLevel, raster.FormatLevel),
	{
		"bands",
		func(r *Recipe, s string) (err error) { r.Read.Bands, err = raster.ParseBands(s); return err },
		func(r *Recipe) string {
			return strings.ReplaceAll(strings.Trim(fmt.Sprint(r.Read.Bands), "[]"), " ", ",")
		},
	},
	field("depth", func(r *Recipe) *string { return &r.Read.Depth }, raster.ParseDepth, strings.Clone),
	field("scale", func(r *Recipe) **raster.Scale { return &r.Read.Scale }, raster.ParseScale, (*raster.Scale).String),
	field("nodata", func(r *Recipe) *string { return &r.Read.Nodata }, raster.ParseNodata, strings.Clone),
	field("background", func(r *Recipe) **colour.RGB { return &r.Read.Background }, raster.ParseBackground, (*colour.RGB).String),
	{"strip", parseStrip, func(r *Recipe) string { return r.Read.StripText() }},
	{"profile", parseProfile, profileText},
	toggle("strict", func(r *Recipe) *bool { return &r.Read.Strict }, true),
	{"keep-alpha", toggle("keep-alpha", func(r *Recipe) *string { return &r.Read.Alpha }, raster.AlphaKeep).Parse, func(r *Recipe) string {
		return map[string]string{raster.AlphaKeep: "true", raster.AlphaDrop: "false"}[r.Read.Alpha]
	}},
}

// field returns the Setting of one field. text is never called with the zero value.
func field[T comparable](name string, at func(*Recipe) *T, parse func(string) (T, error), text func(T) string) Setting {
	return Setting{name, func(r *Recipe, s string) (err error) {
		*at(r), err = parse(s)
		return err
	}, func(r *Recipe) string {
		if *at(r) == *new(T) {
			return ""
		}
		return text(*at(r))
	}}
}

// toggle returns the Setting of a field that has the value on for true, and is zero for false.
func toggle[T comparable](name string, at func(*Recipe) *T, on T) Setting {
	return field(name, at, func(s string) (value T, err error) {
		set, err := option.ParseBool(name, s)
		if set {
			value = on
		}
		return value, err
	}, func(T) string { return "true" })
}

func parseFormat(s string) (string, error) {
	if f := raster.Named(strings.ToLower(s)); len(f.Extensions) > 0 {
		return f.Name, nil
	}
	format, err := raster.Tiling{Pyramid: true}.FormatFor("", "x."+s)
	if err != nil || strings.Contains(s, "/") {
		return "", option.Errorf("format", " %.20q: use one of %s", s, strings.Join(raster.OutputKeywords(), ", "))
	}
	return format, nil
}

func parsePage(s string) (int, error) {
	const most = 1 << 24 // more pages than any TIFF is expected to have
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 || n > most {
		return 0, option.Errorf("page", " %.20q: use the number of a page, counted from 1", s)
	}
	return n, nil
}

func parseStrip(r *Recipe, s string) error {
	if all, err := strconv.ParseBool(s); err == nil {
		s = strconv.FormatBool(all)
	} else if s != raster.StripPlace {
		return option.Errorf("strip", " %.20q: use true, false or gps", s)
	}
	r.Read.SetStrip(s)
	return nil
}

func parseProfile(r *Recipe, s string) error {
	if s != raster.ProfileSRGB && s != raster.ProfileKeep {
		return option.Errorf("profile", " %.20q: use srgb or keep", s)
	}
	r.Read.SRGB, r.Read.KeepProfile = s == raster.ProfileSRGB, s == raster.ProfileKeep
	return nil
}

func profileText(r *Recipe) string {
	switch {
	case r.Read.SRGB:
		return raster.ProfileSRGB
	case r.Read.KeepProfile && r.Read.Strip:
		return raster.ProfileKeep
	}
	return ""
}

// subsamplingText leaves out 420, unless the quality may choose 444: by keep, or from 90 on in a Deep Zoom.
func subsamplingText(r *Recipe) string {
	format, _ := parseFormat(r.Format)
	mayBe444 := r.Quality == raster.KeepQuality || r.Quality >= 90 && (format == "" || format == "dzi")
	if r.Subsampling == raster.Subsampling420 && !mayBe444 {
		return ""
	}
	return r.Subsampling
}

// Mean notes that the user has given a setting for this job, so that it gets a notice if it has no effect.
func (r *Recipe) Mean(setting string) {
	if setting == "quality" || setting == "subsampling" {
		r.Meant = append(r.Meant, setting)
	}
}

// SettingNamed returns the setting with the given name, or nil.
func SettingNamed(name string) *Setting {
	if i := slices.IndexFunc(Settings, func(s Setting) bool { return s.Name == name }); i >= 0 {
		return &Settings[i]
	}
	return nil
}

// Settings returns the texts of all settings that differ from their defaults, by name.
func (r Recipe) Settings() map[string]string {
	all := make(map[string]string)
	for _, s := range Settings {
		if text := s.Text(&r); text != "" {
			all[s.Name] = text
		}
	}
	return all
}

// Key returns a checksum of the settings, of the chain as it is spelled, and of further facts by name.
// Defaults are left out, so a new setting changes no stored key.
func (r Recipe) Key(facts map[string]string) [32]byte {
	all := r.Settings()
	all["ops"] = fmt.Sprintf("%q", kernels.WithoutTimeouts(r.Ops))
	maps.Copy(all, facts)
	var list []byte
	for _, name := range slices.Sorted(maps.Keys(all)) {
		list = fmt.Appendf(list, "%q: %q\n", name, all[name])
	}
	return sha256.Sum256(list)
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

// InBlocks reports whether the result, in the chosen Format, is written in blocks.
func (r Recipe) InBlocks() bool { return raster.Output{Format: r.Format, Tiling: r.Tiling}.InBlocks() }

// keepsAll reports whether the result keeps all that the input has, unless settings say otherwise. Outputs that
// are older than blocks have other defaults. Labels are the same for all outputs.
func (r Recipe) keepsAll() bool {
	if objects, masks, _ := r.labelling(); objects {
		return masks
	}
	if r.Format == "" {
		return r.Asked() && r.holder() == ""
	}
	return r.InBlocks() && raster.Named(r.alphaHolder()).Writes.AnyBands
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
	if named.keepsAll() {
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
	o.KeepsAll, o.Objects, o.Classes = r.keepsAll(), objects, values
	o.Keeps = o.Keeps || o.KeepsAll && r.holder() != "jpeg" || o.Nodata != "" || o.Project != "" || kernels.KeepsDepth(r.Ops)
	o.Indexes = o.Indexes || o.Classes || (o.Keeps || o.Depth == raster.DepthKeep) && r.keepsIndexes()
	o.Measures, o.Averages = r.Stats, r.Filter == pyramid.Average
	chain, _ := kernels.Parse(r.Ops) // Describe reports the error
	o.Picks = chain.KeepsIndexes() || o.Classes
	o.Apart = o.Apart && chain.UserCode() == nil // the stages, and so the checkpoints, must suit any number of ranks
	first, err := kernels.Parse(r.Ops[:min(1, len(r.Ops))])
	if err != nil || len(first) == 0 {
		return o // Describe reports the error
	}
	if !o.SRGB {
		o.Needs = first.Needs()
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
	o.Subsampling = r.Subsampling
	if r.Compression != "" {
		err = o.SetCompression(r.Compression)
	}
	return o, err
}
