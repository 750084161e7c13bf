package job

import (
	"context"
	"errors"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/table"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

func TestRowsThatAnImageLacks(t *testing.T) {
	t.Parallel()
	csv, parquet, geoJSON := &folderTable{}, &folderTable{typed: true}, &folderTable{typed: true, needsOutlines: true}
	for name, c := range map[string]struct {
		table  *folderTable
		record folder.Record
		lacks  bool
	}{
		"no table":               {nil, folder.Record{State: folder.Done}, false},
		"no rows":                {csv, folder.Record{State: folder.Done}, true},
		"a bad image":            {csv, folder.Record{State: folder.Failed}, false},
		"no types, for CSV":      {csv, folder.Record{State: folder.Done, Table: &folder.Rows{Untyped: 1}}, false},
		"no types, for Parquet":  {parquet, folder.Record{State: folder.Done, Table: &folder.Rows{Untyped: 1}}, true},
		"types":                  {parquet, folder.Record{State: folder.Done, Table: &folder.Rows{Bytes: 1}}, false},
		"no outlines":            {geoJSON, folder.Record{State: folder.Done, Table: &folder.Rows{}}, true},
		"outlines":               {geoJSON, folder.Record{State: folder.Done, Table: &folder.Rows{Outlines: true}}, false},
		"a stack without planes": {csv, folder.Record{State: folder.Done, Planes: 2, Table: &folder.Rows{}}, true},
		"a stack with planes":    {csv, folder.Record{State: folder.Done, Planes: 2, Table: &folder.Rows{Located: true}}, false},
	} {
		if lacks := c.table.lacksRows(&c.record); lacks != c.lacks {
			t.Errorf("%s: %t", name, lacks)
		}
	}
}

// Rows follow the names, pages and polygons of their images. Images with the same name get their
// paths.
func TestOrderOfSections(t *testing.T) {
	t.Parallel()
	shared := &folderTable{names: map[string]string{"/x/a": "a", "/y/a": "a", "/x/b": "b"}}
	want := []section{{image: "/x/a"}, {image: "/y/a"}, {"b", 1, 1, nil, ""}, {"b", 1, 2, nil, ""}, {"b", 2, 1, nil, ""}}
	for i, s := range slices.Backward(want) {
		want[i].rows = new(folder.Rows)
		in := strings.Replace(s.image, "b", "/x/b", 1)
		shared.collect(&folder.Record{In: in, Page: s.page, Polygon: raster.Polygon{Number: s.polygon}, Table: want[i].rows})
	}
	if got, err := shared.sections(); err != nil || !slices.Equal(got, want) {
		t.Errorf("%v: %+v", err, got)
	}
}

// A table that would lack rows does not replace the old one.
func TestIncompleteTableIsNotWritten(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm", "b.pgm", "c.pgm")
	g.measure("out/tables/t.csv")
	g.Many.Update = true
	g.expect(ImagesReport{Done: 3})
	whole := g.read(g.Table)
	for name, change := range map[string]func(*folderJob){
		"an image has no rows":       func(f *folderJob) { f.table.done[2].Table = nil },
		"the journal cannot be read": func(f *folderJob) { g.must(f.journal.file.Close()) },
	} {
		_, err := g.runWith("commit", func(job prepared, _ context.CancelCauseFunc) { change(job.(*folderJob)) })
		if !isA[*sink.Error](err) || g.read(g.Table) != whole {
			t.Errorf("%s: %v; the table is %q", name, err, g.read(g.Table))
		}
	}

	_, err := g.runWith("commit", func(prepared, context.CancelCauseFunc) {
		g.must(os.RemoveAll(g.path("out/tables")), os.Symlink("gone", g.path("out/tables")))
	})
	if !isA[*sink.Error](err) {
		t.Errorf("its folder cannot be made: %v", err)
	}

	g.measure(g.address("t.csv"))
	g.put(g.Table, whole)
	g.refuseRequests(func(r *http.Request) bool { return r.Method == http.MethodPut })
	if _, err := g.run(); !errors.Is(err, os.ErrPermission) || g.read(g.Table) != whole {
		t.Errorf("the store refuses the table: %v", err)
	}
}

// refuseRequests makes the store refuse some requests.
func (g *gallery) refuseRequests(refuses func(*http.Request) bool) {
	g.store.Wrap(func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if refuses(r) {
				w.WriteHeader(http.StatusForbidden)
			} else {
				next.ServeHTTP(w, r)
			}
		})
	})
}

// If all images fail, the table has only its header.
func TestTableWithoutImages(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm")
	g.measure("t.csv")
	g.failAll("a.npy")
	g.expect(ImagesReport{Failed: 1})
	if got := g.read("t.csv"); !strings.HasPrefix(got, "picture,label,") || strings.Count(got, "\n") != 1 {
		t.Errorf("%q", got)
	}

	g.Ops = []string{"python:file=@" + g.put("model.py", "") + ",returns=rows"}
	g.Output, g.Format = g.Table, raster.NoImage
	g.list(g.put("bad.vrt", "<VRTDataset><VRTRasterBand"))
	g.expect(ImagesReport{Failed: 1})
	if got := g.read("t.csv"); !strings.HasPrefix(got, "picture,") || strings.Contains(got, "label") {
		t.Errorf("with the rows of a function: %q", got)
	}
}

// The tables of an earlier job are not images, although a list names them.
func TestOldTablesAreNotImages(t *testing.T) {
	t.Parallel()
	for table, want := range map[string]string{"in/t.csv": "a.pgm other.csv", "in/{stem}.csv": "a.pgm"} {
		g := newGallery(t, "a.pgm", "t.csv", "other.csv")
		g.list("in/a.pgm", "in/t.csv", "in/other.csv")
		g.measure(table)
		if planned := g.planned(); planned != want {
			t.Errorf("%s: the plan has %s", table, planned)
		}
	}
}

// The job ends as soon as the user's code has returned other columns for an image.
func TestColumnsOfAllImagesAgree(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm", "b.pgm")
	g.put("in/a.pgm", g.image(7)) // so that it has an object
	g.measure("t.csv")
	var ended error
	_, _ = g.runWith("commit", func(job prepared, _ context.CancelCauseFunc) {
		f := job.(*folderJob)
		cancel := f.cancel
		defer func() { f.cancel = cancel }()
		f.table.returned, f.cancel = new(table.Same), func(err error) { ended = err }
		f.checkColumns(&folder.Record{State: folder.Failed})
		f.checkColumns(f.table.done[0])
		if ended != nil {
			t.Errorf("the first image: %v", ended)
		}
		f.table.returned = new(table.Same)
		g.must(f.table.returned.Check([]byte("#int64 0 0 other"), func() string { return "the first image" }))
		f.checkColumns(f.table.done[1])
	})
	if !isA[*sink.Error](ended) {
		t.Errorf("the second image: %v", ended)
	}
}

func TestPagesOfAFileMayShareATable(t *testing.T) {
	t.Parallel()
	g := newGallery(t)
	g.measure("{stem}.csv")
	f := g.inspect().(*folderJob)
	for page := range 2 {
		g.must(f.listInTable(t.Context(), &folder.Entry{In: g.path("a.tif"), Page: 1 + page}, "a.tif"))
	}
}
