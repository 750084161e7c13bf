package remote_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/web"
)

// scene is a store without a network, on the clock of synctest. Its processes repeat no request.
type scene struct {
	*remotetest.Server
	t *testing.T

	// intercept sees each signed request first, and reports whether it has answered. It may be nil.
	intercept func(http.ResponseWriter, *http.Request) bool
	// removing is called before objects are removed. It may be nil.
	removing func()
	purged   int
	tags     *remote.Tags // of the last commit
	// stepsLeft counts down with each request, call of the service and question. The step that
	// takes it to 0 fails.
	stepsLeft atomic.Int64
}

func inScene(t *testing.T, flavour remotetest.Flavour, test func(*testing.T, *scene)) {
	t.Helper()
	server := remotetest.New(t, flavour)
	synctest.Test(t, func(t *testing.T) { test(t, &scene{Server: server, t: t}) })
}

var errInjected = errors.New("injected")

func (s *scene) step() error {
	if s.stepsLeft.Add(-1) == 0 {
		return errInjected
	}
	return nil
}

func (s *scene) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := s.step(); err != nil {
		return nil, err
	}
	if sent := r.Header.Get("If-Match") + r.Header.Get("If-None-Match"); r.Method == http.MethodPut && sent != r.Header.Get("Signed") {
		s.t.Errorf("%s has the condition %q, but %q was signed", r.URL.Path, sent, r.Header.Get("Signed"))
	}
	return routeTo(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := s.step(); err != nil {
			refuse(w, http.StatusTeapot, err.Error())
		} else if s.intercept == nil || !s.intercept(w, r) {
			s.ServeHTTP(w, r)
		}
	}))(r)
}

func refuse(w http.ResponseWriter, status int, code string) (answered bool) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
	return true
}

// before calls do once, before the n-th request with a method for a name with the given end.
func (s *scene) before(n int32, method, end string, do func()) {
	var seen atomic.Int32
	s.intercept = func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == method && strings.HasSuffix(r.URL.Path, end) && seen.Add(1) == n {
			do()
		}
		return false
	}
}

func (s *scene) launcher() *remote.Store {
	client := web.New()
	client.Transport, client.Patience.Attempts = s, 1
	return remote.New(client, func(context.Context, string) (remote.Service, error) { return sceneService{s.Service(), s}, s.step() })
}

func (s *scene) rank(launcher *remote.Store) *remote.Store {
	rank := remote.Connect(func(ctx context.Context, question []byte) ([]byte, error) {
		if err := s.step(); err != nil {
			return nil, err
		}
		return launcher.Answer(ctx, question), nil
	}, "")
	rank.Client().Transport, rank.Client().Patience = s, launcher.Client().Patience
	rank.StopWaiting()
	return rank
}

// objects has contents by their keys.
type objects map[string]string

func (s *scene) setAll(all objects) {
	for key, content := range all {
		s.Set(s.Address(key), []byte(content))
	}
}

func (s *scene) objects() objects {
	all := objects{}
	for _, name := range s.Names() {
		content, _, _ := s.Object(name)
		all[strings.TrimPrefix(name, s.Address(""))] = string(content)
	}
	return all
}

func (s *scene) has(want objects) {
	s.t.Helper()
	if got := s.objects(); !maps.Equal(got, want) {
		s.t.Errorf("the store has %.50q, want %.50q", got, want)
	}
}

type sceneService struct {
	remote.Service
	*scene
}

func (s sceneService) Limits() storage.Limits { return s.Service.Limits() }

// Sign adds a header that names the signed condition.
func (s sceneService) Sign(ctx context.Context, n remote.Need) (remote.Grant, error) {
	g, err := s.Service.Sign(ctx, n)
	header := http.Header{"Signed": {n.IfMatch + n.IfNoneMatch}}
	maps.Copy(header, g.Header)
	g.Header = header
	return g, err
}

func (s sceneService) Parts(ctx context.Context, u remote.Upload) ([]storage.Part, error) {
	if err := s.step(); err != nil {
		return nil, err
	}
	return s.Service.Parts(ctx, u)
}

