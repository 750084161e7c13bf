package main

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/launcher/jobs"
)

// halorun measure is halorun convert without operations, whose OUTPUT is a table, and whose one partner has this name.
const labelsPartner = "labels"

const measureUsage = "IMAGE LABELS TABLE"

func measureCommand() *cli.Command {
	return &cli.Command{
		Name: "measure", Usage: "measure an image under each object of a label image", ArgsUsage: measureUsage,
		Description: "TABLE gets a row for each number but 0 in LABELS, in ascending order: area, bounding box and centroid, and the mean, minimum, maximum, " +
			"count, sum and standard deviation of each band of IMAGE. It is Parquet if its name ends in .parquet, GeoJSON with outlines if in .geojson, and otherwise CSV. A name such as 'cells/{stem}.csv' gives a table for each image.\n\n" +
			"IMAGE is any INPUT of 'halorun convert', and is read with all its channels and in its own type. LABELS has one band of whole numbers, and is aligned " +
			"with IMAGE by its place on the map or by its size. If both have planes along z, an object spans all planes of its volume; '--page all' measures " +
			"each plane by itself. For many images, LABELS is one file, a folder with the same names, or a pattern such as 'masks/{stem}.tif'.\n\n" +
			"LABELS may also be GeoJSON with polygons. Its features count from 1, and their properties become columns. " +
			"Only the chunks under them are read. Add '--overlap each' for features that overlap, and for points. " +
			"Add '--weights area' for polygons that cover only a few pixels.\n\n" +
			"Hosts, job files, progress and 'halorun resume' work as with 'halorun convert'.",
		Flags:  cmdline.Declare(flagsWith(option.Measure)),
		Action: runJob,
	}
}

// checkMeasureArgs returns an error if the arguments of halorun measure are wrong. A printed job
// may lack some.
func checkMeasureArgs(args []string, printed bool) error {
	switch {
	case len(args) < 3 && !printed:
		return usage("%s is missing: halorun measure [flags] %s", strings.Fields(measureUsage)[len(args)], measureUsage)
	case len(args) > 3:
		return usage("too many arguments: halorun measure [flags] %s; if the shell has expanded a pattern, quote the pattern", measureUsage)
	case slices.Contains(args, ""):
		return usage("IMAGE, LABELS and TABLE must not be empty")
	}
	return nil
}

// parseLabels makes LABELS the job's partner, after parseFolder. A folder has the labels of each image under its name.
func (o *runOptions) parseLabels(c *cli.Context) error {
	if o.Read.ByArea && c.String("overlap") == "last" {
		return wrongFlag("weights", " area measures each feature by itself; leave out option overlap last")
	}
	if err := o.addPartner("LABELS ", labelsPartner, o.labels); err != nil {
		return err
	}
	slices.Reverse(o.Read.With) // partners come before the file of --grid
	with := &o.Read.With[0]
	if o.Many != nil && !o.Many.File && !strings.ContainsAny(with.Shown, "{*?[") {
		asInput := *o
		asInput.Input = with.Shown
		if isFolder, _ := rulesOf(with.Shown).isMany(c.Context, &asInput, true); isFolder { // opening it reports an error
			each := func(folder string) string { return strings.TrimSuffix(folder, "/") + "/{dir}/{name}" }
			*with = raster.With{Name: with.Name, File: each(with.File), Shown: each(with.Shown), Form: with.Form}
		}
	}
	o.Checkpoint.Flags["with"] = []string{with.Name + "=" + with.OwnName()}
	return nil
}

// isMeasuring reports whether halorun measure has begun a job. No other job has a partner without operations.
func isMeasuring(j *jobs.Job) bool { return len(j.Ops) == 0 && len(j.Flags["with"]) == 1 }
