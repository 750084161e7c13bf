package recipe

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/raster/view"
	"halorun/kernels"
)

// Setting is a flag that can change the bytes of the result. Its value is a part of the keys of resume, option update and
// caches. It is stored with a job without option.Stored.
type Setting struct {
	option.Flag
	// Parse and Text are nil for a flag that names files or code. The command line parses those, and the launcher
	// identifies their contents.
	Parse func(r *Recipe, text string) error
	// Text returns the one spelling of the value, or "" for the default. Stored keys depend on it.
	Text func(r *Recipe) string
}

// Settings returns the Flags that a Recipe parses. It must not be modified.
var Settings = sync.OnceValue(func() []Setting {
	// The queries of the server have always had this order. Later settings come first.
	order := strings.Fields("format quality subsampling compression dpi block block-z pyramid pyramid-filter geometry stack with-filter " +
		"grid axes series pixel-size page project input-level bands unscale channels depth scale nodata background strip " +
		"profile add strict keep-alpha")
	all := slices.DeleteFunc(slices.Clone(Flags()), func(s Setting) bool { return s.Parse == nil })
	slices.SortStableFunc(all, func(a, b Setting) int { return slices.Index(order, a.Name) - slices.Index(order, b.Name) })
	return all
})

// field returns the Setting of one field. text is never called with the zero value.
func field[T comparable](flag option.Flag, at func(*Recipe) *T, parse func(string) (T, error), text func(T) string) Setting {
	return Setting{flag, func(r *Recipe, s string) (err error) {
		*at(r), err = parse(s)
		return err
	}, func(r *Recipe) string {
		if *at(r) == *new(T) {
			return ""
		}
		return text(*at(r))
	}}
}

// toggle returns the Setting of a switch.
func toggle(flag option.Flag, at func(*Recipe) *bool) Setting {
	return field(flag, at, func(s string) (bool, error) { return option.ParseBool(flag.Name, s) }, strconv.FormatBool)
}

func parseKeepAlpha(r *Recipe, s string) error {
	keeps, err := option.ParseBool("keep-alpha", s)
	r.Read.Alpha = map[bool]string{true: raster.AlphaKeep, false: raster.AlphaDrop}[keeps]
	return err
}

func parseFormat(s string) (string, error) {
	if f := raster.Named(strings.ToLower(s)); len(f.Extensions) > 0 || f.IsBare() {
		return f.Name, nil
	}
	format, err := raster.FormatFor("", "x."+s)
	if err != nil || strings.Contains(s, "/") {
		return "", option.Errorf("format", " %.20q: use one of %s", s, strings.Join(raster.OutputKeywords(), ", "))
	}
	return format, nil
}

func parseDPI(s string) (metadata.Resolution, error) {
	var dpi []float64
	for _, text := range strings.SplitN(s, "x", 2) {
		v, _ := strconv.ParseFloat(text, 64)
		if !(v >= 1 && v <= math.MaxUint16) { // the range of JFIF
			return metadata.Resolution{}, option.Errorf("dpi", " %.20q: use X or XxY from 1 to 65535, such as 300 or 204x196", s)
		}
		dpi = append(dpi, v)
	}
	return metadata.Resolution{X: dpi[0], Y: dpi[len(dpi)-1], Unit: metadata.Inch}, nil
}

// maxPlanes is more than any file is expected to have.
const maxPlanes = 1 << 24

func parseSeries(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || n < 0 || n > maxPlanes {
		return 0, option.Errorf("series", " %.20q: use the number of a series, counted from 0", s)
	}
	return n + 1, nil
}

func parsePages(r *Recipe, s string) error {
	var pages [2]int
	for i, text := range strings.SplitN(s, "-", 2) {
		n, err := strconv.Atoi(text)
		if err != nil || n < max(1, pages[0]) || n > maxPlanes {
			return option.Errorf("page", " %.20q: use the number of a page, counted from 1, or a range such as 10-20", s)
		}
		pages[i] = n
	}
	r.Read.Page, r.Read.LastPage = pages[0], pages[1]
	return nil
}

func parseLevel(r *Recipe, s string) (err error) {
	r.Read.Level, err = raster.ParseLevel(s)
	r.FullLevel = r.Read.Level == 0
	return err
}

