package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/urfave/cli/v2"
	"golang.org/x/sync/semaphore"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/storage"
	"halorun/internal/storage/cloud"
	"halorun/internal/table"
	"halorun/job"
	"halorun/job/listing"
	"halorun/ranks/folder"
)

// namesMany reports whether a FILE that has failed as one image with err is a folder, a pattern or
// a list. Trying the image first saves a request to a store for each plain FILE.
func namesMany(name string, err error) bool {
	if errors.Is(err, job.ErrFolder) {
		return !storage.IsWeb(name)
	}
	isPattern := errors.Is(err, fs.ErrNotExist) && listing.IsGlob(name) && !storage.IsWeb(name)
	return !isPresent(name) && (isPattern || strings.HasPrefix(name, "@"))
}

// listingOptions returns the options for finding the files of a folder, a pattern or a list without a job.
func listingOptions(c *cli.Context, input string, stores *cloud.Access, read raster.Options) (*runOptions, error) {
	o := new(runOptions)
	o.Input, o.Stdin, o.Log, o.Read = input, os.Stdin, newCommandLog(c.Bool("quiet"), false), read
	o.Stacked, o.Checkpoint.Flags = new(job.Many), map[string][]string{}
	return o, cmp.Or(o.admit(stores), o.parseList(c, o.Stacked))
}

// describeMany describes each image of a folder, a pattern or a list, and completes their set.
func (r *describer) describeMany(set *describedFile, stores *cloud.Access, read raster.Options) error {
	c := r.c

	o, err := listingOptions(c, set.File, stores, read)
	set.File = o.Input // without secrets, also after an error
	if err != nil {
		return err
	}

	found, catalog, err := job.ListImages(c.Context, o.Request)
	if err != nil {
		return asUsageError(err)
	}
	for i := range found {
		found[i].Name = o.shownPath(found[i])
	}

	var pooled pooledStats
	failed := 0
	take := func(d describedFile, err error) {
		if in, ok := errors.AsType[*raster.InputError](err); ok {
			err = in.Err
		}
		if err != nil {
			r.fail(&d, &raster.InputError{Name: d.File, Err: err})
			failed++
		}
		pooled.add(d, read)
		r.addRow(d)
		if c.Bool("json") {
			set.Images = append(set.Images, d)
		} else if r.table == "" {
			fmt.Fprintln(c.App.Writer, d.line())
		}
	}
	err = r.surveyor.withHosts(c.Context, set.File, stores, func(ctx context.Context, onHosts job.Compute) {
		manyReader{r.surveyor, catalog, stores, read, onHosts}.describeAll(ctx, found, take)
	})
	if err != nil {
		return err
	}

	if failed == len(found) && o.Stacked.List != "" && stores.IsMissing(c.Context, found[0].Path) {
		r.log.Warn(oneLine(set.File) + ": no image of the list could be read; " + listDirAdvice)
	}

	set.Stats = pooled
	damaged := when(failed > 0, fmt.Sprintf(", %d damaged or unreadable", failed))
	set.summary = ": " + readable.Count(len(found), "image") + damaged
	if slices.ContainsFunc(pooled, func(b bandStats) bool { return b.Kind != pooled[0].Kind }) {
		r.log.Warn(oneLine(set.File) + ": the images differ in type or bands, so each kind has its own figures; 'halorun help data set' shows how to make them alike")
	}
	return nil
}

// shownPath returns the path of an image as the list has it, or else below the folder as the user
// typed it.
func (o *runOptions) shownPath(f listing.Found) string {
	if o.Stacked.List != "" {
		return strings.TrimPrefix(f.Path, o.Stacked.Dir+"/")
	}
	return strings.Replace(f.Path, "//"+f.Name, "/"+f.Name, 1)
}

// manyReader describes and measures the images of one folder, pattern or list.
type manyReader struct {
	surveyor *surveyor // nil without --stats
	catalog  *listing.Catalog
	stores   *cloud.Access
	read     raster.Options
	onHosts  job.Compute // nil if this process measures the small images
}

