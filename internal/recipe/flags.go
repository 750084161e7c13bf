package recipe

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"halorun/internal/colour"
	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/recipe/objects"
	"halorun/kernels/projection"
)

// This file declares the flags that can change the bytes of a result. cmd/halorun/jobflags.go has the other flags of jobs.

// Flags returns the flags for writing OUTPUT, then those for reading INPUT, and last those of
// measure. It must not be modified.
var Flags = sync.OnceValue(func() []Setting { return slices.Concat(writingFlags(), readingFlags()) })

// AllPages is the value of option page that writes each page to an image of its own.
const AllPages = "all"

// Most flags for writing and for reading have these traits.
const (
	ofWriting = option.Scaling | option.API | option.ForImages
	ofReading = option.Measure | option.Scaling | option.API
)

func writingFlags() []Setting {
	keywords, lossy := raster.OutputKeywords(), raster.Titles("or", func(f *raster.Format) bool { return f.Writes.Quality })
	syntax, values := raster.Compressions()
	return []Setting{
		field(option.Flag{
			Name: "format", Topic: option.Writing, Is: ofWriting,
			Usage:   "`FORMAT` of OUTPUT: " + strings.Join(keywords, ", "),
			Default: "from its name", Words: keywords, Open: true,
		}, func(r *Recipe) *string { return &r.Format }, parseFormat, func(s string) string {
			format, _ := parseFormat(s)
			return format
		}),
		orAuto(field(option.Flag{
			Name: "quality", Topic: option.Writing, Is: ofWriting,
			Usage:   "quality `Q` of a " + lossy + ", 1 to 100; keep: that of INPUT if it is a JPEG",
			Default: "auto: keep from JPEG to JPEG; else 85 for JPEG, 75 for tiles, 80 for WebP and video",
			Words:   []string{"keep", Auto}, Open: true,
			Limits: option.Limits{What: "a quality from 1 to 100, keep or auto", Pattern: `^(keep|auto|0*([1-9][0-9]?|100))$`, Most: 100},
		}, func(r *Recipe) *int { return &r.Quality }, raster.ParseQuality, raster.FormatQuality)),
		{option.Flag{
			Name: "subsampling", Topic: option.Writing, Is: ofWriting,
			Usage:   "resolution of the colours in a JPEG or in JPEG tiles: `444` is full, 420 is half",
			Default: "as INPUT from JPEG to JPEG, unless --quality is a number; else 420, but 444 in a Deep Zoom from quality 90",
			Words:   []string{raster.Subsampling444, raster.Subsampling420},
		},
			func(r *Recipe, s string) (err error) { r.Subsampling, err = raster.ParseSubsampling(s); return err },
			subsamplingText,
		},
		orAuto(Setting{option.Flag{
			Name: "compression", Topic: option.Writing, Is: ofWriting,
			Usage:   "compression `C` of OUTPUT; " + syntax + "; in a TIFF, :predictor=1, 2 or 3 may follow",
			Default: "auto: a TIFF keeps that of INPUT if it is lossless, else deflate; PNG: fast; OME-Zarr of 8 bits: zstd:3, in 0.4 zlib:6, else blosc; tiles: jpeg, but png in a web map; WebP: lossy, unless INPUT is a lossless one",
			Words:   append(values, Auto), Open: true,
		},
			func(r *Recipe, s string) error { r.Compression = strings.ToLower(s); return nil },
			func(r *Recipe) string { return r.Compression },
		}),
		field(option.Flag{
			Name: "dpi", Topic: option.Writing, Is: option.API | option.ForImages,
			Usage:   "resolution of OUTPUT for printing, in pixels per inch: `X` or XxY; it changes no pixel",
			Default: "that of INPUT",
		}, func(r *Recipe) *metadata.Resolution { return &r.DPI }, parseDPI, func(r metadata.Resolution) string {
			return fmt.Sprint(r.X, "x", r.Y)
		}),
		field(option.Flag{
			Name: "block", Value: 0, Topic: option.Writing, Is: ofWriting,
			Usage:   "write OUTPUT in square blocks of `N` pixels a side",
			Default: fmt.Sprintf("%d; Deep Zoom: 254; a TIFF without --pyramid has strips", raster.DefaultBlock),
			Limits:  option.Within("the side of a block", raster.MinBlock, raster.MaxBlock),
		}, func(r *Recipe) *int { return &r.Block }, raster.ParseBlock, strconv.Itoa),
		field(option.Flag{
			Name: "block-z", Value: 0, Topic: option.Writing, Is: ofWriting,
			Usage:   "write an OME-Zarr in blocks of `N` planes, with levels that also shrink along z",
			Default: "each plane has its own blocks and levels", Limits: option.Within("the planes of a block", 1, raster.MaxBlockZ),
		}, func(r *Recipe) *int { return &r.BlockZ }, raster.ParseBlockZ, strconv.Itoa),
		field(option.Flag{
			Name: "patches", Topic: option.Writing, Is: option.ForImages,
			Usage: "write each whole square of `N` pixels a side to the folder OUTPUT, as {stem}_{x}_{y}; N,STRIDE lets them overlap or leave gaps, as in 256,128; " +
				"a file of polygons, as in fields.geojson:name, writes each polygon as {stem}_ and the value of that property",
			Limits: option.Matching("N or N,STRIDE in pixels, such as 256 or 256,128, or a file of polygons", `^0*[1-9][0-9]*(,(stride=)?0*[1-9][0-9]*)?$|\.[A-Za-z]|/`),
		}, func(r *Recipe) *raster.Patches { return &r.Patches }, raster.ParsePatches, raster.Patches.String),
		field(option.Flag{
			Name: "zoom", Topic: option.Writing, Is: option.Scaling | option.ForImages,
			Usage:   "write the zoom level `Z` of a web map, or a range such as 10-18",
			Default: "from about one tile to the map's resolution",
		}, func(r *Recipe) *raster.Zooms { return &r.Read.Zoom }, raster.ParseZooms, raster.Zooms.String),
		field(option.Flag{
			Name: "base-url", Topic: option.Writing, Is: option.ForImages,
			Usage: "`URL` under which OUTPUT will be served, for the descriptions of IIIF and of a web map", Default: "relative addresses",
		}, func(r *Recipe) *string { return &r.BaseURL }, parseBaseURL, strings.Clone),
		{option.Flag{
			Name: "pyramid", Value: false, Topic: option.Writing, Is: ofWriting,
			Usage: "write a TIFF in blocks, with levels of half the size each; OME-TIFF if its name ends in .ome.tif; for classes, add --pyramid-filter mode",
		}, func(r *Recipe, s string) (err error) {
			r.Pyramid, err = option.ParseBool("pyramid", s)
			r.NoLevels = !r.Pyramid
			return err
		}, func(r *Recipe) string { return map[bool]string{true: "true"}[r.Pyramid] }},
		{option.Flag{
			Name: "pyramid-filter", Topic: option.Writing, Is: ofWriting,
			Usage:   "make the pixels of a level from the `average` of those above, the nearest one, or their mode",
			Default: "average; nearest for labels and palettes", Words: raster.Filters,
		}, (*Recipe).SetFilter, func(r *Recipe) string { return string(r.Filter) }},
	}
}

