package recipe

import (
	"maps"
	"strconv"

	"halorun/internal/option"
	"halorun/internal/raster"
)

// Releases up to 0.6.0 had two sets of defaults. This file has what still shows of that.

// formerSwitch chose today's set. Scripts may still give it.
var formerSwitch = Setting{option.Flag{
	Name: "keep-all", Value: false, Topic: option.Samples, Is: ofReading,
	Usage: "has no effect: every job keeps the depth, alpha, masks, nodata, palettes and planes that OUTPUT can hold", Default: "true",
}, func(_ *Recipe, s string) error {
	on, err := option.ParseBool("keep-all", s)
	if err == nil && !on {
		return option.Errorf("keep-all", " cannot be turned off any more; "+LikeOpenCV)
	}
	return err
}, func(*Recipe) string { return "" }}

// LikeOpenCV is the upgrade step for a job that asks for the other set.
const LikeOpenCV = "leave it out, and to read 8 bits without alpha and nodata, add option depth=8, option bands=1,2,3 and option nodata=none"

// SpelledOut has the settings with which 0.6.0 asked for today's defaults. It must not be modified.
var SpelledOut = map[string]string{
	"keep-all": "true", "channels": "measurements", "depth": Auto, "background": Auto, "compression": Auto, "quality": Auto,
}

// InFormerSpelling returns settings without those values that were the defaults of the other set.
func (r Recipe) InFormerSpelling(settings map[string]string) map[string]string {
	format, _ := parseFormat(r.Format)
	former := map[string]string{"quality": strconv.Itoa(raster.UsualQuality(format)), "channels": "colours"}
	settings = maps.Clone(settings)
	maps.DeleteFunc(settings, func(name, text string) bool { return former[name] == text && text != "" })
	return settings
}