// describeAll reads images side by side, but passes them on in their order, so that sums are the
// same for any threads and hosts.
func (m manyReader) describeAll(ctx context.Context, found []listing.Found, take func(describedFile, error)) {
	threads, ahead := m.limits(found[0].Path)
	free := semaphore.NewWeighted(threads)
	waiting := make(chan *listedImage, ahead)
	go func() {
		defer close(waiting)
		for _, f := range found {
			if free.Acquire(ctx, 1) != nil {
				return
			}
			image := &listedImage{File: f.Name, path: f.Path, done: make(chan error, 1)}
			go func() { image.done <- m.complete(ctx, image, func() { free.Release(1) }) }()
			waiting <- image
		}
	}()

	for image := range waiting {
		err := <-image.done
		if s := m.surveyor; err == job.ErrLarge && free.Acquire(ctx, threads) == nil { // its ranks get the whole machine
			image.Stats, err = s.measure(image.path, image.Description, s.asJob(m.stores, nil))
			free.Release(threads)
		}
		if ctx.Err() == nil {
			take(image.describedFile, err)
		}
	}
}

// listedImage is an image that waits for its turn.
type listedImage struct {
	describedFile
	path string
	done chan error
}

// limits returns how many images like the first this process reads at a time, and how many may
// wait.
func (m manyReader) limits(first string) (threads int64, ahead int) {
	const requestsPerThread, aheadPerRank, mostAhead = 4, 256, 16384
	ranks := cores()
	if m.surveyor != nil {
		ranks = len(m.surveyor.Launch.Placement)
	}
	threads = int64(min(cores(), ranks))
	if storage.IsAddress(first) {
		threads *= requestsPerThread
	}
	return threads, min(ranks*aheadPerRank, mostAhead)
}

// complete describes an image, releases its thread, and then waits for the hosts, if there are any.
func (m manyReader) complete(ctx context.Context, image *listedImage, release func()) error {
	absolute, _ := storage.Abs(image.path) // describe reports the error
	if !utf8.ValidString(absolute) {       // no rank could get its name
		m.onHosts = nil
	}
	e, err := m.describe(ctx, &image.describedFile, absolute)
	release()
	if err == nil && m.onHosts != nil {
		compute := func(o runOptions) ([]byte, error) { return m.onHosts(ctx, o.Request, e) }
		image.Stats, err = m.surveyor.measure(image.File, image.Description, compute)
	}
	return err
}

// describe completes d, except for the figures of an image that ranks must measure: all with hosts,
// and otherwise those for which it returns job.ErrLarge.
func (m manyReader) describe(ctx context.Context, d *describedFile, path string) (folder.Entry, error) {
	s, read := m.surveyor, m.read
	e, err := m.catalog.Entry(ctx, path)
	if err != nil {
		return e, err
	}
	f, err := e.Open(ctx)
	if err != nil {
		return e, err
	}

	if d.Description, err = raster.DescribeWith(f, d.File, read); err == nil {
		d.Bytes, d.ImageFacts = e.Size, factsOf(d.Image)
		d.Image.Meta = metadata.Metadata{} // the profiles and EXIF of all images would fill the memory
	}

	isCheap := err == nil && int64(d.Width)*int64(d.Height) <= folder.DefaultLarge && !storage.IsAddress(path)
	switch {
	case m.onHosts != nil:
		f.Close()
	case err == nil && s != nil:
		d.Stats, err = s.measure(d.File, d.Description, func(o runOptions) ([]byte, error) { return job.ComputeSmall(ctx, o.Request, f) })
	case isCheap:
		err = checkSamples(ctx, d.File, f, read)
	default:
		f.Close()
	}
	return e, err
}

// checkSamples decodes one page, since the header of a truncated file is sound. It closes f.
func checkSamples(ctx context.Context, name string, f storage.File, read raster.Options) error {
	read.Strip, read.Depth = true, raster.DepthKeep
	read.Page, read.LastPage = max(1, read.Page), 0

	var o job.Request
	o.Input, o.Read, o.Stats, o.Format = name, read, true, "raw"
	if _, err := job.ComputeSmall(ctx, o, f); err != job.ErrLarge {
		return err
	}
	return nil
}

// line describes one of many images.
func (d describedFile) line() string {
	text := "damaged or unreadable"
	if d.Error == "" {
		text = fmt.Sprintf("%-8s %6d × %-6d %2d × %s", raster.Named(d.Format).Title, d.Width, d.Height, d.Bands, d.Type)
		text += when(d.Alpha, ", alpha") + when(d.Palette, ", palette")
	}
	return fmt.Sprintf("%-44s %s", text, oneLine(d.File))
}

// pooledStats has the statistics of each band over many images. Images of different kinds stay
// apart, because a mean of 8 and 16 bits, or of grey and red, says nothing. Alpha is only a further
// band, so RGBA joins RGB.
type pooledStats []bandStats

