package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/job/listing"
	"halorun/job/migrations"
	"halorun/launcher/observe/messages"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// listPass is one pass over the images of INPUT. It names their outputs, and knows which of them earlier attempts
// have finished.
type listPass struct {
	*inputList
	*conversion
	lister  *listing.Lister
	earlier *folder.Earlier
	outputs *folder.Outputs // that exist
	// confirm is called for each image that another build of Halorun has finished, if this build
	// would give the same result.
	confirm func(*folder.Entry)

	polygons    polygonCensus
	folders     inputFolders // of the images that claim has got
	startsEarly bool         // ranks need not wait for the end of the list, which takes requests
	single      bool         // the list has only one file, so no later one can be among the outputs
	outdated    int          // images that an earlier version finished with different results
	changed     []string     // the operations and formats that changed; see recipe.Revisions
}

// selector is the part of a listPass that depends on the job.
type selector interface {
	// each calls found for each image. It looks ahead as far as it can, so that outputs get good names.
	each(ctx context.Context, l *listPass, found listing.Find, unreadable onUnreadable) error
	// take gives a listed image to the ranks, or counts it as ended. name is relative to the input folder.
	take(ctx context.Context, q *queue, e *folder.Entry, name string) error
	// wants reports whether take would give an image to the ranks.
	wants(ctx context.Context, l *listPass, e *folder.Entry) bool
}

// newListPass returns a listPass that must be closed.
func newListPass(ctx context.Context, in *inputList, c *conversion, earlier *folder.Earlier) *listPass {
	c.names.Keys = in.Store.IsRemote(c.into)
	in.catalog.Earlier = earlier
	l := &listPass{
		inputList: in, conversion: c, lister: listing.NewLister(c.into, c.names), earlier: earlier,
		outputs: folder.NoOutputs(), confirm: func(*folder.Entry) {},
	}
	if !c.recipe.OnlyTable() {
		l.outputs = folder.NewOutputs(ctx, in.Store, c.into)
	}
	l.lister.Describe = func(path string) (folder.Entry, error) { return in.catalog.Entry(ctx, path) }
	l.lister.Warn = func(line string) { in.Log.Warn(messages.OneLine(line)) }
	l.lister.SeriesNames = func(e *folder.Entry) ([]string, error) { return e.SeriesNames(ctx, l.pageReading(e)) }
	folders, told := map[string]bool{}, map[string]bool{}
	l.lister.Partners = func(name string, n, page int) (links.Partners, error) {
		all, err := c.pairing.Of(ctx, name, n, page)
		logPartnerSidecars(in.Request, all, folders, told)
		return all, err
	}
	in.catalog.Pairing = c.pairing
	if c.recipe.CutsPolygons() {
		l.polygons.job, l.polygons.touched = &folder.Job{Recipe: c.recipe}, map[string][]bool{}
		l.lister.Polygons = func(e *folder.Entry) ([]raster.Polygon, error) { return l.polygons.of(ctx, e) }
	}
	if in.Many.Pages {
		l.lister.Pages = func(e *folder.Entry) ([]int, error) { return l.chosenPages(ctx, e) }
		l.lister.MayJoinPages = !in.OnlyTable() && !c.pairing.Uses("page")
		l.lister.PagesNeedPartners = in.Read.ResliceFile() != nil
		in.catalog.Pages = l.pagesAhead
	} else if !c.features {
		in.catalog.Reading = c.reading
	}
	return l
}

// reading returns the options for reading an image. They depend on the format of the output, which
// its name may choose.
func (c *conversion) reading(path string) raster.Options {
	out, _ := c.names.Name(filepath.Base(storage.Public(path)), 1, 1) // the lister reports an error
	return (&folder.Job{Recipe: c.recipe}).Reading(&folder.Entry{Out: out})
}

func (l *listPass) close() { l.outputs.Close() }

// jobError returns the job's error, or nil, for a listing whose selector.each has returned err.
func (l *listPass) jobError(err error) error {
	switch {
	case isA[*listing.Clash](err):
		return &OptionError{Err: err}
	case err == nil && l.lister.Listed() == 0:
		return cmp.Or(l.polygons.outside, l.errNoImages())
	}
	return err
}

// keepNames reserves the outputs of earlier attempts for their images.
func (l *listPass) keepNames() {
	for r := range l.earlier.All {
		l.lister.Keep(r.Source(), r.Out)
	}
}

// claim shows the lister a whole list before its first image gets an output.
func (l *listPass) claim(all []listing.Found) {
	for _, p := range all {
		l.lister.Claim(p.Path, p.Name)
		l.folders.add(p.Path)
		sourceOf(l.Store, p.Path).claim(l, p.Path)
	}
}

// visitWithPrefetch calls found for each image, and describes the next ones meanwhile.
func (l *listPass) visitWithPrefetch(ctx context.Context, all []listing.Found, found listing.Find) error {
	return l.catalog.Prefetch(ctx, func(found listing.Find) error { return visitAll(all, found) }, found)
}