func levelText(r *Recipe) string {
	if r.Read.Level == 0 && !(r.FullLevel && kernels.UnitsOf(r.Ops).Leading > 0) {
		return ""
	}
	return raster.FormatLevel(r.Read.Level)
}

// parseWithFilter runs after option reslice is parsed, which has another default.
func parseWithFilter(r *Recipe, s string) error {
	if s != view.FilterNearest && s != view.FilterLinear && s != view.FilterArea {
		return option.Errorf("with-filter", " %.20q: use nearest, linear or area", s)
	}
	if s != view.FilterNearest || r.Read.Reslice != "" {
		r.Read.WithFilter = s
	}
	return nil
}

func parseWarpError(s string) (float64, error) {
	pixels, err := strconv.ParseFloat(s, 64)
	if err != nil || !(pixels >= 0) || math.IsInf(pixels, 0) {
		return 0, option.Errorf("warp-error", " %.20q: use a number of pixels such as 0.125, or 0 for exact positions", s)
	}
	return pixels, nil
}

func parseChannels(s string) (areColours bool, _ error) {
	if s != "colours" && s != "measurements" {
		return false, option.Errorf("channels", " %.20q: use colours or measurements", s)
	}
	return s == "colours", nil
}

// salvageText leaves out the setting for a video, whose reader has it.
func salvageText(r *Recipe) string {
	if !r.Read.Salvage || (r.Read.Reader != nil && r.Read.Reader.Salvage) {
		return ""
	}
	return "true"
}

func parseStrip(r *Recipe, s string) error {
	if all, err := strconv.ParseBool(s); err == nil {
		s = strconv.FormatBool(all)
	} else if s != raster.StripPlace && s != raster.StripText {
		return option.Errorf("strip", " %.20q: use true, false, text or gps", s)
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
	case r.Read.KeepProfile:
		return raster.ProfileKeep
	}
	return ""
}

// subsamplingText leaves out 420, unless the quality may choose 444: by keep, or from 90 on in a Deep Zoom.
func subsamplingText(r *Recipe) string {
	format, _ := parseFormat(r.Format)
	mayKeep := r.Quality == raster.KeepQuality || r.Quality == 0
	mayBe444 := mayKeep || r.Quality >= 90 && (format == "" || format == "dzi" || raster.Named(format).IsBare())
	if r.Subsampling == raster.Subsampling420 && !mayBe444 {
		return ""
	}
	return r.Subsampling
}

// Mean notes that the user has given a setting for this job, so that it gets a notice if it has no effect.
func (r *Recipe) Mean(setting string) {
	if (setting == "quality" && r.Quality != 0) || setting == "subsampling" {
		r.Meant = append(r.Meant, setting)
	}
}

// SettingNamed returns the setting with the given name, or nil.
func SettingNamed(name string) *Setting {
	if i := slices.IndexFunc(Settings(), func(s Setting) bool { return s.Name == name }); i >= 0 {
		return &Settings()[i]
	}
	return nil
}

// Settings returns the texts of all settings that differ from their defaults, by name.
func (r Recipe) Settings() map[string]string {
	all := make(map[string]string)
	for _, s := range Settings() {
		if text := s.Text(&r); text != "" {
			all[s.Name] = text
		}
	}
	if r.Read.Reader != nil { // it runs code, so it is not in Settings, which requests and shared records may set
		all["reader"] = r.Read.Reader.Identity()
	}
	return all
}

// Key returns a checksum of the settings, of the chain as it is spelled, and of further facts by name.
// A new setting with its default changes no stored key.
func (r Recipe) Key(facts map[string]string) [32]byte {
	all := maps.Clone(SpelledOut)
	maps.Copy(all, r.Settings())
	maps.Copy(all, facts)
	return KeyOf(r.Ops, r.InFormerSpelling(all))
}

// KeyOf returns a checksum of operations and facts.
func KeyOf(ops []string, facts map[string]string) [32]byte {
	all := maps.Clone(facts)
	all["ops"] = fmt.Sprintf("%q", kernels.WithoutTimeouts(ops))
	var list []byte
	for _, name := range slices.Sorted(maps.Keys(all)) {
		list = fmt.Appendf(list, "%q: %q\n", name, all[name])
	}
	return sha256.Sum256(list)
}
