package main

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/option"
	"halorun/internal/portable"
	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/recipe"
	"halorun/internal/storage/cloud"
	"halorun/internal/storage/local"
	"halorun/job"
	"halorun/kernels/stats"
	"halorun/launcher/signals"
	"halorun/ranks/folder"
)

// surveyor measures the images of info --stats.
type surveyor struct {
	runOptions
	ctx     context.Context
	watcher *signals.Watcher

	onlyFirst bool // no flag has chosen among the pages
}

// newSurveyor parses the flags. Without --stats the surveyor is nil. Call stop after its last job.
func newSurveyor(c *cli.Context) (s *surveyor, stop func(), err error) {
	if !c.Bool("stats") {
		for _, name := range namesWith(option.Stats) {
			if cmdline.Typed(c)(name) && !fromVariable(c, name) {
				return nil, nil, wrongFlag(name, " works only with --stats")
			}
		}
		return nil, func() {}, nil
	}
	s = new(surveyor)
	if err := s.parseSearch(c); err != nil {
		return nil, nil, err
	}
	s.Stats, s.Format, s.Output, s.Wording = true, "raw", "-", asFlag
	if s.reporter, s.Log, err = newReporter(c, true); err == nil {
		err = s.parseJob(c)
	}
	if err != nil {
		return nil, nil, err
	}
	s.hostOptions.printNotice(s.Log)
	s.Read.Depth, s.Read.Nodata, s.Read.Strip = raster.DepthKeep, cmp.Or(s.Read.Nodata, raster.NodataFile), true
	namesStack := s.Read.Along != "" || s.Read.Axes != "" || s.Read.Series > 0
	choosesChannels := s.Read.NamesBands() || (len(s.Read.Bands) > 0 && c.String("page") == "")
	s.ChannelPages, s.ChannelsAreColours = !choosesChannels && !namesStack && s.Read.Reader == nil, true
	if c.String("page") == recipe.AllPages || s.Read.LastPage > 0 || namesStack && s.Read.Page == 0 {
		s.Read.Planes = raster.AllPlanes
	} else {
		s.onlyFirst = s.Read.Page == 0
		s.Read.Page = max(1, s.Read.Page)
	}
	s.ctx, s.watcher, stop = signals.Watch(c.Context, c.Duration("timeout"), s.Log, s.reporter.console)
	c.Context, s.Suspend = s.ctx, s.watcher.Suspend
	return s, stop, nil
}

// measure returns the statistics of an image. compute returns the output of the job that it gets.
func (s *surveyor) measure(name string, d *raster.Description, compute func(runOptions) ([]byte, error)) ([]bandStats, error) {
	o := s.runOptions
	o.ID, o.Input = job.NewID(), name
	switch {
	case len(o.Read.Bands) > 0:
	case d.Palette: // its indexes
		o.Read.Bands, o.ChannelPages = []int{1}, true // band 1 of each channel, not channel 1
	case d.Alpha && o.Read.Nodata == raster.NodataAlpha: // it only says which pixels count
	case d.Alpha:
		o.Read.Alpha = raster.AlphaKeep
	case d.Bands == 4 && d.Format == "tiff": // CMYK would become RGB
		o.Read.Bands, o.ChannelPages = []int{1, 2, 3, 4}, true
	}
	b, err := compute(o)
	if err != nil {
		return nil, err
	}
	names := d.Image.Names()
	if s.onlyFirst && d.Pages > 1 && (len(s.Read.Bands) == 0 || d.Pages > len(names)) {
		o.Log.Warn(oneLine(name) + ": only the first plane is measured; --page all measures all, with a line for each channel")
	}

	bands := make([]stats.Band, len(b)/binary.Size(stats.Band{}))
	if _, err := binary.Decode(b, binary.LittleEndian, bands); err != nil {
		return nil, err
	}
	chosen, _ := o.Read.BandsAmong(names) // nil for the names of the files of a stack
	var all []bandStats
	for i, b := range bands {
		if b.Valid+b.Nodata+b.NaN+b.Infinite == 0 { // a channel without planes in the range of pages
			continue
		}
		line := bandStats{
			Band: i + 1, Minimum: figure(b.Min), Maximum: figure(b.Max),
			Mean: figure(b.Mean), Deviation: figure(b.Deviation), Percentiles: map[string]figure{},
			Valid: b.Valid, Nodata: b.Nodata, NaN: b.NaN, Infinite: b.Infinite,
		}
		if n := len(chosen); n > 0 { // the bands of a channel follow those of the channel before it
			line.Band = i/n*max(d.Bands, slices.Max(chosen)) + chosen[i%n]
		}
		if s.countsChannels(d) && line.Band <= len(names) {
			line.Name = names[line.Band-1]
		}
		for j, p := range stats.Percents {
			line.Percentiles[fmt.Sprint(p)] = figure(b.Percentiles[j])
		}
		all = append(all, line)
	}
	return all, nil
}

