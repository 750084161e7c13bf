package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path"
	"strings"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/recipe/objects"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/table"
	"halorun/internal/table/parquet"
	"halorun/job/listing"
	"halorun/ranks"
	"halorun/ranks/sink"
)

// imageTable is the table of a job with one image. It has a row for each labelled object, or the
// rows that the user's code returns.
//
// The table is written in two steps. While the job runs, the head writes the rows to a scratch
// file, in the intermediate text format of package table. Then commitTable converts that file to
// CSV, Parquet or GeoJSON. The zero value stands for a job without a table.
type imageTable struct {
	output   // the draft of the final file
	scratch  *os.File
	headFile ranks.File // the path by which the head opens scratch

	properties *table.Properties // attributes of the polygons in LABELS; nil if LABELS is an image
}

// ParseTable sets o.Tables if name, which is Table or Output, has fields. For one image, it also fills them in.
func ParseTable(o *Request, name *string) (err error) {
	if listing.TableFields(*name, o.Groups) < 0 {
		return nil
	}
	o.Tables, err = listing.ParseTables(*name, o.Groups)
	if err != nil || o.Many != nil {
		return err
	}
	if LacksName(o) {
		return fmt.Errorf("INPUT %s has no name for the table %s; name a file such as objects.csv", o.Input, *name)
	}
	*name, err = o.Tables.Path(storage.Unescape(o.Input, path.Base(o.Input)), 1, o.Read.Page)
	return err
}

// LacksName reports whether the INPUT of a job on one image has no name that results could take.
func LacksName(o *Request) bool {
	return o.Input == "-" || o.Groups != nil || (o.Stacked != nil && strings.ContainsAny(path.Base(o.Input), "*?[@"))
}

// needsOutlines reports whether ranks must trace the outline of each object, which a GeoJSON table
// has as its geometry.
func (o *Request) needsOutlines() bool {
	format, _ := table.FormatOf(o.Table)
	return format == table.FormatGeoJSON && !o.returnsRows()
}

// returnsRows reports whether the table has the rows of the user's code, and not those of objects.
func (o *Request) returnsRows() bool { return o.OnlyTable() && o.Chain().ReturnsRows() }

// openTable creates the draft and the scratch file of the table. Each attempt writes the whole
// table, so the table's draft from an earlier attempt is removed.
func (j *imageJob) openTable(ctx context.Context) error {
	if j.record.earlierDraft() != "" {
		old := j.record.oldDrafts()
		if !j.OnlyTable() {
			old = old[1:] // keep the first draft, which is that of OUTPUT
		}
		if err := j.record.place().RemoveDrafts(ctx, old); err != nil {
			j.Log.Warn("the unfinished table " + err.Error())
		}
	}

	t := j.table
	t.properties = j.img.Input.Properties
	if j.Table == "" {
		return nil
	}
	target, err := j.createTable(ctx, j.Table, storage.Options{Private: j.img.inProcess && j.Store.FitsPrivate(j.Table, storage.UnknownSize), Draft: j.requeuedDraftPath("", j.Table)})
	if errors.Is(err, local.ErrStream) {
		return optionErrorf("table", "%s is not a regular file; name a file such as objects.csv", j.Table)
	} else if err != nil {
		return cmp.Or(context.Cause(ctx), j.tableError(err))
	}
	t.output = output{Name: j.Table, Path: target.Draft(), target: target}
	if t.scratch, err = scratch.In(j.Scratch)(); err != nil { // memory is enough for a small table
		if t.scratch, _ = scratch.InMemory(); t.scratch == nil {
			return &scratch.Error{Name: "in " + scratch.Folder(j.Scratch), What: "cannot create it", Err: files.WithoutPath(err)}
		}
	}
	shared, err := platform.Share(t.scratch)
	j.img.files.owned = append(j.img.files.owned, shared, t.scratch)
	if err != nil {
		return j.tableError(err)
	}
	t.headFile = ranks.File{Name: fmt.Sprintf("%s (its scratch file in %s)", j.Table, scratch.Folder(j.Scratch)), Path: shared.Path}
	return nil
}

// commitTable converts the scratch file to the table's format, and moves the table into place.
func (j *imageJob) commitTable(ctx context.Context) error {
	t := j.table
	if t.target == nil {
		return nil
	}
	rows, err := table.Scan(ctx, func(yield func(io.Reader) bool) { yield(io.NewSectionReader(t.scratch, 0, math.MaxInt64)) })
	if err == nil {
		err = j.encodeTable(ctx, t.target, rows)
	}
	if err != nil {
		return cmp.Or(context.Cause(ctx), j.tableError(err))
	}
	if j.Measures() && rows.Rows == 1 && t.properties == nil {
		j.Log.Warn("LABELS has only one label, so the table has one row; if it is a mask, number its objects first with the operation components")
	}
	if j.OnlyTable() { // the table is OUTPUT, which the caller commits
		return nil
	}
	return t.commit(ctx, j.Fsync)
}

func (r *run) createTable(ctx context.Context, name string, o storage.Options) (*ownedTarget, error) {
	if r.Tables != nil {
		if err := r.Store.MakeFolder(storage.Dir(name), true); err != nil {
			return nil, err
		}
	}
	format, _ := table.FormatOf(r.Table)
	if old, err := storage.Open(ctx, r.Store, name); err == nil {
		defer old.Close()
		if err := format.CheckReplaceable(old); err != nil {
			return nil, optionErrorf("", "the table %s: %v", name, err)
		}
	}
	o.Type = format.MediaType()
	return r.committer.createOutput(ctx, name, o)
}

// encodeTable writes t to the draft of target. The extension of Request.Table chooses the format.
func (r *run) encodeTable(ctx context.Context, target storage.Target, t *table.Table) error {
	if t.Changes != nil && r.returnsRows() {
		return t.Changes // an error: the code has not always returned the same columns
	}
	format, _ := table.FormatOf(r.Table)
	if format == table.FormatGeoJSON {
		t.Detections = r.Detections
	}
	for _, notice := range t.Notices {
		r.Log.Info(notice)
	}
	for _, notice := range t.DroppedNotices() {
		r.Log.Info(r.Words(notice))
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
	switch format {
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

// tableError turns err into an error about writing the table. It returns nil for nil.
func (r *run) tableError(err error) error {
	if err == nil || isA[*OptionError](err) {
		return err
	}
	if errors.Is(err, table.ErrClasses) {
		return &OptionError{"add", err}
	}
	return &sink.Error{Name: r.Table, Err: err}
}