// visitAll calls found for each image, and empties its place in the list.
func visitAll(all []listing.Found, found listing.Find) error {
	for i, p := range all {
		all[i] = listing.Found{}
		if err := found(p.Path, p.Name); err != nil {
			return err
		}
	}
	return nil
}

// finished returns the record of an earlier attempt if an image need not be computed again, and otherwise nil. lacks
// reports whether the job needs more than a record has.
func (l *listPass) finished(ctx context.Context, e *folder.Entry, lacks func(*folder.Record) bool) *folder.Record {
	if r := l.earlier.Of(e); r.Counts(ctx, e, l.outputs) && !lacks(r) && l.isCurrent(ctx, e, r) {
		return r
	}
	return nil
}

// isCurrent reports whether this version of the program would give the same result for an image
// that an earlier attempt has finished.
func (l *listPass) isCurrent(ctx context.Context, e *folder.Entry, r *folder.Record) bool {
	if r.State == folder.Failed {
		return true
	}
	if r.Chain != "" && r.Chain != folder.ChainSum(l.recipe.Ops) {
		return false
	}
	format, _ := raster.FormatFor(l.recipe.Format, r.Out) // the name is valid, since the file was written
	corrections, inspected := r.Revisions.Corrections(), false
	if r.Build != folder.Build() {
		more, err := folder.Corrections(ctx, l.recipe, e) // an unreadable image keeps its result
		corrections, inspected = append(corrections, more...), err == nil
	}
	read := r.Format
	if read == "" {
		read = e.Format(ctx, l.Read)
	}
	changed := recipe.RevisionsOf(read, l.Read, l.chain, format).With(corrections).Changed(r.Revisions)
	if !l.Read.Salvage && slices.ContainsFunc(r.Notices, raster.TellsOfLostPixels) {
		changed = append(changed, "damaged files")
	}
	if r.Build != folder.Build() && cmp.Or(r.Defaults, folder.OfConvert) != folder.OfConvert {
		if in, err := folder.Header(ctx, l.recipe, e); err == nil && migrations.Differs(r.Defaults, l.recipe, format, in) {
			changed = append(changed, migrations.Lost)
		}
	}
	if len(changed) > 0 {
		l.outdated++
		l.changed = slices.Compact(slices.Sorted(slices.Values(append(l.changed, changed...))))
	} else if inspected {
		l.confirm(e)
	}
	return len(changed) == 0
}

// outputsError returns the job's error if the outputs or their records could not be read.
func (l *listPass) outputsError() error {
	if err := cmp.Or(l.outputs.Err(), l.earlier.Err()); err != nil {
		return &sink.Error{Name: l.Output, Err: err}
	}
	return nil
}

// chosenPages implements listing.Lister.Pages.
func (l *listPass) chosenPages(ctx context.Context, e *folder.Entry) ([]int, error) {
	if l.Read.ChoosesTimes() {
		return e.ChosenPages(ctx, l.pageReading(e))
	}
	count, err := l.pages(ctx, e)
	if errors.As(err, new(*folder.StoreError)) {
		return nil, err
	} else if err != nil || count < 1 {
		return nil, nil
	}
	first, last, err := l.Read.PagesOf(count)
	if err != nil {
		return nil, err
	}
	return listing.PageRange(first, last)
}

// pages returns how many pages of an image the job converts, if it converts more than one.
func (l *listPass) pages(ctx context.Context, e *folder.Entry) (int, error) {
	switch {
	case e.PageCount > 0:
		return e.PageCount, nil
	case l.Read.Geometry != nil:
		return 1, nil
	}
	return e.Pages(ctx, l.pageReading(e))
}

// pageReading returns the options by which pages are counted.
func (l *listPass) pageReading(e *folder.Entry) raster.Options {
	read := l.Read
	read.Policy.JoinsChannels = !l.ChannelPages
	if e.With != nil {
		read.With, read.OpenPartner = e.With.Options(), e.With.From(e.Store, nil)
	}
	return read
}

// pagesAhead returns the number of pages of a remote image, or 0 after an error. It does not read
// an object whose pages an earlier attempt has counted.
func (l *listPass) pagesAhead(ctx context.Context, e *folder.Entry) int {
	if l.Read.ChoosesTimes() || l.lister.PagesNeedPartners { // their number in the file is not enough
		return 0
	}
	for _, page := range []int{0, max(1, l.Read.Page)} {
		if r := l.earlier.OfSource(folder.Source{In: e.In, Page: page}); r != nil && r.Tag != "" && r.Tag == e.Tag && r.Build == folder.Build() {
			return r.PageCount
		}
	}
	pages, err := l.pages(ctx, e)
	if err != nil {
		return 0 // a second call reports it
	}
	return pages
}

// failureReason returns why an image fails in this process, without the name of its input.
func failureReason(err error) notice.Text {
	if in, ok := errors.AsType[*raster.InputError](err); ok {
		err = &raster.InputError{Err: in.Err}
	} else if kept, ok := errors.AsType[*storage.KeptError](err); ok {
		err = fmt.Errorf("its output %w", kept)
	}
	return notice.TextOf(err)
}
