package server

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"halorun/cmd/internal/server/store"
)

// postJob accepts the images in the request and uploads. It answers when they are on the disk.
func (s *Server) postJob(w http.ResponseWriter, r *http.Request) error {
	j := &store.Job{ID: newID(), Client: clientOf(r.Context()), Created: time.Now().UTC(), Key: r.Header.Get("Idempotency-Key")}
	if len(j.Key) > store.MaxName {
		return problemf(http.StatusBadRequest, "the Idempotency-Key is longer than %d bytes", store.MaxName)
	}
	if !utf8.ValidString(j.Key) { // the journal would change it, and not know it again
		j.Key = strconv.Quote(j.Key)
	}
	release, err := s.admitBody(r)
	if err != nil {
		return err
	}
	defer release()
	if err := s.keep(j, 1, expected(r)); err != nil {
		return err
	}
	inputs, accepted := 0, false
	defer func() {
		for i := range inputs {
			if !accepted || j.Images[i].State == store.Failed {
				_ = os.Remove(s.Store.Input(j.ID, i))
			}
		}
	}()
	v, images, err := s.receive(w, r, func(i int) string {
		inputs = i + 1
		return s.Store.Input(j.ID, i)
	})
	if err != nil {
		return err
	}
	for _, id := range v[uploadParam] {
		inputs = len(images) + 1
		one, err := s.takeUpload(r.Context(), id, s.Store.Input(j.ID, len(images)))
		if err != nil {
			return err
		}
		images = append(images, one)
	}
	delete(v, uploadParam)
	o, err := parseOrder(v, s.Limits)
	if err != nil {
		return err
	}
	if len(images) == 0 {
		return problemf(http.StatusBadRequest, "send at least one image, or the ID of an upload in parameter %s", uploadParam)
	}
	if err := s.fill(r.Context(), j, &o, images); err != nil {
		return err
	}
	err = s.Store.Accept(j)
	if errors.Is(err, store.ErrKey) {
		return s.repeated(w, j)
	}
	if err != nil {
		return err
	}
	accepted = true
	for _, p := range j.Images {
		if p.State == store.Failed {
			s.counts.failed.Add(1)
		}
	}
	s.feed(j)
	w.Header().Set("Location", s.BasePath+"/v1/jobs/"+j.ID)
	return writeJSON(w, http.StatusAccepted, s.describe(j))
}

// fill completes a job with its order and its images. An image that cannot be read has failed
// already, and does not stop the others.
func (s *Server) fill(ctx context.Context, j *store.Job, o *order, images []received) (err error) {
	var sums []byte
	total, deep := int64(0), false
	for i, in := range images {
		sums = fmt.Appendf(sums, "%x %q\n", in.sum, in.name)
		total += in.bytes
		p := store.Image{Name: in.name, Folder: in.folder, Bytes: in.bytes, Sum: in.sum, Upload: in.upload, State: store.Waiting}
		e, err := o.inspectAll(ctx, s.Store.Input(j.ID, i), in.name, in.sum)
		if err == nil && e.work > s.Limits.Work {
			err = tooMuchWork()
		}
		var wrong *problem
		switch {
		case errors.As(err, &wrong):
			p.State, p.End = store.Failed, &store.End{Time: j.Created, Error: wrong.Detail}
		case err != nil:
			return err
		default:
			deep = deep || e.image.Stack != nil || !e.image.Input.IsPlain()
		}
		j.Images = append(j.Images, p)
	}
	// deep says that some input is a stack or has other than plain samples. Without such an input,
	// the operations can be stored as users see them, with their defaults written out.
	if !deep {
		o.Ops = o.Shown() // the results stay the same
	}
	if j.Order, err = json.Marshal(o); err != nil {
		return err
	}
	if len(j.Order) > store.MaxOrder {
		return exceeded(http.StatusRequestEntityTooLarge, "parameters", 0, "the parameters are longer than %d bytes", store.MaxOrder)
	}
	digest := sha256.Sum256(append(slices.Clone(j.Order), sums...))
	j.Digest = hex.EncodeToString(digest[:])
	return s.keep(j, len(images), total)
}

// keep returns a problem unless the server may keep the images of a new job. A repeated request
// brings nothing new.
func (s *Server) keep(j *store.Job, images int, bytes int64) error {
	switch {
	case j.Key != "" && s.Store.WithKey(j.Client, j.Key) != nil:
		return nil
	case images > s.Limits.ClientImages:
		return exceeded(http.StatusRequestEntityTooLarge, "pictures", 0, "more than %d images", s.Limits.ClientImages)
	case bytes > s.Limits.ClientBytes:
		return exceeded(http.StatusRequestEntityTooLarge, "stored bytes", 0, "the request is larger than %d bytes, which is all that the server keeps for a client", s.Limits.ClientBytes)
	}
	return s.Limits.keep(s.Store, j.Client, images, bytes)
}

// repeated answers a request whose Idempotency-Key was used before.
func (s *Server) repeated(w http.ResponseWriter, j *store.Job) error {
	first := s.Store.WithKey(j.Client, j.Key)
	switch {
	case first == nil: // deleted in the meantime
		return ErrLater
	case first.Digest != j.Digest:
		return problemf(http.StatusUnprocessableEntity, "the Idempotency-Key was used for another request, job %s", first.ID)
	}
	w.Header().Set("Location", s.BasePath+"/v1/jobs/"+first.ID)
	return writeJSON(w, http.StatusAccepted, s.describe(first))
}
