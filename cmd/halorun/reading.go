package main

import (
	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/launcher/job"
	"halorun/ranks"
	"halorun/ranks/raster"
)

// readFlags returns the flags that say how INPUT is read and which metadata is copied.
func readFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "geometry", Usage: "size of a raw 8-bit INPUT: `G` is WIDTHxHEIGHTxCHANNELS[:OFFSET], OFFSET in bytes"},
		cmdline.AnyOf(&cli.StringFlag{Name: "page", DefaultText: "the only page", Usage: "read page `N` of a TIFF, from 1; all: write each page to the folder OUTPUT"}, allPages).
			Matching(pageForm, `^(`+allPages+`|0*[1-9][0-9]*)$`),
		cmdline.AnyOf(&cli.StringFlag{Name: "input-level", DefaultText: "0", Usage: "read the reduced copy `N` of INPUT; 0: the full size; auto: the smallest that is twice the result of a leading thumbnail or resize"}, "auto").
			Matching("the number of a level, or auto", `^(auto|[0-9]+)$`),
		&cli.StringFlag{Name: "bands", DefaultText: "all but alpha", Usage: "use only the channels in `LIST`, from 1: 2 as grey, 4,3,2 as red, green, blue"},
		&cli.StringFlag{Name: "scale", DefaultText: "keep 8 bits, or the upper 8 of 16", Usage: "convert to 8 bits per channel: `MIN,MAX` become 0 and 255"},
		&cli.BoolFlag{Name: "keep-alpha", Usage: "keep alpha, which " + raster.Titles("and", func(f *raster.Format) bool { return f.Writes.Alpha }) + " can hold"},
		&cli.StringFlag{Name: "background", DefaultText: "drop alpha", Usage: "show `COLOUR` behind transparent parts, unless alpha is kept: white, ff8000 or 255,128,0"},
		&cli.BoolFlag{Name: "strict", Usage: "refuse a damaged JPEG instead of reading what is left of it"},
		cmdline.SwitchOr("strip", "do not copy metadata: colour profile, EXIF, XMP, resolution, GeoTIFF, captions, comments; --strip=gps: leave out only the place and what may hide it, such as maker notes", raster.StripPlace),
		cmdline.OneOf(&cli.StringFlag{Name: "profile", DefaultText: "keep", Usage: "`srgb`: convert the colours, as of phones' Display P3, to sRGB; keep: copy the profile"}, raster.ProfileSRGB, "keep"),
		cmdline.Positive(&cli.Int64Flag{Name: "max-pixels", Value: job.DefaultMaxPixels, Usage: "refuse an INPUT or a result of more than `P` pixels"}, "the number of pixels"),
	}
}

// parseRecipe puts the values of readFlags and writeFlags into r, as far as the command has these flags.
func parseRecipe(c *cli.Context, r *ranks.Recipe) error {
	r.Read.MaxPixels = c.Int64("max-pixels")
	for _, s := range ranks.Settings {
		text := c.String(s.Name)
		if !c.IsSet(s.Name) || s.Name == "page" && text == allPages || s.Name == "format" && text == "" {
			continue
		}
		if err := s.Parse(r, text); err != nil {
			return usageError{err}
		}
	}
	return nil
}

// allPages is the value of --page that writes each page to a picture of its own.
const allPages = "all"

const pageForm = "the number of a page, counted from 1, or all"
