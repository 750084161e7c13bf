package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"

	"halorun/internal/recipe/objects"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/table"
	"halorun/internal/table/parquet"
	"halorun/ranks"
	"halorun/ranks/sink"
)

// imageTable is the table of a job with one image. The head writes its lines into a scratch file, and the launcher
// makes the file of them at the commit. The zero value does nothing.
type imageTable struct {
	output
	scratch *os.File
	lines   ranks.File // scratch, as the head knows it

	properties *table.Properties // nil unless LABELS has polygons
}

// outlines reports whether the rows of objects need their outlines.
func (o *Options) outlines() bool {
	format, _ := table.FormatOf(o.Table)
	return format == table.FormatGeoJSON && !o.returnsRows()
}

// returnsRows reports whether the table has the rows of the user's code, and not those of objects.
func (o *Options) returnsRows() bool { return o.OnlyTable() && o.Chain().ReturnsRows() }

// openTable prepares the table of one image. Each attempt writes the whole table, so the draft of an earlier one
// is removed.
func (r *run) openTable(ctx context.Context, p *image, record *jobRecord) (*imageTable, error) {
	if record.leftover() != "" {
		old := record.oldDrafts()
		if !r.OnlyTable() {
			old = old[1:]
		}
		if err := record.place().RemoveDrafts(ctx, old); err != nil {
			r.Log.Warn("the unfinished table " + err.Error())
		}
	}
	t := &imageTable{properties: p.Input.Properties}
	if r.Table == "" {
		return t, nil
	}
	target, err := r.createTable(ctx, storage.Options{Private: p.inProcess && r.Store.FitsPrivate(r.Table, storage.UnknownSize), Draft: r.ownDraft("", r.Table)})
	if errors.Is(err, local.ErrStream) {
		return t, mistake("table", "%s is not a regular file; name a file such as objects.csv", r.Table)
	} else if err != nil {
		return t, cmp.Or(context.Cause(ctx), r.tableError(err))
	}
	t.output = output{File: ranks.File{Name: r.Table, Path: target.Draft()}, target: target}
	if t.scratch, err = scratch.In(r.Scratch)(); err != nil { // a small table needs no folder for scratch files
		if t.scratch, err = scratch.InMemory(); err != nil {
			return t, r.tableError(err)
		}
	}
	p.files.owned = append(p.files.owned, t.scratch)
	fd := int(t.scratch.Fd())
	if !p.inProcess {
		fd = p.files.add(t.scratch)
	}
	t.lines = ranks.File{Name: fmt.Sprintf("%s (its scratch file in %s)", r.Table, scratch.Folder(r.Scratch)), Path: fmt.Sprint("/proc/self/fd/", fd)}
	return t, nil
}

// commitTable writes the table from the lines of the head, and moves it into place.
func (r *run) commitTable(ctx context.Context, t *imageTable) error {
	if t.target == nil {
		return nil
	}
	rows, err := table.Scan(ctx, func(yield func(io.Reader) bool) { yield(io.NewSectionReader(t.scratch, 0, math.MaxInt64)) })
	if err == nil {
		err = r.fillTable(ctx, t.target, rows)
	}
	if err != nil {
		return cmp.Or(context.Cause(ctx), r.tableError(err))
	}
	if r.Measures() && rows.Rows == 1 && t.properties == nil {
		r.Log.Warn("LABELS has only one label, so the table has one row; if it is a mask, number its objects first with the operation components")
	}
	if r.OnlyTable() { // it is committed as OUTPUT
		return nil
	}
	return t.commit(ctx, r.Fsync)
}

func (r *run) createTable(ctx context.Context, o storage.Options) (*ownTarget, error) {
	format, _ := table.FormatOf(r.Table)
	o.Type = format.MediaType()
	return r.committer.createOutput(ctx, r.Table, o)
}

// fillTable writes a table into its draft, in the format of its name.
func (r *run) fillTable(ctx context.Context, target storage.Target, t *table.Table) error {
	if t.Changes != nil && r.returnsRows() {
		return t.Changes
	}
	for _, notice := range t.Notices {
		r.Log.Info(notice)
	}
	if r.Measures() && objects.SeemsNumberedByPlane(ctx, t) {
		r.Log.Info(r.Words("LABELS seems to be numbered plane by plane, but a row joins the same number in all planes; " +
			"option page=all measures each plane by itself"))
	}
	file, err := r.Store.Write(ctx, target.Draft())
	if err != nil {
		return err
	}
	to := &storage.Cursor{Context: ctx, Writer: file}
	switch format, _ := table.FormatOf(r.Table); format {
	case table.FormatParquet:
		err = parquet.Write(ctx, to, t)
	case table.FormatGeoJSON:
		if notice := t.GeoJSONNotice(); notice != "" {
			r.Log.Warn(r.Table + ": " + notice)
		}
		err = t.WriteGeoJSON(ctx, to)
	default:
		err = t.WriteCSV(ctx, to)
	}
	if err == nil && r.Fsync {
		err = file.Sync(ctx)
	}
	r.report.Objects = &t.Rows
	return cmp.Or(err, file.Close())
}

func (r *run) tableError(err error) error {
	if err == nil {
		return nil
	}
	return &sink.Error{Name: r.Table, Err: err}
}
