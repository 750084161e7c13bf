package server

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"

	"halorun/cmd/internal/server/store"
	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/raster/formats"
)

// produce makes the result of an image and describes it. The error is a problem if the image has
// failed for good. need is the size of the result as far as earlier tries have shown it.
func (s *Server) produce(ctx context.Context, j *store.Job, image int, need *int64) (end store.End, err error) {
	var o order
	if err := json.Unmarshal(j.Order, &o); err != nil {
		return end, err
	}
	if o.Read.Reader != nil { // a stored order may have been edited
		return end, problemf(http.StatusBadRequest, "a reader runs code, which is not allowed in a request; use 'halorun convert' on the command line")
	}
	in := j.Images[image]
	name := s.Store.NewResult(j.ID, image)
	output := s.Store.Result(name)
	if err := os.Remove(output); err != nil && !errors.Is(err, os.ErrNotExist) { // of an earlier try
		return end, err
	}
	input := s.Store.Input(j.ID, image)
	o.takeFormerDefaults(ctx, input)
	e, err := o.inspectAll(ctx, input, in.Name, in.Sum)
	if errors.Is(err, os.ErrNotExist) { // trying again would not help
		err = problemf(http.StatusGone, "%s: the server has lost the image; send it again", in.Name)
	}
	if err != nil {
		return end, err
	}
	made, remarks := s.made(j.Client, e)
	if made == "" || os.Link(made, output) != nil {
		p := o.image(e)
		p.Client, p.Job, p.Number, p.Name, p.Input, p.Output = j.Client, j.ID, image, in.Name, input, output
		notices, err := s.computeResult(ctx, j, p, e, need)
		if err != nil {
			_ = os.Remove(output)
			return end, err
		}
		remarks = e.remarks(notices)
	}
	st, err := os.Stat(output)
	if err != nil {
		return end, err
	}
	return store.End{Result: name, Bytes: st.Size(), ETag: e.etag, Axes: formats.ArrayAxes(e.image.Output), Remarks: remarks}, nil
}

// computeResult computes an image of a job without taking the space of Limits.Free. need is the size of
// the result as far as earlier tries have shown it, so that the next try waits until it can succeed.
func (s *Server) computeResult(ctx context.Context, j *store.Job, p Image, e estimate, need *int64) (notices notice.List, err error) {
	release, err := s.promiseStored(ctx, j, p.Number, e.least) // so that no rank works in vain
	if err != nil {
		return nil, err
	}
	release()
	freed := occupied(p.Input) // the result replaces the input
	if release, err = s.promiseDisk(ctx, j, p.Number, max(*need, e.least, 1)-freed); err != nil {
		return nil, err
	}
	defer release()
	spare := s.spare()
	ctx, stop := s.watchDisk(ctx, e, min(0, spare)-freed)
	defer stop()
	notices, err = s.compute(ctx, p)
	files.Refresh(p.Output) // a rank on another host may have written it
	if size := occupied(p.Output); err == nil && size > freed {
		*need, err = size, s.checkSpace(-freed)
	} else if isDiskFull(err) {
		*need = min(e.samples, max(0, spare)+freed+1)
	}
	return notices, err
}

// compute has ranks compute an image. The error is a problem if the image is to blame.
func (s *Server) compute(ctx context.Context, p Image) (notices notice.List, err error) {
	p.Time = s.Limits.timeFor(p.pages)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(s.ctx, func() { cancel(context.Cause(s.ctx)) })()
	end := s.volume.begin(p.pixels)
	notices, err = s.do(ctx, p)
	end(err)
	if errors.As(err, new(*problem)) {
		return nil, err
	}
	if err != nil && isDiskFull(context.Cause(ctx)) {
		return nil, ErrDiskFull
	}
	if err != nil && ctx.Err() != nil {
		return nil, ErrLater
	}
	return notices, err
}

// do is Ranks.Do without paths in its texts. The error is a problem if the image is to blame.
func (s *Server) do(ctx context.Context, p Image) (notices notice.List, err error) {
	notices, err = s.Ranks.Do(ctx, p)
	if wrong, ok := errors.AsType[*ImageError](err); ok {
		return nil, problemf(http.StatusUnprocessableEntity, "%s: %s", wrong.Name, forClient(p.withoutPaths(wrong.Reason)))
	}
	for i := range notices {
		notices[i].Fact = p.withoutPaths(notices[i].Fact)
	}
	return notices, err
}

// passes reports whether an error is temporary, so that the image is tried again without a limit.
func passes(err error) bool { return errors.Is(err, ErrLater) || isDiskFull(err) }

func isDiskFull(err error) bool {
	return errors.Is(err, ErrDiskFull) || files.IsFull(err)
}
