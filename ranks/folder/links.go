package folder

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"

	"halorun/ranks/links"
	"halorun/ranks/raster"
	"halorun/ranks/storage"
	"halorun/ranks/storage/local"
)

// follows reports whether the name of one of many pictures allows references to other files: it is that of a
// Zarr folder, or has the extension of its format. So a VRT that is named x.tif leads nowhere.
func follows(ctx context.Context, path string) bool {
	format := raster.ByExtension(path)
	if local.ZarrRoot(path) != "" {
		format = raster.Named("ome-zarr")
	}
	if !format.Links() {
		return false
	}
	f, err := local.OpenInput(ctx, path)
	if err != nil {
		return false
	}
	defer f.Close()
	in := raster.Named(raster.FormatIn(f, raster.Options{}))
	return in.Name == format.Name || !in.Links()
}

// Open opens a picture as a job on many pictures does.
func Open(ctx context.Context, path string) (storage.File, error) {
	if follows(ctx, path) {
		return local.OpenInput(ctx, path)
	}
	return local.Open(ctx, path)
}

// NewLinkedEntry is NewEntry for a picture that may have many files. If it is the only INPUT, its name does
// not matter. A *raster.InputError says why the files cannot be listed.
func NewLinkedEntry(ctx context.Context, path string, only bool) (Entry, error) {
	e, err := NewEntry(path)
	if err != nil || !only && !follows(ctx, path) {
		return e, err
	}
	root := local.Root(path)
	if e.Links, err = links.Survey(ctx, local.Store{}, root); err != nil {
		return e, &raster.InputError{Err: err}
	}
	switch {
	case e.Links != nil:
		e.Size, e.ModTime = e.Links.Bytes, e.Links.ModTime
	case local.ZarrRoot(path) != "":
		return e, &raster.InputError{Err: errors.New("the folder has the files of a Zarr, but they describe no picture")}
	}
	return e, nil
}

// Open opens the picture's file, or its root file, on this host.
func (e *Entry) Open(ctx context.Context) (storage.File, error) {
	if e.Links != nil {
		return e.Links.Open(ctx, local.Store{})
	}
	return local.Open(ctx, e.In)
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
	return slices.Concat(sample, []byte(e.Links.Sum))
}

// linksRoom is a lane's memory for the small files of a picture that the Dispatcher sends.
const linksRoom = 4 << 20

// openLinked opens a picture of many files. The Dispatcher sends those that this host lacks while they are read.
func (l *lane) openLinked(w *work) (err error) {
	if w.Links.IsHere(w.ctx, local.Store{}) {
		w.file, err = w.Entry.Open(w.ctx)
	} else {
		w.file, err = w.Links.Fetch(w.ctx, local.Store{}, links.Head{Room: linksRoom, Fail: w.cancel, Ask: func(ctx context.Context, question []byte) ([]byte, error) {
			answer := new(bytes.Buffer)
			err := l.askFile(ctx, &report{Kind: askLinks, N: w.N, Question: question}, answer)
			return answer.Bytes(), err
		}})
	}
	if err != nil {
		return &raster.InputError{Name: w.In, Err: err}
	}
	return nil
}

// checkLinks returns an error if the files of a computed picture have changed since they were listed.
func (l *lane) checkLinks(ctx context.Context, w *work) error {
	if !w.checksLinks() {
		return nil
	}
	return l.askFile(ctx, &report{Kind: askLinks, N: w.N}, io.Discard)
}

// checksLinks reports whether all files are listed again before the commit. For each page that would take
// too long; a stack is checked at its end.
func (e *Entry) checksLinks() bool { return e.Links != nil && e.Page <= 1 }

// sendLinks answers askLinks, only for a picture that the member has. Without a question it checks the files.
func (s *service) sendLinks(r *report) {
	s.mu.Lock()
	t := s.has[r.N]
	s.mu.Unlock()
	var a announcement
	switch {
	case t == nil || t.Links == nil:
		a = announcement{Error: "the picture is not assigned to this rank", Kind: IOError}
	case len(r.Question) == 0:
		if err := t.Links.Check(s.ctx, local.Store{}); err != nil {
			a = announcement{Error: err.Error(), Kind: IOError}
		}
	default:
		b := slices.Concat(t.Links.Answer(s.ctx, local.Store{}, r.Question)...)
		if a.Size = int64(len(b)); sendFile(s.ctx, s.link, r.Lane, bytes.NewReader(b), a.Size) != nil {
			return // run learns why the link has ended
		}
	}
	s.post(order{Kind: orderAnswer, Lane: r.Lane, File: a})
}
