package job

import (
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/ranks/sink"
)

// writeOMEZarr writes an image of OME-Zarr 0.4.
func (s *imageSite) writeOMEZarr(name string) {
	s.writeZarr(name + "/0")
	s.write(name+"/.zgroup", `{"zarr_format":2}`)
	s.write(name+"/.zattrs", `{"multiscales":[{"version":"0.4","axes":[{"name":"y","type":"space"},{"name":"x","type":"space"}],
		"datasets":[{"path":"0","coordinateTransformations":[{"type":"scale","scale":[1,1]}]}]}]}`)
}

func TestFindParent(t *testing.T) {
	s := newImageSite(t)
	s.writeOMEZarr("a.zarr")
	s.writeZarr("array.zarr")
	s.write("damaged.zarr/.zattrs", "{")
	s.write("damaged.zarr/.zgroup", "{")
	s.write("folder/labels/notes.txt", "")

	for _, c := range []struct {
		output, format string
		found, warns   bool
	}{
		{output: "a.zarr/labels/cells", found: true},
		{output: "a.zarr/labels/cells.zarr/", found: true},
		{output: "a.zarr/labels/cells", format: "ome-zarr-0.4", found: true},
		{output: "a.zarr/labels/cells", format: "ome-zarr", warns: true},
		{output: "a.zarr/labels/cells.tif"},
		{output: "a.zarr/other/cells"},
		{output: "array.zarr/labels/cells"},
		{output: "folder/labels/cells"},
		{output: "damaged.zarr/labels/cells", warns: true},
	} {
		told := new(toldLines)
		s.Output, s.Format, s.Log = s.dir+"/"+c.output, c.format, told.logger()
		parent, format := s.FindParent(t.Context())
		want := c.format
		if c.found {
			want = "ome-zarr-0.4"
		}
		if (parent != nil) != c.found || format != want || (told.count("WARN") == 1) != c.warns {
			t.Errorf("%+v: parent %v, format %q, %d warnings", c, parent, format, told.count("WARN"))
		}
	}
}

// Listing new labels keeps all that other programs have written.
func TestListLabels(t *testing.T) {
	const list, group = "a.zarr/labels/.zattrs", "a.zarr/labels/.zgroup"
	for name, c := range map[string]struct {
		change        siteChange
		keeps         string // a file, a colon, and a text in it
		listed, fails bool
		warnings      int
	}{
		"the first":        {keeps: group + ":zarr_format", listed: true},
		"beside others":    {change: writing(list, `{"labels":["nuclei"]}`), keeps: list + ":nuclei", listed: true},
		"in another group": {change: writing(group, `{"zarr_format":2,"own":1}`), keeps: group + ":own", listed: true},
		"consolidated":     {change: writing("a.zarr/.zmetadata", `{"zarr_consolidated_format":1}`), listed: true, warnings: 1},
		"no labels":        {change: writing("a.zarr/labels/cells/.zattrs", "{}"), warnings: 1},
		"no OUTPUT":        {change: removing("a.zarr/labels/cells"), fails: true},
		"a damaged list":   {change: writing(list, "{nuclei"), keeps: list + ":{nuclei", fails: true},
		"no group":         {change: writing(group+"/file", ""), fails: true},
	} {
		s := newImageSite(t)
		s.Output, s.Parent = s.path("a.zarr/labels/cells"), &metadata.Parent{Zarr2: true}
		s.apply(writing("a.zarr/labels/cells/.zattrs", `{"image-label":{}}`), c.change)

		err := newRun(s.withDefaults(), nil).listLabels(t.Context())
		if isA[*sink.Error](err) != c.fails || strings.Contains(s.read(list), "cells") != c.listed || s.told.count("WARN") != c.warnings {
			t.Errorf("%s: %v, %d warnings; the list is %q", name, err, s.told.count("WARN"), s.read(list))
		}
		if file, text, _ := strings.Cut(c.keeps, ":"); !strings.Contains(s.read(file), text) {
			t.Errorf("%s: %s has %q", name, file, s.read(file))
		}
	}
}

// The axes and levels of their image decide the chunks of labels.
func TestLabelsOfAnotherImageStartAgain(t *testing.T) {
	s := newImageSite(t)
	s.writeOMEZarr("a.zarr")
	s.Output, s.Ops = s.path("a.zarr/labels/cells"), []string{"components"}
	s.Parent, s.Format = s.FindParent(t.Context())
	id := s.leaveHalfDone()
	draft := s.jobs()[0].Remove[0]

	s.write("a.zarr/.zattrs", strings.Replace(s.read("a.zarr/.zattrs"), "[1,1]", "[2,2]", 1))
	s.Parent, s.Format = s.FindParent(t.Context())
	if got, err := s.resume(id, draft); got != restarted {
		t.Errorf("the job was %s: %v", got, err)
	}
}