// add adds the bands of an image that was measured with the given options.
func (p *pooledStats) add(d describedFile, read raster.Options) {
	for i, b := range d.Stats {
		bands := len(d.Stats)
		measuresAlpha := d.Alpha && !d.Palette && read.Bands == nil && read.Nodata != raster.NodataAlpha
		if measuresAlpha {
			bands--
		}
		kind := fmt.Sprint(bands, " × ", d.Type, when(d.Palette, ", palette"))

		at := slices.IndexFunc(*p, func(sum bandStats) bool { return sum.Kind == kind && sum.position == i })
		if at < 0 {
			b.Percentiles, b.Name = nil, when(i == bands, "alpha")
			b.ofMany = ofMany{Kind: kind, Images: 1, position: i}
			*p = append(*p, b)
			slices.SortStableFunc(*p, func(a, b bandStats) int { return strings.Compare(a.Kind, b.Kind) })
		} else {
			(*p)[at].add(b)
		}
	}
}

// add joins the samples of the same band in another image, by the formula of Chan, Golub and
// LeVeque (1979).
func (b *bandStats) add(more bandStats) {
	if b.Valid == 0 {
		b.Minimum, b.Maximum, b.Mean, b.Deviation = more.Minimum, more.Maximum, more.Mean, more.Deviation
	} else if more.Valid > 0 {
		all := figure(b.Valid + more.Valid)
		own, other := figure(b.Valid)/all, figure(more.Valid)/all
		distance := more.Mean - b.Mean
		within := figure(own*b.Deviation*b.Deviation) + figure(other*more.Deviation*more.Deviation)
		between := figure(own * other * distance * distance)

		b.Minimum, b.Maximum = min(b.Minimum, more.Minimum), max(b.Maximum, more.Maximum)
		b.Mean += figure(other * distance)
		b.Deviation = figure(math.Sqrt(float64(within + between)))
	}

	b.Images++
	b.Valid += more.Valid
	b.Nodata += more.Nodata
	b.NaN += more.NaN
	b.Infinite += more.Infinite
}

// parseTable notes the name in --table without secrets. It finds mistakes before any image is read.
func (r *describer) parseTable(stores *cloud.Access) error {
	var o runOptions
	o.Table = r.c.String("table")
	if err := o.admit(stores); err != nil || o.Table == "" {
		return err
	}
	r.table = o.Table

	format, _ := table.FormatOf(o.Table)
	if format == table.FormatGeoJSON || o.Table == "-" || !locate(o.Table, nil).regular() {
		return wrongFlag("table", " %s: name a regular file for CSV or Parquet, such as images.csv", o.Table)
	}
	if notice := table.NameNotice(o.Table); notice != "" {
		r.log.Warn(notice)
	}
	for _, o.Input = range r.c.Args().Slice() {
		if err := rulesOf(o.Table).checkTable(r.c, &o); err != nil {
			return err
		}
	}
	return nil
}

// addRow adds an image to the table, if there is one.
func (r *describer) addRow(d describedFile) {
	if r.table == "" {
		return
	}
	var columns []table.Column
	var row []byte
	group := 0 // it orders the columns, whichever image has them first
	add := func(name string, t table.Type, value any) {
		columns = append(columns, table.Column{Name: name, Type: t, Group: group})
		switch v := value.(type) {
		case string:
			if v != "" {
				row = table.AppendText(row, v)
			}
		case figure:
			row = table.AppendFloat(row, float64(v), 64)
		default:
			row = fmt.Append(row, v)
		}
		row = append(row, ',')
	}

	add("file", table.Text, d.File)
	if d.Description != nil {
		add("format", table.Text, d.Format)
		add("bytes", table.Int64, d.Bytes)
		add("width", table.Int64, d.Width)
		add("height", table.Int64, d.Height)
		add("bands", table.Int64, d.Bands)
		add("sample_type", table.Text, d.Type)
		add("alpha", table.Bool, d.Alpha)
		add("palette", table.Bool, d.Palette)
		add("pages", table.Int64, d.Pages)
	}
	group++
	add("error", table.Text, d.Error)
	for _, b := range d.Stats {
		add(fmt.Sprint("mean_", b.Band), table.Float64, b.Mean)
		add(fmt.Sprint("std_", b.Band), table.Float64, b.Deviation)
		add(fmt.Sprint("min_", b.Band), table.Float64, b.Minimum)
		add(fmt.Sprint("max_", b.Band), table.Float64, b.Maximum)
	}

	if !slices.Equal(columns, r.columns) {
		r.columns, r.lines = columns, table.AppendHeader(r.lines, columns)
	}
	row[len(row)-1] = '\n'
	r.lines = append(r.lines, row...)
}
