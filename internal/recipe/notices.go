package recipe

import (
	"slices"
	"strings"

	"halorun/internal/codec/icc"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/kernels"
)

// unusedOptionNotices returns notices about the options of the encoder that the user has given, but
// that change nothing.
func (r Recipe) unusedOptionNotices(out raster.Output) (notices notice.List) {
	add := func(option, why string, remedy notice.Text) {
		notices.Add(notice.Idle.Of("option %s has no effect: %s", option, why).Advise(remedy))
	}
	switch {
	case !slices.Contains(r.Meant, "quality"):
	case !out.HasQuality():
		add("quality", "this format and compression have no quality", "write JPEG or lossy WebP, or leave it out")
	case r.Quality == raster.KeepQuality && (out.Fineness == nil || !out.UsesJPEG()):
		add("quality=keep", "it works only from JPEG to JPEG", "give a quality from 1 to 100")
	}
	if slices.Contains(r.Meant, "subsampling") && !out.UsesJPEG() {
		add("subsampling", "it works only with JPEG, also in the tiles of a TIFF or Deep Zoom", "write JPEG, or leave it out")
	}
	return notices
}

// earlyConversionNotices returns a notice if the user may have meant option scale or depth for the
// result of an operation.
func (r Recipe) earlyConversionNotices(chain kernels.Chain) notice.List {
	option := "scale"
	if r.Read.Scale == nil {
		option = "depth"
	}
	i := slices.IndexFunc(chain, func(c kernels.Call) bool { return c.Def.FullRange })
	if i < 0 || r.Read.Scale == nil && r.Read.Depth != raster.Depth8 && r.Read.Depth != raster.Depth16 {
		return nil
	}
	return notice.List{notice.Hint.Of("option %s converts INPUT before %s, not the result", option, chain[i].Def.Name).
		Advise("for the result, leave it out and end with cast:type=uint8,from=MIN,to=MAX")}
}

// strippedProfileNotices returns a notice if option strip changes how the colours of the result
// look.
func (q Request) strippedProfileNotices(p *Image) notice.List {
	space := p.Input.Space.Within(raster.Named(p.Output.Format).Writes.Meta) // the rest is lost anyway
	greyed := p.Input.Channels >= 3 && p.Output.Channels < 3                 // the profile would not apply anyway
	if !q.Read.Strip || q.Stats || q.isForFeatures() || p.findsObjects || greyed {
		return nil
	}
	what, remedy := "colour profile", notice.Text("add {} to convert the colours, or option profile=keep")
	if space.AdobeRGB && len(space.Profile) == 0 {
		what, remedy = "EXIF that names Adobe RGB", "use {} to convert the colours"
	} else if q.Read.KeepsProfile() {
		return nil
	}
	if isSRGB(space) {
		return nil
	}
	return notice.List{notice.Of("%s dropped by option strip: the image is not sRGB, so its colours will look different", what).
		Use("profile=srgb", remedy)}
}

func isSRGB(s icc.Space) bool {
	conversion, err := s.ToSRGB()
	return conversion == nil && err == nil
}

// MakesMask reports whether the operations leave only a few exact values, as far as their names and a formula tell.
// A quality says that the user does not need them exact.
func (r Recipe) MakesMask() (mask bool) {
	for _, call := range r.Chain() {
		switch call.Def.Name {
		case "threshold", "otsu":
			mask = strings.HasPrefix(call.Args.Text("type"), "binary")
		case "edges", "components":
			mask = true
		case "calc":
			formula := call.Args.Text("expr")
			mask = strings.ContainsAny(formula, "<>") || strings.Contains(formula, "==")
		case "invert", "median", "erode", "dilate", "open", "close", "gradient", "tophat", "blackhat", "gray", "rgb", "cast", "trim":
		default:
			mask = mask && kernels.Chain{call}.Picks()
		}
	}
	return mask && r.Quality == 0
}
