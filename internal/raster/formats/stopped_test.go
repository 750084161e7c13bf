package formats

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"halorun/internal/raster"
)

// lapseXML plans 10 time points of 2 channels and 3 depths.
func lapseXML(uuid, order, blocks string) string {
	return fmt.Sprintf(`<OME UUID="%s"><Image><Pixels DimensionOrder="XY%s" SizeC="2" SizeZ="3" SizeT="10" TimeIncrement="30">`+
		`%s</Pixels></Image></OME>`, uuid, order, blocks)
}

// filePerTime returns the files of some time points. Their XML lists the first ones, and file 3 has half of its planes.
func filePerTime(listed int, present ...int) map[string][]byte {
	blocks := ""
	for t := range listed {
		blocks += fmt.Sprintf(`<TiffData FirstT="%d" PlaneCount="6"><UUID FileName="%[1]d">u%[1]d</UUID></TiffData>`, t)
	}
	files := make(map[string][]byte)
	for _, t := range present {
		rows := numberedRows(21)[6*t : min(6*t+6, 21)]
		files[fmt.Sprint(t)] = pagesOf(lapseXML(fmt.Sprint("u", t), "CZT", blocks), rows...)
	}
	return files
}

func TestStoppedTimeLapses(t *testing.T) {
	const imageJ = "ImageJ=1\nimages=60\nchannels=2\nslices=3\nframes=10\nfinterval=30\n"
	one := func(description string, pages int) map[string][]byte {
		return map[string][]byte{"0": pagesOf(description, numberedRows(pages)...)}
	}
	// Time is the fastest axis, and only the first channel has the fourth time point.
	timeFirst := ""
	for i := range 6 {
		timeFirst += fmt.Sprintf(`<TiffData IFD="%d" FirstZ="%d" FirstC="%d" PlaneCount="%d"/>`, 3*i+min(i, 3), i%3, i/3, 4-i/3)
	}

	for name, c := range map[string]struct {
		files   map[string][]byte
		dropped []int // pages from 0
		refusal string
	}{
		"not listed":        {files: one(lapseXML("", "CZT", `<TiffData PlaneCount="21"/>`), 21), dropped: []int{18, 19, 20}},
		"listed":            {files: one(lapseXML("", "ZCT", `<TiffData/>`), 19), dropped: []int{18}},
		"between two times": {files: one(lapseXML("", "CZT", `<TiffData/>`), 18)},
		"time first":        {files: one(lapseXML("", "TZC", timeFirst), 21), dropped: []int{3, 7, 11}},
		"ImageJ":            {files: one(imageJ, 20), dropped: []int{18, 19}},
		"files":             {files: filePerTime(4, 0, 1, 2, 3), dropped: []int{18, 19, 20}},
		"missing files":     {files: filePerTime(10, 0, 1, 2, 3), dropped: []int{18, 19, 20}},
		"a gap":             {files: filePerTime(10, 0, 2, 3), refusal: "1, a file of this OME-TIFF, is missing"},
		"no whole time":     {files: one(imageJ, 5), refusal: "lists 60 planes"},
		"a lost channel":    {files: one(lapseXML("", "TZC", `<TiffData/>`), 29), refusal: "lists more planes"},
	} {
		t.Run(name, func(t *testing.T) {
			f := tiffFileAt(t, filepath.Join(writeFiles(t, c.files), "0"), new(atomic.Int64))
			walked, err := tiffPlanes(f, raster.Options{StackOptions: raster.StackOptions{Planes: raster.MainPlanes}})
			if err != nil || c.refusal != "" {
				if c.refusal == "" || !strings.Contains(fmt.Sprint(err), c.refusal) {
					t.Fatalf("%v; want %q", err, c.refusal)
				}
				return
			}

			a := walked.Arranged()
			if got := seriesText(a); got != "[3 2 3]" {
				t.Fatalf("the axes are %q; %s", got, a.NoAxes)
			}
			if step := a.Series[0].T.Step; step != 30 {
				t.Errorf("the step of time is %v", step)
			}
			if said := fmt.Sprint(a.Notices); strings.Contains(said, "dropped") != (c.dropped != nil) || !strings.Contains(said, "3 of its 10") {
				t.Errorf("the notices are %s", said)
			}
			if _, err := raster.Choose(f.In, raster.Options{StackOptions: raster.StackOptions{Planes: raster.MainPlanes}, Request: raster.Request{Project: "max"}}); err != nil {
				t.Errorf("projection: %v", err)
			}

			indexed, err := tiffPlanes(f, raster.Options{Resources: raster.Resources{Known: &raster.StackInfo{Arrangement: a}}})
			if err != nil {
				t.Fatal(err)
			}
			for plane, page := 0, 0; plane < a.Count; plane, page = plane+1, page+1 {
				if slices.Contains(c.dropped, page) {
					page++
				}
				row, info := planeOfSource(t, indexed, plane, false)
				if int(row[0]) != page {
					t.Errorf("plane %d is page %d, not %d", plane, row[0], page)
				}
				if !slices.Contains(info.Corrections, "stopped time lapses") {
					t.Errorf("plane %d has the corrections %q", plane, info.Corrections)
				}
			}
		})
	}
}
