package folder

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/raster/codec"
	"halorun/internal/sleep"
	"halorun/internal/storage"
	"halorun/internal/storage/web"
	"halorun/internal/worker"
	"halorun/ranks/sink"
)

// transient lists the errors that may disappear on a retry.
var transient = []error{
	syscall.EIO, syscall.EAGAIN, syscall.EINTR, syscall.ETIMEDOUT, syscall.ESTALE, platform.ErrRemoteIO, syscall.ENOLINK, syscall.EBUSY,
	syscall.ENOBUFS, syscall.ENOMEM, syscall.EMFILE, syscall.ENFILE, syscall.ECONNRESET, syscall.ENETDOWN, syscall.ENETUNREACH, syscall.EHOSTDOWN,
	syscall.EHOSTUNREACH, errChanged, storage.ErrChanged,
}

// errChanged means that a file's bytes differ from what the Dispatcher had announced.
var errChanged = errors.New("file changed while it was read")

func isTransient(err error) bool {
	if errors.As(err, new(*StoreError)) {
		return false
	}
	return slices.ContainsFunc(transient, func(e error) bool { return errors.Is(err, e) })
}

// stopsAllOutputs reports whether an error in writing one output would also stop all others.
func stopsAllOutputs(err error) bool {
	return files.IsFull(err) || errors.Is(err, syscall.EROFS)
}

// hostFault returns an error if err says that this host can compute no image: the user's code cannot start, or
// the store cannot be reached. The launcher decides what follows.
func hostFault(err error) error {
	if start, ok := errors.AsType[*worker.StartError](err); ok {
		return start
	}
	if errors.Is(err, storage.ErrCutOff) {
		return err
	}
	return nil
}

// fatal returns the error that ends a member's work because of a hostFault or because no output can be written,
// or nil if err does not end it.
func (j *Job) fatal(err error) error {
	if fault := hostFault(err); fault != nil {
		return fault
	}
	var out *sink.Error
	if errors.As(err, &out) && stopsAllOutputs(err) && !j.Serves {
		return &sink.Error{Name: j.Output, Err: out.Err}
	}
	return nil
}

// Failure is the error of a job that stops at the first failed image.
type Failure struct{ Record }

func (e *Failure) Error() string { return e.Words().String() }

func (e *Failure) Words() notice.Text { return notice.Textf("%s: %s", e.In, e.Reason) }

// curable lists the errors without a kind that say nothing about the image's content.
var curable = []error{fs.ErrNotExist, fs.ErrPermission, codec.ErrMissing, codec.ErrVersion, storage.ErrUnseen, notice.IO}

// KindOf returns the Record.Kind for a kind of error.
func KindOf(k notice.Fault) string {
	return cmp.Or(map[notice.Fault]string{notice.IO: IOError, notice.UserCode: CodeFailed}[k], BadData)
}

// failed returns the record of a failed image.
func failed(e *Entry, err error) *Record {
	r := &Record{N: e.N, In: e.In, Page: e.Page, Polygon: e.Polygon, Out: e.Out, Size: e.Size, ModTime: e.ModTime, Tag: e.Tag, With: e.partnersSum(), State: Failed, Kind: KindOf(notice.BlameOf(err).Kind), Reason: reason(err).Without(e.In + ": ")}
	if pages, ok := errors.AsType[*raster.PagesError](err); ok {
		r.Paged, r.Reason = true, notice.Textf("%s; start a new job with option page=all", pages.Count())
	}
	if e.N == 1 && path.Ext(e.In) == "" && !storage.IsAddress(e.In) && errors.Is(err, fs.ErrNotExist) {
		r.Reason += "; if this is the title of a list's column, change it to path"
	}
	if errors.As(err, new(*sink.Error)) || isTransient(err) || slices.ContainsFunc(curable, func(e error) bool { return errors.Is(err, e) }) {
		r.Kind = IOError
	}
	if store, ok := errors.AsType[*StoreError](err); ok {
		r.Kind, r.Outage = IOError, store.weight
	} else if errors.As(err, new(*web.Error)) { // from the sources of an image, or the ranks of a large one
		r.Kind, r.Outage = IOError, OutageWeight(e.In, err, false)
	}
	if stopsAllOutputs(err) {
		r.Kind = DiskFull
	}
	if errors.Is(err, notice.NoMemory) {
		r.Kind = RankLost // it may succeed with more memory
	}
	if code, ok := errors.AsType[*worker.Error](err); ok {
		r.blameCode(code)
	}
	r.Reason = notice.Quote(pageOf(err)) + r.Reason.Without(pageOf(err))
	return r
}

// pageOf returns how the reason for an unreadable plane of a stack begins, or "".
func pageOf(err error) string {
	if in, ok := errors.AsType[*raster.InputError](err); ok && strings.HasPrefix(in.Name, "page ") {
		return in.Name + ": "
	}
	return ""
}

// reason returns the error on one line, without the image's name.
func reason(err error) notice.Text {
	text := notice.TextOf(err)
	if in, ok := errors.AsType[*raster.InputError](err); ok {
		text = (&raster.InputError{Err: in.Err}).Words()
	}
	return notice.Text(strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, strings.TrimSpace(string(text))))
}

// retryPauses are the pauses before each retry.
var retryPauses = [...]time.Duration{50 * time.Millisecond, 200 * time.Millisecond, 800 * time.Millisecond}

// retry calls do, and again after each transient error.
func retry(ctx context.Context, do func() error) error {
	for _, pause := range retryPauses {
		err := do()
		if err == nil || !isTransient(err) || ctx.Err() != nil {
			return err
		}
		if !sleep.For(ctx, pause) {
			return context.Cause(ctx)
		}
	}
	return do()
}

// inputError blames the entry's input for an error.
func (e *Entry) inputError(err error) error { return &raster.InputError{Name: e.In, Err: err} }
