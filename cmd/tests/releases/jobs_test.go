package releases

import (
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// A sample is a job that each release runs, from the release with the number since on.
type sample struct {
	since  int
	output string
	line   string // OUT stands for the output; the folder kept has the results of the jobs above
	fault  string // if not empty, the release also leaves this job unfinished, through this fault
}

const (
	early     = "kill:rank=0,at=compute,tile=4"
	midway    = "kill:rank=0,at=compute,tile=12"
	late      = "kill:rank=0,at=compute,tile=30"
	writing   = "kill:rank=0,at=write,tile=4"
	atTheEnd  = "kill:at=rename"
	edgesLine = "run --tile-rows 4 in/a.ppm OUT blur:size=5 edges heatmap"
)

var samples = []sample{
	{1, "edges.ppm", edgesLine, midway},
	{1, "renamed.ppm", "run in/a.ppm OUT blur:size=31 sharpen", atTheEnd},
	{1, "stream.png", "run --tile-rows 2 in/wide.pgm OUT blur", early},
	{1, "deflate.tif", "run --tile-rows 2 --compression deflate in/wide.pgm OUT blur", midway},
	{1, "filters.png", "run in/a.ppm OUT bilateral median:size=7 conv:kernel=emboss,delta=10 posterize", ""},
	{1, "aliases.pgm", "run in/a.ppm OUT bl:size=3 ed:low=50,high=120", ""},
	{1, "sketch.jpg", "run --threads 2 --quality 95 in/a.ppm OUT sk hm", ""},
	{1, "bands.pgm", "run --bands 2 in/a.ppm OUT otsu", ""},
	{1, "array.npy", "run in/a.ppm OUT iv bc:alpha=1.2,beta=5", ""},

	{2, "resized.ppm", "run in/a.ppm OUT resize:width=77,filter=area thumbnail:fill=50x30", ""},
	{2, "turned.ppm", "run in/a.ppm OUT crop:x=10,y=20,width=90,height=70 rotate:angle=7.5 border:all=3 pyrdown", ""},
	{2, "overlay.ppm", "run in/a.ppm OUT overlay:picture=@kept/filters.png,x=10,y=10,opacity=0.5", ""},

	{3, "deep.tif", "run --depth keep in/deep.npy OUT", ""},
	{3, "eight.tif", "run --depth 8 kept/deep.tif OUT crop:x=5 blur:sigma=2", ""},
	{3, "cog.tif", "run --tile-rows 4 --format cog --block 16 in/deep.npy OUT blur:size=5", midway},
	{3, "pyramid.ome.tif", "run --pyramid --block 32 in/deep.npy OUT median:size=3", ""},
	{3, "plane.ome.zarr", "run --block 64 in/deep.npy OUT sharpen", ""},
	{3, "stack.ome.zarr", "run in/volume.zarr OUT blur:size=5 invert", midway},
	{3, "stack.ome.tif", "run --block 16 in/volume.zarr OUT blur", midway},
	{3, "pages.tif", "run --page all --compression zstd in/volume.zarr OUT tophat:size=9", midway},
	{3, "channels.ome.tif", "run --pyramid --block 32 in/two.zarr OUT autocontrast", ""},
	{3, "program.ome.zarr", "run kept/channels.ome.tif OUT equalize exec:command=cat,block=40,halo=7", ""},
	{3, "projected.tif", "run --project median in/stack.zarr OUT invert", ""},
	{3, "ratio.tif", "run --page 2 in/two.zarr OUT calc:expr=(b1-b2)/(b1+b2+1)", ""},
	{3, "labels.tif", "run --table OUT.csv in/deep.npy OUT threshold:value=40000 components:min-area=3", ""},

	{4, "volume.ome.zarr", "run --block 16 --block-z 4 in/volume.zarr OUT blur:size=5,size-z=3 median:size=3,size-z=3", midway},
	{4, "objects.ome.zarr", "run --table OUT.csv in/stack.zarr OUT otsu:over=volume components:connectivity=26,min-area=9", ""},
	{4, "shrunk.ome.tif", "run in/volume.zarr OUT crop:x=3,z=2,planes=8 resize:planes=50%", ""},
	{4, "sections.tif", "run --tile-rows 4 --block 256 --compression zstd in/wide.pgm OUT blur", late},
	{4, "quotient.ome.tif", "run in/two.zarr OUT calc:expr=b1/(b2+1)", ""},
	{4, "dates.tif", "run --stack t --project median --nodata 0 in/dates/*.npy OUT blur:size=3", ""},
	{4, "partner.tif", "run --tile-rows 4 --block 16 --with flat=kept/cog.tif in/deep.npy OUT calc:expr=b1-flat/2", midway},
	{4, "slope.tif", "run --pixel-size 30m in/dates/0.npy OUT slope", ""},
	{4, "cells.ome.zarr", "run --table OUT.csv in/deep.npy OUT python:file=@in/cells.py,block=16,halo=4,returns=labels", early},
	{4, "measured.csv", "measure in/deep.npy kept/labels.tif OUT", ""},

	{5, "short.png", "convert in/a.ppm OUT resize:100 crop:40x30+10+5 rotate:90 blur:sigma=2 brightness-contrast:beta=-20", ""},
	{5, "photo.jpg", "convert in/a.ppm OUT thumbnail:90", ""},
	{5, "smaller.tif", "convert kept/deep.tif OUT resize:40% median:3", ""},
	{5, "fax.tif", "convert --compression group4 --dpi 300 in/a.ppm OUT gray otsu", ""},
	{5, "blosc.ome.zarr", "convert --block 16 --block-z 4 in/volume.zarr OUT median:3,size-z=3", midway},
	{5, "halves.ome.tif", "convert in/two.zarr OUT calc:expr=b[*]/2", ""},
	{5, "mosaic.tif", "convert --tile-rows 4 --format cog --block 16 --grid union --stack t --project first in/scenes/*.vrt OUT", midway},
	{5, "fields.csv", "measure --add median,shape in/dates/1.npy in/fields.geojson OUT", ""},
	{5, "sums.csv", "convert --mask in/fields.geojson in/dates/0.npy OUT python:file=@in/sums.py,block=16,pad=true,min-mask=50%,returns=rows", ""},

	{6, "scan.nii.gz", "convert in/volume.zarr OUT flip median:3", midway},
	{6, "canvas.png", "convert in/a.ppm OUT gray thumbnail:canvas=80x60,value=white rgb", ""},
	{6, "zoomed.tif", "convert in/dates/0.npy OUT python:file=@in/twice.py,block=32,zoom=2", ""},
	{6, "field.tif", "convert --nodata 0 in/dates/1.npy OUT crop:polygons=@in/fields.geojson", ""},
	{6, "median.tif", "convert --stack t in/dates/*.npy OUT calc:expr=b1/2 project:median", ""},
	{6, "wells", "convert --project max --format tif in/plate/{well}_z{z}.npy OUT/", writing},
	{6, "patches", "convert --tile-rows 4 --patches 32 --format png kept/deep.tif OUT/", midway},
	{6, "zones.csv", "measure --overlap each --add id in/dates/1.npy in/fields.geojson OUT", ""},
	{6, "clip.mkv", "convert --quality 100 --scale 0,65535 in/volume.zarr OUT rgb", ""},
	{6, "video.mkv", "convert --quality 100 kept/clip.mkv OUT invert", atTheEnd}, // its only segment has no earlier checkpoint

	{7, "coronal.nii.gz", "convert --pixel-size 1,1,2mm --reslice LIP,1.5mm in/volume.zarr OUT flip:z", early},
	{7, "round.png", "convert in/a.ppm OUT crop:ratio=16:9 tophat:size=9,shape=ellipse", ""},
	{7, "weighted.csv", "measure --weights area in/dates/1.npy in/fields.geojson OUT", ""},

	{8, "chosen", "convert --exclude 1.npy --format tif in/dates/*.npy OUT/ pyrdown", ""},
	{8, "flipped.ppm", "convert --tile-rows 4 in/a.ppm OUT flip:y blur:size=5", midway},

	{9, "distance.tif", "convert --tile-rows 4 --block 16 in/deep.npy OUT threshold:value=40000 distance", late},
	{9, "grown.tif", "convert kept/labels.tif OUT distance:max=9,gives=label", ""},
	{9, "margin.ome.zarr", "convert in/volume.zarr OUT threshold:value=45000 distance:over=volume,unit=um,max=5", ""},
	{9, "whole.tif", "convert --table OUT.csv in/deep.npy OUT threshold:value=40000 components:edge=drop,largest=5", ""},
	{9, "parcels", "convert --nodata 0 --format tif --patches in/fields.geojson:parcel in/dates/1.npy OUT/", atTheEnd},
	{9, "entered.ppm", "convert --tile-rows 4 kept/sketch.jpg OUT blur:size=5", midway},

	{10, "map", "convert --tile-rows 32 --format xyz --zoom 15-16 in/mercator.vrt OUT/ blur:size=5", midway},
	{10, "iiif", "convert --tile-rows 4 --format iiif --block 32 in/a.ppm OUT/ crop:width=40", midway},
	{10, "far.ome.zarr", "convert in/volume.zarr OUT threshold:value=45000 distance:over=volume", atTheEnd},
	{10, "called.ppm", "convert --tile-rows 4 kept/sketch.jpg OUT python:file=@in/twice.py,block=16,halo=4,zoom=2", early},
}

// revised has the unfinished jobs that start again because a revision has changed, each with the number
// of the last such release.
var revised = map[string]int{
	"stream.png": 10, "deflate.tif": 10, "cog.tif": 10, "pages.tif": 10, "sections.tif": 10, "mosaic.tif": 10, "scan.nii.gz": 10,
	"coronal.nii.gz": 10, "distance.tif": 10,
}

// into returns the line with its output in a folder.
func (s sample) into(folder string) string {
	return strings.ReplaceAll(s.line, "OUT", folder+"/"+s.output)
}

// eachSample runs a test for each job of the release.
func (w workspace) eachSample(test func(workspace, sample)) {
	for _, s := range samples {
		if s.since > w.number() {
			continue
		}
		w.subtest(s.output, func(w workspace) {
			if strings.Contains(s.line, "python:") || isVideo(s.output) {
				testsample.Need(w.T, "python:numpy", "python:av")
			}
			test(w, s)
		})
	}
}

func TestJobs(t *testing.T) {
	t.Parallel()
	for _, r := range releases() {
		t.Run(string(r), func(t *testing.T) {
			t.Parallel()
			leftBy(t, r).eachSample(checkSample)
		})
	}
}

func checkSample(w workspace, s sample) {
	w.subtest("read", func(w workspace) { w.mustHaveResult("kept", s.output) })

	if s.fault != "" {
		w.subtest("resumed", func(w workspace) {
			if line := "resume " + w.unfinished(s.output); w.number() <= revised[s.output] {
				w.mustRestart(line)
			} else {
				w.mustResume(line)
			}
			w.mustHaveResult("halted", s.output)
		})
	}
	if w.release == slices.Max(releases()) {
		w.subtest("computed", func(w workspace) {
			w.Check(os.MkdirAll(w.Path("new"), 0o777))
			w.must(s.into("new") + " --no-history -n 3")
			w.mustHaveResult("new", s.output)
		})
	}
}

// unfinished returns the ID of the job that has an output in the folder halted.
func (w workspace) unfinished(output string) string {
	w.Helper()
	for _, j := range decode[[]listedJob](w, w.must("jobs --json --limit 0")) {
		if j.Resumable && strings.HasSuffix(path.Clean(j.Output), "halted/"+output) {
			return j.Job
		}
	}
	w.Fatalf("the unfinished job of %s is not listed", output)
	return ""
}

// mustRestart runs a job that must not mix its earlier work with new work.
func (w workspace) mustRestart(line string) {
	w.Helper()
	if tiles := harness.Restored(w.report(line)); tiles > 0 {
		w.Errorf("%s has used %d tiles of %s", line, tiles, w.release)
	}
}

// mustResume runs a job that must keep some of its earlier work.
func (w workspace) mustResume(line string) {
	w.Helper()
	r := w.report(line)
	if harness.Restored(r) == 0 && (r.Images == nil || r.Images.Resumed == 0) {
		w.Errorf("%s has used none of the checkpoints of %s; see docs/contributing/releases.md", line, w.release)
	}
}
