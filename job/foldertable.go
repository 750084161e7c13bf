package job

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"halorun/internal/casefold"
	"halorun/internal/raster/links"
	"halorun/internal/recipe/compute"
	"halorun/internal/recipe/objects"
	"halorun/internal/storage"
	"halorun/internal/table"
	"halorun/job/listing"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// folderTable is the table of objects of a job with many images. Their rows are in the journal, and each
// attempt that ends all images writes the whole table from there, or one for each image. A nil folderTable does nothing.
type folderTable struct {
	tableFile
	each          *listing.Tables // nil if all images share the table
	inOutput      bool
	typed         bool // the format needs types
	needsOutlines bool
	groups        *listing.Grouping
	returned      *table.Same // nil unless the rows are those of the user's code
	lastInput     string      // that the listing has passed

	mu     sync.Mutex
	names  map[string]string // of inputs, by path
	done   []*folder.Record
	paths  map[folder.Source]string // of the table of each image
	owners map[string]string        // the input of each of those

	spellings casefold.Spellings // of the keys of owners
}

// tableFile is where a table will be.
type tableFile struct {
	path string      // absolute
	old  os.FileInfo // of the file that it replaces, or nil
}

func tableFileAt(path string) tableFile {
	old, _ := os.Stat(path)
	return tableFile{path, old}
}

// newFolderTable returns the job's table, or nil if it has none.
func (o *Request) newFolderTable(output string) (*folderTable, error) {
	if o.Table == "" {
		return nil, nil
	}
	path, err := storage.Abs(o.Table)
	if err != nil {
		return nil, err
	}
	if casefold.Same(path, storage.Join(output, failedName)) {
		return nil, optionErrorf("table", "%s is for the list of failed images; choose another name", o.Table)
	}
	format, _ := table.FormatOf(path)
	t := &folderTable{
		tableFile: tableFileAt(path), each: o.Tables, groups: o.Groups, inOutput: casefold.IsBelow(path, output),
		typed: format != table.FormatCSV, needsOutlines: o.needsOutlines(), names: make(map[string]string),
		paths: make(map[folder.Source]string), owners: make(map[string]string),
	}
	if t.each != nil {
		t.spellings = casefold.In(t.each.Root)
	}
	if o.returnsRows() {
		t.returned = new(table.Same)
	}
	return t, nil
}

// isSameFile reports whether a file is the table.
func (t tableFile) isSameFile(name string) bool {
	if path, _ := storage.Abs(name); casefold.Same(path, t.path) {
		return true
	}
	if t.old == nil {
		return false
	}
	st, err := os.Stat(name)
	return err == nil && os.SameFile(st, t.old)
}

// skipTable returns a Find that omits the table of an earlier job, which a pattern or a list may
// name.
func (t *folderTable) skipTable(found listing.Find) listing.Find {
	if t == nil {
		return found
	}
	if _, named := table.FormatOf(t.path); !named {
		return found
	}
	return func(path, name string) error {
		if t.isSameFile(path) || t.each != nil && filepath.Ext(path) == filepath.Ext(t.path) {
			return nil
		}
		return found(path, name)
	}
}

// listInTable notes the name of an image. It fails if the table would replace a file of the image, or its output.
func (f *folderJob) listInTable(ctx context.Context, e *folder.Entry, name string) error {
	t := f.table
	if t == nil {
		return nil
	}
	isNew := t.lastInput != e.In // its further pages and polygons have the same files
	t.lastInput = e.In
	file, err := t.claim(e, name)
	if err != nil {
		return &OptionError{Err: err}
	}
	holds := func(set *links.Set) bool {
		return set != nil && f.placeOf(file.path).overwrittenInput(ctx, file.path, set) != ""
	}
	ofPartner := func(p *links.Partner) bool { return (!p.Shared || e.N == 1 || t.each != nil) && holds(p.Files) }
	unchecked := isNew || t.each != nil
	if file.isSameFile(e.In) || file.isSameFile(storage.Join(f.into, e.Out)) || unchecked && (holds(e.Links) || slices.ContainsFunc(e.With, ofPartner)) {
		return optionErrorf("table", "%s would overwrite the image %s, its partner or its output; choose another name", file.path, e.In)
	}
	return nil
}

// claim notes the name of an image, and returns its table. Only the pages of one file may share one of several tables.
func (t *folderTable) claim(e *folder.Entry, name string) (tableFile, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.names[e.In] = name
	if t.each == nil {
		return t.tableFile, nil
	}
	path, err := t.each.Path(name, e.N, e.Page)
	key := t.spellings.First(path)
	if other := t.owners[key]; other != "" && other != e.In {
		err = fmt.Errorf("%s and %s would both get the table %s; put {name} or {n} into its name", other, e.In, path)
	}
	t.owners[key], t.paths[e.Source()] = e.In, path
	return tableFileAt(path), err
}

