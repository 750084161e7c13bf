package job

import (
	"os"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
)

// A diverted job writes only into its new folders.
func TestDivert(t *testing.T) {
	for name, c := range map[string]struct {
		Request
		output, table, root, folders string
	}{
		"one image":         {Request{Output: "a/o.tif"}, "a/new/o.tif", "", "", "a/new"},
		"a table beside it": {Request{Output: "a/o.tif", Table: "a/t.csv"}, "a/new/o.tif", "a/new/t.csv", "", "a/new"},
		"a table elsewhere": {Request{Output: "a/o.tif", Table: "b/c/t.csv"}, "a/new/o.tif", "new/b/c/t.csv", "", "a/new new"},
		"labels":            {Request{Output: "a/labels/n", Parent: new(metadata.Parent)}, "new/a/labels/n", "", "", "new"},
		"many images":       {Request{Output: "a", Table: "t.csv", Many: new(Many)}, "a/new", "new/t.csv", "", "a/new new"},
		"an index":          {Request{Output: "a/i.vrt", Many: &Many{Index: true}}, "a/new/i.vrt", "", "", "a/new"},
		"an index of a":     {Request{Output: "a", Many: &Many{Index: true}}, "new/a", "", "", "new"},
		"only a table":      {Request{Output: "t.csv", Many: new(Many)}, "new/t.csv", "", "", "new"},
		"a table for each": {
			Request{Output: "a", Table: "b/{stem}/t.csv", Many: new(Many)}, "a/new", "new/b/{stem}/t.csv", "new/b", "a/new new",
		},
	} {
		s, o := newImageSite(t), c.Request
		s.apply(writing("a/labels/other", ""), writing("t.csv", ""))
		if o.Output = s.path(o.Output); o.Table != "" {
			o.Table = s.path(o.Table)
			s.must(ParseTable(&o, &o.Table))
		}
		if name == "only a table" {
			o.Format = raster.NoImage
		}

		folders, err := o.Divert(t.Context(), "new")
		short := strings.NewReplacer(s.dir+"/", "", "/ ", " ").Replace
		got := short(o.Output + " " + o.Table + " " + strings.Join(folders, " "))
		if err != nil || got != c.output+" "+c.table+" "+c.folders {
			t.Errorf("%s: %s, %v", name, got, err)
		}
		if c.root != "" && short(o.Tables.Root) != c.root {
			t.Errorf("%s: the tables are in %s", name, o.Tables.Root)
		}
		for _, file := range []string{c.output, c.table} {
			_, missing := os.Stat(s.path(file[:strings.LastIndex(file, "/")+1]))
			if hasFields := strings.Contains(file, "{"); (missing != nil) != hasFields {
				t.Errorf("%s: the folder of %s: %v", name, file, missing)
			}
		}
	}
}
