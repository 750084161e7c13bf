package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/klauspost/compress/s2"

	"halorun/internal/storage"
)

// Answer answers a question of a rank. Several goroutines may call it.
func (s *Store) Answer(ctx context.Context, message []byte) []byte {
	questions, _ := decode(message) // the rank notices that answers are missing
	var answers []*answer
	for _, q := range questions {
		for _, name := range append([]string{q.Need.Name}, q.Others[:min(len(q.Others), mostJoined)]...) {
			q.Need.Name = name
			var a answer
			err := s.permit(q)
			if err == nil {
				a, err = s.serve(ctx, q)
			}
			if err != nil {
				a = answer{Error: failureOf(err)}
			}
			answers = append(answers, &a)
		}
	}
	b, _ := json.Marshal(answers) // never fails
	// Of each further Grant, compression leaves little more than the signature.
	//lint:ignore SA1019 S2 is fast enough, and needs no further library
	return s2.Encode(nil, b)
}

// AllowWrites lets ranks write and remove an object, and those below it as a folder. Create allows its own draft.
func (s *Store) AllowWrites(name string) { count(s, s.allowed, strings.TrimSuffix(name, "/"), 1) }

// count adds by to the number of drafts or callers that have given ranks the right key. The right
// ends when that number is 0.
func count[K comparable](s *Store, rights map[K]int, key K, by int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	rights[key] += by
	if rights[key] <= 0 {
		delete(rights, key)
	}
}

// permit returns an error if a rank asks to change what is not the job's.
//
// A rank may read anything, send parts and probes to the job's uploads, and write or remove the
// names in s.allowed and those below them.
func (s *Store) permit(q question) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if q.Need.Probe && (q.Verb == askSign || q.Verb == askProbe) {
		for u := range s.uploads {
			if u.Name == q.Need.Name {
				return nil
			}
		}
	}
	names := q.Names
	if n := q.Need; q.Verb == askSign && n.Upload != "" {
		if s.uploads[Upload{Name: n.Name, ID: n.Upload}] == 0 {
			return fmt.Errorf("%s: the upload is not one of this job: %w", n.Name, fs.ErrPermission)
		}
		s.granted = time.Now()
	} else if n.Write && q.Verb != askExplain && (q.Verb != askAdapt || n.Upload == "") {
		names = append(names, n.Name)
	}
	for _, name := range names {
		for above := name; s.allowed[above] == 0; {
			slash := strings.LastIndexByte(above, '/')
			if slash < 0 {
				return fmt.Errorf("%s is not an output of this job: %w", name, fs.ErrPermission)
			}
			above = above[:slash]
		}
	}
	return nil
}

// serve answers a question in this process.
func (s *Store) serve(ctx context.Context, q question) (a answer, err error) {
	if q.Draft != "" {
		if o := s.ownerOf(q.Draft); o != nil {
			return o.serve(ctx, q)
		}
		return a, noDraft(q.Draft)
	}
	if q.Confined {
		ctx = storage.WithinOrigin(ctx)
	}
	switch q.Verb {
	case askWait:
		return answer{Yes: s.waits(ctx, q.Trouble)}, nil
	case askResume:
		s.client.Recover()
		return a, nil
	case askProbe:
		q.Need.Probe = true
		a.Reach, err = s.probe(ctx, q.Need)
		return a, err
	case askList:
		return s.nextPage(ctx, q.Page)
	case askEndList:
		s.cursors.take(q.Page.Cursor).close()
		return a, nil
	case askRemove:
		if d, ok := parseDraft(q.Folder); ok {
			return a, s.placeOf(d).removeClaimed(ctx, q.Owner, q.Names)
		}
		err := s.removeNow(ctx, q.Names)
		// Releasing its claim is the only removal that a new image needs, and the image is whole by then.
		if errors.Is(err, fs.ErrPermission) && len(q.Names) == 1 && strings.HasSuffix(q.Names[0], storage.MarkFile) {
			s.client.Warn("%s stays, since the credentials may not delete it; it does not affect the image", q.Names[0])
			err = nil
		}
		return a, err
	}
	service, err := s.services(ctx, q.Need.Name)
	if err != nil {
		return a, err
	}
	switch q.Verb {
	case askSign:
		a.Grant, err = service.Sign(ctx, q.Need)
	case askExplain:
		err = service.Explain(q.Need, q.Status, q.Code)
	case askAdapt:
		adapter, ok := service.(Adapter)
		a.Yes = ok && adapter.Adapt(ctx, q.Need, q.Status, q.Code)
	case askCheckWrite:
		err = service.CheckWrite(ctx, q.Need.Name)
	default:
		err = errGarbled
	}
	return a, err
}

// removeNow gives each Service the names of one bucket at a time.
func (s *Store) removeNow(ctx context.Context, names []string) error {
	for len(names) > 0 {
		n := 1
		for n < len(names) && storage.Origin(names[n]) == storage.Origin(names[0]) {
			n++
		}
		service, err := s.services(ctx, names[0])
		if err == nil {
			err = service.Remove(ctx, names[:n]...)
		}
		if err != nil {
			return err
		}
		names = names[n:]
	}
	return nil
}
