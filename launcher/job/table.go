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

	"halorun/internal/recipe/objects"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/table"
	"halorun/internal/table/parquet"
	"halorun/launcher/job/listing"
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
func ParseTable(o *Options, name *string) (err error) {
	if listing.TableFields(*name) < 0 {
		return nil
	}
	o.Tables, err = listing.ParseTables(*name)
	if err != nil || o.Many != nil {
		return err
	}
	if o.Input == "-" || o.Stacked != nil && strings.ContainsAny(path.Base(o.Input), "*?[@") {
		return fmt.Errorf("INPUT %s has no name for the table %s; name a file such as objects.csv", o.Input, *name)
	}
	*name, err = o.Tables.Path(storage.Unescape(o.Input, path.Base(o.Input)), 1, o.Read.Page)
	return err
}

// needsOutlines reports whether ranks must trace the outline of each object, which a GeoJSON table
// has as its geometry.
func (o *Options) needsOutlines() bool {
	format, _ := table.FormatOf(o.Table)
	return format == table.FormatGeoJSON && !o.returnsRows()
}

// returnsRows reports whether the table has the rows of the user's code, and not those of objects.
func (o *Options) returnsRows() bool { return o.OnlyTable() && o.Chain().ReturnsRows() }

// openTable creates the draft and the scratch file of the table. Each attempt writes the whole
// table, so the table's draft from an earlier attempt is removed. The result is never nil, so that
// the caller can abort it after an error.
func (r *run) openTable(ctx context.Context, img *image, record *jobRecord) (*imageTable, error) {
	if record.earlierDraft() != "" {
		old := record.oldDrafts()
		if !r.OnlyTable() {
			old = old[1:] // keep the first draft, which is that of OUTPUT
		}
		if err := record.place().RemoveDrafts(ctx, old); err != nil {
			r.Log.Warn("the unfinished table " + err.Error())
		}
	}
	t := &imageTable{properties: img.Input.Properties}
	if r.Table == "" {
		return t, nil
	}
	target, err := r.createTable(ctx, r.Table, storage.Options{Private: img.inProcess && r.Store.FitsPrivate(r.Table, storage.UnknownSize), Draft: r.requeuedDraftPath("", r.Table)})
	if errors.Is(err, local.ErrStream) {
		return t, optionErrorf("table", "%s is not a regular file; name a file such as objects.csv", r.Table)
	} else if err != nil {
		return t, cmp.Or(context.Cause(ctx), r.tableError(err))
	}
	t.output = output{File: ranks.File{Name: r.Table, Path: target.Draft()}, target: target}
	if t.scratch, err = scratch.In(r.Scratch)(); err != nil { // memory is enough for a small table
		if t.scratch, err = scratch.InMemory(); err != nil {
			return t, r.tableError(err)
		}
	}
	img.files.owned = append(img.files.owned, t.scratch)
	fd := int(t.scratch.Fd())
	if !img.inProcess {
		fd = img.files.add(t.scratch) // the head inherits the file under another descriptor
	}
	t.headFile = ranks.File{Name: fmt.Sprintf("%s (its scratch file in %s)", r.Table, scratch.Folder(r.Scratch)), Path: fmt.Sprint("/proc/self/fd/", fd)}
	return t, nil
}

// commitTable converts the scratch file to the table's format, and moves the table into place.
func (r *run) commitTable(ctx context.Context, t *imageTable) error {
	if t.target == nil {
		return nil
	}
	rows, err := table.Scan(ctx, func(yield func(io.Reader) bool) { yield(io.NewSectionReader(t.scratch, 0, math.MaxInt64)) })
	if err == nil {
		err = r.encodeTable(ctx, t.target, rows)
	}
	if err != nil {
		return cmp.Or(context.Cause(ctx), r.tableError(err))
	}
	if r.Measures() && rows.Rows == 1 && t.properties == nil {
		r.Log.Warn("LABELS has only one label, so the table has one row; if it is a mask, number its objects first with the operation components")
	}
	if r.OnlyTable() { // the table is OUTPUT, which the caller commits
		return nil
	}
	return t.commit(ctx, r.Fsync)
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

// encodeTable writes t to the draft of target. The extension of Options.Table chooses the format.
func (r *run) encodeTable(ctx context.Context, target storage.Target, t *table.Table) error {
	if t.Changes != nil && r.returnsRows() {
		return t.Changes // an error: the code has not always returned the same columns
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
		t.Detections = r.Detections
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
	return &sink.Error{Name: r.Table, Err: err}
}