func (s sceneService) List(ctx context.Context, prefix string, shallow bool) iter.Seq2[storage.Info, error] {
	if err := s.step(); err != nil {
		return func(yield func(storage.Info, error) bool) { yield(storage.Info{}, err) }
	}
	return s.Service.List(ctx, prefix, shallow)
}

func (s sceneService) Remove(ctx context.Context, names ...string) error {
	if s.removing != nil {
		s.removing()
	}
	if web.AllowDelete(ctx) != nil {
		return errors.New("an SDK hides the type of the error")
	}
	return s.Service.Remove(ctx, names...)
}

func (s sceneService) Complete(ctx context.Context, u remote.Upload, parts []storage.Part) error {
	if err := s.step(); err != nil {
		return err
	}
	s.tags = u.Tags
	return s.Service.Complete(ctx, u, parts)
}

func (s sceneService) Purge(context.Context, string, func(string) bool) error {
	s.purged++
	return s.Service.Explain(remote.Need{}, http.StatusForbidden, "")
}

// putAll writes the files of a draft, so late that the writer must look at the claim.
func putAll(ctx context.Context, s *remote.Store, draft string, files objects) error {
	w, err := s.Write(ctx, draft)
	if err != nil {
		return err
	}
	time.Sleep(time.Minute) // on the clock of synctest
	for file, content := range files {
		err = errors.Join(err, w.(storage.FolderWriter).Put(ctx, file, []byte(content)))
	}
	return errors.Join(err, w.Close())
}

// writeFolder writes and commits a folder. The writer is a rank of the launcher.
func (s *scene) writeFolder(key string, o storage.Options, files objects) error {
	ctx, launcher := s.t.Context(), s.launcher()
	target, err := launcher.Create(ctx, s.Address(key), o)
	if err == nil {
		err = putAll(ctx, s.rank(launcher), target.Draft(), files)
	}
	if err == nil {
		err = target.Commit(ctx, false)
	}
	return err
}

// writeFile writes and commits a file. The writer is a rank of the launcher.
func (s *scene) writeFile(o storage.Options, content string) error {
	ctx, launcher := s.t.Context(), s.launcher()
	target, err := launcher.Create(ctx, s.Address("a"), o)
	if err != nil {
		return err
	}
	w, err := s.rank(launcher).Write(ctx, target.Draft())
	if err != nil {
		return err
	}
	err = errors.Join(w.WriteAt(ctx, 0, []byte(content[:1])), w.WriteAt(ctx, 1, []byte(content[1:])), w.Close())
	if err == nil {
		err = target.Commit(ctx, false)
	}
	return err
}

// unfinished leaves the draft of a pyramid, as a job does that is killed.
func (s *scene) unfinished(key string, files objects) (draft string) {
	launcher := s.launcher()
	draft = createDraft(s.t, launcher, s.Address(key), storage.Options{Folder: pyramid()}).Draft()
	succeed(s.t, putAll(s.t.Context(), launcher, draft, files))
	return draft
}

func lastError[T any](all iter.Seq2[T, error]) (err error) {
	for _, err = range all {
	}
	return err
}