// asJob returns a function for measure that runs a job. f is the open INPUT, or nil.
func (s *surveyor) asJob(stores *cloud.Access, f *os.File) func(runOptions) ([]byte, error) {
	return func(o runOptions) ([]byte, error) {
		o.Store, o.Admit = stores.Store, stores.Admit
		st, err := os.Stat(local.Root(o.Input))
		isStream := err != nil || o.Input == "-" || !st.Mode().IsRegular()
		if f != nil && isStream { // it can be read only once
			if _, err := f.Seek(0, io.SeekStart); err != nil {
				return nil, err
			}
			o.Input, o.Stdin = "-", f
		}

		from, to, err := os.Pipe()
		if err != nil {
			return nil, err
		}
		defer from.Close()
		result := make(chan []byte, 1)
		go func() {
			b, _ := io.ReadAll(from) // the job reports a broken pipe
			result <- b
		}()

		o.Stdout = to
		report := o.NewReport()
		o.watch(report)
		s.watcher.RunSuspendable(s.ctx, func() { report, err = job.Run(s.ctx, o.Request) })
		to.Close()
		o.Board.Finish(report.Ended())
		if err = o.reporter.end(o.Board, report, asUsageError(err)); err != nil {
			return nil, err
		}
		return <-result, nil
	}
}

// withHosts calls describe while ranks on the given hosts wait for its images. Without hosts, its
// Compute is nil. s is nil without --stats.
func (s *surveyor) withHosts(ctx context.Context, name string, stores *cloud.Access, describe func(context.Context, job.Compute)) error {
	// With too little memory, each image becomes a job of its own, which says what it needs.
	hasHosts := s != nil && !s.AllLocal() && folder.ImageMemoryOf(s.Memory) >= folder.MinMemory
	if hasHosts {
		o := s.runOptions
		o.ID, o.Input, o.Store = job.NewID(), name, stores.Store
		o.Many, o.Ask = new(job.Many), describe
		o.Split = cmp.Or(o.Split, folder.DefaultLarge)
		o.userLog = o.Log
		o.Events, o.Lines = o.event, o.reporter.line // the rows show the progress

		var err error
		s.watcher.RunSuspendable(ctx, func() { _, err = job.Run(ctx, o.Request) })
		return asUsageError(err)
	}

	describe(ctx, nil)
	return context.Cause(ctx)
}

// countsChannels reports whether the numbers of the measured bands are those of d.Image.
func (s *surveyor) countsChannels(d *raster.Description) bool {
	fromFirst := s.onlyFirst || s.Read.Page == 0
	return d.Pages == 1 || d.Bands == 1 && d.Image.Series <= 1 && s.Read.Axes == "" && fromFirst
}

// bandStats is a stats.Band as it is printed.
type bandStats struct {
	Band        int               `json:"band"`
	Minimum     figure            `json:"minimum"`
	Maximum     figure            `json:"maximum"`
	Mean        figure            `json:"mean"`
	Deviation   figure            `json:"deviation"`
	Percentiles map[string]figure `json:"percentiles,omitempty"`
	Valid       int64             `json:"valid"`
	Nodata      int64             `json:"nodata"`
	NaN         int64             `json:"nan"`
	Infinite    int64             `json:"infinite"`
	Name        string            `json:"name,omitempty"`
	ofMany
}

// ofMany says which images a bandStats of pooledStats covers.
type ofMany struct {
	Kind     string `json:"kind,omitempty"` // their bands and type
	Images   int    `json:"pictures,omitempty"`
	position int    // among the measured bands of each
}

// figure is a number, or NaN if there is none.
type figure float64

// MarshalJSON implements json.Marshaler.
func (f figure) MarshalJSON() ([]byte, error) {
	if !portable.IsFinite(float64(f)) {
		return []byte("null"), nil
	}
	return fmt.Append(nil, float64(f)), nil
}

// String has enough digits for a float32, and all digits of a label.
func (f figure) String() string {
	switch n := int64(f); {
	case f != f:
		return "-"
	case figure(n) == f:
		return strconv.FormatInt(n, 10)
	}
	return strconv.FormatFloat(float64(f), 'g', 7, 64)
}

func printStats(w io.Writer, bands []bandStats) {
	if len(bands) == 0 {
		return
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	titles := []string{"band", "minimum", "maximum", "mean", "deviation"}
	percents := stats.Percents[:len(bands[0].Percentiles)] // pooledStats have none
	for _, p := range percents {
		titles = append(titles, fmt.Sprint(p, "%"))
	}
	fmt.Fprintln(table, strings.Join(append(titles, "valid", "nodata", "NaN", "infinite", ""), "\t"))
	for _, b := range bands {
		fmt.Fprintf(table, "%d\t%v\t%v\t%v\t%v\t", b.Band, b.Minimum, b.Maximum, b.Mean, b.Deviation)
		for _, p := range percents {
			fmt.Fprintf(table, "%v\t", b.Percentiles[fmt.Sprint(p)])
		}
		fmt.Fprintf(table, "%d\t%d\t%d\t%d\t", b.Valid, b.Nodata, b.NaN, b.Infinite)
		if b.Images > 0 {
			fmt.Fprint(table, "  ", readable.Count(b.Images, "image"), " of ", b.Kind)
		}
		if b.Name != "" {
			fmt.Fprint(table, "  ", oneLine(b.Name))
		}
		fmt.Fprintln(table)
	}
	table.Flush() // c.App.Writer keeps the error
}