func readingFlags() []Setting {
	const pageForm = "the number of a page, counted from 1, a range such as 10-20, or all; 'halorun help timepoint' shows how to choose by time"
	return []Setting{
		{Flag: option.Flag{
			Name: "with", Value: []string{}, Topic: option.Reading, Is: option.Stored,
			Usage: "read another input, called a partner, on INPUT's grid, for calc, python and exec: `NAME=FILE`, such as nir=B08.tif; FILE may have the placeholders of --output-name; can be repeated",
		}},
		{option.Flag{
			Name: "with-filter", Topic: option.Reading, Is: option.Measure,
			Usage:   "resample the files of --with, --stack, --grid and --reslice by `METHOD`: nearest, linear or area",
			Default: "nearest; linear with --reslice", Words: []string{view.FilterNearest, view.FilterLinear, view.FilterArea},
		}, parseWithFilter, func(r *Recipe) string { return r.Read.WithFilter }},
		{Flag: option.Flag{
			Name: "with-nodata", Value: []string{}, Topic: option.Reading, Is: option.Stored,
			Usage: "give a partner its value for missing samples: `NAME=V`, such as nir=0; can be repeated",
		}},
		field(option.Flag{
			Name: "grid", Topic: option.Reading, Is: option.Measure,
			Usage:   "put all inputs on the grid of `FILE`, on their union or intersection, or on a CRS and a pixel size, such as EPSG:3035,30m",
			Default: "that of INPUT, or of its first file",
		}, func(r *Recipe) *string { return &r.Read.Grid }, raster.ParseGrid, strings.Clone),
		field(option.Flag{
			Name: "warp-error", Topic: option.Reading, Is: option.Measure,
			Usage:   "warp faster with --reader gdal, by letting positions be off by `PIXELS` of the file, as gdalwarp -et does; 0.125 is usual",
			Default: "0, which is exact",
		}, func(r *Recipe) *float64 { return &r.Read.WarpError }, parseWarpError, func(pixels float64) string { return fmt.Sprint(pixels) }),
		field(option.Flag{
			Name: "reslice", Topic: option.Reading, Is: option.Measure,
			Usage: "resample volumes in 3-D onto the voxels of `FILE`; three letters, such as RAS, only swap and flip the axes; RAS,1mm gives an upright grid",
		}, func(r *Recipe) *string { return &r.Read.Reslice }, raster.ParseReslice, strings.Clone),
		{Flag: option.Flag{
			Name: "mask", Topic: option.UserCode, Is: option.Stored,
			Usage: "skip the patches, and the blocks of python and exec, under which `FILE` is all 0; it has any resolution, and is aligned and named as for --with",
		}},
		{Flag: option.Flag{
			Name: "reader", Topic: option.Reading, Is: option.Measure | option.Code,
			Usage:   "open the input, and partners that Halorun cannot read, in Python with `READER`: bioio, dicom, gdal, openslide, video, or @FILE with a function load(name)",
			Default: "none",
		}},
		{Flag: option.Flag{Name: "reader-form", Is: option.Measure | option.Code}}, // worker.Reader.Form of a job that resumes
		{option.Flag{
			Name: "salvage", Value: false, Topic: option.Reading, Is: ofReading | option.Index | option.Stats,
			Usage: "read what is left of a JPEG that is cut off or damaged; of such a video, take the intact frames, and name the times that are left out",
		}, func(r *Recipe, s string) (err error) {
			r.Read.Salvage, err = option.ParseBool("salvage", s)
			return err
		}, salvageText},
		field(option.Flag{
			Name: "geometry", Topic: option.Reading, Is: ofReading,
			Usage: "size of a raw 8-bit INPUT: `G` is WIDTHxHEIGHTxCHANNELS[:OFFSET], OFFSET in bytes",
		}, func(r *Recipe) **raster.Geometry { return &r.Read.Geometry }, raster.ParseGeometry, func(g *raster.Geometry) string {
			return fmt.Sprintf("%dx%dx%d:%d", g.Width, g.Height, g.Channels, g.Offset)
		}),
		field(option.Flag{
			Name: "stack", Topic: option.Planes, Is: option.Measure | option.Stats,
			Usage: "the files of the folder, pattern or list INPUT are the planes of one image along `z`, t or c, in natural order: 2 before 10",
			Words: []string{"z", "t", "c"},
		}, func(r *Recipe) *string { return &r.Read.Along }, raster.ParseAlong, strings.Clone),
		field(option.Flag{
			Name: "axes", Topic: option.Planes, Is: option.Measure | option.Stats | option.API,
			Usage:   "the dimensions of a .npy, a plain Zarr or a TIFF's pages have this `ORDER` of t, c, z, y and x, such as zyx",
			Default: "as the file says",
		}, func(r *Recipe) *string { return &r.Read.Axes }, raster.ParseAxes, strings.Clone),
		field(option.Flag{
			Name: "series", Topic: option.Planes, Is: option.Measure | option.Stats | option.API,
			Usage:   "read only image `N` of a file with several positions or fields, from 0",
			Default: "all", Limits: option.Matching("the number of a series, counted from 0", `^[0-9]+$`),
		}, func(r *Recipe) *int { return &r.Read.Series }, parseSeries, func(n int) string { return strconv.Itoa(n - 1) }),
		{option.Flag{
			Name: "page", Topic: option.Planes, Is: ofReading | option.Stats,
			Usage:   "read page `N` of a stack, from 1; all, or a range such as 10-20: write each page to the folder OUTPUT, or all to one TIFF, OME-Zarr, .npy, GIF or WebP",
			Default: "all of a stack, if OUTPUT can hold them; all frames, from GIF or WebP to either",
			Words:   []string{AllPages}, Open: true,
			Limits: option.Matching(pageForm, `^(`+AllPages+`|0*[1-9][0-9]*(-0*[1-9][0-9]*)?)$`),
		}, parsePages, func(r *Recipe) string { return r.Read.PagesText() }},
		{option.Flag{
			Name: "every", Topic: option.Planes, Is: option.Measure,
			Usage:   "read one frame along t for each `STEP`: a count such as 5, or a duration such as 2s, for the first frame at or after each multiple",
			Default: "all frames",
		}, parseEvery, everyText},
		{option.Flag{
			Name: "time", Topic: option.Planes, Is: option.Measure,
			Usage:   "read the frames and the sound in the range `FROM-TO` since the first frame, without its end, such as 10m-15m",
			Default: "all frames",
		}, parseTime, timeText},
		field(option.Flag{
			Name: "fps", Topic: option.Planes, Is: option.ForImages,
			Usage:   "play a video or an animation at an even `RATE` of frames a second, such as 30 or 30000/1001; no frame is added or left out",
			Default: "frames keep their times",
		}, func(r *Recipe) *float64 { return &r.Read.Rate }, parseRate, func(rate float64) string { return fmt.Sprint(rate) }),
		field(option.Flag{
			Name: "project", Topic: option.Planes, Is: ofReading | option.Stats,
			Usage: "reduce the z axis of a stack, or all pages if it has no axes, by `METHOD`: " + projection.Listed + "; t:METHOD reduces time; --page then counts the results",
			Words: projection.Names(), Open: true,
			Limits: option.Matching("a method such as max, or an axis and a method such as t:median", "^([zt]:)?"+projection.Pattern()+"$"),
		}, func(r *Recipe) *string { return &r.Read.Project }, raster.ParseProject, strings.Clone),
		{option.Flag{
			Name: "input-level", Topic: option.Reading, Is: ofReading | option.Stats,
			Usage:   "read the reduced copy `N` of INPUT; 0: the full size; auto: the smallest that is twice the result of a leading thumbnail or resize",
			Default: "0, or the best for a leading resize:pixel",
			Words:   []string{"auto"}, Open: true,
			Limits: option.Matching("the number of a level, or auto", `^(auto|[0-9]+)$`),
		}, parseLevel, levelText},
		field(option.Flag{
			Name: "pixel-size", Topic: option.Samples, Is: option.Measure | option.API,
			Usage:   "the pixels of INPUT have this `SIZE`: X[,Y[,Z]] and then nm, um, mm, cm or m, such as 0.325um, or 0.325,0.325,2um with the z step",
			Default: "as the file says",
		}, func(r *Recipe) *metadata.Calibration { return &r.Read.PixelSize }, raster.ParsePixelSize, metadata.Calibration.String),
		{option.Flag{
			Name: "bands", Topic: option.Samples, Is: option.Ranks | option.API,
			Usage:   "use only the bands in `LIST`, by number from 1 or by name: 2 as grey, 4,3,2 as red, green, blue, DAPI,CD3, or any number of them",
			Default: "all but alpha",
		}, func(r *Recipe, s string) error { return r.Read.SetBands(s) }, func(r *Recipe) string { return r.Read.BandsText() }},
		toggle(option.Flag{
			Name: "unscale", Value: false, Topic: option.Samples, Is: ofReading,
			Usage: "apply the scale and offset of each band, also of partners, as gdal_translate does; the samples become float32",
		}, func(r *Recipe) *bool { return &r.Read.Unscale }),
		orAuto(Setting{option.Flag{
			Name: "depth", Topic: option.Samples, Is: ofReading,
			Usage:   "`keep` the type of the samples, or convert them to 8 bits, 16 bits or float before the operations; stored: keep, and neither stretch few bits nor make 0 black",
			Default: "auto: keep, but 16 bits become 8 if OUTPUT needs that",
			Words:   []string{raster.DepthKeep, raster.DepthStored, raster.Depth8, raster.Depth16, raster.DepthFloat, Auto},
		}, func(r *Recipe, s string) error { return r.Read.SetDepth(s) }, func(r *Recipe) string { return r.Read.DepthText() }}),
		field(option.Flag{
			Name: "scale", Topic: option.Samples, Is: ofReading | option.Index,
			Usage:   "`MIN,MAX` become black and white, of 8 bits or of --depth, before the operations; auto: the 0.5 and 99.5 percentiles; window: as a DICOM file asks",
			Default: "the range of the type", Words: []string{source.ScaleAuto, source.ScaleWindow}, Open: true,
		}, func(r *Recipe) **raster.Scale { return &r.Read.Scale }, raster.ParseScale, (*raster.Scale).String),
		field(option.Flag{
			Name: "nodata", Topic: option.Samples, Is: ofReading | option.Stats,
			Usage:   "treat samples of the value `V` as missing: a number, nan, file for GDAL's tag or mask, alpha for transparent pixels as well, or none",
			Default: "file",
			Words:   []string{raster.NodataFile, raster.NodataAlpha, raster.NodataNone, "nan"}, Open: true,
		}, func(r *Recipe) *string { return &r.Read.Nodata }, raster.ParseNodata, strings.Clone),
		formerSwitch,
		{option.Flag{
			Name: "keep-alpha", Value: false, Topic: option.Samples, Is: ofReading,
			Usage:   "keep alpha, which " + raster.Titles("and", func(f *raster.Format) bool { return f.Writes.Alpha }) + " can hold; --keep-alpha=false removes it",
			Default: "if OUTPUT can hold it",
		}, parseKeepAlpha, func(r *Recipe) string {
			return map[string]string{raster.AlphaKeep: "true", raster.AlphaDrop: "false"}[r.Read.Alpha]
		}},
		orAuto(field(option.Flag{
			Name: "background", Topic: option.Samples, Is: ofReading,
			Usage:   "show `COLOUR` behind transparent parts, unless alpha is kept: white, ff8000 or 255,128,0",
			Default: "auto: white, only where alpha would be dropped",
		}, func(r *Recipe) **colour.RGB { return &r.Read.Background }, raster.ParseBackground, (*colour.RGB).String)),
		field(option.Flag{
			Name: "channels", Topic: option.Samples, Is: option.Measure | option.API,
			Usage:   "three or four channels without names are `colours` and alpha, or measurements, which operations do not mix",
			Default: "measurements", Words: []string{"colours", "measurements"},
		}, func(r *Recipe) *bool { return &r.ChannelsAreColours }, parseChannels, func(bool) string { return "colours" }),
		toggle(option.Flag{
			Name: "strict", Value: false, Topic: option.Reading, Is: ofReading | option.Index,
			Usage: "also refuse an untidy JPEG that has all its pixels, such as one with stray bytes",
		}, func(r *Recipe) *bool { return &r.Read.Strict }),
		{option.Flag{
			Name: "strip", Value: false, Topic: option.Samples, Is: ofReading,
			Usage: "do not copy metadata: colour profile, EXIF, XMP, resolution, GeoTIFF, captions, comments; " +
				"--strip=text: keep pixel size, place, profile and channel names; " +
				"--strip=gps: leave out only the place and what may hide it, such as maker notes",
			Words: []string{raster.StripText, raster.StripPlace},
		}, parseStrip, func(r *Recipe) string { return r.Read.StripText() }},
		{option.Flag{
			Name: "profile", Topic: option.Samples, Is: option.Measure | option.API,
			Usage:   "`srgb`: convert the colours, as of phones' Display P3, to sRGB; keep: convert no colours by the profile, and copy it, also with --strip",
			Default: "copy it; but convert CMYK, and the colours for tiles, GIF, BMP and video", Words: []string{raster.ProfileSRGB, raster.ProfileKeep},
		}, parseProfile, profileText},
		field(option.Flag{
			Name: "add", Value: []string{}, Topic: option.Writing, Is: option.Measure | option.OnlyMeasure,
			Usage: "add the columns in `LIST` to the table of measure: median, of each band; shape, for axes, eccentricity and orientation; " +
				"histogram, with count_V for each value V of one band; id, of each feature; can be repeated",
		}, func(r *Recipe) *objects.Extras { return &r.Add }, parseAdd, addText),
		either(option.Flag{
			Name: "overlap", Topic: option.Reading, Is: option.Measure | option.OnlyMeasure,
			Usage:   "`each`: measure every feature over all its pixels, and a point at its pixel; last: shared pixels belong to the last feature",
			Default: "last", Words: []string{"each", "last"},
		}, func(r *Recipe) *bool { return &r.Read.EachFeature }),
		either(option.Flag{
			Name: "weights", Topic: option.Reading, Is: option.Measure | option.OnlyMeasure,
			Usage:   "`area`: weigh each pixel by the part that a polygon covers, which implies --overlap each; none: a pixel counts if a polygon holds its centre",
			Default: "none", Words: []string{"area", "none"},
		}, func(r *Recipe) *bool { return &r.Read.ByArea }),
	}
}