// collect takes the record of an image that has ended.
func (t *folderTable) collect(r *folder.Record) {
	if t == nil || r.State == folder.Failed {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.done = append(t.done, r)
}

// checkColumns ends the job as soon as the user's code has returned other columns for an image than for earlier ones.
func (f *folderJob) checkColumns(r *folder.Record) {
	if f.table == nil || f.table.returned == nil || r.Table == nil {
		return
	}
	f.table.mu.Lock()
	constants := f.table.constants(section{image: f.table.names[r.In], page: r.Page}, f.Many.Pages)
	f.table.mu.Unlock()
	rows := folder.NewRowsReader(f.journal.file, f.id)
	rows.Start(r.Table)
	if err := f.table.returned.CheckFirst(context.Background(), io.MultiReader(bytes.NewReader(constants), rows)); err != nil {
		f.cancel(f.tableError(err))
	}
}

// lacksRows reports whether an image that an earlier attempt has finished must be computed again
// for its rows.
func (t *folderTable) lacksRows(r *folder.Record) bool {
	if t == nil || r.State != folder.Done {
		return false
	}
	if r.Table == nil {
		return true
	}
	lacksTypes := t.typed && r.Table.Untyped > 0
	lacksOutlines := t.needsOutlines && !r.Table.Outlines
	lacksPlanes := r.Planes > 0 && !r.Table.Located
	return lacksTypes || lacksOutlines || lacksPlanes
}

// section is the part of a table that belongs to one image.
type section struct {
	image   string
	page    int // 0 unless its pages are images
	polygon int
	rows    *folder.Rows
	path    string // of the image's own table, or ""
}

// sections returns the rows of all finished images, sorted by name, page and polygon.
func (t *folderTable) sections() (all []section, _ error) {
	uses := make(map[string]int)
	for _, name := range t.names {
		uses[name]++
	}
	for _, r := range t.done {
		if r.Table == nil {
			return nil, fmt.Errorf("the rows of %s are missing; resume or repeat the job", r.In)
		}
		name := t.names[r.In]
		if uses[name] > 1 { // a list may name files of several folders
			name = storage.Public(r.In)
		}
		all = append(all, section{name, r.Page, r.Polygon.Number, r.Table, t.paths[r.Source()]})
	}
	slices.SortFunc(all, func(a, b section) int {
		return cmp.Or(listing.Compare(a.image, b.image), a.page-b.page, a.polygon-b.polygon)
	})
	return all, nil
}

// writeTables replaces the tables after all images have ended.
func (f *folderJob) writeTables(ctx context.Context) error {
	if f.table == nil {
		return nil
	}
	sections, err := f.table.sections()
	if err != nil {
		return f.tableError(err)
	}
	tables := make(map[string][]section)
	if f.Tables == nil {
		tables[f.Table] = sections
	} else {
		for _, s := range sections {
			tables[s.path] = append(tables[s.path], s)
		}
	}
	var rows int64
	for _, name := range slices.Sorted(maps.Keys(tables)) {
		if err := f.writeTable(ctx, name, tables[name]); err != nil {
			return cmp.Or[error](context.Cause(ctx), &sink.Error{Name: name, Err: err})
		}
		rows += *f.report.Objects
	}
	f.report.Objects = &rows
	return nil
}

func (f *folderJob) writeTable(ctx context.Context, name string, sections []section) error {
	if f.table.inOutput {
		if err := f.Store.MakeFolder(storage.Dir(name), true); err != nil {
			return err
		}
	}
	var size int64
	for _, s := range sections {
		size += s.rows.Size()
	}
	// A private draft vanishes with a killed job, but a store takes it in one request, whose size is limited.
	target, err := f.createTable(ctx, name, storage.Options{Private: f.Store.FitsPrivate(name, maxTableGrowth*size)})
	if err != nil {
		return err
	}
	defer target.Abort(context.WithoutCancel(ctx))
	paged, least := f.Many.Pages, new(objects.Layout).Columns()
	if f.table.returned != nil {
		least = compute.NoRows()
	}
	t, err := table.Scan(ctx, func(yield func(io.Reader) bool) {
		if len(sections) == 0 {
			yield(bytes.NewReader(table.AppendHeader(f.table.constants(section{}, paged), least)))
		}
		rows := folder.NewRowsReader(f.journal.file, f.id)
		for _, s := range sections {
			rows.Start(s.rows)
			if !yield(io.MultiReader(bytes.NewReader(f.table.constants(s, paged)), rows)) {
				return
			}
		}
	})
	if err != nil {
		return err
	}
	paged = slices.Contains(t.Columns, table.Page) // beside a stack, other images have the page 1
	if err := f.encodeTable(ctx, target, t); err != nil {
		return err
	}
	return target.Commit(context.WithoutCancel(ctx), f.Fsync) // the work is done
}

// maxTableGrowth is about how many times larger a file can be than its lines. Outlines on a map grow most.
const maxTableGrowth = 32

// constants returns the lines that give the rows their image in a shared table, the names of their
// group, and their page unless they have one.
func (t *folderTable) constants(s section, paged bool) (b []byte) {
	if s.path == "" {
		b = table.AppendConstant(b, table.Image, table.AppendText(nil, s.image))
	}
	if t.groups != nil {
		for i, value := range t.groups.Values(s.image) {
			b = table.AppendConstant(b, table.Named(t.groups.Names[i]), table.AppendText(nil, value))
		}
	}
	if paged {
		b = table.AppendConstant(b, table.Page, fmt.Append(nil, max(1, s.page)))
	}
	return b
}
