package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/storage"
	"halorun/internal/storage/cloud"
	"halorun/internal/table"
	"halorun/job"
)

func infoCommand() *cli.Command {
	return &cli.Command{
		Name: "info", Usage: "describe images by their headers, or measure their samples", ArgsUsage: "FILE...",
		Description: "Prints format, size, sample type, bands, channel names, pages with their axes, levels, blocks, compression, pixel size, z step and georeferencing, " +
			"a video's length, rate, codec and sound, " +
			"also of samples that 'halorun convert' refuses. Of several pages, the first is described. - is stdin. " +
			"FILE may be a URL: az://, s3://, http:// or https://.\n\n" +
			"FILE may also be a folder, a quoted pattern, or @FILE for a list, as for 'halorun convert'. Each image then gets a row, and damaged ones are marked. " +
			"--stats adds the figures of each band over all images, and finds damage beyond the headers.\n\n" +
			"--stats reads all samples as they are stored, and leaves out nodata, NaN and infinities. " +
			"With --page all or a range, it measures those planes together, and each channel as a band. The flags for hosts, planes and messages are for --stats, and work as with 'halorun convert'.",
		Flags: cmdline.Declare([]option.Flag{
			{Name: "json", Value: false, Usage: "print JSON: a list with an object for each FILE"},
			{Name: "stats", Value: false, Usage: "also print minimum, maximum, mean, deviation and percentiles of each band"},
			reworded("table", "write a row for each image to `FILE`: .parquet, or else CSV"),
		}, flagsNamed(readerFlags+"login null list-dir exclude follow-links overwrite"), flagsWith(option.Stats)),
		Action: func(c *cli.Context) error {
			if c.Bool("stats") {
				return onCluster(describeFiles)(c)
			}
			return describeFiles(c)
		},
	}
}

// describedFile has a Description, an Error, or both if only measuring has failed. With --stack, it has
// no Description. A folder has no Description either, and its Stats are those of all its Images
// together.
type describedFile struct {
	File string `json:"file"`
	*raster.Description
	*ImageFacts
	Stats  []bandStats     `json:"stats,omitempty"`
	Error  string          `json:"error,omitempty"`
	Images []describedFile `json:"pictures,omitempty"`

	summary string // of a folder
}

// ImageFacts has the fields of the JSON that come from metadata.Image.
type ImageFacts struct {
	Series         int                      `json:"series,omitempty"`
	Channels       []string                 `json:"channels,omitempty"`
	Labels         bool                     `json:"labels,omitempty"`
	PixelSize      *metadata.PixelSize      `json:"pixel_size"`
	StepZ          *axisStep                `json:"z_step,omitempty"`
	Scan           *scanFacts               `json:"scan,omitempty"`
	Video          *videoFacts              `json:"video,omitempty"`
	Georeferencing *metadata.Georeferencing `json:"georeferencing"`
	BandNodata     []string                 `json:"band_nodata,omitempty"`
	Ignored        []string                 `json:"ignored,omitempty"`
}

type axisStep struct {
	Size float64 `json:"size"`
	Unit string  `json:"unit"`
}

func (s axisStep) String() string { return strings.TrimSpace(fmt.Sprintf("%.6g %s", s.Size, s.Unit)) }

// scanFacts describes an image with a place in three dimensions.
type scanFacts struct {
	Orientation string          `json:"orientation"`
	Assumed     bool            `json:"assumed,omitempty"`
	Affine      metadata.Matrix `json:"affine"`
	StepT       axisStep        `json:"t_step,omitzero"`
	Scale       float64         `json:"scale"`
	Offset      float64         `json:"offset"`
}

// videoFacts describes the frames of a video. The last frame counts as long as the mean of the others.
type videoFacts struct {
	Seconds float64  `json:"seconds"`
	Rate    float64  `json:"rate"` // frames a second; 0 for a single frame
	Codec   string   `json:"codec"`
	Sound   []string `json:"sound"`
}

func factsOf(m metadata.Image) *ImageFacts {
	f := &ImageFacts{Series: m.Series, Channels: m.Names(), Labels: m.HasLabels(), PixelSize: m.PixelSize(), Georeferencing: m.Georeferencing()}
	if m.Z.Step != 0 {
		f.StepZ = &axisStep{m.Z.Step, m.Z.Unit}
	}
	if p, band := m.Place, m.Scales(1)[0]; p.InSpace() {
		f.Scan = &scanFacts{p.Letters(), p.World == 0, m.Voxels(p.Unit), axisStep{m.T.Step, m.T.Unit}, band.Scale, band.Offset}
	}
	if v := m.T.Video(); v != nil {
		f.Video = &videoFacts{Codec: v.Codec, Sound: append([]string{}, v.Sound...)}
		if v.Span > 0 {
			f.Video.Rate = float64(v.Frames-1) / v.Span
			f.Video.Seconds = float64(v.Frames) / f.Video.Rate
		}
	}
	for _, n := range m.OwnNodata {
		f.BandNodata = append(f.BandNodata, cmp.Or(string(n), raster.NodataNone))
	}
	for _, n := range m.Ignored {
		f.Ignored = append(f.Ignored, n.Fact.String())
	}
	return f
}

