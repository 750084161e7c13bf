package job

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/job/listing"
	"halorun/ranks/find"
	"halorun/ranks/find/index"
	"halorun/ranks/folder"
)

// indexUpdate decides what a new index takes over from the old one.
//
// To describe an image is to compute its features. The model, which messages call the vocabulary,
// is learned from the features of a sample of the images. An update keeps the old model, unless the
// sample was mostly blank or has become too small for the index.
type indexUpdate struct {
	*conversion
	content  *index.Content // of the new index
	stamp    func(*folder.Record) index.Stamp
	catalog  *listing.Catalog
	read     raster.Options // as the user gave them
	fromList bool           // INPUT is a list
	output   string         // OUTPUT
	log      *slog.Logger

	ctx               context.Context // of the job
	old               *index.Index
	numbers           map[string]int  // of the old images, by path
	outcomes          []updateOutcome // by number
	unreadableFolders map[string]bool // folders that cannot be read
	relearn           bool            // all images are described, so that the model can be learned again
}

// updateOutcome is what becomes of an image of the old index.
type updateOutcome byte

const (
	dropped updateOutcome = iota
	unchanged
	described
	unavailable // it exists, but cannot be read at present
)

// maxGrowth is the factor by which an index may outgrow a small sample.
const maxGrowth = 3

// outgrows reports whether so many images need a new model.
func (u *indexUpdate) outgrows(images int) bool {
	return u.old.Learned < find.SampleSize && images > maxGrowth*u.old.Learned
}

// adoptSamples makes ranks read new images as the old ones were read. It refuses other options.
func (u *indexUpdate) adoptSamples() error {
	old, given := sampleSettings(u.old.Samples), sampleSettings(u.content.Samples)
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if given[name] == old[name] {
			continue
		}
		made := notice.Textf("without option %s", name)
		if old[name] != "" {
			made = notice.Textf("with option %s=%s", name, old[name])
		}
		return optionErrorf("", "%s was made %s; omit option %s, or replace the index by omitting option update", u.output, made, name)
	}
	u.content.Samples, u.recipe.Read = u.old.Samples, u.old.Samples.Fill(u.recipe.Read)
	return nil
}

// match relates the old images to those that were found. It refuses an index of other images, all of
// which would be dropped.
func (u *indexUpdate) match(ctx context.Context, all []listing.Found) error {
	was, is := u.old.Folder, u.content.Folder
	same := anywhere.SameFolder(was, is)
	if same || is != "" && u.hasMoved(was) {
		u.old.Folder = is
	}
	u.numbers, u.outcomes = make(map[string]int, u.old.Len()), make([]updateOutcome, u.old.Len())
	inside := true
	for n := range u.old.Len() {
		path := u.old.Path(n)
		u.numbers[path], inside = n, inside && storage.IsBelow(path, is)
	}
	// The folder may have been renamed, or lie within INPUT. A list may name any part of it.
	related := inside || u.fromList
	if !same && !(related && slices.ContainsFunc(all, func(p listing.Found) bool {
		e, err := u.catalog.Entry(ctx, p.Path)
		return err == nil && u.current(ctx, &e) != nil
	})) {
		return optionErrorf("", "%s is an index of %s, not of %s; name that folder, or replace the index by omitting option update", u.output, cmp.Or(was, "several places"), cmp.Or(is, "several places"))
	}
	u.relearn = u.old.LearnedFromBlanks() || u.outgrows(len(all)-u.old.Skipped) // bad files usually stay bad
	return nil
}

// hasMoved reports whether the folder of the old index may now have another name.
func (u *indexUpdate) hasMoved(folder string) bool {
	return folder != "" && u.catalog.Store.LacksFolder(u.ctx, folder)
}

// current returns a record without an output if the old index has the image as it is now. Otherwise
// it returns nil.
func (u *indexUpdate) current(ctx context.Context, e *folder.Entry) *folder.Record {
	n, known := u.numbers[e.In]
	if !known || u.relearn {
		return nil
	}
	r := &folder.Record{In: e.In, Size: e.Size, ModTime: e.ModTime, Tag: e.Tag, State: folder.Done}
	if e.Tag == "" {
		f, err := e.Open(ctx)
		if err != nil {
			return nil
		}
		defer f.Close()
		corrections, _ := folder.Corrections(ctx, u.recipe, e) // an unreadable image has none
		r.Revisions = recipe.RevisionsOf(raster.FormatIn(f, u.read), u.read, u.chain, u.recipe.Format).With(corrections)
		if r.Sample, err = e.Sample(f); err != nil {
			return nil
		}
	}
	if stamp, err := u.old.Stamp(n); err != nil || stamp != u.stamp(r) {
		return nil
	}
	return r
}

// note takes the record of an image that has ended, or of a folder that cannot be read.
func (u *indexUpdate) note(r *folder.Record) {
	n, known := u.numbers[r.In]
	switch failed := r.State == folder.Failed; {
	case failed && r.Out == "":
		if path, err := storage.Abs(r.In); err == nil {
			u.unreadableFolders[path] = true
		}
	case !known:
	case failed:
		if r.Kind != folder.BadData && !u.catalog.Store.IsMissing(u.ctx, r.In) {
			u.outcomes[n] = unavailable
		}
	case r.Out == "":
		u.outcomes[n] = unchanged
	default:
		u.outcomes[n] = described
	}
}

// inUnreadableFolder reports whether path lies in a folder that cannot be read.
func (u *indexUpdate) inUnreadableFolder(path string) bool {
	for path != "" && !u.unreadableFolders[path] {
		path = storage.Above(path)
	}
	return u.unreadableFolders[path]
}

// merge adds the old images that stay to the content, and chooses the model. It returns the changes
// in words.
func (u *indexUpdate) merge() string {
	c := u.content
	fresh, counts := len(c.Images), make(map[updateOutcome]int)
	for n, outcome := range u.outcomes {
		if outcome == dropped && u.inUnreadableFolder(u.old.Path(n)) {
			outcome = unavailable
		}
		if outcome == unchanged || outcome == unavailable {
			c.Images = append(c.Images, index.Image{Path: u.old.Path(n), N: n})
		}
		counts[outcome]++
	}
	if fresh == len(c.Images) && u.outgrows(fresh) {
		u.log.Info(fmt.Sprintf("learning the vocabulary again: the index has grown from %d to %d images", u.old.Learned, fresh))
	} else if fresh == len(c.Images) && u.old.LearnedFromBlanks() {
		u.log.Info("learning the vocabulary again: most images of the old index were blank")
	} else {
		c.Old = u.old
	}
	text := fmt.Sprintf("%d new, %d read again, %d dropped", fresh-counts[described], counts[described], counts[dropped])
	if n := counts[unavailable]; n > 0 {
		c.Skipped = max(0, c.Skipped-n)
		text += fmt.Sprintf(", %d unreadable but kept", n)
	}
	return text
}
