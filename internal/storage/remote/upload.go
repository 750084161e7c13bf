package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/internal/storage"
)

// upload is the Target of a file in parts. Only the launcher has one.
//
// Writers either write bytes at offsets, which are cut into parts of one size (the grid), or put
// numbered parts and then choose those that make the object. In the first case, the embedded
// assembly joins the pieces of parts that no single writer could complete. It holds back the parts
// with the header until Commit, since the header may be written again.
type upload struct {
	*assembly
	name    string // of the draft
	service Service
	upload  Upload

	state     sync.RWMutex // writers' questions share it; Commit and Abort have it alone
	chosen    []storage.Part
	hasChosen bool
	ended     bool
	committed bool
}

func (s *Store) createUpload(ctx context.Context, name string, o storage.Options) (storage.Target, error) {
	service, err := s.service(ctx, name)
	if err != nil {
		return nil, err
	}
	grid, err := Grid(service.Limits(), o.Size, o.Most)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	d, ok := parseDraft(o.Resume)
	mediaType := cmp.Or(o.Type, mediaTypeOf(name))
	if o.Resume == "" {
		d = draft{kind: uploadDraft, name: name, grid: grid, size: o.Size}
		if adapter, ok := service.(Adapter); ok && o.Size == 0 { // otherwise all parts lie on the grid
			d.equal = s.traitsOf(name).lostUpload.Load() || !adapter.TakesUnequalParts(ctx, name)
		}
		if d.id, err = service.Begin(ctx, name, mediaType); err != nil {
			return nil, err
		}
	} else if !ok || d.kind != uploadDraft || d.name != name || d.size != o.Size || d.grid != grid {
		return nil, noDraft(name)
	}
	limits := service.Limits()
	limits.Equal = limits.Equal || d.equal
	u := &upload{
		assembly: s.newAssembly(context.WithoutCancel(ctx), d, limits),
		name:     d.String(), service: service, upload: Upload{name, d.id, mediaType, new(Tags)},
	}
	u.tell = func(_ context.Context, p storage.Part, tag string) error {
		u.upload.Tags.Add(p, tag)
		return nil
	}
	if o.Resume != "" {
		parts, err := u.listParts(ctx)
		if errors.Is(err, fs.ErrNotExist) {
			s.traitsOf(name).lostUpload.Store(true)
			return nil, noDraft(name)
		} else if err != nil {
			return nil, err
		}
		for _, p := range parts {
			u.end = max(u.end, u.start(p.Number)+p.Size)
		}
	}
	s.own(u)
	count(s, s.uploads, Upload{Name: name, ID: d.id}, 1)
	return u, nil
}

func (u *upload) Draft() string { return u.name }

// listParts asks the store, which also knows what lost ranks have sent.
func (u *upload) listParts(ctx context.Context) ([]storage.Part, error) {
	parts, err := u.service.Parts(ctx, u.upload)
	var whole []int
	for _, p := range parts {
		if p == u.part(p.Number, u.draft.size) {
			whole = append(whole, p.Number)
		}
	}
	u.learn(whole)
	return parts, err
}

func (u *upload) serve(ctx context.Context, q question) (a answer, err error) {
	u.state.RLock()
	defer u.state.RUnlock()
	if u.ended {
		return a, noDraft(u.name)
	}
	switch q.Verb {
	case askOpen:
		u.mu.Lock()
		defer u.mu.Unlock()
		return answer{Limits: u.limits, Stored: slices.Collect(maps.Keys(u.stored))}, nil
	case askPiece:
		u.hold(q.Held)
		return a, u.write(ctx, q.At, q.Bytes)
	case askReport:
		if err := u.fits(q.At, 0); err != nil {
			return a, err
		}
		u.learn(q.Stored)
		u.mu.Lock()
		defer u.mu.Unlock()
		u.end = max(u.end, q.At)
		return a, nil
	case askTag:
		return a, u.tell(ctx, q.Need.Part, q.Tag)
	case askReset:
		u.reset()
		return a, nil
	case askParts:
		a.Parts, err = u.listParts(ctx)
		return a, u.draft.lost(err)
	case askChoose:
		return a, u.choose(q.Parts)
	}
	return a, errGarbled
}