// describer is the state of halorun info.
type describer struct {
	c        *cli.Context
	surveyor *surveyor // nil without --stats
	log      *slog.Logger
	failure  error // of the last bad image

	table   string         // its name, or ""
	lines   []byte         // its rows so far
	columns []table.Column // of the last row
}

// describeFiles goes on after a bad file, and then ends with its exit status.
func describeFiles(c *cli.Context) error {
	if !c.Args().Present() {
		return usage("FILE is missing: halorun info FILE...")
	}
	surveyor, stop, err := newSurveyor(c)
	if err != nil {
		return err
	}
	defer stop()
	release, err := openReaderEnv(c)
	if err != nil {
		return err
	}
	defer release()

	r := &describer{c: c, surveyor: surveyor, log: newCommandLog(c.Bool("quiet"), false)}
	tableStores := storesOf(c)
	if err := r.parseTable(tableStores); err != nil {
		return err
	}

	if r.table != "" && isStdout(r.table) {
		c.App.Writer = os.Stderr
	}

	var all []describedFile
	stores := tableStores
	for _, name := range c.Args().Slice() {
		if storage.IsWeb(name) { // URLs may differ only in their queries
			stores = storesOf(c)
		}
		d, err := r.describeArgument(name, stores)
		if err != nil {
			return err
		}
		if d.Error == "" && !c.Bool("json") {
			d.print(c.App.Writer)
			printStats(c.App.Writer, d.Stats)
		}
		all = append(all, d)
	}

	if r.lines != nil {
		request := job.Request{Table: r.table, Store: tableStores.Store, Log: r.log, Wording: asFlag, Overwrite: c.Bool("overwrite")}
		err = asUsageError(job.WriteTable(c.Context, request, r.lines))
	}
	if c.Bool("json") {
		err = cmp.Or(printDescribed(c.App.Writer, all), err)
	}
	return cmp.Or(err, r.failure)
}

// describeArgument describes one FILE. It returns only the errors that end the command.
func (r *describer) describeArgument(name string, stores *cloud.Access) (describedFile, error) {
	d := describedFile{File: name}
	reader, err := readerOfImage(r.c, stores, &d.File)
	if err != nil {
		return d, err
	}
	read := raster.Options{Reader: reader}
	if s := r.surveyor; s != nil {
		s.Read.Reader = reader
		read = s.Read
	}

	err = d.describe(r.c.Context, stores, r.surveyor, read)
	if reader != nil && (reader.Form != "" || reader.Images != nil) {
		d.File = name
	}
	many := read.Along == "" && !reader.GroupsFiles() && namesMany(name, err)
	if many {
		d = describedFile{File: name}
		err = r.describeMany(&d, stores, read)
	}

	if err != nil && r.c.Context.Err() != nil {
		return d, err
	}
	if err != nil {
		r.fail(&d, err)
	}
	if !many {
		r.addRow(d)
	}
	return d, nil
}

// fail prints and notes why a file is bad.
func (r *describer) fail(d *describedFile, err error) {
	status(err)
	d.Error, r.failure = message(err), printedError{err}
}

// describe completes d. s is nil without --stats.
func (d *describedFile) describe(ctx context.Context, stores *cloud.Access, s *surveyor, read raster.Options) (err error) {
	if read.Along != "" { // many files have no header
		if d.File, err = stores.Admit(d.File); err != nil {
			return usageError{err}
		}
		d.Stats, err = s.measure(d.File, new(raster.Description), s.asJob(stores, nil))
		return err
	}
	f, err := openImage(ctx, stores, &d.File)
	if err != nil {
		return err
	}
	defer f.Close()
	d.Description, err = f.Describe(ctx, read)
	if d.Description != nil {
		d.ImageFacts = factsOf(d.Image)
	}
	if err == nil && s != nil {
		d.Stats, err = s.measure(d.File, d.Description, s.asJob(stores, f.File))
	}
	return err
}

