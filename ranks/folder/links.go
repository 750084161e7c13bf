package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
)

// follows reports whether the name of one of many pictures allows references to other files: it is that of a
// Zarr folder, or has the extension of its format. So a VRT that is named x.tif leads nowhere.
func follows(ctx context.Context, s anywhere.Store, path, root string) bool {
	format := raster.ByExtension(path)
	if isZarr(path, root) {
		format = raster.Named("ome-zarr")
	}
	if !format.MayLink() {
		return false
	}
	f, err := storage.Open(ctx, s, root)
	if err != nil {
		return originOf(s, root).unopened(err) != nil // the survey reports the error
	}
	defer f.Close()
	f.Object = storage.Linked(f.Object, s, root)
	in := raster.Named(raster.FormatIn(f, raster.Options{}))
	return in.Name == format.Name || !in.Links()
}

// isZarr reports whether the root file of a picture lies within the picture.
func isZarr(path, root string) bool { return strings.HasPrefix(root, strings.TrimRight(path, "/")+"/") }

// Open opens a picture as a job on many pictures does.
func Open(ctx context.Context, s anywhere.Store, path string) (storage.File, error) {
	root, err := s.Root(ctx, path, raster.ShapeOf)
	if err != nil {
		return storage.File{}, err
	}
	if follows(ctx, s, path, root) {
		return s.OpenInput(ctx, path, raster.ShapeOf)
	}
	return storage.Open(ctx, s, path)
}

// mayJoin reports whether the name of a picture is that of an OME-TIFF, and its output may need further files.
func (c *Catalog) mayJoin(path string) bool {
	_, ext := raster.SplitName(path, true)
	if c.Reading == nil || !raster.Named("ome-tiff").Fits(strings.TrimPrefix(ext, ".")) {
		return false
	}
	o := c.Reading(path)
	return o.Planes != "" || o.HasViews() || o.Policy.LeastBands > 0
}

// joins returns Entry.Joins.
func (c *Catalog) joins(ctx context.Context, e *Entry) bool {
	if !c.mayJoin(e.In) {
		return false
	}
	f, err := e.Open(ctx)
	if err != nil {
		return false // a lane reports it
	}
	defer f.Close()
	f.Object = storage.Linked(f.Object, e.Store, e.In)
	return raster.JoinsFiles(f, c.Reading(e.In))
}

// members returns the paths of all files that the picture Joins.
func (e *Entry) members() map[file]string {
	if !e.Joins {
		return nil
	}
	return e.files()
}

// survey completes the entry of a picture that has many files. A *raster.InputError says why the files cannot be
// listed.
func (c *Catalog) survey(ctx context.Context, e *Entry) (err error) {
	root := e.In
	if e.Tag == "" { // otherwise it is an object, and so not a Zarr
		if root, err = e.Store.Root(ctx, e.In, raster.ShapeOf); err != nil {
			return &raster.InputError{Err: err}
		}
	}
	e.Joins = c.joins(ctx, e)
	behind, err := c.Reader.Behind(ctx, e.In)
	if err != nil {
		return &raster.InputError{Err: err}
	}
	if behind == nil && !e.Joins && !c.Only && !follows(ctx, e.Store, e.In, root) {
		return nil
	}
	if e.Links, err = links.Survey(ctx, e.Store, root, behind...); err != nil && (c.Reader == nil || behind != nil) {
		return &raster.InputError{Err: err}
	}
	switch {
	case err != nil: // Halorun cannot follow its references, and the reader names no file
		e.Links = nil
	case e.Links != nil:
		e.Size, e.ModTime, e.Tag = e.Links.Bytes, e.Links.ModTime, ""
	case isZarr(e.In, root):
		return &raster.InputError{Err: errors.New("the folder has the files of a Zarr, but they describe no image")}
	}
	return nil
}

// Open opens the picture's file, or its root file, on this host. An object that is pinned by its Tag costs no
// request until it is read.
func (e *Entry) Open(ctx context.Context) (storage.File, error) {
	switch {
	case e.Links != nil:
		return e.Links.Open(ctx, e.Store)
	case e.Tag != "":
		return storage.File{Context: ctx, Object: e.Store.Remote.OpenKnown(e.info())}, nil
	}
	return storage.Open(ctx, e.Store, e.In)
}

// Sample returns the checksum for Record.Sample of the open picture.
func (e *Entry) Sample(f storage.File) ([]byte, error) {
	sample, err := Sample(f)
	return e.withLinks(sample), err
}

// withLinks extends the sample of the root file to all files.
func (e *Entry) withLinks(sample []byte) []byte {
	if e.Links == nil {
		return sample
	}
	if e.Links.Partial { // the chunks may change unnoticed, so the picture must never count as unchanged
		return fmt.Append(slices.Clone(sample), e.Links.Sum, e.Links.Began)
	}
	return slices.Concat(sample, []byte(e.Links.Sum), e.Links.Inherited)
}

// linksRoom is a lane's memory for the small files of a picture that the Dispatcher sends.
const linksRoom = 4 << 20

// opened takes the result of opening a picture of many files.
func (w *work) opened(f storage.File, err error) error {
	w.file = f
	if err != nil {
		return w.inputError(err)
	}
	return nil
}

func (fromStore) checkLinks(ctx context.Context, _ *lane, w *work) error {
	if err := w.Links.Check(ctx, w.Store); err != nil {
		return &storeError{err, outageWeight(w.In, err, false)}
	}
	return nil
}

func (fromHead) checkLinks(ctx context.Context, l *lane, w *work) error {
	defer since(&l.meter.asking, time.Now())
	if err := send(ctx, l.link, &report{Kind: askCheck, Lane: l.number, N: w.N}); err != nil {
		return err
	}
	// A cancelled picture waits as well: the answer must not be taken for that to the next question.
	select {
	case reason := <-l.checked:
		if reason != "" {
			return &raster.InputError{Err: ioError{errors.New(reason)}}
		}
		return nil
	case <-l.quit:
		return context.Canceled
	}
}

// checksLinks reports whether all files are listed again before the commit. For each page that would take
// too long.
func (e *Entry) checksLinks() bool { return e.Links != nil && e.Page <= 1 }

// check answers askCheck.
func (s *service) check(r *report) {
	err := errUnassigned
	if t := s.ticket(r.N); t != nil {
		err = cmp.Or(t.Links.Check(s.ctx, t.Store), t.With.Check(s.ctx, t.Store))
	}
	o := order{Kind: orderAnswer, Lane: r.Lane}
	if err != nil {
		o.Reason = err.Error()
	}
	s.post(o)
}
