package kernels

import (
	"strings"

	"halorun/internal/spelling"
)

// synonyms are names from other programs and from everyday language, with the operations that do
// the same.
var synonyms = map[string][]string{
	"antialias":       {"blur"},
	"average":         {"box"},
	"binarize":        {"threshold", "otsu"},
	"binary":          {"threshold", "otsu"},
	"black":           {"gray", "threshold"},
	"black-and-white": {"gray", "threshold"},
	"blackandwhite":   {"gray", "threshold"},
	"blackwhite":      {"gray", "threshold"},
	"boxblur":         {"box"},
	"brighten":        {"brightness-contrast", "gamma"},
	"brightness":      {"brightness-contrast"},
	"bw":              {"gray", "threshold"},
	"closing":         {"close"},
	"colorize":        {"colormap"},
	"colourmap":       {"colormap"},
	"composite":       {"overlay"},
	"contrast":        {"brightness-contrast", "autocontrast"},
	"convert":         {}, // halorun run converts pictures without an operation
	"convolution":     {"conv"},
	"convolve":        {"conv"},
	"copymakeborder":  {"border"},
	"cut":             {"crop"},
	"darken":          {"brightness-contrast", "gamma"},
	"denoise":         {"median", "bilateral"},
	"desaturate":      {"gray", "saturation"},
	"deskew":          {"rotate"},
	"despeckle":       {"median"},
	"dilation":        {"dilate"},
	"downscale":       {"resize"},
	"edge-detect":     {"edges"},
	"edge-detection":  {"edges"},
	"enlarge":         {"resize"},
	"equalise":        {"equalize"},
	"erosion":         {"erode"},
	"extend":          {"border"},
	"extent":          {"border"},
	"filter2d":        {"conv"},
	"flop":            {"flip"},
	"frame":           {"border"},
	"gaussblur":       {"blur"},
	"gaussian":        {"blur"},
	"gaussian-blur":   {"blur"},
	"gaussianblur":    {"blur"},
	"geometry":        {"resize"},
	"grayscale":       {"gray"},
	"grey":            {"gray"},
	"greyscale":       {"gray"},
	"halve":           {"pyrdown"},
	"histeq":          {"equalize"},
	"kernel":          {"conv"},
	"larger":          {"resize"},
	"logo":            {"overlay"},
	"magnify":         {"resize"},
	"margin":          {"border"},
	"mean":            {"box"},
	"mono":            {"gray", "threshold"},
	"monochrome":      {"gray", "threshold"},
	"negate":          {"invert"},
	"negative":        {"invert"},
	"normalise":       {"autocontrast"},
	"normalize":       {"autocontrast"},
	"opening":         {"open"},
	"orient":          {"rotate"},
	"outline":         {"edges"},
	"pencil":          {"sketch"},
	"posterise":       {"posterize"},
	"reduce":          {"resize"},
	"reflect":         {"flip"},
	"shave":           {"crop"},
	"shear":           {"affine"},
	"shrink":          {"resize"},
	"size":            {"resize"},
	"skew":            {"affine"},
	"smaller":         {"resize"},
	"smooth":          {"blur"},
	"stamp":           {"overlay"},
	"thumb":           {"thumbnail"},
	"thumbnails":      {"thumbnail"},
	"transform":       {"affine"},
	"turn":            {"rotate"},
	"upscale":         {"resize"},
	"usm":             {"unsharp"},
	"vintage":         {"sepia"},
	"warp":            {"affine"},
	"warpaffine":      {"affine"},
	"zoom":            {"resize"},
}

// suggestions returns the operations that a user may have meant by an unknown name: those with the
// same meaning, or else the one with the most similar spelling. It returns none if no name is
// similar. code allows python and exec.
func suggestions(name string, code bool) []string {
	if same := synonyms[strings.NewReplacer("_", "-", " ", "-").Replace(name)]; same != nil {
		return same
	}
	best, least := "", 0
	for _, d := range AllDefinitions() {
		if d.RunsCode && !code {
			continue
		}
		known, edits := spelling.Nearest(name, append([]string{d.Name}, d.Aliases...))
		if known != "" && (best == "" || edits < least) {
			best, least = d.Name, edits
		}
	}
	if best == "" {
		return nil
	}
	return []string{best}
}
