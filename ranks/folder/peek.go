package folder

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"sync"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/head"
)

// peek reports whether an image that only the Dispatcher can open is large. It reads only the header, so
// that the file does not cross the network twice. After false, the thread copies the file, and then also
// finds its errors.
func (th *thread) peek(ctx context.Context, w *work) bool {
	// Do not peek at an image that one thread will compute anyway, or whose file is so small that
	// the image is unlikely to be large.
	j := th.job
	if j.Features || (j.callsWhole() && w.Size < j.ImageMemory) || w.Size < max(minPeek, min(j.Split/16, j.ImageMemory)) {
		return false
	}
	open := func() *pagedFile {
		info := storage.Info{Name: w.In, Size: w.Size, ModTime: w.ModTime}
		paged := &pagedFile{Object: w.head.OpenKnown(info), left: w.Size / 2}
		w.file = storage.File{Context: w.ctx, Object: paged}
		return paged
	}
	open()
	if th.looksLarge(w) {
		if paged := open(); th.inspect(ctx, w) == nil && w.large != nil && paged.Close() == nil {
			return true
		}
	}
	w.close()
	w.large, w.file.Context = nil, w.ctx
	return false
}

// minPeek is the size below which copying a file costs less than asking for parts of it.
const minPeek = 1 << 20

// looksLarge checks only the number of pixels, which takes fewer requests than inspect.
func (th *thread) looksLarge(w *work) bool { return peekPixels(w.file, th.reading(w)) > th.job.Split }

// HasOneRank reports whether a local header shows at little cost that ranks gain nothing by sharing an image.
func (j *Job) HasOneRank(ctx context.Context, e *Entry) bool {
	o := j.Reading(e)
	isPlain := o.Reader == nil && len(e.With) == 0 && e.Links == nil && !storage.IsAddress(e.In) && !raster.ByExtension(e.In).Scan
	if !isPlain || j.Encoder != 0 || j.Memory > 0 {
		return false
	}
	f, err := e.Open(ctx)
	if err != nil {
		return true // it fails
	}
	defer f.Close()
	pixels := peekPixels(f, o)
	return pixels > 0 && pixels <= j.Split
}

// peekPixels returns the pixels of all planes, or 0 if the header alone does not tell.
func peekPixels(f storage.File, o raster.Options) int64 {
	if o.Scale != nil && o.Scale.Auto {
		return 0 // measuring reads all of the file
	}
	if raster.Named(raster.FormatIn(f, o)).Reads.NeedsProgram() {
		return 0 // that program reads all of the file
	}
	r, err := raster.Open(f, "", o)
	if err != nil {
		return 0
	}
	defer r.Close()
	in := r.Info()
	pixels := int64(in.Width) * int64(in.Height)
	for plane := 1; in.Stack != nil && plane < in.Stack.Count; plane++ {
		form := &in.Stack.Forms[in.Stack.FormOf(plane)].Info
		pixels += int64(form.Width) * int64(form.Height)
	}
	return pixels * int64(max(1, in.Projected))
}

// pageBytes is the unit in which a peeked file is read.
const pageBytes = 8 << 10

// pagedFile is a file of the Dispatcher, which a thread reads page by page.
type pagedFile struct {
	*head.Object

	mu   sync.Mutex
	left int64 // bytes that may still be asked for
	at   int64 // of page
	page []byte
	err  error
}

var errPeek = errors.New("the file cannot be read in parts")

func (d *pagedFile) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (n int, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, b := range bufs {
		for len(b) > 0 {
			if at < 0 || at >= d.Info.Size {
				return n, io.EOF
			}
			if d.err == nil {
				d.err = d.loadPage(ctx, at-at%pageBytes)
			}
			if d.err != nil {
				return n, d.err
			}
			k := copy(b, d.page[at-d.at:])
			b, at, n = b[k:], at+int64(k), n+k
		}
	}
	return n, nil
}

func (d *pagedFile) loadPage(ctx context.Context, at int64) error {
	if d.page != nil && d.at == at {
		return nil
	}
	d.left -= pageBytes
	if d.left < 0 {
		return errPeek
	}
	d.at, d.page = at, make([]byte, min(pageBytes, d.Info.Size-at))
	if _, err := d.Object.ReadAt(ctx, at, d.page); err != nil {
		return errPeek
	}
	return nil
}

// Close returns the error of any read, which a decoder may have taken for damage.
func (d *pagedFile) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	err := d.err
	d.err = cmp.Or(err, fs.ErrClosed)
	return err
}