func (u *upload) choose(parts []storage.Part) error {
	for i, p := range parts {
		if err := u.checkPart(p); err != nil {
			return err
		}
		if i > 0 && (parts[i-1].Number >= p.Number || parts[i-1].Size < u.limits.Least) {
			return fmt.Errorf("%s: part %d of %d bytes cannot come before part %d", u.draft.name, parts[i-1].Number, parts[i-1].Size, p.Number)
		}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.chosen, u.hasChosen = slices.Clone(parts), true
	return nil
}

// Commit joins the chosen parts, or else all parts of the grid. It may be called again after an error.
func (u *upload) Commit(ctx context.Context, _ bool) (err error) {
	u.state.Lock()
	defer u.state.Unlock()
	switch {
	case ctx.Err() != nil || u.committed:
		return context.Cause(ctx)
	case u.ended:
		return noDraft(u.name)
	}
	parts := u.chosen
	if !u.hasChosen {
		if parts, err = u.sendRest(ctx); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(parts, func(p storage.Part) bool { return p.Size > 0 }) {
		err = u.draft.lost(u.service.Complete(ctx, u.upload, parts))
	} else if _, err = u.store.put(ctx, whole{name: u.draft.name, mediaType: u.upload.MediaType}, Condition{}); err == nil {
		_ = u.service.Abort(ctx, u.upload) // the object is there, and the upload is empty
	}
	if u.committed = err == nil; u.committed {
		u.release()
	}
	return err
}

// sendRest sends the held parts and the last one, and returns all parts of the object.
func (u *upload) sendRest(ctx context.Context) (all []storage.Part, err error) {
	if err := u.sending.wait(ctx); err != nil {
		return nil, err
	}
	var here, unknown []storage.Part
	size := cmp.Or(u.draft.size, u.end)
	for number := 1; u.start(number) < size; number++ {
		part := u.part(number, size)
		if p := u.open[number]; p != nil && p.have.Prefix() >= part.Size {
			here = append(here, part)
		} else if !u.stored[number] {
			unknown = append(unknown, part)
		}
		all = append(all, part)
	}
	if err := u.findAll(ctx, unknown); err != nil {
		return nil, err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(partsAtOnce)
	for _, part := range here {
		content := u.open[part.Number].content(0, part.Size)
		group.Go(func() error { return u.putPart(ctx, part, content) })
	}
	return all, group.Wait()
}

// findAll returns an error unless the store has all the given parts, which no writer has reported.
func (u *upload) findAll(ctx context.Context, parts []storage.Part) error {
	if len(parts) == 0 {
		return nil
	}
	listed, err := u.service.Parts(ctx, u.upload)
	if err != nil {
		return u.draft.lost(err)
	}
	has := make(map[storage.Part]bool)
	for _, p := range listed {
		has[p] = true
	}
	for _, part := range parts {
		if has[part] {
			continue
		}
		hole := u.start(part.Number)
		if p := u.open[part.Number]; p != nil {
			hole += p.have.Prefix()
		}
		return fmt.Errorf("%s: byte %d is missing: %w", u.draft.name, hole, storage.ErrPartsLost)
	}
	return nil
}

func (u *upload) Abort(ctx context.Context) {
	u.sending.fail(noDraft(u.name)) // frees the questions that wait for a slot
	u.state.Lock()
	defer u.state.Unlock()
	if u.ended {
		return
	}
	u.release()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTime)
	defer cancel()
	_ = u.store.abortUpload(ctx, u.service, u.upload)
}

// abortUpload first waits for parts that may be on their way. One that arrives later would stay in the store.
func (s *Store) abortUpload(ctx context.Context, service Service, u Upload) error {
	s.mu.Lock()
	recent := time.Since(s.granted) < time.Minute
	s.granted = time.Time{} // one wait serves all uploads of a job
	s.mu.Unlock()
	if recent {
		time.Sleep(s.Grace / 2) // no event says when the store has taken the last bytes of a rank that has ended
	}
	return service.Abort(ctx, u)
}

func (u *upload) release() {
	u.ended = true
	u.close()
	u.store.disown(u)
	count(u.store, u.store.uploads, Upload{Name: u.upload.Name, ID: u.upload.ID}, -1)
}
