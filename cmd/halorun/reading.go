package main

import (
	"strconv"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/launcher/job"
	"halorun/ranks/raster"
)

// readFlags returns the flags that say how INPUT is read and which metadata is copied.
func readFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "geometry", Usage: "size of a raw 8-bit INPUT: `G` is WIDTHxHEIGHTxCHANNELS[:OFFSET], OFFSET in bytes"},
		cmdline.AnyOf(&cli.StringFlag{Name: "page", DefaultText: "the only page", Usage: "read page `N` of a TIFF, from 1; all: write each page to the folder OUTPUT"}, allPages).
			Matching(pageForm, `^(`+allPages+`|0*[1-9][0-9]*)$`),
		&cli.StringFlag{Name: "bands", DefaultText: "all but alpha", Usage: "use only the channels in `LIST`, from 1: 2 as grey, 4,3,2 as red, green, blue"},
		&cli.StringFlag{Name: "scale", DefaultText: "keep 8 bits, or the upper 8 of 16", Usage: "convert to 8 bits per channel: `MIN,MAX` become 0 and 255"},
		&cli.BoolFlag{Name: "keep-alpha", Usage: "keep alpha, which PNG, TIFF, PAM, .npy and .raw can hold"},
		&cli.StringFlag{Name: "background", DefaultText: "drop alpha", Usage: "show `COLOUR` behind transparent parts, unless alpha is kept: white, ff8000 or 255,128,0"},
		&cli.BoolFlag{Name: "strict", Usage: "refuse a damaged JPEG instead of reading what is left of it"},
		cmdline.SwitchOr("strip", "do not copy metadata: colour profile, EXIF, XMP, resolution, GeoTIFF, captions, comments; --strip=gps: leave out only the place and what may hide it, such as maker notes", raster.StripPlace),
		cmdline.OneOf(&cli.StringFlag{Name: "profile", DefaultText: "keep", Usage: "`srgb`: convert the colours, as of phones' Display P3, to sRGB; keep: copy the profile"}, raster.ProfileSRGB, "keep"),
		cmdline.Positive(&cli.Int64Flag{Name: "max-pixels", Value: job.DefaultMaxPixels, Usage: "refuse an INPUT or a result of more than `P` pixels"}, "the number of pixels"),
	}
}

// parseRead returns the values of readFlags.
func parseRead(c *cli.Context) (o raster.Options, err error) {
	o.MaxPixels, o.Strict = c.Int64("max-pixels"), c.Bool("strict")
	o.SetStrip(c.String("strip"))
	o.SRGB = c.String("profile") == raster.ProfileSRGB
	if c.IsSet("geometry") {
		o.Geometry, err = raster.ParseGeometry(c.String("geometry"))
	}
	if err == nil && c.IsSet("bands") {
		o.Bands, err = raster.ParseBands(c.String("bands"))
	}
	if err == nil && c.IsSet("scale") {
		o.Scale, err = raster.ParseScale(c.String("scale"))
	}
	if err == nil && c.IsSet("background") {
		o.Background, err = raster.ParseBackground(c.String("background"))
	}
	if err != nil {
		return o, usageError{err}
	}
	if c.Bool("keep-alpha") {
		o.Alpha = raster.AlphaKeep
	}
	if c.IsSet("page") {
		o.Page, err = parsePage(c.String("page"))
	}
	return o, err
}

// allPages is the value of --page that writes each page to a picture of its own.
const allPages = "all"

const pageForm = "the number of a page, counted from 1, or all"

// maxPage is more pages than any TIFF is expected to have.
const maxPage = 1 << 24

func parsePage(s string) (int, error) {
	if s == allPages {
		return 0, nil
	}
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 || n > maxPage {
		return 0, usage("--page %q: use %s", s, pageForm)
	}
	return n, nil
}