// Whichever step of a task fails, the task returns that error. No root ever stands beside the
// files of another version, or beside too few.
func TestEachFailedStepIsReported(t *testing.T) {
	const long = "0123456789"
	files, result := objects{"zarr.json": "new", "0/0": "new"}, objects{"a/zarr.json": "new", "a/0/0": "new"}
	for what, c := range map[string]struct {
		flavour remotetest.Flavour
		old     objects
		prepare func(*scene) (draft string)
		run     func(s *scene, draft string) error
		want    objects
	}{
		"upload": {
			flavour: remotetest.Blob, old: objects{"a": "old"}, want: objects{"a": long},
			run: func(s *scene, _ string) error { return s.writeFile(storage.Options{}, long) },
		},
		"resumed upload": {
			flavour: remotetest.Blob, want: objects{"a": "012"},
			prepare: func(s *scene) string {
				return createDraft(s.t, s.launcher(), s.Address("a"), storage.Options{}).Draft()
			},
			run: func(s *scene, draft string) error { return s.writeFile(storage.Options{Resume: draft}, "012") },
		},
		"discarded upload": {
			flavour: remotetest.Blob, want: objects{},
			prepare: func(s *scene) string {
				return createDraft(s.t, s.launcher(), s.Address("a"), storage.Options{}).Draft()
			},
			run: func(s *scene, draft string) error { return s.launcher().Discard(s.t.Context(), draft, nil) },
		},
		"new folder": {
			flavour: remotetest.S3, want: result,
			run: func(s *scene, _ string) error { return s.writeFolder("a", storage.Options{Folder: pyramid()}, files) },
		},
		"replaced folder": {
			flavour: remotetest.Blob, old: objects{"a.dzi": "old", "a_files/0/1": "old"},
			want: objects{"a.dzi": "new", "a_files/0/0": "new"},
			run: func(s *scene, _ string) error {
				how := deepZoom()
				how.Replace = true
				how.Added = func(_ string, read func() []byte) string { return map[string]string{"": "unread"}[string(read())] }
				return s.writeFolder("a.dzi", storage.Options{Folder: how}, objects{"root.dzi": "new", "files/0/0": "new"})
			},
		},
		"resumed folder": {
			flavour: remotetest.Blob, want: result,
			prepare: func(s *scene) string { return s.unfinished("a", objects{"0/0": "torn"}) },
			run: func(s *scene, draft string) error {
				return s.writeFolder("a", storage.Options{Folder: pyramid(), Resume: draft}, files)
			},
		},
		"folder of an earlier attempt": {
			flavour: remotetest.Blob, old: result, want: result,
			run: func(s *scene, _ string) error {
				how := pyramid()
				how.Again = true
				return s.writeFolder("a", storage.Options{Folder: how}, files)
			},
		},
		"discarded folder": {
			flavour: remotetest.Blob, want: objects{},
			prepare: func(s *scene) string { return s.unfinished("a", files) },
			run:     func(s *scene, draft string) error { return s.launcher().Discard(s.t.Context(), draft, nil) },
		},
		"check": {
			flavour: remotetest.Blob, want: objects{},
			run: func(s *scene, _ string) error {
				return s.launcher().CheckWrite(s.t.Context(), s.Address("a.dzi"), deepZoom())
			},
		},
		"edit": {
			flavour: remotetest.S3, old: objects{"a": "1"}, want: objects{"a": "12"},
			run: func(s *scene, _ string) error {
				return s.launcher().Edit(s.t.Context(), s.Address("a"), func(old []byte) []byte { return append(old, '2') })
			},
		},
		"listings": {
			flavour: remotetest.Blob, old: result, want: result,
			run: func(s *scene, _ string) error {
				ctx, rank, none := s.t.Context(), s.rank(s.launcher()), func(string, bool) bool { return false }
				return errors.Join(lastError(rank.List(ctx, s.Address("a"))), lastError(rank.Find(ctx, s.Address("a/"), none)))
			},
		},
	} {
		for n, failed := int64(1), true; failed; n++ {
			inScene(t, c.flavour, func(t *testing.T, s *scene) {
				s.Limits.Least = 4
				s.setAll(c.old)
				draft := ""
				if c.prepare != nil {
					draft = c.prepare(s)
				}

				s.stepsLeft.Store(n)
				err := c.run(s, draft)
				synctest.Wait()
				failed = s.stepsLeft.Load() <= 0
				if !failed {
					succeed(t, err)
					s.has(c.want)
				} else if !strings.Contains(fmt.Sprint(err), errInjected.Error()) {
					t.Errorf("%s: step %d: %v", what, n, err)
				}

				got := s.objects()
				maps.DeleteFunc(got, func(key, _ string) bool { return strings.HasSuffix(key, storage.MarkFile) })
				isImage := got["a"]+got["a.dzi"]+got["a/zarr.json"] != ""
				if isImage && !maps.Equal(got, c.old) && !maps.Equal(got, c.want) {
					t.Errorf("%s: step %d leaves %q", what, n, got)
				}
			})
		}
	}
}