func (d describedFile) print(w io.Writer) {
	line := func(name string, parts ...string) {
		parts = slices.DeleteFunc(parts, func(s string) bool { return s == "" })
		fmt.Fprintf(w, "  %-15s %s\n", name, oneLine(cmp.Or(strings.Join(parts, ", "), "none")))
	}
	fmt.Fprintln(w, oneLine(d.File)+d.summary)
	if d.Description == nil {
		return
	}
	line("format", raster.Named(d.Format).Title, d.Kind, when(d.MoreBytes, "at least ")+readable.Bytes(float64(d.Bytes)))
	line("size", fmt.Sprintf("%d × %d", d.Width, d.Height), when(d.Orientation > 1, fmt.Sprint("after orientation ", d.Orientation)))
	line("sample type", d.Type, when(d.Labels, "labels"), when(d.StoredBits > 0, readable.Count(d.StoredBits, "bit")+" stored"))
	if v := d.Window; v != nil {
		line("window", when(v.Width > 0, fmt.Sprintf("centre %.7g, width %.7g", v.Center, v.Width)), strings.ToLower(v.Function))
	}
	line("bands", strconv.Itoa(d.Bands), when(d.Alpha, "with alpha"), when(d.Palette, "with a palette"), when(d.Planar, "in separate planes"))
	if d.Channels != nil {
		line("channels", channelNames(d.Channels)...)
	}
	var axes []string
	for _, a := range d.Axes {
		axes = append(axes, fmt.Sprintf("%d along %s", a.Size, cmp.Or(a.Name, "an unnamed axis")))
	}
	line("pages", strconv.Itoa(d.Pages), when(d.Series > 0, fmt.Sprintf("%d series", d.Series)), when(d.Series > 0 && axes != nil, "the first with ")+strings.Join(axes, " × "))
	if v := d.Video; v != nil {
		line("video", when(v.Rate > 0, fmt.Sprintf("%.6g s, %.5g frames a second", v.Seconds, v.Rate)), v.Codec)
		line("sound", v.Sound...)
	}
	line("levels", strconv.Itoa(len(d.Levels)))
	for i, l := range d.Levels[1:] {
		line(fmt.Sprint("  level ", i+1), fmt.Sprintf("%d × %d", l.Width, l.Height), when(l.Depth < d.Depth, fmt.Sprint(l.Depth, " along z")), blocksOf(l), when(l.Compression != d.Compression, l.Compression))
	}
	line("blocks", blocksOf(d.Level))
	line("compression", d.Compression)
	size := "unknown"
	if p := d.PixelSize; p != nil {
		size = strings.TrimSpace(fmt.Sprintf("%.6g × %.6g %s", p.X, p.Y, p.Unit))
	}
	line("pixel size", size)
	if z := d.StepZ; z != nil {
		line("z step", z.String())
	}
	if s := d.Scan; s != nil {
		if s.StepT.Size > 0 {
			line("t step", s.StepT.String())
		}
		line("orientation", s.Orientation, when(s.Assumed, "assumed, since the file has neither sform nor qform"))
		line("affine", fmt.Sprintf("%.7g", s.Affine))
		line("scale", fmt.Sprintf("%.7g", s.Scale), fmt.Sprintf("offset %.7g", s.Offset))
	}
	g, corner := cmp.Or(d.Georeferencing, new(metadata.Georeferencing)), ""
	if t := g.Transform; t != nil {
		corner = fmt.Sprintf("origin (%.12g, %.12g)%s", t[0], t[3], when(t[2] != 0 || t[4] != 0, ", rotated"))
	}
	line("georeferencing", g.CRS, corner, when(g.ControlPoints > 0, readable.Count(g.ControlPoints, "control point")), when(g.RPC, "RPC"))
	if d.BandNodata != nil {
		line("nodata", "by band: "+strings.Join(d.BandNodata, ", "))
	} else if g.NoData != "" {
		line("nodata", g.NoData)
	}
	for _, fact := range d.Ignored {
		line("ignored", fact)
	}
}

// channelNames returns the names as they can be told apart in a list.
func channelNames(names []string) (shown []string) {
	for _, name := range names {
		if quoted := strconv.Quote(name); name == "" || strings.Contains(name, ",") || quoted != `"`+name+`"` {
			name = quoted
		}
		shown = append(shown, name)
	}
	return shown
}

// printDescribed also escapes the control characters that JSON allows, since terminals obey some of them.
func printDescribed(w io.Writer, all []describedFile) error {
	text, err := json.MarshalIndent(all, "", "  ")
	if err != nil {
		return err
	}
	var b strings.Builder
	for _, r := range string(text) {
		if r != '\n' && unicode.IsControl(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	_, err = fmt.Fprintln(w, b.String())
	return err
}

func blocksOf(l raster.Level) string {
	if l.Tiled {
		return fmt.Sprintf("tiles of %d × %d", l.BlockWidth, l.BlockHeight) + when(l.BlockDepth > 1, fmt.Sprintf(" × %d planes", l.BlockDepth))
	}
	return when(l.BlockHeight > 0, "strips of "+readable.Count(l.BlockHeight, "row"))
}

func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}
